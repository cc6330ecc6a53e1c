/* page_sender.c - see page_sender.h. */
#include "client/agent/follow/page_sender.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "client/agent/replay_split.h"
#include "proto/base/planted.h"
#include "proto/levels.h"

enum {
    PAGES_IN_FLIGHT = 3,    /* per group */
    PAGE_BYTES = 240 << 10, /* fits one log entry */
    PAGE_BYTES_MIN = 16 << 10,
    QUEUE_BYTES = 16 << 20,
    READ_BYTES = 4 << 20, /* per call */
    RETRY_MS = 200,
    READERS_MS = 100, /* between runs, for reads that take several steps */
};

struct page {
    struct page *next;
    struct buf request;
};

/* A group's unconfirmed requests, numbered from `confirmed` on. */
struct queue {
    struct page *first, *last;
    uint64_t confirmed, sent;
    unsigned in_flight;
    bool rewind; /* a request has failed */
    instant retry_at;
};

struct call {
    bool active;
    struct queue *queue; /* NULL if the reply is not wanted */
    uint64_t number;
    bool was_first; /* so no earlier page can have been late */
};

enum phase { IDLE, LOCATING, READING, FLUSHED, SHOWING, DONE, FAILED };

struct page_sender {
    enum phase phase;
    instant now, next_run;
    struct replay_split split;
    struct queue *queues; /* in the order of its targets */
    size_t queued_bytes;
    unsigned turn; /* the queue that sends next */
    struct call calls[PAGE_SENDER_TICKETS];
    struct archive_log log; /* the file that is being read */
    uint64_t part;          /* its next part; above `parts` at its end */
    struct buf file, log_items, part_items;
    struct backup_manifest catalog;
    struct follow_trouble trouble;
};

/* ---- queues ---- */

static void enqueue(void *user, unsigned target, struct buf request)
{
    struct page_sender *s = user;
    struct queue *q = &s->queues[target];
    struct page *p = xcalloc(1, sizeof *p);

    p->request = request;
    *(q->first ? &q->last->next : &q->first) = p;
    q->last = p;
    s->queued_bytes += request.cap;
}

static void dequeue(struct page_sender *s, struct queue *q)
{
    struct page *p = q->first;

    assert(p);
    q->first = p->next;
    q->confirmed++;
    s->queued_bytes -= p->request.cap;
    buf_release(&p->request);
    free(p);
}

struct page_sender *page_sender_new(const struct cluster_map *map,
                                    size_t page_bytes)
{
    struct page_sender *s = xcalloc(1, sizeof *s);
    size_t share;

    s->split.on_page = enqueue;
    s->split.user = s;
    replay_split_init(&s->split, map);
    share = MAX_OF((size_t)QUEUE_BYTES / s->split.n_targets,
                   (size_t)PAGE_BYTES_MIN);
    s->split.page_bytes =
        page_bytes ? page_bytes : MIN_OF(share, (size_t)PAGE_BYTES);
    s->queues = xcalloc(s->split.n_targets, sizeof *s->queues);
    return s;
}

void page_sender_reset(struct page_sender *s)
{
    for (unsigned i = 0; i < s->split.n_targets; i++) {
        while (s->queues[i].first)
            dequeue(s, &s->queues[i]);
        s->queues[i] = (struct queue){0};
    }
    for (unsigned i = 0; i < PAGE_SENDER_TICKETS; i++)
        s->calls[i].queue = NULL;
    if (s->split.catalog)
        backup_manifest_release(&s->catalog);
    s->split.catalog = NULL;
    s->phase = IDLE;
}

void page_sender_free(struct page_sender *s)
{
    page_sender_reset(s);
    replay_split_release(&s->split);
    buf_release(&s->file);
    buf_release(&s->log_items);
    buf_release(&s->part_items);
    free(s->queues);
    free(s);
}

/* ---- reading ---- */

static void begin(struct page_sender *s, const struct log_run *run)
{
    for (unsigned i = 0; i < s->split.n_targets; i++) {
        struct buf query = {0};

        buf_clear(&s->split.targets[i].items);
        replay_query_encode(s->split.targets[i].group, &query);
        enqueue(s, i, query);
    }
    if (run->catalog.size &&
        archive_catalog_decode(buf_slice(&run->catalog), &s->catalog) ==
            STATUS_OK)
        s->split.catalog = &s->catalog;
    s->log = (struct archive_log){.sequence = run->from.cut.sequence,
                                  .id = run->from.cut.id};
    s->part = 1;
    s->phase = LOCATING;
}

static bool load(struct page_sender *s, const struct log_run *run,
                 struct archive_name name)
{
    buf_clear(&s->file);
    return run->spool->get(run->spool->user, name.text, &s->file);
}

static bool open_file(struct page_sender *s, const struct log_run *run)
{
    uint64_t previous_id = s->log.id;
    uint32_t generation;

    if (!archive_parse_timeline(run->to.timeline, &generation) ||
        !load(s, run,
              archive_log_name(run->to.timeline, s->log.sequence + 1)) ||
        archive_log_decode(buf_slice(&s->file), &s->log, NULL, &s->log_items) ||
        s->log.previous_id != previous_id)
        return false;
    replay_split_file(&s->split, generation, &s->log);
    s->part = 0;
    return true;
}

/* Returns the items of the next part, or NULL if the spool lacks it. */
static const struct buf *next_part(struct page_sender *s,
                                   const struct log_run *run)
{
    uint64_t part;

    if (s->part > s->log.parts && !open_file(s, run))
        return NULL;
    part = s->part++;
    if (part == s->log.parts)
        return &s->log_items;
    if (!load(s, run,
              archive_part_name(run->to.timeline, s->log.sequence, part)) ||
        archive_part_decode(buf_slice(&s->file), &s->log, part, &s->part_items))
        return NULL;
    return &s->part_items;
}

static enum phase read_parts(struct page_sender *s, const struct log_run *run)
{
    for (size_t bytes = 0;
         bytes < READ_BYTES && s->queued_bytes < QUEUE_BYTES;) {
        const struct buf *items = next_part(s, run);
        enum status rv;

        if (!items) {
            follow_fail(&s->trouble, STANDBY_TROUBLE_UNREACHABLE, "the agent "
                        "has lost its local copy of a log file");
            return FAILED;
        }
        rv = replay_split_part(&s->split, buf_slice(items));
        if (rv != STATUS_OK) {
            follow_bad_file(
                &s->trouble,
                archive_log_name(run->to.timeline, s->log.sequence).text, rv);
            return FAILED;
        }
        if (s->log.id == run->to.cut.id && s->part > s->log.parts) {
            replay_split_flush(&s->split);
            return FLUSHED;
        }
        bytes += items->size;
    }
    return READING;
}

enum page_sender_result page_sender_advance(struct page_sender *s,
                                            const struct log_run *run,
                                            const struct standby_status *status,
                                            instant now)
{
    s->now = now;
    s->split.epoch = status->role.epoch;
    s->split.holds = status->level >= LEVEL_OF_STANDBY_CUTS;
    if (s->phase == IDLE && instant_reached(now, s->next_run))
        begin(s, run);
    if (s->phase == READING || (s->phase == LOCATING && !s->queued_bytes))
        s->phase = read_parts(s, run);
    if (s->phase == FLUSHED && (!s->queued_bytes || PLANTED(SHOWN_EARLY))) {
        s->phase = SHOWING;
        if (s->split.holds)
            replay_split_show(&s->split);
    }
    if (s->phase == SHOWING && !s->queued_bytes) {
        s->phase = DONE;
        if (s->split.holds && !status->role.catching_up)
            s->next_run = instant_add(now, MS(READERS_MS));
        s->trouble.kind = STANDBY_TROUBLE_NONE;
    }
    if (s->phase == FAILED)
        return PAGE_SENDER_FAILED;
    return s->phase == DONE ? PAGE_SENDER_DONE : PAGE_SENDER_PENDING;
}

const struct follow_trouble *page_sender_trouble(const struct page_sender *s)
{
    return &s->trouble;
}

/* ---- sending ---- */

static const struct page *due_page(struct queue *q, instant now)
{
    const struct page *p = q->first;

    if (q->rewind && !q->in_flight && instant_reached(now, q->retry_at)) {
        q->rewind = false;
        q->sent = q->confirmed;
    }
    if (q->rewind || q->in_flight == PAGES_IN_FLIGHT)
        return NULL;
    for (uint64_t n = q->confirmed; p && n < q->sent; n++)
        p = p->next;
    return p;
}

bool page_sender_next(struct page_sender *s, struct follower_request *out)
{
    unsigned ticket = 0;

    while (ticket < PAGE_SENDER_TICKETS && s->calls[ticket].active)
        ticket++;
    if (ticket == PAGE_SENDER_TICKETS || !s->queued_bytes || s->phase == FAILED)
        return false;
    for (unsigned i = 0; i < s->split.n_targets; i++) {
        const struct replay_target *t = &s->split.targets[s->turn];
        struct queue *q = &s->queues[s->turn];
        const struct page *p = due_page(q, s->now);

        s->turn = (s->turn + 1) % s->split.n_targets;
        if (!p)
            continue;
        s->calls[ticket] = (struct call){true, q, q->sent++, p == q->first};
        q->in_flight++;
        *out = (struct follower_request){ticket, OP_RESTORE, t->group, t->slot,
                                         buf_slice(&p->request)};
        return true;
    }
    return false;
}

static void on_error(struct page_sender *s, const struct call *call,
                     enum status status, struct slice text)
{
    struct queue *q = call->queue;
    bool invalid = status == STATUS_CORRUPT || status == STATUS_TOO_LARGE;

    q->rewind = true;
    if (!call->was_first)
        return;
    q->retry_at = instant_add(s->now, MS(RETRY_MS));
    if (status == STATUS_NOT_MET || invalid)
        s->phase = FAILED;
    if (!text.size)
        text = slice_str(status_text(status));
    follow_fail(&s->trouble,
                invalid ? STANDBY_TROUBLE_DAMAGE : STANDBY_TROUBLE_REFUSED,
                "group %" PRIu32 " does not accept the changes: %.*s",
                s->split.targets[q - s->queues].group, (int)text.size,
                (const char *)text.data);
}

void page_sender_reply(struct page_sender *s, unsigned ticket,
                       enum status status, struct slice value)
{
    struct call *call = &s->calls[ticket];
    struct queue *q = call->queue;
    struct replay_position position;

    assert(call->active);
    call->active = false;
    if (!q)
        return;
    q->in_flight--;
    if (call->number < q->confirmed)
        return;
    if (status == STATUS_OK && s->phase == LOCATING) {
        status = replay_position_decode(value, &position);
        value = slice_str("");
        if (status == STATUS_OK)
            replay_split_resume(&s->split, (unsigned)(q - s->queues), position);
    }
    if (status != STATUS_OK) {
        on_error(s, call, status, value);
        return;
    }
    /* A group takes pages in order, so this confirms the earlier ones too. */
    while (q->confirmed <= call->number)
        dequeue(s, q);
}

uint64_t page_sender_policies(const struct page_sender *s)
{
    return s->catalog.policies;
}
