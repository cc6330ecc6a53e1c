/* test_backup_series.c - which backups retention deletes. */
#include <unistd.h>

#include "client/cli/backup/backup_chain.h"
#include "client/cli/backup/backup_series.h"
#include "tests/unit/client/cli/backup_made.h"

static unsigned flags; /* of the next backups */

/* Takes a backup at time `ms` with a retention of two. A `cluster` of 0
 * simulates an interrupted backup. */
static int take(const char *parent, unsigned ms, int cluster)
{
    struct cli cli = {.out = stdout, .err = stderr};
    struct backup_series s, second;
    struct buf items = {0};
    struct backup_dir d;
    int code;

    assert_int_equal(backup_series_open(&cli, &s, parent, ms), 0);
    assert_int_equal(backup_series_open(&cli, &second, parent, ms + 1),
                     EXIT_REFUSED);
    backup_series_close(&second);
    assert_true(backup_dir_make(&d, s.next));
    memset(d.m.id, 5, ID_BYTES);
    made_item(&items, "k", 1, "v");
    made_keyspaces(&d);
    made_groups(&d, &items, 1, false);
    d.m.flags = flags;
    memset(d.m.cluster, cluster, ID_BYTES);
    assert_true(!cluster || backup_dir_finish(&d));
    backup_dir_close(&d);
    code = cluster ? backup_series_prune(&cli, &s, 2) : 0;
    backup_series_close(&s);
    buf_release(&items);
    return code;
}

static void must_remain(const char *parent, const char *times)
{
    for (int ms = '0'; ms <= '9'; ms++) {
        char name[64];
        snprintf(name, sizeof name, "19700101T000000.00%cZ/group-1", ms);
        assert_int_equal(!access(path_of(parent, name), F_OK),
                         !!strchr(times, ms));
    }
}

#define FIXTURE_TEST(f) TEST_WITH(f, scratch_setup, scratch_teardown)

/* Breaks if old backups accumulate, or a needed backup is deleted. */
FIXTURE_TEST(only_old_backups_of_this_cluster_are_deleted)
{
    assert_int_equal(take(*state, 2, 9), 0);
    for (unsigned ms = 3; ms <= 7; ms++)
        assert_int_equal(take(*state, ms, ms <= 5), 0);
    must_remain(*state, "2457");
    assert_int_equal(take(*state, 1, 1), 0); /* the clock was set back */
    must_remain(*state, "125");
    file_put(path_of(*state, "19700101T000000.001Z/notes"), slice_str("x"));
    assert_int_equal(take(*state, 8, 1), EXIT_REFUSED);
    must_remain(*state, "1258");
}

/* Breaks if backups that may hold half a transaction displace all others. */
FIXTURE_TEST(the_newest_consistent_backup_stays)
{
    static const char *const left[] = {"1", "12", "23", "234", "245", "56"};

    for (unsigned ms = 1; ms <= 6; ms++) {
        flags = ms <= 2 || ms == 6 ? BACKUP_CONSISTENT : 0;
        assert_int_equal(take(*state, ms, 1), 0);
        must_remain(*state, left[ms - 1]);
    }
    flags = 0;
}

/* Breaks if a scheduled backup deletes the files of a running restore. */
FIXTURE_TEST(a_backup_stays_while_it_is_read)
{
    struct backup_chain c;

    assert_int_equal(take(*state, 1, 1), 0);
    assert_true(backup_chain_open(&c, path_of(*state, "19700101T000000.001Z")));
    for (unsigned ms = 2; ms <= 4; ms++)
        assert_int_equal(take(*state, ms, 1), 0);
    must_remain(*state, "134");
    backup_chain_close(&c);
    assert_int_equal(take(*state, 5, 1), 0);
    must_remain(*state, "45");
}

/* Breaks if damaged backups count toward retention and displace intact ones. */
FIXTURE_TEST(a_damaged_backup_is_discarded)
{
    struct cli cli = {.out = stdout, .err = stderr};
    struct backup_series s;

    assert_int_equal(take(*state, 1, 1), 0);
    for (unsigned ms = 2; ms <= 3; ms++) {
        assert_int_equal(take(*state, ms, 1), 0);
        assert_int_equal(backup_series_open(&cli, &s, *state, ms), 0);
        file_flip(path_of(s.next, ms == 2 ? "group-1" : "manifest"), 20);
        backup_series_discard(&cli, &s);
        backup_series_close(&s);
        must_remain(*state, "1");
    }
}
