/* test_backup_create.c - backing up the groups of a real daemon to a
 * directory. */
#include "client/cli/backup/backup_chain.h"
#include "client/cli/backup/backup_create.h"
#include "proto/backup/backup.h"
#include "tests/unit/client/cli/backup_rig.h"

/* Faults to inject into group 2, and counts of the requests sent to group 1. */
static struct faults {
    unsigned refused_holds, lost_views;
    unsigned sent[BACKUP_WHAT_LAST + 1];
} faults;

void real_encode(const struct backup_request *a,
                 struct buf *out) __asm__("__real_backup_request_encode");
void faulty_encode(const struct backup_request *a,
                   struct buf *out) __asm__("__wrap_backup_request_encode");

void faulty_encode(const struct backup_request *a, struct buf *out)
{
    struct backup_request changed = *a;

    if (a->group == 1) {
        faults.sent[a->what]++;
    } else if (a->what == BACKUP_HOLD && faults.refused_holds) {
        faults.refused_holds--;
        /* Make the request to pause writes fail with NOT_MET, as it does when
         * slots are locked, by turning it into an invalid release. */
        changed.what = BACKUP_RELEASE;
        changed.known = 0;
    } else if (a->what == BACKUP_PAGE && faults.lost_views) {
        faults.lost_views--;
        changed.view = 0;
    }
    real_encode(&changed, out);
}

static int take(struct backup_create *t, struct cli *cli, struct backup_dir *d,
                const char *path)
{
    static char endpoint[32];

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", shared->port);
    *cli = (struct cli){.endpoints = endpoint, .timeout = 30000,
                        .out = stdout, .err = stderr};
    assert_true(backup_dir_make(d, path));
    memset(d->m.id, 9, ID_BYTES);
    t->cli = cli;
    t->dir = d;
    return backup_create(t);
}

#define SCRATCH_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Breaks if keys are missing or duplicated. */
SCRATCH_TEST(each_key_is_taken_once)
{
    for (unsigned consistent = 0; consistent < 2; consistent++) {
        struct backup_create t = {.consistent = consistent,
                                  .barrier_timeout = MS(30000)};
        struct slot_set all = {0};
        struct backup_dir d;
        struct cli cli;
        assert_int_equal(take(&t, &cli, &d,
                              path_of(*state, consistent ? "b" : "a")), 0);
        assert_int_equal(t.keys, RIG_KEYS);
        assert_int_equal(d.m.n_groups, 2);
        assert_int_equal(d.m.groups[0].keys + d.m.groups[1].keys, RIG_KEYS);
        for (unsigned i = 0; i < 2; i++) {
            assert_false(slot_set_overlaps(&all, &d.m.groups[i].slots));
            for (unsigned k = 0; k < SLOT_SET_BYTES; k++)
                all.bits[k] |= d.m.groups[i].slots.bits[k];
            assert_true(d.m.groups[i].version <= d.m.version);
            assert_true(d.m.groups[i].clock > 0);
        }
        assert_int_equal(slot_set_count(&all), SLOT_COUNT);
        backup_dir_close(&d);
    }
}

/* Breaks if a rate-limited backup fails, or the store snapshots that it reads
 * expire meanwhile. */
SCRATCH_TEST(a_rate_is_kept)
{
    struct backup_create t = {.rate = 100000};
    struct backup_dir d;
    struct cli cli;

    assert_int_equal(take(&t, &cli, &d, path_of(*state, "a")), 0);
    assert_int_equal(t.keys, RIG_KEYS);
    backup_dir_close(&d);
}

static unsigned calls;

static int again_once(struct backup_create *t, bool partly)
{
    struct ask a;

    (void)t;
    assert_false(partly);
    if (calls++)
        return 0;
    ask_open(&a, shared->port);
    ask_must_set(&a, "later", "v");
    ask_close(&a);
    return BACKUP_CREATE_AGAIN;
}

/* Breaks if the backup reads store snapshots that do not match its list of
 * keyspaces. */
SCRATCH_TEST(all_begin_again_if_asked)
{
    struct backup_create t = {.on_views = again_once};
    struct backup_dir d;
    struct cli cli;

    assert_int_equal(take(&t, &cli, &d, path_of(*state, "a")), 0);
    assert_int_equal(calls, 2);
    assert_int_equal(t.keys, RIG_KEYS + 1);
    backup_dir_close(&d);
    SAYS(shared, 0, NULL, "del", "later");
}

/* Takes a backup with the faults `f`, and returns the exit code. On success,
 * checks that it is complete and consistent, and that each pause of writes was
 * released. */
static int take_with(struct faults f, struct backup_create *t, const char *path)
{
    static struct backup_dir d;
    static struct cli cli;
    int code;

    faults = f;
    t->consistent = true;
    code = take(t, &cli, &d, path);
    if (!code) {
        assert_int_equal(t->keys, RIG_KEYS);
        assert_int_equal(d.m.flags, BACKUP_CONSISTENT);
        assert_int_equal(faults.sent[BACKUP_RELEASE], faults.sent[BACKUP_HOLD]);
    }
    backup_dir_close(&d);
    return code;
}

/* Breaks if writers stay blocked until the backup's next attempt. */
SCRATCH_TEST(a_failed_try_releases_the_other_groups)
{
    struct backup_create t = {.barrier_timeout = MS(30000)};
    const struct faults f = {.refused_holds = 3};

    assert_int_equal(take_with(f, &t, path_of(*state, "a")), 0);
    assert_true(t.consistent);
    assert_true(faults.sent[BACKUP_HOLD] >= 4);
}

SCRATCH_TEST(a_failed_barrier_fails_the_backup)
{
    struct backup_create t = {0};
    const struct faults f = {.refused_holds = 1};

    assert_int_equal(take_with(f, &t, path_of(*state, "a")), EXIT_UNAVAILABLE);
}

/* Breaks if a leader change makes a backup without consistency start over. */
SCRATCH_TEST(without_consistency_only_the_lost_view_is_taken_again)
{
    struct backup_create t = {0};
    struct backup_dir d;
    struct cli cli;

    faults = (struct faults){.lost_views = 1};
    assert_int_equal(take(&t, &cli, &d, path_of(*state, "a")), 0);
    assert_int_equal(t.keys, RIG_KEYS);
    assert_int_equal(faults.lost_views, 0);
    assert_int_equal(faults.sent[BACKUP_PIN], 1);
    backup_dir_close(&d);
}

/* Breaks if leader changes make a backup inconsistent. */
SCRATCH_TEST(a_lost_view_starts_all_groups_over)
{
    struct backup_create t = {.barrier_timeout = MS(30000)};
    const struct faults f = {.lost_views = 4};

    assert_int_equal(take_with(f, &t, path_of(*state, "a")), 0);
    assert_true(faults.sent[BACKUP_HOLD] >= 2);
}

TEST_GROUP(rig_start, stop_shared)
