/* test_geo_search.c - GEOSEARCH, GEORADIUS and their variants. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

#define SICILY "geoadd g 13.361389 38.115556 p 15.087269 37.502669 c"

/* The distances are those of Valkey 9.1. */
CALLER_TEST(each_shape_finds_its_members)
{
    struct caller *c = *state;

    assert_says(c, SICILY, "2");
    assert_says(c, "georadius g 15 37 200 km withdist desc",
                "[['p' '190.4424'] ['c' '56.4413']]");
    assert_says(c, "georadiusbymember_ro g p 166 km", "['p']");
    assert_says(c, "geosearch g frommember c bybox 400 100 km", "['c']");
    assert_says(c, "geosearch g bypolygon 3 12 36 17 36 14 40 withdist asc",
                "[['c' '68186.4700'] ['p' '120941.1765']]");
    assert_says(c, "geosearch g bypolygon 3 14 36 17 36 15 40", "['c']");
    assert_says(c, "geosearch g frommember x byradius 1 m",
                "-ERR member x does not exist");
    assert_says(c, "geosearch g bypolygon 4 12 36 17 36 14 40",
                "-ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
}

/* Would break: trimming to COUNT drops a near member, in a set of many
 * pages. */
CALLER_TEST(count_keeps_the_nearest_of_many)
{
    struct caller *c = *state;

    for (int i = 0; i < 500; i++)
        caller_says(c, "geoadd g 10.%03d 50 m%d", i, i);
    assert_says(c, "georadius g 10.5 50 100 km count 2", "['m499' 'm498']");
    assert_says(c, "georadius g 10.5 50 100 km count 1 desc", "['m0']");
    assert_says(c, "georadius g 10.5 50 100 km count 300 any store to", "300");
    assert_says(c, "geosearchstore g g frommember m0 byradius inf m", "500");
    assert_says(c, "geosearch g frommember m7 byradius 0 m", "['m7']");
}

/* Would break: one call keeps every replica busy for hours. */
CALLER_TEST(a_polygon_has_bounded_work)
{
    enum { MEMBERS = 1 << 12, VERTICES = (1 << 18) + 1 };
    struct caller *c = *state;
    struct buf vertices = {0};

    for (int i = 0; i < MEMBERS; i++)
        caller_says(c, "geoadd g 2 2 m%d", i);
    for (int i = 0; i < VERTICES; i++)
        buf_append(&vertices, i % 2 ? " 1 1" : " 3 3", 4);
    buf_u8(&vertices, 0);
    assert_non_null(strstr(caller_says(c, "geosearchstore to g bypolygon %d%s",
                                       VERTICES, (char *)vertices.data),
                           "-ERR the polygon has too many vertices"));
    buf_release(&vertices);
}

CALLER_TEST(a_stored_result_replaces_its_key)
{
    struct caller *c = *state;

    assert_says(c, SICILY, "2");
    assert_says(c, "set to x", "+OK");
    assert_says(c, "georadius g 15 37 200 km store no storedist to", "2");
    assert_string_equal(caller_key_events(c), "georadiusstore:to ");
    assert_says(c, "zrangebyscore to 56.44 56.45", "['c']");
    assert_says(c, "geosearchstore to g frommember p byradius 1 m", "1");
    assert_string_equal(caller_key_events(c), "geosearchstore:to ");
    assert_says(c, "geosearchstore to none frommember p byradius 1 m", "0");
    assert_string_equal(caller_key_events(c), "del:to ");
    assert_says(c, "georadius_ro g 15 37 1 m store to", "-ERR syntax error");
}
