/* test_read_call.c - read-only calls: where they run, and which keys they may
 * read. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/calls/read_call.h"

static enum status read_row(void *arg, struct slice key, uint32_t want UNUSED,
                            struct slice *record, size_t *size)
{
    return mem_table_value(arg, key, record, size) ? STATUS_OK
                                                   : STATUS_NOT_FOUND;
}

static const char *sees(struct rig *r, struct read_call l,
                        enum read_call_where where, const char *line)
{
    static char text[64];
    struct read_call_context k = {0};
    struct buf room = {0};
    enum status st;

    l.operation = typed_call(line, &room);
    l.slots = r->m.slots;
    l.clock_ms = r->clock;
    st = read_call_run(&k, &l, where, read_row, &r->store);
    buf_clear(&room);
    if (st == STATUS_OK)
        caller_text(buf_slice(&k.answer), &room);
    else
        buf_append(&room, status_name(st), strlen(status_name(st)));
    snprintf(text, sizeof text, "%.*s", (int)room.size, (char *)room.data);
    buf_release(&room);
    read_call_context_release(&k);
    return text;
}

RIG_TEST(a_read_of_many_pages_needs_a_worker)
{
    struct rig *r = *state;
    const struct read_call l = {0};

    rig_many(r, "RPUSH k", 2000, 900);
    assert_string_equal(sees(r, l, READ_CALL_ON_LOOP, "LLEN k"), "2000");
    assert_string_equal(sees(r, l, READ_CALL_ON_LOOP, "LPOS k x"),
                        "INCOMPLETE");
    assert_string_equal(sees(r, l, READ_CALL_ON_WORKER, "LPOS k x"), "null");
}

static struct blob *cached; /* a cache with room for one page */

static struct blob *share_page(void *arg, struct slice key)
{
    blob_unref(cached);
    cached = blob_copy(mem_row_value(mem_table_get(arg, key)));
    return cached;
}

/* Would break: a page that the cache evicts is freed during a read, or
 * leaks. */
RIG_TEST(shared_pages_are_held_and_counted)
{
    struct rig *r = *state;
    struct read_call_context k = {.share = share_page};
    struct buf room = {0}, text = {0};
    const struct read_call l = {.operation = typed_call("LPOS k 1999", &room),
                                .slots = r->m.slots};

    rig_many(r, "RPUSH k", 2000, 4);
    assert_int_equal(
        read_call_run(&k, &l, READ_CALL_ON_LOOP, read_row, &r->store),
        STATUS_OK);
    caller_text(buf_slice(&k.answer), &text);
    assert_slice(buf_slice(&text), "1999");
    assert_in_range(scratch_host_bytes(k.scratch), 2000 * 8, 2000 * 10);
    assert_int_equal(atomic_load(&cached->refs), 2);
    read_call_context_release(&k);
    assert_int_equal(atomic_load(&cached->refs), 1);
    blob_unref(cached);
    buf_release(&room);
    buf_release(&text);
}

RIG_TEST(every_key_is_the_groups)
{
    struct rig *r = *state;
    uint16_t slot = slot_of(slice_str("far"));
    uint8_t frozen[SLOT_TABLE_BYTES] = {0};
    struct read_call l = {0};

    frozen[slot / 8] = (uint8_t)(1u << slot % 8);
    r->m.slots[slot / 8] &= (uint8_t)~frozen[slot / 8];
    assert_string_equal(sees(r, l, READ_CALL_ON_LOOP, "MGET far k"), "MOVED");
    assert_string_equal(sees(r, l, READ_CALL_ON_LOOP, "MGET k far"),
                        "CROSS_GROUP");
    l.frozen = frozen;
    assert_string_equal(sees(r, l, READ_CALL_ON_LOOP, "MGET k far"), "BUSY");
}

/* PTTL counts from the current time, but returns at least 1 until the group's
 * replicated clock has expired the key. */
RIG_TEST(a_ttl_is_relative_to_the_current_time)
{
    struct rig *r = *state;
    struct read_call l = {.now_ms = 1400};

    rig_says(r, "SET k v PX 500");
    assert_string_equal(sees(r, l, READ_CALL_ON_LOOP, "PTTL k"), "100");
    l.now_ms = 9000;
    assert_string_equal(sees(r, l, READ_CALL_ON_LOOP, "PTTL k"), "1");
}

/* Returns the cursor of a logged SSCAN that matches nothing. */
static uint64_t next_cursor(struct rig *r, unsigned level, uint64_t cursor,
                            unsigned count)
{
    char line[64];

    snprintf(line, sizeof line, "SSCAN s %llu COUNT %u MATCH -",
             (unsigned long long)cursor, count);
    r->level = level;
    rig_exec(r, (struct exec){0}, line);
    return strtoull(strchr(rig_ends(r), '\'') + 1, NULL, 10);
}

/* Would break: replicas of two releases cache different replies, or a scan that
 * spans the upgrade loses its place. */
RIG_TEST(cursors_are_short_from_level_9_on)
{
    struct rig *r = *state;
    uint64_t old, new;
    char line[16];

    for (unsigned i = 0; i < 600; i++) {
        snprintf(line, sizeof line, "SADD s %u", i);
        assert_string_equal(rig_says(r, line), "1");
    }
    old = next_cursor(r, SINCE_8, 0, 10);
    new = next_cursor(r, SINCE_9, 0, 10);
    assert_true(old > INT32_MAX);
    assert_in_range(new, 1, INT32_MAX);
    assert_int_equal(next_cursor(r, SINCE_9, old, 10),
                     next_cursor(r, SINCE_9, 0, 20));
    assert_int_equal(strtoull(sees(r, (struct read_call){0},
                                   READ_CALL_ON_WORKER,
                                   "SSCAN s 0 COUNT 10 MATCH -") + 2, NULL, 10),
                     new);
    /* An entry of a lower level starts over. */
    assert_int_equal(next_cursor(r, SINCE_8, new, 10), old);
}
