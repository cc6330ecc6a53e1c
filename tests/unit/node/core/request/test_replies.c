/* test_replies.c - routing replies back to the requester, or dropping them. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/request/replies.h"
#include "tests/sim/trial.h"

static struct trial t;

/* Returns the reply that a peer with a full link gets for a value of `size`
 * bytes. */
static struct reply sent_instead(struct shard *s, size_t size)
{
    static const uint8_t value[100000];
    struct peer *p = &s->peers[0];
    struct reply r = {.has_value = true, .value = slice_of(value, size)};
    struct reader in;
    enum item_type type;
    struct slice body;
    uint32_t refused;
    uint64_t id;

    p->full = true;
    buf_clear(&p->out[CHANNEL_BULK]);
    replies_send(s, (struct origin){.conn = peers_origin(p)}, OP_GET, &r, NULL);
    in = reader_of(buf_slice(&p->out[CHANNEL_BULK]));
    assert_true(item_next(&in, &type, &body));
    assert_true(forward_reply_decode(body, &id, &refused, &r));
    return r;
}

/* Would break: a burst of large reads keeps small ones out, or the other node
 * cannot tell how much room to reserve. */
TEST(a_full_link_refuses_large_values_first)
{
    struct cluster_options o = trial_three();
    unsigned small = 0;
    struct shard *s;

    trial_start(&t, &o);
    s = trial_elect(&t, 1)->loops[0].shard;
    assert_int_equal(sent_instead(s, 100000).status, STATUS_BUSY);
    assert_int_equal(sent_instead(s, 100000).argument, 100000);
    while (small < 10000 && sent_instead(s, 1000).status == STATUS_OK)
        small++;
    assert_in_range(small, 100, 9999);
    trial_release(&t);
}

/* A deposed leader fails its pending reads without waiting for their
 * deadline. */
TEST(deposed_leaders_answer_their_reads)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    size_t number;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    t.clients.deadline_ms = 600000;
    trial_isolate(&t, leader, true);
    number = trial_ask(&t, leader, OP_GET, 0);
    trial_run(&t, 10000);
    assert_int_equal(trial_past(&t, number)->state, PAST_ANSWERED);
    assert_int_equal(trial_past(&t, number)->status, STATUS_NOT_LEADER);
    trial_release(&t);
}

/* The ID of the last forwarded SET, and the number of replies. */
static uint64_t passed_on;
static unsigned answered;

static void watch_items(void *arg UNUSED, struct sim_node *n UNUSED,
                        struct slice items)
{
    struct reader in = reader_of(items);
    enum item_type type;
    struct slice body;
    struct forward f;
    struct reply reply;
    uint32_t refused;
    uint64_t id;

    while (item_next(&in, &type, &body)) {
        if (type == ITEM_FORWARD && forward_decode(body, &f) &&
            f.operation.op == OP_SET)
            passed_on = f.id;
        else if (type == ITEM_FORWARD_REPLY &&
                 forward_reply_decode(body, &id, &refused, &reply))
            answered += id == passed_on;
    }
}

/* The reply to a forwarded request is dropped if the forwarding node has
 * restarted, since it may have reused the request's ID. */
TEST(an_answer_does_not_go_to_a_nodes_next_life)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *other;

    trial_start(&t, &o);
    trial_run(&t, 5000); /* lets leadership settle */
    leader = trial_elect(&t, 1);
    other = trial_other(&t, leader);
    t.clients.deadline_ms = 60000;
    t.c.judge.sent = watch_items;
    passed_on = answered = 0;
    trial_ask(&t, other, OP_SET, 0);
    trial_run(&t, 100);
    assert_true(passed_on);
    assert_int_equal(answered, 1);
    leader->slow_disk_until = t.c.now + 400; /* delays the commit */
    trial_ask(&t, other, OP_SET, 0);
    trial_run(&t, 20);
    start_crash(&t.c, other);
    start_node(&t.c, other);
    trial_run(&t, 1000);
    assert_ptr_equal(trial_elect(&t, 1), leader);
    assert_int_equal(proposals_in_flight(&trial_replica(leader, 1)->proposals),
                     0);
    assert_int_equal(answered, 1);
    trial_judge(&t);
    trial_release(&t);
}
