/* test_restore_split.c - pages of a backup and of many log files. */
#include "tests/unit/test.h"

#include "proto/backup/restore_split.h"

enum { CUTS = 200, DROPPED = 7 };

struct group {
    struct buf at, items;
    unsigned pages, pages_max;
    bool done;
};

static void on_page(void *user, unsigned target, struct restore_page page)
{
    struct group *g = (struct group *)user + target;
    struct reader r = reader_of(buf_slice(&page.items));
    struct copy_item item;

    if (g->pages < g->pages_max) {
        assert_true(slice_equal(buf_slice(&page.before), buf_slice(&g->at)));
        while (copy_item_read(&r, &item) == STATUS_OK) {
            assert_true(item.kind != COPY_GONE || page.flags & RESTORE_REPLAY);
            copy_position_after(&item, &g->at);
            if (item.kind != COPY_HERE)
                copy_item_append(&item, &g->items);
        }
        g->pages++;
        g->done = page.flags & RESTORE_LAST;
    }
    restore_page_release(&page);
}

/* A deleted page of a tree has no slot but its mark. */
static void add_part(struct restore_split *s, unsigned cut, unsigned part)
{
    uint8_t key[COPY_PAGE_KEY_BYTES] = {'t', [15] = (uint8_t)cut,
                                        (uint8_t)part};
    const struct copy_item gone = {COPY_GONE, cut, slice_of(key, sizeof key)};
    const struct copy_item counter = {COPY_RECORD, SLOT_COUNT, slice_str("n")};
    struct buf items = {0};

    copy_item_append(&gone, &items);
    key[4] = DROPPED;
    copy_item_append(&gone, &items);
    copy_item_append(&counter, &items);
    assert_int_equal(restore_split_log(s, cut, part, buf_slice(&items)),
                     STATUS_OK);
    buf_release(&items);
}

static void split(struct group groups[2], size_t page_bytes)
{
    static struct cluster_map map = {.n_groups = 2};
    const struct backup_manifest catalog = {
        .keyspaces = &(struct map_keyspace){0}, .n_keyspaces = 1};
    const struct copy_item counter = {COPY_RECORD, 0, slice_str("n")};
    const struct copy_item settings = {COPY_RECORD, 0, slice_str("k1234")};
    struct restore_split s = {.catalog = &catalog, .replays = true,
                              .page_bytes = page_bytes, .on_page = on_page,
                              .user = groups};

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        map.owner[i] = 1 + i % 2;
    restore_split_init(&s, &map);
    for (unsigned i = 0; i < 2; i++)
        assert_true(groups[i].done ||
                    restore_split_resume(&s, i, buf_slice(&groups[i].at)));
    for (unsigned i = 0; i < 20 && !restore_split_first_cut(&s); i++)
        restore_split_backup(&s, i % 2 ? &counter : &settings,
                             (struct restore_position){.item = i});
    for (unsigned i = 2; i < 2 * CUTS + 2; i++)
        if (i / 2 >= restore_split_first_cut(&s))
            add_part(&s, i / 2, i % 2);
    restore_split_end(&s);
    s.id[0]++;
    assert_false(restore_split_resume(&s, 0, buf_slice(&groups[0].at)));
    restore_split_release(&s);
}

static void release(struct group *g)
{
    buf_release(&g->at);
    buf_release(&g->items);
}

TEST(small_files_share_a_page)
{
    struct group groups[2] = {{.pages_max = 1}, {.pages_max = 1}};

    split(groups, 1 << 20);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(groups[i].done);
        assert_int_equal(groups[i].items.size,
                         CUTS * (COPY_ITEM_BYTES + COPY_PAGE_KEY_BYTES) +
                             (10 + 2 * CUTS) * (COPY_ITEM_BYTES + 1));
        release(&groups[i]);
    }
}

TEST(interruptions_repeat_and_skip_nothing)
{
    struct group whole[2] = {{.pages_max = 1}, {.pages_max = 1}};
    struct group resumed[2] = {0};

    split(whole, 1 << 20);
    for (unsigned run = 0; !resumed[0].done || !resumed[1].done; run++) {
        assert_true(run < 4 * CUTS);
        resumed[0].pages_max += 1;
        resumed[1].pages_max += 3;
        split(resumed, 10 + run % 7 * 20);
    }
    for (unsigned i = 0; i < 2; i++) {
        assert_true(slice_equal(buf_slice(&whole[i].items),
                                buf_slice(&resumed[i].items)));
        release(&whole[i]);
        release(&resumed[i]);
    }
}
