/* test_memory_share.c - the parts of a node's memory. */
#include "tests/unit/test.h"

#include "node/shell/resources/memory/memory_share.h"

#define MIB (UINT64_C(1) << 20)

/* Breaks if the default causes an OOM kill on a small machine, or with several
 * nodes on one machine. */
TEST(a_node_takes_its_part_of_the_machine)
{
    assert_int_equal(memory_default(0), 448 * MIB);
    assert_int_equal(memory_default(1024 * MIB), 448 * MIB);
    assert_int_equal(memory_default(32768 * MIB), 4096 * MIB);
    assert_int_equal(memory_default(UINT64_MAX), 16384 * MIB);
}

/* Breaks if the shares exceed the configured memory, or one share is too
 * small. */
TEST(all_parts_together_are_what_it_may_take)
{
    for (uint64_t mib = MEMORY_MIB_MIN; mib < 2000000; mib += mib / 3) {
        struct memory_share s = memory_share_of(mib * MIB);
        assert_int_equal(2 * s.tables + s.blocks + s.rows, mib * MIB);
        assert_in_range(s.tables, mib * MIB / 16, mib * MIB / 4);
        assert_true(s.rows >= 10 * MIB && s.blocks >= 20 * MIB);
    }
}

/* Breaks if a small node has no room for SST indexes, or a large node favours
 * the block cache over the ten times faster row cache. */
TEST(blocks_come_first_only_while_there_is_little)
{
    struct memory_share s = memory_share_of(384 * MIB);

    assert_int_equal(s.blocks, 128 * MIB);
    assert_int_equal(s.rows, 64 * MIB);
    s = memory_share_of(1024 * MIB);
    assert_int_equal(s.blocks, 256 * MIB);
    assert_int_equal(s.rows, 512 * MIB);
    s = memory_share_of(4096 * MIB);
    assert_int_equal(s.blocks, 896 * MIB);
    assert_int_equal(s.rows, 2688 * MIB);
}

TEST(a_transaction_takes_a_part_within_bounds)
{
    assert_int_equal(memory_for_transaction(0, 256 * MIB), 16 * MIB);
    assert_int_equal(memory_for_transaction(0, 4096 * MIB), 128 * MIB);
    assert_int_equal(memory_for_transaction(256 * MIB, 4096 * MIB), 32 * MIB);
    assert_int_equal(memory_for_transaction(8192 * MIB, 0), 192 * MIB);
}

static struct memory_plan plan(uint64_t limit_mib, uint64_t store_mib,
                               unsigned loops)
{
    return memory_plan_of(&(struct memory_inputs){.machine = 65536 * MIB,
                                                  .limit = limit_mib * MIB,
                                                  .store = store_mib * MIB,
                                                  .loops = loops});
}

static uint64_t store_mib(struct memory_plan p)
{
    return (2 * p.store.tables + p.store.blocks + p.store.rows) / MIB;
}

TEST(a_limit_above_the_machine_is_none)
{
    struct memory_plan p = plan(100000, 0, 1);

    assert_false(p.limited);
    assert_int_equal(p.limit, 65536 * MIB);
    assert_int_equal(p.spare, UINT64_MAX);
    assert_int_equal(store_mib(p), 8192);
}

TEST(every_limit_from_the_minimum_on_fits)
{
    for (unsigned loops = 1; loops <= 16; loops++) {
        uint64_t least = 256 + 64 * (loops - 1);
        assert_int_equal(plan(least - 1, 0, loops).needed, least * MIB);
        assert_int_equal(plan(0, 0, loops).spare, 0);
        for (uint64_t mib = least; mib < 65536; mib += mib / 7) {
            struct memory_plan p = plan(mib, 0, loops);
            assert_int_equal(p.needed + p.spare, mib * MIB);
            assert_in_range(store_mib(p), 64, 8192);
        }
    }
    assert_int_equal(store_mib(plan(1024, 0, 1)), 256);
}

TEST(an_explicit_size_wins_and_buffers_get_the_rest)
{
    assert_int_equal(store_mib(plan(256, 4096, 1)), 4096);
    assert_int_equal(plan(256, 4096, 1).spare, 0);
    assert_int_equal(plan(1024, 800, 1).spare, 32 * MIB);
}

TEST(scripts_lose_threads_before_memory)
{
    struct script_memory m = memory_for_scripts(896 * MIB);

    assert_true(m.threads == 4 && m.lua == 64 * MIB && m.scratch == 128 * MIB);
    m = memory_for_scripts(447 * MIB);
    assert_true(m.threads == 1 && m.lua == 64 * MIB && m.scratch == 128 * MIB);
    m = memory_for_scripts(88 * MIB);
    assert_true(m.threads == 1 && m.lua == 28 * MIB && m.scratch == 28 * MIB);
}

TEST(freed_memory_is_returned_only_near_the_limit)
{
    assert_true(memory_is_tight(256 * MIB, 0, false));
    assert_false(memory_is_tight(1024 * MIB, 700 * MIB, false));
    assert_true(memory_is_tight(1024 * MIB, 710 * MIB, false));
    assert_true(memory_is_tight(1024 * MIB, 700 * MIB, true));
    assert_false(memory_is_tight(1024 * MIB, 600 * MIB, true));
}

TEST(the_largest_values_are_rejected_first)
{
    assert_true(memory_has_room(256 * MIB, 160 * MIB, 16 * MIB));
    assert_false(memory_has_room(256 * MIB, 161 * MIB, 16 * MIB));
    assert_true(memory_has_room(256 * MIB, 220 * MIB, MIB));
    assert_false(memory_has_room(256 * MIB, 300 * MIB, MIB));
}

TEST(background_work_gets_only_spare_memory)
{
    const uint64_t most = memory_for_background(UINT64_MAX);
    const uint64_t resident = (2048 - 320) * MIB;

    assert_int_equal(memory_for_background(0), 0);
    assert_int_equal(memory_for_background(192 * MIB), 128 * MIB);
    /* Large values are admitted unchecked until memory is tight. Just before
     * that point, one must still fit even if background work uses its
     * maximum. */
    assert_false(memory_is_tight(2048 * MIB, resident, false));
    assert_true(memory_has_room(2048 * MIB - most, resident, 16 * MIB));
}

TEST(large_commands_leave_room_for_the_spill_file)
{
    assert_int_equal(memory_for_commands(128 * MIB, 0), 0);
    assert_int_equal(memory_for_commands(256 * MIB, 40 * MIB), 24 * MIB);
    assert_int_equal(memory_for_commands(512 * MIB, 100 * MIB), 156 * MIB);
    assert_int_equal(memory_for_commands(256 * MIB, 300 * MIB), 0);
    assert_int_equal(memory_for_commands(1024 * MIB, 0), 704 * MIB);
    assert_int_equal(memory_for_commands(8192 * MIB, 0), 7168 * MIB);
}

TEST(the_value_limit_follows_the_memory)
{
    const uint64_t mib = 1 << 20;

    assert_int_equal(memory_value_steps(256 * mib, 36 * mib), 0);
    assert_int_equal(memory_value_steps(1024 * mib, 256 * mib), 1);
    assert_int_equal(memory_value_steps(4096 * mib, 64 * mib), 2);
    assert_int_equal(memory_value_steps(65536 * mib, 256 * mib), 7);
}
