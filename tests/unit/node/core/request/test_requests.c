/* test_requests.c - from a request to its group: here, elsewhere, refused. */
#include "tests/unit/node/core/asking.h"

static struct trial t;

/* Any node takes any request. */
TEST(every_node_and_shard_serves_every_key)
{
    struct cluster_options o = trial_three();

    o.groups = 4;
    o.loops = 3;
    trial_start(&t, &o);
    for (unsigned i = 0; i < o.nodes; i++) {
        for (unsigned key = 0; key < t.clients.n_keys; key++) {
            struct sim_node *n = &t.c.nodes[i];
            const struct past *set = trial_answer(&t, n, OP_SET, key);
            const struct past *get;
            assert_int_equal(set->status, STATUS_OK);
            get = trial_answer(&t, &t.c.nodes[(i + 1) % 3], OP_GET, key);
            assert_int_equal(get->status, STATUS_OK);
        }
    }
    assert_int_equal(
        trial_answer(&t, &t.c.nodes[0], OP_DELETE, 0)->status, STATUS_OK);
    assert_int_equal(
        trial_answer(&t, &t.c.nodes[1], OP_GET, 0)->status, STATUS_NOT_FOUND);
    trial_judge(&t);
    trial_release(&t);
}

/* Without a leader a request is refused at once, not kept until its deadline;
 * a write that was refused can be repeated safely. */
TEST(without_a_leader_requests_are_refused_at_once)
{
    struct cluster_options o = trial_three();
    struct sim_node *n;
    size_t number;

    trial_start(&t, &o);
    n = trial_other(&t, trial_elect(&t, 1));
    t.clients.deadline_ms = 60000;
    for (unsigned i = 0; i < o.nodes; i++)
        if (&t.c.nodes[i] != n)
            start_crash(&t.c, &t.c.nodes[i]);
    trial_run(&t, 100);
    number = trial_ask(&t, n, OP_SET, 0);
    trial_run(&t, 5);
    assert_int_equal(trial_past(&t, number)->state, PAST_ANSWERED);
    assert_int_equal(trial_past(&t, number)->status, STATUS_UNAVAILABLE);
    cluster_heal(&t.c);
    trial_judge(&t);
    trial_release(&t);
}

TEST(an_unknown_keyspace_is_refused)
{
    struct cluster_options o = trial_three();
    const struct operation get = {.op = OP_GET, .key = slice_str("k")};

    trial_start(&t, &o);
    asking_begin(&t);
    asking_send(&t.c.nodes[0], "nowhere", &get, NULL);
    assert_int_equal(asking_wait()->status, STATUS_NO_KEYSPACE);
    asking_send(&t.c.nodes[0], "default", &get, NULL);
    assert_int_equal(asking_wait()->status, STATUS_NOT_FOUND);
    asking_end();
    trial_release(&t);
}

/* What was passed on is never passed on again: two nodes that each believe the
 * other leads would play ball with it. */
TEST(a_forwarded_request_is_not_forwarded_again)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *follower, *from;
    struct forward f = {.id = 5, .remaining_ms = 1000,
                        .operation = {.op = OP_SET, .value = slice_str("v")}};
    struct event e = {.type = EVENT_PEER_FRAME};
    struct buf b = {0};
    struct peer *p;
    struct reader r;
    enum item_type type;
    struct slice body;
    struct reply reply;
    uint64_t id;
    uint32_t refused;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    follower = trial_other(&t, leader);
    from = NULL;
    for (unsigned i = 0; i < o.nodes; i++)
        if (&t.c.nodes[i] != leader && &t.c.nodes[i] != follower)
            from = &t.c.nodes[i];
    f.operation.key = slice_str(t.clients.keys[0]);
    forward_encode(&b, &f);
    e.now = (instant){t.c.now};
    e.frame.node = from->id;
    e.frame.items = buf_slice(&b);
    shard_step(follower->loops[0].shard, &e, &follower->loops[0].fx);
    p = peers_find(follower->loops[0].shard, from->id, 0);
    r = reader_of(buf_slice(&p->out[CHANNEL_BULK]));
    assert_true(item_next(&r, &type, &body));
    assert_int_equal(type, ITEM_FORWARD_REPLY);
    assert_true(forward_reply_decode(body, &id, &refused, &reply));
    assert_int_equal(id, 5);
    assert_int_equal(reply.status, STATUS_NOT_LEADER);
    assert_int_equal(reply.hint_node, leader->id);
    p = peers_find(follower->loops[0].shard, leader->id, 0);
    assert_int_equal(p->out[CHANNEL_BULK].size, 0);
    buf_release(&b);
    trial_release(&t);
}

/* Would break: a frame with an operation that only leaders create crashes the
 * node, or puts that operation into the log. */
TEST(an_operation_of_the_log_is_refused_from_a_peer)
{
    static const enum op ops[] = {OP_SWEEP, OP_PURGE, OP_MOVE,  OP_PREPARE,
                                  OP_DECIDE, OP_CUT,  OP_EVICT, OP_GATE};
    struct cluster_options o = trial_three();
    struct sim_node *leader, *from;
    struct buf b = {0};

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    from = trial_other(&t, leader);
    for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
        struct sim_loop *l = loop_of(leader, 1);
        const struct forward f = {
            .id = 5, .remaining_ms = 1000,
            .operation = {.op = ops[i], .key = slice_str(t.clients.keys[0])}};
        struct event e = {.type = EVENT_PEER_FRAME, .now = {t.c.now}};
        const size_t pending = l->shard->pending_bytes;

        buf_clear(&b);
        forward_encode(&b, &f);
        e.frame.node = from->id;
        e.frame.items = buf_slice(&b);
        shard_step(l->shard, &e, &l->fx);
        assert_int_equal(l->shard->pending_bytes, pending);
    }
    buf_release(&b);
    trial_release(&t);
}

static void transfer(struct sim_node *from, struct sim_node *to)
{
    struct replica *r = trial_replica(from, 1);

    assert_int_equal(group_transfer(r->raft, cluster_clock(&t.c, from),
                                    trial_replica(to, 1)->id,
                                    &loop_of(from, 1)->shard->raft_fx),
                     STATUS_OK);
    cluster_carry(&t.c, from, r);
}

/* The old leader is alive, and will report the outcome of the first one. */
TEST(what_is_on_its_way_to_an_old_leader_is_not_overtaken)
{
    struct cluster_options o = trial_three();
    struct sim_node *old, *via;
    size_t first, second, get, third;

    trial_start(&t, &o);
    trial_run(&t, 5000);
    old = trial_elect(&t, 1);
    via = trial_other(&t, old);
    t.clients.deadline_ms = 60000;
    network_lag(&t.c, via->id - 1, old->id - 1, 250);
    first = trial_ask(&t, via, OP_SET, 0);
    transfer(old, &t.c.nodes[5 - old->id - via->id]);
    trial_run(&t, 200);
    assert_ptr_not_equal(trial_leader(&t, 1), old);
    assert_int_equal(trial_past(&t, first)->state, PAST_PENDING);
    second = trial_ask(&t, via, OP_SET, 0);
    get = trial_ask(&t, via, OP_GET, 0);
    trial_run(&t, 5);
    assert_int_equal(trial_past(&t, second)->status, STATUS_NOT_LEADER);
    assert_int_equal(trial_past(&t, get)->status, STATUS_NOT_LEADER);
    trial_run(&t, 5000);
    assert_int_equal(trial_past(&t, first)->state, PAST_ANSWERED);
    assert_int_equal(trial_past(&t, first)->status, STATUS_NOT_LEADER);
    third = trial_ask(&t, via, OP_SET, 0);
    trial_run(&t, 2000);
    assert_int_equal(trial_past(&t, third)->status, STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* Would break: no node would answer for the group to clients of Redis Cluster,
 * whose KEYS would leave it out; or one that is cut off would not know so. */
TEST(who_leads_no_more_is_named_until_another_does)
{
    struct cluster_options o = trial_three();
    struct sim_node *old;

    trial_start(&t, &o);
    trial_run(&t, 5000);
    old = trial_elect(&t, 1);
    assert_true(shard_leads(old->loops[0].shard, 1));
    trial_isolate(&t, old, true);
    trial_run(&t, 10000);
    assert_false(shard_leads(old->loops[0].shard, 1));
    assert_int_equal(shard_leader_node(old->loops[0].shard, 1), old->id);
    trial_release(&t);
}

static bool is_replaced(struct trial *trial, void *old)
{
    struct sim_node *leader = trial_leader(trial, 1);

    return leader && leader != old;
}

/* With more than three nodes, the client's node has no replica. */
static void resumes(unsigned nodes, unsigned loops, bool disk_hangs)
{
    struct cluster_options o = trial_three();
    struct sim_node *old, *via;
    size_t set, get;
    uint32_t changes;

    o.nodes = nodes;
    o.replicas = 3;
    o.loops = loops;
    trial_start(&t, &o);
    trial_run(&t, 5000);
    old = trial_elect(&t, 1);
    via = trial_other(&t, old);
    for (unsigned i = 0; i < nodes; i++)
        if (!trial_replica(&t.c.nodes[i], 1))
            via = &t.c.nodes[i];
    t.clients.deadline_ms = 60000;
    changes = shard_leader_changes(via->loops[0].shard);
    *(disk_hangs ? &old->slow_disk_until : &old->paused_until) = t.c.now + 4000;
    if (disk_hangs) { /* its followers would commit this one without it */
        trial_ask(&t, old, OP_SET, 1);
        while (!old->loops[0].shard->disk_hangs)
            trial_run(&t, 1);
    }
    set = trial_ask(&t, via, OP_SET, 0);
    get = trial_ask(&t, via, OP_GET, 0);
    trial_wait(&t, 3000, is_replaced, old, "another leader");
    trial_run(&t, disk_hangs ? 220 : 20);
    assert_int_equal(trial_past(&t, set)->state, PAST_ANSWERED);
    assert_int_equal(trial_past(&t, get)->state, PAST_ANSWERED);
    if (!disk_hangs) {
        assert_int_equal(trial_past(&t, set)->status, STATUS_UNKNOWN);
        assert_int_equal(trial_past(&t, get)->status, STATUS_UNAVAILABLE);
    }
    assert_true(shard_leader_changes(via->loops[0].shard) > changes);
    assert_int_equal(trial_answer(&t, via, OP_SET, 0)->status, STATUS_OK);
    trial_run(&t, 5000);
    trial_judge(&t);
    trial_release(&t);
}

/* Broken: they wait until their deadline, and hold up their connection. */
TEST(an_election_releases_forwarded_requests)
{
    resumes(3, 1, false);
    resumes(3, 3, false);
    resumes(5, 1, false);
    resumes(5, 3, false);
    resumes(3, 1, true);
}

/* Broken: a former leader that sends but does not receive is waited for. */
TEST(a_former_leader_has_a_second_to_reply)
{
    struct cluster_options o = trial_three();
    struct sim_node *old, *via;
    size_t set;

    trial_start(&t, &o);
    trial_run(&t, 5000);
    old = trial_elect(&t, 1);
    via = trial_other(&t, old);
    t.clients.deadline_ms = 60000;
    network_lag(&t.c, via->id - 1, old->id - 1, 1800);
    set = trial_ask(&t, via, OP_SET, 0);
    transfer(old, &t.c.nodes[5 - old->id - via->id]);
    trial_run(&t, 1100);
    assert_int_equal(trial_past(&t, set)->status, STATUS_UNKNOWN);
    trial_release(&t);
}
