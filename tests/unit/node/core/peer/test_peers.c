/* test_peers.c - connections between nodes: lost, lost for reads, crowded. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/budget.h"
#include "node/core/move/move_message.h"
#include "node/core/move/mover.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/txn/coordinator.h"
#include "tests/sim/trial.h"
#include "tests/unit/proto/map_sample.h"

static struct trial t;

static struct sim_node *settled_leader(struct cluster_options *o)
{
    trial_start(&t, o);
    trial_run(&t, 5000); /* leadership is where the map wants it */
    return trial_elect(&t, 1);
}

/* Whoever waits for an answer by that connection need not wait for his
 * deadline; a write may have been executed. */
TEST(a_lost_connection_answers_what_was_passed_on)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *other;
    size_t set, get;

    leader = settled_leader(&o);
    other = trial_other(&t, leader);
    t.clients.deadline_ms = 60000;
    t.c.delay_max = 40;
    set = trial_ask(&t, other, OP_SET, 0);
    get = trial_ask(&t, other, OP_GET, 0);
    trial_run(&t, 1);
    network_break(&t.c, other->place, leader->place, CHANNEL_BULK);
    trial_run(&t, 40);
    assert_int_equal(trial_past(&t, set)->state, PAST_ANSWERED);
    assert_int_equal(trial_past(&t, set)->status, STATUS_UNKNOWN);
    assert_int_equal(trial_past(&t, get)->status, STATUS_UNAVAILABLE);
    t.c.delay_max = 2;
    trial_run(&t, 1000); /* connected again */
    assert_int_equal(trial_answer(&t, other, OP_SET, 0)->status, STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* A lost control connection must not hang reads: their round is asked anew. */
TEST(reads_survive_a_lost_control_connection)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    leader = settled_leader(&o);
    for (unsigned round = 0; round < 20; round++) {
        size_t get = trial_ask(&t, leader, OP_GET, 0);
        trial_delay_elections(&t, 300);
        trial_run(&t, 1);
        for (unsigned i = 0; i < o.nodes; i++)
            if (i != leader->place)
                network_break(&t.c, leader->place, i, CHANNEL_CONTROL);
        trial_run(&t, 300);
        assert_int_equal(trial_past(&t, get)->state, PAST_ANSWERED);
        assert_int_equal(trial_past(&t, get)->status, STATUS_NOT_FOUND);
    }
    trial_judge(&t);
    trial_release(&t);
}

static void tell_full(struct sim_node *n, uint32_t about, bool full)
{
    struct event e = {.type = EVENT_PEER_FULL};

    e.peer.node = about;
    e.peer.channel = CHANNEL_BULK;
    e.peer.full = full;
    loop_step(&t.c, &n->loops[0], &e);
}

/* What cannot leave must not gather here: who asks is told to come again. */
TEST(a_crowded_peer_gets_nothing_passed_on)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *other;

    leader = settled_leader(&o);
    other = trial_other(&t, leader);
    assert_int_equal(trial_answer(&t, other, OP_SET, 0)->status, STATUS_OK);
    tell_full(other, leader->id, true);
    assert_int_equal(trial_answer(&t, other, OP_SET, 0)->status, STATUS_BUSY);
    assert_int_equal(trial_answer(&t, other, OP_GET, 0)->status, STATUS_BUSY);
    tell_full(other, leader->id, false);
    assert_int_equal(trial_answer(&t, other, OP_SET, 0)->status, STATUS_OK);
    /* The way back: small values pass until their allowance is used up.
     * Replies without a value always pass. */
    tell_full(leader, other->id, true);
    assert_int_equal(trial_answer(&t, other, OP_GET, 0)->status, STATUS_OK);
    peers_find(leader->loops[0].shard, other->id, 0)->beyond +=
        budget(BUDGET_PEER_OUTPUT) / 4;
    assert_int_equal(trial_answer(&t, other, OP_GET, 0)->status, STATUS_BUSY);
    assert_int_equal(trial_answer(&t, other, OP_SET, 0)->status, STATUS_OK);
    assert_int_equal(trial_answer(&t, other, OP_DELETE, 0)->status,
                     STATUS_OK);
    assert_int_equal(trial_answer(&t, other, OP_GET, 0)->status,
                     STATUS_NOT_FOUND);
    tell_full(leader, other->id, false);
    trial_judge(&t);
    trial_release(&t);
}

/* Would break: a coordinator's own replies abort its next rounds. */
TEST(a_coordinator_passes_a_crowded_link)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader = settled_leader(&o);
    struct sim_node *other = trial_other(&t, leader);
    struct shard *s = other->loops[0].shard;
    struct peer *p = peers_find(s, leader->id, 0);
    const struct routed q = {
        .from = {.conn = ORIGIN_SELF, .tag = RECEIVER_COORDINATOR}, .group = 1,
        .operation = &(struct operation){.op = OP_LOCK},
        .session = &(struct session){0}, .deadline = INSTANT_NEVER};
    size_t before;

    tell_full(other, leader->id, true);
    before = p->out[CHANNEL_BULK].size;
    requests_go(s, &q, NULL);
    assert_true(p->out[CHANNEL_BULK].size > before);
    assert_true(p->beyond > 0);
    trial_release(&t);
}

/* Would break: a question about a move that found no room leaves without its
 * body. Who gets it takes its sender for broken, and all that is under way
 * between the two nodes is lost. Or retries pile up on a stalled link. */
TEST(a_crowded_peer_is_not_asked_by_half)
{
    static const uint8_t at[MOVE_CONTROL_BYTES + 1];
    struct cluster_options o = trial_three();
    struct move_message m = {.about = MOVE_ABOUT_PAGE, .to = 1, .from = 2,
                             .body = slice_of(at, sizeof at)};
    struct sim_node *leader, *other;
    struct shard *s;
    struct peer *p;
    size_t before, queued, limit;

    leader = settled_leader(&o);
    other = trial_other(&t, leader);
    s = leader->loops[0].shard;
    p = peers_find(s, other->id, 0);
    limit = budget(BUDGET_PEER_OUTPUT);
    tell_full(leader, other->id, true);
    before = p->out[CHANNEL_CONTROL].size;
    queued = p->out[CHANNEL_BULK].size;
    /* Retries pass until their allowance is used up. */
    for (size_t n = 0; n < 2 * limit; n += sizeof at)
        mover_send(s, (struct move_way){other->id, 0}, &m);
    assert_in_range(p->out[CHANNEL_BULK].size - queued, limit, 2 * limit - 1);
    p->out[CHANNEL_BULK].size = queued; /* they ask about no real move */
    assert_int_equal(p->out[CHANNEL_CONTROL].size, before);
    m.answers = true; /* a page: BUSY says that there will be none */
    mover_send(s, (struct move_way){other->id, 0}, &m);
    assert_true(p->out[CHANNEL_CONTROL].size > before);
    tell_full(leader, other->id, false);
    trial_judge(&t);
    trial_release(&t);
}

/* Would break: what follows much would overtake it; or the windows of many
 * groups that catch up would be more than their connection holds. */
TEST(appends_keep_their_order_and_the_connection)
{
    struct cluster_options o = trial_three();
    struct message *beat = message_new(MESSAGE_APPEND, 0);
    struct message *old = message_new(MESSAGE_APPEND, 1);
    struct sim_node *leader, *other;
    struct shard *s;
    struct peer *p;
    size_t before;

    leader = settled_leader(&o);
    other = trial_other(&t, leader);
    s = leader->loops[0].shard;
    p = peers_find(s, other->id, 0);
    beat->group = old->group = 1;
    beat->to = old->to = group_replica(trial_replica(other, 1)->raft);
    beat->append.follows = old->append.catches_up = true;
    before = p->raft.size;
    assert_true(instant_reached(s->now, p->bulk_until));
    tell_full(leader, other->id, true);
    peers_send_raft(s, old);
    assert_int_equal(p->raft.size, before);
    peers_send_raft(s, beat);
    assert_true(p->raft.size > before);
    assert_false(instant_reached(s->now, p->bulk_until));
    before = p->raft.size;
    old->append.catches_up = false;
    p->beyond = 16 << 20;
    peers_send_raft(s, old);
    assert_int_equal(p->raft.size, before);
    tell_full(leader, other->id, true); /* again: no more than then waits */
    before = p->raft.size;
    peers_send_raft(s, old);
    assert_true(p->raft.size > before);
    message_free(beat);
    message_free(old);
    trial_release(&t);
}

static void turn(struct shard *s, uint64_t ms)
{
    const struct event e = {.type = EVENT_TURN, .now = {ms}, .wall_ms = ms};
    struct effects fx = {0};

    shard_step(s, &e, &fx);
    effects_release(&fx);
}

static void connect_to(struct shard *s, uint32_t node, enum event_type type)
{
    struct event e = {.type = type};
    struct effects fx = {0};

    e.peer.node = node;
    shard_step(s, &e, &fx);
    effects_release(&fx);
}

/* Would break: each node that ever was would cost memory and a look per turn;
 * or what was sent last would be freed before it has left. */
TEST(who_was_removed_is_forgotten_when_it_has_gone)
{
    struct cluster_map *map = sample_map(4, 1, 3);
    const struct shard_options o = {.node = 1, .seed = 1};
    struct event e = {.type = EVENT_MAP};
    struct effects fx = {0};
    struct shard *s = shard_new(&o, map);

    connect_to(s, 3, EVENT_PEER_UP);
    connect_to(s, 4, EVENT_PEER_UP);
    turn(s, 1000);
    map->n_nodes = 3;
    map->epoch++;
    e.map.map = map;
    shard_step(s, &e, &fx);
    effects_release(&fx);
    turn(s, 2000);
    turn(s, 3000);
    assert_non_null(peers_find(s, 4, 0)); /* it is connected */
    connect_to(s, 4, EVENT_PEER_DOWN);
    turn(s, 4000);
    assert_non_null(peers_find(s, 4, 0));
    turn(s, 5000);
    assert_null(peers_find(s, 4, 0));
    assert_non_null(peers_find(s, 3, 0));
    shard_free(s);
    map_free(map);
}
