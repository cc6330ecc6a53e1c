/* test_flow.c - what lives as long as a client: driven by it, ended by it. */
#include "tests/unit/client/fixture.h"

#include "client/stream/flow.h"

struct probe {
    struct flow flow;
    unsigned ticks, closes;
    struct probe *ends; /* this one ends that one in its tick */
    bool done;
};

static void on_tick(struct flow *f)
{
    struct probe *p = CONTAINER_OF(f, struct probe, flow);

    p->done = ++p->ticks >= 3;
    if (p->ends)
        flow_close(&p->ends->flow);
    p->ends = NULL;
}

static void on_close(struct flow *f)
{
    CONTAINER_OF(f, struct probe, flow)->closes++;
    flow_close(f);
}

static void open_probe(struct probe *p, struct coat_client *c)
{
    *p = (struct probe){.flow = {.on_tick = on_tick, .on_close = on_close}};
    assert_int_equal(flow_open(&p->flow, c), STATUS_OK);
}

/* Broken: a tick walks over a flow that another one has ended. */
TEST(one_may_end_another_in_its_tick)
{
    struct fixture *t = begin(1);
    struct probe a, b, c;

    open_probe(&a, t->c);
    open_probe(&b, t->c);
    open_probe(&c, t->c); /* the newest ticks first */
    c.ends = &b;
    run_until(&t->loop, &a.done);
    assert_int_equal(b.ticks, 0);
    assert_true(c.ticks >= 2);
    stop(t);
    assert_int_equal(a.closes, 1);
    assert_int_equal(b.closes, 0);
    assert_int_equal(c.closes, 1);
}

TEST(a_closed_client_takes_none)
{
    struct fixture *t = begin(1);
    struct probe p = {0};
    bool closed = false;
    uint64_t id;

    coat_client_close(t->c, mark, &closed);
    assert_int_equal(flow_open(&p.flow, t->c), STATUS_CLOSED);
    assert_int_equal(flow_submit(t->c, REQUEST_SCAN, 0, 0,
                                 CONSISTENCY_LINEARIZABLE, slice_str("x"), 0, 0,
                                 answer_take, NULL, &id),
                     STATUS_CLOSED);
    run_until(&t->loop, &closed);
    t->c = NULL;
    stop(t);
}

TEST(a_forgotten_request_answers_nobody)
{
    struct fixture *t = begin(1);
    const struct operate_request m = {
        .keyspace = slice_str(""),
        .operation = {.op = OP_GET, .key = slice_str("key")}};
    struct buf payload = {0};
    struct answer a = {0};
    uint64_t id;

    operate_request_encode(&m, &payload);
    assert_int_equal(flow_submit(t->c, REQUEST_OPERATE, 0, 0,
                                 CONSISTENCY_LINEARIZABLE, buf_slice(&payload),
                                 0, 0, answer_take, &a, &id),
                     STATUS_OK);
    buf_release(&payload);
    flow_forget(t->c, id);
    flow_forget(t->c, 0);
    while (coat_outstanding(t->c))
        assert_int_equal(get(t, "key").status, COAT_NOT_FOUND);
    flow_forget(t->c, id);
    stop(t);
    assert_false(a.done);
}

TEST(a_group_is_found_by_one_of_its_slots)
{
    struct fixture *t = begin(2);

    assert_int_equal(flow_slot_of(t->c, 1), -1); /* no map yet */
    assert_int_equal(get(t, "key").status, COAT_NOT_FOUND);
    for (uint32_t g = 1; g <= 8; g++) {
        int slot = flow_slot_of(t->c, g);
        assert_true(slot >= 0 && t->f.map->owner[slot] == g);
    }
    assert_int_equal(flow_slot_of(t->c, 0), -1);
    stop(t);
}
