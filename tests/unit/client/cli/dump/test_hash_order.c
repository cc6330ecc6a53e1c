/* test_hash_order.c - elements come back once each, grouped by hash. */
#include <stdlib.h>
#include <unistd.h>

#include "tests/unit/test.h"

#include <xxhash.h>

#include "client/cli/dump/hash_order.h"

enum { NAMES = 50, ELEMENTS = 5000, SIZE = 500, SEED = 7 };

struct seen {
    uint64_t bucket;
    uint32_t times[NAMES];
};

/* An element is: u32 name, u32 number of earlier elements with that name,
 * padding. */
static bool visit(void *arg, struct slice elements)
{
    struct seen *seen = arg;

    assert_int_equal(elements.size % SIZE, 0);
    for (size_t at = 0; at < elements.size; at += SIZE) {
        const uint8_t *e = elements.data + at;
        uint64_t bucket =
            XXH3_64bits_withSeed(e, 4, SEED) >> (64 - HASH_ORDER_BITS);

        assert_true(bucket >= seen->bucket);
        seen->bucket = bucket;
        assert_int_equal(get_u32(e + 4), seen->times[get_u32(e)]++);
    }
    return true;
}

static bool add(struct hash_order *o, uint32_t i)
{
    uint8_t e[SIZE] = {0};

    put_u32(e, i % NAMES);
    put_u32(e + 4, i / NAMES);
    return hash_order_add(o, slice_of(e, 4), slice_of(e, SIZE));
}

/* Reorders all elements with a temporary file of at most `room` bytes, and
 * checks that none is lost. Returns how often the file was drained. */
static unsigned reorder(uint64_t room)
{
    struct hash_order o = {0};
    struct seen seen = {0};
    unsigned drains = 0;

    hash_order_start(&o, SEED);
    o.file_bytes_max = MIN_OF(o.file_bytes_max, room);
    for (uint32_t i = 0; i < ELEMENTS; i++) {
        if (add(&o, i) && i + 1 < ELEMENTS)
            continue;
        seen.bucket = 0;
        assert_true(hash_order_drain(&o, visit, &seen));
        drains++;
    }
    for (unsigned i = 0; i < NAMES; i++)
        assert_int_equal(seen.times[i], ELEMENTS / NAMES);
    hash_order_release(&o);
    return drains;
}

TEST(a_file_that_lost_data_fails_the_drain)
{
    struct hash_order o = {0};

    hash_order_start(&o, SEED);
    for (uint32_t i = 0; i < ELEMENTS; i++)
        assert_true(add(&o, i));
    assert_int_equal(ftruncate(o.fd, 1000), 0);
    assert_false(hash_order_drain(&o, visit, &(struct seen){0}));
    hash_order_release(&o);
}

TEST(nothing_is_lost_with_or_without_room)
{
    assert_int_equal(reorder(UINT64_MAX), 1);
    assert_true(reorder(100000) > 1);
    assert_true(reorder(0) > 1);
}
