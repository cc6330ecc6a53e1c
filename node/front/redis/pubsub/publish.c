/* publish.c - PUBLISH and SPUBLISH. The messages of one loop iteration are
 * broadcast as a batch. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/front/redis/backpressure.h"
#include "node/front/redis/commands/multi.h"
#include "proto/base/log.h"

enum {
    BATCH_BYTES = 256 << 10, /* a single message may exceed this limit */
    BATCH_ROWS = 1024,
    AT_MARK = BROADCAST_MESSAGE_HEADER_BYTES + BROADCAST_MESSAGE_ROW_BYTES,
};
#define NOBODY UINT64_MAX

struct batch_of_messages {
    STAILQ_ENTRY(batch_of_messages) next;
    struct buf question;
    struct buf ids; /* u64 command ID for each row */
};

struct publishing {
    STAILQ_HEAD(, batch_of_messages) waiting;
    struct batch_of_messages *open; /* the batch being filled, or NULL */
    size_t bytes;                   /* size of all unacknowledged messages */
    /* This loop's position in the messages of commits. Once it names a node,
     * every batch carries it, so that none overtakes a delayed one. */
    struct message_mark mark;
};

struct publishing *redis_publishing_new(void)
{
    struct publishing *p = xcalloc(1, sizeof *p);

    STAILQ_INIT(&p->waiting);
    return p;
}

static void append(struct redis *d, const struct broadcast_message_row *row,
                   uint64_t id)
{
    struct publishing *p = d->publishing;

    broadcast_message_add(&p->open->question, row);
    buf_u64(&p->open->ids, id);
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
    append(d, &row, NOBODY);
}

static void add(struct redis *d, const struct broadcast_message_row *row,
                uint64_t id)
{
    const struct batch_of_messages *b = d->publishing->open;

    if (!b || b->ids.size == BATCH_ROWS * sizeof id ||
        b->question.size + broadcast_message_row_size(row) > BATCH_BYTES)
        begin_batch(d, (struct message_mark){0});
    append(d, row, id);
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
    if (e->publish.after.number && p->bytes <= budget(BUDGET_PUBLISHED))
        begin_batch(d, e->publish.after);
}

void redis_publish_end(struct redis *d, const struct effect *e)
{
    struct publishing *p = d->publishing;

    if (!e->publish.mark.node)
        return;
    p->mark = e->publish.mark;
    /* Announce the mark even if its messages were dropped. */
    if (!p->open && p->bytes <= budget(BUDGET_PUBLISHED))
        begin_batch(d, (struct message_mark){0});
    if (p->open)
        message_mark_put(p->open->question.data + AT_MARK, p->mark);
}

/* Returns an error if the message cannot be accepted, else NULL. */
static const char *fault_of(const struct redis *d,
                            const struct broadcast_message_row *row)
{
    if (row->name.size > CHANNEL_BYTES_MAX ||
        row->text.size > VALUE_BYTES_MAX)
        return "ERR not executed: a channel name is limited to 65551 bytes, "
               "and a message to 16 MiB";
    if (row->database >= REDIS_DATABASES && d->l->shard &&
        shard_map(d->l->shard)->level < LEVEL_OF_KEYSPACE_MESSAGES)
        return "ERR publishing outside databases 0 to 15 needs feature level "
               "7: upgrade all nodes, then run `coatcheck upgrade`";
    return d->publishing->bytes > budget(BUDGET_PUBLISHED)
               ? "TRYAGAIN not executed: too many messages are waiting to be "
                 "sent"
               : NULL;
}

void redis_publish(struct redis *d, unsigned database, bool sharded,
                   struct slice channel, struct slice message)
{
    const struct broadcast_message_row row = {
        sharded ? SPACE_SHARDS : SPACE_CHANNELS, database, channel, message};
    const char *fault = fault_of(d, &row);

    /* A commit cannot wait, so neither may the messages ahead of it. */
    if (d->publishing->bytes)
        redis_broadcast_hurry(d);
    if (fault)
        log_warn("messages_lost", "node=%u why=\"%s\"", d->l->node->id, fault);
    else
        add(d, &row, NOBODY);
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
    const char *fault = fault_of(d, &row);

    if (redis_fail_without_messages(cmd))
        return;
    if (fault) {
        redis_fail(cmd, fault);
        return;
    }
    redis_count_kept(cmd, broadcast_message_row_size(&row));
    add(d, &row, redis_cmd_id(cmd));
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
    struct reader r = reader_of(ids);

    d->publishing->bytes -= asked->body.size;
    for (uint32_t i = 0; i < answer->n; i++) {
        uint64_t id = reader_u64(&r);
        struct redis_cmd *cmd = id == NOBODY ? NULL : redis_cmd_of(d, id);
        if (!cmd)
            continue;
        /* Record the reply as small, so the client may pipeline more
         * commands. */
        redis_accept_value(cmd, 0);
        resp_integer(redis_begin(cmd), broadcast_message_count(answer, i));
        redis_end(cmd);
    }
}

void redis_publish_turn(struct redis *d)
{
    struct publishing *p = d->publishing;
    struct batch_of_messages *b;

    while ((b = STAILQ_FIRST(&p->waiting))) {
        STAILQ_REMOVE_HEAD(&p->waiting, next);
        p->open = NULL;
        redis_broadcast_ask(d, &b->question, &b->ids, false, on_reply);
        free(b);
    }
}

/* The other half is for the messages of commits, which cannot wait. */
bool redis_publish_has_room(const struct redis *d)
{
    return d->publishing->bytes <= budget(BUDGET_PUBLISHED) / 2;
}

bool redis_publish_is_pending(const struct redis *d)
{
    return d->publishing->bytes > 0;
}
