/* test_upload.c - large requests reach their coordinator in parts. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/request/large_write.h"
#include "node/core/request/requests.h"
#include "tests/sim/trial.h"

static struct trial t;

/* Would break: a coordinator on the same loop acknowledges each part at once,
 * so a whole transaction is copied to it without a heartbeat in between. */
TEST(a_local_upload_takes_several_turns)
{
    enum { BYTES = 10 << 20 };
    static const struct session none;
    struct operation o = {.op = OP_EXEC, .flags = OPERATION_ANY_GROUP,
                          .key = slice_str("k")};
    struct routed q = {.from = {.conn = 1}, .group = 1,
                       .operation = &o, .session = &none};
    struct cluster_options options = trial_three();
    struct buf value = {0};
    struct effects fx = {0};
    struct shard *s;
    unsigned turns = 0;

    options.part_bytes = 64 << 10;
    trial_start(&t, &options);
    trial_run(&t, 1000);
    s = loop_of(trial_elect(&t, 1), 1)->shard;
    s->o.transaction_bytes_max = (size_t)2 * BYTES;
    memset(buf_grow(&value, BYTES), 'v', BYTES);
    o.value = buf_slice(&value);
    q.deadline = instant_add(s->now, MS(1000));
    assert_true(large_write_intercept(s, &q, &fx));
    for (; large_write_count(s) && turns < 100; turns++)
        large_write_turn(s, &fx);
    assert_int_equal(turns, 4); /* three for the parts, one for the JOIN */
    effects_release(&fx);
    trial_release(&t);
    buf_release(&value);
}
