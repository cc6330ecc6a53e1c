/* test_stores_failing.c - a daemon one of whose stores cannot be flushed. */
#include "tests/unit/node/shell/daemon.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/node/shell/ask.h"

enum { TRIES = 2000, TRY_US = 10000 }; /* exceeded only by a hang */

static const char store[] = "groups/1/store-0";
static const char obstacle[] = "groups/1/store-0/flush.part";

/* A value small enough for one log entry. A larger one would be stored in
 * temporary records, whose deletion would disturb these tests. */
static char value[200 * 1024];

/* Starts a daemon and writes until a flush of its only group fails. */
static int setup(void **state)
{
    struct daemon *d = daemon_new();
    struct ask a;

    *state = d;
    d->args[0] = "--memory-mib"; /* a quarter of this triggers a flush */
    d->args[1] = "64";
    daemon_start(d);
    daemon_init(d, "1");
    assert_int_equal(mkdir(path_of(d->data, obstacle), 0700), 0);
    memset(value, 'v', sizeof value - 1);
    ask_open(&a, d->port);
    for (unsigned i = 0; i < 88; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        ask_must_set(&a, key, value);
    }
    ask_close(&a);
    daemon_wait_said(d, "op=flush_write");
    return 0;
}

static int teardown(void **state)
{
    daemon_free(*state);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if only the next write retries the flush. Until then, the memtable and
 * its log entries could not be freed. */
FIXTURE_TEST(an_idle_group_tries_its_flush_again)
{
    struct daemon *d = *state;
    unsigned tables = dir_count(path_of(d->data, store), ".sst");

    assert_int_equal(rmdir(path_of(d->data, obstacle)), 0);
    for (unsigned i = 0; dir_count(path_of(d->data, store), ".sst") == tables;
         i++) {
        assert_true(i < TRIES);
        usleep(TRY_US);
    }
}

static void wait_status(struct daemon *d, const char *text, bool said)
{
    static char out[16384];

    for (unsigned i = 0;; i++) {
        daemon_cli(d, out, sizeof out, "status", NULL);
        if ((strstr(out, text) != NULL) == said)
            return;
        if (i == TRIES / 10)
            fail_msg("%s", out);
        usleep(10 * TRY_US);
    }
}

/* Breaks if a failed flush is reported as successful. */
FIXTURE_TEST(status_tells_of_it_until_it_has_passed)
{
    struct daemon *d = *state;

    wait_status(d, "cannot be flushed", true);
    wait_status(d, "alarm store_damaged", true);
    assert_int_equal(rmdir(path_of(d->data, obstacle)), 0);
    wait_status(d, "cannot be flushed", false);
    wait_status(d, "alarm store_damaged", false);
    assert_false(daemon_said(d, "replica_stopped"));
}

/* Writes until the store refuses more. Returns the number of values written. */
static unsigned use_memory_up(struct daemon *d, struct ask *a)
{
    unsigned written = 0;
    char key[16];

    while (!daemon_said(d, "the store cannot be written")) {
        assert_true(written < TRIES);
        snprintf(key, sizeof key, "more%u", written);
        written += ask_set(a, key, value) == STATUS_OK;
    }
    return written;
}

/* Breaks if the replica stays out of service until its node restarts. */
FIXTURE_TEST(a_replica_that_had_no_memory_left_comes_back)
{
    struct daemon *d = *state;
    unsigned written;
    char key[16];
    struct ask a;

    ask_open(&a, d->port);
    written = use_memory_up(d, &a);
    daemon_wait_said(d, "store_not_flushed");
    assert_int_equal(rmdir(path_of(d->data, obstacle)), 0);
    ask_must_set(&a, "again", "served");
    while (written--) {
        snprintf(key, sizeof key, "more%u", written);
        ask_get(&a, key, value);
    }
    ask_get(&a, "k0", value);
    ask_close(&a);
    daemon_stop(d);
}

/* Breaks if an error that changes no byte quarantines the store. */
FIXTURE_TEST(a_store_that_does_not_open_again_is_retried)
{
    struct daemon *d = *state;
    char lock[SCRATCH_PATH];
    struct ask a;

    snprintf(lock, sizeof lock, "%s", path_of(path_of(d->data, store), "LOCK"));
    assert_int_equal(unlink(lock), 0);
    assert_int_equal(mkdir(lock, 0700), 0);
    ask_open(&a, d->port);
    (void)use_memory_up(d, &a);
    ask_close(&a);
    wait_status(d, "the disk fails", true);
    assert_int_equal(rmdir(lock), 0);
    assert_int_equal(rmdir(path_of(d->data, obstacle)), 0);
    ask_open(&a, d->port);
    ask_must_set(&a, "again", "served");
    ask_get(&a, "k0", value);
    ask_close(&a);
    daemon_stop(d);
}
