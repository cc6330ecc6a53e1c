/* test_merge_sort.c - order and stability, for each small length. */
#include "node/machine/calls/merge_sort.h"

#include "tests/unit/test.h"

struct item {
    uint8_t key, place, check;
};

static int by_key(const void *a, const void *b)
{
    return ((const struct item *)a)->key - ((const struct item *)b)->key;
}

TEST(equal_items_keep_their_order)
{
    struct item v[200];

    merge_sort(NULL, 0, sizeof *v, by_key);
    for (unsigned n = 1; n <= 200; n++) {
        for (unsigned i = 0; i < n; i++) {
            const uint8_t key = (uint8_t)((i * i * 31 + n) % 23);
            v[i] = (struct item){key, (uint8_t)i, (uint8_t)(key ^ i)};
        }
        merge_sort(v, n, sizeof *v, by_key);
        for (unsigned i = 0; i < n; i++) {
            assert_int_equal(v[i].key ^ v[i].place, v[i].check);
            assert_true(!i || v[i - 1].key * 256 + v[i - 1].place <
                                  v[i].key * 256 + v[i].place);
        }
    }
}
