/* test_parked.c - a keyspace that is younger than a node's map. */
#include "tests/unit/node/core/asking.h"

#include "node/core/jobs/jobs.h"
#include "node/core/order/parked.h"
#include "proto/op/keyspace.h"

static struct trial t;

static void start(void)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    trial_run(&t, 3000);
    asking_begin(&t);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static void change(enum keyspace_action action)
{
    struct keyspace_change c = {.action = action};
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str("carts")};
    struct buf value = {0};

    keyspace_change_encode(&c, &value);
    o.value = buf_slice(&value);
    assert_int_equal(
        ask_op(trial_elect(&t, 0), "", o, NULL)->status, STATUS_OK);
    buf_release(&value);
}

static struct sim_node *not_leading(void)
{
    return trial_other(&t, trial_elect(&t, 0));
}

static uint64_t epoch_of(struct sim_node *n)
{
    return shard_map(n->loops[0].shard)->epoch;
}

/* As if it had not heard of what has changed since. */
static void forget_since(struct sim_node *n, const struct cluster_map *old)
{
    struct shard *s = n->loops[0].shard;

    map_free(s->map);
    s->map = map_copy(old);
    map_free(n->map);
    n->map = map_copy(old);
    s->jobs->map_sync = (struct map_sync){0};
}

/* A node may not have the map yet when the creation is answered: who asks it at
 * once must not be told that there is no such keyspace. */
TEST(the_map_is_fetched_before_a_keyspace_is_refused)
{
    struct operation set = {.op = OP_SET, .key = slice_str("k"),
                            .value = slice_str("v")};

    start();
    for (unsigned round = 0; round < 10; round++) {
        struct sim_node *n = not_leading();
        struct cluster_map *old = map_copy(n->map);
        change(round % 2 ? KEYSPACE_DROP : KEYSPACE_CREATE);
        forget_since(n, old);
        if (round % 2 == 0)
            assert_int_equal(ask_op(n, "carts", set, NULL)->status,
                             STATUS_OK);
        trial_run(&t, 3000);
        assert_true(epoch_of(n) > old->epoch);
        map_free(old);
    }
    end();
}

/* Whoever asks for what there is not gets his answer, soon, again and again. */
TEST(what_there_is_not_is_refused_soon)
{
    struct operation get = {.op = OP_GET, .key = slice_str("k")};

    start();
    for (unsigned i = 0; i < 50; i++) {
        uint64_t begun = t.c.now;
        asking_send(not_leading(), "nowhere", &get, NULL);
        assert_int_equal(asking_wait()->status, STATUS_NO_KEYSPACE);
        assert_true(t.c.now - begun <= 310);
    }
    end();
}

/* With nobody to ask nobody knows that there is none: it may be asked again. */
TEST(a_lonely_node_refuses_after_a_while)
{
    struct operation get = {.op = OP_GET, .key = slice_str("k")};
    struct sim_node *n;

    start();
    n = not_leading();
    trial_isolate(&t, n, true);
    asking_send(n, "nowhere", &get, NULL);
    trial_run(&t, 400);
    assert_true(asking.answered);
    assert_int_equal(asking.reply.status, STATUS_UNAVAILABLE);
    trial_isolate(&t, n, false);
    trial_run(&t, 3000);
    end();
}

/* Would break: a large value is taken from memory that its connection has given
 * back meanwhile. */
TEST(nothing_is_left_of_the_connections_memory)
{
    struct blob *memory = blob_copy(slice_str("kv"));
    const struct request *again;
    struct request q = {
        .from = {.conn = ASKING_CONN},
        .keyspace = slice_str("nowhere"),
        .operation = {.op = OP_SET,
                      .key = slice_of(memory->data, 1),
                      .value = slice_of(memory->data + 1, 1)},
        .memory = memory,
    };
    struct shard *s;
    enum status why;

    start();
    s = not_leading()->loops[0].shard;
    assert_int_equal(parked_take(s, &q), STATUS_OK);
    blob_unref(memory);
    again = parked_next(s, &why); /* its deadline is over */
    assert_non_null(again);
    assert_null(again->memory);
    assert_true(slice_equal(again->operation.value, slice_str("v")));
    assert_null(parked_next(s, &why));
    end();
}
