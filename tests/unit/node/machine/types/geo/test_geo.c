/* test_geo.c - GEOADD, GEOPOS, GEOHASH and GEODIST. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

/* The expected scores, hashes and distances come from Valkey 9.1. */
CALLER_TEST(members_have_the_positions_that_redis_gives_them)
{
    struct caller *c = *state;

    assert_says(c, "geoadd g 13.361389 38.115556 p 15.087269 37.502669 c", "2");
    assert_string_equal(caller_key_events(c), "zadd:g ");
    assert_says(c, "zcount g 3479099956230698 3479099956230698", "1");
    assert_says(c, "geohash g p none", "['sqc8b49rny0' null]");
    assert_says(c, "geodist g p c", "'166274.1516'");
    assert_says(c, "geodist g p c km", "'166.2742'");
    assert_says(c, "geodist g p none", "null");
    assert_non_null(strstr(caller_says(c, "geopos g p"), "[[13.36"));
    assert_says(c, "geopos g none", "[noarray]");
}

CALLER_TEST(options_and_errors_keep_members_from_changing)
{
    struct caller *c = *state;

    assert_says(c, "geoadd g xx 1 1 a", "0");
    assert_says(c, "geoadd g 1 1 a 1 86 b",
                "-ERR invalid longitude,latitude pair 1.000000,86.000000");
    assert_says(c, "geoadd g nx ch nx", "-ERR syntax error");
    assert_says(c, "exists g", "0");
    assert_says(c, "geoadd g 1 1 a", "1");
    assert_says(c, "geoadd g nx ch 2 2 a", "0");
    assert_says(c, "geoadd g ch 1 1 a", "0");
    assert_says(c, "geoadd g ch 2 2 a", "1");
}
