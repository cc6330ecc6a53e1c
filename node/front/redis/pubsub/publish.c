/* publish.c - PUBLISH and SPUBLISH. The messages of one loop iteration are
 * broadcast as a batch.
 *
 * One window (message_window.h) paces this loop's clients, and another the
 * scripts of its shard. The leader publishes an EXEC's messages, but each is
 * followed by a silent one from here, which takes its place in the window. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/request/script/script_queue.h"
#include "node/front/redis/backpressure.h"
#include "node/front/redis/commands/multi.h"
#include "proto/base/log.h"

enum {
    BATCH_BYTES = 256 << 10, /* a single message may exceed this limit */
    BATCH_ROWS = 1024,
    PRESSURE_BYTES = 16 << 10, /* of a reader's backlog, per unit of pressure */
    /* With fewer key events per tick, slower writes would not help a reader. */
    BURST_BYTES = 16 << 10,
    AT_MARK = BROADCAST_MESSAGE_HEADER_BYTES + BROADCAST_MESSAGE_ROW_BYTES,
};
#define NOBODY UINT64_MAX

struct receipt {
    uint64_t id; /* of the command, or NOBODY */
    struct message_claim claim;
};

struct batch_of_messages {
    STAILQ_ENTRY(batch_of_messages) next;
    struct buf question;
    struct buf ids; /* a struct receipt for each row */
};

struct publishing {
    STAILQ_HEAD(, batch_of_messages) waiting;
    struct batch_of_messages *open; /* the batch being filled, or NULL */
    size_t bytes;                   /* size of all unacknowledged messages */
    /* This loop's position in the messages of commits. Once it names a node,
     * every batch carries it, so that none overtakes a delayed one. */
    struct message_mark mark;
    struct message_window clients, commits;
    struct {
        size_t backlog, bytes;
        unsigned tick;
        bool reported;
    } lag; /* of readers of key events, in this tick */
};

struct publishing *redis_publishing_new(void)
{
    struct publishing *p = xcalloc(1, sizeof *p);

    STAILQ_INIT(&p->waiting);
    return p;
}

static struct message_window *window_of(struct publishing *p, struct receipt x)
{
    return x.id == NOBODY ? &p->commits : &p->clients;
}

static void append(struct redis *d, const struct broadcast_message_row *row,
                   struct receipt x)
{
    struct publishing *p = d->publishing;

    broadcast_message_add(&p->open->question, row);
    buf_append(&p->open->ids, &x, sizeof x);
    message_window_send(window_of(p, x), x.claim);
    p->bytes += broadcast_message_row_size(row);
    redis_hurry(d);
}

static void begin_batch(struct redis *d, struct message_mark after)
{
    struct publishing *p = d->publishing;
    uint8_t marks[2 * MESSAGE_MARK_BYTES] = {0};
    const struct broadcast_message_row row = {
        .text = slice_of(marks, sizeof marks), .silent = true};

    p->open = xcalloc(1, sizeof *p->open);
    broadcast_message_begin(&p->open->question, BROADCAST_MESSAGE_PUBLISH);
    STAILQ_INSERT_TAIL(&p->waiting, p->open, next);
    if (!p->mark.node)
        return;
    message_mark_put(marks, p->mark);
    message_mark_put(marks + MESSAGE_MARK_BYTES, after);
    append(d, &row, (struct receipt){NOBODY, {sizeof marks, 0}});
}

static void add(struct redis *d, const struct broadcast_message_row *row,
                struct receipt x)
{
    const struct batch_of_messages *b = d->publishing->open;

    if (!b || b->ids.size == BATCH_ROWS * sizeof x ||
        b->question.size + broadcast_message_row_size(row) > BATCH_BYTES)
        begin_batch(d, (struct message_mark){0});
    append(d, row, x);
}

/* Commits are paced, so only many producers at once can exceed this bound. */
static bool takes_commits(const struct publishing *p)
{
    return p->commits.sent.total <= budget(BUDGET_PUBLISHED);
}

/* A wait begins a new batch. Otherwise it would delay earlier messages, for
 * which the awaited ones may in turn wait. */
void redis_publish_begin(struct redis *d, const struct effect *e)
{
    struct publishing *p = d->publishing;

    if (!p->mark.node && e->publish.mark.node) {
        p->mark = e->publish.mark;
        p->mark.number = 0;
        p->open = NULL;
    }
    if (e->publish.after.number && takes_commits(p))
        begin_batch(d, e->publish.after);
}

void redis_publish_end(struct redis *d, const struct effect *e)
{
    struct publishing *p = d->publishing;

    if (!e->publish.mark.node)
        return;
    p->mark = e->publish.mark;
    /* Announce the mark even if its messages were dropped. */
    if (!p->open && takes_commits(p))
        begin_batch(d, (struct message_mark){0});
    if (p->open)
        message_mark_put(p->open->question.data + AT_MARK, p->mark);
}

/* Returns an error if the message cannot be accepted, else NULL. */
static const char *fault_of(const struct broadcast_message_row *row)
{
    if (row->name.size > CHANNEL_BYTES_MAX ||
        row->text.size > VALUE_BYTES_MAX)
        return "ERR not executed: a channel name is limited to 65551 bytes, "
               "and a message to 16 MiB";
    return NULL;
}

void redis_publish(struct redis *d, unsigned database, bool sharded,
                   struct slice channel, struct slice message)
{
    const struct broadcast_message_row row = {
        sharded ? SPACE_SHARDS : SPACE_CHANNELS, database, channel, message};
    const struct receipt x = {
        NOBODY, message_claim_of(channel, broadcast_message_row_size(&row))};
    const char *fault = fault_of(&row);

    if (!takes_commits(d->publishing))
        fault = "too many messages are waiting to be sent";
    if (fault)
        log_warn("messages_lost", "node=%u why=\"%s\"", d->l->node->id, fault);
    else
        add(d, &row, x);
}

struct message_claim redis_publish_claim(const struct redis_args *a)
{
    const struct slice channel = redis_arg(a, 1);

    return message_claim_of(channel, BROADCAST_MESSAGE_ROW_BYTES +
                                         channel.size + redis_arg(a, 2).size);
}

static void start(struct redis_cmd *cmd, const struct redis_args *a,
                  enum space space)
{
    const struct redis_multi *m = cmd->client->multi;
    bool silent = m && m->published; /* the leader already published it */
    const struct broadcast_message_row row = {
        space, cmd->database, redis_arg(a, 1),
        silent ? slice_str("") : redis_arg(a, 2), silent};
    struct redis *d = cmd->client->door;
    const char *fault = fault_of(&row);

    if (redis_fail_without_messages(cmd))
        return;
    if (fault) {
        redis_fail(cmd, fault);
        return;
    }
    redis_count_kept(cmd, broadcast_message_row_size(&row));
    add(d, &row, (struct receipt){redis_cmd_id(cmd), redis_publish_claim(a)});
}

void redis_publish_command(struct redis_cmd *cmd, const struct redis_args *a)
{
    start(cmd, a, SPACE_CHANNELS);
}

void redis_spublish_command(struct redis_cmd *cmd, const struct redis_args *a)
{
    start(cmd, a, SPACE_SHARDS);
}

static void on_reply(struct redis *d, const struct broadcast_message *asked,
                     const struct broadcast_message *answer, struct slice ids)
{
    const struct receipt *x = (const void *)ids.data;

    d->publishing->bytes -= asked->body.size;
    for (uint32_t i = 0; i < answer->n; i++, x++) {
        struct redis_cmd *cmd = x->id == NOBODY ? NULL : redis_cmd_of(d, x->id);
        message_window_delivered(window_of(d->publishing, *x), x->claim);
        if (!cmd)
            continue;
        /* Record the reply as small, so the client may pipeline more
         * commands. */
        redis_accept_value(cmd, 0);
        resp_integer(redis_begin(cmd), broadcast_message_count(answer, i));
        redis_end(cmd);
    }
}

void redis_publish_lend_window(struct redis *d)
{
    if (d->l->shard)
        script_queue_set_window(d->l->shard, &d->publishing->commits);
}

void redis_publish_note_lag(struct redis *d, size_t backlog, size_t bytes)
{
    struct publishing *p = d->publishing;

    if (p->lag.tick != d->l->ticks)
        memset(&p->lag, 0, sizeof p->lag);
    p->lag.tick = d->l->ticks;
    p->lag.backlog = MAX_OF(p->lag.backlog, backlog);
    p->lag.bytes += bytes;
}

static void on_lag_reported(struct redis *d UNUSED,
                            const struct broadcast_message *asked UNUSED,
                            const struct broadcast_message *answer UNUSED,
                            struct slice ids UNUSED)
{
}

static void report_lag(struct redis *d)
{
    struct buf question = {0}, ids = {0};
    uint8_t pressure[4];

    d->publishing->lag.reported = true;
    put_u32(pressure, (uint32_t)(d->publishing->lag.backlog / PRESSURE_BYTES));
    broadcast_message_begin(&question, BROADCAST_MESSAGE_READERS_LAG);
    broadcast_message_add(&question, &(struct broadcast_message_row){
                                         .text = slice_of(pressure, 4)});
    redis_broadcast_ask(d, &question, &ids, false, on_lag_reported);
}

void redis_publish_turn(struct redis *d)
{
    struct publishing *p = d->publishing;
    struct batch_of_messages *b;

    if (p->lag.bytes >= BURST_BYTES && !p->lag.reported && d->l->shard)
        report_lag(d);
    while ((b = STAILQ_FIRST(&p->waiting))) {
        STAILQ_REMOVE_HEAD(&p->waiting, next);
        p->open = NULL;
        redis_broadcast_ask(d, &b->question, &b->ids, false, on_reply);
        free(b);
    }
}

struct message_window *redis_publish_window(const struct redis *d)
{
    return &d->publishing->clients;
}

bool redis_publish_is_pending(const struct redis *d)
{
    return d->publishing->bytes > 0;
}
