/* test_spill.c - which allocations spill, with a host that only counts. */
#include "node/machine/host/spill.h"

#include <stdlib.h>

#include "proto/base/bytes.h"
#include "tests/unit/test.h"

#define MIB ((size_t)1 << 20)

static size_t room, spilled, measurements, attempts;
static bool is_full;

static size_t measure(void)
{
    measurements++;
    return room;
}

static void *allocate(void *old, size_t size)
{
    attempts++;
    if (is_full)
        return NULL;
    spilled += size;
    return old ? realloc(old, size) : memset(malloc(size), 0xaa, size);
}

static void start(size_t room_mib)
{
    room = room_mib * MIB;
    spilled = measurements = attempts = 0;
    is_full = false;
    spill_start((struct spill_host){measure, allocate});
}

/* Allocates `n` blocks as work of `s`, and returns the bytes that spilled. */
static size_t take(struct spill *s, size_t n, size_t size)
{
    const size_t before = spilled;

    spill_enter(s);
    while (n--)
        free(xmalloc(size));
    spill_leave(s);
    return spilled - before;
}

TEST(ordinary_commands_and_other_work_measure_nothing)
{
    struct spill s = {0};

    start(0);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(take(&s, 1000, 1024), 0);
        spill_end(&s);
    }
    free(xmalloc(16 * MIB));
    assert_int_equal(measurements + attempts, 0);
}

TEST(small_blocks_spill_while_there_is_no_room)
{
    struct spill s = {0};

    start(100);
    assert_int_equal(take(&s, 8192, 1024), 0);
    assert_int_equal(measurements, 4);
    room = 0;
    take(&s, 2048, 1024);
    assert_int_equal(take(&s, 4096, 1024), 4 * MIB);
    room = 100 * MIB;
    take(&s, 2048, 1024);
    assert_int_equal(take(&s, 4096, 1024), 0);
    spill_end(&s);
}

/* Would break: groups that apply at once all count on the same free memory. */
TEST(concurrent_work_shares_the_room)
{
    struct spill first = {0}, second = {0};

    start(30);
    assert_int_equal(take(&first, 1, 20 * MIB), 0);
    assert_int_equal(take(&second, 1, 20 * MIB), 20 * MIB);
    assert_int_equal(take(&second, 10, 1024), 0);
    assert_int_equal(take(&second, 1, 5 * MIB), 0);
    spill_end(&first);
    assert_int_equal(take(&second, 1, 20 * MIB), 0);
    spill_end(&second);
}

TEST(nested_work_returns_to_the_outer_one)
{
    struct spill outer = {0}, inner = {0};

    start(0);
    spill_enter(&outer);
    free(xmalloc(2 * MIB));
    assert_int_equal(take(&inner, 1, 8), 8);
    spill_end(&inner);
    free(xmalloc(8));
    spill_end(&outer);
    free(xmalloc(8));
    assert_int_equal(spilled, 2 * MIB + 16);
}

/* Would break: a transaction of many small calls never spills. */
TEST(nested_work_adds_up)
{
    struct spill outer = {0}, inner = {0};

    start(0);
    spill_enter(&outer);
    for (int i = 0; i < 10; i++) {
        take(&inner, 1, MIB);
        spill_end(&inner);
    }
    spill_end(&outer);
    assert_int_equal(spilled, 9 * MIB);
}

TEST(spilled_blocks_are_zeroed_and_resized)
{
    struct spill s = {0};
    uint8_t *block;

    start(0);
    spill_enter(&s);
    block = xcalloc(2, MIB);
    assert_int_equal(block[0] | block[2 * MIB - 1], 0);
    block[0] = 7;
    block = xrealloc(block, 3 * MIB);
    spill_end(&s);
    assert_int_equal(block[0], 7);
    assert_int_equal(spilled, 5 * MIB);
    free(block);
}

TEST(a_full_disk_leaves_the_heap_and_is_rarely_asked)
{
    struct spill s = {0};

    start(0);
    is_full = true;
    assert_int_equal(take(&s, 8192, 1024), 0);
    assert_int_equal(attempts, 4);
    spill_end(&s);
}
