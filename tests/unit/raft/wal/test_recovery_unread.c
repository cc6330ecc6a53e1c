/* test_recovery_unread.c - what is not there to read is no statement about the
 * log: files that lack their end, blocks that the disk does not give. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "raft/wal/format.h"
#include "tests/unit/raft/wal/story.h"

/* One range that the disk does not give, filled with rubbish. */
static struct unread {
    uint64_t segment;
    uint64_t offset, size;
} unread;

static struct wal_recovered *recover(void)
{
    struct wal_recovery *r = wal_recovery_new(&options);
    struct wal_recovered *found;
    uint8_t *kept = NULL, *at = NULL;

    for (unsigned i = 0; i < disk.files; i++)
        assert_int_equal(
            wal_recovery_segment(
                r, disk.file[i].id,
                slice_of(disk.file[i].bytes, disk.file[i].size)),
            STATUS_OK);
    if (unread.size) {
        at = disk_bytes(&disk, unread.segment) + unread.offset;
        kept = xmalloc(unread.size);
        memcpy(kept, at, unread.size);
        memset(at, 0, unread.size);
        /* In parts that overlap, as it may be told. */
        wal_recovery_unread(r, unread.segment, unread.offset,
                            unread.size / 2 + 1);
        wal_recovery_unread(r, unread.segment, unread.offset, unread.size);
    }
    found = wal_recovery_finish(r);
    if (kept)
        memcpy(at, kept, unread.size);
    free(kept);
    return found;
}

static struct wal_recovered *recover_without(uint64_t segment, uint64_t offset,
                                             uint64_t size)
{
    struct wal_recovered *found;

    unread = (struct unread){segment, offset, size};
    found = recover();
    unread.size = 0;
    return found;
}

static struct wal_recovered *recover_cut(uint64_t segment, size_t size)
{
    struct disk_file *f = disk_find(&disk, segment);
    struct wal_recovered *found;
    size_t whole = f->size;

    f->size = size;
    found = recover();
    f->size = whole;
    return found;
}

/* Two groups whose last entries lie in segment 1, and a seal; gives its end. */
static uint32_t two_groups(void)
{
    story_create(1);
    story_create(2);
    for (unsigned i = 0; i < 3; i++) {
        story_append_alone(1, 3000);
        story_append_alone(2, 6000);
    }
    story_seal();
    story_stop();
    return (uint32_t)(disk.last_write.offset + disk.last_write.size);
}

/* Would break: a newest segment without its end would be a short log, whose
 * replicas vote and let acknowledged entries be overwritten. */
static void a_newest_segment_cut_anywhere_is_damage(void **state)
{
    uint32_t end = two_groups();
    (void)state;

    for (uint32_t size = 0; size < end; size += 1024) {
        struct wal_recovered *found = recover_cut(1, size);
        if (!noted(found, WAL_DAMAGE_CUT) || !found->lost_unnamed)
            fail_msg("cut at %u of %u: nobody notices", size, end);
        for (unsigned i = 0; i < found->n_groups; i++)
            assert_true(found->groups[i].quarantined);
        /* What is left of it is kept, and never written to. */
        assert_int_equal(found->last_segment, 1);
        wal_recovered_free(found);
    }
}

/* Would break: nothing whole is left of the newest segment, whose opening names
 * many groups, and it would be taken for one made in advance. */
static void a_segment_cut_in_its_opening_was_used(void **state)
{
    struct wal_recovered *found;
    (void)state;

    for (uint32_t g = 1; g <= 80; g++)
        story_create(g);
    story_fill_to(1, 2);
    story_stop();
    found = recover_cut(2, WAL_BLOCK);
    assert_true(noted(found, WAL_DAMAGE_CUT));
    assert_true(found->lost_unnamed);
    assert_int_equal(found->last_segment, 2);
    wal_recovered_free(found);
}

/* Would break: a file that lacks only what was never written would cost a node
 * its replicas. */
static void a_segment_cut_behind_its_content_is_whole(void **state)
{
    uint32_t end = two_groups();
    struct wal_recovered *found;
    (void)state;

    found = recover_cut(1, end + WAL_BLOCK);
    assert_int_equal(found->n_damage, 0);
    assert_int_equal(last_of(found, 1), 3);
    assert_int_equal(last_of(found, 2), 3);
    wal_recovered_free(found);
}

/* Would break: only the opening behind a cut remembers it; without that one the
 * groups would look whole, and vote. */
static void a_cut_is_seen_without_the_opening_behind_it(void **state)
{
    uint32_t size = two_groups() - 3 * WAL_BLOCK;
    struct wal_recovery *r = wal_recovery_new(&options);
    struct wal_recovered *found;
    struct buf cut = {0}; /* as if the process ended before it was removed */
    (void)state;

    buf_append(&cut, disk_bytes(&disk, 1), size);
    disk_find(&disk, 1)->size = size;
    story_restart();
    story_flush();
    story_create(3);
    story_append_alone(3, 100);
    story_seal();
    story_stop();
    memset(disk_bytes(&disk, 2), 0, WAL_BLOCK);
    assert_int_equal(wal_recovery_segment(r, 1, buf_slice(&cut)), STATUS_OK);
    assert_int_equal(wal_recovery_segment(r, 2,
                                          slice_of(disk_bytes(&disk, 2),
                                                   options.segment_bytes)),
                     STATUS_OK);
    found = wal_recovery_finish(r);
    assert_true(is_bad(found, 1) && is_bad(found, 2));
    assert_int_equal(last_of(found, 3), 1);
    wal_recovered_free(found);
    buf_release(&cut);
}

/* A start of which only the header of its opening gets to segment 2. */
static void die_in_the_opening(void)
{
    story_restart();
    story_create(3);
    disk.hold_writes = true;
    disk_pump(&disk, wal, &options, at_us(0));
    assert_int_equal(disk.flying.offset, 0);
    memcpy(disk_bytes(&disk, 2), disk.flying.data, WAL_HEADER_BYTES);
    story_stop();
}

/* Would break: the start that saw the loss ends while it writes its opening.
 * That one's header says where the log ended, and only its body who is hurt. */
static void a_torn_opening_hides_no_lost_end(void **state)
{
    uint32_t size = two_groups() - 3 * WAL_BLOCK;
    struct wal_recovered *found;
    (void)state;

    disk_find(&disk, 1)->size = size;
    die_in_the_opening();
    found = recover();
    assert_true(is_bad(found, 1) && is_bad(found, 2));
    wal_recovered_free(found);
    disk_find(&disk, 1)->size = options.segment_bytes;
    found = recover_without(1, size, options.segment_bytes - size);
    assert_true(is_bad(found, 1) && is_bad(found, 2));
    wal_recovered_free(found);
    found = recover(); /* it can be read again, and lies behind that end */
    assert_true(is_bad(found, 1) && is_bad(found, 2));
    wal_recovered_free(found);
}

/* Would break: two crashes in a row would cost a node its replicas; or what
 * was more than a torn batch would be cut by an opening that names nobody. */
static void a_torn_opening_cuts_one_torn_batch_and_no_more(void **state)
{
    struct wal_recovered *found;
    unsigned kept, first, second;
    (void)state;

    story_create(1);
    story_append_alone(1, 100);
    kept = story_append_alone(1, 100);
    first = story_append_alone(1, 100);
    second = story_append_alone(1, 100);
    spoil_body(first);
    spoil_header(second);
    die_in_the_opening();
    found = recover();
    assert_int_equal(last_of(found, 1), 2);
    wal_recovered_free(found);
    found = recover_cut(1, batch[kept].offset);
    assert_true(is_bad(found, 1) && noted(found, WAL_DAMAGE_CUT));
    wal_recovered_free(found);
    spoil_header(second); /* back: the first one was durable */
    found = recover();
    assert_true(is_bad(found, 1));
    wal_recovered_free(found);
    spoil_header(first);
    spoil_body(second);
    found = recover();
    assert_true(is_bad(found, 1));
    wal_recovered_free(found);
}

/* Would break: the header of a torn opening is all that proves a loss, and the
 * next opening, torn too, lies over it. */
static void a_second_torn_opening_keeps_the_proof(void **state)
{
    struct wal_recovered *found;
    unsigned b;
    (void)state;

    story_create(1);
    story_append_alone(1, 100);
    b = story_append_alone(1, 100);
    die_in_the_opening();
    spoil_header(b);
    die_in_the_opening();
    found = recover();
    assert_true(is_bad(found, 1));
    wal_recovered_free(found);
}

/* Would break: the log goes on with numbers that the lost batches have too, and
 * once those can be read again they hide what was written since. */
static void numbers_go_on_behind_a_loss_that_is_proved(void **state)
{
    struct wal_recovered *found;
    unsigned b[4];
    (void)state;

    story_create(1);
    story_append_alone(1, 100);
    for (unsigned i = 0; i < 4; i++)
        b[i] = story_append_alone(1, 100);
    die_in_the_opening();
    for (unsigned i = 0; i < 4; i++)
        spoil_header(b[i]);
    story_restart();
    story_create(2);
    story_append_alone(2, 100);
    story_stop();
    for (unsigned readable = 0; readable < 2; readable++) {
        found = recover();
        assert_true(is_bad(found, 1));
        assert_int_equal(last_of(found, 2), 1);
        wal_recovered_free(found);
        for (unsigned i = 0; i < 4; i++)
            spoil_header(b[i]);
    }
}

/* Would break: a batch without a header would be cut with the torn one behind
 * it, which was begun only when that one was durable. */
static void a_torn_batch_hides_no_lost_one_before_it(void **state)
{
    struct wal_recovered *found;
    unsigned b;
    (void)state;

    story_create(1);
    story_append_alone(1, 100);
    story_append_alone(1, 100);
    b = story_append_alone(1, 100);
    story_stop();
    spoil_header(b - 1);
    spoil_body(b);
    found = recover();
    assert_true(noted(found, WAL_DAMAGE_HEADER));
    assert_true(is_bad(found, 1));
    wal_recovered_free(found);
}

/* Would break: a segment that is full to its last block would look cut. */
static void a_full_segment_ends_with_its_footer(void **state)
{
    struct wal_recovered *found;
    struct wal_segment_info s;
    uint64_t last;
    (void)state;

    story_create(1);
    story_fill_to(1, 2);
    last = wal_last(wal, 1);
    assert_true(wal_segment_next(wal, 0, &s));
    story_stop();
    /* As if the next opening had never been begun, and the file no longer. */
    memset(disk_bytes(&disk, 2), 0, options.segment_bytes);
    found = recover_cut(1, s.end);
    assert_int_equal(found->n_damage, 0);
    assert_int_equal(last_of(found, 1), last - 1);
    wal_recovered_free(found);
}

/* Would break: on a full disk a log goes on behind a footer, and what cannot be
 * read of that would be taken for its end. */
static void a_footer_does_not_vouch_for_what_is_behind_it(void **state)
{
    struct wal_recovered *found;
    struct wal_segment_info s;
    (void)state;

    story_create(1);
    for (unsigned i = 0; i < 4; i++)
        story_append_alone(1, 13000);
    assert_true(wal_segment_next(wal, 0, &s));
    assert_true(s.end < options.segment_bytes);
    story_stop();
    memset(disk_bytes(&disk, 2), 0, options.segment_bytes);
    found = recover();
    assert_int_equal(found->n_damage, 0);
    wal_recovered_free(found);
    found = recover_without(1, s.end, WAL_BLOCK);
    assert_true(is_bad(found, 1));
    wal_recovered_free(found);
}

/* Would break: an older segment without its end would be a hole in the log
 * that nobody knows of. The next opening heals who needs nothing of it. */
static void an_older_segment_cut_anywhere_is_damage(void **state)
{
    struct wal_segment_info s;
    uint64_t last;
    (void)state;

    story_create(1);
    story_create(2);
    story_append(2, 10);
    story_fill_to(1, 3);
    last = wal_last(wal, 1);
    assert_true(wal_segment_next(wal, 1, &s));
    assert_int_equal(s.segment, 2);
    story_stop();
    for (uint32_t size = 0; size < s.end; size += 2048) {
        struct wal_recovered *found = recover_cut(2, size);
        if (!noted(found, WAL_DAMAGE_CUT))
            fail_msg("cut at %u of %u: nobody notices", size, s.end);
        assert_int_equal(last_of(found, 1), last);
        assert_true(size || recovered_group(found, 1)->first == last);
        assert_int_equal(last_of(found, 2), 1);
        wal_recovered_free(found);
    }
}

/* Would break: the newest segment, unread, would be one made in advance: the
 * log would end before it, and be written over it. */
static void an_unreadable_newest_segment_is_never_a_blank_one(void **state)
{
    struct wal_recovered *found;
    (void)state;

    story_create(1);
    story_fill_to(1, 2);
    story_stop();
    found = recover_without(2, 0, options.segment_bytes);
    assert_true(found->n_damage > 0);
    assert_true(is_bad(found, 1));
    assert_true(found->lost_unnamed);
    assert_int_equal(found->last_segment, 2);
    assert_int_equal(found->n_remove, 0);
    wal_recovered_free(found);
}

/* Would break: an entry in an unreadable block would be a torn end, or a log
 * that ends there. Whoever has nothing in that place goes on. */
static void an_unreadable_batch_is_damage_also_at_the_end(void **state)
{
    struct wal_recovered *found;
    struct wal_effect *e;
    (void)state;

    two_groups();
    e = &batch[batches - 1]; /* of group 2, and the last with records */
    found = recover_without(1, e->offset + WAL_BLOCK, 1);
    assert_true(noted(found, WAL_DAMAGE_BODY));
    assert_int_equal(last_of(found, 1), 3);
    assert_true(is_bad(found, 2));
    wal_recovered_free(found);
    found = recover_without(1, e->offset, WAL_BLOCK);
    assert_true(noted(found, WAL_DAMAGE_HEADER));
    assert_true(is_bad(found, 2));
    wal_recovered_free(found);
    /* The place behind the end: something may have been there. */
    found = recover_without(
        1, disk.last_write.offset + disk.last_write.size, WAL_BLOCK);
    assert_true(noted(found, WAL_DAMAGE_HEADER));
    assert_true(is_bad(found, 1));
    assert_true(is_bad(found, 2));
    wal_recovered_free(found);
}

/* Would break: the last batch, without its seal and unreadable, would pass for
 * one whose sync never returned. */
static void an_unreadable_last_batch_is_not_a_torn_one(void **state)
{
    struct wal_recovered *found;
    struct wal_effect *e;
    unsigned b;
    (void)state;

    story_create(1);
    story_create(2);
    story_append_alone(2, 100);
    b = story_append_alone(1, 6000);
    e = &batch[b];
    story_stop();
    found = recover_without(1, e->offset + WAL_BLOCK, WAL_BLOCK);
    assert_true(is_bad(found, 1));
    assert_int_equal(last_of(found, 2), 1);
    wal_recovered_free(found);
    spoil_body(b); /* while one that can be read, and is not whole, is torn */
    found = recover();
    assert_true(noted(found, WAL_DAMAGE_TORN));
    assert_int_equal(last_of(found, 1), 0);
    wal_recovered_free(found);
}

/* Would break: a bad block in a file that was never used would quarantine
 * healthy replicas, or get the next entries written into it. */
static void unreadable_blank_files_are_made_anew(void **state)
{
    struct wal_recovered *found;
    (void)state;

    two_groups();
    found = recover_without(3, 0, WAL_BLOCK);
    assert_int_equal(found->n_damage, 0);
    assert_int_equal(last_of(found, 1), 3);
    assert_int_equal(found->n_remove, 2);
    assert_int_equal(found->remove[0], 4);
    assert_int_equal(found->remove[1], 3);
    wal_recovered_free(found);
    /* Its begin says that it was not used: the rest may be as it likes. */
    found = recover_without(2, 2 * WAL_BLOCK, WAL_BLOCK);
    assert_int_equal(found->n_damage, 0);
    assert_int_equal(found->n_remove, 3);
    wal_recovered_free(found);
}

/* Would break: the log would go on in the file that it cannot read, or use it
 * again for a later segment; or forget at the next start what was lost. */
static void a_worn_segment_is_never_written_again(void **state)
{
    [[gnu::nonstring]] static const uint8_t mark[8] = "worn out";
    const size_t end = options.segment_bytes - sizeof mark;
    struct wal_recovered *found;
    (void)state;

    story_create(1);
    story_fill_to(1, 2);
    story_stop();
    found = recover_without(2, 0, options.segment_bytes);
    wal = wal_new(&options, found);
    wal_recovered_free(found);
    memcpy(disk_bytes(&disk, 2) + end, mark, sizeof mark);
    story_create(7);
    story_flush();
    assert_int_equal(batch[batches - 1].segment, 3);
    do
        story_append_alone(7, 9000);
    while (disk_find(&disk, 2));
    story_stop();
    for (unsigned i = 0; i < disk.files; i++)
        assert_memory_not_equal(disk.file[i].bytes + end, mark, sizeof mark);
    found = recover();
    assert_true(is_bad(found, 1));
    assert_true(last_of(found, 7) > 0);
    wal_recovered_free(found);
}

/* Would break: what was said of a segment that was not given, or of what lies
 * behind its end, would be written somewhere. */
static void ranges_outside_of_the_files_say_nothing(void **state)
{
    struct wal_recovery *r = wal_recovery_new(&options);
    uint8_t bytes[3 * WAL_BLOCK] = {0};
    struct wal_recovered *found;
    (void)state;

    assert_int_equal(
        wal_recovery_segment(r, 1, slice_of(bytes, sizeof bytes)), STATUS_OK);
    wal_recovery_unread(r, 2, 0, 1);
    wal_recovery_unread(r, 1, sizeof bytes, WAL_BLOCK);
    wal_recovery_unread(r, 1, WAL_BLOCK, UINT32_MAX);
    found = wal_recovery_finish(r);
    assert_int_equal(found->n_damage, 0);
    assert_int_equal(found->last_segment, 0);
    wal_recovered_free(found);
}

#define TEST(f)                                                        \
    cmocka_unit_test_setup_teardown(f, story_setup, story_teardown)

/* A page cache that holds only the segments prepared last, and the newest. */
enum { LONG_LOG = 8, CACHED = 2 };
struct cache {
    struct disk pages;
    unsigned loads[DISK_FILES_MAX];
};

static void load(void *arg, uint64_t id)
{
    struct cache *c = arg;

    c->loads[id]++;
    memcpy(disk_bytes(&c->pages, id), disk_bytes(&disk, id),
           options.segment_bytes);
    if (id > CACHED)
        memset(disk_bytes(&c->pages, id - CACHED), 0, options.segment_bytes);
}

static void each_segment_is_prepared_once_just_before_use(void **state)
{
    struct wal_recovery *r = wal_recovery_new(&options);
    struct wal_recovered *found;
    struct cache c = {0};

    (void)state;
    story_create(1);
    story_fill_to(1, LONG_LOG);
    story_seal();
    disk_copy(&c.pages, &disk);
    for (unsigned i = 0; i < c.pages.files; i++) {
        const struct disk_file *f = &c.pages.file[i];
        memset(f->bytes + WAL_BLOCK, 0, f->size - WAL_BLOCK);
        assert_int_equal(
            wal_recovery_segment(r, f->id, slice_of(f->bytes, f->size)),
            STATUS_OK);
    }
    wal_recovery_on_use(r, load, &c);
    found = wal_recovery_finish(r);
    assert_int_equal(found->n_damage, 0);
    assert_int_equal(recovered_group(found, 1)->last, wal_last(wal, 1));
    for (unsigned id = 1; id <= LONG_LOG; id++)
        assert_int_equal(c.loads[id], 1);
    wal_recovered_free(found);
    disk_release(&c.pages);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_newest_segment_cut_anywhere_is_damage),
        TEST(a_segment_cut_in_its_opening_was_used),
        TEST(a_segment_cut_behind_its_content_is_whole),
        TEST(a_cut_is_seen_without_the_opening_behind_it),
        TEST(a_torn_opening_hides_no_lost_end),
        TEST(a_torn_opening_cuts_one_torn_batch_and_no_more),
        TEST(a_second_torn_opening_keeps_the_proof),
        TEST(numbers_go_on_behind_a_loss_that_is_proved),
        TEST(a_torn_batch_hides_no_lost_one_before_it),
        TEST(a_full_segment_ends_with_its_footer),
        TEST(a_footer_does_not_vouch_for_what_is_behind_it),
        TEST(an_older_segment_cut_anywhere_is_damage),
        TEST(an_unreadable_newest_segment_is_never_a_blank_one),
        TEST(an_unreadable_batch_is_damage_also_at_the_end),
        TEST(an_unreadable_last_batch_is_not_a_torn_one),
        TEST(unreadable_blank_files_are_made_anew),
        TEST(a_worn_segment_is_never_written_again),
        TEST(ranges_outside_of_the_files_say_nothing),
        TEST(each_segment_is_prepared_once_just_before_use),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
