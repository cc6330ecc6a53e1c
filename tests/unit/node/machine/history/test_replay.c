/* test_replay.c - a group imports an archive's changes after its base. */
#include "tests/unit/node/machine/two_groups.h"

#include "node/machine/state/reclaim.h"
#include "proto/backup/restore_split.h"

enum { NOW = 1000, KEYSPACE = 5 };

static struct side side;
static struct restore_split split;
static uint64_t cut;

static void on_page(void *user UNUSED, unsigned target UNUSED,
                    struct restore_page page)
{
    const struct copy_head head = {
        .flags = COPY_FROZEN | (page.flags & RESTORE_LAST ? COPY_END : 0) |
                 (page.flags & RESTORE_REPLAY ? COPY_REPLAY : 0),
        .pass = 1, .move = RESTORE_MOVE,
        .after = copy_cursor_hash(buf_slice(&page.before))};
    struct buf value = {0};

    copy_head_write(&head, buf_grow(&value, COPY_HEAD_BYTES));
    buf_append(&value, page.items.data, page.items.size);
    assert_true(value.size <= COPY_PAGE_BYTES_MAX);
    assert_int_equal(side_import(&side, NOW, buf_slice(&value)), STATUS_OK);
    buf_release(&value);
    restore_page_release(&page);
}

static void step(enum move_step_kind kind)
{
    uint8_t slots[MOVE_SLOT_BYTES];
    const struct move_step s = {.kind = kind, .id = RESTORE_MOVE, .pass = 1,
                                .slots = kind == MOVE_STEP_IN ? slots : NULL};

    memset(slots, 0xff, sizeof slots);
    assert_int_equal(side_step(&side, NOW, &s), STATUS_OK);
}

static void begin(size_t page_bytes, enum evict_policy evict)
{
    static const struct cluster_map map = {.n_groups = 1};
    static struct map_keyspace keyspace = {.id = KEYSPACE, .counted = true};
    static const struct backup_manifest catalog = {.keyspaces = &keyspace,
                                                   .n_keyspaces = 1};

    side_init(&side, 2, 100);
    if (evict)
        keyspaces_limit(&side.r.m.keyspaces,
                        &(struct keyspace_limits){KEYSPACE, .evict = evict});
    step(MOVE_STEP_IN);
    split = (struct restore_split){.catalog = &catalog, .replays = true,
                                   .page_bytes = page_bytes,
                                   .on_page = on_page};
    restore_split_init(&split, &map);
    assert_true(restore_split_resume(&split, 0, slice_str("")));
}

/* Replays a log file with one item. */
static void change(enum copy_kind kind, const char *name, uint64_t version,
                   uint64_t deadline, size_t size)
{
    const struct layout_value v = {.version = version,
                                   .expire_at_ms = deadline};
    struct buf key = {0}, value = {0}, items = {0};

    layout_data_key_append(&key, KEYSPACE, slice_str(name));
    if (kind != COPY_GONE) {
        layout_value_header(buf_grow(&value, LAYOUT_VALUE_HEADER_BYTES), &v);
        memset(buf_grow(&value, size), 'v', size);
    }
    copy_item_append(
        &(struct copy_item){kind, 0, buf_slice(&key), buf_slice(&value)},
        &items);
    assert_int_equal(restore_split_log(&split, ++cut, 0, buf_slice(&items)),
                     STATUS_OK);
    buf_release(&key);
    buf_release(&value);
    buf_release(&items);
}

/* Ends the restore, and moves the keys, their indexes and usage to `out`. */
static void finish(struct buf *out, uint64_t keys)
{
    const struct group_keyspace *usage;

    restore_split_end(&split);
    step(MOVE_STEP_TAKE);
    usage = keyspaces_counted(&side.r.m.keyspaces, KEYSPACE);
    assert_non_null(usage);
    assert_int_equal(usage->keys, keys);
    buf_u64(out, usage->bytes);
    for (unsigned i = 0; i < side.r.store.n; i++) {
        const struct copy_item row = {COPY_RECORD, 0,
                                      mem_row_key(&side.r.store.v[i]),
                                      mem_row_value(&side.r.store.v[i])};
        uint8_t kind = row.key.data[0];
        if (kind == LAYOUT_DATA || kind == LAYOUT_DEADLINE ||
            kind == LAYOUT_EVICTION)
            copy_item_append(&row, out);
    }
    restore_split_release(&split);
    side_release(&side);
}

static void replay_history(void)
{
    change(COPY_RECORD, "patched", 1, 5000, 90);
    change(COPY_SAME, "patched", 1, 0, 0);
    change(COPY_SAME, "patched", 1, 6000, 0);
    change(COPY_SAME, "patched", 1, 7000, 0);
    change(COPY_RECORD, "replaced", 2, 5000, 90);
    change(COPY_SAME, "replaced", 2, 6000, 0);
    change(COPY_RECORD, "replaced", 3, 5000, 10);
    change(COPY_SAME, "replaced", 2, 8000, 0);
    change(COPY_RECORD, "deleted", 4, 0, 10);
    change(COPY_SAME, "deleted", 4, 6000, 0);
    change(COPY_GONE, "deleted", 0, 0, 0);
    change(COPY_SAME, "deleted", 4, 9000, 0);
    change(COPY_GONE, "absent", 0, 0, 0);
}

/* Breaks if replaced records leave usage or index rows behind, or if the result
 * depends on where pages end. */
TEST(a_history_equals_its_final_state)
{
    for (unsigned evict = EVICT_NONE; evict <= EVICT_LAST; evict++)
        for (size_t page_bytes = 1; page_bytes < 1000; page_bytes += 50) {
            struct buf expected = {0}, got = {0};
            begin(page_bytes, evict);
            change(COPY_RECORD, "patched", 1, 7000, 90);
            change(COPY_RECORD, "replaced", 3, 5000, 10);
            finish(&expected, 2);
            begin(page_bytes, evict);
            replay_history();
            finish(&got, 2);
            assert_true(slice_equal(buf_slice(&got), buf_slice(&expected)));
            buf_release(&expected);
            buf_release(&got);
        }
}

/* Breaks if an item after a flush sees the record from before it. */
TEST(a_flush_resets_usage_and_the_eviction_index)
{
    static const uint8_t key[] = {LAYOUT_FLUSH, 0, 0, 0, KEYSPACE};
    struct buf flush = {0};

    copy_item_append(&(struct copy_item){COPY_FLUSH, SLOT_COUNT,
                                         slice_of(key, sizeof key),
                                         slice_str("")}, &flush);
    for (size_t page_bytes = 1; page_bytes < 500; page_bytes += 50) {
        struct buf expected = {0}, got = {0};
        begin(page_bytes, EVICT_LAST);
        change(COPY_RECORD, "both", 3, 0, 10);
        finish(&expected, 1);
        begin(page_bytes, EVICT_LAST);
        change(COPY_RECORD, "both", 1, 0, 90);
        change(COPY_RECORD, "before", 2, 0, 90);
        assert_int_equal(restore_split_log(&split, ++cut, 0, buf_slice(&flush)),
                         STATUS_OK);
        change(COPY_SAME, "before", 2, 6000, 0);
        change(COPY_RECORD, "both", 3, 0, 10);
        finish(&got, 1);
        assert_true(slice_equal(buf_slice(&got), buf_slice(&expected)));
        buf_release(&expected);
        buf_release(&got);
    }
    buf_release(&flush);
}

TEST(the_largest_record_fits_a_page)
{
    static char name[KEY_BYTES_MAX + 1];
    struct buf got = {0};

    memset(name, 'k', KEY_BYTES_MAX);
    begin(COPY_BYTES, EVICT_NONE);
    change(COPY_RECORD, name, 1, 0, 1000);
    change(COPY_RECORD, name, 2, 0, VALUE_BYTES_MAX);
    change(COPY_SAME, name, 2, 5000, 0);
    finish(&got, 1);
    assert_int_equal(get_u64(got.data), KEY_BYTES_MAX + VALUE_BYTES_MAX);
    buf_release(&got);
}

/* Most archived deadlines have passed, but a later file may remove them. */
TEST(nothing_expires_during_a_replay)
{
    const struct sweep_line line = {
        {NOW - 1, LAYOUT_DATA, KEYSPACE, slice_str("k")}, SWEEP_UNKNOWN};
    struct buf sweep = {0}, got = {0};
    unsigned rows;

    begin(1, EVICT_NONE);
    change(COPY_RECORD, "k", 1, NOW - 1, 10);
    rows = side.r.store.n;
    sweep_begin(&sweep);
    sweep_add(&sweep, &line);
    side_do(&side, NOW,
            &(struct operation){.op = OP_SWEEP, .value = buf_slice(&sweep)});
    assert_int_equal(side.r.store.n, rows);
    change(COPY_SAME, "k", 1, 0, 0);
    assert_int_equal(rig_lines(&side.r), 0);
    finish(&got, 1);
    buf_release(&sweep);
    buf_release(&got);
}

/* The log has only the changed pages of a tree that died before the base. */
TEST(the_audit_reclaims_a_partial_tree)
{
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    const struct slice page = layout_page_key(key, KEYSPACE, 1, 70);
    struct table_walk walk = {.t = &side.r.store};
    const struct copy_source store = table_source(&walk);
    struct buf items = {0}, lines = {0}, next = {0};
    size_t size;

    begin(1, EVICT_NONE);
    copy_item_append(&(struct copy_item){COPY_RECORD, 0,
                                         slice_of(key, COPY_TREE_KEY_BYTES),
                                         slice_of("\0k", 2)}, &items);
    copy_item_append(
        &(struct copy_item){COPY_RECORD, 0, page, slice_of("\0\0p", 3)},
        &items);
    assert_int_equal(restore_split_log(&split, ++cut, 0, buf_slice(&items)),
                     STATUS_OK);
    restore_split_end(&split);
    step(MOVE_STEP_TAKE);
    assert_int_equal(side.r.m.blind, side.r.index);
    assert_true(table_get(&walk, page, NULL, &size));
    assert_int_equal(reclaim_run(&store, slice_str("w"), &lines, &next),
                     STATUS_OK);
    side_do(&side, NOW,
            &(struct operation){.op = OP_RECLAIM, .value = buf_slice(&lines)});
    assert_false(table_get(&walk, page, NULL, &size));
    buf_release(&items);
    buf_release(&lines);
    buf_release(&next);
    restore_split_release(&split);
    side_release(&side);
}

static enum status check_patch(unsigned flags, const char *key, size_t size)
{
    const uint8_t value[32] = {LAYOUT_VALUE_FORMAT};
    const struct copy_item patch = {COPY_SAME, 0, slice_str(key),
                                    slice_of(value, size)};
    struct copy_head head = {.flags = flags, .pass = 1, .move = 1};
    struct buf page = {0};
    enum status st;

    copy_head_write(&head, buf_grow(&page, COPY_HEAD_BYTES));
    copy_item_append(&patch, &page);
    st = copy_check(buf_slice(&page), &head);
    buf_release(&page);
    return st;
}

TEST(a_patch_is_the_header_of_a_key)
{
    assert_int_equal(check_patch(COPY_REPLAY, "d1234k", 20), STATUS_OK);
    assert_int_equal(check_patch(0, "d1234k", 20), STATUS_CORRUPT);
    assert_int_equal(check_patch(COPY_REPLAY, "f1234k", 20), STATUS_CORRUPT);
    assert_int_equal(check_patch(COPY_REPLAY, "d1234k", 21), STATUS_CORRUPT);
}
