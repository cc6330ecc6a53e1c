/* test_bulk.c - collections built in bulk equal those built element by element.
 *
 * Each command runs on two hosts, one of them below LEVEL_OF_BULK_BUILD. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/machine/collection/bulk.h"
#include "node/machine/collection/paged.h"
#include "proto/base/crc.h"
#include "proto/old_levels.h"
#include "tests/unit/node/machine/calls/mock_host.h"

static struct {
    struct mock_host *old, *bulk;
    struct rng r;
    struct buf text, ends; /* the next command's arguments */
} t;

static int setup(void **state UNUSED)
{
    memset(&t, 0, sizeof t);
    t.old = mock_new();
    t.bulk = mock_new();
    t.old->level = LEVEL_OF_BULK_BUILD - 1;
    t.bulk->level = LEVEL_OF_BULK_BUILD;
    t.old->pages_max = t.bulk->pages_max = CALL_PAGES_MAX;
    t.old->quick = true;
    return 0;
}

static int teardown(void **state UNUSED)
{
    mock_free(t.old);
    mock_free(t.bulk);
    buf_release(&t.text);
    buf_release(&t.ends);
    return 0;
}

#define BULK_TEST(f) TEST_WITH(f, setup, teardown)

static unsigned below(unsigned bound)
{
    return (unsigned)rng_below(&t.r, bound);
}

static void word(struct slice s)
{
    buf_append(&t.text, s.data, s.size);
    buf_append(&t.ends, &t.text.size, sizeof t.text.size);
}

static void words(const char *line)
{
    for (size_t n; *line; line += n + (line[n] == ' '))
        word(slice_of(line, n = strcspn(line, " ")));
}

/* Appends `n` as an argument, with leading zeroes up to `width` bytes. */
static void number(int n, int width)
{
    char text[8192];

    snprintf(text, sizeof text, "%0*d", width, n);
    word(slice_str(text));
}

/* Runs the command on both hosts, whose replies must be equal. */
static void run(const char *rest)
{
    struct buf v = {0};
    struct call_words w = {0};
    const size_t *ends;
    enum status st;

    words(rest);
    ends = (const void *)t.ends.data;
    for (size_t at = 0; w.n < t.ends.size / sizeof *ends; at = ends[w.n++]) {
        const struct slice s = slice_of(t.text.data + at, ends[w.n] - at);

        buf_append(&v, &s, sizeof s);
    }
    w.words = (const void *)v.data;
    w.kind = call_kind_named(w.words[0]);
    st = mock_run(t.old, &w);
    assert_true(st == STATUS_OK || st == STATUS_NOT_MET);
    assert_int_equal(mock_run(t.bulk, &w), st);
    if (!slice_equal(buf_slice(&t.old->answer), buf_slice(&t.bulk->answer)))
        fail_msg("the replies to %s differ", w.kind->name);
    buf_release(&v);
    buf_clear(&t.text);
    buf_clear(&t.ends);
}

/* Compares the elements of the key k in their stored order, and its size. */
static void compare(void)
{
    mock_check(t.bulk);
    run("dump k");
    run("memory usage k");
    run("object encoding k");
}

/* ---- random commands ---- */

enum { HASH, SET, ZSET, LIST };

/* A string's width depends on its number, so that repeated ones are equal. Some
 * are at the limits of a cell, and long ones tie in their prefixes. */
static void text(unsigned n, unsigned sizes)
{
    static const int widths[] = {300, 1024, 1025, 4096, 4097, 5000};

    number((int)n, sizes == 2 && n % 23 < ARRAY_LEN(widths) ? widths[n % 23]
                   : sizes                                  ? (int)(n % 90)
                                                            : 0);
}

static void add_some(unsigned type, unsigned names, unsigned sizes)
{
    static const char *const zadds[] = {"", "ch", "nx", "xx ch", "gt ch", "lt"};
    static const char *const odd[] = {"0", "-0", "inf", "-inf", "5e-324"};
    const unsigned n = 1 + below(below(3) ? 200 : sizes == 2 ? 500 : 2500);
    const unsigned scores = below(2) ? 3 : 100000, first = below(names);
    const bool ascending = below(2);

    words(type == HASH   ? "hset k"
          : type == SET  ? "sadd k"
          : type == ZSET ? "zadd k"
          : below(2)     ? "lpush k"
                         : "rpush k");
    if (type == ZSET)
        words(zadds[below(ARRAY_LEN(zadds))]);
    for (unsigned i = 0; i < n; i++) {
        if (type == ZSET && !below(20))
            words(odd[below(ARRAY_LEN(odd))]);
        else if (type == ZSET)
            number((int)((ascending ? first + i : below(scores)) % scores) - 1,
                   0);
        text(ascending ? first + i : below(names), sizes);
        if (type == HASH)
            text(below(names), sizes);
    }
    run("");
}

static void remove_some(unsigned type, unsigned names, unsigned sizes)
{
    static const char *const heads[] = {"hdel k", "srem k", "zrem k"};

    if (type == LIST) {
        words(below(2) ? "lpop k" : "rpop k");
        number((int)below(400), 0);
    } else {
        words(heads[type]);
        for (unsigned n = 1 + below(300); n--;)
            text(below(names), sizes);
    }
    run("");
}

/* Gives fields deadlines, and lets some pass without removing the fields. */
static void expire_some(unsigned names, unsigned sizes)
{
    words("hpexpire k");
    number(1 + (int)below(20), 0);
    words("fields 100");
    for (unsigned i = 0; i < 100; i++)
        text(below(names), sizes);
    run("");
    t.old->later_ms = t.bulk->later_ms += below(10);
}

/* Restores the key from its dump. */
static void restore(void)
{
    struct answer_item payload;
    struct reader r;

    run("dump k");
    r = reader_of(buf_slice(&t.old->answer));
    assert_int_equal(answer_read(&r, &payload), STATUS_OK);
    words("restore k 0");
    word(payload.bytes);
    run("replace");
}

BULK_TEST(random_commands_have_the_same_results)
{
    static const char *const stores[] = {
        NULL, "sunionstore k k none", "zunionstore k 2 k k weights 1 -3",
        "sort k alpha store k"};

    for (unsigned trial = 0; trial < 24; trial++) {
        const unsigned type = trial % 4, sizes = trial % 3;
        const unsigned names = trial < 12 ? 700 : 50000;

        t.bulk->uncached = below(2) * 30;
        for (unsigned step = 0; step < 10; step++) {
            const unsigned what = step ? below(10) : 0;

            if (what < 6)
                add_some(type, names, sizes);
            else if (what < 8)
                remove_some(type, names, sizes);
            else if (what == 8)
                restore();
            else if (type == HASH)
                expire_some(names, sizes);
            else
                run(stores[type]);
            compare();
        }
        run("del k");
    }
}

/* Would break: a leaf or an inner page that is exactly full. */
BULK_TEST(every_size_gives_a_valid_tree)
{
    static const char *const heads[] = {"hset k", "sadd k", "zadd k",
                                        "lpush k"};

    for (unsigned n = 17; n < 150; n++) {
        for (unsigned type = HASH; type <= LIST; type++) {
            words(heads[type]);
            for (unsigned i = 0; i < n; i++) {
                if (type == HASH || type == ZSET)
                    number((int)i, 0);
                number((int)i, 500);
            }
            run("");
            compare();
            run("del k");
        }
    }
}

/* XXH3 multiplies the first 8 of 32 bytes, masked by its secret and the seed,
 * by the next 8. If they equal the mask, those do not change the hash. */
static void colliding(uint64_t seed, unsigned family, unsigned member)
{
    uint8_t name[32] = {0};
    uint64_t hash;

    put_u64(name, UINT64_C(0xbe4ba423396cfeb8) + seed);
    put_u32(name + 16, family);
    hash = paged_hash(seed, slice_of(name, sizeof name));
    put_u32(name + 8, member);
    assert_true(paged_hash(seed, slice_of(name, sizeof name)) == hash);
    word(slice_of(name, sizeof name));
}

/* Would break: names with one hash lose their order, or their common leaf. */
BULK_TEST(equal_hashes_keep_their_order)
{
    static const char *const heads[] = {"hset k", "sadd k", "zadd k"};

    for (unsigned type = HASH; type <= ZSET; type++) {
        const uint32_t chance = t.bulk->chance;
        const uint64_t seed = rng_next(&(struct rng){chance});

        for (unsigned step = 0; step < 3; step++) {
            words(heads[type]);
            for (unsigned i = 0; i < 1500; i++) {
                if (type == ZSET)
                    number((int)below(5), 0);
                colliding(seed, below(i % 2 ? 5 : 2000), below(60));
                if (type == HASH)
                    number((int)i, 0);
            }
            run("");
            assert_true(mock_shape(t.bulk, "k").seed == seed);
            compare();
        }
        if (type == SET) { /* the union draws the same seed */
            run("copy k other");
            t.old->chance = t.bulk->chance = chance;
            run("sunionstore k k other");
            compare();
        }
        run("del k");
    }
}

BULK_TEST(geoadd_counts_as_before)
{
    static const char *const options[] = {"", "ch", "nx ch", "xx ch"};

    for (unsigned i = 0; i < ARRAY_LEN(options); i++) {
        words("geoadd k");
        words(options[i]);
        for (unsigned n = 0; n < 600; n++) {
            number((int)below(3), 0);
            number((int)below(3), 0);
            number((int)below(1500), 0);
        }
        run("");
        compare();
    }
}

/* ---- the pages ---- */

static void fill(const char *head, unsigned each, unsigned n)
{
    words(head);
    for (unsigned i = 0; i < n * each; i++)
        number((int)(i / each * 7919 % 100003), 8);
    run("");
}

/* Would break: a command falls back to single elements, which leaves pages a
 * third empty; or a run in the middle of a tree leaves them half empty. */
BULK_TEST(every_store_fills_its_leaves)
{
    static const char *const stores[] = {
        "sunionstore k s none", "sinterstore k s s", "sdiffstore k s none",
        "zunionstore k 1 s", "zinterstore k 2 z s", "zdiffstore k 1 z",
        "zrangestore k z 0 -1",
        "geosearchstore k z fromlonlat -180 -85 byradius 900 km",
        "georadius z -180 -85 900 km store k"};

    fill("sadd s", 1, 20000);
    fill("zadd z", 2, 20000);
    for (unsigned i = 0; i < ARRAY_LEN(stores); i++) {
        struct mock_shape old, bulk;

        run(stores[i]);
        compare();
        old = mock_shape(t.old, "k");
        bulk = mock_shape(t.bulk, "k");
        assert_int_equal(bulk.head.count, 20000);
        assert_in_range(bulk.leaves, 400, old.leaves * 9 / 10);
    }
}

BULK_TEST(pushes_fill_their_leaves_at_both_ends)
{
    for (unsigned i = 0; i < 4; i++)
        fill(i % 2 ? "lpush k" : "rpush k", 1, 5000);
    compare();
    assert_in_range(mock_shape(t.bulk, "k").leaves, 59, 64);
}

/* Would break: a large write needs one fetch per page that it lacks. */
BULK_TEST(missing_pages_are_requested_together)
{
    fill("zadd k", 2, 10000);
    t.bulk->uncached = 100;
    fill("zadd k", 2, 15000);
    assert_in_range(t.bulk->rounds, 2, 10);
    compare();
}

/* The checksum is that of release 0.3.0. Would break: replicas diverge during
 * an upgrade. */
BULK_TEST(older_levels_write_the_pages_that_they_always_did)
{
    uint32_t sum = 0;

    fill("sadd s", 1, 3000);
    fill("hset h", 2, 3000);
    fill("zadd z", 2, 3000);
    fill("lpush l", 1, 3000);
    run("zunionstore u 2 s z");
    run("sort s store t");
    for (size_t i = 0; i < t.old->n; i++)
        sum = crc32c(sum, t.old->all[i]->now.data, t.old->all[i]->now.size);
    assert_int_equal(sum, 0x38381757);
}

/* Would break: a damaged page crashes the replica. */
BULK_TEST(damage_only_stops_the_call)
{
    unsigned stopped = 0;
    struct buf line = {0};

    fill("zadd k", 2, 1500);
    for (unsigned i = 0; i < 300; i++)
        line.size += (size_t)snprintf((char *)buf_reserve(&line, 32), 32,
                                      " %u m%u", i * 331, i);
    t.bulk->damaged = t.bulk->rolls_back = true;
    for (unsigned i = 0; i < 300; i++) {
        const struct mock_value *v = &t.bulk->all[below(t.bulk->n)]->now;
        uint8_t *at = v->data && !v->type ? &v->data[below(v->size)] : NULL;
        const uint8_t bit = (uint8_t)(1 << below(8));

        if (!at)
            continue;
        *at ^= bit;
        stopped += *mock_reply(t.bulk, "zadd k%s", line.data) == '!';
        *at ^= bit;
    }
    assert_in_range(stopped, 1, 299);
    buf_release(&line);
}
