/* test_resume.c - which stores and logs a replica may resume from. */
#include "tests/unit/test.h"

#include "node/core/replica/resume.h"
#include "tests/unit/raft/wal/story.h"

static struct placed have;
static struct group_record record;
static uint8_t install_id[WAL_INSTALL_ID_BYTES];
static unsigned last_batch;

/* The log has entries 1 to 3 of term 1, and the store has applied two. */
static int setup(void **state)
{
    story_setup(state);
    story_create(1);
    for (unsigned i = 0; i < 3; i++)
        last_batch = story_append_alone(1, 100);
    story_seal();
    have = (struct placed){.group = 1, .store = true};
    record = (struct group_record){.applied_index = 2, .applied_term = 1};
    install_id[0] = 0;
    return 0;
}

static struct resume_verdict check(enum placement what)
{
    struct wal_recovered *log = disk_recover(&disk, &options);
    struct resume_verdict v =
        resume_check(what, &have, &record, install_id, log);

    wal_recovered_free(log);
    return v;
}

/* Would break: a replica votes although it has lost entries. */
TEST_WITH(the_log_must_continue_the_store, setup, story_teardown)
{
    const struct wal_recovered_group trimmed = {.first = 5, .last = 6};

    assert_null(resume_gap(&trimmed, 4));
    assert_non_null(resume_gap(&trimmed, 3));
    assert_null(check(PLACEMENT_READY).broken);
    record.applied_term = 2;
    assert_non_null(check(PLACEMENT_READY).broken);
    record = (struct group_record){.applied_index = 4, .applied_term = 1};
    assert_non_null(check(PLACEMENT_READY).broken);
    record.applied_index = 2;
    spoil_body(last_batch);
    assert_non_null(check(PLACEMENT_READY).broken);
}

/* Would break: a crash during a snapshot's install quarantines the replica. */
TEST_WITH(only_a_newer_store_replaces_the_log, setup, story_teardown)
{
    install_id[0] = 1;
    record.applied_index = 9;
    assert_null(check(PLACEMENT_READY).broken);
    assert_true(check(PLACEMENT_READY).finish_install);
    record.applied_index = 0;
    assert_non_null(check(PLACEMENT_READY).broken);
    assert_false(check(PLACEMENT_READY).finish_install);
}

/* Would break: a replica without its data starts as if it were new. */
TEST_WITH(missing_data_is_lost_and_wrong_data_is_not, setup, story_teardown)
{
    have.differs = true;
    assert_non_null(check(PLACEMENT_READY).broken);
    assert_false(check(PLACEMENT_READY).lost);
    have = (struct placed){.group = 2, .store = true};
    assert_true(check(PLACEMENT_READY).lost);
    have.store = false;
    assert_true(check(PLACEMENT_LOST).lost);
    assert_null(check(PLACEMENT_EMPTY).broken);
}

/* Would break: a damaged record stops the node, or a new replica forgets that
 * its directory is an old copy. */
TEST(only_an_empty_replica_needs_no_members)
{
    const struct wal_recovered_group log = {.term = 5, .vote = 7};
    struct replica_restore r = {0};

    resume_raft(&r, false, &log);
    assert_string_equal(r.broken, "its member list is damaged");
    resume_raft(&r, true, &log);
    assert_false(r.empty);
    r = (struct replica_restore){.refused = true, .raft.doubtful = true};
    resume_raft(&r, true, &log);
    assert_true(r.empty && r.refused && r.raft.doubtful);
    assert_int_equal(r.raft.vote, 7);
}
