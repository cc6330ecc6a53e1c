/* test_disk.c - the log's bytes: written and synced; and the end of the process
 * when they cannot be. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/bare.h"
#include "tests/unit/node/shell/daemon.h"

#include "proto/base/log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIXTURE_TEST(f) TEST_WITH(f, bare_log_setup, bare_teardown)

/* Would break: settled is not durable: the steps of cluster init and a stop
 * depend on it. */
FIXTURE_TEST(settled_records_are_on_disk_and_readable)
{
    struct bare *b = *state;
    uint64_t syncs = disk_syncs(b->n.disk);
    uint64_t ticket;

    bare_reset(b, 1, 1);
    bare_append(b, 1, "first");
    bare_append(b, 1, "second");
    assert_true(wal_pending_bytes(b->n.journal.wal) > 0);
    bare_settle(b);
    assert_int_equal(wal_pending_bytes(b->n.journal.wal), 0);
    assert_true(disk_syncs(b->n.disk) > syncs);
    ticket = wal_vote(b->n.journal.wal, 1, 2, 0, node_now_us());
    assert_true(wal_durable(b->n.journal.wal) < ticket);
    bare_settle(b);
    assert_true(wal_durable(b->n.journal.wal) >= ticket);
    bare_must_read(b, 1, 2, "first");
    bare_must_read(b, 1, 3, "second");
    bare_settle(b); /* nothing to do is no reason to wait */
}

/* Would break: the log would wait for a file whose maker rests; or its syncs
 * would feel 64 MiB of zeros beside them, though there is time. */
FIXTURE_TEST(a_segment_has_time_while_the_reserve_is_whole)
{
    enum { WHOLE = BARE_SEGMENT_BYTES, FIRST = 1 };
    struct bare *b = *state;
    unsigned reserve = b->n.wal_options.reserve;
    uint64_t next = FIRST + reserve + 1;

    /* Nothing is written yet: somebody waits. */
    assert_int_equal(disk_pace(&b->n, 100, WHOLE), DISK_HURRY);
    bare_reset(b, 1, 1);
    while (wal_pending_bytes(b->n.journal.wal)) {
        disk_pump(&b->n);
        uv_run(b->n.loops[0].uv, UV_RUN_ONCE);
    }
    /* The log is in its first segment; how many of the others are there by
     * now does not matter. */
    for (unsigned i = FIRST; i < next; i++)
        assert_int_equal(disk_pace(&b->n, i, 1), DISK_HURRY);
    assert_int_equal(disk_pace(&b->n, next, WHOLE), DISK_STEADY);
    assert_int_equal(disk_pace(&b->n, next, WHOLE / 2), DISK_REST);
    b->n.hurry = true;
    assert_int_equal(disk_pace(&b->n, next, WHOLE / 2), DISK_HURRY);
    b->n.hurry = false;
}

/* Would break: a saturated disk counts as hung while it fills the segment that
 * the log waits for; or one that fills nothing does not. */
FIXTURE_TEST(filling_a_segment_is_progress)
{
    struct bare *b = *state;
    instant began;
    uint64_t age_ms;

    bare_reset(b, 1, 1);
    while (disk_write_age_ms(b->n.disk) < 20)
        usleep(1000);
    began = node_now();
    disk_pump(&b->n);
    while (access(bare_segment(b, 1), F_OK))
        usleep(1000);
    age_ms = disk_write_age_ms(b->n.disk);
    assert_true(wal_pending_bytes(b->n.journal.wal) > 0);
    assert_in_range(age_ms, 0, instant_since(node_now(), began).ms);
    bare_settle(b);
}

static unsigned failed_lines, recovered_lines;

static void count_line(enum log_level level, const char *line)
{
    (void)level;
    failed_lines += !strncmp(line, "wal_file_failed ", 16);
    recovered_lines += !strncmp(line, "wal_file_recovered ", 19);
}

/* Would break: a disk that stays full for a night fills the operator's log with
 * a line for each second of it. */
FIXTURE_TEST(a_file_that_fails_again_and_again_is_told_once)
{
    struct bare *b = *state;
    struct wal *w = b->n.journal.wal;
    char next[SCRATCH_PATH];

    bare_reset(b, 1, 1);
    bare_settle(b);
    assert_int_equal(wal_bytes(w), BARE_SEGMENT_BYTES);
    log_set(count_line, LOG_LEVEL_INFO);
    snprintf(next, sizeof next, "%.500s.new", bare_segment(b, 2));
    assert_int_equal(mkdir(next, 0700), 0);
    for (unsigned tries = 0; tries < 3;) {
        tries += wal_wake_at(w).us <= node_now_us().us;
        disk_pump(&b->n);
        uv_run(b->n.loops[0].uv, UV_RUN_NOWAIT);
    }
    assert_false(wal_accepts_entries(w));
    assert_int_equal(failed_lines, 1);
    assert_int_equal(recovered_lines, 0);
    assert_int_equal(rmdir(next), 0);
    while (!wal_accepts_entries(w)) {
        disk_pump(&b->n);
        uv_run(b->n.loops[0].uv, UV_RUN_NOWAIT);
    }
    assert_int_equal(failed_lines, 1);
    assert_int_equal(recovered_lines, 1);
    log_set(NULL, LOG_LEVEL_INFO);
}

/* Broken: the node ended, and with it all that the same shortage met. */
FIXTURE_TEST(a_write_waits_until_its_segment_can_be_opened)
{
    struct bare *b = *state;
    struct wal *w = b->n.journal.wal;
    bool waited;

    bare_reset(b, 1, 1);
    bare_settle(b);
    bare_append(b, 1, "waits");
    no_files(true);
    for (unsigned i = 0; i < 50; i++) {
        disk_pump(&b->n);
        uv_run(b->n.loops[0].uv, UV_RUN_NOWAIT);
        usleep(1000);
    }
    waited = wal_pending_bytes(w) > 0;
    no_files(false);
    assert_true(waited);
    bare_settle(b);
    bare_must_read(b, 1, 2, "waits");
}

/* Would break: the loop delivers the result of a write to a freed log. */
FIXTURE_TEST(a_write_in_flight_is_not_reported_after_the_stop)
{
    struct bare *b = *state;
    char root[SCRATCH_PATH];

    bare_reset(b, 1, 1);
    assert_int_equal(disk_settle(&b->n, true), STATUS_OK);
    bare_append(b, 1, "in flight");
    b->n.n_loops = 2; /* forces the write onto the disk thread */
    assert_false(disk_pump(&b->n));
    b->n.n_loops = 1;
    snprintf(root, sizeof root, "%s", b->n.dir.path);
    bare_release(b);

    bare_init(b, root);
    uv_run(b->n.loops[0].uv, UV_RUN_NOWAIT);
    assert_int_equal(disk_syncs(b->n.disk), 0);
    bare_must_open_log(b);
    bare_must_read(b, 1, 2, "in flight");
}

/* Would break: an acknowledgement of what no disk holds. The daemon's files may
 * not grow or be written beyond one block any more: the next write of the log
 * fails, nobody is answered, and the process ends. What was answered before is
 * there at the next start. */
TEST(failed_log_write_ends_the_daemon_without_an_answer)
{
    struct rlimit l = {4096, 4096};
    struct daemon *d = daemon_new();
    struct ask a;
    struct set_request q = {.key = slice_str("after"),
                            .value = slice_str("lost")};
    struct buf b = {0};

    daemon_start(d);
    daemon_init(d, "1");
    ask_open(&a, d->port);
    ask_must_set(&a, "before", "kept");
    assert_int_equal(prlimit(d->pid, RLIMIT_FSIZE, &l, NULL), 0);
    set_request_encode(&q, &b);
    ask_send(&a, FRAME_REQUEST, MESSAGE_SET, 1, buf_slice(&b));
    assert_false(ask_receive(&a)); /* closed, no reply */
    assert_int_equal(daemon_ended(d), 1);
    must_say(d->log, "log_write_failed");
    ask_close(&a);
    daemon_start(d);
    ask_open(&a, d->port);
    ask_get(&a, "before", "kept");
    ask_close(&a);
    buf_release(&b);
    daemon_free(d);
}
