/* test_prefixes.c - the prefixes of BCAST mode. */
#include "node/front/redis/tracking/prefixes.h"

#include "tests/unit/node/core/core_test.h"

static const char *add(struct prefixes *p, const char *a, const char *b)
{
    static char text[256];

    return prefixes_add(p, (struct slice[]){slice_str(a), slice_str(b)}, 2,
                        text, sizeof text);
}

TEST(a_key_matches_its_one_prefix)
{
    struct prefixes p = {0};

    assert_int_equal(prefixes_match(&p, slice_str("a")), -1);
    assert_null(add(&p, "user:", "cart:"));
    assert_null(add(&p, "z", "d"));
    assert_int_equal(prefixes_match(&p, slice_str("cart:")), 0);
    assert_int_equal(prefixes_match(&p, slice_str("user:1")), 2);
    assert_int_equal(prefixes_match(&p, slice_str("user")), -1);
    assert_int_equal(prefixes_match(&p, slice_str("a")), -1);
    prefixes_release(&p);
}

/* Breaks if a refused command adds some of its prefixes. */
TEST(overlaps_and_excess_add_nothing)
{
    static char large[PREFIXES_BYTES_MAX];
    struct prefixes p = {0};

    assert_null(add(&p, "foo", "bar"));
    assert_non_null(strstr(add(&p, "x", "fo"), "'fo' overlaps with an "
                                               "existing prefix 'foo'"));
    assert_non_null(strstr(add(&p, "x", "xy"), "another provided prefix 'xy'"));
    memset(large, 'l', sizeof large - 1);
    assert_non_null(strstr(add(&p, "x", large), "64 KiB"));
    assert_int_equal(p.n, 2);
    prefixes_release(&p);
}
