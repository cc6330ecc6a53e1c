/* test_proposed_writes.c - no request overtakes an earlier write of its
 * connection. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/request/forward/slot_hints.h"
#include "node/core/request/requests.h"
#include "tests/sim/trial.h"

static struct trial t;

static struct reply last_reply;

static void note_reply(void *arg UNUSED, struct sim_node *n UNUSED,
                       const struct effect *e)
{
    last_reply = e->reply.reply;
}

static void send_from(struct sim_node *n, uint64_t generation,
                      struct request *q)
{
    q->from = (struct origin){.conn = generation << 32 | 50, .id = 1};
    q->deadline = (instant){t.c.now + 1000};
    loop_request(&t.c, &n->loops[0], q);
    trial_run(&t, 100);
}

/* Would break: a late write of a closed connection resets the state of the
 * connection that reuses its index, whose reads then miss its own writes. */
TEST(a_closed_connections_write_is_refused)
{
    struct cluster_options o = trial_three();
    struct request q = {.operation = {.op = OP_SET, .key = slice_str("k"),
                                      .value = slice_str("v")}};
    struct sim_node *leader;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    t.c.judge.replied = note_reply;
    send_from(leader, 78, &q);
    assert_int_equal(last_reply.status, STATUS_OK);
    send_from(leader, 77, &q);
    assert_int_equal(last_reply.status, STATUS_NOT_LEADER);
    send_from(leader, 79, &q);
    assert_int_equal(last_reply.status, STATUS_OK);
    trial_release(&t);
}

/* Would break: a closed connection's request that waited for a moving slot
 * resets the state of the connection that reuses its index. */
TEST(connection_reuse_is_safe_while_slots_move)
{
    static const struct session none;
    const uint64_t earlier = UINT64_C(77) << 32 | 50;
    const uint64_t later = UINT64_C(78) << 32 | 50;
    const struct operation o = {.op = OP_SET, .key = slice_str("k")};
    struct routed q = {.from = {.conn = earlier}, .operation = &o,
                       .session = &none, .group = 2};
    struct cluster_options options = trial_three();
    struct replica *r;
    struct shard *s;

    options.groups = 2;
    trial_start(&t, &options);
    s = t.c.nodes[0].loops[0].shard;
    r = trial_replica(&t.c.nodes[0], 1);
    while (s->map->owner[q.slot] != 1)
        q.slot++;
    slot_hints_set_owner(s, q.slot, 2);
    r->moved_seq = r->done_seq + 1; /* as if a batch were in flight */
    proposed_writes_note(s, (struct origin){.conn = later}, r, r->done_seq + 1);
    assert_false(slot_hints_overtakes(s, &q));
    assert_int_equal(proposed_writes_last(s, later, r), r->done_seq + 1);
    q.from.conn = later;
    assert_true(slot_hints_overtakes(s, &q));
    trial_release(&t);
}

static struct reply step_forward(struct sim_node *at, uint32_t from,
                                 struct forward *f, uint32_t *refused)
{
    struct shard *s = at->loops[0].shard;
    struct event e = {.type = EVENT_PEER_FRAME};
    struct peer *p = peers_find(s, from, 0);
    struct buf b = {0};
    struct reader r;
    enum item_type type;
    struct slice body;
    struct reply reply = {.status = STATUS_OK}; /* no reply means accepted */
    uint64_t id;

    buf_clear(&p->out[CHANNEL_BULK]);
    f->id++;
    forward_encode(&b, f);
    e.now = (instant){t.c.now};
    e.frame.node = from;
    e.frame.items = buf_slice(&b);
    shard_step(s, &e, &at->loops[0].fx);
    r = reader_of(buf_slice(&p->out[CHANNEL_BULK]));
    while (item_next(&r, &type, &body))
        if (type == ITEM_FORWARD_REPLY)
            assert_true(forward_reply_decode(body, &id, refused, &reply));
    buf_clear(&p->out[CHANNEL_BULK]);
    buf_release(&b);
    return reply;
}

/* After refusing a forwarded write, the leader also refuses the later ones
 * already in flight from that node. They would overtake the first write's
 * retry. */
TEST(writes_after_a_refused_write_are_refused)
{
    struct cluster_options o = trial_three();
    struct forward f = {.remaining_ms = 1000,
                        .operation = {.op = OP_SET, .value = slice_str("v")}};
    struct sim_node *leader;
    struct shard *s;
    uint32_t from, refused = 0;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    from = trial_other(&t, leader)->id;
    s = leader->loops[0].shard;
    f.operation.key = slice_str(t.clients.keys[0]);
    s->nearly_full = true;
    assert_int_equal(step_forward(leader, from, &f, &refused).status,
                     STATUS_DISK_FULL);
    assert_int_equal(refused, 1);
    s->nearly_full = false;
    assert_int_equal(step_forward(leader, from, &f, &refused).status,
                     STATUS_NOT_LEADER);
    assert_int_equal(refused, 2);
    f.seen = 1; /* the sender has seen only the first refusal */
    assert_int_equal(step_forward(leader, from, &f, &refused).status,
                     STATUS_NOT_LEADER);
    f.seen = 3;
    assert_int_equal(step_forward(leader, from, &f, &refused).status,
                     STATUS_OK);
    assert_int_equal(proposals_open_empty(
                         &trial_replica(leader, 1)->proposals),
                     false);
    assert_int_equal(refused, 3);
    /* Reads are still accepted after a refused write. */
    s->nearly_full = true;
    step_forward(leader, from, &f, &refused);
    f.operation = (struct operation){.op = OP_GET, .key = f.operation.key};
    assert_int_equal(step_forward(leader, from, &f, &refused).status,
                     STATUS_OK);
    assert_int_equal(refused, 4);
    s->nearly_full = false;
    trial_release(&t);
}

/* While a connection's write is uncommitted on a deposed leader, its next write
 * or read is refused, not forwarded. It could overtake the first's retry. */
TEST(behind_an_undecided_write_nothing_goes_elsewhere)
{
    struct cluster_options o = trial_three();
    struct sim_node *old;
    size_t first, second, third, read;

    trial_start(&t, &o);
    old = trial_elect(&t, 1);
    t.clients.deadline_ms = 60000;
    trial_isolate(&t, old, true);
    first = trial_ask(&t, old, OP_SET, 0);
    trial_run(&t, 5000); /* the other nodes elect a new leader */
    assert_int_equal(trial_past(&t, first)->state, PAST_PENDING);
    second = trial_ask(&t, old, OP_SET, 0);
    read = trial_ask(&t, old, OP_GET, 0);
    trial_run(&t, 5);
    assert_int_equal(trial_past(&t, second)->status, STATUS_NOT_LEADER);
    assert_int_equal(trial_past(&t, read)->status, STATUS_NOT_LEADER);
    trial_isolate(&t, old, false);
    cluster_heal(&t.c);
    trial_run(&t, 5000);
    assert_int_equal(trial_past(&t, first)->status, STATUS_NOT_LEADER);
    third = trial_ask(&t, old, OP_SET, 0);
    trial_run(&t, 2000);
    assert_int_equal(trial_past(&t, third)->status, STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}
