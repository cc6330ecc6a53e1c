/* test_lcs.c - LCS. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

CALLER_TEST(common_bytes_are_found_with_their_places)
{
    struct caller *c = *state;

    assert_says(c, "mset a cloakroom b coatrooms", "+OK");
    assert_says(c, "lcs a b", "'coaroom'");
    assert_says(c, "lcs a b len", "7");
    assert_says(c, "lcs a b idx", "map['matches' [[[5 8] [4 7]] [[2 3] [1 2]] "
                                  "[[0 0] [0 0]]] 'len' 7]");
    assert_says(c, "lcs a b idx minmatchlen 3 withmatchlen",
                "map['matches' [[[5 8] [4 7] 4]] 'len' 7]");
    assert_says(c, "lcs a none", "''");
}

/* Would break: two large values would hold up a node for hours. */
CALLER_TEST(what_it_cannot_do_is_an_error)
{
    struct caller *c = *state;

    assert_says(c, "setrange a 2046 x", "2047");
    assert_says(c, "lcs a a len", "2047");
    assert_says(c, "append a x", "2048");
    assert_non_null(strstr(caller_says(c, "lcs a a"), "Insufficient memory"));
    assert_says(c, "lcs a b minmatchlen", "-ERR syntax error");
    assert_non_null(strstr(caller_says(c, "lcs a b len idx"), "just use IDX"));
    assert_says(c, "sadd s m", "1");
    assert_says(c, "lcs a s",
                "-ERR The specified keys must contain string values");
}
