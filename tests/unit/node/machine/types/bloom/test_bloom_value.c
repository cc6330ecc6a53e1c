/* test_bloom_value.c - the stored form of a Bloom filter, and its costs. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "node/machine/types/bloom/bloom_value.h"
#include "proto/base/crc.h"
#include "tests/unit/node/machine/calls/mock_host.h"

static uint32_t checksum(struct mock_host *s)
{
    uint32_t sum = 0;

    mock_check(s);
    for (size_t i = 0; i < s->n; i++)
        if (s->all[i]->now.data)
            sum += crc32c(s->all[i]->page, s->all[i]->now.data,
                          s->all[i]->now.size);
    return sum;
}

/* A changed checksum means that replicas would diverge. */
TEST(stored_bytes_do_not_depend_on_the_cache)
{
    for (unsigned uncached = 0; uncached <= 100; uncached += 50) {
        struct mock_host *s = mock_new();

        s->uncached = uncached;
        mock_reply(s, "bf.insert small error 0.003 items a \xff");
        mock_reply(s, "bf.reserve k 0.02 30 expansion 29");
        mock_fill(s, "bf.madd k", "item#", 0, 1500);
        mock_reply(s, "bf.reserve sparse 0.01 1000000");
        mock_fill(s, "bf.madd sparse", "item#", 0, 200);
        assert_int_equal(checksum(s), 0xfc1bb23c);
        mock_free(s);
    }
}

MOCK_TEST(the_cost_follows_the_items_not_the_capacity)
{
    struct mock_host *s = *state;

    mock_reply(s, "bf.reserve k 0.01 100000000");
    assert_true(mock_shape(s, "k").head.bytes < 100);
    mock_reply(s, "bf.add k a");
    assert_int_equal(mock_shape(s, "k").head.bytes / BLOOM_BLOCK_BYTES, 8);
    mock_fill(s, "bf.madd k", "#", 0, 500);
    s->uncached = 100;
    mock_fill(s, "bf.madd k", "#", 400, 900);
    assert_in_range(s->rounds, 2, 6);
    mock_fill(s, "bf.mexists k", "#", 0, 500);
    assert_in_range(s->rounds, 2, 6);
    mock_reply(s, "bf.reserve dense 0.01 50000");
    mock_fill(s, "bf.madd dense", "#", 0, 500);
    assert_string_equal(mock_reply(s, "bf.add dense a"), "#1");
    assert_in_range(s->written, 1, 8);
    mock_check(s);
}

/* Compares a dump with the model. No range may be mostly absent blocks. */
static void check_dump(struct bloom_value *v, const uint8_t *model)
{
    uint8_t *copy = xcalloc(v->size, 1);
    uint64_t at = 0, dumped = 0;

    for (size_t n; (n = bloom_value_next(v, &at)); at += n, dumped += n) {
        assert_true(n <= 1 << 20 && at + n <= bloom_layer_end(&v->b, at));
        bloom_value_read(v, at, n, copy + at);
    }
    assert_true(!memcmp(copy, model, v->size));
    assert_true(dumped <= (collection_count(v->k) - 1) * 9 * BLOOM_BLOCK_BYTES);
    free(copy);
}

static void write_ranges(struct call *c, void *arg UNUSED)
{
    struct bloom_value v;
    struct rng r = {1};
    uint8_t *model;
    struct bloom b;

    assert_null(bloom_init(&b, 0.01, 500000, 2, true));
    assert_null(bloom_grow(&b));
    assert_true(bloom_value_create(c, slice_str("k"), &b, &v));
    model = xcalloc(v.size, 1);
    for (unsigned i = 0; i <= 2048; i++) {
        size_t size = rng_below(&r, 5000), at = rng_below(&r, v.size - size);

        memset(model + at, i % 3 ? (int)(i % 256) : 0, size);
        bloom_value_write(&v, at, slice_of(model + at, size));
        if (!(i & (i - 1)))
            check_dump(&v, model);
    }
    bloom_value_write(&v, 0, slice_of(memset(model, 0, v.size), v.size));
    assert_int_equal(collection_count(v.k), 1);
    collection_end(v.k, KEY_EVENT_NONE);
    free(model);
}

MOCK_TEST(ranges_behave_like_an_array)
{
    assert_int_equal(mock_do(*state, write_ranges, NULL), STATUS_OK);
    mock_check(*state);
}

/* Breaks, under the sanitizers, if a stored size or number is trusted. */
MOCK_TEST(damage_is_harmless_or_reported)
{
    static const char *const lines[] = {
        "bf.madd k 1 a b", "bf.mexists k 1 a", "bf.info k", "bf.scandump k 1",
        "bf.scandump k 3000", "bf.loadchunk k 1035 abcd"};
    struct mock_host *s = *state;
    unsigned reported = 0;

    mock_reply(s, "bf.reserve k 0.01 4000");
    mock_fill(s, "bf.madd k", "#", 0, 9);
    s->damaged = s->rolls_back = true;
    for (size_t i = 0, n = s->n; i < n; i++) {
        struct mock_value *v = &s->all[i]->now;

        for (size_t bit = 0; bit < MIN_OF(v->size, (size_t)200) * 8; bit++) {
            v->data[bit / 8] ^= 1 << bit % 8;
            for (size_t j = 0; j < ARRAY_LEN(lines); j++)
                reported += !strcmp(mock_reply(s, "%s", lines[j]), "!CORRUPT");
            v->data[bit / 8] ^= 1 << bit % 8;
        }
    }
    assert_in_range(reported, 3000, UINT32_MAX);
}
