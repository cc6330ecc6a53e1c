/* test_evictor.c - keyspaces that evict, in a cluster of three groups. */
#include "tests/unit/node/core/asking.h"

#include <stdio.h>

#include "node/core/jobs/eviction/evictor.h"
#include "node/core/jobs/tenancy.h"
#include "node/core/shard_state.h"
#include "proto/call/calls.h"
#include "proto/op/keyspace.h"
#include "tests/unit/node/core/peer/traffic.h"

enum {
    OLDEST = KEYSPACE_SET_EVICT_OLDEST,
    SOONEST = KEYSPACE_SET_EVICT_TTL,
    LRU = KEYSPACE_SET_EVICT_UNUSED,
    VOLATILE = KEYSPACE_SET_EVICT_VOLATILE_LRU,
    HOUR_MS = 3600000,
};

static struct trial t;

static int start(void **state UNUSED)
{
    struct cluster_options o = trial_three();

    o.groups = 3;
    o.level = FEATURE_LEVEL;
    trial_start(&t, &o);
    trial_run(&t, 3000);
    asking_begin(&t);
    return 0;
}

static int end(void **state UNUSED)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
    return 0;
}

static void submit(struct keyspace_change c)
{
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("c")};
    struct buf value = {0};

    keyspace_change_encode(&c, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(&t.c.nodes[0], "", o, NULL)->status, STATUS_OK);
    buf_release(&value);
    trial_run(&t, 1500);
}

static void change(enum keyspace_action action, uint32_t set, uint64_t keys)
{
    submit((struct keyspace_change){
        .action = action, .keys_max = keys,
        .set = set | (keys ? KEYSPACE_SET_KEYS : 0)});
}

static enum status ask(enum op op, const char *prefix, unsigned i, uint64_t ttl)
{
    char key[32];

    snprintf(key, sizeof key, "%s%u", prefix, i);
    return ask_op(&t.c.nodes[0], "c",
                  (struct operation){.op = op, .key = slice_str(key),
                                     .flags = ttl ? OPERATION_TTL : 0,
                                     .expire = ttl},
                  NULL)
        ->status;
}

static void fill(const char *prefix, unsigned n, uint64_t pause_ms)
{
    for (unsigned i = 0; i < n; i++) {
        assert_int_equal(ask(OP_SET, prefix, i, 0), STATUS_OK);
        trial_run(&t, pause_ms);
    }
    trial_run(&t, 1500);
}

static unsigned left(const char *prefix, unsigned first, unsigned end)
{
    unsigned n = 0;

    for (unsigned i = first; i < end; i++)
        n += ask(OP_GET, prefix, i, 0) == STATUS_OK;
    return n;
}

#define FIXTURE_TEST(f) TEST_WITH(f, start, end)

/* Would break: the group that takes all writes evicts its own, new keys. */
FIXTURE_TEST(idle_groups_give_up_their_old_keys)
{
    change(KEYSPACE_CREATE, OLDEST, 30);
    fill("old", 30, 300);
    assert_int_equal(left("old", 0, 30), 30);
    fill("{hot}", 20, 50);
    assert_int_equal(left("{hot}", 0, 20), 20);
    assert_int_equal(left("old", 0, 18), 0);
    assert_in_range(left("old", 0, 30), 8, 10);
}

FIXTURE_TEST(keys_without_a_deadline_stay_and_then_writes_fail)
{
    change(KEYSPACE_CREATE, SOONEST, 10);
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(ask(OP_SET, "t", i, (20 - i) * (uint64_t)HOUR_MS),
                         STATUS_OK);
    fill("a", 4, 600);
    assert_int_equal(left("t", 0, 6), 6);
    assert_int_equal(left("t", 6, 10), 0);
    fill("b", 7, 600);
    assert_int_equal(ask(OP_SET, "c", 0, 0), STATUS_QUOTA);
    assert_int_equal(ask(OP_SET, "a", 0, 0), STATUS_OK);
    assert_int_equal(left("a", 0, 4) + left("b", 0, 7), 11);
    assert_int_equal(ask(OP_EXPIRE, "a", 1, HOUR_MS), STATUS_OK);
    trial_run(&t, 1000);
    assert_int_equal(left("a", 1, 2), 0);
    assert_int_equal(ask(OP_SET, "c", 0, 0), STATUS_OK);
}

/* Would break: keys without a deadline go, keep the hand from the others, or
 * make writes wait forever. */
FIXTURE_TEST(volatile_lru_evicts_unused_keys_with_a_deadline)
{
    change(KEYSPACE_CREATE, 0, 0);
    fill("queue", 400, 0);
    change(KEYSPACE_ALTER, VOLATILE, 460);
    for (unsigned i = 0; i < 10; i++) /* `ttl` would evict these first */
        assert_int_equal(ask(OP_SET, "hot", i, HOUR_MS / 2), STATUS_OK);
    for (unsigned i = 0; i < 200; i++) {
        assert_int_equal(ask(OP_SET, "page", i, HOUR_MS), STATUS_OK);
        left("hot", 0, 10);
        trial_run(&t, 50);
    }
    trial_run(&t, 3000);
    assert_in_range(left("hot", 0, 10), 9, 10);
    assert_in_range(left("page", 0, 200), 40, 51);
    fill("more", 61, 200);
    trial_run(&t, 3000);
    assert_int_equal(ask(OP_SET, "c", 0, HOUR_MS), STATUS_QUOTA);
    assert_int_equal(left("queue", 0, 400) + left("more", 0, 61), 461);
    assert_int_equal(ask(OP_EXPIRE, "queue", 1, HOUR_MS), STATUS_OK);
    trial_run(&t, 3000);
    assert_int_equal(left("queue", 1, 2), 0);
    assert_int_equal(ask(OP_SET, "c", 0, 0), STATUS_OK);
}

/* Would break: a write fails with QUOTA while the last key is being evicted, or
 * before the leader has noticed the first key. */
FIXTURE_TEST(a_key_that_outgrows_the_limit_stops_no_write)
{
    static const char part[900];
    struct slice words[] = {slice_str("rpush"), slice_str("k"),
                            slice_of(part, sizeof part)};
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind_named(words[0]), words, 3}, 0,
                &value, &o);
    submit((struct keyspace_change){
        .action = KEYSPACE_CREATE, .bytes_max = 1000, .default_ttl_ms = HOUR_MS,
        .set = SOONEST | KEYSPACE_SET_BYTES | KEYSPACE_SET_TTL});
    for (unsigned i = 0; i < 1000; i++) {
        assert_int_equal(ask_op(&t.c.nodes[i % 3], "c", o, NULL)->status,
                         STATUS_OK);
        trial_run(&t, i % 8);
    }
    buf_release(&value);
}

FIXTURE_TEST(keys_that_were_there_are_counted_and_evicted)
{
    change(KEYSPACE_CREATE, KEYSPACE_SET_TOGETHER, 0);
    fill("k", 40, 0);
    change(KEYSPACE_ALTER, 0, 40);
    assert_int_equal(ask(OP_SET, "k", 40, 0), STATUS_QUOTA);
    change(KEYSPACE_ALTER, OLDEST, 25);
    assert_int_equal(left("k", 0, 15), 0);
    assert_int_equal(left("k", 15, 40), 25);
    change(KEYSPACE_ALTER, KEYSPACE_SET_EVICT_NONE, 5);
    assert_int_equal(left("k", 15, 40), 25);
    assert_int_equal(ask(OP_SET, "k", 40, 0), STATUS_QUOTA);
}

FIXTURE_TEST(a_first_limit_is_shared_by_the_groups)
{
    unsigned taken = 0;

    change(KEYSPACE_CREATE, 0, 0);
    fill("k", 20, 0);
    change(KEYSPACE_ALTER, 0, 25);
    for (unsigned i = 20; i < 40; i++)
        taken += ask(OP_SET, "k", i, 0) == STATUS_OK;
    assert_int_equal(taken, 5);
}

/* Fills a cache of 150 keys twice, while 10 sessions are being read. */
static void serve_sessions(uint32_t set)
{
    change(KEYSPACE_CREATE, LRU | set, 150);
    fill("session", 10, 0);
    for (unsigned i = 0; i < 300; i++) {
        assert_int_equal(ask(OP_SET, "page", i, 0), STATUS_OK);
        assert_int_equal(ask(OP_GET, "session", i % 10, 0), STATUS_OK);
        trial_run(&t, 30);
    }
    trial_run(&t, 1500);
}

static uint64_t entries(void)
{
    uint64_t n = 0;

    for (uint32_t group = 1; group <= 3; group++)
        n += trial_replica(trial_elect(&t, group), group)->applied;
    return n;
}

FIXTURE_TEST(keys_that_are_read_stay_without_a_write)
{
    uint64_t before, keys = 0;

    serve_sessions(0);
    before = entries();
    assert_int_equal(left("session", 0, 10), 10);
    assert_int_equal(entries(), before);
    /* Reading the pages to count them would make them used keys too. */
    for (uint32_t group = 1; group <= 3; group++)
        keys += keyspaces_find(
            &trial_replica(trial_elect(&t, group), group)->machine.keyspaces,
            map_keyspace_named(t.c.nodes[0].loops[0].shard->map,
                               slice_str("c"))->id)->keys;
    assert_in_range(keys, 147, 150);
    change(KEYSPACE_ALTER, 0, 100);
    assert_int_equal(left("session", 0, 10), 10);
    change(KEYSPACE_ALTER, OLDEST, 50);
    assert_int_equal(left("session", 0, 10), 0);
}

/* Would break: groups without new keys lose those that are in use, or keep
 * those that are not. */
FIXTURE_TEST(idle_groups_give_up_only_unused_keys)
{
    change(KEYSPACE_CREATE, LRU, 150);
    fill("old", 60, 0);
    fill("session", 12, 0);
    for (unsigned i = 0; i < 700; i++) {
        assert_int_equal(ask(OP_SET, "{page}", i, 0), STATUS_OK);
        assert_int_equal(ask(OP_GET, "session", i % 12, 0), STATUS_OK);
        trial_run(&t, 20);
    }
    assert_in_range(left("old", 0, 60), 0, 10);
}

/* Would break: a leader without notes starts with the most popular keys. */
FIXTURE_TEST(new_leaders_keep_the_popular_keys)
{
    serve_sessions(KEYSPACE_SET_TOGETHER);
    for (unsigned forgets = 0; forgets < 2; forgets++) {
        for (unsigned n = 0; n < 3; n++) {
            start_crash(&t.c, &t.c.nodes[n]);
            trial_run(&t, 3000);
            start_node(&t.c, &t.c.nodes[n]);
            trial_run(&t, 3000);
            /* As if the log had been flushed before the restart. */
            for (uint32_t group = 1; forgets && group <= 3; group++) {
                struct replica *r = trial_replica(&t.c.nodes[n], group);
                for (unsigned i = 0; i < r->machine.keyspaces.n; i++)
                    r->machine.keyspaces.v[i].evicted_rank = 0;
            }
        }
        change(KEYSPACE_ALTER, 0, 130 - 20 * forgets);
        assert_int_equal(left("session", 0, 10), 10);
    }
}

/* Would break: a move's target reports the keys without their slots, so a late
 * report of the source counts them again, and keys go below the limit. */
FIXTURE_TEST(reports_cover_the_slots_of_a_finished_move)
{
    uint64_t slots = 0;

    change(KEYSPACE_CREATE, OLDEST, 10);
    for (uint32_t group = 1; group <= 3; group++) {
        const struct shard *s = loop_of(trial_elect(&t, group), group)->shard;
        struct replica *r = shard_find(s, group);
        struct buf report = {0};
        struct quota_use u;
        struct reader lines;
        uint32_t n;
        bool asks;
        memcpy(r->machine.move.slots, r->machine.slots, MOVE_SLOT_BYTES);
        tenancy_holding(s, r, (uint32_t)asking.reply.argument, &report);
        assert_true(quota_use_decode(buf_slice(&report), &asks, &n, &lines));
        quota_use_read(&lines, &u);
        slots += u.slots;
        buf_release(&report);
    }
    assert_int_equal(slots, SLOT_COUNT);
}

static size_t table_bytes(void)
{
    size_t bytes = 0;

    for (unsigned n = 0; n < 3; n++)
        bytes += evictor_bytes(loop_of(&t.c.nodes[n], 1)->shard);
    return bytes;
}

FIXTURE_TEST(tables_fit_their_keys_and_the_budget)
{
    change(KEYSPACE_CREATE, OLDEST | KEYSPACE_SET_TOGETHER, 1000000);
    fill("k", 200, 0);
    assert_int_equal(table_bytes(), 0);
    change(KEYSPACE_ALTER, LRU, 0);
    assert_in_range(table_bytes(), 3 * 200, 8 * 200);
    for (unsigned n = 0; n < 3; n++)
        loop_of(&t.c.nodes[n], 1)->shard->o.uses_bytes_max = 400;
    fill("k", 1, 0);
    assert_in_range(table_bytes(), 160, 400);
    change(KEYSPACE_DROP, 0, 0);
    assert_int_equal(table_bytes(), 0);
}

static uint64_t stored_keys(void)
{
    uint64_t n = 0;

    for (uint32_t group = 1; group <= 3; group++) {
        const struct replica *r = trial_replica(trial_leader(&t, group), group);
        for (unsigned i = 0; i < r->machine.keyspaces.n; i++)
            n += r->machine.keyspaces.v[i].keys;
    }
    return n;
}

/* Writes `n` keys at a fixed rate, and returns the highest usage. */
static uint64_t write_every(const char *prefix, unsigned n, uint64_t ms)
{
    uint64_t peak = 0;
    char key[32];

    for (unsigned i = 0; i < n; i++) {
        snprintf(key, sizeof key, "%s%u", prefix, i);
        asking_send(&t.c.nodes[0], "c",
                    &(struct operation){.op = OP_SET, .key = slice_str(key)},
                    NULL);
        trial_run(&t, ms);
        peak = MAX_OF(peak, stored_keys());
    }
    return peak;
}

/* Would break: slow writes cause a report every 20 ms, or a burst goes
 * unnoticed until the next regular report. */
FIXTURE_TEST(reports_follow_the_rate_of_writes)
{
    enum { LIMIT = 1500, REGULAR = 3 * 2 * 5000 / GOSSIP_EVERY_MS };

    change(KEYSPACE_CREATE, OLDEST, LIMIT);
    write_every("k", LIMIT, 1);
    for (unsigned lru = 0; lru < 2; lru++) {
        change(KEYSPACE_ALTER, lru ? LRU : OLDEST, 0);
        traffic_count(&t);
        assert_in_range(write_every(lru ? "a" : "b", 50, 100), LIMIT,
                        LIMIT * 102 / 100);
        assert_in_range(traffic.items[ITEM_USE], 1, 3 * REGULAR);
        /* Starts right after a report of the first node. */
        trial_run(&t, cluster_until(&t.c, &t.c.nodes[0],
                                    t.c.nodes[0].loops[0].shard->next_gossip));
        assert_in_range(write_every(lru ? "c" : "d", 600, 1), LIMIT,
                        LIMIT * 110 / 100);
        trial_run(&t, 3000);
        assert_in_range(stored_keys(), LIMIT * 98 / 100, LIMIT);
    }
}
