/* test_memory_share.c - the parts of a node's memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/shell/resources/memory_share.h"

#define MIB (UINT64_C(1) << 20)

/* Would break: a small machine's only program would be killed for its memory,
 * or several nodes on one would be. */
static void a_node_takes_its_part_of_the_machine(void **state)
{
    (void)state;
    assert_int_equal(memory_usual(0), 448 * MIB);
    assert_int_equal(memory_usual(1024 * MIB), 448 * MIB);
    assert_int_equal(memory_usual(32768 * MIB), 4096 * MIB);
    assert_int_equal(memory_usual(UINT64_MAX), 16384 * MIB);
}

/* Would break: more memory than the operator allows, or none for a part. */
static void all_parts_together_are_what_it_may_take(void **state)
{
    (void)state;
    for (uint64_t mib = MEMORY_MIB_MIN; mib < 2000000; mib += mib / 3) {
        struct memory_share s = memory_share_of(mib * MIB);
        assert_int_equal(2 * s.tables + s.blocks + s.rows, mib * MIB);
        assert_in_range(s.tables, 16 * MIB, 128 * MIB);
        assert_true(s.rows >= 10 * MIB && s.blocks >= 20 * MIB);
    }
}

/* Would break: no room for the files' indexes on a small node; a large one
 * reads from blocks what it could read ten times as fast. */
static void blocks_come_first_only_while_there_is_little(void **state)
{
    struct memory_share s = memory_share_of(384 * MIB);

    (void)state;
    assert_int_equal(s.blocks, 128 * MIB);
    assert_int_equal(s.rows, 64 * MIB);
    s = memory_share_of(1024 * MIB);
    assert_int_equal(s.blocks, 256 * MIB);
    assert_int_equal(s.rows, 512 * MIB);
    s = memory_share_of(4352 * MIB);
    assert_int_equal(s.blocks, 1024 * MIB);
    assert_int_equal(s.rows, 3072 * MIB);
}

static void a_transaction_takes_a_part_within_bounds(void **state)
{
    (void)state;
    assert_int_equal(memory_for_transaction(0, 256 * MIB), 16 * MIB);
    assert_int_equal(memory_for_transaction(0, 4096 * MIB), 128 * MIB);
    assert_int_equal(memory_for_transaction(256 * MIB, 4096 * MIB), 32 * MIB);
    assert_int_equal(memory_for_transaction(8192 * MIB, 0), 192 * MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_takes_its_part_of_the_machine),
        cmocka_unit_test(all_parts_together_are_what_it_may_take),
        cmocka_unit_test(blocks_come_first_only_while_there_is_little),
        cmocka_unit_test(a_transaction_takes_a_part_within_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
