/* test_salvage.c - which entries of a damaged log continue a store. */
#include "tests/unit/test.h"

#include "raft/wal/salvage.h"
#include "tests/unit/raft/wal/story.h"

static const uint8_t install_id[WAL_INSTALL_ID_BYTES];
static unsigned batch_of[7];

/* Writes entries 1 to 6 of groups 1 and 2. Equal indexes share a batch. */
static int setup(void **state)
{
    story_setup(state);
    story_create(1);
    story_create(2);
    for (unsigned i = 1; i <= 6; i++) {
        story_append(1, 100);
        batch_of[i] = story_append_alone(2, 100);
    }
    story_seal();
    return 0;
}

static struct wal_salvage *salvage(uint32_t group, uint64_t base, uint64_t term)
{
    struct wal_salvage *s = wal_salvage_new(group, base, term, install_id);
    struct wal_recovered *found = disk_recover(&disk, &options);

    wal_salvage_collect(found, &s, 1);
    wal_recovered_free(found);
    return s;
}

/* Takes `s`. */
static void must_end(struct wal_salvage *s, uint64_t last, uint64_t lost)
{
    assert_int_equal(s->last_index, last);
    assert_int_equal(s->lost, lost);
    wal_salvage_free(s);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, story_teardown)

/* Breaks if a header, another group's record or an entry that the store has
 * costs anything, or if a hole is skipped. */
FIXTURE_TEST(only_a_needed_record_ends_the_log)
{
    spoil_header(batch_of[2]);
    spoil_body(batch_of[4]);
    must_end(salvage(1, 1, 1), 3, 3);
    must_end(salvage(1, 4, 1), 6, 0);
    must_end(salvage(2, 1, 1), 6, 0);
    must_end(salvage(2, 1, 2), 1, 5); /* the store has another history */
}

/* Breaks if entries that a leader has replaced come back. */
FIXTURE_TEST(replaced_entries_stay_replaced)
{
    unsigned truncation = batches;

    wal_truncate(wal, 1, 4, at_us(0));
    wal_reset(wal, 2, 0, 0, install_id, at_us(0));
    story_flush();
    must_end(salvage(1, 1, 1), 3, 0);
    must_end(salvage(2, 1, 1), 1, 0);
    wal_append(wal, 1, 4, &(struct wal_entry){.term = 2}, 1, false, at_us(0));
    story_flush();
    spoil_body(truncation);
    must_end(salvage(1, 1, 1), 4, 2);
}

/* Breaks if the log stays quarantined, or a saved salvage is misread. */
FIXTURE_TEST(a_saved_salvage_becomes_the_log)
{
    struct wal_recovered *found;
    struct wal_salvage *s;
    struct buf saved = {0};

    spoil_body(batch_of[5]);
    s = salvage(1, 1, 1);
    wal_salvage_encode(s, &saved);
    must_end(s, 4, 2);
    s = salvage(1, 5, 1);
    wal_salvage_merge(s, buf_slice(&saved)); /* of another base */
    must_end(s, 6, 0);
    s = wal_salvage_new(1, 1, 1, install_id);
    wal_salvage_merge(s, slice_of(saved.data, saved.size - 1));
    assert_int_equal(s->last_index, 1);
    wal_salvage_merge(s, buf_slice(&saved));
    story_restart();
    wal_salvage_restore(wal, s, at_us(0));
    story_flush();
    found = disk_recover(&disk, &options);
    assert_int_equal(last_of(found, 1), 4);
    wal_recovered_free(found);
    must_end(s, 4, 2);
    buf_release(&saved);
}
