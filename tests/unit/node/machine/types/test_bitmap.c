/* test_bitmap.c - BITPOS, BITOP and BITFIELD. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

/* BITOP DIFF, DIFF1, ANDOR and ONE pad short sources with zeros. The sources
 * are ASCII digits, so each byte is 0x30 plus its digit. */
CALLER_TEST(bitop_compares_sources_of_different_sizes)
{
    static const char *const cases[][2] = {{"DIFF", "[2 2 0]"},
                                           {"DIFF1", "[12 4 53]"},
                                           {"ANDOR", "[49 49 0]"},
                                           {"ONE", "[14 6 53]"}};
    struct caller *c = *state;

    caller_says(c, "MSET x 333333333 y 5555555555 z 9");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        caller_says(c, "BITOP %s d x y none z", cases[i][0]);
        assert_says(c, "BITFIELD d GET u8 #0 GET u8 #8 GET u8 #9", cases[i][1]);
    }
}

CALLER_TEST(bits_are_found_within_their_range)
{
    struct caller *c = *state;

    assert_says(c, "bitpos k 0 5", "0");
    assert_says(c, "bitpos k 1", "-1");
    assert_says(c, "setbit k 1000 1", "0");
    assert_says(c, "bitpos k 1", "1000");
    assert_says(c, "bitpos k 1 3 999 bit", "-1");
    assert_says(c, "bitpos k 0 -1", "1001");
    assert_says(c, "bitfield ones set i16 0 -1", "[0]");
    assert_says(c, "bitpos ones 0", "16");
    assert_says(c, "bitpos ones 0 0 -1", "-1");
    assert_says(c, "bitpos none 0 x",
                "-ERR value is not an integer or out of range");
}

/* Would break: a short source is padded with ones, or a source is overwritten
 * before it is read. */
CALLER_TEST(strings_are_combined)
{
    struct caller *c = *state;

    assert_says(c, "mset a abcdefghij b ______________", "+OK");
    assert_says(c, "expire a 100", "1");
    assert_says(c, "bitop and a a b", "14");
    assert_string_equal(caller_key_events(c), "set:a ");
    assert_says(c, "getrange a 0 9", "'ABCDEFGHIJ'");
    assert_says(c, "bitcount a 10", "0");
    assert_says(c, "ttl a", "-1");
    assert_says(c, "bitop and d b none b", "14");
    assert_says(c, "bitcount d", "0");
    assert_says(c, "bitop not a none", "0");
    assert_string_equal(caller_key_events(c), "del:a ");
}

CALLER_TEST(fields_overflow_as_asked)
{
    struct caller *c = *state;

    assert_says(c, "bitfield k set i8 #1 127 incrby i8 8 1 get u8 8",
                "[0 -128 128]");
    assert_string_equal(caller_key_events(c), "setbit:k ");
    assert_says(c, "bitfield k overflow sat incrby i8 8 -1 set u3 0 -1 "
                   "get u3 0 overflow fail incrby u3 0 1", "[-128 0 7 null]");
    assert_says(c, "bitfield w overflow sat incrby i64 3 -9223372036854775808 "
                   "incrby i64 3 -1",
                "[-9223372036854775808 -9223372036854775808]");
    assert_says(c, "bitfield k overflow fail set u2 100 9", "[null]");
    assert_string_equal(caller_key_events(c), "");
    assert_says(c, "strlen k", "13");
}

CALLER_TEST(a_bad_field_changes_nothing)
{
    struct caller *c = *state;

    assert_says(c, "bitfield k set u8 0 1 get u8 #9223372036854775807",
                "-ERR bit offset is not an integer or out of range");
    assert_non_null(strstr(caller_says(c, "bitfield k set u8 4294967295 1"),
                           "maximum allowed size"));
    assert_says(c, "bitfield_ro k set u8 0 1",
                "-ERR BITFIELD_RO only supports the GET subcommand");
    assert_says(c, "bitfield k get u8 0", "[0]");
    assert_says(c, "exists k", "0");
}
