/* test_assign.c - ASSIGN, the internal command by which a cross-group
 * transaction writes a whole value, piece by piece. ../txn/test_split.c tests
 * it with real values. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/calls/assign.h"
#include "proto/call/key_event.h"
#include "tests/unit/node/machine/calls/caller.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define ELEMENT "\1\0\0\0f\1\0\0\0v"
#define ZERO "\0\0\0\0\0\0\0\0"

/* Writes one piece of a value to key k with the internal ASSIGN command.
 * Returns false on an error. */
static bool assign(struct caller *c, struct assign_head head,
                   struct slice piece)
{
    struct slice words[] = {slice_str("assign"), slice_str("k"), {0}, piece};
    struct buf bytes = {0};
    enum status st;

    assign_head_encode(&head, &bytes);
    words[2] = buf_slice(&bytes);
    buf_clear(&c->answer);
    buf_clear(&c->key_events);
    st = scratch_host_run(
        c->scratch, &(struct call_words){call_kind(CALL_ASSIGN), words, 4}, 0,
        c->clock_ms, &c->answer);
    buf_release(&bytes);
    return st == STATUS_OK;
}

CALLER_TEST(the_first_piece_replaces_and_the_others_add)
{
    struct caller *c = *state;
    struct assign_head head = {.first = true, .deadline = c->clock_ms + 50};

    caller_says(c, "rpush k old");
    assert_true(assign(c, head, BYTES("ab")));
    head.first = false;
    assert_true(assign(c, head, BYTES("cd")));
    assert_says(c, "get k", "'abcd'");
    assert_says(c, "pttl k", "50");
    head = (struct assign_head){LAYOUT_TYPE_LIST, true};
    assert_true(assign(c, head, BYTES(ELEMENT ZERO)));
    head = (struct assign_head){LAYOUT_TYPE_LIST, false, {KEY_EVENT_COPY_TO}};
    assert_true(assign(c, head, BYTES(ELEMENT ZERO)));
    assert_string_equal(caller_key_events(c), "copy_to:k ");
    assert_says(c, "lrange k 0 -1", "['v' 'v']");
    assert_says(c, "pttl k", "-1");
}

CALLER_TEST(only_a_key_that_was_there_is_reported_deleted)
{
    const struct assign_head head = {ASSIGN_ABSENT, true, {KEY_EVENT_DEL}};
    struct caller *c = *state;

    caller_says(c, "set k v");
    assert_true(assign(c, head, BYTES("")));
    assert_string_equal(caller_key_events(c), "del:k ");
    assert_true(assign(c, head, BYTES("")));
    assert_string_equal(caller_key_events(c), "");
}

CALLER_TEST(a_malformed_one_changes_nothing)
{
    static const uint8_t note[1000];
    struct assign_head head = {LAYOUT_TYPE_ZSET, true};
    struct caller *c = *state;

    caller_says(c, "set k v");
    assert_false(assign(c, head, BYTES(ELEMENT ZERO ELEMENT)));
    assert_false(assign(c, head, BYTES(ELEMENT "\0\0\0\0\0\0\xf8\x7f")));
    head.note = slice_of(note, sizeof note);
    assert_false(assign(c, head, BYTES(ELEMENT ZERO)));
    assert_false(assign(c, (struct assign_head){LAYOUT_TYPE_LAST + 1, true},
                        BYTES("")));
    assert_false(assign(c, (struct assign_head){0, true, {0, KEY_EVENT_NEXT}},
                        BYTES("")));
    head = (struct assign_head){LAYOUT_TYPE_PAGED, true};
    assert_false(assign(c, head, BYTES("\0\0\0\1"))); /* not sparse */
    assert_false(assign(c, head, BYTES("\1\0\0\x20")));
    assert_false(assign(c, head, BYTES("\0\0\0\2\0\0\0\2\1\0\0\0x")));
    assert_says(c, "get k", "'v'");
}
