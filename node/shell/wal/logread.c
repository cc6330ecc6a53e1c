/* logread.c - entries read back from the log's segments, always on workers:
 * for followers that lag behind (LOG_READ), for a group that begins again (its
 * whole log is copied), for log_trim.c.
 *
 * The main loop finds where entries lie (wal_find), a worker reads and checks
 * them, the main loop goes on. Meanwhile they may have been written elsewhere
 * or released, and their segment used anew: then the checksums are wrong, and
 * whoever asked looks again before he calls that damage. */
#include "node/shell/wal/logread.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/core/budget.h"
#include "node/shell/datadir/replicas.h"
#include "node/shell/node.h"
#include "node/shell/post.h"
#include "node/shell/wal/walfiles.h"
#include "proto/base/log.h"

enum { PATH_SIZE = 4300, READ_BYTES = 1 << 20, SPANS_MAX = 8 };

static bool read_range(int fd, uint8_t *to, uint32_t size, uint32_t offset)
{
    for (uint32_t done = 0; done < size;) {
        ssize_t got = pread(fd, to + done, size - done, (off_t)offset + done);
        if (got < 0 && errno == EINTR)
            continue;
        if (got == 0)
            errno = ENODATA;
        if (got <= 0)
            return false;
        done += (uint32_t)got;
    }
    return true;
}

enum status logread_bytes(const char *dir, const struct wal_span *span,
                          uint8_t *to)
{
    uint32_t at = 0;

    for (unsigned i = 0; i < span->ranges; i++) {
        const struct wal_range *r = &span->range[i];
        int fd = walfiles_descriptor(dir, r->segment, false);
        bool read = fd >= 0 && read_range(fd, to + at, r->size, r->offset);
        int cause = errno;
        if (fd >= 0)
            close(fd);
        if (!read && (cause == ENOENT || cause == ENODATA))
            return STATUS_CORRUPT;
        if (!read)
            return file_shortage(cause) ? STATUS_STALLED : STATUS_IO_ERROR;
        at += r->size;
    }
    return STATUS_OK;
}

/* ---- a span ---- */

struct span_job {
    uv_work_t work;
    struct node *n;
    char dir[PATH_SIZE];
    struct wal_span span;
    uint8_t *bytes;
    struct wal_entry entries[WAL_SPAN_ENTRIES];
    enum status status;
    logread_done *done;
    void *arg;
};

static void span_work(uv_work_t *w)
{
    struct span_job *j = w->data;

    j->bytes = xmalloc(j->span.bytes);
    j->status = logread_bytes(j->dir, &j->span, j->bytes);
    if (j->status == STATUS_OK)
        j->status = wal_span_decode(
            &j->span, slice_of(j->bytes, j->span.bytes), j->entries);
}

static void span_done(uv_work_t *w, int canceled)
{
    struct span_job *j = w->data;

    (void)canceled;
    j->done(j->n, j->arg, &j->span, j->status == STATUS_OK ? j->entries : NULL,
            j->status);
    free(j->bytes);
    free(j);
}

void logread_start(struct node *n, const struct wal_span *span,
                   logread_done *done, void *arg)
{
    struct span_job *j = xcalloc(1, sizeof *j);

    j->work.data = j;
    j->n = n;
    j->span = *span;
    j->done = done;
    j->arg = arg;
    snprintf(j->dir, sizeof j->dir, "%s/wal", n->dir.path);
    if (uv_queue_work(main_loop(n)->uv, &j->work, span_work, span_done))
        node_die("worker", "cannot queue");
}

bool logread_still(const struct node *n, const struct wal_span *span)
{
    struct wal_span now;

    if (!n->journal.wal ||
        wal_find(n->journal.wal, span->group, span->first, READ_BYTES,
                 &now) != STATUS_OK ||
        now.count < span->count || now.ranges < span->ranges)
        return false;
    for (unsigned i = 0; i < span->count; i++)
        if (now.piece[i].term != span->piece[i].term ||
            now.piece[i].offset != span->piece[i].offset ||
            now.range[now.piece[i].range].segment !=
                span->range[span->piece[i].range].segment)
            return false;
    return true;
}

/* ---- LOG_READ ---- */

struct read_post {
    struct post post;
    uint32_t group;
    uint64_t token, from;
    unsigned asked;   /* entries, at most */
    unsigned count;   /* of those before the first that cannot be read */
    unsigned reading; /* spans */
    struct group_entry entries[];
};

/* The answer, on the loop that asked. */
static void run_answer(struct loop *to, struct post *p)
{
    struct read_post *x = CONTAINER_OF(p, struct read_post, post);
    struct event e = {.type = EVENT_LOG_READ, .now = node_now()};

    e.log_read.group = x->group;
    e.log_read.token = x->token;
    e.log_read.entries = x->entries;
    e.log_read.n = x->count;
    loop_step(to, &e);
    for (unsigned i = 0; i < x->asked; i++)
        blob_unref(x->entries[i].payload);
    free(x);
}

/* Without entries: the group asks again, or sends a snapshot. */
static void answer_if_read(struct node *n, struct read_post *x)
{
    if (x->reading)
        return;
    x->post.run = run_answer;
    post_to(main_loop(n), loop_of(n, x->group), &x->post);
}

static void take_span(struct node *n, void *arg, const struct wal_span *span,
                      const struct wal_entry *in, enum status st UNUSED)
{
    struct read_post *x = arg;
    unsigned at = (unsigned)(span->first - x->from);

    if (!in)
        x->count = MIN_OF(x->count, at);
    for (unsigned i = 0; in && i < span->count && at + i < x->count; i++) {
        x->entries[at + i] = (struct group_entry){
            in[i].term, (uint8_t)in[i].type,
            in[i].data.size ? blob_copy(in[i].data) : NULL};
        x->post.bytes += in[i].data.size;
    }
    x->reading--;
    answer_if_read(n, x);
}

/* Several spans at once: a read takes a turn of the loop or more, and has to
 * deliver more than the clients write meanwhile. */
static void run_find(struct loop *to, struct post *p)
{
    struct read_post *x = CONTAINER_OF(p, struct read_post, post);
    struct node *n = to->node;
    struct wal_span span;
    size_t bytes = 0;

    while (x->count < x->asked && x->reading < SPANS_MAX &&
           bytes < budget(BUDGET_ENTRIES_IN_FLIGHT) &&
           wal_find(n->journal.wal, x->group, x->from + x->count, READ_BYTES,
                    &span) == STATUS_OK) {
        x->count = MIN_OF(x->count + span.count, x->asked);
        x->reading++;
        bytes += span.bytes;
        logread_start(n, &span, take_span, x);
    }
    answer_if_read(n, x);
}

void logread_entries(struct loop *l, const struct effect *e)
{
    struct read_post *x =
        xcalloc(1, sizeof *x + e->log_read.n * sizeof x->entries[0]);

    x->post.run = run_find;
    x->group = e->group;
    x->token = e->log_read.token;
    x->from = e->log_read.from;
    x->asked = e->log_read.n;
    post_to(l, main_loop(l->node), &x->post);
}

/* ---- a whole group's log ---- */

struct copy_post {
    struct post post;
    struct log_copy log;
    log_copied *done;
    uint64_t next; /* entry to read */
    bool alone;    /* only that one: with others it could not be read */
};

void log_copy_release(struct log_copy *c)
{
    for (size_t i = 0; i < c->n; i++)
        blob_unref(c->entries[i].payload);
    free(c->entries);
    free(c->sizes);
}

static void run_copied(struct loop *to, struct post *p)
{
    struct copy_post *x = CONTAINER_OF(p, struct copy_post, post);

    x->done(to, &x->log);
    log_copy_release(&x->log);
    free(x);
}

static void copy_more(struct node *n, struct copy_post *x);

/* Of what is applied nobody asks for more than the log knows by itself: damage
 * there must not keep the replica from beginning again. */
static bool payload_needed(const struct log_copy *c, uint64_t index,
                           uint16_t type)
{
    return index > c->applied || type == ENTRY_CHANGE;
}

static void copy_take(struct log_copy *c, const struct wal_span *span,
                      unsigned i, struct slice data)
{
    const struct wal_span_piece *p = &span->piece[i];
    size_t at = span->first - c->info.first + i;

    c->entries[at] = (struct group_entry){
        p->term, (uint8_t)p->type,
        data.size && payload_needed(c, span->first + i, p->type)
            ? blob_copy(data)
            : NULL};
    c->sizes[at] = p->size;
}

static void copy_read(struct node *n, void *arg, const struct wal_span *span,
                      const struct wal_entry *in, enum status st)
{
    struct copy_post *x = arg;
    struct log_copy *c = &x->log;

    c->later = st == STATUS_STALLED;
    if (!in && !c->later && span->count == 1 && logread_still(n, span)) {
        c->broken = "its log cannot be read";
        c->disk_error = st == STATUS_IO_ERROR;
    }
    for (unsigned i = 0; in && i < span->count; i++)
        copy_take(c, span, i, in[i].data);
    if (in)
        x->next += span->count;
    x->alone = !in;
    copy_more(n, x);
}

/* Take the first entries of the span that need not be read; gives how many. */
static unsigned copy_known(struct log_copy *c, const struct wal_span *span)
{
    unsigned i = 0;

    for (; i < span->count &&
           !payload_needed(c, span->first + i, span->piece[i].type);
         i++)
        copy_take(c, span, i, slice_of(NULL, 0));
    return i;
}

static void copy_more(struct node *n, struct copy_post *x)
{
    struct log_copy *c = &x->log;
    struct wal_span span;

    while (!c->broken && !c->later && x->next <= c->info.last &&
           n->journal.wal) {
        enum status st = wal_find(n->journal.wal, c->group, x->next,
                                  x->alone ? 1 : READ_BYTES, &span);
        unsigned known = st == STATUS_OK ? copy_known(c, &span) : 0;
        x->next += known;
        if (st == STATUS_OK && !known) {
            logread_start(n, &span, copy_read, x);
            return;
        }
        c->later = st == STATUS_INCOMPLETE;
        if (st != STATUS_OK && !c->later)
            c->broken = "its log cannot be read";
    }
    /* Only now: a map that came meanwhile is there before this letter. */
    c->replica = replicas_id(n, c->group);
    c->later |= replicas_renaming(n, c->group);
    x->post.run = run_copied;
    post_to(main_loop(n), loop_of(n, c->group), &x->post);
}

/* Until copy_more() has ended the group does nothing: its log stays. */
static void run_copy(struct loop *to, struct post *p)
{
    struct copy_post *x = CONTAINER_OF(p, struct copy_post, post);
    struct node *n = to->node;
    struct wal *w = n->journal.wal;
    struct log_copy *c = &x->log;

    /* Term and vote, too, have to be durable before anything rests on them. */
    if (!c->ticket)
        c->ticket = n->journal.last_ticket;
    c->later = wal_durable(w) < c->ticket || replicas_renaming(n, c->group);
    if (!c->later && (!wal_group(w, c->group, &c->info) ||
                      c->info.quarantined))
        c->broken = "its log is damaged or missing";
    if (c->later || c->broken)
        c->info = (struct wal_group_info){.first = 1};
    if (c->info.last >= c->info.first)
        c->n = c->info.last - c->info.first + 1;
    c->entries = xcalloc(c->n + 1, sizeof *c->entries);
    c->sizes = xcalloc(c->n + 1, sizeof *c->sizes);
    x->next = c->info.first;
    copy_more(n, x);
}

void logread_copy(struct loop *l, uint32_t group, uint64_t applied,
                  uint64_t ticket, log_copied *done)
{
    struct copy_post *x = xcalloc(1, sizeof *x);

    x->post.run = run_copy;
    x->log.group = group;
    x->log.applied = applied;
    x->log.ticket = ticket;
    x->done = done;
    post_to(l, main_loop(l->node), &x->post);
}
