/* test_meter.c - an event loop's request and sync statistics. */
#include "tests/unit/test.h"

#include "node/shell/resources/meter.h"

enum { SELF = 1, FRONTEND = 1 };

/* Records a request at time `at` and its reply `took` later. A nonzero `node`
 * is the node that replied. */
static void serve(struct meter *m, enum op op, enum status status,
                  uint32_t node, uint32_t at, uint32_t took)
{
    struct request q = {.from.conn = origin_conn(7, 9, FRONTEND),
                        .operation.op = op};
    struct effect e = {.type = EFFECT_REPLY};

    meter_request(m, &q, at);
    assert_int_equal(m->in_flight, op != OP_WATCH);
    e.reply.to = q.from;
    e.reply.op = op;
    e.reply.reply = (struct reply){.status = status, .hint_node = node};
    meter_reply(m, &e, SELF, at + took);
    assert_int_equal(m->in_flight, 0);
}

/* Breaks if durations are wrong when the 32-bit microsecond clock wraps every
 * 71 minutes, or a watch is timed as a request. */
TEST(requests_are_timed_by_kind_also_when_the_clock_wraps)
{
    struct meter m = {0}, sum = {0};

    serve(&m, OP_GET, STATUS_OK, 0, UINT32_MAX - 5, 10);
    serve(&m, OP_SET, STATUS_OK, 0, 5, 200);
    /* A start at time 0 is recorded as 1 us earlier, because 0 means "no
     * timestamp". */
    serve(&m, OP_INCR, STATUS_OK, 0, 0, 299);
    serve(&m, OP_SCAN, STATUS_OK, 0, 5, 3000);
    serve(&m, OP_WATCH, STATUS_CANCELLED, 0, 5, 1000000);
    meter_merge(&sum, &m);
    assert_int_equal(sum.requests[METER_READ].sum_us, 10);
    assert_int_equal(sum.requests[METER_WRITE].sum_us, 500);
    assert_int_equal(sum.requests[METER_SCAN].sum_us, 3000);
    assert_int_equal(sum.frontends[FRONTEND].requests[OP_WATCH], 1);
    assert_int_equal(sum.errors[STATUS_CANCELLED], 0);
}

/* Breaks if NOT_FOUND counts as an error, or an unknown status or operation
 * indexes past the counters. */
TEST(errors_are_told_from_answers)
{
    struct meter m = {0};
    uint64_t errors = 0;

    serve(&m, OP_GET, STATUS_NOT_FOUND, 2, 1, 1);
    serve(&m, OP_SET, STATUS_NOT_MET, SELF, 1, 1);
    serve(&m, OP_SET, STATUS_NOT_LEADER, 2, 1, 1);
    serve(&m, OP_SET, (enum status)200, 0, 1, 1);
    meter_refused(&m, FRONTEND, OP_SET, STATUS_BUSY);
    meter_refused(&m, FRONTEND, (enum op)250, STATUS_INVALID);
    for (unsigned i = 0; i < METER_STATUSES; i++)
        errors += m.errors[i];
    assert_int_equal(errors, 4);
    assert_int_equal(m.errors[STATUS_NOT_LEADER], 1);
    assert_int_equal(m.errors[STATUS_INTERNAL], 1);
    assert_int_equal(m.frontends[FRONTEND].requests[OP_SET], 4);
    assert_int_equal(m.frontends[FRONTEND].forwarded, 1);
}

/* Breaks if the slow-sync alarm stays on after writes stop. */
TEST(slow_syncs_are_forgotten_after_two_spans)
{
    const uint64_t span = METER_SPAN_MS;
    struct recent_syncs r = {0};
    unsigned all, slow;

    meter_synced(&r, (instant){10 * span}, METER_SLOW_SYNC_US + 1);
    meter_synced(&r, (instant){11 * span}, METER_SLOW_SYNC_US);
    meter_recent(&r, (instant){12 * span - 1}, &all, &slow);
    assert_true(all == 2 && slow == 1);
    meter_recent(&r, (instant){12 * span}, &all, &slow);
    assert_true(all == 1 && slow == 0);
    meter_synced(&r, (instant){14 * span}, 1);
    meter_recent(&r, (instant){14 * span}, &all, &slow);
    assert_true(all == 1 && slow == 0);
}
