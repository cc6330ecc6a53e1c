/* test_verify.c - replica comparison finds exactly the replicas that
 * diverge. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/verify.h"
#include "node/core/vitals.h"
#include "tests/sim/course.h"

#define EVERY_MS UINT64_C(2000)

static struct trial t;

/* Starts three nodes and one data group with some keys. Replicas are compared
 * every two seconds, one key range at a time. Quarantined replicas are
 * replaced only if it `rebuilds`. */
static void begin(unsigned loops, bool rebuilds)
{
    struct cluster_options o = trial_three();

    o.loops = loops;
    o.victims = 1;
    o.verify_ms = EVERY_MS;
    o.no_controller = !rebuilds;
    trial_start(&t, &o);
    for (unsigned key = 0; key < KEYS_PER_GROUP; key++)
        assert_int_equal(trial_answer(&t, &t.c.nodes[0], OP_SET, key)->status,
                         STATUS_OK);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
}

static void alter(struct sim_node *n)
{
    n->damaged = true; /* only this node may have a replica quarantined */
    assert_true(digest_alter(&t.c, cluster_replica(n, 1)));
}

static bool is_out(struct trial *x UNUSED, void *arg)
{
    return trial_replica(arg, 1)->mode == REPLICA_QUARANTINED;
}

static bool is_calm(struct trial *x UNUSED, void *leader)
{
    return !shard_replica_reason(loop_of(leader, 1)->shard, 1);
}

static struct shard_vitals vitals_of(struct sim_node *n)
{
    struct shard_vitals v = {0};

    vitals_add(loop_of(n, 1)->shard, &v);
    return v;
}

static void must_serve(const struct sim_node *without)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (&t.c.nodes[i] != without)
            assert_int_equal(
                trial_answer(&t, &t.c.nodes[i], OP_SET, i)->status, STATUS_OK);
}

/* Would break: a diverged follower is eventually elected, and its data becomes
 * authoritative. */
TEST(a_follower_that_differs_is_set_aside)
{
    for (unsigned loops = 1; loops <= 3; loops++) {
        struct sim_node *leader, *n;
        begin(loops, false);
        leader = trial_elect(&t, 1);
        n = trial_other(&t, leader);
        assert_null(shard_replica_reason(loop_of(leader, 1)->shard, 1));
        alter(n);
        trial_wait(&t, EVERY_MS * 3, is_out, n, "the altered one is found");
        assert_non_null(strstr(
            shard_replica_reason(loop_of(n, 1)->shard, 1), "data differs"));
        assert_non_null(strstr(
            shard_replica_reason(loop_of(leader, 1)->shard, 1),
            "data differed"));
        assert_int_equal(vitals_of(leader).disputed.n, 0);
        must_serve(n);
        /* The quarantine survives a restart, although the store looks
         * intact. */
        start_crash(&t.c, n);
        trial_run(&t, 100);
        start_node(&t.c, n);
        assert_true(is_out(&t, n));
        /* The alarm ends eventually. */
        trial_wait(&t, EVERY_MS * 10, is_calm, leader, "no alarm any more");
        end();
    }
}

struct rebuilt {
    struct sim_node *node;
    uint64_t old;
};

static bool is_rebuilt(struct trial *x UNUSED, void *arg)
{
    const struct rebuilt *w = arg;
    const struct replica *r = trial_replica(w->node, 1);

    return r && r->id != w->old && r->raft && r->mode == REPLICA_SERVING &&
           group_is_voter(r->raft, r->id);
}

/* Would break: a quarantine reduces the group's fault tolerance until an
 * operator intervenes. */
TEST(a_quarantined_replica_is_rebuilt)
{
    struct rebuilt w;

    begin(1, true);
    w.node = trial_other(&t, trial_elect(&t, 1));
    w.old = trial_replica(w.node, 1)->id;
    alter(w.node);
    trial_wait(&t, 60000, is_rebuilt, &w, "another replica in its place");
    must_serve(NULL);
    end();
}

/* Would break: digests of removed replicas fill the leader's table, so a
 * long-lived leader stops detecting divergence. */
TEST(replicas_that_have_gone_make_room)
{
    struct sim_node *leader;
    struct rebuilt w;
    uint64_t term;

    begin(1, true);
    trial_run(&t, 5000); /* lets leadership settle */
    leader = trial_elect(&t, 1);
    term = trial_replica(leader, 1)->term;
    w.node = trial_other(&t, leader);
    for (unsigned i = 0; i < REPLICA_ROWS_MAX + 2; i++) {
        w.old = trial_replica(w.node, 1)->id;
        alter(w.node);
        trial_wait(&t, 30000, is_rebuilt, &w, "another replica in its place");
        trial_run(&t, EVERY_MS);
    }
    assert_int_equal(trial_replica(leader, 1)->term, term);
    end();
}

/* Would break: clients read wrong data for as long as the diverged replica
 * leads. */
TEST(a_leader_that_differs_hands_over_and_stops)
{
    struct sim_node *leader;

    begin(1, false);
    leader = trial_elect(&t, 1);
    alter(leader);
    trial_wait(&t, EVERY_MS * 3, is_out, leader, "the altered one is found");
    assert_ptr_not_equal(trial_elect(&t, 1), leader);
    must_serve(leader);
    end();
}

static bool in_trouble(struct trial *x, void *arg)
{
    struct sim_node *n = trial_leader(x, 1);
    const char *why =
        n ? shard_replica_reason(loop_of(n, 1)->shard, 1) : NULL;

    return why && strstr(why, arg);
}

/* Would break: two replicas that disagree quarantine each other and stop the
 * group. */
TEST(without_a_majority_nobody_stops)
{
    static char words[] = "no majority agrees";
    struct sim_node *leader, *down, *altered;

    begin(1, false);
    leader = trial_elect(&t, 1);
    down = trial_other(&t, leader);
    start_crash(&t.c, down);
    altered = trial_other(&t, leader);
    alter(altered);
    trial_wait(&t, EVERY_MS * 4, in_trouble, words, "an alarm");
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (t.c.nodes[i].up)
            assert_int_equal(trial_replica(&t.c.nodes[i], 1)->mode,
                             REPLICA_SERVING);
    assert_int_equal(vitals_of(leader).disputed.n, 1);
    /* The alarm stays even if one of the two differing replicas stops
     * delivering digests. */
    cluster_replica(altered, 1)->undigested = STATUS_STALLED;
    trial_run(&t, 200000);
    assert_int_equal(vitals_of(leader).disputed.n, 1);
    cluster_replica(altered, 1)->undigested = STATUS_OK;
    start_node(&t.c, down);
    trial_wait(&t, 70000, is_out, altered, "a majority decides");
    trial_wait(&t, EVERY_MS * 10, is_calm, leader, "no alarm any more");
    assert_int_equal(vitals_of(leader).disputed.n, 0);
    trial_release(&t);
}

/* Would break: a damaged block that a snapshot spread to all replicas stops the
 * whole group, after every restart. If only one replica has it, that replica
 * must stop. */
TEST(damage_in_all_replicas_stops_none)
{
    static char words[] = "no majority agrees";

    for (unsigned damaged = 1; damaged <= 3; damaged += 2) {
        struct sim_node *leader, *n;
        begin(1, false);
        leader = trial_elect(&t, 1);
        n = trial_other(&t, leader);
        for (unsigned i = 0; i < t.c.o.nodes; i++)
            if (&t.c.nodes[i] == n || damaged == 3)
                cluster_replica(&t.c.nodes[i], 1)->undigested = STATUS_CORRUPT;
        n->damaged = true;
        if (damaged == 1) {
            trial_wait(&t, EVERY_MS * 3, is_out, n, "the damaged one stops");
            must_serve(n);
        } else {
            trial_wait(&t, EVERY_MS * 3, in_trouble, words, "an alarm");
            must_serve(NULL);
        }
        trial_release(&t);
    }
}

static bool is_comparing(struct trial *x UNUSED, void *leader)
{
    return trial_replica(leader, 1)->jobs->verify.state == VERIFY_COMPARING;
}

/* Would break: an election, even one during a comparison, clears a critical
 * alarm for a whole day. */
TEST(the_next_leader_finds_a_dispute_soon)
{
    static char words[] = "no majority agrees";

    for (unsigned amid = 0; amid <= 1; amid++) {
        struct sim_node *leader;
        begin(1, false);
        trial_run(&t, 5000); /* lets leadership settle */
        leader = trial_elect(&t, 1);
        for (unsigned i = 0; i < t.c.o.nodes; i++)
            for (unsigned times = 0; times < i; times++)
                alter(&t.c.nodes[i]);
        trial_wait(&t, EVERY_MS * 4, in_trouble, words, "an alarm");
        for (unsigned i = 0; i < t.c.o.nodes; i++) {
            struct shard *s = loop_of(&t.c.nodes[i], 1)->shard;
            s->o.verify_every = MS(1000 * EVERY_MS);
            s->o.verify_bytes = 4 << 20; /* one digest covers the store */
        }
        trial_run(&t, 30000); /* lets the current comparison finish */
        if (amid) { /* crash while the leader waits for its own digest */
            cluster_replica(leader, 1)->undigested = STATUS_STALLED;
            trial_wait(&t, 70000, is_comparing, leader, "the next pass");
            trial_run(&t, 1000);
        }
        start_crash(&t.c, leader);
        trial_elect(&t, 1);
        trial_wait(&t, 90000, in_trouble, words, "the next leader's alarm");
        trial_release(&t);
    }
}

static bool has_bad_block(struct trial *x UNUSED, void *node)
{
    return vitals_of(node).bad_block.n;
}

static bool has_none(struct trial *x, void *node)
{
    return !has_bad_block(x, node);
}

static bool is_between_passes(struct trial *x UNUSED, void *node)
{
    const struct group_verify *g = &trial_replica(node, 1)->jobs->verify;

    return g->knows && !g->next.size;
}

/* Would break: a damaged block in a replica that the majority needs raises no
 * alarm; or the alarm ends before the whole store has been read again, or
 * never. */
TEST(a_bad_block_alarm_lasts_until_a_clean_pass)
{
    struct sim_node *leader, *n;
    const struct group_verify *g;
    instant began;

    begin(1, false);
    trial_run(&t, 5000); /* lets leadership settle */
    leader = trial_elect(&t, 1);
    start_crash(&t.c, trial_other(&t, leader));
    n = trial_other(&t, leader);
    g = &trial_replica(n, 1)->jobs->verify;
    loop_of(leader, 1)->shard->o.verify_bytes = 1; /* one record per digest */
    trial_wait(&t, EVERY_MS * 5, is_between_passes, n, "a pass ends");
    cluster_replica(n, 1)->undigested = STATUS_CORRUPT;
    trial_wait(&t, EVERY_MS * 3, has_bad_block, n, "an alarm");
    assert_non_null(strstr(shard_replica_reason(loop_of(n, 1)->shard, 1),
                           "damaged block"));
    assert_int_equal(vitals_of(leader).bad_block.n, 0);
    began = g->began;
    cluster_replica(n, 1)->undigested = STATUS_OK;
    trial_wait(&t, EVERY_MS * 5, has_none, n, "its end");
    assert_true(g->began.ms > began.ms);
    assert_int_equal(g->next.size, 0);
    trial_wait(&t, EVERY_MS * 5, is_calm, leader, "replicas agree");
    assert_int_equal(vitals_of(leader).disputed.n, 0);
    trial_release(&t);
}

static bool has_met_an_error(struct trial *x UNUSED, void *node)
{
    return trial_replica(node, 1)->jobs->verify.unread_in.ms;
}

static bool is_broken(struct trial *x UNUSED, void *node)
{
    return replica_is_broken(trial_replica(node, 1));
}

/* Would break: a replica with an unreadable sector is never rebuilt, or is
 * called damaged; or one is rebuilt for a shortage or a passing error. */
TEST(only_a_lasting_disk_error_costs_a_replica)
{
    struct sim_node *n;

    begin(1, false);
    n = trial_other(&t, trial_elect(&t, 1));
    cluster_replica(n, 1)->undigested = STATUS_STALLED;
    trial_run(&t, EVERY_MS * 3);
    assert_false(is_out(&t, n));
    cluster_replica(n, 1)->undigested = STATUS_IO_ERROR;
    trial_wait(&t, 70000, has_met_an_error, n, "an error");
    cluster_replica(n, 1)->undigested = STATUS_OK;
    trial_run(&t, 70000);
    assert_int_equal(trial_replica(n, 1)->disk_errors, 0);
    assert_false(has_met_an_error(&t, n));
    cluster_replica(n, 1)->undigested = STATUS_IO_ERROR;
    n->damaged = true;
    trial_wait(&t, 140000, is_broken, n, "it asks to be replaced");
    assert_false(is_out(&t, n) || has_bad_block(&t, n));
    must_serve(n);
    trial_release(&t);
}

/* Would break: a restarted node's data is not verified for a day. */
TEST(a_restarted_replica_is_verified_soon)
{
    struct sim_node *leader, *n;

    begin(1, false);
    leader = trial_elect(&t, 1);
    n = trial_other(&t, leader);
    loop_of(leader, 1)->shard->o.verify_every = MS(100 * EVERY_MS);
    trial_run(&t, EVERY_MS * 2); /* lets the current comparison finish */
    start_crash(&t.c, n);
    trial_run(&t, 100);
    start_node(&t.c, n);
    trial_run(&t, 500);
    alter(n);
    trial_wait(&t, 70000, is_out, n, "the altered one is found");
    end();
}

/* Would break: verification reads at full speed on an idle node, or takes more
 * than a day on a large store. */
TEST(a_pass_takes_its_time)
{
    static const struct {
        uint64_t store_bytes, pause_ms;
    } cases[] = {{1 << 20, 24000}, {UINT64_C(1) << 40, 1500}};

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        struct sim_node *leader;
        struct shard *s;
        instant before;
        begin(1, false);
        leader = trial_elect(&t, 1);
        s = loop_of(leader, 1)->shard;
        s->o.verify_every = MS(UINT64_C(24) * 3600 * 1000);
        s->o.verify_bytes = 4 << 20;
        before = s->jobs->verify.rest;
        for (unsigned ms = 0; s->jobs->verify.rest.ms == before.ms; ms++) {
            assert_true(ms < 10 * EVERY_MS);
            trial_replica(leader, 1)->store_bytes = cases[i].store_bytes;
            trial_run(&t, 1);
        }
        assert_in_range(instant_since(s->jobs->verify.rest, s->now).ms,
                        cases[i].pause_ms - 2, cases[i].pause_ms);
        end();
    }
}

/* Would break: replicas compute digests at different log positions and are
 * wrongly quarantined. Any alarm fails the test (invariants.c). */
TEST(no_storm_makes_equal_replicas_differ)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct course x = course_of(seed);
        x.o.verify_ms = 300;
        x.o.victims = 0;
        x.rounds = 1;
        course_run(&t, &x);
        trial_release(&t);
    }
}
