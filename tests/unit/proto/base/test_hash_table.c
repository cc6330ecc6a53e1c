/* test_hash_table.c - the intrusive hash table. */
#include "tests/unit/test.h"

#include "proto/base/hash_table.h"
#include "proto/base/macros.h"

enum { ITEMS = 3000, HASHES = 1000 };

static struct hash_table_item items[ITEMS];

/* Forces collisions: many items share a bucket, and three share each hash. */
static uint64_t hash_of(unsigned i)
{
    return (uint64_t)(i % HASHES) << 5;
}

static unsigned found(const struct hash_table *h, uint64_t hash)
{
    unsigned n = 0;

    for (struct hash_table_item *x = hash_table_first(h, hash); x;
         x = hash_table_next(x)) {
        assert_int_equal(hash_of((unsigned)(x - items)), hash);
        n++;
    }
    return n;
}

/* Breaks if resizing loses an item, or an emptied table keeps its memory. */
TEST(all_are_found_while_it_grows_and_shrinks)
{
    struct hash_table h = {0};

    assert_int_equal(found(&h, 0), 0);
    for (unsigned i = 0; i < ITEMS; i++) {
        hash_table_add(&h, &items[i], hash_of(i));
        assert_int_equal(found(&h, hash_of(i)), i / HASHES + 1);
    }
    assert_in_range(h.n_buckets, ITEMS, 2 * ITEMS);
    assert_int_equal(found(&h, 1), 0);
    for (unsigned i = 0; i < ITEMS; i++) {
        assert_int_equal(found(&h, hash_of(i)), 3 - i / HASHES);
        hash_table_remove(&h, &items[i]);
        assert_in_range(h.n_buckets, 0, 8 * h.count + 16);
    }
    assert_null(h.buckets);
}
