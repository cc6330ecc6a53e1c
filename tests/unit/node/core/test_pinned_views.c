/* test_pinned_views.c - the store views that a loop keeps: how many, for how
 * long, and for whom. */
#include "tests/unit/test.h"

#include "node/core/pinned_views.h"
#include "proto/backup/backup.h"
#include "proto/base/macros.h"

static int held; /* reference count; its address stands in for all views */

enum { GONE_GROUP = 9 };

static void release(const struct pinned_view *m)
{
    assert_ptr_equal(m->view, &held);
    held--;
}

static struct pinned_view *pin(struct pinned_views *b, struct pin_key key,
                               uint32_t group, uint64_t ms)
{
    struct pinned_view *m = pinned_views_add(b, key, group, (instant){ms});

    if (m) {
        m->view = (void *)&held;
        held++;
    }
    return m;
}

static bool add(struct pinned_views *b, uint64_t reader, uint64_t ms)
{
    return pin(b, (struct pin_key){PIN_REPLY, reader, 0}, 1, ms) != NULL;
}

static struct pinned_view *find(struct pinned_views *b, uint64_t reader)
{
    return pinned_views_find(b, (struct pin_key){PIN_REPLY, reader, 0});
}

static bool is_gone(void *arg UNUSED, const struct pinned_view *m)
{
    return m->group == GONE_GROUP;
}

static void expire(struct pinned_views *b, uint64_t ms)
{
    pinned_views_expire(b, (instant){ms}, is_gone, NULL);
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

    fill(&b, PINNED_REPLIES_MAX);
    assert_false(add(&b, 100, PINNED_VIEW_CREDIT_MS - 1));
    assert_int_equal(held, PINNED_REPLIES_MAX);
    pinned_views_remove(&b, PIN_REPLY, 7);
    assert_null(find(&b, 7));
    assert_true(add(&b, 100, 2));
    assert_int_equal(held, PINNED_REPLIES_MAX);
    pinned_views_clear(&b);
}

/* Breaks if a duplicate first request replaces the view being read, or its
 * extra view outlives the reader. */
TEST(a_reader_may_have_several)
{
    const struct pin_key copy = {PIN_REPLY, 1, 9};
    struct pinned_views b;

    fill(&b, 2);
    assert_non_null(pin(&b, copy, 1, 1));
    assert_int_equal(find(&b, 1)->born.ms, 0);
    assert_int_equal(pinned_views_find(&b, copy)->born.ms, 1);
    assert_null(pinned_views_find(&b, (struct pin_key){PIN_REPLY, 0, 9}));
    pinned_views_remove(&b, PIN_REPLY, 1);
    assert_non_null(find(&b, 0));
    assert_int_equal(held, 1);
    pinned_views_clear(&b);
}

/* Breaks if a slow reader locks others out forever, or a reader that waits for
 * a busy worker is evicted. */
TEST(only_the_slow_make_way)
{
    enum { SLOW = 5, WAITS = 6, END_MS = 20000 };
    struct pinned_views b;

    fill(&b, PINNED_REPLIES_MAX);
    pinned_view_asked(find(&b, WAITS), (instant){0});
    for (uint64_t ms = 0; ms <= END_MS; ms += PINNED_VIEW_PIECE_MS)
        for (unsigned i = 0; i < PINNED_REPLIES_MAX; i++)
            if (i != WAITS && (i != SLOW || ms % 1000 == 0))
                read_piece(&b, i, ms);
    assert_true(add(&b, 100, END_MS + 2 * PINNED_VIEW_PIECE_MS));
    assert_null(find(&b, SLOW));
    assert_false(add(&b, 101, END_MS + 2 * PINNED_VIEW_PIECE_MS));
    assert_int_equal(held, PINNED_REPLIES_MAX);
    pinned_views_clear(&b);
}

/* Breaks if a reader that disappears or never finishes pins a view forever. */
TEST(each_goes_in_its_time)
{
    enum { ENDED, SILENT, ENDLESS };
    struct pinned_views b;

    fill(&b, 3);
    pinned_view_asked(find(&b, ENDED), (instant){0});
    pinned_view_answered(find(&b, ENDED), true, (instant){0});
    for (uint64_t ms = 0; ms < PINNED_REPLY_LIFE_MS; ms += 1000) {
        read_piece(&b, ENDLESS, ms);
        expire(&b, ms);
        assert_int_equal(!find(&b, ENDED), ms >= PINNED_VIEW_CREDIT_MS);
        assert_int_equal(!find(&b, SILENT), ms >= PINNED_REPLY_IDLE_MS);
    }
    expire(&b, PINNED_REPLY_LIFE_MS);
    assert_int_equal(held, 0);
}

/* Breaks if one kind takes room from another, or evicts a running backup. */
TEST(each_kind_has_its_share)
{
    enum { MANY = 1000, LATE_MS = BACKUP_IDLE_MS - 1 };
    struct pinned_views b;

    fill(&b, PINNED_REPLIES_MAX);
    for (unsigned i = 0; i < MANY; i++)
        assert_non_null(pin(&b, (struct pin_key){PIN_SHARD, i, 0}, 1, 0));
    for (unsigned i = 0; i < PINNED_BACKUPS_MAX; i++)
        assert_non_null(pin(&b, (struct pin_key){PIN_BACKUP, i, 0}, 1, 0));
    assert_null(pin(&b, (struct pin_key){PIN_BACKUP, MANY, 0}, 1, LATE_MS));
    assert_non_null(pin(&b, (struct pin_key){PIN_BACKUP, MANY, 0}, 2, LATE_MS));
    assert_true(add(&b, MANY, LATE_MS));
    assert_int_equal(held, PINNED_REPLIES_MAX + MANY + PINNED_BACKUPS_MAX + 1);
    pinned_views_clear(&b);
    assert_int_equal(held, 0);
}

/* Breaks if a slow page ends a backup, or an abandoned backup stays. */
TEST(a_backup_ends_only_when_idle)
{
    enum { LONG_MS = 100 * PINNED_REPLY_LIFE_MS };
    struct pinned_views b;
    struct pinned_view *m;

    fill(&b, 0);
    m = pin(&b, (struct pin_key){PIN_BACKUP, 1, 0}, 1, 0);
    pinned_view_asked(m, (instant){0});
    expire(&b, LONG_MS);
    assert_int_equal(held, 1);
    pinned_view_answered(m, false, (instant){LONG_MS});
    expire(&b, LONG_MS + BACKUP_IDLE_MS - 1);
    assert_int_equal(held, 1);
    expire(&b, LONG_MS + BACKUP_IDLE_MS);
    assert_int_equal(held, 0);
}

/* Breaks if a view keeps a replaced store open, or if the shard loses one
 * without knowing it. */
TEST(views_end_with_their_store_except_the_shards)
{
    struct pinned_views b;

    fill(&b, 1);
    for (enum pin_kind kind = 0; kind < PIN_KINDS; kind++)
        assert_non_null(pin(&b, (struct pin_key){kind, 1, 0}, GONE_GROUP, 0));
    expire(&b, 0);
    assert_int_equal(held, 2);
    expire(&b, PINNED_REPLY_LIFE_MS);
    assert_int_equal(held, 1);
    pinned_views_remove(&b, PIN_SHARD, 1);
    assert_int_equal(held, 0);
}
