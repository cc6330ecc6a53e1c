/* test_void.c - what was given up does not come behind a later write.
 * That a void goes out: tests/system/redis_api/test_redis_once.py. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "node/core/shard_state.h"
#include "node/front/redis/retry_private.h"
#include "proto/slot.h"

static struct redis door;
static struct redis_client client = {.door = &door};
static struct identity by;

static const struct operation set = {.op = OP_SET,
                                     .key = {(const uint8_t *)"k", 1}};

static unsigned n_refused;
static struct request last; /* the void that was sent last */

void refuse(struct loop *l, const struct request *q, instant now)
    __asm__("__wrap_authorize_internal");

/* As a shard does that reaches no leader. */
void refuse(struct loop *l UNUSED, const struct request *q, instant now UNUSED)
{
    const struct operation_reply r = {.status = STATUS_UNAVAILABLE};

    assert_true(++n_refused < 100);
    last = *q;
    redis_void_answered(&door, q->from.id, &r);
}

/* Does a SET of "k" have to? */
static bool waits(unsigned database)
{
    struct redis_cmd cmd = {.client = &client, .database = database};

    return redis_settle_first(&cmd, &set);
}

/* It is given up. */
static void give_up(unsigned database, const char *key)
{
    struct redis_cmd cmd = {.client = &client, .database = database};
    bool before = redis_has_given_up(&door, database);
    struct redis_write w = {.by = &by, .lost = true};
    struct session unused;

    cmd.op = (struct operation){.op = OP_SET, .key = slice_str(key)};
    redis_gave_up(&cmd, 0, &w); /* it never left */
    assert_int_equal(redis_has_given_up(&door, database), before);
    identity_add(&by, &w.id);
    identity_session(&by, &w.id, node_now(), MS(1000), &unused);
    redis_gave_up(&cmd, 0, &w);
    identity_forget(&by, &w.id);
}

/* Broken: the next write would wait for ever, or not at all. */
TEST(an_answer_to_the_void_settles_it)
{
    struct given_up *e;
    struct operation_reply r = {.status = STATUS_NOT_LEADER};

    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    assert_false(waits(0));
    give_up(0, "k");
    for (unsigned i = 0; i < 2; i++) {
        e = given_up_find(&door.given_ups[0], slot_of(slice_str("k")),
                          node_now());
        assert_non_null(e);
        assert_int_equal(given_up_ask(e, &door.voids[7].id), 1);
        door.voids[7].of = e;
        redis_void_answered(&door, 7, &r);
        assert_null(door.voids[7].of);
        r = (struct operation_reply){.status = STATUS_NOT_MET, .clock = 900};
    }
    assert_int_equal(door.given_ups[0].count, 0);
    assert_false(waits(0));
    given_ups_release(&door.given_ups[0]);
}

/* Broken: a node without a leader asks again and again within one turn, and so
 * never hears of one. */
TEST(a_void_that_is_refused_at_once_waits)
{
    door.given_ups[0] = (struct given_ups){0};
    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    give_up(0, "k");
    for (unsigned turn = 1; turn < 3; turn++) {
        assert_true(waits(0));
        assert_int_equal(n_refused, turn);
    }
    given_ups_release(&door.given_ups[0]);
}

/* Broken: the answer of one group would settle what is another group's by now,
 * and has heard nothing. */
TEST(an_answer_about_another_slot_settles_nothing)
{
    const struct operation_reply r = {.status = STATUS_NOT_MET, .clock = 900};
    struct redis_cmd cmd = {.client = &client, .retry.hurried = true};
    struct given_up *e;

    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    give_up(0, "k");
    give_up(0, "moved");
    assert_true(redis_settle_first(&cmd, &set));
    assert_true(cmd.retry.hurried);
    last = (struct request){0};
    e = given_up_find(&door.given_ups[0], slot_of(slice_str("moved")),
                      node_now());
    assert_int_equal(given_up_ask(e, &door.voids[7].id), 2);
    door.voids[7].of = e;
    redis_void_answered(&door, 7, &r);
    assert_true(redis_settle_first(&cmd, &set));
    assert_int_equal(last.session.sequence, 1);
    assert_false(cmd.retry.hurried); /* the outage is over: it may wait */
    given_ups_release(&door.given_ups[0]);
}

/* Broken: once the slot of a database has moved, a write would go out while a
 * copy of an earlier one is on its way there. */
TEST(a_database_that_has_moved_is_settled_too)
{
    struct map_keyspace db1 = {.id = KEYSPACE_TOGETHER | 1, .name = "db1",
                               .state = KEYSPACE_ACTIVE};
    static struct cluster_map map = {.n_keyspaces = 1};
    static struct shard shard = {.map = &map};
    static struct loop loop = {.shard = &shard};
    struct identity *senders[] = {NULL, &by};

    map.keyspaces = &db1;
    door.l = &loop;
    door.senders = (struct redis_senders){senders, ARRAY_LEN(senders)};
    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    give_up(1, "k");
    for (uint32_t group = 1; group < 3; group++) {
        map.owner[slot_in(db1.id, set.key)] = group;
        assert_int_equal(redis_home(&loop, 1), group);
        last = (struct request){0};
        assert_true(waits(1));
        assert_memory_equal(last.session.client, by.client, sizeof by.client);
        assert_int_equal(last.session.sequence, 1);
    }
    given_ups_release(&door.given_ups[1]);
    door = (struct redis){0};
}

TEST(named_keyspaces_are_settled_apart)
{
    static struct map_keyspace named[] = {
        {.id = 1, .name = "a", .state = KEYSPACE_ACTIVE},
        {.id = 2, .name = "b", .state = KEYSPACE_ACTIVE}};
    static struct cluster_map map = {.n_keyspaces = 2, .keyspaces = named};
    static struct shard shard = {.map = &map};
    static struct loop loop = {.shard = &shard};
    unsigned a, b;

    door.l = &loop;
    assert_true(redis_database_named(&loop, slice_str("a"), &a));
    assert_true(redis_database_named(&loop, slice_str("b"), &b));
    identity_init(&by, (const uint8_t *)"sixteen bytes id");
    give_up(a, "k");
    assert_false(redis_has_given_up(&door, b));
    give_up(b, "other");
    assert_true(redis_has_given_up(&door, a) && waits(a));
    assert_false(waits(b) || waits(0));
    redis_given_ups_release(&door);
    door = (struct redis){0};
}
