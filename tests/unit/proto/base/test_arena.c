/* test_arena.c - bump allocation. */
#include <string.h>

#include "tests/unit/test.h"

#include "proto/base/arena.h"

/* Broken: each small message would cost a malloc. */
TEST(small_things_come_from_the_callers_block)
{
    uint8_t first[256];
    struct arena a;
    uint8_t *p;

    arena_init(&a, first, sizeof first, 1000);
    p = arena_alloc(&a, 100);
    assert_true(p >= first && p + 100 <= first + sizeof first);
    assert_null(a.blocks);
    arena_release(&a);
}

/* Broken: two objects would share memory, or be misaligned. */
TEST(allocations_are_aligned_and_do_not_overlap)
{
    uint8_t first[100];
    uint8_t *p[200];
    struct arena a;

    arena_init(&a, first + 1, sizeof first - 1, 1 << 20);
    for (unsigned i = 0; i < 200; i++) {
        p[i] = arena_alloc(&a, i);
        assert_int_equal((uintptr_t)p[i] % 16, 0);
        memset(p[i], (int)i, i);
    }
    for (unsigned i = 0; i < 200; i++)
        for (unsigned k = 0; k < i; k++)
            assert_int_equal(p[i][k], (uint8_t)i);
    arena_release(&a);
}

/* Broken: a peer's message could make us allocate without end. */
TEST(nothing_is_given_beyond_the_limit)
{
    struct arena a;

    arena_init(&a, NULL, 0, 100);
    assert_non_null(arena_alloc(&a, 60));
    assert_null(arena_alloc(&a, 41));
    assert_null(arena_alloc(&a, SIZE_MAX));
    assert_non_null(arena_alloc(&a, 40));
    assert_null(arena_alloc(&a, 1));
    arena_release(&a);
    arena_init(&a, NULL, 0, SIZE_MAX);
    assert_null(arena_alloc(&a, SIZE_MAX - 3));
    arena_release(&a);
}

/* Broken: an empty list would look like running out of memory. */
TEST(nothing_at_all_is_still_something)
{
    struct arena a;

    arena_init(&a, NULL, 0, 100);
    assert_non_null(arena_alloc(&a, 0));
    arena_release(&a);
}

/* Would break: releasing a spilled arena reads every page from the disk. */
TEST(a_large_arena_uses_large_blocks)
{
    enum { PAGE = 4096, PAGES = 4096 };
    unsigned adjacent = 0;
    uint8_t *last = NULL;
    struct arena a;

    arena_init(&a, NULL, 0, SIZE_MAX);
    for (unsigned i = 0; i < PAGES; i++) {
        uint8_t *page = arena_alloc(&a, PAGE);
        page[0] = page[PAGE - 1] = 1;
        adjacent += last && page == last + PAGE;
        last = page;
    }
    assert_true(adjacent > PAGES / 2);
    arena_release(&a);
}
