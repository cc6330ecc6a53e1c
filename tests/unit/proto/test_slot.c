/* test_slot.c - keys to slots, slots to groups. */
#include <string.h>

#include "tests/unit/test.h"

#include "proto/base/crc.h"
#include "proto/slot.h"

static uint16_t slot(const char *key)
{
    return slot_of(slice_str(key));
}

/* The examples of the Redis Cluster specification, "Hash tags". Broken: keys
 * with a common tag would land on different groups. */
TEST(the_hash_tag_decides_if_there_is_one)
{
    assert_int_equal(slot("{user1000}.following"), slot("user1000"));
    assert_int_equal(slot("{user1000}.followers"), slot("user1000"));
    /* an empty tag: the whole key */
    assert_int_equal(slot("foo{}{bar}"), crc16("foo{}{bar}", 10) % SLOT_COUNT);
    /* from the first { to the first } behind it */
    assert_int_equal(slot("foo{{bar}}zap"), slot("{bar"));
    assert_int_equal(slot("foo{bar}{zap}"), slot("bar"));
    /* no tag */
    assert_int_equal(slot("foo}{bar"), crc16("foo}{bar", 8) % SLOT_COUNT);
    assert_int_equal(slot("foo{bar"), crc16("foo{bar", 7) % SLOT_COUNT);
}

/* Broken: a client would look for them in one group and a node in another. */
TEST(keys_that_live_together_have_their_keyspaces_slot)
{
    uint32_t id = KEYSPACE_TOGETHER | 5;
    uint16_t at = slot_in(id, slice_str("foo"));

    assert_int_equal(slot_in(id, slice_str("{bar}x")), at);
    assert_int_equal(slot_in(id, slice_of(NULL, 0)), at);
    assert_int_not_equal(slot_in(id + 1, slice_str("foo")), at);
    assert_int_equal(slot_in(5, slice_str("foo")), 12182);
    /* For ever: data lies there. */
    assert_int_equal(at, crc16("\x80\0\0\5", 4) % SLOT_COUNT);
}

/* Values of CLUSTER KEYSLOT. Broken: foreign clients route wrong. */
TEST(slots_are_those_of_redis)
{
    assert_int_equal(slot("foo"), 12182);
    assert_int_equal(slot("bar"), 5061);
    assert_int_equal(slot("123456789"), 0x31c3 % SLOT_COUNT);
    assert_int_equal(slot_of(slice_of(NULL, 0)), 0);
}

static void members_fill(struct ring_member *m, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        m[i] = (struct ring_member){i + 1, 100};
}

static void counts_of(const uint32_t *owner, unsigned *counts, unsigned n)
{
    memset(counts, 0, (n + 1) * sizeof *counts);
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        assert_in_range(owner[s], 1, n);
        counts[owner[s]]++;
    }
}

/* Broken: some groups would carry much more than others. */
TEST(the_ring_is_balanced)
{
    static uint32_t owner[SLOT_COUNT];
    static const unsigned sizes[] = {2, 3, 8, 16, 48};

    for (unsigned k = 0; k < ARRAY_LEN(sizes); k++) {
        struct ring_member m[48];
        unsigned counts[49], n = sizes[k], fair = SLOT_COUNT / n;
        members_fill(m, n);
        ring_assign(m, n, owner);
        counts_of(owner, counts, n);
        for (unsigned g = 1; g <= n; g++)
            assert_in_range(counts[g], fair * 3 / 4, fair * 5 / 4);
    }
}

/* Broken: adding a group would move data between the old ones. */
TEST(a_new_member_takes_its_share_and_nothing_else_moves)
{
    static uint32_t before[SLOT_COUNT], after[SLOT_COUNT];
    struct ring_member m[9];
    unsigned moved = 0;

    members_fill(m, 9);
    ring_assign(m, 8, before);
    ring_assign(m, 9, after);
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (before[s] == after[s])
            continue;
        assert_int_equal(after[s], 9);
        moved++;
    }
    assert_in_range(moved, SLOT_COUNT / 9 * 3 / 4, SLOT_COUNT / 9 * 5 / 4);
}

/* Broken: the order in a message would decide where data lies. */
TEST(the_order_of_members_does_not_matter)
{
    static uint32_t a[SLOT_COUNT], b[SLOT_COUNT];
    struct ring_member m[3] = {{1, 100}, {2, 50}, {3, 200}};
    struct ring_member r[3] = {{3, 200}, {1, 100}, {2, 50}};

    ring_assign(m, 3, a);
    ring_assign(r, 3, b);
    assert_memory_equal(a, b, sizeof a);
}

/* Broken: a larger machine could not be given more. */
TEST(slots_follow_the_weight)
{
    static uint32_t owner[SLOT_COUNT];
    struct ring_member m[2] = {{1, 300}, {2, 100}};
    unsigned counts[3];

    ring_assign(m, 2, owner);
    counts_of(owner, counts, 2);
    assert_in_range(counts[1], SLOT_COUNT * 65 / 100, SLOT_COUNT * 85 / 100);
}
