/* test_top_meter.c - the accuracy and the cost of sampling. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/shell/resources/top_meter.h"
#include "proto/codec/top.h"

static struct map_keyspace keyspaces[] = {
    {.name = "default", .state = KEYSPACE_ACTIVE}};
static struct cluster_map map = {.keyspaces = keyspaces, .n_keyspaces = 1};
static struct top_meter meter;
static struct top_report report;
static struct buf encoded;
static unsigned samples;
static instant now;

static int set_up(void **state UNUSED)
{
    samples = 0;
    top_meter_init(&meter, 1, now);
    return 0;
}

static int tear_down(void **state UNUSED)
{
    top_meter_release(&meter);
    top_release(&report);
    buf_release(&encoded);
    return 0;
}

static void record(const char *user)
{
    const struct slice keyspace = slice_str("");

    top_meter_record(&meter, &map, slice_str(user), &keyspace);
    samples++;
}

/* A NULL key is a new one each time. */
static void offer(enum top_message message, const char *user, const char *key,
                  size_t bytes)
{
    char unique[16];

    if (!top_meter_draw(&meter, message, bytes))
        return;
    snprintf(unique, sizeof unique, "%u", samples);
    top_meter_key(&meter, slice_str(key ? key : unique), 1);
    record(user);
}

static void ticks(unsigned n)
{
    while (n--) {
        now = instant_add(now, MS(100));
        top_meter_tick(&meter, now);
    }
}

static const struct top_row *rows_by(enum top_order order)
{
    buf_clear(&encoded);
    top_release(&report);
    top_meter_report(&meter, &map, now, &encoded);
    assert_int_equal(top_decode(buf_slice(&encoded), &report), STATUS_OK);
    top_sort(&report, order);
    return report.rows;
}

static void is(struct slice got, const char *wanted)
{
    assert_true(slice_equal(got, slice_str(wanted)));
}

#define FIXTURE_TEST(f) TEST_WITH(f, set_up, tear_down)

/* Would break: a quiet node shows nothing, or a flood that has ended. */
FIXTURE_TEST(a_quiet_loop_is_exact_and_forgets)
{
    const struct top_row *r;

    for (unsigned i = 0; i < 1000000; i++)
        offer(TOP_REQUEST, "ann", "flood", 1000);
    ticks(100);
    offer(TOP_REQUEST, "bob", "k", 10);
    offer(TOP_REPLY, "bob", "k", 1);
    r = rows_by(TOP_BY_REQUESTS);
    assert_int_equal(report.n, TOP_KINDS);
    for (unsigned i = 0; i < TOP_KINDS; i++) {
        assert_int_equal(r[i].requests, 200);
        assert_int_equal(r[i].bytes_in, 2000);
        assert_int_equal(r[i].bytes_out, 200);
    }
    now = instant_add(now, MS(60000)); /* the process was paused */
    assert_null(rows_by(TOP_BY_REQUESTS));
}

/* Would break: among 500,000 requests a second for distinct keys, a key with 5%
 * of them or a single large value is lost, or sampling grows with the load. */
FIXTURE_TEST(hot_keys_and_large_values_stand_out)
{
    const struct top_row *r;

    for (unsigned tick = 0; tick < 80; tick++, ticks(1)) {
        for (unsigned i = 0; i < 50000; i++) {
            offer(TOP_REQUEST, i % 100 ? "ann" : "bob", i % 20 ? NULL : "hot",
                  30);
            offer(TOP_REPLY, "ann", NULL, 100);
        }
        if (tick == 20)
            offer(TOP_REPLY, "bob", "large", 1000000);
    }
    assert_in_range(samples, 8 * 200, 8 * 800);
    r = rows_by(TOP_BY_REQUESTS);
    is(r[0].name, "hot");
    is(r[0].user, "ann");
    assert_in_range(r[0].requests / 1000, 19000, 31000);
    assert_in_range(r[1].requests / 1000, 0, 2000);
    r = rows_by(TOP_BY_BYTES);
    is(r[1].name, "large");
    assert_int_equal(r[1].bytes_out / 1000, 1000000 / 8);
}

/* Would break: the one large value of a wide MGET is skipped or averaged. */
FIXTURE_TEST(many_keys_share_the_bytes_by_weight)
{
    static unsigned keys[10000];

    assert_true(top_meter_draw(&meter, TOP_REPLY, 40000));
    for (unsigned i = 0; i < ARRAY_LEN(keys); i++) {
        keys[i] = i;
        top_meter_key(&meter, slice_of(&keys[i], sizeof *keys), 1);
    }
    top_meter_key(&meter, slice_str("large"), 30000);
    record("");
    assert_int_equal(rows_by(TOP_BY_BYTES)->bytes_out, 30000 * 1000);
    assert_in_range(report.n, TOP_KINDS + 1, 40);
}
