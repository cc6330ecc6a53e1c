/* test_image_bits.c - a Bloom filter's changes, from its group to a restore. */
#include "tests/unit/node/machine/history/archiving.h"

#include "node/machine/history/image_read.h"
#include "proto/archive/archive.h"
#include "proto/backup/restore_split.h"
#include "proto/base/rng.h"

enum { NOW = 1000, CUTS = 6, FILTER_BYTES = 5520 };

static struct side source;
static struct mem_table stores[CUTS + 1]; /* at each cut */
static uint64_t cut;
static struct buf items;

static void say(const char *format, unsigned n)
{
    char line[96];

    snprintf(line, sizeof line, format, n, n);
    rig_call(&source.r, line);
}

static void end_entry(void)
{
    rig_close(&source.r, NOW);
    side_run(&source);
}

static void take_cut(void)
{
    add_cut(&source, ++cut);
    end_entry();
    mem_table_copy(&stores[cut], &source.r.store);
}

/* Takes the first cut, with a filter that has all of its blocks. */
static void begin(unsigned level)
{
    side_init(&source, 1, 1);
    source.r.level = level;
    cut = 0;
    say("bf.reserve k 0.01 4000", 0);
    for (unsigned i = 0; i < 20; i++)
        say("bf.add k first%u", i);
    take_cut();
}

static void finish(void)
{
    side_release(&source);
    buf_release(&items);
    for (; cut; cut--) {
        mem_table_release(&stores[cut]);
        stores[cut] = (struct mem_table){0};
    }
}

/* Appends the changes between two cuts to `items`, in pages of one item. */
static enum status ship(uint64_t from, uint64_t to, unsigned level)
{
    struct table_walk walk = {.t = &source.r.store};
    const struct copy_source view = table_source(&walk);
    struct buf at = {0}, reply = {0};
    struct archive_image image;
    struct archive_page page;
    enum status st;

    do {
        buf_clear(&reply);
        st = image_read(
            &view,
            &(struct archive_request){ARCHIVE_IMAGES, .from = from, .to = to,
                                      .bytes = 1, .sequence = level,
                                      .at = buf_slice(&at)},
            &reply);
        if (st != STATUS_OK)
            break;
        assert_int_equal(archive_page_decode(buf_slice(&reply), &page), 0);
        for (struct reader in = reader_of(page.rows); reader_left(&in);) {
            assert_int_equal(archive_image_read(&in, &image), STATUS_OK);
            copy_item_append(&image.item, &items);
        }
        buf_clear(&at);
        buf_append(&at, page.next.data, page.next.size);
    } while (at.size);
    buf_release(&at);
    buf_release(&reply);
    return st;
}

static void import(struct side *g, struct slice page_items)
{
    const struct copy_head head = {
        .flags = COPY_FROZEN | COPY_REPLAY, .pass = 1, .move = RESTORE_MOVE,
        .after = copy_cursor_hash(buf_slice(&g->r.m.move.at))};
    struct buf page = {0};

    copy_head_write(&head, buf_grow(&page, COPY_HEAD_BYTES));
    buf_append(&page, page_items.data, page_items.size);
    assert_int_equal(side_import(g, NOW, buf_slice(&page)), STATUS_OK);
    buf_release(&page);
}

/* Replays `items` twice over the pages of `base`, and compares with the last
 * cut. */
static void check_restore(const struct mem_table *base)
{
    uint8_t slots[MOVE_SLOT_BYTES];
    const struct move_step in = {.kind = MOVE_STEP_IN, .id = RESTORE_MOVE,
                                 .pass = 1, .slots = slots};
    const struct mem_table *last = &stores[cut];
    struct write_set set = {0};
    struct side target;

    side_init(&target, 2, 100);
    memset(slots, 0xff, sizeof slots);
    assert_int_equal(side_step(&target, NOW, &in), STATUS_OK);
    for (unsigned i = 0; i < base->n; i++)
        if (layout_is_page_key(mem_row_key(&base->v[i])))
            write_set_put(&set, mem_row_key(&base->v[i]),
                          mem_row_value(&base->v[i]));
    mem_table_apply(&target.r.store, &set);
    for (unsigned pass = 0; pass < 2; pass++) {
        import(&target, buf_slice(&items));
        assert_int_equal(rig_rows(&target.r, LAYOUT_PAGE),
                         rig_rows(&source.r, LAYOUT_PAGE));
        for (const struct mem_row *r = last->v; r < last->v + last->n; r++)
            if (layout_is_page_key(mem_row_key(r)))
                assert_true(slice_equal(
                    mem_row_value(r),
                    mem_row_value(
                        mem_table_get(&target.r.store, mem_row_key(r)))));
    }
    write_set_release(&set);
    side_release(&target);
}

static bool has_bits(void)
{
    struct reader r = reader_of(buf_slice(&items));
    struct copy_item i;

    while (reader_left(&r) && copy_item_read(&r, &i) == STATUS_OK)
        if (i.kind == COPY_BITS)
            return true;
    return false;
}

TEST(an_item_costs_its_bits)
{
    begin(SINCE_9);
    say("bf.add k new", 0);
    end_entry();
    take_cut();
    assert_int_equal(ship(1, 2, SERVING_LEVEL_MIN - 1), STATUS_DENIED);
    buf_clear(&items);
    assert_int_equal(ship(1, 2, FEATURE_LEVEL), STATUS_OK);
    assert_true(has_bits());
    assert_in_range(items.size, 1, 2000); /* the short block is in a leaf */
    check_restore(&stores[1]);
    finish();
}

TEST(many_items_cost_no_more_than_their_pages)
{
    begin(SINCE_9);
    for (unsigned i = 0; i < 300; i++) {
        say("bf.madd k a%u b%u", i);
        end_entry();
    }
    take_cut();
    assert_int_equal(ship(1, 2, FEATURE_LEVEL), STATUS_OK);
    assert_in_range(items.size, 1, FILTER_BYTES + 1000);
    check_restore(&stores[1]);
    finish();
}

TEST(level_8_archives_whole_pages)
{
    begin(SINCE_8);
    say("bf.add k new", 0);
    end_entry();
    take_cut();
    assert_int_equal(ship(1, 2, FEATURE_LEVEL), STATUS_OK);
    assert_false(has_bits());
    check_restore(&stores[1]);
    finish();
}

/* Breaks if a cut that was logged for an agent of 0.3.0 is not replayed. */
TEST(a_marked_cut_of_level_9_keeps_whole_pages)
{
    uint8_t value[IMAGES_CUT_BYTES + 1] = {0};
    struct operation marked;

    begin(SINCE_8);
    source.r.level = SINCE_9;
    marked = images_cut_operation(value, ++cut, 102, 0);
    marked.value.size++;
    rig_add(&source.r, &marked);
    end_entry();
    say("bf.add k new", 0);
    end_entry();
    take_cut();
    assert_int_equal(ship(1, 3, FEATURE_LEVEL), STATUS_OK);
    assert_false(has_bits());
    check_restore(&stores[1]);
    finish();
}

/* Breaks if a leader with an old map drops items that were acknowledged. */
TEST(a_commit_grows_a_filter_as_its_coordinator_did)
{
    begin(SINCE_8);
    say("bf.reserve full 0.01 1 expansion 1", 0);
    for (unsigned i = 0; i < 40; i++)
        say("bf.add full %u", i);
    end_entry();
    for (uint64_t n = 1; n <= 2; n++) {
        add_prepare(&source, n, "full");
        add_commit(&source,
                   &(struct commit){{n, 1}, NOW, 0, 1, .level_9 = n == 2},
                   "bf.madd full new");
        end_entry();
        assert_string_equal(rig_says(&source.r, "bf.card full"),
                            n == 2 ? "33" : "32");
    }
    finish();
}

/* Overwrites a block. Zeroes remove it, so that its page can be reused. */
static void load_block(unsigned block, uint8_t byte)
{
    uint8_t bytes[1032];
    char iterator[16];
    struct slice words[] = {slice_str(""), slice_str("k"), {0},
                            slice_of(bytes, sizeof bytes)};
    struct buf value = {0};
    struct operation o;

    memset(bytes, byte, sizeof bytes);
    snprintf(iterator, sizeof iterator, "%zu", 1 + (block + 1) * sizeof bytes);
    words[2] = slice_str(iterator);
    call_encode(&(struct call_words){call_kind(CALL_BF_LOADCHUNK), words, 4}, 0,
                &value, &o);
    rig_add(&source.r, &o);
    buf_release(&value);
}

/* Breaks if bits return after a chunk has cleared them, even in an entry of a
 * leader that knows only level 8, or if they harm a base that is ahead. */
TEST(any_later_base_replays_to_the_same_pages)
{
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct rng rng;

        rng_init(&rng, seed);
        begin(SINCE_9);
        for (unsigned i = 1; cut < CUTS; i++) {
            source.r.level = rng_below(&rng, 4) ? SINCE_9 : SINCE_8;
            do {
                if (rng_below(&rng, 5))
                    say("bf.add k %u", (unsigned)rng_next(&rng));
                else
                    load_block(rng_below(&rng, 5), rng_below(&rng, 2));
            } while (rng_below(&rng, 2));
            end_entry();
            if (i % 8 == 0)
                take_cut();
        }
        assert_int_equal(ship(1, 3, FEATURE_LEVEL), STATUS_OK);
        assert_int_equal(ship(3, CUTS, FEATURE_LEVEL), STATUS_OK);
        for (unsigned base = 1; base <= CUTS; base++)
            check_restore(&stores[base]);
        finish();
    }
}
