/* test_checkpoints.c - snapshots between three daemons: a replica that fell
 * behind what the logs still hold gets the store itself. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/daemon.h"

#include <dirent.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/shell/datadir/replica_id.h"
#include "node/shell/node.h"
#include "proto/base/rng.h"
#include "proto/op/scan.h"

/* A store is flushed, and its log cut, after 32 MiB; of these 8 stay. */
enum { NODES = 3, VALUE = 1 << 20, VALUES = 72 };

struct fixture {
    struct daemon *d[NODES];
    char *value;
};

/* Three nodes, one data group on all of them. */
static int setup(void **state)
{
    struct fixture *f = xcalloc(1, sizeof *f);
    char endpoints[128], out[1024];

    setenv("COATCHECKD_MEMORY_MIB", "256", 1); /* for flushes at 32 MiB */
    for (unsigned i = 0; i < NODES; i++) {
        f->d[i] = daemon_new();
        daemon_start(f->d[i]);
    }
    snprintf(endpoints, sizeof endpoints,
             "127.0.0.1:%u,127.0.0.1:%u,127.0.0.1:%u", f->d[0]->port,
             f->d[1]->port, f->d[2]->port);
    if (daemon_cli(f->d[0], out, sizeof out, "-e", endpoints, "cluster",
                   "init", "-g", "1", "-r", "3", NULL))
        fail_msg("%s", out);
    /* Soon after a node has stopped, no log is kept for it. */
    if (daemon_cli(f->d[0], out, sizeof out, "replace-after", "1s", NULL))
        fail_msg("%s", out);
    f->value = xcalloc(1, VALUE + 1);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < NODES; i++)
        daemon_free(f->d[i]);
    free(f->value);
    free(f);
    return 0;
}

/* Different for each key and round. The tests need tables that take a while to
 * send, so it does not compress. */
static const char *value_of(struct fixture *f, unsigned i, unsigned round)
{
    const uint64_t no_nul = UINT64_C(0x0101010101010101);
    struct rng rng;

    rng_init(&rng, (uint64_t)round << 32 | i);
    for (unsigned k = 0; k < VALUE; k += 8)
        put_u64((uint8_t *)f->value + k, rng_next(&rng) | no_nul);
    return f->value;
}

/* More than the leader keeps of the log. */
static void write_much(struct fixture *f, unsigned round)
{
    struct ask a;
    char key[16];

    ask_open(&a, f->d[0]->port);
    for (unsigned i = 0; i < VALUES; i++) {
        snprintf(key, sizeof key, "key-%u", i);
        ask_must_set(&a, key, value_of(f, i, round));
    }
    ask_close(&a);
}

/* Of the data group; its texts are gone. */
static struct replica_status replica_at(struct ask *a)
{
    struct node_status s = ask_status(a);

    for (unsigned i = 0; i < s.n_replicas; i++)
        if (s.replicas[i].group == 1)
            return s.replicas[i];
    return (struct replica_status){0};
}

/* The third node is killed, and no log has what it lacks. Logs are cut behind a
 * flush, which takes its time on a busy machine. */
static void leave_behind(struct fixture *f)
{
    uint64_t last = 0;
    struct ask a;

    write_much(f, 0);
    daemon_kill(f->d[2]);
    for (unsigned n = 0; n < 2; n++) {
        uint64_t its;
        ask_open(&a, f->d[n]->port);
        its = replica_at(&a).last_index;
        last = MAX_OF(last, its);
        ask_close(&a);
    }
    write_much(f, 1);
    for (unsigned n = 0; n < 2; n++) {
        ask_open(&a, f->d[n]->port);
        for (unsigned i = 0; i < 2400 && replica_at(&a).first_index <= last + 1;
             i++)
            (void)ask_receive_within(&a, 50); /* nothing comes: a pause */
        assert_true(replica_at(&a).first_index > last + 1);
        ask_close(&a);
    }
}

/* The same for others that are restarted: a restart finds again all entries
 * whose segment is still there. What the third lacks begins in the first. */
static void leave_behind_for_good(struct fixture *f)
{
    const char *first = "wal/0000000000000001.seg";

    daemon_kill(f->d[2]);
    /* So many segments that the meta group has to release the first, too. */
    for (unsigned round = 0; round < 3; round++)
        write_much(f, round);
    for (unsigned i = 0; file_exists(path_of(f->d[0]->data, first)) ||
                         file_exists(path_of(f->d[1]->data, first));
         i++) {
        assert_true(i < 2400);
        (void)usleep(50000); /* it goes behind a flush */
    }
}

/* What the third node's own replica holds, once it has caught up. */
static void must_hold_all(struct fixture *f, unsigned round)
{
    struct ask a;

    ask_open(&a, f->d[2]->port);
    for (unsigned i = 0; i < VALUES; i++) {
        struct slice want = slice_str(value_of(f, i, round));
        struct get_request q = {.consistency = CONSISTENCY_STALE};
        struct get_reply r;
        char key[16];
        unsigned tries = 0;
        bool good;
        snprintf(key, sizeof key, "key-%u", i);
        q.key = slice_str(key);
        do {
            struct buf b = {0};
            get_request_encode(&q, &b);
            ask_one(&a, MESSAGE_GET, &b, MESSAGE_GET_REPLY);
            assert_int_equal(get_reply_decode(a.payload, &r), STATUS_OK);
            good = r.status == STATUS_OK &&
                   slice_equal(r.value, want);
        } while (!good && ++tries < 6000 && ask_receive_within(&a, 10) < 0);
        if (!good)
            fail_msg("%s: %s", key, status_name(r.status));
    }
    ask_close(&a);
}

/* One store is left, soon: the old one is deleted by a worker. */
static void must_have_one_store(struct fixture *f)
{
    const char *dir = path_of(f->d[2]->data, "groups/1");
    struct ask a;

    ask_open(&a, f->d[2]->port);
    for (unsigned i = 0; i < 6000 && dir_count(dir, "store-") != 1; i++)
        (void)ask_receive_within(&a, 10); /* nothing comes: a pause */
    assert_int_equal(dir_count(dir, "store-"), 1);
    ask_close(&a);
}

/* Begin to read what the third node has, and do not wait for it. */
static void read_for_long(struct fixture *f, struct ask *a)
{
    struct scan s = {.group = 1, .flags = SCAN_STALE | SCAN_COUNT_ONLY};
    struct buf body = {0}, payload = {0};
    struct stream_request m = {0};

    ask_open(a, f->d[2]->port);
    scan_encode(&s, &body);
    m.body = buf_slice(&body);
    stream_request_encode(&m, &payload);
    ask_send(a, FRAME_REQUEST, MESSAGE_SCAN, 1, buf_slice(&payload));
    buf_release(&body);
    buf_release(&payload);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Would break: a node that was away for long could never come back; the store
 * that it had stays on the disk because somebody reads it just then. */
FIXTURE_TEST(replica_left_behind_gets_a_snapshot_and_keeps_it)
{
    struct fixture *f = *state;
    struct node_status s;
    struct ask a;

    leave_behind(f);
    f->d[2]->failpoints = true;
    setenv("COAT_FAILPOINT", "scan_read=delay:5000", 1);
    daemon_start(f->d[2]);
    unsetenv("COAT_FAILPOINT");
    daemon_wait_said(f->d[2], "snapshot_install group=1");
    read_for_long(f, &a);
    daemon_wait_said(f->d[2], "snapshot_installed group=1");
    must_hold_all(f, 1);
    must_have_one_store(f);
    ask_close(&a);
    f->d[2]->failpoints = false;
    assert_false(file_exists(path_of(f->d[2]->data, "groups/1/store-0")));
    daemon_kill(f->d[2]);
    daemon_start(f->d[2]);
    must_hold_all(f, 1);
    assert_false(daemon_said(f->d[2], "snapshot_installed"));
    ask_open(&a, f->d[2]->port);
    s = ask_status(&a);
    assert_int_equal(s.n_notes, 0);
    ask_close(&a);
}

/* Would break: a kill amid a snapshot: half a store that CURRENT names, or one
 * that stays on the disk for ever. */
FIXTURE_TEST(kill_amid_an_install_is_repeated_from_the_start)
{
    struct fixture *f = *state;

    leave_behind(f);
    f->d[2]->args[0] = "--snapshot-mib=1"; /* no kill comes too late */
    for (unsigned i = 0; i < 3; i++) {
        daemon_start(f->d[2]);
        daemon_wait_said(f->d[2], "snapshot_install group=1");
        daemon_kill(f->d[2]);
        assert_false(daemon_said(f->d[2], "snapshot_installed"));
    }
    f->d[2]->args[0] = NULL;
    daemon_start(f->d[2]);
    must_hold_all(f, 1);
    daemon_stop(f->d[2]);
    daemon_start(f->d[2]);
    must_hold_all(f, 1);
    must_have_one_store(f);
}

/* How many table files of a snapshot are whole, in the halves that wait. */
static unsigned whole_files(const struct daemon *d)
{
    const char *group = path_of(d->data, "groups/1");
    DIR *dir = opendir(group);
    struct dirent *e;
    unsigned n = 0;

    while (dir && (e = readdir(dir)))
        if (!strncmp(e->d_name, "half-", 5))
            n += dir_count(path_of(group, e->d_name), ".sst");
    if (dir)
        closedir(dir);
    return n;
}

/* Interrupt a transfer. True if the next one reused a file. */
static bool resumes_transfer(struct fixture *f)
{
    struct ask a;

    leave_behind(f);
    /* So slowly that the last file has not come when the first is seen. */
    f->d[2]->args[0] = "--snapshot-mib=8";
    daemon_start(f->d[2]);
    f->d[2]->args[0] = NULL;
    ask_open(&a, f->d[2]->port);
    for (unsigned i = 0; i < 60000 && !whole_files(f->d[2]); i++)
        (void)ask_receive_within(&a, 1); /* nothing comes: a pause */
    ask_close(&a);
    daemon_kill(f->d[2]);
    assert_true(whole_files(f->d[2]) > 0);
    daemon_start(f->d[2]);
    daemon_wait_said(f->d[2], "snapshot_installed group=1");
    must_hold_all(f, 1);
    must_have_one_store(f);
    assert_int_equal(whole_files(f->d[2]), 0);
    return daemon_said(f->d[2], "snapshot_goes_on group=1");
}

/* Would break: a large store on a line that breaks now and then never comes. */
FIXTURE_TEST(files_that_have_come_are_not_sent_again)
{
    /* After a compaction or an election, the sender has other files. */
    if (!resumes_transfer(*state))
        assert_true(resumes_transfer(*state));
}

/* Of the first two nodes: the one that has a checkpoint. */
static unsigned who_makes_one(struct fixture *f)
{
    for (unsigned i = 0; i < 12000; i++) {
        if (dir_count(path_of(f->d[i % 2]->data, "groups/1"), "send-"))
            return i % 2;
        (void)usleep(10000);
    }
    fail_msg("nobody makes a checkpoint");
    return 0;
}

/* A stopped node recalls damage, and will read its next checkpoint first. */
static void note_damage(const struct daemon *d)
{
    struct node *n = xcalloc(1, sizeof *n);
    struct placed p;

    snprintf(n->dir.path, sizeof n->dir.path, "%s", d->data);
    assert_int_equal(replica_id_read(n, 1, &p), STATUS_OK);
    assert_int_equal(
        replica_id_note_damage(n, 1, p.replica, DAMAGE_IN_CHECKPOINT),
        STATUS_OK);
    free(n);
}

/* Would break: a large store is read to its end for a snapshot that nobody
 * wants any more; or a node cannot stop meanwhile. */
FIXTURE_TEST(reading_a_checkpoint_ends_with_the_leadership)
{
    struct fixture *f = *state;
    unsigned leader;

    leave_behind_for_good(f);
    for (unsigned n = 0; n < 2; n++) {
        daemon_stop(f->d[n]);
        note_damage(f->d[n]);
        f->d[n]->args[0] = "--snapshot-mib=1"; /* it takes 9 s and more */
        daemon_start(f->d[n]);
    }
    daemon_start(f->d[2]);
    leader = who_makes_one(f);
    daemon_kill(f->d[2]);
    daemon_kill(f->d[!leader]);
    daemon_wait_said(f->d[leader], "checkpoint_given_up");
    daemon_stop(f->d[leader]);
    for (unsigned n = 0; n < NODES; n++)
        daemon_start(f->d[n]);
    daemon_stop(f->d[who_makes_one(f)]);
}

/* Would break: a file that cannot be read when its turn has come is sent short,
 * or nobody says why the snapshot fails. */
FIXTURE_TEST(a_piece_that_cannot_be_read_is_told)
{
    struct fixture *f = *state;
    struct daemon *sender;
    glob_t found;

    leave_behind(f);
    f->d[2]->args[0] = "--snapshot-mib=1"; /* the last file is far off */
    daemon_start(f->d[2]);
    daemon_wait_said(f->d[2], "snapshot_install group=1");
    sender = f->d[who_makes_one(f)];
    assert_int_equal(glob(path_of(sender->data, "groups/1/send-*/MANIFEST-*"),
                          0, NULL, &found),
                     0);
    assert_int_equal(truncate(found.gl_pathv[0], 1), 0); /* it is a copy */
    globfree(&found);
    daemon_kill(f->d[2]);
    f->d[2]->args[0] = NULL;
    daemon_start(f->d[2]);
    daemon_wait_said(sender, "snapshot_unreadable");
    daemon_wait_said(sender, "store_damaged");
    must_hold_all(f, 1);
}
