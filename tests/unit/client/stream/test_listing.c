/* test_listing.c - listings over fake nodes, whose pages can end inside a
 * common prefix. */
#include "client/stream/cursor.h"
#include "client/stream/listing.h"
#include "tests/unit/client/fixture.h"

#include <stdio.h>

static const char *const expected[] = {"a a: b b: c c: d d: ",
                                       "d: d c: c b: b a: a "};

struct listed {
    struct coat_scan *scan;
    char text[256];
    char *cursor;
    bool done, unfinished;
    struct cluster_map *moving; /* its slots move after the second entry */
    unsigned entries;
};

static void on_entry(const struct coat_entry *e, void *user)
{
    struct listed *l = user;
    size_t used = strlen(l->text);

    snprintf(l->text + used, sizeof l->text - used, "%.*s ", (int)e->key.size,
             (const char *)e->key.data);
    assert_string_equal(coat_scan_type(l->scan),
                        e->key.size == 2 ? "prefix" : "string");
    if (++l->entries != 2 || !l->moving)
        return;
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        l->moving->owner[i] = 1;
    l->moving->epoch++;
}

static void on_end(enum coat_status st, const char *detail UNUSED, void *user)
{
    struct listed *l = user;

    assert_int_equal(st, COAT_OK);
    free(l->cursor);
    l->cursor = coat_scan_cursor(l->scan);
    l->unfinished = coat_scan_unfinished(l->scan);
    l->done = true;
}

static struct fixture *begin_filled(void)
{
    struct coat_options o = {sizeof o, .consistency = COAT_PER_KEY};
    struct fixture *t = begin_with(1, o);

    for (int i = 0; i < 120; i++) {
        char key[16];
        snprintf(key, sizeof key, "%c:%d", 'a' + i % 4, i);
        if (i < 4)
            key[1] = 0;
        fake_put(&t->f, key, "v");
    }
    return t;
}

static struct coat_scan_options options_of(unsigned flags, unsigned page_keys)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    o.delimiter = COAT_STR(":");
    o.flags = flags;
    o.page_keys = page_keys;
    return o;
}

/* Continues the listing. A budget is used up from the start. */
static void run(struct fixture *t, struct coat_scan_options o, struct listed *l)
{
    o.cursor = l->cursor;
    l->done = false;
    assert_false(coat_scan_start(t->c, &o, on_entry, on_end, l, &l->scan));
    if (o.budget)
        l->scan->budget_end.ms = 1;
    run_until(&t->loop, &l->done);
}

TEST(each_prefix_is_listed_once)
{
    for (unsigned flags = 0; flags <= COAT_REVERSE; flags++) {
        struct fixture *t = begin_filled();
        struct listed l = {0};
        run(t, options_of(flags, 2), &l);
        assert_string_equal(l.text, expected[flags]);
        free(l.cursor);
        stop(t);
    }
}

TEST(a_slot_move_repeats_and_hides_no_prefix)
{
    for (unsigned flags = 0; flags <= COAT_REVERSE; flags++) {
        struct fixture *t = begin_filled();
        struct listed l = {.moving = t->f.map};
        run(t, options_of(flags, 1), &l);
        assert_string_equal(l.text, expected[flags]);
        free(l.cursor);
        stop(t);
    }
}

TEST(a_spent_budget_still_makes_progress)
{
    for (unsigned i = 0; i < 12; i++) {
        struct fixture *t = begin_filled();
        struct coat_scan_options o = options_of(i & 1, 1 + i / 4 * 8);
        struct listed l = {0};
        unsigned rounds = 0;
        o.type = i & 2 ? "hash" : "string";
        o.budget = 1;
        do {
            run(t, o, &l);
            assert_true(++rounds <= 120);
        } while (l.unfinished);
        assert_true(rounds > 1);
        assert_string_equal(l.text, i & 2 ? "" : expected[i & 1]);
        free(l.cursor);
        stop(t);
    }
}

/* Otherwise a key that is named like a common prefix would be deleted. */
TEST(counting_and_deleting_refuse_a_delimiter)
{
    struct fixture *t = begin_filled();
    struct coat_scan_options o = options_of(0, 0);

    assert_int_equal(coat_count(t->c, &o, NULL, NULL), COAT_INVALID);
    assert_int_equal(coat_delete_range(t->c, &o, 0, NULL, NULL), COAT_INVALID);
    stop(t);
}

TEST(a_cursor_cannot_widen_the_range)
{
    static const char *const outside[2][2] = {{"a", "a:"}, {"d", "d:"}};
    struct fixture *t = begin_filled();

    for (unsigned i = 0; i < 8; i++) {
        struct coat_scan_options o = options_of(i & 1 ? COAT_REVERSE : 0, 0);
        struct coat_scan *scan;
        char *cursor;

        o.prefix = COAT_STR("b");
        assert_false(coat_scan_start(t->c, &o, NULL, NULL, NULL, &scan));
        cursor = cursor_text(i & 2 ? CURSOR_SCAN_BOUND : CURSOR_SCAN,
                             scan->identity, slice_str(outside[i & 1][i / 4]));
        coat_scan_cancel(scan);
        o.cursor = cursor;
        assert_int_equal(coat_scan_start(t->c, &o, NULL, NULL, NULL, NULL),
                         COAT_BAD_CURSOR);
        free(cursor);
    }
    stop(t);
}
