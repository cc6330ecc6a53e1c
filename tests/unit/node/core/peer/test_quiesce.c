/* test_quiesce.c - simulated clusters in which node heartbeats replace those of
 * idle groups. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/peer/quiesce.h"
#include "tests/sim/trial.h"

enum {
    GROUPS = 4,
    ELECTION_MS = 500,
    FAILOVER_MS = 4 * ELECTION_MS + 200, /* with one split vote */
};

static struct trial t;

static struct {
    unsigned appends, votes, pulses;
} sent;
static void (*judge_sent)(void *arg, struct sim_node *n, struct slice items);

static void count(void *arg, struct sim_node *n, struct slice items)
{
    struct reader in = reader_of(items);
    struct message_header h;
    enum item_type type;
    struct slice body;

    judge_sent(arg, n, items);
    while (item_next(&in, &type, &body)) {
        sent.pulses += type == ITEM_PULSE;
        if (type != ITEM_RAFT || !message_peek(body, &h))
            continue;
        sent.appends += h.type == MESSAGE_APPEND;
        sent.votes += h.type == MESSAGE_VOTE;
    }
}

static bool all_rest(struct trial *x, void *arg UNUSED)
{
    for (uint32_t g = 0; g <= GROUPS; g++) {
        struct sim_node *n = trial_leader(x, g);
        if (!n || !trial_replica(n, g)->rest.rests)
            return false;
    }
    return true;
}

/* Starts a cluster and waits until it quiesces. Returns the leader of group
 * 1. */
static struct sim_node *start_idle(uint64_t seed, unsigned loops)
{
    struct cluster_options o = trial_three();

    o.groups = GROUPS;
    o.seed = seed;
    o.loops = loops;
    trial_start(&t, &o);
    trial_run(&t, 8000 + seed * 37); /* lets leadership settle */
    trial_wait(&t, 5000, all_rest, NULL, "rest");
    judge_sent = t.c.judge.sent;
    t.c.judge.sent = count;
    memset(&sent, 0, sizeof sent);
    return trial_leader(&t, 1);
}

static void end(void)
{
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

static bool led_by_another(struct trial *x, void *arg)
{
    struct sim_node *leader = trial_leader(x, 1);

    return leader && leader != arg;
}

static bool leads_no_more(struct trial *x UNUSED, void *arg)
{
    return trial_replica(arg, 1)->role != GROUP_LEADER;
}

static bool somebody_stands(struct trial *x UNUSED, void *arg UNUSED)
{
    return sent.votes;
}

static void stop_replica(struct sim_node *n)
{
    struct sim_loop *l = loop_of(n, 1);
    struct event none = {.type = EVENT_DISK};

    n->damaged = true;
    replica_stop(l->shard, trial_replica(n, 1), REPLICA_QUARANTINED,
                 "for a test", &l->fx);
    loop_step(&t.c, l, &none);
}

TEST(idle_groups_have_but_seldom_heartbeats)
{
    enum { TIMES = 8, EACH = 2 * (GROUPS + 1) };

    for (unsigned loops = 1; loops <= 3; loops++) {
        struct sim_node *leader = start_idle(loops, loops);
        const struct replica *r = trial_replica(leader, 1);
        uint64_t other = trial_replica(trial_other(&t, leader), 1)->id;

        for (unsigned ms = 0; ms < TIMES * QUIESCE_HEARTBEAT_MS; ms += 10) {
            trial_run(&t, 10);
            assert_true(group_caught_up(r->raft, cluster_clock(&t.c, leader),
                                        other, 0));
        }
        assert_in_range(sent.appends, (TIMES - 1) * EACH, (TIMES + 1) * EACH);
        assert_int_equal(sent.votes, 0);
        end();
    }
}

TEST(a_write_wakes_its_group_alone)
{
    struct sim_node *leader = start_idle(1, 1);
    uint64_t begun = t.c.now;

    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    assert_true(t.c.now - begun < 50);
    trial_run(&t, 300);
    assert_false(trial_replica(leader, 1)->rest.rests);
    assert_true(trial_replica(trial_leader(&t, 2), 2)->rest.rests);
    assert_int_equal(trial_replica(trial_other(&t, leader), 1)->applied,
                     trial_replica(leader, 1)->applied);
    trial_wait(&t, QUIESCE_AFTER_MS + 1000, all_rest, NULL, "rest again");
    assert_int_equal(sent.votes, 0);
    end();
}

/* Whether the leader crashes, is partitioned or pauses, an election starts
 * within two election timeouts, as in an active group. */
TEST(a_leader_that_falls_silent_is_replaced)
{
    for (uint64_t seed = 1; seed <= 9; seed++) {
        struct sim_node *leader = start_idle(seed, 2);

        if (seed % 3 == 0)
            start_crash(&t.c, leader);
        else if (seed % 3 == 1)
            leader->paused_until = t.c.now + 3000;
        for (unsigned i = 0; seed % 3 == 2 && i < 3; i++)
            network_block(&t.c, leader->place, i, true, false);
        trial_wait(&t, 2 * ELECTION_MS + 60, somebody_stands, NULL, "a vote");
        trial_wait(&t, FAILOVER_MS, led_by_another, leader, "another leader");
        end();
    }
}

/* A leader that receives nothing still suppresses elections. As in an active
 * group, it must step down within a heartbeat plus an election timeout. */
TEST(a_deaf_leader_steps_down_in_time)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct sim_node *leader = start_idle(seed, 1);

        for (unsigned i = 0; i < 3; i++)
            network_block(&t.c, i, leader->place, true, false);
        trial_wait(&t, ELECTION_MS + 160, leads_no_more, leader, "its end");
        trial_wait(&t, FAILOVER_MS, led_by_another, leader, "another leader");
        end();
    }
}

/* An idle group elects a new leader if the leading replica stops, even though
 * its node keeps sending heartbeats. */
TEST(a_leader_that_stops_is_replaced)
{
    struct sim_node *leader = start_idle(1, 1);

    stop_replica(leader);
    trial_wait(&t, FAILOVER_MS, led_by_another, leader, "another leader");
    trial_release(&t);
}

/* Would break: a stopped follower counts as caught up and is handed
 * leadership. */
TEST(a_follower_that_stops_is_missed)
{
    struct sim_node *leader = start_idle(1, 1);
    struct sim_node *follower = trial_other(&t, leader);
    const struct replica *r = trial_replica(leader, 1);
    uint64_t id = trial_replica(follower, 1)->id;

    stop_replica(follower);
    trial_run(&t, ELECTION_MS + 50);
    for (unsigned i = 0; i < 15; i++) { /* before the replica is rebuilt */
        assert_false(group_caught_up(r->raft, cluster_clock(&t.c, leader),
                                     id, 0));
        assert_false(r->rest.rests);
        trial_run(&t, 100);
    }
    assert_int_equal(sent.votes, 0);
    trial_release(&t);
}

TEST(a_leader_that_is_deposed_begins_a_series)
{
    struct sim_node *leader = start_idle(1, 1);
    struct shard *s = leader->loops[0].shard;
    struct replica *r = trial_replica(leader, 1);
    uint64_t series = s->series;

    assert_int_equal(group_transfer(r->raft, s->now, 0, &s->raft_fx),
                     STATUS_OK);
    cluster_carry(&t.c, leader, r);
    trial_wait(&t, 300, led_by_another, leader, "another leader");
    assert_true(s->series > series);
    end();
}

static void seal(struct sim_node *n, bool sealed)
{
    struct shard *s = n->loops[0].shard;

    s->map->groups[1].sealed = sealed;
    replica_follow_map(s, trial_replica(n, 1));
}

TEST(a_leader_that_is_sealed_is_replaced)
{
    struct sim_node *leader = start_idle(1, 1);

    seal(leader, true);
    trial_wait(&t, FAILOVER_MS, led_by_another, leader, "another leader");
    trial_release(&t);
}

/* Would break: a replica whose role changed while a recovery barred it from
 * Raft (sealed it) has no Raft timer afterwards. */
TEST(timers_run_again_when_a_seal_is_taken_off)
{
    struct sim_node *n = start_idle(1, 1);
    struct replica *r = trial_replica(n, 1);

    seal(n, true);
    r->deadline = INSTANT_NEVER; /* as during startup */
    cluster_carry(&t.c, n, r);
    seal(n, false);
    trial_run(&t, 3000);
    assert_int_equal(sent.votes, 0);
    end();
}

/* A node stops its heartbeats when a write of any group hangs on its disk, so
 * that its idle groups also elect new leaders. */
TEST(a_hanging_disk_ends_node_heartbeats)
{
    struct sim_node *leader = start_idle(1, 1);
    struct shard *s = leader->loops[0].shard;
    uint64_t series = s->series;
    struct peer *p = peers_with(trial_other(&t, leader)->loops[0].shard,
                                leader->id, 1);
    instant last;

    leader->slow_disk_until = t.c.now + 20000;
    trial_ask(&t, leader, OP_SET, KEYS_PER_GROUP);
    trial_wait(&t, 3000, led_by_another, leader, "another leader");
    trial_run(&t, 200);
    last = p->pulses.last;
    trial_run(&t, 1000);
    assert_int_equal(p->pulses.last.ms, last.ms);
    assert_true(s->series > series);
    end();
}

/* Followers must not take a quickly restarted node's heartbeats as proof that
 * it still leads, although they carry the same series number (quiesce.h) as
 * before the restart. */
TEST(a_leader_that_is_back_at_once_is_not_believed)
{
    struct sim_node *leader = start_idle(1, 1);
    struct sim_node *other = trial_other(&t, leader);
    const struct peer *p = peers_with(other->loops[0].shard, leader->id, 1);

    start_crash(&t.c, leader);
    start_node(&t.c, leader);
    trial_run(&t, 40);
    assert_int_equal(p->pulses.since.ms, 0);
    trial_run(&t, FAILOVER_MS);
    assert_non_null(trial_leader(&t, 1));
    end();
}

TEST(a_new_series_or_connection_costs_no_election)
{
    struct sim_node *leader = start_idle(1, 3);
    uint64_t term = trial_replica(leader, 1)->term;

    for (unsigned i = 0; i < 12; i++) {
        struct sim_node *other = trial_other(&t, leader);
        if (i % 3 == 2)
            network_break(&t.c, leader->place, other->place, CHANNEL_CONTROL);
        else
            shard_unquiesce(loop_of(i % 3 ? leader : other, 1)->shard);
        trial_run(&t, 400);
        assert_false(trial_replica(leader, 1)->rest.rests);
        trial_wait(&t, 3000, all_rest, NULL, "rest again");
        trial_run(&t, 1000 + 30 * i);
        /* A closed connection causes pre-votes, which fail. */
        assert_true(i % 3 == 2 || !sent.votes);
        sent.votes = 0;
    }
    assert_int_equal(trial_replica(leader, 1)->term, term);
    end();
}

static void take_item(struct sim_node *n, struct sim_node *from,
                      enum item_type type, struct slice body)
{
    struct event e = {.type = EVENT_PEER_FRAME};
    struct buf b = {0};
    size_t begun = item_begin(&b, type);

    buf_append(&b, body.data, body.size);
    item_end(&b, begun);
    e.frame.node = from->id;
    e.frame.items = buf_slice(&b);
    loop_step(&t.c, &n->loops[0], &e);
    buf_release(&b);
}

TEST(a_malformed_pulse_ends_the_connections)
{
    static const uint8_t bytes[9];
    static const size_t sizes[] = {0, 7, 9};
    struct sim_node *leader = start_idle(1, 1);

    for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
        unsigned broken = t.c.count.broken;
        take_item(leader, trial_other(&t, leader), ITEM_PULSE,
                  slice_of(bytes, sizes[i]));
        trial_run(&t, 500);
        assert_int_equal(t.c.count.broken, broken + 2);
    }
    trial_wait(&t, 3000, all_rest, NULL, "rest again");
    end();
}

/* Groups quiesce again after a follower returns, whether it missed no writes or
 * so many that it needs a snapshot. */
TEST(groups_quiesce_when_a_follower_is_back)
{
    struct cluster_options o = trial_three();

    o.groups = GROUPS;
    o.flush_bytes = 200;
    o.trailing = 1;
    for (unsigned writes = 0; writes <= 40; writes += 40) {
        struct sim_node *leader, *follower;
        trial_start(&t, &o);
        trial_run(&t, 8000);
        leader = trial_leader(&t, 1);
        follower = trial_other(&t, leader);
        start_crash(&t.c, follower);
        for (unsigned i = 0; i < writes; i++)
            trial_answer(&t, leader, OP_SET, 0);
        trial_run(&t, 2000);
        assert_false(trial_replica(leader, 1)->rest.rests);
        start_node(&t.c, follower);
        trial_wait(&t, 10000, all_rest, NULL, "rest again");
        assert_true(!writes || t.c.count.installs);
        end();
    }
}

static bool is_led(struct trial *x, void *arg UNUSED)
{
    return trial_leader(x, 1);
}

/* Delivers a delayed heartbeat to `n`, as if `from` still led group 1. */
static void late_heartbeat(struct sim_node *n, struct sim_node *from,
                           uint64_t term)
{
    const struct replica *r = trial_replica(n, 1);
    struct message *m = message_new(MESSAGE_APPEND, 0);
    struct buf b = {0};

    m->group = 1;
    m->from = trial_replica(from, 1)->id;
    m->to = r->id;
    m->term = m->append.prev_term = term;
    m->append.prev_index = m->append.commit = group_last(r->raft);
    message_encode(m, &b);
    take_item(n, from, ITEM_RAFT, buf_slice(&b));
    assert_int_equal(r->rest.heartbeat.ms, cluster_clock(&t.c, n).ms);
    message_free(m);
    buf_release(&b);
}

/* Would break: node heartbeats from the restarted former leader suppress
 * elections. */
TEST(a_late_heartbeat_is_not_vouched_for)
{
    struct sim_node *leader = start_idle(1, 1);
    uint64_t term = trial_replica(leader, 1)->term;

    trial_delay_elections(&t, 400);
    start_crash(&t.c, leader);
    start_node(&t.c, leader);
    for (unsigned k = 0; k < 4; k++) {
        trial_run(&t, 100);
        for (unsigned i = 0; i < 3; i++)
            if (i != leader->place)
                late_heartbeat(&t.c.nodes[i], leader, term);
    }
    trial_wait(&t, FAILOVER_MS + 500, is_led, NULL, "a leader");
    end();
}
