/* test_lease.c - whole clusters with leader leases. The simulator checks after
 * every step that no lease outlives an election (tests/sim/checks/leases.h). */
#include "tests/unit/node/core/core_test.h"

#include "node/core/jobs/recover.h"
#include "node/core/peer/lease.h"
#include "node/core/request/script/script_queue.h"
#include "proto/call/eval.h"
#include "tests/sim/trial.h"

static struct trial t;
static struct sim_node *leader, *follower;

static struct shard *shard_of(struct sim_node *n)
{
    return loop_of(n, 1)->shard;
}

static struct group *raft_of(struct sim_node *n)
{
    return trial_replica(n, 1)->raft;
}

static bool holds(void)
{
    return lease_holds(shard_of(leader), trial_replica(leader, 1),
                       cluster_clock(&t.c, leader));
}

static void set_leases(bool on)
{
    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + t.c.o.nodes; n++)
        for (unsigned k = 0; n->up && k < n->n_loops; k++)
            n->loops[k].shard->map->read_leases = on;
}

/* Read at the leader. Returns whether that used the lease. */
static bool read_by_lease(void)
{
    const uint64_t *count = &shard_of(leader)->counts.reads[CONFIRMED_BY_LEASE];
    uint64_t before = *count;

    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status, STATUS_OK);
    trial_run(&t, 30);
    return *count > before;
}

static void begin_with(unsigned voters, unsigned loops, uint64_t seed, bool on)
{
    struct cluster_options o = trial_three();

    o.nodes = o.replicas = voters;
    o.loops = loops;
    o.seed = seed;
    o.leases = true;
    o.clocks = 1000000;
    /* So short that only the lease code can delay an election enough. */
    o.election_ms = 200;
    trial_start(&t, &o);
    set_leases(on);
    trial_run(&t, 8000 + seed * 13); /* lets leadership settle */
    leader = trial_elect(&t, 1);
    follower = trial_other(&t, leader);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    assert_false(read_by_lease()); /* this read establishes the lease */
    assert_int_equal(holds(), on);
}

static void begin(void)
{
    begin_with(3, 1, 1, true);
}

static void end(void)
{
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

/* Delays all messages from `from` without breaking its connections. */
static void delay_from(struct sim_node *from, unsigned ms)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        network_lag(&t.c, from->place, i, ms);
}

static bool led_by_another(struct trial *x, void *arg UNUSED)
{
    return trial_leader(x, 1) && trial_leader(x, 1) != leader;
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

/* Give the follower's Raft group a message, and drop its effects. Returns
 * whether it sent something or raised its term. */
static bool reacts_to(struct message *m)
{
    struct group *g = raft_of(follower);
    uint64_t term = group_term(g);
    struct group_effects fx = {0};
    bool sent = false;

    m->group = 1;
    m->from = group_replica(raft_of(leader));
    m->to = group_replica(g);
    assert_int_equal(group_receive(g, cluster_clock(&t.c, follower), m, &fx),
                     STATUS_OK);
    for (unsigned i = 0; i < fx.n; i++)
        sent |= fx.v[i].type == GROUP_SEND;
    group_effects_release(&fx);
    message_free(m);
    return sent || group_term(g) > term;
}

static bool considers_vote(bool pre_vote)
{
    struct message *m = message_new(MESSAGE_VOTE, 0);

    m->version = 2;
    m->term = group_term(raft_of(follower)) + 1;
    m->vote.last_index = group_last(raft_of(follower));
    m->vote.last_term = m->term - 1;
    m->vote.pre_vote = pre_vote;
    return reacts_to(m);
}

TEST(a_lease_lasts_while_its_group_is_idle)
{
    for (unsigned i = 0; i < 6; i++) {
        begin_with(i < 3 ? 3 : 5, 1 + i % 3, 1 + i, true);
        for (unsigned ms = 0; ms < 20000; ms += 5) {
            trial_run(&t, 5);
            assert_true(holds());
        }
        assert_true(read_by_lease());
        end();
    }
}

TEST(leases_are_switched_off_and_on)
{
    begin();
    set_leases(false);
    assert_false(read_by_lease());
    trial_run(&t, 500);
    assert_false(
        group_promised(raft_of(follower), cluster_clock(&t.c, follower)));
    set_leases(true);
    trial_run(&t, 500);
    assert_false(read_by_lease());
    assert_true(read_by_lease());
    end();
}

TEST(a_lease_needs_a_quorum)
{
    begin_with(5, 1, 1, true);
    for (unsigned left = 4; left >= 2; left--) {
        trial_run(&t, 1);
        start_crash(&t.c, trial_other(&t, leader));
        lease_end_support(shard_of(leader),
                          peers_with(shard_of(leader), follower->id, 1));
        follower = trial_other(&t, leader);
        assert_int_equal(holds(), left >= 3);
    }
    end();
}

/* Returns true if the lease covers a batch of a plain read followed by `x`. */
static bool covers(struct read x)
{
    struct replica *r = trial_replica(leader, 1);
    struct read first = {.op = OP_GET};
    bool covered;

    read_list_add(&r->reads.next, &first);
    read_list_add(&r->reads.next, &x);
    covered = lease_covers(shard_of(leader), r);
    read_list_init(&r->reads.next);
    return covered;
}

TEST(only_plain_reads_and_scripts_use_it)
{
    static const enum op others[] = {OP_SCAN, OP_BACKUP, OP_WATCH,
                                     OP_AWAIT, OP_LOCK, OP_ACCESS_READ};
    const struct origin script = {.conn = ORIGIN_SELF,
                                  .tag = RECEIVER_SCRIPT_QUEUE};

    begin();
    assert_true(covers((struct read){.op = OP_GET}));
    assert_true(covers((struct read){.op = OP_LOOK}));
    assert_true(covers(
        (struct read){.op = OP_BACKUP, .from = script, .may_lease = true}));
    assert_false(covers((struct read){.op = OP_BACKUP, .from = script}));
    for (unsigned i = 0; i < ARRAY_LEN(others); i++)
        assert_false(covers((struct read){.op = others[i]}));
    assert_false(covers((struct read){.op = OP_GET, .absence = true}));
    assert_false(covers((struct read){.op = OP_GET, .from.conn = ORIGIN_SELF}));
    assert_false(
        covers((struct read){.op = OP_GET, .keyspace = EVAL_STORE_KEYSPACE}));
    end();
}

TEST(a_lease_ends_first_at_the_extreme_clock_rates)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        begin_with(3, 1, seed, true);
        for (struct sim_node *n = t.c.nodes; n < t.c.nodes + 3; n++)
            cluster_drift(&t.c, n, n == leader ? -130000 : 150000);
        trial_run(&t, 500);
        delay_from(leader, 5000);
        trial_wait(&t, 3000, led_by_another, NULL, "another leader");
        end();
    }
}

TEST(a_late_echo_extends_no_lease)
{
    begin();
    /* Heartbeat replies queue up in the leader's sockets. */
    leader->paused_until = t.c.now + 1500;
    trial_wait(&t, 1400, led_by_another, NULL, "another leader");
    end();
}

TEST(a_bound_follower_stays_out_of_elections)
{
    const struct peer *p;

    begin();
    p = peers_with(shard_of(follower), leader->id, 1);
    trial_run(&t, 200);
    start_crash(&t.c, leader);
    while (!instant_reached(cluster_clock(&t.c, follower), p->granted_until)) {
        assert_int_equal(group_role(raft_of(follower)), GROUP_FOLLOWER);
        trial_run(&t, 1);
    }
    trial_wait(&t, 2000, led_by_another, NULL, "another leader");
    end();
}

TEST(a_restarted_replica_waits_before_it_votes)
{
    begin();
    trial_isolate(&t, follower, true);
    start_crash(&t.c, follower);
    start_node(&t.c, follower); /* with a map that has no leases */
    trial_run(&t, LEASE_PROMISE_MS - 1);
    assert_false(considers_vote(true));
    assert_false(considers_vote(false));
    trial_run(&t, 1);
    assert_true(considers_vote(true));
    assert_true(considers_vote(false));
    trial_release(&t);
}

/* A recovered group waits until the read lease that it granted has expired,
 * since the leader that was declared lost may still use it. */
TEST(a_recovery_waits_for_the_promise_to_end)
{
    struct replica *r;

    begin();
    r = trial_replica(leader, 1);
    r->settle = r->machine.move.last + 1; /* as a recovery map sets it */
    group_promise(r->raft, instant_add(cluster_clock(&t.c, leader), MS(2000)));
    trial_run(&t, 1999);
    assert_true(recover_waits(shard_of(leader), r));
    trial_run(&t, 1000);
    assert_false(recover_waits(shard_of(leader), r));
    trial_release(&t);
}

TEST(new_support_needs_a_new_binding)
{
    begin();
    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + 3; n++)
        if (n != leader)
            shard_unquiesce(shard_of(n)); /* as when a replica stops */
    trial_run(&t, 600);
    assert_false(read_by_lease());
    assert_true(read_by_lease());
    end();
}

static void transfer(void)
{
    assert_int_equal(group_transfer(raft_of(leader),
                                    cluster_clock(&t.c, leader),
                                    group_replica(raft_of(follower)),
                                    &shard_of(leader)->raft_fx),
                     STATUS_OK);
    cluster_carry(&t.c, leader, trial_replica(leader, 1));
}

TEST(a_transfer_does_not_wait_for_promises)
{
    begin();
    for (unsigned i = 0; i < 3; i++) /* hide the outcome from the leader */
        network_lag(&t.c, i, leader->place, 1000);
    transfer();
    trial_wait(&t, 50, led_by_another, NULL, "the transfer");
    end();
}

TEST(a_failed_transfer_ends_leases_for_the_term)
{
    begin();
    network_lag(&t.c, leader->place, follower->place, 3000);
    transfer();
    trial_run(&t, 600);
    assert_int_equal(group_can_submit(raft_of(leader), 1), STATUS_OK);
    assert_false(read_by_lease());
    assert_false(read_by_lease());
    end();
}

/* A delayed TimeoutNow must start no election: its sender may lead again in a
 * later term, with a new read lease. */
TEST(a_timeout_now_of_an_earlier_term_is_ignored)
{
    begin();
    for (unsigned current = 0; current < 2; current++) {
        struct message *m = message_new(MESSAGE_TIMEOUT_NOW, 0);
        m->term = group_term(raft_of(leader)) - !current;
        m->timeout_now.last_index = group_last(raft_of(leader));
        m->timeout_now.last_term = m->term;
        assert_int_equal(reacts_to(m), current);
    }
    trial_release(&t);
}

/* Stop the leader, write at its successor, and read at the old leader as soon
 * as it resumes. Returns whether the history has a stale read. */
static bool pause_gives_stale_read(bool leases, bool clock_stops)
{
    /* Too short to make the node recheck its peers (rejoin.h). */
    enum { PAUSE_MS = 1900 };
    const struct past *read;
    uint64_t version;
    bool stale;

    begin_with(3, 1, 1, leases);
    /* Turn off the simulator's lease check, and look for a stale read
     * instead. */
    t.c.o.leases = false;
    for (unsigned i = 0; i < 3; i++)
        network_lag(&t.c, i, leader->place, PAUSE_MS + 100);
    leader->paused_until = t.c.now + PAUSE_MS;
    if (clock_stops)
        cluster_stop_clock(&t.c, leader, PAUSE_MS);
    trial_wait(&t, PAUSE_MS, led_by_another, NULL, "another leader");
    version = trial_answer(&t, trial_elect(&t, 1), OP_SET, 0)->version;
    assert_true(version && t.c.now < leader->paused_until);
    cluster_run(&t.c, leader->paused_until);
    read = trial_answer(&t, leader, OP_GET, 0);
    stale = read->status == STATUS_OK && read->version < version;
    assert_int_equal(history_check(&t.clients.h) != NULL, stale);
    trial_release(&t);
    return stale;
}

TEST(only_a_lease_with_a_stopped_clock_reads_stale)
{
    assert_true(pause_gives_stale_read(true, true));
    assert_false(pause_gives_stale_read(true, false));
    assert_false(pause_gives_stale_read(false, true));
}

TEST(malformed_items_end_the_connections)
{
    static const enum item_type types[] = {ITEM_PULSE, ITEM_BIND, ITEM_BOUND};
    static const size_t sizes[] = {0, 27, 29, 33};
    static const uint8_t bytes[33];

    begin();
    for (unsigned i = 0; i < ARRAY_LEN(types) * ARRAY_LEN(sizes); i++) {
        unsigned broken = t.c.count.broken;
        take_item(leader, follower, types[i / ARRAY_LEN(sizes)],
                  slice_of(bytes, sizes[i % ARRAY_LEN(sizes)]));
        trial_run(&t, 500);
        assert_int_equal(t.c.count.broken, broken + 2);
    }
    end();
}
