/* test_readpath.c - linearizable reads: rounds, hedges, own writes. */
#include "tests/unit/node/core/asking.h"

#include "node/core/request/read/readpath.h"
#include "node/machine/calls/read_call.h"
#include "proto/call/calls.h"
#include "proto/op/scan.h"
#include "tests/unit/node/core/replica/left_behind.h"

static bool led_by_another(struct trial *x, void *arg)
{
    struct sim_node *leader = trial_leader(x, 1);

    return leader && leader != arg;
}

/* The classic: a leader that does not know yet that it is none. */
TEST(an_isolated_leader_does_not_read_old_values)
{
    struct cluster_options o = trial_three();
    struct sim_node *old, *other;
    size_t stale;

    trial_start(&t, &o);
    old = trial_elect(&t, 1);
    other = trial_other(&t, old);
    assert_int_equal(trial_answer(&t, old, OP_SET, 0)->status, STATUS_OK);
    trial_isolate(&t, old, true);
    stale = trial_ask(&t, old, OP_GET, 0); /* it still believes to lead */
    trial_wait(&t, 5000, led_by_another, old, "another leader");
    trial_run(&t, 600);
    assert_int_equal(trial_answer(&t, other, OP_SET, 0)->status, STATUS_OK);
    trial_run(&t, 3000);
    assert_int_equal(trial_past(&t, stale)->state, PAST_ANSWERED);
    assert_true(trial_past(&t, stale)->status == STATUS_NOT_LEADER ||
                trial_past(&t, stale)->status == STATUS_TIMEOUT);
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

/* A read needs a majority, not the one voter that was asked first. */
TEST(a_silent_voter_costs_a_read_only_the_hedge)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    for (unsigned i = 0; i < o.nodes; i++) {
        struct sim_node *silent = &t.c.nodes[i];
        uint64_t begun;
        if (silent == leader)
            continue;
        silent->paused_until = t.c.now + 100;
        begun = t.c.now;
        assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status,
                         STATUS_NOT_FOUND);
        assert_true(t.c.now - begun <= HEDGE_AFTER_MS + 15);
        trial_run(&t, 500);
    }
    trial_judge(&t);
    trial_release(&t);
}

/* Broken: a group stays among those that are looked at every few milliseconds,
 * or is there once for each round; or it is forgotten while it waits. */
TEST(only_groups_that_ask_are_hedged)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    const struct shard *s;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    s = leader->loops[0].shard;
    for (unsigned i = 0; i < 20; i++) {
        trial_answer(&t, leader, OP_GET, 0);
        assert_in_range(s->asking.size, 0, sizeof(uint32_t));
    }
    trial_run(&t, 300);
    assert_int_equal(s->asking.size, 0);
    trial_isolate(&t, leader, true);
    trial_ask(&t, leader, OP_GET, 0);
    trial_run(&t, 150);
    assert_int_equal(s->asking.size, sizeof(uint32_t));
    cluster_heal(&t.c);
    trial_run(&t, 3000);
    assert_int_equal(s->asking.size, 0);
    trial_judge(&t);
    trial_release(&t);
}

/* Make the group's member `standby` one; `leader` leads it. */
static void demote(struct sim_node *leader, struct sim_node *standby)
{
    struct replica *r = trial_replica(leader, 1);
    struct members to = *group_members(r->raft);
    uint64_t id = trial_replica(standby, 1)->id;

    for (unsigned i = 0; i < to.n; i++)
        if (to.v[i].replica == id)
            to.v[i].role = MEMBER_STANDBY;
    assert_int_equal(group_change(r->raft, cluster_clock(&t.c, leader), &to,
                                  &loop_of(leader, 1)->shard->raft_fx),
                     STATUS_OK);
    cluster_carry(&t.c, leader, r);
    trial_run(&t, 500);
    assert_int_equal(members_voters(group_members(r->raft)), 2);
}

/* Broken: a leader that is none any more, and that only a standby still hears,
 * would read what may be old. */
TEST(a_standby_confirms_no_read)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *voter;
    size_t get;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    voter = trial_other(&t, leader);
    for (unsigned i = 0; i < o.nodes; i++)
        if (&t.c.nodes[i] != leader && &t.c.nodes[i] != voter)
            demote(leader, &t.c.nodes[i]);
    voter->paused_until = t.c.now + 300;
    get = trial_ask(&t, leader, OP_GET, 0);
    trial_run(&t, 250);
    assert_int_equal(trial_past(&t, get)->state, PAST_PENDING);
    trial_run(&t, 500);
    assert_int_equal(trial_past(&t, get)->state, PAST_ANSWERED);
    assert_int_equal(trial_past(&t, get)->status, STATUS_NOT_FOUND);
    trial_judge(&t);
    trial_release(&t);
}

/* Requests of one connection are pipelined: a get behind a set sees it, through
 * the leader and through any other node. */
TEST(a_read_sees_its_own_connections_writes)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership has settled */
    t.c.disk_max = 30; /* writes take their time */
    for (unsigned i = 0; i < 60; i++) {
        struct sim_node *n = &t.c.nodes[i % 3];
        size_t set = trial_ask(&t, n, OP_SET, 0);
        size_t get = trial_ask(&t, n, OP_GET, 0);
        trial_run(&t, 150);
        assert_int_equal(trial_past(&t, set)->status, STATUS_OK);
        assert_int_equal(trial_past(&t, get)->status, STATUS_OK);
        assert_int_equal(trial_past(&t, get)->value, set);
    }
    trial_judge(&t);
    trial_release(&t);
}

/* Who asks for less than the latest gets it from any replica, alone. */
TEST(a_stale_read_needs_nobody)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *alone;
    size_t set, get;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    alone = trial_other(&t, leader);
    set = trial_ask(&t, leader, OP_SET, 0);
    trial_run(&t, 500);
    trial_isolate(&t, alone, true);
    trial_run(&t, 3000);
    get = clients_ask(&t.clients, 5, alone, OP_GET, READ_STALE, 0);
    trial_run(&t, 5);
    assert_int_equal(trial_past(&t, get)->status, STATUS_OK);
    assert_int_equal(trial_past(&t, get)->value, set);
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

/* How many keys does a stale scan find there? */
static uint32_t count(struct sim_node *n)
{
    const struct scan scan = {.group = 1, .flags = SCAN_STALE};
    struct operation o = {.op = OP_SCAN, .flags = OPERATION_STALE};
    struct scan_page page;
    struct buf value = {0};

    scan_encode(&scan, &value);
    o.value = buf_slice(&value);
    asking_send(n, "", &o, NULL);
    buf_release(&value);
    assert_int_equal(asking_wait()->status, STATUS_OK);
    assert_int_equal(scan_page_decode(asking.reply.value, &page), STATUS_OK);
    return page.records;
}

static enum status stale_get(struct sim_node *n)
{
    const struct operation get = {.op = OP_GET, .flags = OPERATION_STALE,
                                  .key = slice_str("k")};

    asking_send(n, "", &get, NULL);
    return asking_wait()->status;
}

static void flush(struct sim_node *n)
{
    struct event e = {.type = EVENT_FLUSH_WANTED};

    e.flush_wanted.group = 1;
    loop_post_event(&t.c, &n->loops[0], loop_of(n, 1), &e);
    trial_run(&t, 400);
}

/* Broken: a node that is cut off would give what has expired for as long as it
 * is, for its group's clock stands still; started there, it knows no other. */
TEST(what_has_expired_goes_where_nothing_is_heard)
{
    struct cluster_options o = trial_three();
    struct operation set = {.op = OP_SET, .key = slice_str("k"),
                            .flags = OPERATION_TTL, .expire = 5000};

    for (unsigned restarted = 0; restarted < 2; restarted++) {
        struct sim_node *n;
        trial_start(&t, &o);
        trial_run(&t, 3000);
        asking_begin(&t);
        n = trial_other(&t, trial_elect(&t, 1));
        assert_int_equal(ask_op(n, "", set, NULL)->status, STATUS_OK);
        trial_run(&t, 400); /* it hears that this is committed */
        flush(n);
        trial_isolate(&t, n, true);
        if (restarted) {
            start_crash(&t.c, n);
            trial_run(&t, 100);
            start_node(&t.c, n);
        }
        trial_run(&t, 1000);
        assert_int_equal(stale_get(n), STATUS_OK);
        assert_int_equal(count(n), 1);
        trial_run(&t, restarted ? 10000 : 5000);
        assert_int_equal(stale_get(n), STATUS_NOT_FOUND);
        assert_int_equal(count(n), 0);
        trial_isolate(&t, n, false);
        trial_judge(&t);
        trial_release(&t);
        asking_end();
    }
}

/* A door with a wrong map sends a key to a group that has never heard of it:
 * "not found" would be a lie. */
TEST(a_group_reads_only_its_own_slots)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    size_t get;

    o.groups = 2;
    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    assert_int_equal(
        trial_answer(&t, leader, OP_SET, KEYS_PER_GROUP)->status, STATUS_OK);
    leader->lost_until = UINT64_MAX;
    assert_int_equal(
        trial_answer(&t, leader, OP_GET, KEYS_PER_GROUP)->status,
        STATUS_MOVED);
    get = clients_ask(&t.clients, 5, leader, OP_GET, READ_STALE,
                      KEYS_PER_GROUP);
    trial_run(&t, 5);
    assert_int_equal(trial_past(&t, get)->status, STATUS_MOVED);
    leader->lost_until = 0;
    assert_int_equal(
        trial_answer(&t, leader, OP_GET, KEYS_PER_GROUP)->status, STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* Does this shard say that `replica` of group 1 is in that term? */
static bool confirms(struct shard *s, struct peer *p, uint64_t replica,
                     uint64_t term)
{
    struct buf body = {0}, *out = peers_out(p, CHANNEL_CONTROL);
    size_t before = out->size;
    bool yes;

    buf_u64(&body, 1);
    buf_u32(&body, 1);
    buf_u32(&body, 1);
    buf_u64(&body, term);
    buf_u64(&body, replica);
    assert_true(readpath_answer_round(s, p, buf_slice(&body)));
    yes = out->data[out->size - 1];
    out->size = before;
    buf_release(&body);
    return yes;
}

/* Would break: a replica that has taken the place of a voter on its node
 * confirms what only that voter could. */
TEST(who_is_asked_is_named)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *other;
    struct replica *r;
    struct shard *s;
    struct peer *p;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    other = trial_other(&t, leader);
    r = trial_replica(other, 1);
    s = loop_of(other, 1)->shard;
    p = peers_find(s, leader->id, 0);
    assert_true(confirms(s, p, r->id, r->term));
    assert_false(confirms(s, p, r->id + 1, r->term));
    assert_false(confirms(s, p, r->id, r->term + 1));
    trial_release(&t);
}

/* Many reads, few rounds: what comes while one is under way shares the next. */
TEST(reads_of_a_burst_share_a_round)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    struct shard *s;
    uint64_t before = 0, rounds = 0;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    s = leader->loops[0].shard;
    for (unsigned i = 0; i < s->n_peers; i++)
        before += s->peers[i].rounds.id;
    for (unsigned i = 0; i < CLIENT_DEPTH_MAX; i++)
        trial_ask(&t, leader, OP_GET, i % 3);
    trial_run(&t, 100);
    assert_int_equal(clients_waiting(&t.clients), 0);
    for (unsigned i = 0; i < s->n_peers; i++)
        rounds += s->peers[i].rounds.id;
    assert_true(rounds - before <= 3);
    trial_judge(&t);
    trial_release(&t);
}

/* Broken: what a voter said before the read was there would confirm it; since
 * then another leader may have been elected, and have written. */
TEST(a_read_does_not_join_the_round_under_way)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    size_t first, second;

    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership is where the map wants it */
    leader = trial_elect(&t, 1);
    for (unsigned i = 0; i < o.nodes; i++)
        network_lag(&t.c, i, leader->place, 40);
    first = trial_ask(&t, leader, OP_GET, 0);
    trial_run(&t, 25); /* the others have said yes */
    second = trial_ask(&t, leader, OP_GET, 0);
    trial_run(&t, 35);
    assert_int_equal(trial_past(&t, first)->state, PAST_ANSWERED);
    assert_int_equal(trial_past(&t, second)->state, PAST_PENDING);
    trial_run(&t, 100);
    assert_int_equal(trial_past(&t, second)->state, PAST_ANSWERED);
    assert_int_equal(trial_past(&t, second)->status, STATUS_NOT_FOUND);
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

/* What the store cannot give may be anything: the replica takes no part any
 * more, and who asked is told to ask again. */
TEST(a_store_that_cannot_be_read_is_quarantined)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    enum status st = STATUS_OK;

    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership is where the map wants it */
    leader = trial_elect(&t, 1);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    leader->damaged = true;
    cluster_replica(leader, 1)->unreadable = true;
    for (unsigned i = 0; i < 100 && trial_replica(leader, 1)->raft; i++)
        st = trial_answer(&t, leader, OP_GET, 0)->status;
    assert_int_equal(trial_replica(leader, 1)->mode, REPLICA_QUARANTINED);
    assert_string_equal(shard_replica_reason(loop_of(leader, 1)->shard, 1),
                        "the store cannot be read");
    assert_int_equal(st, STATUS_UNAVAILABLE);
    assert_true(trial_elect(&t, 1) != leader); /* the others go on */
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status, STATUS_OK);
    trial_release(&t);
}

/* Ask as a door that has no room for the answer; gives the READ's token. */
static uint64_t held_read(struct sim_node *n, struct operation o)
{
    struct event e = {.type = EVENT_REQUEST};
    struct effects fx = {0};
    uint64_t token;

    while (loop_of(n, 1)->shard->rejoin.waits)
        trial_run(&t, 1);
    e.now = cluster_clock(&t.c, n);
    o.flags |= OPERATION_STALE; /* so that no round comes between */
    e.request = &(struct request){.from = {.conn = ASKING_CONN}, .operation = o,
                                  .deadline = INSTANT_NEVER};
    shard_step(loop_of(n, 1)->shard, &e, &fx);
    assert_int_equal(fx.n, 1);
    assert_int_equal(fx.v[0].type, EFFECT_READ);
    token = fx.v[0].read.token;
    effects_release(&fx);
    return token;
}

static uint64_t held_get(struct sim_node *n)
{
    return held_read(n,
                     (struct operation){.op = OP_GET, .key = slice_str("k")});
}

/* Now there is room, and the store has no such key. */
static enum status find_nothing(struct sim_node *n, uint64_t token)
{
    struct event e = {
        .type = EVENT_READ,
        .read = {.token = token, .status = STATUS_NOT_FOUND}};

    asking.answered = false;
    loop_step(&t.c, loop_of(n, 1), &e);
    return asking_wait()->status;
}

/* Broken: it was read from the store that had lost what was not flushed. */
TEST(a_read_that_was_held_over_a_reopening_is_refused)
{
    const struct slice words[] = {slice_str("HLEN"), slice_str("k")};
    struct cluster_options o = trial_three();
    struct operation hlen;
    struct buf value = {0};
    struct sim_node *n;
    struct read_call look;
    uint64_t token, get;

    o.groups = 1;
    trial_start(&t, &o);
    asking_begin(&t);
    n = trial_elect(&t, 1);
    trial_run(&t, 1000);
    call_encode(&(struct call_words){call_kind_named(words[0]), words, 2}, 0,
                &value, &hlen);
    token = held_read(n, hlen);
    get = held_get(n);
    assert_int_equal(shard_look(loop_of(n, 1)->shard, token, &look), STATUS_OK);
    cluster_replica(n, 1)->unwritable = true;
    cluster_replica(n, 1)->failures = 1;
    trial_ask(&t, n, OP_SET, 0);
    trial_run(&t, 3000);
    assert_int_equal(t.c.count.restarts, 1);
    assert_int_equal(trial_replica(n, 1)->mode, REPLICA_SERVING);
    assert_int_equal(shard_look(loop_of(n, 1)->shard, token, &look),
                     STATUS_UNAVAILABLE);
    assert_int_equal(find_nothing(n, get), STATUS_UNAVAILABLE);
    buf_release(&value);
    trial_release(&t);
    asking_end();
}

/* Broken: the key's slot had gone meanwhile, of which such a store tells
 * nobody, and the key was said not to be there. */
TEST(a_held_read_is_not_of_a_snapshot_or_another_replica)
{
    struct cluster_options o = flushing(0);
    struct sim_node *n;
    uint64_t token;

    o.groups = 1;
    n = left_behind(&o);
    start_node(&t.c, n);
    asking_begin(&t);
    assert_int_equal(find_nothing(n, held_get(n)), STATUS_NOT_FOUND);
    token = held_get(n);
    trial_run(&t, 5000);
    assert_int_equal(t.c.count.installs, 1);
    assert_int_equal(find_nothing(n, token), STATUS_UNAVAILABLE);
    trial_replica(n, 1)->id++; /* it asks the one before this */
    token = held_get(n);
    trial_replica(n, 1)->id--;
    assert_int_equal(find_nothing(n, token), STATUS_UNAVAILABLE);
    trial_release(&t);
    asking_end();
}

/* Broken: a read queues behind a round that the hedge of the last one left. */
TEST(a_read_takes_one_round_trip_on_a_slow_network)
{
    enum { ONE_WAY_MS = 5, READS = 20 };
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership has settled */
    leader = trial_elect(&t, 1);
    t.c.delay_max = t.c.store_max = 0;
    for (unsigned i = 0; i < o.nodes * o.nodes; i++)
        network_lag(&t.c, i / o.nodes, i % o.nodes, ONE_WAY_MS);
    for (uint64_t i = 0, first = 0; i < READS; i++) {
        uint64_t begun = t.c.now;
        size_t get = trial_ask(&t, leader, OP_GET, 0);
        while (trial_past(&t, get)->state == PAST_PENDING)
            trial_run(&t, 1);
        assert_int_equal(trial_past(&t, get)->status, STATUS_NOT_FOUND);
        first = i ? first : t.c.now - begun;
        assert_in_range(t.c.now - begun, 2 * ONE_WAY_MS, first);
    }
    trial_release(&t);
}

/* Begin a round for group 1: is `p` the one peer that is asked? */
static bool asks_first(struct shard *s, const struct peer *p)
{
    const struct request q = {.deadline = INSTANT_NEVER};
    struct replica *r = shard_find(s, 1);
    struct effects fx = {0};
    bool asked;

    readpath_confirm(s, r, &q, false, &fx);
    readpath_start(s, r, &fx);
    assert_int_equal(s->peers[0].rounds.n_next + s->peers[1].rounds.n_next, 1);
    asked = p->rounds.n_next == 1;
    s->peers[0].rounds.n_next = s->peers[1].rounds.n_next = 0;
    read_free(&s->read_pool, read_list_pop(&r->reads.asking));
    effects_release(&fx);
    return asked;
}

/* Broken: a round has a frame to itself while one leaves for another voter; or
 * each read waits for the hedge as long as one voter is slow. */
TEST(the_cheapest_voter_is_asked_first)
{
    struct cluster_options o = trial_three();

    for (unsigned i = 0; i < 2; i++) {
        struct shard *s;
        struct peer *a, *b;
        trial_start(&t, &o);
        s = trial_elect(&t, 1)->loops[0].shard;
        a = &s->peers[i];
        b = &s->peers[!i];
        a->rounds.sent = b->rounds.sent = s->now;
        a->dirty = true;
        b->dirty = false;
        assert_true(asks_first(s, a));
        b->rounds.in_flight = true;
        assert_true(asks_first(s, b));
        a->dirty = false;
        b->rounds.sent.ms -= HEDGE_AFTER_MS;
        assert_true(asks_first(s, a));
        a->rounds.took = MS(30);
        assert_true(asks_first(s, b));
        trial_release(&t);
    }
}

/* Broken: the clock of the last entry before an outage decides what is due. */
TEST(a_key_is_gone_after_an_outage)
{
    const struct operation set = {.op = OP_SET, .flags = OPERATION_TTL,
                                  .expire = 1000, .key = slice_str("token")};
    const struct operation get = {.op = OP_GET, .key = slice_str("token")};

    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct cluster_options o = trial_three();
        o.seed = seed;
        trial_start(&t, &o);
        asking_begin(&t);
        assert_int_equal(ask_op(trial_elect(&t, 1), "", set, NULL)->status,
                         STATUS_OK);
        for (unsigned i = 0; i < 3; i++)
            start_crash(&t.c, &t.c.nodes[i]);
        trial_run(&t, 5000);
        for (unsigned i = 0; i < 3; i++)
            start_node(&t.c, &t.c.nodes[i]);
        while (!trial_leader(&t, 1))
            trial_run(&t, 1);
        assert_int_equal(ask_op(trial_leader(&t, 1), "", get, NULL)->status,
                         STATUS_NOT_FOUND);
        asking_end();
        trial_release(&t);
    }
}

/* A read has one voter's answer, and all other followers are paused. Then a
 * voter is removed. Is the read answered? */
static bool reads_after_removal(unsigned voters, bool removes_answerer)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *answerer, *paused = NULL;
    struct members list;
    struct member last;
    struct replica *r;
    size_t get;
    bool answered;

    o.nodes = o.replicas = voters;
    trial_start(&t, &o);
    trial_run(&t, 5000);
    leader = trial_elect(&t, 1);
    r = trial_replica(leader, 1);
    list = *group_members(r->raft);
    last = list.v[voters - (list.v[voters - 1].replica == r->id ? 2 : 1)];
    answerer =
        &t.c.nodes[shard_node_of(leader->loops[0].shard, 1, last.replica) - 1];
    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + voters; n++)
        if (n != leader && n != answerer) {
            n->paused_until = t.c.now + 1000;
            paused = n;
        }
    get = trial_ask(&t, leader, OP_GET, 0);
    trial_run(&t, 20);
    assert_int_equal(trial_past(&t, get)->state, PAST_PENDING);
    assert_true(members_remove(
        &list, trial_replica(removes_answerer ? answerer : paused, 1)->id));
    assert_int_equal(group_change(r->raft, cluster_clock(&t.c, leader), &list,
                                  &leader->loops[0].shard->raft_fx),
                     STATUS_OK);
    cluster_carry(&t.c, leader, r);
    trial_run(&t, 150);
    answered = trial_past(&t, get)->state == PAST_ANSWERED;
    trial_release(&t);
    return answered;
}

/* Broken: a voter whose place in the list has changed counts twice; or all
 * reads of the group wait for a majority of the former list. */
TEST(a_round_counts_the_latest_members)
{
    assert_false(reads_after_removal(5, false));
    assert_true(reads_after_removal(4, false));
    assert_false(reads_after_removal(4, true));
}
