/* test_eviction_plan.c - which groups evict, how much, and when writes wait. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/jobs/eviction/eviction_plan.h"
#include "proto/limits.h"

enum { NOW = 50000, CLOCK = 1000000, OLD = CLOCK - 10000 };

static struct quota_use uses[3];

static int start(void **state UNUSED)
{
    for (unsigned i = 0; i < ARRAY_LEN(uses); i++)
        uses[i] = (struct quota_use){.group = i + 1, .keys = 100 * (i + 1ul),
                                     .bytes = 1000, .front = OLD,
                                     .slots = SLOT_COUNT / 3, .heard = {NOW}};
    return 0;
}

static struct eviction_plan plan_at(unsigned own, struct amount limit,
                                    uint64_t pledged_at)
{
    return eviction_plan(&(struct eviction_facts){
        .uses = uses, .n = ARRAY_LEN(uses), .own = &uses[own], .limit = limit,
        .now = {NOW}, .pledged_at = {pledged_at}, .clock_ms = CLOCK});
}

static uint64_t keys_of(unsigned own, uint64_t limit)
{
    return plan_at(own, (struct amount){.keys = limit}, 0).share.keys;
}

#define FIXTURE_TEST(f) TEST_WITH(f, start, NULL)

FIXTURE_TEST(nothing_goes_up_to_the_limit)
{
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(keys_of(i, 600), 0);
        assert_int_equal(keys_of(i, 0), 0);
        assert_int_equal(keys_of(i, 599), !i); /* one key, in one group */
    }
}

FIXTURE_TEST(groups_of_one_age_share_by_usage)
{
    assert_in_range(keys_of(0, 540), 10, 11);
    assert_in_range(keys_of(1, 540), 19, 20);
    assert_int_equal(keys_of(2, 540), 30);
    assert_in_range(plan_at(2, (struct amount){.bytes = 2700}, 0).share.bytes,
                    99, 100);
}

/* Would break: the group that takes the writes would lose its new keys, while
 * an idle one keeps old keys forever. */
FIXTURE_TEST(the_group_with_the_oldest_keys_goes_first)
{
    uses[0].front = uses[2].front = CLOCK - 1000;
    assert_int_equal(keys_of(0, 590) + keys_of(2, 590), 0);
    assert_int_equal(keys_of(1, 590), 10);
    assert_in_range(plan_at(1, (struct amount){.keys = 590}, 0).until,
                    CLOCK - 1000, CLOCK - 800);
}

/* Would break: each group evicts all that the keyspace is over its limit,
 * although another group has already promised to. */
FIXTURE_TEST(no_excess_is_taken_twice)
{
    uses[0].pledge.keys = 60;
    assert_int_equal(keys_of(2, 540), 0);
    uses[0].pledge.keys = 0;
    uses[0].heard.ms = NOW - 20;
    assert_int_equal(
        plan_at(2, (struct amount){.keys = 540}, NOW - 10).share.keys, 0);
}

FIXTURE_TEST(others_evict_for_a_silent_or_blocked_group)
{
    uses[0].front = FRONT_PREPARING;
    assert_true(plan_at(2, (struct amount){.keys = 540}, 0).preparing);
    uses[0].heard.ms = NOW - EVICTION_SILENT_MS;
    uses[1].front = FRONT_BLOCKED;
    assert_int_equal(keys_of(1, 540), 0);
    assert_int_equal(keys_of(2, 540), 60);
}

/* Would break: keys count twice while both the source and the target of a slot
 * move report them. */
FIXTURE_TEST(keys_in_two_reports_are_not_evicted)
{
    uses[2].keys += uses[1].keys;
    uses[2].slots += uses[1].slots;
    assert_int_equal(keys_of(0, 600) + keys_of(2, 600), 0);
    /* The move's source group falls silent, so its outdated report stays. */
    uses[1].heard.ms = NOW - EVICTION_SILENT_MS;
    assert_int_equal(keys_of(0, 600) + keys_of(2, 600), 0);
    assert_in_range(keys_of(0, 540) + keys_of(2, 540), 60, 61);
}

/* Would break: the other groups evict all their keys to make up for a silent
 * group, and then refuse writes. */
FIXTURE_TEST(a_silent_group_does_not_take_the_whole_limit)
{
    uses[2].keys = 5000;
    uses[2].heard.ms = NOW - EVICTION_SILENT_MS;
    assert_int_equal(keys_of(0, 450) + keys_of(1, 450), 0);
    assert_in_range(keys_of(0, 300) + keys_of(1, 300), 99, 101);
}

FIXTURE_TEST(only_empty_indexes_are_exhausted)
{
    uses[0].front = uses[1].front = FRONT_NONE;
    uses[2].front = FRONT_BLOCKED;
    assert_false(plan_at(0, (struct amount){.keys = 540}, 0).exhausted);
    uses[2].front = FRONT_NONE;
    assert_true(plan_at(0, (struct amount){.keys = 540}, 0).exhausted);
    assert_int_equal(keys_of(0, 540), 0);
}

FIXTURE_TEST(writes_wait_above_the_margin)
{
    struct eviction_ceiling c = {0}, none = {0}, huge = {0};

    assert_false(eviction_is_full(&c, 1000, 0));
    assert_false(eviction_is_full(&c, 1000, 1100));
    assert_true(eviction_is_full(&c, 1000, 1101));
    assert_false(eviction_is_full(&c, 1000, 900));
    assert_true(eviction_is_full(&c, 1000, 1101));
    assert_false(eviction_is_full(&none, 0, 1) ||
                 eviction_is_full(&none, 0, 9));
    assert_false(eviction_is_full(&huge, UINT64_MAX - 1, 1) ||
                 eviction_is_full(&huge, UINT64_MAX - 1, UINT64_MAX));
}

/* Would break: after a limit is lowered far below the usage, writes stop until
 * eviction has caught up, or they refill all that is evicted. */
FIXTURE_TEST(a_lowered_limit_lets_half_as_much_in)
{
    struct eviction_ceiling c = {0};

    assert_false(eviction_is_full(&c, 1000, 9000));
    assert_true(eviction_is_full(&c, 1000, 9001));
    assert_false(eviction_is_full(&c, 1000, 8000));
    assert_false(eviction_is_full(&c, 1000, 8500));
    assert_true(eviction_is_full(&c, 1000, 8501));
}

/* Would break: with slow writes, the lowest group loses all its keys. */
FIXTURE_TEST(unordered_groups_take_turns_by_their_keys)
{
    struct eviction_facts f = {.uses = uses, .n = 3, .limit.keys = 599,
                               .now = {NOW}, .unordered = true};
    uint64_t taken[3] = {0};

    uses[0].front = uses[2].front = FRONT_UNKNOWN;
    uses[1].front = FRONT_BLOCKED;
    for (f.clock_ms = CLOCK; f.clock_ms < CLOCK + 4000; f.clock_ms += 10)
        for (f.own = uses; f.own < uses + 3; f.own++)
            taken[f.own - uses] += eviction_plan(&f).share.keys;
    assert_in_range(taken[0], 90, 110);
    assert_int_equal(taken[1], 0);
    assert_int_equal(taken[0] + taken[2], 400);
}

FIXTURE_TEST(only_large_changes_are_reported_at_once)
{
    const struct quota_use was = {.keys = 2000, .front = CLOCK};
    struct quota_use now = was;
    struct eviction_facts f = {.n = 3, .own = &now, .limit.keys = 6000,
                               .remote = true};
    const struct eviction_plan p = {0}, exhausted = {.exhausted = true};

    for (now.keys = 1800; now.keys < 2200; now.keys++) {
        assert_int_equal(eviction_is_news(&f, &p, &was),
                         now.keys < 1900 || now.keys > 2100);
        assert_int_equal(eviction_is_news(&f, &exhausted, &was),
                         now.keys != was.keys);
    }
    now = was;
    now.front = FRONT_BLOCKED;
    assert_true(eviction_is_news(&f, &p, &was));
    now.front = was.front + 1;
    assert_false(eviction_is_news(&f, &p, &was));
    f.unordered = true; /* a new lap, for which other groups wait */
    assert_true(eviction_is_news(&f, &p, &was));
}
