/* test_slot.c - keys to slots. */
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

/* Broken: a coordinator would miss the decisions of an earlier release. */
TEST(a_slots_tag_is_the_first_of_two_bytes)
{
    static bool seen[SLOT_COUNT];
    unsigned n = 0;

    for (unsigned i = 0; i <= UINT16_MAX; i++) {
        uint8_t tag[2], found[2];
        put_u16(tag, (uint16_t)i);
        const uint16_t at = slot_of(slice_of(tag, 2));
        if (memchr(tag, '}', 2) || seen[at])
            continue;
        seen[at] = true;
        n++;
        slot_tag(at, found);
        assert_memory_equal(found, tag, 2);
    }
    assert_int_equal(n, SLOT_COUNT);
}
