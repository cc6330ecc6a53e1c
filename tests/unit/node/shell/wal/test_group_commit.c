/* test_group_commit.c - when a WAL sync waits for more writes. */
#include "tests/unit/test.h"

#include "node/shell/wal/group_commit.h"

/* Simulates one sync and returns how often it waited. Each wait takes `took`
 * microseconds, and finds new writes if `came` is set. */
static unsigned one_sync(struct group_commit *g, uint64_t *now, uint64_t took,
                         bool came)
{
    unsigned tries = 0;

    while (group_commit_try(g, *now)) {
        tries++;
        *now += took;
        if (!group_commit_tried(g, *now - took, *now, came))
            break;
    }
    *now += 200;
    return tries;
}

/* Breaks if continuous load postpones the sync forever. */
TEST(a_sync_waits_a_few_times_and_not_long)
{
    struct group_commit g = {0};
    uint64_t now = 1;

    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(one_sync(&g, &now, 10, true), GROUP_COMMIT_TIMES);
        assert_int_equal(one_sync(&g, &now, GROUP_COMMIT_US / 2, true), 2);
    }
}

/* Breaks if a single client pays for useless waits, or batching does not resume
 * when load rises. */
TEST(useless_waits_become_rare)
{
    struct group_commit g = {0};
    uint64_t now = 1;
    unsigned tries = 0, syncs = 0;

    for (unsigned i = 0; i < 100 * GROUP_COMMIT_SKIPS_MAX; i++)
        tries += one_sync(&g, &now, 1, false);
    assert_in_range(tries, 90, 110);
    while (!one_sync(&g, &now, 1, true))
        assert_true(++syncs <= GROUP_COMMIT_SKIPS_MAX);
    assert_int_equal(one_sync(&g, &now, 1, false), 1);
    assert_int_equal(one_sync(&g, &now, 1, true), GROUP_COMMIT_TIMES);
}

/* Breaks if each write waits for a time slice of a compaction on the same
 * CPU. */
TEST(a_long_wait_suspends_waiting)
{
    struct group_commit g = {0};
    uint64_t now = 1, took = 4000, until;

    assert_int_equal(one_sync(&g, &now, took, true), 1);
    until = 1 + took + took * GROUP_COMMIT_LONG_TIMES;
    while (now < until)
        assert_int_equal(one_sync(&g, &now, 1, true), 0);
    assert_int_equal(one_sync(&g, &now, 1, true), GROUP_COMMIT_TIMES);
}
