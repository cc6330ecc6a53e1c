/* test_doors.c - the frontends retry when the shard reports a new leader.
 *
 * The clock stands still and nothing ticks, so no timer can cause a retry. */
#include "tests/unit/node/front/redis/answering.h"

#include <stdlib.h>

#include "node/front/doors.h"
#include "node/front/http/server.h"
#include "node/front/http/submission.h"
#include "node/front/native/relay.h"
#include "node/front/redis/pubsub/notify_flags.h"
#include "node/shell/frontends.h"
#include "node/shell/post.h"

static uint32_t changes;
static enum status native_error;
static bool suspected;

uint32_t leader_changes(const void *shard) IN_PLACE_OF(shard_leader_changes);
bool has_ended(const void *conn) IN_PLACE_OF(conn_peer_has_ended);
bool suspects(const void *shard, uint32_t node)
    IN_PLACE_OF(detector_suspects_node);
void drop_post(struct loop *from, struct loop *to, struct post *p)
    IN_PLACE_OF(post_to);
void note_error(struct loop *l, uint64_t conn, uint64_t id, enum status why,
                const char *detail) IN_PLACE_OF(admin_error);

uint32_t leader_changes(const void *shard UNUSED)
{
    return changes;
}

bool has_ended(const void *conn UNUSED)
{
    return false;
}

bool suspects(const void *shard UNUSED, uint32_t node UNUSED)
{
    return suspected;
}

/* A post may own buffers, so keep it reachable for the leak checker. */
void drop_post(struct loop *from UNUSED, struct loop *to UNUSED, struct post *p)
{
    static struct post *volatile dropped[32];
    static unsigned n;

    assert_true(n < ARRAY_LEN(dropped));
    dropped[n++] = p;
}

void note_error(struct loop *l UNUSED, uint64_t conn UNUSED, uint64_t id UNUSED,
                enum status why, const char *detail UNUSED)
{
    native_error = why;
}

/* One turn of the loop, in which `frontend` hears of any leader change. */
static void turn(const struct frontend *door, bool leader_changed)
{
    static struct frontend only;
    static const struct frontend *const doors[] = {&only};

    only = (struct frontend){.leaders_changed = door->leaders_changed,
                             .turn = redis_frontend.turn};
    staged.node.o.doors = doors;
    staged.node.o.n_doors = 1;
    changes = staged.loop.leader_changes + leader_changed;
    frontends_turn(&staged.loop);
}

/* Refuse the frontend's last request of its own. */
static void must_retry_once(const struct frontend *door)
{
    struct effect e = {.type = EFFECT_REPLY, .reply.to = staged.asker};

    assert_int_equal(staged.asked, 1);
    e.reply.reply.status = STATUS_NOT_LEADER;
    door->reply(&staged.loop, &e);
    turn(door, false);
    assert_int_equal(staged.asked, 1);
    turn(door, true);
    assert_int_equal(staged.asked, 2);
    turn(door, true); /* that one is still in flight */
    assert_int_equal(staged.asked, 2);
}

ANSWERING_TEST(a_blocked_client_renews_its_wait)
{
    const uint8_t none = ANSWER_NO_ARRAY;

    assert_begins("blpop b 0");
    reply(0, (struct operation_reply){.has_value = true, .clock = CLOCK,
                                      .value = slice_of(&none, 1)});
    staged_turn();
    must_retry_once(&redis_frontend);
}

ANSWERING_TEST(notifications_are_requested_again)
{
    assert_begins("subscribe __keyspace@0__:b");
    staged.map.notify = NOTIFY_KEYSPACE | NOTIFY_STRING;
    staged_turn();
    must_retry_once(&redis_frontend);
}

ANSWERING_TEST(an_idempotent_write_is_resent)
{
    static struct http_server server = {.l = &staged.loop};
    static struct exchange x = {.server = &server};
    struct submission s = {
        .x = &x,
        .request = {.internal_keyspace = true, .deadline = INSTANT_NEVER}};

    staged.loop.frontends[FRONTEND_HTTP] = &server;
    submission_start(&s);
    must_retry_once(&http_frontend);
    submissions_release(&staged.loop);
}

ANSWERING_TEST(a_watch_relayed_to_a_former_or_unreachable_leader_ends)
{
    static struct native d = {.l = &staged.loop, .count = 1};
    static struct client c = {.native = &d, .watches = 1}, *clients[] = {&c};
    const char *why;

    d.v = clients;
    staged.loop.frontends[FRONTEND_NATIVE] = &d;
    relay_init(&d);
    assert_int_equal(relay_watch(&c, 1, 1, 0, slice_str(""), &why), STATUS_OK);
    turn(&native_frontend, true); /* of another group */
    leader_shift = 1;
    turn(&native_frontend, false);
    assert_int_equal(native_error, STATUS_OK);
    turn(&native_frontend, true);
    assert_int_equal(native_error, STATUS_NOT_LEADER);
    c.watches = 1;
    assert_int_equal(relay_watch(&c, 2, 1, 0, slice_str(""), &why), STATUS_OK);
    suspected = true;
    turn(&native_frontend, true);
    assert_int_equal(native_error, STATUS_UNAVAILABLE);
    calls_release(&d.relayed);
}
