/* test_pieces.c - assembling a reply from pieces, with a mock engine. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "client/engine/pieces.h"
#include "client/stream/snapshot.h"

static struct coat_client client;
static struct {
    struct operation o;
    coat_on_reply *on_reply;
    void *user;
    enum coat_status refusal;
} asked;
static char told[64];
static unsigned asked_of_view;

enum coat_status operate_submit(struct coat_client *c UNUSED,
                                const struct operation *o,
                                const struct coat_call *how UNUSED,
                                coat_on_reply *on_reply, void *user)
{
    assert_true(slice_equal(o->value, slice_str("words")));
    asked.o = *o;
    asked.on_reply = on_reply;
    asked.user = user;
    return asked.refusal;
}

enum status snapshot_submit(struct snapshot_part *p UNUSED,
                            const char *keyspace, const struct operation *o,
                            coat_on_reply *on_reply, void *user,
                            uint64_t *id UNUSED)
{
    assert_string_equal(keyspace, "other");
    asked_of_view++;
    return (enum status)operate_submit(&client, o, NULL, on_reply, user);
}

static void tell(const struct coat_reply *r, void *user UNUSED)
{
    assert_string_equal(told, "");
    assert_int_equal(r->version, 0);
    snprintf(told, sizeof told, "%s %.*s", status_name((enum status)r->status),
             (int)r->value.size, r->value.size ? (char *)r->value.data : "");
}

static void begin(size_t bytes_max)
{
    const struct operation o = {.op = OP_LOOK, .key = slice_str("k"),
                                .value = slice_str("words"), .argument = 122};

    told[0] = 0;
    asked.refusal = COAT_OK;
    assert_int_equal(pieces_submit(&client, &o, NULL, bytes_max, tell, NULL),
                     COAT_OK);
    assert_int_equal(asked.o.flags, OPERATION_PIECES);
}

static void reply(enum coat_status status, const char *piece, uint64_t cursor)
{
    const struct coat_reply r = {.status = status, .version = cursor,
                                 .value = {piece, strlen(piece)}};

    asked.on_reply(&r, asked.user);
}

/* Breaks if pieces from two different store views are combined. */
TEST(what_was_broken_off_is_read_anew)
{
    begin(6);
    reply(COAT_OK, "old", 7);
    assert_int_equal(asked.o.if_version, 7);
    reply(COAT_NOT_FOUND, "", 0);
    assert_int_equal(asked.o.flags, OPERATION_PIECES);
    assert_int_equal((uint32_t)asked.o.argument, 122);
    reply(COAT_OK, "ab", 8);
    reply(COAT_OK, "cd", 9);
    assert_int_equal(asked.o.if_version, 9);
    reply(COAT_OK, "ef", 0);
    assert_string_equal(told, "OK abcdef");
}

/* Breaks if a later piece is read from the present. */
TEST(all_pieces_come_from_the_snapshot)
{
    const struct operation o = {.op = OP_LOOK, .value = slice_str("words")};
    struct snapshot snapshot = {.flow.client = &client};
    struct snapshot_part part = {&snapshot};

    told[0] = 0;
    asked.refusal = COAT_OK;
    assert_int_equal(pieces_submit_in(&part, "other", &o, 6, tell, NULL),
                     COAT_OK);
    reply(COAT_OK, "ab", 7);
    reply(COAT_OK, "cd", 0);
    assert_string_equal(told, "OK abcd");
    assert_int_equal(asked_of_view, 2);
}

/* Breaks if a partial reply is returned as complete, or the read retries
 * forever. */
TEST(a_failure_gives_nothing)
{
    begin(6);
    reply(COAT_OK, "ab", 7);
    reply(COAT_TIMEOUT, "", 0);
    assert_string_equal(told, "TIMEOUT ");
    begin(6);
    asked.refusal = COAT_CLOSED;
    reply(COAT_OK, "ab", 7);
    assert_string_equal(told, "CANCELLED ");
    begin(6);
    for (unsigned i = 0; i < 3; i++) {
        reply(COAT_OK, "ab", 7);
        reply(COAT_NOT_FOUND, "", 0);
    }
    assert_string_equal(told, "UNAVAILABLE ");
}

TEST(too_much_is_refused_and_its_view_let_go)
{
    begin(3);
    reply(COAT_OK, "ab", 7);
    reply(COAT_OK, "cd", 8);
    assert_string_equal(told, "TOO_LARGE ");
    assert_true(asked.o.flags & OPERATION_IF_VERSION);
    assert_int_equal(asked.o.if_version, 0);
}
