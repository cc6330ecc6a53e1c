/* test_table_memory.c - the memtable's arena allocator. */
#include "tests/unit/test.h"

#include "node/store/memory/table_memory.h"

/* Breaks if a tree node straddles two cache lines, or allocations overlap. */
TEST(pieces_are_aligned_and_apart)
{
    static const size_t aligns[] = {1, 4, 8, 64};
    struct table_memory m = {0};
    uint64_t sum = 0;
    uint8_t *first[4];

    for (unsigned i = 0; i < 40000; i++) {
        size_t align = aligns[i % 4];
        size_t size = i % 1000 == 7 ? 400000 : 1 + i * 31 % 300;
        uint8_t *p = table_memory_take(&m, size, align);
        assert_int_equal((uintptr_t)p % align, 0);
        memset(p, (int)(i % 4 + 1), size);
        if (i < 4)
            first[i] = p;
        sum += size;
    }
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(first[i][0], i + 1);
    assert_int_equal(m.bytes, sum);
    table_memory_release(&m);
    assert_int_equal(m.bytes, 0);
}

/* Breaks if a shared blob is freed before the table or leaks, or is counted
 * twice so that the table is flushed half empty. */
TEST(memory_of_others_stays_and_counts_once)
{
    struct blob *a = blob_new(1000), *b = blob_new(500);
    struct table_memory m = {0};
    uint64_t own;

    table_memory_hold(&m, a, 300);
    own = m.bytes - 300;
    table_memory_hold(&m, b, 500);
    own += m.bytes - own - 800; /* bookkeeping overhead */
    table_memory_hold(&m, a, 600);
    assert_int_equal(m.bytes - own, 1400);
    table_memory_hold(&m, a, 1000);
    table_memory_hold(&m, b, 500);
    assert_int_equal(m.bytes - own, 1500);
    assert_int_equal(atomic_load(&a->refs), 2);
    assert_int_equal(atomic_load(&b->refs), 2);
    table_memory_release(&m);
    assert_int_equal(atomic_load(&a->refs), 1);
    blob_unref(a);
    blob_unref(b);
}
