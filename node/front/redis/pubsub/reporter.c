/* reporter.c - reports this loop's subscription counts to all nodes, for
 * PUBLISH in scripts (node/script/subscribers.h).
 *
 * A new subscription is reported before it is acknowledged. While the loop
 * has subscribers, it also reports once a second, so that a node that has
 * missed something asks for a snapshot. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include "node/script/subscribers.h"
#include "node/shell/scripts.h"

enum { REPORT_TICKS = 10, ROWS_BYTES_MAX = 4 << 20 };

struct reporter {
    struct buf rows; /* of the next report */
    uint64_t number;
    bool is_due, snapshot_wanted;
    unsigned ticks;
    unsigned snapshot_pause; /* ticks until the next snapshot may be sent */
};

static bool is_full(const struct reporter *r)
{
    return r->rows.size >= ROWS_BYTES_MAX;
}

static void add_row(struct reporter *r, const struct topic *ch, uint32_t scope,
                    int32_t change)
{
    if (!is_full(r))
        subscribers_report_add(&r->rows, scope, ch->space == SPACE_SHARDS,
                               ch->space == SPACE_PATTERNS, channel_name(ch),
                               change);
}

static void on_change(void *arg, struct subscription *s, int change)
{
    const struct redis_client *c =
        CONTAINER_OF(s->subscriber, struct redis_client, subscriber);

    if (change > 0)
        s->scope = redis_message_scope(c->database);
    add_row(arg, s->channel, 0, change);
    if (s->scope)
        add_row(arg, s->channel, s->scope, change);
}

static void add_topic(struct reporter *r, const struct topic *ch)
{
    const struct subscription *s;

    add_row(r, ch, 0, (int32_t)ch->count);
    TAILQ_FOREACH(s, &ch->listeners, in_channel)
        if (s->scope)
            add_row(r, ch, s->scope, 1);
}

struct reporter *redis_reporter_new(struct channels *channels, uint64_t seed)
{
    struct reporter *r = xcalloc(1, sizeof *r);

    r->number = seed; /* a restart shows as a gap */
    channels->on_change = on_change;
    channels->arg = r;
    return r;
}

bool redis_reporter_receive(struct redis *d, uint32_t node, struct slice report)
{
    return subscribers_apply(scripts_subscribers(d->l->node->scripts), node,
                             report);
}

static void on_reply(struct redis *d,
                     const struct broadcast_message *asked UNUSED,
                     const struct broadcast_message *answer,
                     struct slice ids UNUSED)
{
    d->reporter->snapshot_wanted |= broadcast_message_count(answer, 0) != 0;
}

static void send_rows(struct redis *d, enum subscribers_report kind)
{
    struct reporter *r = d->reporter;
    struct buf report = {0}, question = {0}, no_ids = {0};

    subscribers_report_begin(&report, d->l->index, kind, r->number);
    buf_append(&report, r->rows.data, r->rows.size);
    buf_release(&r->rows);
    if (!redis_reporter_receive(d, d->l->node->id, buf_slice(&report)))
        r->snapshot_wanted = true;
    if (!redis_broadcast_is_full(d)) { /* else the others will see a gap */
        broadcast_message_begin(&question, BROADCAST_MESSAGE_SUBSCRIBERS);
        broadcast_message_add(&question, &(struct broadcast_message_row){
                                             .text = buf_slice(&report)});
        redis_broadcast_ask(d, &question, &no_ids, false, on_reply);
    }
    buf_release(&report);
}

void redis_reporter_turn(struct redis *d)
{
    struct reporter *r = d->reporter;

    if (!r->rows.size && !r->is_due &&
        (!r->snapshot_wanted || r->snapshot_pause))
        return;
    r->is_due = false;
    if (!d->l->shard ||
        shard_map(d->l->shard)->level < LEVEL_OF_SCRIPT_CONTEXT) {
        buf_release(&r->rows);
        return;
    }
    r->number += is_full(r) ? 2 : 1; /* dropped rows show as a gap */
    send_rows(d, SUBSCRIBERS_CHANGES);
    if (!r->snapshot_wanted || r->snapshot_pause || r->rows.size)
        return;
    r->snapshot_wanted = false;
    r->snapshot_pause = REPORT_TICKS;
    for (unsigned i = 0; i < SPACES; i++)
        for (const struct topic *ch = TAILQ_FIRST(&d->channels.in[i]);
             ch && !is_full(r); ch = TAILQ_NEXT(ch, in_space))
            add_topic(r, ch);
    send_rows(d, is_full(r) ? SUBSCRIBERS_PARTIAL : SUBSCRIBERS_SNAPSHOT);
}

void redis_reporter_tick(struct redis *d)
{
    struct reporter *r = d->reporter;

    r->snapshot_pause -= r->snapshot_pause > 0;
    r->is_due |= ++r->ticks % REPORT_TICKS == 0 && d->channels.names.count;
    if (!d->l->index)
        subscribers_tick(scripts_subscribers(d->l->node->scripts));
}
