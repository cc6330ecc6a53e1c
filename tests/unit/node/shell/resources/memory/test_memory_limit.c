/* test_memory_limit.c - this process under a mocked cgroup limit. */
#include <sys/mman.h>

#include "node/core/budget.h"
#include "node/shell/node.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "tests/unit/node/shell/scratch.h"

#define MIB (UINT64_C(1) << 20)

static uint64_t limit;
static char error[256];

uint64_t mock_limit(const char *root) __asm__("__wrap_cgroup_memory_limit");
uint64_t mock_limit(const char *root UNUSED)
{
    return limit;
}

static bool start(uint64_t limit_mib, struct node_options o, bool is_new)
{
    limit = limit_mib * MIB;
    return memory_limit_start(&o, is_new, error, sizeof error);
}

TEST(without_a_limit_nothing_is_reduced)
{
    assert_true(start(UINT32_MAX, (struct node_options){0}, true));
    assert_false(budgets_are_reduced());
    assert_true(memory_limit_plan()->clients >= CLIENTS_MAX);
    assert_true(memory_limit_admits(SIZE_MAX / 8));
}

TEST(only_a_new_node_refuses_a_low_limit)
{
    assert_false(start(300, (struct node_options){.threads = 2}, true));
    must_say(error, "is 300 MiB, but a node with these settings needs 320 MiB");
    assert_true(start(300, (struct node_options){.threads = 2}, false));
    assert_true(
        start(100, (struct node_options){.memory_bytes = 64 * MIB}, true));
    assert_true(budgets_are_reduced());
    assert_int_equal(memory_limit_plan()->clients, 1024);
    assert_true(start(257, (struct node_options){0}, true));
    assert_int_equal(memory_limit_plan()->clients, 1040);
}

TEST(large_values_are_rejected_while_memory_is_short)
{
    const size_t size = 48 * MIB;
    uint64_t mib = 0;
    void *used;

    do { /* search for a limit, because sanitizers change memory use */
        mib += 16;
        assert_true(start(mib, (struct node_options){0}, false));
        assert_true(memory_limit_admits(256 << 10));
    } while (!memory_limit_admits(8 * MIB));
    used = mmap(NULL, size, PROT_READ | PROT_WRITE,
                MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    assert_true(used != MAP_FAILED);
    assert_false(memory_limit_admits(4 * MIB));
    assert_int_equal(munmap(used, size), 0);
    assert_true(memory_limit_admits(4 * MIB));
}
