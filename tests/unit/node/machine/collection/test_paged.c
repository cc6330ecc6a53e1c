/* test_paged.c - paged collections: name hashes, scans, out-of-line values and
 * the trees of sorted sets. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/machine/collection/collection.h"
#include "node/machine/collection/paged.h"
#include "tests/unit/node/machine/calls/mock_host.h"

static const struct slice key = {(const uint8_t *)"k", 1};

/* Stored data depends on these values, whichever xxHash is installed. */
TEST(the_hash_of_a_name_never_changes)
{
    char text[300];

    memset(text, 'x', sizeof text);
    assert_int_equal(paged_hash(0, slice_str("")), 0x2d06800538d39);
    assert_int_equal(paged_hash(7, slice_str("field")), 0xa016c7791b5d9);
    assert_int_equal(paged_hash(7, slice_of(text, sizeof text)),
                     0x65afa05e0f083);
}

/* ---- equal hashes ---- */

struct twins {
    uint64_t seed;
    unsigned from, to;
};

/* Builds a name whose hash is the same for every `number`. Its first 8 bytes,
 * derived from the seed, make XXH3 multiply the next 8, `number`, by 0. */
static struct slice twin(uint8_t name[32], uint64_t seed, unsigned number)
{
    memset(name, 0, 32);
    put_u64(name, get_u64(XXH3_kSecret) + seed);
    put_u64(name + 8, number);
    return slice_of(name, 32);
}

static void put_twins(struct call *c, void *arg)
{
    struct collection *k = collection_open(c, key, LAYOUT_TYPE_HASH);
    const struct twins *t = arg;
    uint8_t name[32];

    for (unsigned i = t->from; i < t->to; i++)
        collection_put(k, &(struct element){twin(name, t->seed, i),
                                            slice_of(&i, sizeof i)});
    collection_end(k, KEY_EVENT_NONE);
}

static bool count(void *arg, const struct element *e)
{
    (void)e;
    ++*(unsigned *)arg;
    return true;
}

static void find_and_remove_twins(struct call *c, void *arg)
{
    struct collection *k = collection_open(c, key, LAYOUT_TYPE_HASH);
    const struct twins *t = arg;
    uint8_t name[32];
    uint64_t hash = paged_hash(t->seed, twin(name, t->seed, 0));
    unsigned n = 0;

    assert_int_equal(paged_hash(t->seed, twin(name, t->seed, 1)), hash);
    /* Their bucket is too large for a page, so the cursor is a hash. */
    assert_int_equal(collection_scan(k, hash, 1, count, &n), hash + 1);
    assert_int_equal(n, t->to);
    for (unsigned i = 0; i < t->to; i++) {
        unsigned number = i * 7 % t->to;
        struct element e;
        assert_true(collection_find(k, twin(name, t->seed, number), &e));
        assert_int_equal(get_u32(e.value.data), number);
        assert_true(collection_remove(k, slice_of(name, 32)));
        assert_false(collection_find(k, slice_of(name, 32), NULL));
    }
    collection_end(k, KEY_EVENT_NONE);
}

MOCK_TEST(names_of_one_hash_are_told_apart_up_to_a_limit)
{
    struct mock_host *s = *state;
    struct twins t = {.to = 200};

    mock_fill(s, "HSET k", "# #", 0, 300);
    t.seed = mock_shape(s, "k").seed;
    assert_int_equal(mock_do(s, put_twins, &t), STATUS_OK);
    mock_fill(s, "HSET k", "# #", 300, 3000);
    mock_check(s);
    assert_int_equal(mock_do(s, put_twins, &(struct twins){t.seed, 200, 2000}),
                     STATUS_TOO_LARGE);
    assert_int_equal(mock_do(s, find_and_remove_twins, &t), STATUS_OK);
    assert_int_equal(mock_shape(s, "k").head.count, 3000);
}

/* A collection's hash seed must not depend on its tree ID, which differs
 * between a script's run on the leader and the replay of its writes. */
MOCK_TEST(the_hash_seed_depends_only_on_the_call)
{
    struct mock_host *s = *state;

    s->chance = 5;
    mock_fill(s, "SADD a", "#", 0, 200);
    mock_fill(s, "SADD b", "#", 0, 200);
    s->chance = 5;
    mock_fill(s, "SADD c", "#", 0, 200);
    assert_true(mock_shape(s, "a").seed != mock_shape(s, "b").seed);
    assert_true(mock_shape(s, "a").seed == mock_shape(s, "c").seed);
}

/* ---- sorted sets ---- */

static void put_scores(struct call *c, void *arg)
{
    struct collection *k = collection_open(c, key, LAYOUT_TYPE_ZSET);

    for (unsigned i = 0; i < *(unsigned *)arg; i++)
        collection_put(k, &(struct element){.name = slice_of(&i, sizeof i),
                                            .score = i});
    collection_end(k, KEY_EVENT_NONE);
}

static void cut_last(struct call *c, void *arg)
{
    struct collection *k = collection_open(c, key, LAYOUT_TYPE_ZSET);
    unsigned n = *(unsigned *)arg;

    collection_cut(k, collection_count(k) - n, n);
    collection_end(k, KEY_EVENT_NONE);
}

static void copy_to_and_fro(struct call *c, void *arg)
{
    (void)arg;
    collection_copy(c, key, slice_str("copy"));
    collection_copy(c, slice_str("copy"), key);
}

struct scan {
    uint64_t cursor;
    unsigned seen[8000];
};

static bool see(void *arg, const struct element *e)
{
    ((struct scan *)arg)->seen[get_u32(e->name.data)]++;
    return true;
}

static void scan_on(struct call *c, void *arg)
{
    struct scan *scan = arg;

    scan->cursor = collection_scan(collection_open(c, key, LAYOUT_TYPE_ZSET),
                                   scan->cursor, 50, see, scan);
}

MOCK_TEST(a_scan_outlives_growth_copies_and_a_new_tree)
{
    struct mock_host *s = *state;
    struct scan *scan = xcalloc(1, sizeof *scan);
    unsigned steps = 0;

    assert_int_equal(mock_do(s, put_scores, &(unsigned){1000}), STATUS_OK);
    do {
        assert_int_equal(mock_do(s, scan_on, scan), STATUS_OK);
        assert_true(scan->cursor <= INT32_MAX);
        if (++steps == 5)
            assert_int_equal(mock_do(s, put_scores, &(unsigned){8000}), 0);
        if (steps == 10)
            assert_int_equal(mock_do(s, copy_to_and_fro, NULL), STATUS_OK);
        if (steps == 15) {
            uint64_t tree = mock_shape(s, "k").head.tree;
            assert_int_equal(mock_do(s, cut_last, &(unsigned){7000}), 0);
            assert_true(mock_shape(s, "k").head.tree != tree);
        }
    } while (scan->cursor);
    assert_true(steps > 15);
    for (unsigned i = 0; i < 1000; i++)
        assert_int_equal(scan->seen[i], 1);
    mock_check(s);
    free(scan);
}

/* Returns a name with this hash, by undoing the steps of XXH3 for 8 bytes. */
static struct slice name_with_hash(uint8_t name[8], uint64_t seed,
                                   uint64_t hash)
{
    const uint64_t prime = 0x9FB21C651E98DF25;
    uint64_t inverse = prime, h = hash << (64 - PAGED_HASH_BITS);

    for (unsigned i = 0; i < 5; i++)
        inverse *= 2 - prime * inverse;
    h = (h ^ h >> 28 ^ h >> 56) * inverse;
    h = (h ^ ((h >> 35) + 8)) * inverse;
    for (unsigned i = 0; i < 63; i++) /* this step's 64th power is identity */
        h ^= XXH_rotl64(h, 49) ^ XXH_rotl64(h, 24);
    h ^= (get_u64(XXH3_kSecret + 8) ^ get_u64(XXH3_kSecret + 16)) -
         (seed ^ (uint64_t)__builtin_bswap32((uint32_t)seed) << 32);
    put_u64(name, XXH_rotl64(h, 32));
    assert_int_equal(paged_hash(seed, slice_of(name, 8)), hash);
    return slice_of(name, 8);
}

static void scan_low_hashes(struct call *c, void *arg)
{
    const uint64_t bucket = (uint64_t)1
                            << (PAGED_HASH_BITS - PAGED_BUCKET_BITS);
    const uint64_t hashes[] = {1, 5, bucket, 2 * bucket, 3 * bucket};
    struct collection *k = collection_open(c, key, LAYOUT_TYPE_SET);
    uint8_t name[8];
    unsigned n = 0;

    for (size_t i = 0; i < ARRAY_LEN(hashes); i++)
        collection_put(k, &(struct element){name_with_hash(
                              name, *(uint64_t *)arg, hashes[i])});
    /* The cursor 2 of level 8 follows the hash 1. */
    assert_int_equal(collection_scan(k, 2, 1, count, &n), 1);
    assert_int_equal(n, 1);
    /* So no page may end before bucket 2. */
    assert_int_equal(collection_scan(k, 1, 1, count, &n), 3);
    assert_int_equal(n, 3);
    collection_end(k, KEY_EVENT_NONE);
}

/* Would break: a scan that spans the upgrade skips elements, or one that begins
 * later never ends. */
MOCK_TEST(a_low_hash_is_not_taken_for_a_bucket)
{
    struct mock_host *s = *state;
    uint64_t seed;

    mock_fill(s, "SADD k", "#", 0, 600);
    seed = mock_shape(s, "k").seed;
    assert_int_equal(mock_do(s, scan_low_hashes, &seed), STATUS_OK);
}

MOCK_TEST(a_cut_names_the_pages_of_both_trees_at_once)
{
    struct mock_host *s = *state;

    assert_int_equal(mock_do(s, put_scores, &(unsigned){20000}), STATUS_OK);
    s->uncached = 100;
    assert_int_equal(mock_do(s, cut_last, &(unsigned){5000}), STATUS_OK);
    assert_in_range(s->rounds, 5, 10);
    assert_int_equal(mock_do(s, copy_to_and_fro, NULL), STATUS_OK);
    assert_int_equal(s->rounds, 5);
    assert_int_equal(mock_shape(s, "copy").head.count, 15000);
    mock_check(s);
}

static void put_member(struct call *c, void *arg)
{
    static const uint8_t name[COLLECTION_MEMBER_MAX + 1];
    struct collection *k = collection_open(c, key, LAYOUT_TYPE_ZSET);

    collection_put(k, &(struct element){slice_of(name, *(size_t *)arg)});
    collection_end(k, KEY_EVENT_NONE);
}

/* Would break: earlier releases cannot read a set of short members. */
MOCK_TEST(only_a_long_member_changes_the_format)
{
    struct mock_host *s = *state;

    assert_int_equal(mock_do(s, put_member, &(size_t){4096}), STATUS_OK);
    assert_int_equal(mock_key(s, key)->now.flags, LAYOUT_TREE);
    assert_int_equal(mock_do(s, put_member, &(size_t){4097}), STATUS_OK);
    assert_true(mock_key(s, key)->now.flags & LAYOUT_LONG_MEMBERS);
    assert_int_equal(mock_shape(s, "k").head.bytes, 4096 + 4097 + 2 * 12);
}

/* ---- out-of-line values ---- */

MOCK_TEST(a_large_value_is_read_only_on_demand)
{
    static const char *const lines[] = {
        "HSTRLEN k a", "HEXISTS k a", "HKEYS k", "HRANDFIELD k", "HSETNX k a 1",
        "LPOS l a", "LREM l 0 a"};
    struct mock_host *s = *state;

    mock_reply(s, "HSET k a %05000d", 1);
    mock_reply(s, "RPUSH l %05000d", 1);
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        assert_null(strchr("!-", mock_reply(s, "%s", lines[i])[0]));
        assert_int_equal(s->touched, 1);
    }
    assert_string_equal(mock_reply(s, "HSTRLEN k a"), "5000");
    assert_string_equal(mock_reply(s, "LPOS l %05000d", 1), "0");
    assert_string_equal(mock_reply(s, "LPOS l %05000d", 2), "null");
    assert_int_equal(strlen(mock_reply(s, "HGET k a")), 5002);
    s->uncached = 100;
    assert_string_equal(mock_reply(s, "HSET k a small"), "0");
    assert_int_equal(s->named, 2);
    mock_check(s);
}

MOCK_TEST(a_value_page_of_the_wrong_size_is_damage)
{
    struct mock_host *s = *state;

    mock_reply(s, "HSET k a %05000d", 1);
    mock_page(s, 1, 0)->now.size--;
    assert_string_equal(mock_reply(s, "HGET k a"), "!CORRUPT");
}

/* Grows a list by 3,000 elements and cuts it to `*arg`, in one command. No
 * stored record ever refers to the pages in between, so they could leak. */
static void grow_and_empty(struct call *c, void *arg)
{
    struct collection *k = collection_open(c, key, LAYOUT_TYPE_LIST);

    for (unsigned i = 0; i < 3000; i++)
        collection_insert(k, 0, slice_str("value"));
    collection_cut(k, *(unsigned *)arg, UINT64_MAX);
    collection_end(k, KEY_EVENT_NONE);
}

MOCK_TEST(filling_and_emptying_leaks_no_page)
{
    struct mock_host *s = *state;

    assert_int_equal(mock_do(s, grow_and_empty, &(unsigned){0}), STATUS_OK);
    assert_null(mock_key(s, key)->now.data);
    assert_int_equal(mock_do(s, grow_and_empty, &(unsigned){1}), STATUS_OK);
    assert_int_equal(s->pages, 1);
    assert_int_equal(mock_do(s, grow_and_empty, &(unsigned){0}), STATUS_OK);
    assert_int_equal(s->pages, 0);
}
