/* test_bloom_commands.c - the replies of the BF.* commands. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

CALLER_TEST(items_are_added_once)
{
    struct caller *c = *state;

    assert_says(c, "bf.mexists k a b", "[#0 #0]");
    assert_says(c, "bf.card k", "0");
    assert_says(c, "bf.reserve layers 0.01 100", "+OK");
    assert_says(c, "bf.debug layers", "['size:0' 'bytes:144 bits:1152 "
                "hashes:8 hashwidth:64 capacity:100 size:0 ratio:0.005']");
    assert_says(c, "bf.madd k a \"\" a", "[#1 #1 #0]");
    assert_string_equal(caller_key_events(c), "bf.add:k ");
    assert_says(c, "bf.add k a", "#0");
    assert_string_equal(caller_key_events(c), "");
    assert_says(c, "expire k 9", "1");
    assert_says(c, "bf.insert k capacity 1 items items", "[#1]");
    assert_says(c, "ttl k", "9");
    assert_says(c, "bf.exists k items", "#1");
    assert_says(c, "bf.info k",
                "map[+Capacity 100 +Size 240 +Number of filters 1 "
                "+Number of items inserted 3 +Expansion rate 2]");
    assert_says(c, "bf.reserve k 0.1 1", "-ERR item exists");
}

/* Breaks if an imported filter would answer differently than in Redis 8.8. */
CALLER_TEST(false_positives_are_those_of_redis)
{
    struct caller *c = *state;

    for (int i = 0; i < 500; i++)
        caller_says(c, "bf.add k /old/%d", i);
    assert_says(c, "bf.card k", "498");
    assert_says(c, "bf.info k capacity", "[700]");
    for (int i = 0; i < 1000; i++) {
        bool known = i == 57 || i == 198 || i == 461 || i == 638 || i == 895;
        assert_string_equal(
            caller_says(c, "bf.mexists k /old/%d /new/%d", i / 2, i),
            known ? "[#1 #1]" : "[#1 #0]");
    }
}

CALLER_TEST(a_full_filter_keeps_earlier_items)
{
    struct caller *c = *state;

    assert_says(c, "bf.insert k capacity 2 nonscaling items a b c d",
                "[#1 #1 -ERR non scaling filter is full]");
    assert_says(c, "bf.add k b", "#0");
    assert_says(c, "bf.info k expansion", "[null]");
    assert_says(c, "bf.reserve deep 1e-295 1 expansion 1", "+OK");
    for (int i = 0; i < 99; i++)
        caller_says(c, "bf.add deep %d", i);
    assert_says(c, "bf.add deep new",
                "-ERR the error rate of the Bloom filter is too small");
    assert_says(c, "bf.card deep", "42");
    assert_says(c, "bf.reserve wide 0.01 3200000000",
                "-ERR a Bloom filter has at most 4 GiB");
    assert_says(c, "bf.reserve wide 0.01 3100000000", "+OK");
    assert_says(c, "bf.madd wide a a", "[#1 #0]");
}

CALLER_TEST(bad_arguments_create_nothing)
{
    static const char *const lines[] = {
        "reserve k 0 1", "reserve k 1 1", "reserve k nan 1", "reserve k .1 0",
        "reserve k 5e-324 1", "reserve k .1 9223372036854775807",
        "reserve k .1 1 expansion", "reserve k .1 1 expansion 32769",
        "reserve k .1 1 nonscaling expansion 2", "reserve k .1 1 items",
        "insert k nonscaling items", "insert k error 2 items a",
        "insert k nocreate items a", "insert k a b", "info k", "info f x",
        "info f size size", "scandump k 0", "scandump f -1", "loadchunk k 1 x",
        "loadchunk k 2 x", "loadchunk f 2 xx", "loadchunk f 146 x",
        "loadchunk f 1 x", "loadchunk f 0 \"\""};
    struct caller *c = *state;

    assert_says(c, "bf.add f a", "#1");
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_memory_equal(caller_says(c, "bf.%s", lines[i]), "-ERR", 4);
    assert_says(c, "exists k", "0");
}

/* A filter is stored like a stream, but neither may be used as the other. */
CALLER_TEST(other_types_are_refused)
{
    static const char *const lines[] = {
        "bf.reserve s .1 1", "bf.add s a", "bf.card s", "bf.info s",
        "bf.scandump s 0", "bf.loadchunk s 1 x", "xlen f", "xadd f * a b"};
    struct caller *c = *state;

    assert_says(c, "xadd s 1 a b", "'1-0'");
    assert_says(c, "bf.add f a", "#1");
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_memory_equal(caller_says(c, "%s", lines[i]), "-WRONGTYPE", 10);
    assert_says(c, "bf.exists s a", "#0");
}

/* Breaks if many hashes stall a replica, although they touch no page. */
CALLER_TEST(testing_bits_counts_as_work)
{
    struct caller *c = *state;
    char items[999] = "";

    for (size_t i = 0; i + 1 < sizeof items; i++)
        items[i] = i % 2 ? 'a' : ' ';
    assert_says(c, "bf.reserve k 1e-300 2", "+OK");
    assert_string_equal(caller_says(c, "bf.madd k %s", items), "!TOO_LARGE");
    assert_says(c, "bf.card k", "0");
}
