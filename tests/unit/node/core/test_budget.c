/* test_budget.c - bounds that follow the memory limit. */
#include "tests/unit/test.h"

#include "node/core/budget.h"
#include "node/core/shard.h"

#define MIB (UINT64_C(1) << 20)

static uint64_t total(uint64_t spare, unsigned loops)
{
    const uint64_t per_NODE = 1, per_LOOP = loops;
    uint64_t sum = 0;

    budgets_fit(spare, loops);
#define X(name, scope, least, most) sum += per_##scope * budget(BUDGET_##name);
    BUDGET_LIST(X)
#undef X
    return sum;
}

TEST(without_a_limit_the_defaults_apply)
{
    struct shard_options o = {0};

    assert_false(budgets_are_reduced());
    budgets_fit(UINT64_MAX, 64);
    assert_false(budgets_are_reduced());
    shard_options_complete(&o);
    assert_int_equal(o.pending_bytes_max, 64 * MIB);
    assert_int_equal(o.reads_max, 65536);
    assert_int_equal(o.forwards_max, 65536);
}

TEST(budgets_grow_by_the_spare_memory)
{
    for (unsigned loops = 1; loops <= 8; loops++)
        for (uint64_t spare = MIB; spare < 3000 * MIB; spare *= 3) {
            uint64_t floors = total(0, loops);
            assert_in_range(total(spare, loops) - floors, spare - MIB, spare);
            assert_true(budgets_are_reduced());
        }
}

/* Would break: a bound that affects how entries are applied depends on the
 * node's memory limit, so replicas diverge. */
TEST(replicated_bounds_do_not_change)
{
    struct shard_options small = {0}, large = {0};

    budgets_fit(0, 1);
    shard_options_complete(&small);
    budgets_fit(UINT64_MAX, 1);
    shard_options_complete(&large);
    assert_true(small.tail_bytes_max < large.tail_bytes_max);
    assert_int_equal(small.view_bytes_max, large.view_bytes_max);
    assert_int_equal(small.entry_bytes_max, large.entry_bytes_max);
}
