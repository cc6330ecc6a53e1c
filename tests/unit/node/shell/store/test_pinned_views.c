/* test_pinned_views.c - the store views kept for long replies: how many, for
 * how long, and for whom. */
#include "tests/unit/test.h"

#include "node/shell/store/pinned_views.h"
#include "proto/base/macros.h"

static int held; /* reference count; its address stands in for all views */

static void release(struct store_view *view)
{
    assert_ptr_equal(view, &held);
    held--;
}

static bool add(struct pinned_views *b, uint64_t reader, uint64_t ms)
{
    held++;
    return pinned_views_add(
        b, (struct pinned_view){.view = (void *)&held, .reader = reader},
        (instant){ms});
}

static struct pinned_view *find(struct pinned_views *b, uint64_t reader)
{
    return pinned_views_find(b, reader, 0);
}

static void fill(struct pinned_views *b, unsigned n)
{
    *b = (struct pinned_views){.release = release};
    held = 0;
    for (unsigned i = 0; i < n; i++)
        assert_true(add(b, i, 0));
}

static void read_piece(struct pinned_views *b, uint64_t reader, uint64_t ms)
{
    pinned_view_asked(find(b, reader), (instant){ms});
    pinned_view_answered(find(b, reader), false, (instant){ms});
}

/* Breaks if the number of views is unbounded. */
TEST(there_is_one_for_each_of_so_many_readers)
{
    struct pinned_views b;

    fill(&b, PINNED_VIEWS_MAX);
    assert_false(add(&b, 100, PINNED_VIEW_CREDIT_MS - 1));
    assert_int_equal(held, PINNED_VIEWS_MAX);
    pinned_views_remove(&b, find(&b, 7));
    assert_null(find(&b, 7));
    assert_true(add(&b, 100, 2));
    assert_int_equal(held, PINNED_VIEWS_MAX);
}

/* Breaks if a duplicate first request replaces the view being read, or its
 * extra view outlives the reader. */
TEST(a_reader_may_have_several)
{
    const struct pinned_view copy = {
        .view = (void *)&held, .reader = 1, .number = 9};
    struct pinned_views b;

    fill(&b, 2);
    held++;
    assert_true(pinned_views_add(&b, copy, (instant){1}));
    assert_int_equal(pinned_views_find(&b, 1, 0)->born.ms, 0);
    assert_int_equal(pinned_views_find(&b, 1, 9)->born.ms, 1);
    assert_null(pinned_views_find(&b, 0, 9));
    pinned_views_remove_reader(&b, 1);
    assert_non_null(find(&b, 0));
    assert_int_equal(held, 1);
}

/* Breaks if a slow reader locks others out forever, or a reader that waits for
 * a busy worker is evicted. */
TEST(only_the_slow_make_way)
{
    enum { SLOW = 5, WAITS = 6, END_MS = 20000 };
    struct pinned_views b;

    fill(&b, PINNED_VIEWS_MAX);
    pinned_view_asked(find(&b, WAITS), (instant){0});
    for (uint64_t ms = 0; ms <= END_MS; ms += PINNED_VIEW_PIECE_MS)
        for (unsigned i = 0; i < PINNED_VIEWS_MAX; i++)
            if (i != WAITS && (i != SLOW || ms % 1000 == 0))
                read_piece(&b, i, ms);
    assert_true(add(&b, 100, END_MS + 2 * PINNED_VIEW_PIECE_MS));
    assert_null(find(&b, SLOW));
    assert_false(add(&b, 101, END_MS + 2 * PINNED_VIEW_PIECE_MS));
    assert_int_equal(held, PINNED_VIEWS_MAX);
}

/* Breaks if a reader that disappears or never finishes pins a view forever. */
TEST(each_goes_in_its_time)
{
    enum { ENDED, SILENT, ENDLESS };
    struct pinned_views b;

    fill(&b, 3);
    pinned_view_asked(find(&b, ENDED), (instant){0});
    pinned_view_answered(find(&b, ENDED), true, (instant){0});
    for (uint64_t ms = 0; ms < PINNED_VIEW_LIFE_MS; ms += 1000) {
        read_piece(&b, ENDLESS, ms);
        pinned_views_expire(&b, (instant){ms});
        assert_int_equal(!find(&b, ENDED), ms >= PINNED_VIEW_CREDIT_MS);
        assert_int_equal(!find(&b, SILENT), ms >= PINNED_VIEW_IDLE_MS);
    }
    pinned_views_expire(&b, (instant){PINNED_VIEW_LIFE_MS});
    assert_int_equal(held, 0);
}
