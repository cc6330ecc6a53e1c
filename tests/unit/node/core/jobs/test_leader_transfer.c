/* test_leader_transfer.c - leadership moves to the map's preferred replica, and
 * off a draining node, but only to a replica that has applied its log. */
#include "tests/unit/node/core/asking.h"

#include "node/core/jobs/fitness/fitness.h"
#include "proto/map/map_change.h"

static struct trial t;

static unsigned led_by(struct trial *all, uint32_t node)
{
    unsigned n = 0;

    for (uint32_t g = 0; g <= all->c.o.groups; g++) {
        const struct sim_node *leader = trial_leader(all, g);
        n += leader && leader->id == node;
    }
    return n;
}

static bool leads_nothing(struct trial *all, void *arg)
{
    return !led_by(all, *(uint32_t *)arg);
}

static bool leads_something(struct trial *all, void *arg)
{
    return led_by(all, *(uint32_t *)arg) != 0;
}

static void change(struct map_change c)
{
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    assert_int_equal(ask_op(&t.c.nodes[0], "", o, NULL)->status, STATUS_OK);
    buf_release(&value);
}

static void set_state(uint32_t node, enum node_state state)
{
    change((struct map_change){.kind = MAP_NODE_STATE, .node = node,
                               .value = state});
}

/* Would break: restarting a drained node forces elections; or leaderships
 * return to a node that is still draining. */
TEST(a_drained_node_leads_nothing_until_it_serves)
{
    struct cluster_options o = trial_three();
    uint32_t node;

    o.groups = 3;
    trial_start(&t, &o);
    trial_run(&t, 6000);
    asking_begin(&t);
    for (unsigned i = 0; i < o.nodes; i++) {
        node = t.c.nodes[i].id;
        assert_true(leads_something(&t, &node));
        set_state(node, NODE_DRAINING);
        trial_wait(&t, 2000, leads_nothing, &node, "leaders have gone");
        for (unsigned ms = 0; ms < 6000; ms += 100) {
            trial_run(&t, 100);
            assert_true(leads_nothing(&t, &node));
        }
        set_state(node, NODE_SERVING);
        trial_wait(&t, 8000, leads_something, &node, "leaders are back");
        trial_run(&t, 4000);
    }
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static bool serves(struct trial *all, void *arg)
{
    const struct sim_node *n = arg;

    (void)all;
    return map_node_find(n->map, n->id)->state == NODE_SERVING;
}

/* Would break: after a rolling restart, all nodes stay drained until a manual
 * undrain, or so long that the last one's drain is refused; or a restart that
 * ended an earlier drain also ends the next one. */
TEST(a_drain_ends_with_the_nodes_next_start)
{
    struct cluster_options o = trial_three();
    struct sim_node *n;
    uint32_t node;

    trial_start(&t, &o);
    trial_run(&t, 6000);
    asking_begin(&t);
    n = &t.c.nodes[1];
    node = n->id;
    for (unsigned i = 0; i < 2; i++) {
        set_state(node, NODE_DRAINING);
        trial_wait(&t, 2000, leads_nothing, &node, "leaders have gone");
        trial_run(&t, 5000);
        assert_false(serves(&t, n));
        start_crash(&t.c, n);
        start_node(&t.c, n);
        trial_wait(&t, 800, serves, n, "it serves again");
    }
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

/* ---- slow applies ---- */

/* Too few entries for any limit on their number: 8 s of work in all. */
enum { BACKLOG_ENTRIES = 40, SLOW_MS = 200, STEP_MS = 50 };

/* The nodes of group 1, in the order in which they are preferred. */
static struct sim_node *first, *second, *third;

static void start_scene(void)
{
    struct cluster_options o = trial_three();
    const struct map_replica *rows;

    o.trailing = 1000; /* a snapshot would skip the backlog */
    trial_start(&t, &o);
    trial_run(&t, 6000);
    asking_begin(&t);
    rows = trial_elect(&t, 1)->map->groups[1].replicas;
    first = &t.c.nodes[rows[0].node - 1];
    second = &t.c.nodes[rows[1].node - 1];
    third = &t.c.nodes[rows[2].node - 1];
    assert_ptr_equal(trial_elect(&t, 1), first);
}

static int end_scene(void **state UNUSED)
{
    trial_release(&t);
    asking_end();
    return 0;
}

#define SCENE(name) TEST_WITH(name, NULL, end_scene)

static void send_write(struct sim_node *n)
{
    const struct operation o = {.op = OP_SET, .key = slice_str("slow")};

    asking_send(n, "", &o, NULL);
}

static void write_backlog(void)
{
    for (unsigned i = 0; i < BACKLOG_ENTRIES; i++) {
        send_write(trial_elect(&t, 1));
        assert_int_equal(asking_wait()->status, STATUS_OK);
    }
}

/* Returns the time that the node needs to apply its log. */
static uint64_t backlog_ms(struct sim_node *n)
{
    const struct replica *r = trial_replica(n, 1);

    return (group_last(r->raft) - r->applied) * n->apply_ms;
}

/* Runs until another node leads, with a write every `write_ms` unless that is
 * 0. Fails if its clients then have to wait for long. */
static struct sim_node *next_leader(struct sim_node *former, unsigned write_ms,
                                    unsigned within_ms)
{
    for (unsigned ms = 0; ms < within_ms; ms += STEP_MS) {
        struct sim_node *n = trial_leader(&t, 1);

        if (n && n != former) {
            assert_in_range(backlog_ms(n), 0, 1000);
            return n;
        }
        if (n && write_ms && ms % write_ms == 0)
            send_write(n);
        trial_run(&t, STEP_MS);
    }
    fail_msg("node %u still leads", former->id);
    return NULL;
}

/* Restarts the preferred leader with a backlog. Returns the leader. */
static struct sim_node *return_with_backlog(void)
{
    start_crash(&t.c, first);
    write_backlog();
    trial_run(&t, 3000);
    first->apply_ms = SLOW_MS;
    start_node(&t.c, first);
    trial_run(&t, 300);
    assert_true(backlog_ms(first) / SLOW_MS >= BACKLOG_ENTRIES);
    return trial_leader(&t, 1);
}

/* Would break: it leads once it has the log, and nobody is served for 8 s; or
 * never, because there is always a new entry to apply. */
SCENE(a_returning_node_leads_once_it_has_applied_its_log)
{
    start_scene();
    assert_ptr_equal(next_leader(return_with_backlog(), 500, 30000), first);
}

/* Would break: the wait pauses the writes of the other nodes' clients. */
SCENE(writes_go_on_while_the_preferred_leader_applies)
{
    struct sim_node *leader;

    start_scene();
    leader = return_with_backlog();
    for (unsigned ms = 0; ms < 6000; ms += 100) {
        send_write(leader);
        trial_run(&t, 100);
        assert_true(asking.answered);
        assert_int_equal(asking.reply.status, STATUS_OK);
    }
}

static void let_lag(struct sim_node *n)
{
    n->apply_ms = SLOW_MS;
    write_backlog();
    trial_run(&t, 1000);
}

SCENE(a_requested_transfer_waits_for_its_target)
{
    start_scene();
    let_lag(third);
    change((struct map_change){.kind = MAP_REPLICA_FIRST, .group = 1,
                               .replica = trial_replica(third, 1)->id});
    assert_ptr_equal(next_leader(first, 0, 15000), third);
}

SCENE(a_drain_passes_over_a_replica_that_lags)
{
    start_scene();
    let_lag(second);
    set_state(first->id, NODE_DRAINING);
    assert_ptr_equal(next_leader(first, 0, 2000), third);
}

SCENE(a_stop_passes_over_a_replica_that_lags)
{
    for (unsigned i = 0; i < 2; i++) {
        if (i)
            end_scene(NULL);
        start_scene();
        let_lag(i ? second : third);
        start_stop(&t.c, first);
        assert_ptr_equal(next_leader(first, 0, 500), i ? third : second);
    }
}

/* Would break: a load that the followers can just match blocks a drain. */
SCENE(a_drain_ends_although_the_followers_never_catch_up)
{
    start_scene();
    third->apply_ms = SLOW_MS;
    let_lag(second);
    set_state(first->id, NODE_DRAINING);
    next_leader(first, SLOW_MS - STEP_MS, 120000);
}

/* Would break: entries that are slow everywhere count against the target. */
SCENE(expensive_writes_do_not_prevent_a_transfer)
{
    start_scene();
    first->apply_ms = second->apply_ms = third->apply_ms = 300;
    for (unsigned i = 0; i < 10; i++) {
        send_write(first);
        trial_run(&t, 300);
    }
    change((struct map_change){.kind = MAP_REPLICA_FIRST, .group = 1,
                               .replica = trial_replica(second, 1)->id});
    assert_ptr_equal(next_leader(first, 300, 5000), second);
}
