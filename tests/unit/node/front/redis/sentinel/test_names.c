/* test_names.c - the list of master names that clients have asked Sentinel
 * about. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/front/redis/sentinel/names.h"

static void fill(struct sentinel_names *s, char prefix, uint32_t minute)
{
    char name[20];

    for (unsigned i = 0; i < 10 * SENTINEL_NAMES_MAX; i++) {
        snprintf(name, sizeof name, "%u%c", i, prefix);
        sentinel_names_use(s, slice_str(name), minute);
    }
}

static void send_names(const struct sentinel_names *from,
                       struct sentinel_names *to)
{
    struct buf b = {0};

    sentinel_names_encode(from, &b);
    assert_true(sentinel_names_check(buf_slice(&b)));
    sentinel_names_merge(to, buf_slice(&b));
    buf_release(&b);
}

/* Breaks if the list of master names grows without bound, or drops a name in
 * use, whose clients then get no failover events. */
TEST(the_least_recently_used_name_goes)
{
    static struct sentinel_names s;

    assert_true(sentinel_names_use(&s, slice_str("idle"), 1));
    assert_true(sentinel_names_use(&s, slice_str("busy"), 1));
    assert_false(sentinel_names_use(&s, slice_str("busy"), 1));
    assert_true(sentinel_names_use(&s, slice_str("busy"), 3));
    fill(&s, 'a', 2);
    assert_int_equal(s.n, SENTINEL_NAMES_MAX);
    assert_true(sentinel_names_has(&s, slice_str("busy")));
    assert_false(sentinel_names_has(&s, slice_str("idle")));
}

/* Breaks if sentinels keep exchanging their full lists forever. */
TEST(full_lists_converge)
{
    static struct sentinel_names a, b;

    fill(&a, 'a', 7);
    fill(&b, 'b', 7);
    assert_int_not_equal(a.digest, b.digest);
    send_names(&a, &b);
    send_names(&b, &a);
    assert_int_equal(a.digest, b.digest);
    for (unsigned i = 0; i < a.n; i++)
        assert_true(sentinel_names_has(&b, slice_str(a.v[i].text)));
}
