/* test_demand_meter.c - which loads more groups would divide. */
#include "node/core/control/demand_meter.h"

#include <stdio.h>

#include "proto/call/exec.h"
#include "proto/op/scan.h"
#include "proto/slot.h"
#include "tests/unit/node/core/core_test.h"
#include "tests/unit/proto/map_sample.h"

enum load { SPREAD, TAGGED_PAIRS, PAIRS, SCANS, LOCKS, HOT, DATABASE, NONE };

static struct demand_meter meter;
static struct cluster_map *map;
static uint64_t now_ms;

static void sample(enum load load, unsigned i)
{
    struct buf checks = {0}, value = {0};
    struct operation o = {.op = load == LOCKS ? OP_LOCK : OP_GET};
    char key[32], other[32];

    snprintf(key, sizeof key, "{%u}a", load == HOT && i % 2 ? 0 : i);
    snprintf(other, sizeof other, "{%u}b", load == PAIRS ? i + 1 : i);
    o.key = slice_str(key);
    if (load == PAIRS || load == TAGGED_PAIRS) {
        o.op = OP_EXEC;
        exec_check_encode(&(struct exec_check){o.key}, &checks);
        exec_check_encode(&(struct exec_check){slice_str(other)}, &checks);
        exec_encode(&(struct exec){.n_checks = 2, .checks = buf_slice(&checks)},
                    &value);
    } else if (load == SCANS && i % 20 == 0) {
        o.op = OP_SCAN;
        scan_encode(&(struct scan){.group = 1}, &value);
    }
    o.value = buf_slice(&value);
    demand_meter_sample(&meter, load == DATABASE ? KEYSPACE_TOGETHER | 64 : 0,
                        &o);
    buf_release(&checks);
    buf_release(&value);
}

/* Runs one window. */
static struct demand run(enum load load, unsigned cpu_percent)
{
    demand_meter_tick(&meter, map, 0, now_ms);
    for (unsigned i = 0; i < (load == NONE ? 1000 : 30000); i++)
        if (demand_meter_is_due(&meter))
            sample(load, i);
    now_ms += DEMAND_WINDOW_MS;
    demand_meter_tick(&meter, map, UINT64_C(200) * cpu_percent, now_ms);
    return meter.result;
}

static void start(void)
{
    meter = (struct demand_meter){0};
    map = sample_map(3, 2, 0);
    map->on_demand = true;
}

TEST(only_requests_that_would_divide_count)
{
    start();
    for (enum load load = PAIRS; load <= NONE; load++) {
        struct demand d;

        assert_int_equal(run(SPREAD, 95).seconds, 20);
        assert_int_equal(run(TAGGED_PAIRS, 95).seconds, 40);
        d = run(load, 95);
        assert_int_equal(d.seconds, 0);
        assert_int_equal(d.cpu_percent, 95);
        assert_int_equal(d.multi_slot_percent > 40, load <= LOCKS);
        assert_int_equal(d.hot_slot_percent > 40,
                         load == HOT || load == DATABASE);
    }
    map_free(map);
}

/* Breaks if bursts add up, or one saturation doubles the groups twice. */
TEST(a_pause_or_a_new_layout_starts_over)
{
    start();
    assert_int_equal(run(SPREAD, 95).seconds, 20);
    assert_int_equal(run(SPREAD, 60).seconds, 0);
    assert_int_equal(run(SPREAD, 95).seconds, 20);
    map->groups[2].state = GROUP_LEAVING;
    assert_int_equal(run(SPREAD, 95).seconds, 20);
    map->n_moves = 1;
    assert_int_equal(run(SPREAD, 95).groups, 0);
    map->n_moves = 0;
    map->on_demand = false;
    assert_int_equal(run(SPREAD, 95).groups, 0);
    map_free(map);
}
