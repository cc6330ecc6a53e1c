/* reporter.c - reports this loop's subscription counts to all nodes, through
 * loop 0 (interest.h). One report is in flight at a time.
 *
 * SUBSCRIBE takes effect at once, but its reply is queued after a BARRIER: a
 * command without output that ends when the next report is confirmed. While the
 * loop has subscribers, it also reports once a second, so that a node that has
 * missed something asks for a snapshot. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include <stdatomic.h>

#include "node/front/redis/pubsub/interest.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "node/shell/scripts/scripts.h"

enum { REPORT_TICKS = 10, ROWS_BYTES_MAX = 4 << 20 };

static const struct redis_command barrier = {.name = ""};

struct reporter {
    /* The next report. */
    struct buf rows;
    struct buf barriers; /* u64 command IDs */
    bool adds, is_due;

    /* The last report. Loop 0 borrows it while it is in flight. */
    struct post post;
    struct interest_report last;
    struct buf last_barriers;
    bool in_flight, has_reported;

    atomic_bool snapshot_wanted;
    unsigned ticks;
    unsigned snapshot_pause; /* ticks until the next snapshot may be sent */
    struct interest *interest; /* only on loop 0 */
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
    struct reporter *r = arg;

    r->adds |= change > 0 && s->channel->count == 1;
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

    r->last.number = seed; /* a restart shows as a gap */
    channels->on_change = on_change;
    channels->arg = r;
    return r;
}

/* ---- on loop 0 ---- */

static void send_frame(void *arg, uint32_t node, struct slice frame)
{
    struct node *n = arg;

    (void)links_send_message(n, node, FRONTEND_REDIS, frame, REDIS_LINK_BYTES);
    redis_hurry(redis_of(&n->loops[0]));
}

static void run_confirmed(struct loop *to, struct post *p UNUSED)
{
    redis_of(to)->reporter->in_flight = false;
    redis_hurry(redis_of(to));
}

static void on_confirmed(void *arg, unsigned loop)
{
    struct node *n = arg;
    struct post *p = &redis_of(&n->loops[loop])->reporter->post;

    p->run = run_confirmed;
    post_to(&n->loops[0], &n->loops[loop], p);
}

static void on_snapshot_wanted(void *arg, unsigned loop)
{
    const struct node *n = arg;

    atomic_store(&redis_of(&n->loops[loop])->reporter->snapshot_wanted, true);
}

struct interest *redis_reporter_interest(struct redis *d)
{
    struct node *n = d->l->node;

    if (!d->reporter->interest)
        d->reporter->interest = interest_new(&(struct interest_options){
            n->id, n->n_loops, {n->started_ms}, scripts_subscribers(n->scripts),
            send_frame, on_confirmed, on_snapshot_wanted, n});
    return d->reporter->interest;
}

static void run_report(struct loop *to, struct post *p)
{
    static struct cluster_map none; /* while the node starts or stops */
    const struct reporter *r = CONTAINER_OF(p, struct reporter, post);

    interest_report(redis_reporter_interest(redis_of(to)),
                    to->shard ? shard_map(to->shard) : &none, &r->last,
                    node_now());
}

/* ---- barriers ---- */

bool redis_reporter_hold(struct redis_client *c)
{
    const struct redis_cmd *cmd;

    if (!c->door->l->shard)
        return true;
    cmd = redis_cmd_new(c, &barrier);
    if (!cmd) {
        redis_stall(c, REDIS_STALL_TICK);
        c->door->awaits_tick = true;
        return false;
    }
    buf_u64(&c->door->reporter->barriers, redis_cmd_id(cmd));
    redis_hurry(c->door);
    return true;
}

bool redis_reporter_holds(const struct redis_client *c)
{
    return c->count && TAILQ_FIRST(&c->cmds)->what == &barrier;
}

static void end_barriers(struct redis *d, struct buf *barriers)
{
    struct buf ids = *barriers;

    *barriers = (struct buf){0};
    for (size_t at = 0; at < ids.size; at += sizeof(uint64_t)) {
        struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data + at));
        if (!cmd)
            continue;
        (void)redis_begin(cmd);
        redis_end(cmd);
        redis_hurry(d); /* wake the loop to send the replies */
    }
    buf_release(&ids);
}

/* ---- reports ---- */

/* Moves the rows into a report, and applies it to this node's copy. */
static void encode(struct redis *d, enum subscribers_report kind,
                   struct buf *out)
{
    struct reporter *r = d->reporter;

    subscribers_report_begin(out, d->l->index, kind, r->last.number);
    buf_append(out, r->rows.data, r->rows.size);
    buf_release(&r->rows);
    if (!subscribers_apply(scripts_subscribers(d->l->node->scripts),
                           d->l->node->id, buf_slice(out)))
        atomic_store(&r->snapshot_wanted, true);
}

static void send_report(struct redis *d)
{
    struct reporter *r = d->reporter;
    /* Others forget a loop without subscribers, but its first changes are a
     * snapshot too. */
    const bool whole = r->last.empty && !is_full(r);

    r->last = (struct interest_report){
        .loop = d->l->index,
        .number = r->last.number + 1 + is_full(r), /* dropped rows: a gap */
        .adds = r->adds,
        .empty = !d->channels.names.count};
    encode(d, whole ? SUBSCRIBERS_SNAPSHOT : SUBSCRIBERS_CHANGES,
           &r->last.changes);
    if (!r->snapshot_pause && atomic_exchange(&r->snapshot_wanted, false)) {
        r->snapshot_pause = REPORT_TICKS;
        for (unsigned i = 0; i < SPACES; i++)
            for (const struct topic *ch = TAILQ_FIRST(&d->channels.in[i]);
                 ch && !is_full(r); ch = TAILQ_NEXT(ch, in_space))
                add_topic(r, ch);
        encode(d, is_full(r) ? SUBSCRIBERS_PARTIAL : SUBSCRIBERS_SNAPSHOT,
               &r->last.snapshot);
    }
    r->last_barriers = r->barriers;
    r->barriers = (struct buf){0};
    r->adds = r->is_due = false;
    r->in_flight = r->has_reported = true;
    r->post.run = run_report;
    redis_hurry(d);
    post_to(d->l, &d->l->node->loops[0], &r->post);
}

void redis_reporter_turn(struct redis *d)
{
    struct reporter *r = d->reporter;

    if (r->in_flight)
        return;
    if (r->last.changes.size) {
        buf_release(&r->last.changes);
        buf_release(&r->last.snapshot);
        end_barriers(d, &r->last_barriers);
    }
    if (!r->rows.size && !r->barriers.size && !r->is_due &&
        (r->snapshot_pause || !atomic_load(&r->snapshot_wanted)))
        return;
    if (d->l->shard) {
        if (redis_broadcast_is_connected(d))
            send_report(d);
        return;
    }
    r->is_due = false;
    buf_release(&r->rows);
    end_barriers(d, &r->barriers);
}

void redis_reporter_tick(struct redis *d)
{
    struct reporter *r = d->reporter;

    r->snapshot_pause -= r->snapshot_pause > 0;
    r->is_due |= !r->has_reported ||
                 (++r->ticks % REPORT_TICKS == 0 && d->channels.names.count);
    if (r->interest && d->l->shard)
        interest_tick(r->interest, shard_map(d->l->shard), node_now());
}
