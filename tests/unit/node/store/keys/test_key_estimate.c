/* test_key_estimate.c - estimating the number of keys across writes and
 * deletes. */
#include "tests/unit/test.h"

#include "node/store/keys/key_estimate.h"
#include "node/store/layout.h"
#include "proto/limits.h"

enum { FIRST = 7, SECOND = 8 };

/* Returns user key `i` of a keyspace, in a static buffer. */
static struct slice key_of(uint32_t keyspace, unsigned i)
{
    static uint8_t at[16];
    uint8_t number[4];

    put_be32(number, i);
    return slice_of(at, layout_data_key(at, keyspace, slice_of(number, 4)));
}

static void put(struct key_estimate *t, struct slice key, uint64_t deadline)
{
    uint8_t header[LAYOUT_VALUE_HEADER_BYTES];

    layout_value_header(header,
                        &(struct layout_value){.expire_at_ms = deadline});
    key_estimate_put(t, key, slice_of(header, sizeof header));
}

static struct key_counts counts_in(const struct key_estimate *t,
                                   uint32_t keyspace)
{
    struct key_counts sum = {0};

    key_estimate_add_counts(t, keyspace, 1000, &sum);
    return sum;
}

static void put_some(struct key_estimate *t, uint32_t keyspace, unsigned from,
                     unsigned to)
{
    for (unsigned i = from; i < to; i++)
        put(t, key_of(keyspace, i), 0);
}

static void purge(struct key_estimate *t, uint32_t keyspace)
{
    struct buf end = {0};

    layout_keyspace_end(&end, keyspace);
    key_estimate_delete_range(t, slice_of(key_of(keyspace, 0).data, 5),
                              buf_slice(&end));
    buf_release(&end);
}

static void assert_about(uint64_t got, uint64_t want)
{
    if (got < want - want / 7 || got > want + want / 7)
        fail_msg("%llu instead of about %llu", (unsigned long long)got,
                 (unsigned long long)want);
}

/* Breaks if overwrites count as new keys. */
TEST(few_keys_are_counted_exactly)
{
    struct key_estimate t;

    key_estimate_init(&t, 1, false);
    for (int round = 0; round < 5; round++)
        put_some(&t, FIRST, 0, KEY_ESTIMATE_MAX);
    put(&t, slice_str("x not a key"), 0);
    key_estimate_delete(&t, slice_str("g"));
    assert_int_equal(key_estimate_keys(&t), KEY_ESTIMATE_MAX);
    for (unsigned i = 0; i < 2500; i += 2)
        key_estimate_delete(&t, key_of(FIRST, i));
    assert_int_equal(key_estimate_keys(&t), KEY_ESTIMATE_MAX / 2);
    put_some(&t, SECOND, 0, 10);
    assert_int_equal(counts_in(&t, FIRST).keys, KEY_ESTIMATE_MAX / 2);
    assert_int_equal(counts_in(&t, SECOND).keys, 10);
    purge(&t, FIRST);
    assert_int_equal(key_estimate_keys(&t), 10);
    assert_false(key_estimate_begin_walk(&t, 0));
    key_estimate_release(&t);
}

TEST(many_keys_are_counted_about_right)
{
    struct key_estimate t;

    key_estimate_init(&t, 1, false);
    put_some(&t, FIRST, 0, 300000);
    put_some(&t, SECOND, 0, 100000);
    put_some(&t, FIRST, 0, 300000);
    assert_true(t.entries <= KEY_ESTIMATE_MAX + 2 * KEY_ESTIMATE_EACH);
    assert_about(key_estimate_keys(&t), 400000);
    assert_about(counts_in(&t, FIRST).keys, 300000);
    purge(&t, SECOND);
    assert_about(key_estimate_keys(&t), 300000);
    /* When too little of the sample remains, the estimate requests a full
     * scan. */
    for (unsigned i = 0; i < 299990; i++)
        key_estimate_delete(&t, key_of(FIRST, i));
    assert_true(key_estimate_begin_walk(&t, 0));
    key_estimate_release(&t);
}

/* Does the walk that `t` has begun, in a store that had `n` keys of FIRST. */
static void finish_walk(struct key_estimate *t, unsigned n)
{
    struct key_estimate walked;

    key_estimate_init(&walked, t->seed, false);
    put_some(&walked, FIRST, 0, n);
    key_estimate_merge(t, &walked);
    key_estimate_release(&walked);
}

static void reload(struct key_estimate *t)
{
    struct buf b = {0};

    key_estimate_encode(t, &b);
    key_estimate_release(t);
    key_estimate_decode(t, buf_slice(&b), 99);
    buf_release(&b);
}

/* Breaks if INFO omits a database, or RANDOMKEY finds none of its keys. */
TEST(small_keyspaces_stay_exact_beside_a_large_one)
{
    struct key_estimate t;
    struct buf name = {0};

    key_estimate_init(&t, 1, false);
    put_some(&t, 1, 0, 500);
    put_some(&t, 0, 0, 100000);
    for (uint32_t keyspace = 2; keyspace < 16; keyspace++)
        put_some(&t, keyspace, 0, 3);
    reload(&t);
    assert_false(key_estimate_begin_walk(&t, 0));
    assert_about(counts_in(&t, 0).keys, 100000);
    assert_int_equal(counts_in(&t, 1).keys, 500);
    for (uint32_t keyspace = 2; keyspace < 16; keyspace++) {
        assert_int_equal(counts_in(&t, keyspace).keys, 3);
        assert_int_equal(key_estimate_draw(&t, keyspace, 0, 5, &name).gap, 1);
        assert_in_range(get_be32(name.data), 0, 2);
    }
    assert_int_equal(counts_in(&t, 16).keys, 0);
    buf_release(&name);
    key_estimate_release(&t);
}

/* Breaks if each keyspace keeps a whole table, or is walked again and again. */
TEST(the_most_keyspaces_share_bounded_memory)
{
    enum { ROOM = KEY_ESTIMATE_MAX + KEY_ESTIMATE_EACH * KEYSPACE_COUNT_MAX };
    struct key_estimate t;
    unsigned slots = 0;

    key_estimate_init(&t, 1, false);
    for (uint32_t keyspace = 0; keyspace < KEYSPACE_COUNT_MAX; keyspace++)
        put_some(&t, keyspace, 0, 300);
    for (unsigned i = 0; i < t.n; i++)
        slots += t.v[i].size;
    assert_in_range(t.entries, ROOM / 2, ROOM);
    assert_in_range(slots, 0, 4 * ROOM);
    assert_about(key_estimate_keys(&t), UINT64_C(300) * KEYSPACE_COUNT_MAX);
    assert_false(key_estimate_begin_walk(&t, 0));
    key_estimate_release(&t);
}

/* Only its own keys are walked, and it is listed meanwhile. */
TEST(a_keyspace_that_shrinks_becomes_exact_again)
{
    for (unsigned left = 0; left <= 3; left += 3) {
        struct key_estimate t;
        key_estimate_init(&t, 1, false);
        put_some(&t, FIRST, 0, 60000);
        put_some(&t, SECOND, 0, 5);
        for (unsigned i = left; i < 60000; i++)
            key_estimate_delete(&t, key_of(FIRST, i));
        reload(&t);
        assert_true(key_estimate_begin_walk(&t, 0));
        assert_true(t.first == FIRST && t.last == FIRST);
        assert_true(counts_in(&t, FIRST).keys > 0);
        assert_int_equal(counts_in(&t, SECOND).keys, 5);
        finish_walk(&t, left);
        assert_int_equal(counts_in(&t, FIRST).keys, left);
        assert_int_equal(counts_in(&t, SECOND).keys, 5);
        assert_false(key_estimate_begin_walk(&t, 0));
        key_estimate_release(&t);
    }
}

static void fill_and_drain(struct key_estimate *t, uint32_t keyspace)
{
    put_some(t, keyspace, 0, 5000);
    for (unsigned i = 0; i < 5000; i++)
        key_estimate_delete(t, key_of(keyspace, i));
}

/* Breaks if a queue is walked at every look, and other keyspaces never. */
TEST(a_keyspace_that_keeps_shrinking_rests_between_walks)
{
    struct key_estimate t;

    key_estimate_init(&t, 1, false);
    fill_and_drain(&t, FIRST);
    fill_and_drain(&t, SECOND);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(key_estimate_begin_walk(&t, 0));
        assert_int_equal(t.first, i ? SECOND : FIRST);
        finish_walk(&t, 0);
        fill_and_drain(&t, FIRST);
    }
    assert_false(key_estimate_begin_walk(&t, KEY_ESTIMATE_REST_MS - 1));
    assert_true(key_estimate_begin_walk(&t, KEY_ESTIMATE_REST_MS));
    finish_walk(&t, 0);
    assert_int_equal(counts_in(&t, FIRST).keys, 0);
    key_estimate_release(&t);
}

/* The range of keyspace 255 ends in a shorter key. */
TEST(a_flushed_keyspace_is_exact_without_a_walk)
{
    struct key_estimate t;

    key_estimate_init(&t, 1, false);
    put_some(&t, 255, 0, 60000);
    put_some(&t, 256, 0, 5);
    purge(&t, 255);
    assert_int_equal(counts_in(&t, 255).keys, 0);
    put_some(&t, 255, 0, 3);
    assert_int_equal(key_estimate_keys(&t), 8);
    assert_false(key_estimate_begin_walk(&t, 0));
    key_estimate_release(&t);
}

/* Merges a scan of an earlier state with the changes made since. */
TEST(a_walk_completes_a_partial_estimate)
{
    struct key_estimate t;

    key_estimate_init(&t, 1, true);
    assert_int_equal(counts_in(&t, FIRST).keys, 1); /* it may have keys */
    assert_true(key_estimate_begin_walk(&t, 0));
    put_some(&t, FIRST, 900, 1100);
    put_some(&t, SECOND, 0, 7);
    for (unsigned i = 0; i < 50; i++)
        key_estimate_delete(&t, key_of(FIRST, i));
    key_estimate_delete(&t, key_of(FIRST, 5000));
    finish_walk(&t, 1000);
    assert_false(key_estimate_begin_walk(&t, 0));
    assert_int_equal(key_estimate_keys(&t), 1057);
    /* A range delete removes keys with unknown hashes, so the estimate is
     * partial again. */
    key_estimate_delete_range(&t, key_of(FIRST, 1), slice_str("e"));
    assert_true(key_estimate_begin_walk(&t, 0));
    purge(&t, FIRST);
    finish_walk(&t, 1000); /* the scan may include deleted keys */
    assert_in_range(counts_in(&t, FIRST).keys, 0, 1);
    assert_true(key_estimate_begin_walk(&t, 0));
    key_estimate_release(&t);
}

TEST(an_estimate_reads_back)
{
    struct key_estimate t, again;
    struct buf b = {0};

    key_estimate_init(&t, 5, false);
    put_some(&t, FIRST, 0, 9000);
    key_estimate_encode(&t, &b);
    key_estimate_decode(&again, buf_slice(&b), 1);
    assert_true(key_estimate_keys(&again) == key_estimate_keys(&t));
    assert_false(key_estimate_begin_walk(&again, 0));
    assert_false(again.changed);
    key_estimate_release(&again);
    /* A damaged, newer or partial estimate requires a new scan. */
    key_estimate_decode(&again, slice_of(b.data, b.size - 1), 1);
    assert_true(key_estimate_begin_walk(&again, 0));
    key_estimate_release(&again);
    key_estimate_decode(&again, slice_of(b.data, 3), 1);
    assert_true(key_estimate_begin_walk(&again, 0));
    key_estimate_release(&again);
    b.data[0]++;
    key_estimate_decode(&again, buf_slice(&b), 1);
    assert_true(key_estimate_begin_walk(&again, 0));
    key_estimate_release(&again);
    buf_clear(&b);
    t.partial = true;
    key_estimate_encode(&t, &b);
    key_estimate_decode(&again, buf_slice(&b), 1);
    assert_true(key_estimate_begin_walk(&again, 0));
    buf_release(&b);
    key_estimate_release(&t);
    key_estimate_release(&again);
}

/* Breaks if INFO reports wrong `expires` or `avg_ttl`, before or after a
 * restart. */
TEST(deadlines_follow_the_last_write)
{
    struct key_estimate t, again;
    struct buf b = {0};

    key_estimate_init(&t, 1, false);
    for (unsigned i = 0; i < 4; i++)
        put(&t, key_of(FIRST, i), 1500);
    put(&t, key_of(FIRST, 0), 0);
    put(&t, key_of(FIRST, 1), 3000);
    put(&t, key_of(FIRST, 2), 900);
    key_estimate_encode(&t, &b);
    key_estimate_decode(&again, buf_slice(&b), 1);
    assert_int_equal(counts_in(&again, FIRST).keys, 4);
    assert_int_equal(counts_in(&again, FIRST).expiring, 3);
    assert_int_equal((int)counts_in(&again, FIRST).ttl_ms, 2500);
    buf_release(&b);
    key_estimate_release(&t);
    key_estimate_release(&again);
}

/* Breaks if INFO reports wrong `keys_with_volatile_items`, before or after a
 * restart. */
TEST(hashes_with_field_deadlines_are_counted)
{
    const struct layout_value v = {.type = LAYOUT_TYPE_HASH,
                                   .flags = LAYOUT_FIELD_DEADLINES};
    uint8_t header[LAYOUT_VALUE_HEADER_BYTES];
    struct key_estimate t, again;
    struct buf b = {0};

    layout_value_header(header, &v);
    key_estimate_init(&t, 1, false);
    for (unsigned i = 0; i < 3; i++)
        key_estimate_put(&t, key_of(FIRST, i), slice_of(header, sizeof header));
    put(&t, key_of(FIRST, 0), 0);
    key_estimate_encode(&t, &b);
    key_estimate_decode(&again, buf_slice(&b), 1);
    assert_int_equal(counts_in(&again, FIRST).with_field_deadlines, 2);
    buf_release(&b);
    key_estimate_release(&t);
    key_estimate_release(&again);
}

/* Encodes `t`, which has one keyspace, with one bound for all. */
static void encode_format_3(const struct key_estimate *t, struct buf *out)
{
    enum { KEYS_AT = 34 };
    struct buf b = {0};

    key_estimate_encode(t, &b);
    buf_u8(out, 3);
    buf_u8(out, 0);
    buf_u64(out, t->seed);
    buf_u64(out, t->v[0].below);
    buf_append(out, b.data + KEYS_AT, b.size - KEYS_AT);
    buf_release(&b);
}

/* Breaks if a database that release 0.5.0 did not sample stays hidden. */
TEST(format_3_needs_a_walk_unless_it_is_exact)
{
    for (unsigned n = 10; n <= 10000; n *= 1000) {
        struct key_estimate t;
        struct buf b = {0};
        key_estimate_init(&t, 5, false);
        put_some(&t, FIRST, 0, n);
        encode_format_3(&t, &b);
        key_estimate_release(&t);
        key_estimate_decode(&t, buf_slice(&b), 1);
        assert_about(counts_in(&t, FIRST).keys, n);
        assert_int_equal(counts_in(&t, SECOND).keys, n > 10);
        assert_int_equal(key_estimate_begin_walk(&t, 0), n > 10);
        finish_walk(&t, n);
        put_some(&t, SECOND, 0, 3);
        assert_about(counts_in(&t, FIRST).keys, n);
        assert_int_equal(counts_in(&t, SECOND).keys, 3);
        buf_release(&b);
        key_estimate_release(&t);
    }
}

/* Would break: after an upgrade, INFO reports too few keys, or never counts
 * those with deadlines. */
TEST(format_1_counts_until_a_walk_adds_deadlines)
{
    enum { HEADER = 18, KEY = 26, OLD_KEY = 12 };
    struct key_estimate t, walked;
    struct buf b = {0}, old = {0};

    key_estimate_init(&walked, 5, false);
    for (unsigned i = 0; i < 10; i++)
        put(&walked, key_of(FIRST, i), 1500);
    encode_format_3(&walked, &b);
    buf_append(&old, b.data, HEADER);
    old.data[0] = 1;
    for (size_t at = HEADER; at < b.size; at += KEY)
        buf_append(&old, b.data + at, OLD_KEY);
    key_estimate_decode(&t, buf_slice(&old), 1);
    assert_true(key_estimate_begin_walk(&t, 0));
    put(&t, key_of(FIRST, 0), 0);
    key_estimate_delete(&t, key_of(FIRST, 1));
    assert_int_equal(counts_in(&t, FIRST).keys, 9);
    assert_int_equal(counts_in(&t, FIRST).expiring, 0);
    key_estimate_merge(&t, &walked);
    assert_false(key_estimate_begin_walk(&t, 0));
    assert_int_equal(counts_in(&t, FIRST).keys, 9);
    assert_int_equal(counts_in(&t, FIRST).expiring, 8);
    buf_release(&b);
    buf_release(&old);
    key_estimate_release(&t);
    key_estimate_release(&walked);
}

/* Breaks if RANDOMKEY finds no key after an upgrade or a restart. */
TEST(format_2_gets_its_names_from_a_walk)
{
    struct key_estimate t, walked;
    struct buf b = {0}, name = {0};

    key_estimate_init(&walked, 5, false);
    put(&walked, key_of(FIRST, 77), 1500);
    encode_format_3(&walked, &b);
    b.data[0] = 2;
    key_estimate_decode(&t, slice_of(b.data, b.size - 6), 1);
    assert_true(key_estimate_begin_walk(&t, 0));
    assert_int_equal(key_estimate_draw(&t, FIRST, 0, 9, &name).keys, 1);
    assert_int_equal(name.size, 0);
    key_estimate_merge(&t, &walked);
    buf_clear(&b);
    key_estimate_encode(&t, &b);
    key_estimate_release(&t);
    key_estimate_decode(&t, buf_slice(&b), 1);
    assert_int_equal(key_estimate_draw(&t, FIRST, 0, 9, &name).gap, 1);
    assert_int_equal(name.size, 4);
    assert_int_equal(get_be32(name.data), 77);
    assert_int_equal(key_estimate_draw(&t, SECOND, 0, 9, &name).keys, 0);
    assert_int_equal(key_estimate_draw(&t, FIRST, 1500, 9, &name).keys, 0);
    buf_release(&b);
    buf_release(&name);
    key_estimate_release(&t);
    key_estimate_release(&walked);
}
