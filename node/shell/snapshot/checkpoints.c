/* checkpoints.c - stores of which another node gets a copy: made, served.
 *
 * groups/N/send-TOKEN holds a checkpoint while it is being sent. */
#include "node/shell/snapshot/checkpoints.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/core/peer/peer_item.h"
#include "node/core/shard.h"
#include "node/shell/background.h"
#include "node/shell/failpoint.h"
#include "node/shell/node.h"
#include "node/shell/peer/links.h"
#include "node/shell/store/stores.h"
#include "node/store/rocks/patient.h"
#include "node/store/rocks/sst_check.h"
#include "node/store/store.h"
#include "node/store/store_files.h"
#include "node/store/store_scrub.h"
#include "proto/base/log.h"

enum {
    PATH_SIZE = 4700,
    WORK_BUFFER = 512,
    SCRUB_BYTES = 2 << 20, /* at a time, */
    SCRUB_SPEED = 8,       /* ... and so much faster than pieces are sent */
};

/* One checkpoint being sent. */
struct checkpoint {
    struct checkpoint *next;
    uint32_t group;
    uint64_t token;
    char dir[PATH_SIZE];
    struct snapshot_file *files;
    unsigned n_files;
    struct sst_check *check;
    bool scrubbed; /* RocksDB has verified all of it */
    unsigned refs; /* its maker or the list, and each piece being served */
};

struct checkpoints {
    struct checkpoint *sending;
    struct background serving; /* pieces, and what is read before */
    struct drop_job *read;     /* stores that readers still hold */
};

struct checkpoints *checkpoints_new(struct loop *l)
{
    struct checkpoints *c = xcalloc(1, sizeof *c);

    background_init(&c->serving, l->uv, &l->node->sending);
    return c;
}

/* ---- dropping directories ---- */

struct drop_job {
    uv_work_t work;
    struct drop_job *next; /* of those that wait */
    struct loop *l;
    struct store *store; /* closed first; may be NULL */
    char dir[PATH_SIZE];
    enum status status;
    unsigned failures;
};

static void drop_work(uv_work_t *w)
{
    enum { FAILURES_MAX = 60 }; /* then it is left to the next start */
    struct drop_job *j = w->data;
    char error[WORK_BUFFER];

    FAILPOINT_PASS(DROP_BEFORE);
    store_close(j->store);
    j->store = NULL;
    j->status = store_destroy(j->dir, error, sizeof error);
    if (j->status == STATUS_IO_ERROR && ++j->failures < FAILURES_MAX)
        j->status = STATUS_BUSY;
    if (j->status != STATUS_OK && j->status != STATUS_BUSY)
        log_warn("store_stays", "dir=%s error=\"%s\"", j->dir, error);
    FAILPOINT_PASS(DROP_AFTER);
}

/* A read that began before still has it open, or the error may pass: later. */
static void drop_done(uv_work_t *w, int canceled)
{
    struct drop_job *j = w->data;

    (void)canceled;
    if (j->status != STATUS_BUSY) {
        free(j);
        return;
    }
    j->next = j->l->checkpoints->read;
    j->l->checkpoints->read = j;
}

static void drop_begin(struct drop_job *j)
{
    if (uv_queue_work(j->l->uv, &j->work, drop_work, drop_done))
        node_die("worker", "cannot queue");
}

void checkpoints_tick(struct loop *l)
{
    enum { AGAIN_TICKS = 10 };
    struct drop_job *j = l->checkpoints->read, *next;

    if (l->ticks % AGAIN_TICKS)
        return;
    l->checkpoints->read = NULL;
    for (; j; j = next) {
        next = j->next;
        drop_begin(j);
    }
}

void checkpoints_discard(struct loop *l, struct store *store, const char *dir)
{
    struct drop_job *j = xcalloc(1, sizeof *j);

    j->work.data = j;
    j->l = l;
    j->store = store;
    snprintf(j->dir, sizeof j->dir, "%s", dir);
    drop_begin(j);
}

/* ---- making ---- */

struct make_job {
    uv_work_t work;
    struct background_job task;      /* what does not fit into that */
    struct loop *l;
    struct checkpoint *made;
    struct store *store;
    struct store_scrub *scrub; /* NULL: it is not read through first */
    struct group_record record;
    struct buf record_bytes;
    enum status status;
    bool halted;
};

/* Files that may change have no identity. */
static enum status identify(const char *dir, struct snapshot_file *f)
{
    char path[PATH_SIZE + 70];
    enum status st;

    snprintf(path, sizeof path, "%s/%s", dir, f->name);
    st = store_file_identity(path, f->identity);
    return st == STATUS_NOT_FOUND ? STATUS_OK : st;
}

static enum status list_files(struct checkpoint *c)
{
    struct store_file *files = NULL;
    size_t count = 0;
    enum status st = store_file_list(c->dir, &files, &count);

    if (st == STATUS_OK) {
        c->files = xcalloc(count + 1, sizeof *c->files);
        for (size_t i = 0; i < count; i++) {
            memcpy(c->files[i].name, files[i].name,
                   sizeof c->files[i].name);
            c->files[i].size = files[i].size;
            st = identify(c->dir, &c->files[i]);
            if (st != STATUS_OK)
                break;
        }
        c->n_files = (unsigned)count;
    }
    free(files);
    return st;
}

static enum status describe(struct make_job *j)
{
    char error[WORK_BUFFER];
    enum status st = store_read_record(j->l->node->env, j->made->dir,
                                       &j->record_bytes, &j->record, error,
                                       sizeof error);

    if (st != STATUS_OK)
        return st;
    return FAILPOINT(CHECKPOINT_READ) ? STATUS_IO_ERROR : list_files(j->made);
}

static enum status scrub(struct store_scrub *s)
{
    bool patient = patient_begin();
    enum status st = store_scrub_step(s, SCRUB_BYTES);

    if (patient)
        patient_end();
    return st;
}

/* The checkpoint is there if j->status is OK; it is INCOMPLETE until all is
 * read. */
static void read_work(struct background_job *e)
{
    struct make_job *j = CONTAINER_OF(e, struct make_job, task);

    if (j->scrub && j->status == STATUS_OK)
        j->status = scrub(j->scrub);
    if (j->status == STATUS_INCOMPLETE)
        return;
    store_scrub_free(j->scrub);
    if (j->status == STATUS_OK)
        j->status = describe(j);
    if (j->status == STATUS_CANCELLED)
        log_info("checkpoint_given_up", "dir=%s", j->made->dir);
    else if (j->status != STATUS_OK)
        log_error("checkpoint_failed", "dir=%s status=%s", j->made->dir,
                  status_name(j->status));
}

static void make_work(uv_work_t *w)
{
    struct make_job *j = w->data;
    char error[WORK_BUFFER];

    j->status = FAILPOINT(CHECKPOINT_BEFORE)
                    ? STATUS_IO_ERROR
                    : store_checkpoint(j->store, j->made->dir, error,
                                       sizeof error);
    if (j->status == STATUS_OK && FAILPOINT(CHECKPOINT_MADE))
        j->status = STATUS_IO_ERROR;
    j->halted = j->status == STATUS_IO_ERROR && store_is_halted(j->store);
    read_work(&j->task);
}

static void checkpoint_unref(struct checkpoint *c)
{
    if (!c || --c->refs)
        return;
    sst_check_free(c->check);
    free(c->files);
    free(c);
}

static void make_end(struct make_job *j)
{
    struct loop *l = j->l;
    struct event e = {.type = EVENT_CHECKPOINT, .now = node_now()};

    e.checkpoint.group = j->made->group;
    e.checkpoint.token = j->made->token;
    e.checkpoint.status = j->status;
    e.checkpoint.halted = j->halted;
    if (j->status == STATUS_OK) {
        e.checkpoint.index = j->record.applied_index;
        e.checkpoint.term = j->record.applied_term;
        e.checkpoint.members_index = j->record.change_index;
        e.checkpoint.members = j->record.members;
        e.checkpoint.files = j->made->files;
        e.checkpoint.n_files = j->made->n_files;
        j->made->next = l->checkpoints->sending;
        l->checkpoints->sending = j->made;
    }
    loop_step(l, &e);
    if (j->status != STATUS_OK) {
        char unfinished[PATH_SIZE]; /* as RocksDB calls it */
        snprintf(unfinished, sizeof unfinished, "%.*s.tmp", PATH_SIZE - 5,
                 j->made->dir);
        checkpoints_discard(l, NULL, unfinished);
        checkpoints_discard(l, NULL, j->made->dir);
        checkpoint_unref(j->made);
    }
    buf_release(&j->record_bytes);
    free(j);
}

static void read_done(struct background_job *e)
{
    struct make_job *j = CONTAINER_OF(e, struct make_job, task);
    struct loop *l = j->l;
    bool wanted;

    if (j->status != STATUS_INCOMPLETE) {
        make_end(j);
        return;
    }
    wanted = l->shard &&
             shard_wants_checkpoint(l->shard, j->made->group, j->made->token);
    j->status = wanted ? STATUS_OK : STATUS_CANCELLED;
    e->bytes = wanted ? SCRUB_BYTES / SCRUB_SPEED : 0;
    background_add(&l->checkpoints->serving, e);
}

static void make_done(uv_work_t *w, int canceled)
{
    struct make_job *j = w->data;

    (void)canceled;
    store_unref(j->store);
    read_done(&j->task);
}

void checkpoints_make(struct loop *l, const struct effect *e)
{
    struct make_job *j = xcalloc(1, sizeof *j);
    struct store *store = stores_find(l, e->group);
    char dir[4300];

    stores_group_path(l->node, e->group, dir, sizeof dir);
    j->work.data = j;
    j->l = l;
    j->made = xcalloc(1, sizeof *j->made);
    j->made->refs = 1;
    j->made->check = sst_check_new();
    j->made->group = e->group;
    j->made->token = e->checkpoint.token;
    snprintf(j->made->dir, sizeof j->made->dir, "%s/send-%" PRIu64, dir,
             e->checkpoint.token);
    j->store = store_ref(store);
    j->task.run = read_work;
    j->task.done = read_done;
    j->made->scrubbed = !e->checkpoint.as_it_is;
    if (j->made->scrubbed)
        j->scrub = store_scrub_new(l->node->env, j->made->dir);
    if (uv_queue_work(l->uv, &j->work, make_work, make_done))
        node_die("worker", "cannot queue");
}

/* ---- dropping checkpoints ---- */

void checkpoints_drop(struct loop *l, const struct effect *e)
{
    struct checkpoint **at = &l->checkpoints->sending;

    for (; *at; at = &(*at)->next) {
        struct checkpoint *c = *at;
        if (c->group != e->group || c->token != e->checkpoint.token)
            continue;
        *at = c->next;
        checkpoints_discard(l, NULL, c->dir);
        checkpoint_unref(c);
        return;
    }
}

/* ---- serving ---- */

struct serve_job {
    struct background_job task;
    struct loop *l;
    uint32_t node;
    unsigned shard;
    struct snapshot_ask ask;
    char path[PATH_SIZE];
    uint32_t size;
    uint64_t token;
    struct checkpoint *verify; /* a reference; NULL: the piece is not checked */
    enum status finding;       /* for the shard, unless OK */
    struct buf items;
};

static void answer(struct serve_job *j, enum status st, struct slice bytes)
{
    struct snapshot_chunk c = {
        .group = j->ask.group,
        .replica = j->ask.replica,
        .index = j->ask.index,
        .ask = j->ask.ask,
        .file = j->ask.file,
        .offset = j->ask.offset,
        .status = st,
        .bytes = bytes,
    };

    snapshot_chunk_encode(&j->items, &c);
}

static enum status verify_piece(struct serve_job *j, int fd, struct slice piece)
{
    enum status st = sst_check_piece(j->verify->check, j->ask.file, fd,
                                     j->ask.offset, piece);

    if (st == STATUS_WRONG_VERSION && j->verify->scrubbed)
        return STATUS_OK;
    if (st == STATUS_WRONG_VERSION)
        log_info("snapshot_needs_full_check", "path=%s", j->path);
    if (st == STATUS_CORRUPT)
        log_error("snapshot_unreadable", "path=%s offset=%" PRIu64
                  " error=\"a block is damaged\"", j->path, j->ask.offset);
    if (st != STATUS_BUSY)
        j->finding = st;
    return st;
}

static void serve_work(struct background_job *e)
{
    struct serve_job *j = CONTAINER_OF(e, struct serve_job, task);
    int fd = open(j->path, O_RDONLY | O_CLOEXEC);
    uint8_t *bytes = xmalloc(j->size);
    ssize_t got = fd < 0 ? -1 : pread(fd, bytes, j->size, (off_t)j->ask.offset);
    int cause = got < 0 ? errno : ENODATA;
    enum status st = got == (ssize_t)j->size ? STATUS_OK : STATUS_IO_ERROR;

    if (st == STATUS_OK && j->verify)
        st = verify_piece(j, fd, slice_of(bytes, j->size));
    if (fd >= 0)
        close(fd);
    if (st == STATUS_OK)
        answer(j, STATUS_OK, slice_of(bytes, j->size));
    else
        answer(j, STATUS_IO_ERROR, slice_of("", 0));
    if (got != (ssize_t)j->size && cause != ENOENT) { /* dropped meanwhile */
        log_error("snapshot_unreadable", "path=%s offset=%" PRIu64
                  " error=\"%s\"", j->path, j->ask.offset,
                  uv_strerror(uv_translate_sys_error(cause)));
        j->finding = got >= 0               ? STATUS_CORRUPT
                     : file_shortage(cause) ? STATUS_OK
                                            : STATUS_IO_ERROR;
    }
    free(bytes);
}

static void serve_done(struct background_job *e)
{
    struct serve_job *j = CONTAINER_OF(e, struct serve_job, task);

    links_send(j->l, j->node, j->shard, CHANNEL_BULK, 0,
               buf_slice(&j->items));
    if (j->finding != STATUS_OK) {
        struct event found = {.type = EVENT_CHECKPOINT, .now = node_now()};
        found.checkpoint.group = j->ask.group;
        found.checkpoint.token = j->token;
        found.checkpoint.status = j->finding;
        found.checkpoint.served = true;
        loop_step(j->l, &found);
    }
    checkpoint_unref(j->verify);
    buf_release(&j->items);
    free(j);
}

void checkpoints_serve(struct loop *l, const struct effect *e)
{
    const struct snapshot_ask *ask = &e->serve.ask;
    struct checkpoint *c = l->checkpoints->sending;
    struct serve_job *j;

    if (background_full(&l->checkpoints->serving))
        return; /* whoever needs it asks again */
    j = xcalloc(1, sizeof *j);
    j->task.run = serve_work;
    j->task.done = serve_done;
    j->l = l;
    j->node = e->serve.node;
    j->shard = e->serve.shard;
    j->ask = *ask;
    j->token = e->serve.token;
    while (c && (c->group != e->group || c->token != e->serve.token))
        c = c->next;
    if (!c || ask->file >= c->n_files ||
        ask->offset >= c->files[ask->file].size) {
        answer(j, STATUS_NOT_FOUND, slice_of("", 0));
        serve_done(&j->task);
        return;
    }
    snprintf(j->path, sizeof j->path, "%s/%s", c->dir,
             c->files[ask->file].name);
    j->size = (uint32_t)MIN_OF((uint64_t)ask->size_max,
                               c->files[ask->file].size - ask->offset);
    /* RocksDB has verified the manifest: describe() opened the checkpoint. */
    if (e->serve.verify && strstr(c->files[ask->file].name, ".sst")) {
        j->verify = c;
        c->refs++;
    }
    j->task.bytes = j->size;
    background_add(&l->checkpoints->serving, &j->task);
}
