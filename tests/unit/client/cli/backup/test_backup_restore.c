/* test_backup_restore.c - restoring a backup into a real daemon, with and
 * without interruption. */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/backup/backup_restore.h"
#include "proto/backup/restore.h"
#include "rpc/types.h"
#include "tests/unit/client/cli/backup_made.h"
#include "tests/unit/client/cli/backup_rig.h"

enum { MANY = 40000 };

/* Writes a backup of one group with enough keys to fill several pages. */
static void make(const char *path, uint8_t id)
{
    struct buf items = {0};
    struct backup_dir d;
    char value[201];

    memset(value, 'v', sizeof value - 1);
    value[sizeof value - 1] = 0;
    for (unsigned i = 0; i < MANY; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%05u", i);
        made_item(&items, key, i + 1, value);
    }
    assert_true(backup_dir_make(&d, path));
    memset(d.m.id, id, ID_BYTES);
    d.m.version = MANY;
    made_keyspaces(&d);
    made_groups(&d, &items, 1, false);
    assert_true(backup_dir_finish(&d));
    backup_dir_close(&d);
    buf_release(&items);
}

static int give(struct daemon *to, const char *path, struct backup_restore *g)
{
    static char endpoint[32];
    struct cli cli = {.endpoints = endpoint, .timeout = 30000, .out = stdout,
                      .err = stderr};
    struct backup_chain c;
    int code;

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", to->port);
    assert_true(backup_chain_open(&c, path));
    *g = (struct backup_restore){.cli = &cli, .chain = &c};
    code = backup_restore_run(g);
    backup_chain_close(&c);
    return code;
}

/* Sends one restore request directly to group 1. */
static enum status ask_restore(struct ask *a, const struct restore_request *r,
                               struct restore_state *out)
{
    struct buf value = {0}, payload = {0};
    struct operate_request q = {
        .operation = {.op = OP_RESTORE, .key = slice_str("-")}};
    struct operate_reply m;

    restore_request_encode(r, &value);
    q.operation.value = buf_slice(&value);
    operate_request_encode(&q, &payload);
    buf_release(&value);
    ask_one(a, MESSAGE_OPERATE, &payload, MESSAGE_OPERATE_REPLY);
    assert_int_equal(operate_reply_decode(a->payload, &m), STATUS_OK);
    if (m.reply.status == STATUS_OK && r->what == RESTORE_STATE)
        assert_int_equal(restore_state_decode(m.reply.value, out), STATUS_OK);
    return m.reply.status;
}

/* Waits until group 1 has received at least part of the backup. */
static void wait_for_some(struct daemon *d)
{
    const struct restore_request r = {.what = RESTORE_STATE, .group = 1};
    struct restore_state s = {0};
    struct ask a;

    ask_open(&a, d->port);
    while (ask_restore(&a, &r, &s) != STATUS_OK ||
           s.phase == RESTORE_NOTHING ||
           (s.phase == RESTORE_COPYING && !s.at.size))
        ;
    ask_close(&a);
}

/* Breaks if an interrupted restore starts over or skips records. */
TEST_WITH(a_restore_resumes, scratch_setup, scratch_teardown)
{
    const char *path = path_of(*state, "b");
    struct daemon *d = rig_waiting("3");
    struct backup_restore g;
    pid_t child;
    int status;

    make(path, 1);
    child = fork();
    if (!child)
        _exit(give(d, path, &g));
    wait_for_some(d);
    kill(child, SIGKILL);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(give(d, path, &g), 0);
    assert_int_equal(g.keys, MANY);
    assert_int_equal(g.groups, 3);
    /* A repeated restore has nothing left to do. */
    assert_int_equal(give(d, path, &g), 0);
    rig_end(d);
}

/* Breaks if a cluster can hold parts of two different backups. */
TEST_WITH(backups_do_not_mix, scratch_setup, scratch_teardown)
{
    const char *path = path_of(*state, "b");
    struct daemon *d = rig_waiting("1");
    struct restore_request r = {.what = RESTORE_BEGIN, .group = 1};
    uint8_t place[ID_BYTES + 12] = {99};
    const struct copy_item here = {.kind = COPY_HERE,
                                   .key = slice_of(place, sizeof place)};
    struct buf items = {0};
    struct backup_restore g;
    struct ask a;

    make(path, 1);
    copy_item_append(&here, &items);
    ask_open(&a, d->port);
    assert_int_equal(ask_restore(&a, &r, NULL), STATUS_OK);
    r.what = RESTORE_PAGE;
    r.items = buf_slice(&items);
    assert_int_equal(ask_restore(&a, &r, NULL), STATUS_OK);
    assert_int_equal(ask_restore(&a, &r, NULL), STATUS_NOT_MET);
    assert_int_equal(give(d, path, &g), 4);
    ask_close(&a);
    buf_release(&items);
    rig_end(d);
}
