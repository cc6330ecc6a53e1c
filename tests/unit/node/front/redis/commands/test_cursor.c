/* test_cursor.c - places of SCANs as numbers. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/commands/cursor.h"
#include "node/machine/calls/script/script_context.h"

static bool finds(struct redis_cursors *t, uint64_t cursor, const char *key)
{
    struct buf next = {0};
    bool found = redis_cursors_find(t, cursor, 0, &next);

    assert_true(!found || slice_equal(buf_slice(&next), slice_str(key)));
    buf_release(&next);
    return found;
}

/* Broken: a SCAN that goes on elsewhere, or cannot be repeated. */
TEST(a_number_stands_for_its_place)
{
    struct redis_cursors *t = redis_cursors_new();
    uint64_t a = redis_cursors_put(t, 0, slice_str("key"));
    uint64_t b = redis_cursors_put(t, 0, slice_str(""));
    struct buf next = {0};

    assert_true(a && b && a != b);
    assert_true(redis_cursor_has_place(a) && redis_cursor_has_place(b));
    assert_true(finds(t, a, "key"));
    assert_true(finds(t, a, "key"));
    assert_true(finds(t, b, ""));
    assert_false(finds(t, a + 1, ""));
    assert_false(redis_cursors_find(t, a, 1, &next)); /* another database */
    assert_false(redis_cursor_has_place(0));
    assert_false(redis_cursor_has_place(UINT64_C(2) << 43 | 12345));
    redis_cursors_free(t);
}

/* Broken: no other node could go on, nor this one behind a restart. */
TEST(a_number_follows_from_its_place)
{
    struct redis_cursors *t = redis_cursors_new(), *other = redis_cursors_new();
    uint64_t a = redis_cursors_put(t, 3, slice_str("key"));
    uint64_t behind = redis_cursors_put(t, 0, slice_of("key\0", 4));

    assert_true(a == redis_cursors_put(t, 3, slice_str("key")));
    assert_true(a == redis_cursors_put(other, 3, slice_str("key")));
    assert_true(a < UINT64_C(1) << 53); /* some languages have doubles only */
    assert_true(redis_cursor_is(a, 3, slice_str("key")));
    assert_false(redis_cursor_is(a, 3, slice_str("kez")));
    assert_false(redis_cursor_is(a, 0, slice_str("key")));
    assert_true(redis_cursor_is(behind, 0, slice_str("key")));
    redis_cursors_free(t);
    redis_cursors_free(other);
}

/* Breaks if a scan that changes nodes skips a key, because another scan has
 * stopped just after that key there. */
TEST(the_places_at_and_after_a_key_differ_on_all_nodes)
{
    struct redis_cursors *t = redis_cursors_new(), *other = redis_cursors_new();
    uint64_t at = redis_cursors_put(t, 0, slice_str("key"));

    redis_cursors_put(other, 0, slice_of("key\0", 4));
    assert_false(finds(other, at, "key"));
    redis_cursors_free(t);
    redis_cursors_free(other);
}

/* Broken: what somebody else scans would push a scan out of the table. */
TEST(a_running_scan_holds_one_place)
{
    struct redis_cursors *t = redis_cursors_new();
    uint64_t mine = redis_cursors_put(t, 0, slice_str("mine")), other = 0;
    char key[20] = "";

    for (unsigned i = 0; i < 3 * CURSORS_MAX; i++) {
        assert_true(!i || finds(t, other, key));
        snprintf(key, sizeof key, "%u", i);
        other = redis_cursors_put(t, 0, slice_str(key));
    }
    assert_true(finds(t, mine, "mine"));
    assert_true(finds(t, other, key));
    redis_cursors_free(t);
}

/* Broken: scans that are begun and never go on, or a few places in very long
 * keys, would fill memory. */
TEST(what_is_remembered_is_bounded)
{
    enum { LONG = 60000, FIT = (16 << 20) / LONG };
    struct redis_cursors *t = redis_cursors_new();
    uint64_t first = redis_cursors_put(t, 0, slice_str("first")), last = 0;
    uint8_t *key = xcalloc(1, LONG);
    struct buf next = {0};
    char text[20];

    for (unsigned i = 0; i < CURSORS_MAX; i++) {
        snprintf(text, sizeof text, "%u", i);
        last = redis_cursors_put(t, 0, slice_str(text));
    }
    assert_false(finds(t, first, ""));
    assert_true(finds(t, last, text));
    for (unsigned i = 1; i <= FIT + 1; i++) {
        memcpy(key, &i, sizeof i);
        last = redis_cursors_put(t, 0, slice_of(key, LONG));
        if (i == 1)
            first = last;
    }
    assert_false(redis_cursors_find(t, first, 0, &next));
    assert_true(redis_cursors_find(t, last, 0, &next));
    assert_int_equal(next.size, LONG);
    buf_release(&next);
    redis_cursors_free(t);
    free(key);
}

/* Broken: a scan that changes nodes with each page would walk all keys
 * for each. */
TEST(the_latest_places_of_a_database_are_near)
{
    struct redis_cursors *t = redis_cursors_new();
    struct buf next = {0};

    redis_cursors_put(t, 0, slice_str("a"));
    redis_cursors_put(t, 1, slice_str("c"));
    redis_cursors_put(t, 0, slice_str("d"));
    assert_true(redis_cursors_near(t, 0, 0, &next));
    assert_true(redis_cursors_near(t, 0, 1, &next));
    assert_false(redis_cursors_near(t, 0, 2, &next));
    assert_true(slice_equal(buf_slice(&next), slice_str("da")));
    buf_release(&next);
    redis_cursors_free(t);
}

static void script_finds(const struct script_cursors *s, uint64_t cursor,
                         enum script_place kind, const char *key)
{
    struct buf place = {0};

    assert_int_equal(s->find(s, cursor, &place), kind);
    assert_true(slice_equal(buf_slice(&place), slice_str(key)));
    buf_release(&place);
}

/* Would break: each pass of a script searches elsewhere, so none finishes. */
TEST(a_search_moves_only_when_its_script_says_so)
{
    struct redis_cursors *t = redis_cursors_new(), *other = redis_cursors_new();
    uint64_t unknown = redis_cursors_put(other, 0, slice_str("x"));
    struct script_cursors s;

    redis_cursors_lend(t, 0, &s);
    assert_true(finds(t, s.put(&s, slice_str("a")), "a"));
    s.put(&s, slice_str("b"));
    script_finds(&s, unknown, SCRIPT_PLACE_NEAR, "b");
    s.put(&s, slice_str("c"));
    script_finds(&s, unknown, SCRIPT_PLACE_NEAR, "b");
    s.searched(&s, unknown, slice_str(""));
    s.searched(&s, unknown, slice_str("m"));
    script_finds(&s, unknown, SCRIPT_PLACE_SEARCH, "m");
    assert_true(s.is(&s, unknown, slice_str("x")));
    assert_int_equal(s.put(&s, slice_str("x")), unknown);
    script_finds(&s, unknown, SCRIPT_PLACE_KNOWN, "x");
    redis_cursors_free(t);
    redis_cursors_free(other);
}
