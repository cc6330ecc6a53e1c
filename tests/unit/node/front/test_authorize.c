/* test_authorize.c - authorization in the native frontend, and the effect of
 * permission changes on open connections. */
#include "tests/unit/node/shell/with_users.h"

#include "node/front/authorize.h"
#include "proto/codec/relay.h"
#include "proto/op/watch.h"

/* Returns the status of the last reply. It is the first field, except in an
 * OPERATE reply, where it is nested. */
static enum status status_of(const struct ask *a)
{
    struct operate_reply m;

    if (a->h.type != MESSAGE_OPERATE_REPLY) {
        assert_int_equal(a->payload.data[0], 1 << 3);
        return a->payload.data[1];
    }
    assert_int_equal(operate_reply_decode(a->payload, &m), STATUS_OK);
    return m.reply.status;
}

static void watch_of(const char *prefix, uint32_t group, struct buf *out)
{
    const struct watch_request w = {.group = group, .flags = WATCH_FROM_NOW,
                                    .kind = WATCH_PREFIX,
                                    .begin = slice_str(prefix)};
    struct stream_request m = {0};
    struct buf body = {0};

    watch_encode(&w, &body);
    m.body = buf_slice(&body);
    stream_request_encode(&m, out);
    buf_release(&body);
}

/* Encodes a well-formed request of `type` for the key "k". */
static void request_of(uint16_t type, struct buf *out)
{
    static const uint8_t scan[28] = {[4] = 1};
    const struct slice k = slice_str("k");
    const struct join_request join = {
        .row = {.directory = {1}, .client_address = "127.0.0.1:1",
                .peer_address = "127.0.0.1:2", .weight = 1}};

    if (type == MESSAGE_GET)
        get_request_encode(&(struct get_request){.key = k}, out);
    else if (type == MESSAGE_SET)
        set_request_encode(&(struct set_request){.key = k, .value = k}, out);
    else if (type == MESSAGE_DELETE)
        delete_request_encode(&(struct delete_request){.key = k}, out);
    else if (type == MESSAGE_OPERATE)
        operate_request_encode(&(struct operate_request){
            .operation = {.op = OP_ACCESS_READ, .key = k}}, out);
    else if (type == MESSAGE_SCAN)
        stream_request_encode(&(struct stream_request){
            .body = slice_of(scan, sizeof scan)}, out);
    else if (type == MESSAGE_WATCH)
        watch_of("k", 1, out);
    else if (type == MESSAGE_JOIN)
        join_request_encode(&join, out);
    else if (type == MESSAGE_RELAY)
        relay_header(buf_grow(out, RELAY_HEADER_BYTES), 1, MESSAGE_INIT);
}

static enum status try(struct ask *a, uint16_t type)
{
    struct buf q = {0};

    request_of(type, &q);
    ask_send(a, FRAME_REQUEST, type, ++a->id, buf_slice(&q));
    buf_release(&q);
    assert_true(ask_receive(a));
    return status_of(a);
}

/* Breaks if any message type, including a future one, needs no permission. */
TEST(every_message_needs_its_right)
{
    struct ask stranger, nobody;

    ask_open(&stranger, node->port);
    open_as(&nobody, "nobody");
    for (unsigned i = 0; i <= MESSAGE_ITEMS; i++) {
        uint16_t type = (uint16_t)i;
        bool harmless = type == MESSAGE_MAP || type == MESSAGE_AUTH;
        assert_int_equal(try(&stranger, type), STATUS_UNAUTHENTICATED);
        assert_int_equal(try(&nobody, type),
                         harmless ? STATUS_OK : STATUS_DENIED);
    }
    ask_close(&stranger);
    ask_close(&nobody);
    daemon_wait_said(node, "audit_denied user=nobody from=127.0.0.1 what=JOIN");
}

static void expect_end(struct ask *a)
{
    while (ask_receive(a))
        assert_int_equal(a->h.kind, FRAME_PART);
    ask_close(a);
}

/* Breaks if a revoked permission still works, or revoking it disconnects other
 * users. */
TEST(rights_change_under_a_connection)
{
    struct ask bob, anna;

    ADD_USER("bob", "writer");
    open_as(&bob, "bob");
    open_as(&anna, "anna");
    ask_must_set(&bob, "k", "v");
    MUST(ADMIN("user", "revoke", "bob", "writer"));
    assert_int_equal(ask_set(&bob, "k", "w"), STATUS_DENIED);
    MUST(ADMIN("user", "grant", "bob", "reader"));
    ask_get(&bob, "k", "v");
    MUST(ADMIN("user", "disable", "bob"));
    expect_end(&bob);
    ask_must_set(&anna, "a:1", "v");
    assert_int_equal(ask_set(&anna, "a", "v"), STATUS_DENIED);
    ask_close(&anna);
}

static void begin_watch(struct ask *a, const char *prefix)
{
    struct buf q = {0};

    watch_of(prefix, 1, &q);
    do {
        ask_send(a, FRAME_REQUEST, MESSAGE_WATCH, ++a->id, buf_slice(&q));
        assert_true(ask_receive(a));
    } while (a->h.kind != FRAME_PART &&
             status_retry(status_of(a)) == RETRY_SAFE);
    assert_int_equal(a->h.kind, FRAME_PART);
    buf_release(&q);
}

/* Breaks if a watch outlives its permission, or ends when its user gains
 * permissions. */
TEST(a_watch_ends_with_its_right)
{
    struct ask a;

    ADD_USER("walter", "a");
    open_as(&a, "walter");
    begin_watch(&a, "a:");
    MUST(ADMIN("user", "grant", "walter", "reader"));
    send_login(&a, "nobody", "sesame");
    do
        assert_true(ask_receive(&a));
    while (a.h.kind == FRAME_PART);
    assert_int_equal(status_of(&a), STATUS_INVALID);
    MUST(ADMIN("user", "revoke", "walter", "a", "reader"));
    expect_end(&a);
}

/* Breaks if permissions for a dropped keyspace apply to a new one with the same
 * name. */
TEST(a_rule_ends_with_its_keyspace)
{
    MUST(ADMIN("keyspace", "create", "carts"));
    MUST(ADMIN("role", "add", "carts", "--read-write", "carts"));
    ADD_USER("carl", "carts");
    MUST(AS("carl", "-k", "carts", "set", "k", "v"));
    assert_int_equal(AS("carl", "set", "k", "v"), 4);
    MUST(ADMIN("keyspace", "drop", "carts"));
    MUST(ADMIN("keyspace", "create", "carts"));
    assert_int_equal(AS("carl", "-k", "carts", "get", "k"), 4);
    must_say(said, "the user may not read this key");
    daemon_wait_said(node, "what=keyspace_drop name=carts");
    daemon_wait_said(node, "op=KEYSPACE status=OK");
}

/* Breaks if an unauthenticated connection can make a node buffer 16 MiB, or a
 * user cannot pipeline a large request after the login. */
TEST(only_users_send_what_is_large)
{
    static char large[2 * STRANGER_BYTES_MAX];
    const struct set_request m = {.key = slice_str("a:large"),
                                  .value = slice_of(large, sizeof large)};
    struct buf q = {0};
    struct ask a;

    set_request_encode(&m, &q);
    ask_open(&a, node->port);
    ask_send(&a, FRAME_REQUEST, MESSAGE_SET, 1, buf_slice(&q));
    while (ask_receive(&a))
        assert_int_equal(status_of(&a), STATUS_BAD_FRAME);
    ask_close(&a);
    /* A new user, so the login must wait for the password hash. */
    ADD_USER("lara", "a");
    ask_open(&a, node->port);
    send_login(&a, "lara", "sesame");
    ask_send(&a, FRAME_REQUEST, MESSAGE_SET, 9, buf_slice(&q));
    assert_int_equal(login_reply(&a).status, STATUS_OK);
    assert_true(ask_receive(&a));
    assert_true(!status_of(&a) || status_retry(status_of(&a)) != RETRY_NO);
    assert_int_equal(a.h.id, 9);
    ask_close(&a);
    buf_release(&q);
}

/* Breaks if unauthenticated clients can hold all connections. */
TEST(of_too_many_strangers_the_oldest_go)
{
    struct ask a[12], user;

    daemon_stop(node);
    node->args[0] = "--connections-max=16";
    daemon_start(node);
    open_as(&user, "anna");
    for (unsigned i = 0; i < ARRAY_LEN(a); i++) {
        ask_open(&a[i], node->port);
        assert_int_equal(try(&a[i], MESSAGE_MAP), STATUS_UNAUTHENTICATED);
    }
    for (unsigned i = 0; i < 4; i++)
        expect_end(&a[i]);
    for (unsigned i = 4; i < ARRAY_LEN(a); i++) {
        assert_int_equal(log_in(&a[i], "anna", "sesame"), STATUS_OK);
        ask_close(&a[i]);
    }
    assert_int_equal(try(&user, MESSAGE_MAP), STATUS_OK);
    ask_close(&user);
}

TEST_GROUP(start_with_users, stop_with_users)
