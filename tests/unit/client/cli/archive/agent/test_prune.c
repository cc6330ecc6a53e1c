/* test_prune.c - pruning keeps all that the retention needs. */
#include "client/cli/archive/agent/prune.h"
#include "tests/unit/client/cli/archive/agent/sample.h"

static bool leased = true, intact = true, contested;

static bool has_lease(struct prune *p UNUSED)
{
    return leased;
}

static bool verify(struct prune *p UNUSED, const char *base UNUSED)
{
    return intact;
}

static bool protects(struct prune *p UNUSED, const char *timeline UNUSED)
{
    return contested;
}

static struct prune job = {.location = &location, .timeline = NEW,
                           .has_lease = has_lease, .verify = verify,
                           .protects = protects};

static uint64_t prune(uint64_t cutoff_ms)
{
    job.cutoff_ms = cutoff_ms;
    assert_true(prune_run(&job));
    return job.oldest_ms;
}

/* Counts a base's record, its folder and its first log file. */
static int pieces(const char *timeline, uint64_t first)
{
    return has(archive_base_record_name(timeline, first, 1)) +
           has(archive_base_name(timeline, first, 1)) +
           has(archive_log_name(timeline, first));
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_protected_timeline_loses_nothing)
{
    put_base(OLD, 100);
    put_base(OLD, 1100);
    put_unfinished_base(OLD, 2100);
    put_base(NEW, 3000);
    put_base(NEW, 4000);
    contested = true;
    prune(2000);
    prune(9000);
    contested = false;
    assert_int_equal(pieces(OLD, 100) + pieces(OLD, 1100), 6);
    assert_int_equal(pieces(OLD, 2100), 1);
    assert_int_equal(pieces(NEW, 3000), 0);
}

FIXTURE_TEST(room_is_made_one_base_at_a_time)
{
    for (uint64_t n = 1; n <= 5; n++)
        put_base(n < 3 ? OLD : NEW, 1000 * n);
    for (uint64_t step = 1; step <= 4; step++) {
        prune(0);
        assert_true(prune_oldest(&job, 5009));
        for (uint64_t n = 1; n <= 5; n++)
            assert_int_equal(pieces(n < 3 ? OLD : NEW, 1000 * n),
                             n > step || n > 3 ? 3 : 0);
    }
}

FIXTURE_TEST(the_last_base_before_the_cutoff_stays)
{
    put_base(NEW, 500);
    put_base(NEW, 1999);
    put_base(NEW, 3000);
    assert_int_equal(prune(2008), 510);
    assert_int_equal(pieces(NEW, 500), 3);
    assert_int_equal(prune(2009), 2009);
    assert_int_equal(pieces(NEW, 500), 0);
    assert_int_equal(pieces(NEW, 1999), 3);
    assert_int_equal(prune(UINT64_MAX), 3010);
    assert_int_equal(pieces(NEW, 1999), 0);
    assert_int_equal(pieces(NEW, 3000), 3);
}

FIXTURE_TEST(a_child_keeps_the_base_it_inherits)
{
    put_base(OLD, 100);
    put_base(OLD, 1100);
    put_base(OLD, 2995);               /* exact after the parent cut */
    put_base("000002-00000001", 4000); /* the old primary went on */
    put_child(3000);
    put_log(NEW, 3001, 3001);
    assert_int_equal(prune(9000), 1110);
    assert_true(job.inherits);
    assert_int_equal(pieces(OLD, 100), 0);
    assert_int_equal(pieces(OLD, 1100), 3);
    put_base(NEW, 5000);
    intact = false;
    prune(9000);
    intact = true;
    assert_true(has(archive_log_name(NEW, 3001)));
    assert_int_equal(prune(9000), 5010);
    assert_int_equal(pieces(OLD, 1100), 0);
    prune(9000);
    assert_false(has(archive_log_name(NEW, 3001)));
}

FIXTURE_TEST(a_damaged_base_replaces_no_other)
{
    put_base(OLD, 100);
    put_base(NEW, 500);
    put_base(NEW, 1500);
    intact = false;
    prune(9000);
    intact = true;
    assert_int_equal(pieces(OLD, 100) + pieces(NEW, 500), 6);
    file_flip(path_of(root, archive_base_record_name(NEW, 1500, 1).text), 40);
    prune(9000);
    assert_int_equal(pieces(NEW, 500) + pieces(NEW, 1500), 6);
}

/* After a long outage, the old timeline has the only state at the cutoff. */
FIXTURE_TEST(a_timeline_stays_until_a_later_one_covers)
{
    put_base(OLD, 100);
    put_base(OLD, 1100);
    put_log(NEW, 4999, 4999);
    put(archive_name_in("photos", "x"), (struct buf){0});
    prune(4000);
    assert_true(has(archive_log_name(NEW, 4999)));
    put_base(NEW, 5000);
    prune(5009);
    assert_int_equal(pieces(OLD, 100), 0);
    assert_int_equal(pieces(OLD, 1100), 3);
    prune(5010);
    assert_false(file_exists(path_of(root, OLD)));
    assert_true(has(archive_name_in("photos", "x")));
}

FIXTURE_TEST(unfinished_bases_go_only_under_the_lease)
{
    put_unfinished_base(OLD, 7);
    put_unfinished_base(NEW, 8);
    put_unfinished_base("000003-000000cc", 9);
    leased = false;
    prune(0);
    leased = true;
    assert_int_equal(pieces(OLD, 7) + pieces(NEW, 8), 2);
    prune(0);
    assert_int_equal(pieces(OLD, 7) + pieces(NEW, 8), 0);
    assert_int_equal(pieces("000003-000000cc", 9), 1);
}

/* A folder in place of a record makes that deletion fail. */
FIXTURE_TEST(an_interrupted_run_harms_no_listed_base)
{
    struct archive_name stuck = archive_base_record_name(OLD, 200, 1);

    put_base(OLD, 100);
    put(archive_name_in(stuck.text, "x"), (struct buf){0});
    put_base(OLD, 300);
    put_base(NEW, 5000);
    job.cutoff_ms = 9000;
    assert_false(prune_run(&job));
    assert_int_equal(pieces(OLD, 100), 2);
    assert_int_equal(pieces(OLD, 300), 3);
    scratch_remove(path_of(root, stuck.text));
    prune(9000);
    assert_false(file_exists(path_of(root, OLD)));
}

/* Runs between the listing and the deletions. */
static bool add_unlisted_record(struct prune *p UNUSED)
{
    put_base(NEW, 500);
    return true;
}

FIXTURE_TEST(a_base_that_the_listing_omits_stays_whole)
{
    put_unfinished_base(NEW, 500);
    put_base(NEW, 3000);
    job.has_lease = add_unlisted_record;
    prune(2000);
    job.has_lease = has_lease;
    assert_int_equal(pieces(NEW, 500), 3);
}
