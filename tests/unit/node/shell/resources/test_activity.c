/* test_activity.c - a real node's load and slow log, as ACTIVITY reports them.
 * For Redis clients and several nodes, see
 * tests/system/monitoring/test_activity.py. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/daemon.h"

#include "proto/codec/activity.h"
#include "rpc/types.h"

/* Breaks if an event loop is missing from the totals, or the slow log records
 * keys by default. */
TEST(requests_on_all_loops_are_reported)
{
    struct daemon *d = daemon_new();
    struct activity got;
    struct slow_request r;
    struct buf q = {0};
    struct ask a;

    d->args[0] = "--threads=3";
    d->args[1] = "--slow-ms=0";
    daemon_start(d);
    daemon_init(d, "3");
    for (unsigned i = 0; i < 9; i++) {
        ask_open(&a, d->port);
        ask_must_set(&a, "private", "value");
        ask_close(&a);
    }
    ask_open(&a, d->port);
    activity_request_encode((struct activity_request){.slow_max = 2}, &q);
    ask_one(&a, MESSAGE_ACTIVITY, &q, MESSAGE_ACTIVITY_REPLY);
    assert_int_equal(activity_decode(a.payload, &got), STATUS_OK);
    assert_true(got.requests >= 9 && got.slow_requests >= 9);
    assert_true(got.n_keyspaces == 1 && got.keyspaces[0].requests >= 9);
    assert_int_equal(got.n_slow, 2);
    assert_int_equal(slow_request_decode(got.slow[0], &r), STATUS_OK);
    assert_true(slice_equal(r.command, slice_str("set")));
    assert_true(slice_equal(r.keyspace, slice_str("default")));
    assert_null(memmem(a.payload.data, a.payload.size, "private", 7));
    activity_release(&got);

    buf_u8(&q, 0xff);
    ask_one(&a, MESSAGE_ACTIVITY, &q, MESSAGE_ERROR);
    ask_close(&a);
    daemon_stop(d);
    daemon_free(d);
}
