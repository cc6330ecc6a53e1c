/* test_watch_index.c - ranges around a key, against looking at all of them. */
#include "tests/unit/node/core/core_test.h"

#include <stdio.h>

#include "node/core/watch/watch_index.h"
#include "proto/base/rng.h"

enum { RANGES = 300 };

struct one {
    struct watch_range range;
    char begin[8], end[8];
    bool in;
    unsigned found;
};

static struct one v[RANGES];

static void on_found(void *arg, struct watch_range *r)
{
    (*(unsigned *)arg)++;
    CONTAINER_OF(r, struct one, range)->found++;
}

static void letters(struct rng *rng, char *to, size_t max)
{
    size_t n = (size_t)rng_below(rng, max + 1);

    for (size_t i = 0; i < n; i++)
        to[i] = (char)('a' + rng_below(rng, 3));
    to[n] = 0;
}

static void make(struct rng *rng, struct one *x)
{
    letters(rng, x->begin, 4);
    letters(rng, x->end, 4);
    x->range = (struct watch_range){
        .keyspace = (uint32_t)rng_below(rng, 3),
        .begin = slice_str(x->begin),
        .end = slice_str(x->end),
        .no_end = !rng_below(rng, 8),
    };
}

/* Nested, equal, empty and endless ranges, coming and going. */
TEST(it_finds_what_looking_at_all_finds)
{
    struct watch_index x = {0};
    struct rng rng;

    rng_init(&rng, 4);
    for (unsigned round = 0; round < 20000; round++) {
        struct one *o = &v[rng_below(&rng, RANGES)];
        uint32_t keyspace = (uint32_t)rng_below(&rng, 3);
        unsigned found = 0, want = 0;
        char key[8];
        if (o->in) {
            watch_index_remove(&x, &o->range);
        } else {
            make(&rng, o);
            watch_index_add(&x, &o->range);
        }
        o->in = !o->in;
        letters(&rng, key, 5);
        for (unsigned i = 0; i < RANGES; i++)
            v[i].found = 0;
        watch_index_find(&x, keyspace, slice_str(key), on_found, &found);
        for (unsigned i = 0; i < RANGES; i++) {
            bool has = v[i].in && watch_range_has(&v[i].range, keyspace,
                                                  slice_str(key));
            assert_int_equal(v[i].found, has);
            want += has;
        }
        assert_int_equal(found, want);
    }
}

/* Would break: whoever begins or ends a watch beside thousands of others would
 * make the next write look at all of them. */
static unsigned depth(const struct watch_range *r)
{
    unsigned left = r ? depth(r->left) : 0, right = r ? depth(r->right) : 0;

    return r ? 1 + MAX_OF(left, right) : 0;
}

TEST(the_tree_stays_flat_in_any_order_of_coming)
{
    enum { MANY = 20000 };
    struct one *all = xcalloc(MANY, sizeof *all);
    struct watch_index x = {0};

    for (unsigned i = 0; i < MANY; i++) { /* sorted, the worst for a tree */
        snprintf(all[i].begin, sizeof all[i].begin, "%06u", i);
        all[i].range.begin = slice_str(all[i].begin);
        all[i].range.no_end = i % 2;
        all[i].range.end = all[i].range.begin;
        watch_index_add(&x, &all[i].range);
    }
    assert_true(depth(x.root) < 50);
    for (unsigned i = 0; i < MANY; i += 1 + i % 3)
        watch_index_remove(&x, &all[i].range);
    assert_true(depth(x.root) < 50);
    free(all);
}

TEST(an_empty_one_finds_nothing)
{
    struct watch_index x = {0};
    unsigned found = 0;

    watch_index_find(&x, 0, slice_str("k"), on_found, &found);
    assert_int_equal(found, 0);
}
