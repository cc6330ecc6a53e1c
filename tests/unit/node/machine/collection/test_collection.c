/* test_collection.c - collections of every type against a plain array. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/machine/collection/collection.h"
#include "tests/unit/node/machine/calls/mock_host.h"

static const struct slice key = {(const uint8_t *)"k", 1};

/* ---- the model ---- */

/* An element of the model. text_of() turns the numbers into strings. */
struct item {
    uint32_t name, value;
    double score;
};

enum { ITEMS_MAX = 40000, TEXT_MAX = 6000 };

struct history {
    enum layout_type type;
    uint32_t names;   /* number of distinct names */
    uint32_t longest; /* size limit for most names and values */
    bool huge;        /* a few elements need their own pages */
    uint32_t steps;   /* operations in the next call */
    unsigned adds;    /* percentage of changes that add */
    uint64_t seed;    /* random seed of the next call */
    uint32_t n, n_before;
    /* In the collection's order; hashes and sets by name. */
    struct item items[ITEMS_MAX], before[ITEMS_MAX];
};

/* Returns a string that sorts by `number`; 0 gives the empty string. Long
 * sorted set members share a prefix, which makes the keys of inner pages
 * long. */
static struct slice text_of(const struct history *h, uint32_t number,
                            uint8_t *room)
{
    struct rng r = {number};
    size_t size = h->huge && !rng_below(&r, 16) ? 1000 + rng_below(&r, 3090)
                                                : rng_below(&r, h->longest);
    size_t same = h->type == LAYOUT_TYPE_ZSET ? h->longest / 2 : 0;

    size = MAX_OF(size, same) + 4;
    memset(room, 'x', size);
    put_be32(room + same, number);
    return slice_of(room, number ? size : 0);
}

struct texts {
    uint8_t name[TEXT_MAX], value[TEXT_MAX];
};

static struct element element_of(const struct history *h, struct item i,
                                 struct texts *t)
{
    return (struct element){text_of(h, i.name, t->name),
                            text_of(h, i.value, t->value), i.score};
}

static uint32_t name_of(const struct history *h, const struct element *e)
{
    size_t same = h->type == LAYOUT_TYPE_ZSET ? h->longest / 2 : 0;

    return e->name.size ? get_be32(e->name.data + same) : 0;
}

static bool has_places(const struct history *h)
{
    return h->type != LAYOUT_TYPE_HASH && h->type != LAYOUT_TYPE_SET;
}

/* Returns the index of the first item that is not less than `i`. */
static uint32_t model_place(const struct history *h, struct item i)
{
    uint32_t low = 0, high = h->n;

    while (low < high) {
        const struct item *m = &h->items[(low + high) / 2];
        if (m->score < i.score || (m->score == i.score && m->name < i.name))
            low = (low + high) / 2 + 1;
        else
            high = (low + high) / 2;
    }
    return low;
}

/* Returns the index of `name`, or h->n if it is absent. */
static uint32_t model_find(const struct history *h, uint32_t name)
{
    uint32_t at = h->type == LAYOUT_TYPE_ZSET
                      ? 0
                      : model_place(h, (struct item){.name = name});

    while (h->type == LAYOUT_TYPE_ZSET && at < h->n &&
           h->items[at].name != name)
        at++;
    return at < h->n && h->items[at].name == name ? at : h->n;
}

static void model_splice(struct history *h, uint32_t at, uint32_t drop,
                         const struct item *i)
{
    memmove(h->items + at + !!i, h->items + at + drop,
            (h->n - at - drop) * sizeof *i);
    h->n += !!i - drop;
    if (i)
        h->items[at] = *i;
}

/* ---- operations (results are ignored once the call has aborted) ---- */

struct step {
    struct history *h;
    struct call *c;
    struct collection *k;
    struct rng r;
    uint32_t place, seen; /* position and count of an iteration */
    bool backwards;
};

#define expect(s, true_) assert_true((true_) || call_over((s)->c))

static uint32_t below(struct step *s, uint64_t bound)
{
    return (uint32_t)rng_below(&s->r, bound);
}

static void expect_item(struct step *s, const struct element *e, uint32_t at)
{
    struct texts t;
    struct element m;

    if (call_over(s->c))
        return;
    assert_true(at < s->h->n);
    m = element_of(s->h, s->h->items[at], &t);
    assert_true(slice_equal(e->name, m.name));
    assert_true(slice_equal(e->value, m.value));
    assert_true(e->score == m.score);
}

static struct item any_item(struct step *s)
{
    enum layout_type type = s->h->type;
    struct item i = {0};

    if (type != LAYOUT_TYPE_LIST)
        i.name = below(s, s->h->names);
    if (type == LAYOUT_TYPE_ZSET)
        i.score = below(s, 2) ? 0 : (below(s, 2000) - 1000.0) / 4;
    else if (type != LAYOUT_TYPE_SET)
        i.value = below(s, 1000);
    return i;
}

/* Returns a random index up to `last`, biased toward the ends. */
static uint32_t any_place(struct step *s, uint32_t last)
{
    uint32_t how = below(s, 4);

    return how > 1 ? below(s, last + 1) : how * last;
}

static void step_add(struct step *s)
{
    struct history *h = s->h;
    struct item i = any_item(s);
    struct texts t;
    struct element e = element_of(h, i, &t);
    uint32_t at;
    bool added;

    if (h->n == ITEMS_MAX - 1)
        return;
    if (h->type == LAYOUT_TYPE_LIST) {
        bool replace = h->n && !below(s, 8);
        at = any_place(s, h->n - replace);
        (replace ? collection_replace : collection_insert)(s->k, at, e.value);
        model_splice(h, at, replace, &i);
        return;
    }
    at = model_find(h, i.name);
    added = collection_put(s->k, &e);
    expect(s, added == (at == h->n));
    model_splice(h, at, at < h->n, NULL);
    model_splice(h, model_place(h, i), 0, &i);
}

static uint32_t any_name(struct step *s)
{
    return s->h->n && below(s, 4) ? s->h->items[below(s, s->h->n)].name
                                  : below(s, s->h->names);
}

static void step_remove(struct step *s)
{
    struct history *h = s->h;
    uint32_t at = any_place(s, h->n), n = 1;
    struct element e;
    struct texts t;

    if (h->type != LAYOUT_TYPE_LIST && below(s, 4)) {
        uint32_t name = any_name(s);
        bool there = collection_remove(s->k, text_of(h, name, t.name));
        at = model_find(h, name);
        expect(s, there == (at < h->n));
    } else if (has_places(h)) {
        n = h->adds < 50 && !below(s, 30) ? below(s, h->n / 8 + 3) : 1;
        at -= at == h->n ? MIN_OF(at, n) : 0;
        collection_cut(s->k, at, n);
    } else if (collection_at(s->k, at, &e)) {
        uint32_t name = name_of(h, &e);
        collection_cut(s->k, at, 1);
        at = model_find(h, name);
        expect(s, at < h->n);
    }
    model_splice(h, at, MIN_OF(n, h->n - at), NULL);
}

static bool visit(void *arg, const struct element *e)
{
    struct step *s = arg;

    s->place -= s->backwards;
    expect_item(s, e, has_places(s->h) ? s->place
                                       : model_find(s->h, name_of(s->h, e)));
    s->place += !s->backwards;
    s->seen++;
    return true;
}

static void walk(struct step *s, uint32_t from, uint32_t n)
{
    uint32_t there = MIN_OF(n, s->h->n - from);

    s->backwards = below(s, 2);
    s->place = from + (s->backwards ? there : 0);
    s->seen = 0;
    (below(s, 2) ? collection_walk
                 : collection_walk_lazy)(s->k, from, n, s->backwards, visit, s);
    expect(s, s->seen == there);
}

static bool is_before(const void *arg, const struct element *e)
{
    return element_compare(e, arg) < 0;
}

static void step_look(struct step *s)
{
    struct history *h = s->h;
    struct item i = any_item(s);
    uint32_t at = any_place(s, h->n);
    struct element e;
    struct texts t;
    bool there = collection_at(s->k, at, &e);

    expect(s, there == (at < h->n));
    if (there)
        expect_item(s, &e, has_places(h) ? at : model_find(h, name_of(h, &e)));
    walk(s, at, below(s, 40));
    if (h->type == LAYOUT_TYPE_LIST)
        return;
    e = element_of(h, i, &t);
    if (has_places(h)) {
        uint64_t place = collection_search(s->k, is_before, &e);
        expect(s, place == model_place(h, i));
    }
    i.name = any_name(s);
    there = collection_find(s->k, text_of(h, i.name, t.name), &e);
    expect(s, there == (model_find(h, i.name) < h->n));
    if (there)
        expect_item(s, &e, model_find(h, i.name));
}

/* Runs one call of random operations. The model is reset for each attempt. */
static void act(struct call *c, void *arg)
{
    struct history *h = arg;
    struct step s = {h, c, collection_open(c, key, h->type), {h->seed}};

    h->n = h->n_before;
    memcpy(h->items, h->before, h->n * sizeof *h->items);
    for (uint32_t i = 0; i < h->steps; i++) {
        if (!below(&s, 8))
            step_look(&s);
        else if (below(&s, 100) < h->adds)
            step_add(&s);
        else
            step_remove(&s);
        if (!below(&s, 50))
            collection_end(s.k, KEY_EVENT_NONE);
        expect(&s, collection_count(s.k) == h->n);
    }
    if (!h->steps)
        walk(&s, 0, h->n + 1);
    collection_end(s.k, KEY_EVENT_NONE);
}

static void call(struct mock_host *s, struct history *h, uint32_t steps)
{
    h->seed++;
    h->steps = steps;
    h->n_before = h->n;
    memcpy(h->before, h->items, h->n * sizeof *h->items);
    assert_int_equal(mock_do(s, act, h), STATUS_OK);
}

static void copy_there_and_back(struct call *c, void *arg)
{
    (void)arg;
    collection_copy(c, key, slice_str("copy"));
    collection_copy(c, slice_str("copy"), key);
    call_remove(c, slice_str("copy"));
}

struct plan {
    uint32_t most, longest;
    bool huge;
    unsigned tides, uncached;
    unsigned height; /* tree height to be reached */
};

/* Grows a collection to `most` elements and empties it, `tides` times. */
static void live(enum layout_type type, const struct plan *p)
{
    struct history *h = xcalloc(1, sizeof *h);
    struct mock_host *s = mock_new();
    struct rng r = {type};
    unsigned height = 0;

    h->type = type;
    h->names = 3 * p->most;
    h->longest = p->longest;
    h->huge = p->huge;
    s->uncached = p->uncached;
    s->pages_max = UINT32_MAX;
    for (unsigned tide = 0; tide < 2 * p->tides; tide++) {
        h->adds = tide % 2 ? 15 : 90;
        while (tide % 2 ? h->n : h->n < p->most) {
            call(s, h, 1 + (uint32_t)rng_below(&r, p->most / 40 + 2));
            if (p->most < 1000 || !rng_below(&r, 10))
                mock_check(s);
        }
        if (h->n) {
            height = MAX_OF(height, mock_shape(s, "k").height);
            assert_int_equal(mock_do(s, copy_there_and_back, NULL), STATUS_OK);
        }
        call(s, h, 0);
        mock_check(s);
    }
    assert_int_equal(s->pages, 0);
    assert_true(!mock_key(s, key)->now.data == (type != LAYOUT_TYPE_STREAM));
    assert_true(height >= p->height);
    mock_free(s);
    free(h);
}

static void all_live(const struct plan *p)
{
    for (int type = LAYOUT_TYPE_HASH; type <= LAYOUT_TYPE_STREAM; type++)
        live(type, p);
}

TEST(histories_cross_128_elements)
{
    all_live(&(struct plan){150, 1, .tides = 6, .height = 1});
}

TEST(histories_cross_2_kib)
{
    all_live(&(struct plan){30, 200, .tides = 20, .height = 1});
}

TEST(histories_have_out_of_line_elements)
{
    all_live(&(struct plan){400, 40, true, .tides = 2, .height = 2});
}

TEST(histories_of_small_elements_fill_many_leaves)
{
    all_live(&(struct plan){6000, 8, .tides = 1, .height = 2});
}

TEST(histories_reach_three_levels)
{
    all_live(&(struct plan){5000, 1020, .tides = 1, .height = 3});
}

/* Members with a common prefix of 2 KB leave room for few children per inner
 * page, so the tree grows tall. */
TEST(a_history_of_long_members_reaches_five_levels)
{
    live(LAYOUT_TYPE_ZSET, &(struct plan){1500, 4000, .tides = 1, .height = 5});
}

/* Results are the same if commands abort at uncached pages and run again. */
TEST(histories_are_the_same_when_pages_are_missing)
{
    all_live(&(struct plan){200, 60, true, 2, .uncached = 100, .height = 2});
    all_live(&(struct plan){1500, 600, true, 1, .uncached = 20, .height = 2});
}
