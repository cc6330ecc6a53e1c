/* test_bloom.c - the layers of a Bloom filter, and its header. */
#include "tests/unit/test.h"

#include "proto/base/crc.h"
#include "proto/rdb/bloom.h"

static struct bloom three_layers(void)
{
    struct bloom b = {0};

    assert_null(bloom_init(&b, 0.01, 100, 2, true));
    assert_null(bloom_grow(&b));
    assert_null(bloom_grow(&b));
    return b;
}

/* The numbers are from an RDB file of Redis 8.8. */
TEST(layers_are_those_of_redis)
{
    static const uint64_t rows[][3] = {{1152, 8, 0x40260e35b22f86e9},
                                       {2496, 9, 0x4028f0de9ed4f74a},
                                       {5568, 10, 0x402bd3878b7a67aa}};
    struct bloom b = three_layers();

    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(b.layers[i].capacity, 100 << i);
        assert_int_equal(b.layers[i].bits, rows[i][0]);
        assert_int_equal(b.layers[i].hashes, rows[i][1]);
        assert_int_equal(get_u64(&b.layers[i].bits_per_item), rows[i][2]);
    }
}

/* A changed checksum means that replicas would diverge. */
TEST(every_error_rate_gives_the_same_bits)
{
    struct buf all = {0};
    double error = 0.99;
    struct bloom b;

    while (!bloom_init(&b, error, 1000003, 2, true)) {
        assert_null(bloom_check(&b));
        bloom_encode(&b, &all);
        error *= 0.93;
    }
    assert_true(error < 1e-307);
    assert_int_equal(crc32c(0, all.data, all.size), 0xaefdbbce);
    buf_release(&all);
}

#define assert_refused(change)                                                 \
    (b = three_layers(), (change), assert_non_null(bloom_check(&b)))

/* Breaks if a header can cause a division by zero, an overflow or a stall. */
TEST(impossible_descriptions_are_refused)
{
    struct bloom b;

    assert_refused(b.n_layers = 0);
    assert_refused(b.n_layers = BLOOM_LAYERS_MAX + 1);
    assert_refused(b.options = 1);
    assert_refused(b.expansion = UINT64_MAX);
    assert_refused(b.items = 1);
    assert_refused(b.items = b.layers[0].items = 101);
    assert_refused(b.layers[1].bits = 0);
    assert_refused(b.layers[1].bits++);
    assert_refused(b.layers[1].bytes = BLOOM_BYTES_MAX);
    assert_refused(b.layers[1].bytes = UINT64_MAX);
    assert_refused(b.layers[1].hashes = 0);
    assert_refused(b.layers[1].hashes = BLOOM_HASHES_MAX + 1);
    assert_refused(b.layers[1].capacity = 0);
    assert_refused(b.layers[1].capacity = INT64_MAX);
    assert_refused(b.layers[1].exponent = 9);
    assert_refused(b.layers[2].error = 1);
    assert_refused(b.layers[2].error = __builtin_nan(""));
}

/* Breaks if a filter that was accepted becomes unreadable when it grows. */
TEST(any_accepted_header_stays_valid)
{
    struct bloom b = three_layers();
    struct buf h = {0};

    bloom_encode(&b, &h);
    for (size_t i = 0; i < h.size; i++) {
        assert_non_null(bloom_decode(slice_of(h.data, i), &b));
        for (unsigned n = 0; n < 256; n++, h.data[i]++)
            if (!bloom_decode(buf_slice(&h), &b) && !bloom_grow(&b))
                assert_null(bloom_check(&b));
    }
    assert_null(bloom_decode(buf_slice(&h), &b));
    buf_release(&h);
}

TEST(a_chunk_lies_within_one_layer)
{
    static const int64_t outside[] = {INT64_MIN, 0, 8, 146, 1154, INT64_MAX};
    struct bloom b = three_layers();
    uint64_t offset;

    assert_true(bloom_chunk_offset(&b, bloom_iterator(144, 312), 312, &offset));
    assert_int_equal(offset, 144);
    assert_true(bloom_chunk_offset(&b, 1153, 8, &offset));
    for (size_t i = 0; i < ARRAY_LEN(outside); i++)
        assert_false(bloom_chunk_offset(&b, outside[i], 8, &offset));
}
