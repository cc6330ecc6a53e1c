/* test_hyperloglog.c - PFADD, PFCOUNT and PFMERGE. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

static void add(struct caller *c, const char *key, int from, int to)
{
    for (int i = from; i < to; i += 5)
        caller_says(c, "pfadd %s %d %d %d %d %d", key, i, i + 1, i + 2, i + 3,
                    i + 4);
}

/* The counts and the size are those of Valkey 9.1. */
CALLER_TEST(both_encodings_count_as_redis_does)
{
    struct caller *c = *state;

    add(c, "a", 0, 1000);
    assert_says(c, "strlen a", "1923");
    assert_says(c, "pfcount a", "1001");
    add(c, "b", 500, 3000);
    assert_says(c, "strlen b", "12304");
    assert_says(c, "pfcount b", "2503");
    assert_says(c, "pfcount a none b", "3004");
    assert_says(c, "expire a 100", "1");
    assert_says(c, "pfmerge a b", "+OK");
    assert_string_equal(caller_key_events(c), "pfadd:a ");
    assert_says(c, "pfcount a", "3004");
    assert_says(c, "ttl a", "100");
    assert_says(c, "pfadd a 7", "0");
    assert_string_equal(caller_key_events(c), "");
}

/* Would break: a count that Redis cached stays in use after an element is
 * added. */
CALLER_TEST(a_cached_count_holds_until_a_change)
{
    struct caller *c = *state;

    assert_says(c, "pfadd k", "1");
    assert_says(c, "bitfield k set u8 #8 42 set u8 #15 0", "[0 128]");
    assert_says(c, "pfcount k", "42");
    assert_says(c, "pfadd k x", "1");
    assert_says(c, "pfcount k", "1");
}

/* Would break: a damaged sparse HyperLogLog causes a write beyond the
 * registers, or a read beyond the value. */
CALLER_TEST(damaged_values_are_errors)
{
    static const char *const tails[] = {"\x7f", "\x7f\xff", "\x83", "\x01"};
    const char *corrupt = "-INVALIDOBJ Corrupted HLL object detected";
    struct caller *c = *state;

    for (size_t i = 0; i < ARRAY_LEN(tails); i++) {
        caller_says(c, "del k");
        assert_says(c, "pfadd k", "1");
        caller_says(c, "append k %s", tails[i]);
        assert_says(c, "pfcount k", corrupt);
        assert_says(c, "pfadd k x", corrupt);
        assert_says(c, "pfmerge to k", corrupt);
    }
    assert_says(c, "exists to", "0");
    assert_says(c, "bitfield k set u8 #4 0", "[1]");
    assert_says(c, "pfcount k",
                "-WRONGTYPE Key is not a valid HyperLogLog string value.");
}

/* Would break: the estimator divides by zero. */
CALLER_TEST(full_registers_give_the_largest_count)
{
    struct caller *c = *state;

    assert_says(c, "setbit k 98431 0", "0");
    assert_says(c, "bitop not k k", "12304");
    assert_says(c, "setrange k 0 HYLL", "12304");
    assert_says(c, "bitfield k set u8 #4 0", "[255]");
    assert_says(c, "pfcount k", "9223372036854775807");
}
