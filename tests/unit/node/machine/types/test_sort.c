/* test_sort.c - SORT and SORT_RO. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

CALLER_TEST(elements_are_sorted_within_a_limit)
{
    struct caller *c = *state;

    assert_says(c, "sort l", "[]");
    assert_says(c, "rpush l 10 9 1e1 -2.5", "4");
    assert_says(c, "sort l", "['-2.5' '9' '10' '1e1']");
    assert_says(c, "sort l alpha desc", "['9' '1e1' '10' '-2.5']");
    assert_says(c, "sort_ro l desc limit 1 2", "['10' '9']");
    assert_says(c, "sort l limit -5 1", "['-2.5']");
    assert_says(c, "sort l limit 9223372036854775807 9223372036854775807",
                "[]");
    assert_says(c, "sort l by nosort desc limit 1 -1", "['1e1' '9' '10']");
    assert_says(c, "sadd s b c a", "3");
    assert_says(c, "sort s by nosort", "['a' 'b' 'c']");
    assert_says(c, "sort s",
                "-ERR One or more scores can't be converted into double");
    assert_says(c, "sort_ro l store x", "-ERR syntax error");
    assert_says(c, "sort l limit 1", "-ERR syntax error");
    assert_says(c, "set k v", "+OK");
    assert_non_null(strstr(caller_says(c, "sort k"), "-WRONGTYPE"));
}

/* Would break: elements that compare equal are stored in an order that depends
 * on each replica's qsort(). */
CALLER_TEST(patterns_name_strings_and_fields)
{
    struct caller *c = *state;

    assert_says(c, "rpush l d c b a", "4");
    assert_says(c, "mset w_a 2 w_b 1 w_c 1", "+OK");
    assert_says(c, "hset h_a f x", "1");
    assert_says(c, "sort l by w_*", "['d' 'b' 'c' 'a']");
    assert_says(c, "sort l by w_* alpha", "['d' 'c' 'b' 'a']");
    assert_says(c, "sort l by w_* alpha desc", "['a' 'c' 'b' 'd']");
    assert_says(c, "sort l alpha limit 0 2 get # get h_*->f get h_* get w_*->f",
                "['a' 'x' null null 'b' null null null]");
    assert_says(c, "set h_b-> arrow", "+OK");
    assert_says(c, "sort l alpha limit 1 1 get h_*-> get w_a",
                "['arrow' null]");
}

CALLER_TEST(the_result_replaces_what_is_stored)
{
    struct caller *c = *state;

    for (unsigned i = 0; i < 500; i++)
        caller_says(c, "rpush l %u", i * 7 % 500);
    assert_says(c, "expire l 10", "1");
    assert_says(c, "sort l desc get # get none* store l", "1000");
    assert_string_equal(caller_key_events(c), "sortstore:l ");
    assert_says(c, "lrange l 0 2", "['499' '' '498']");
    assert_says(c, "ttl l", "-1");
    assert_says(c, "sort none store l", "0");
    assert_string_equal(caller_key_events(c), "del:l ");
}
