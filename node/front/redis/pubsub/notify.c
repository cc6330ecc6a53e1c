/* notify.c - turns key events into keyspace notifications for the subscribers
 * of this event loop.
 *
 * An ordered feed (feed.h) runs while notifications are enabled and the loop
 * has subscribers. More events are requested from a group only after its last
 * reply has been delivered. A subscription is confirmed only after the feed has
 * started, so that the subscriber receives all later events. If the feed may
 * have missed some, the subscribers are disconnected: their only sign of it. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/feed/event_shares.h"
#include "node/front/redis/feed/requests.h"
#include "node/front/redis/feed/stranded.h"
#include "node/front/redis/pubsub/notify_flags.h"
#include "proto/base/log.h"
#include "proto/slot.h"

enum {
    /* How long key events are still fetched without subscribers, so that a
     * client that was paused in SUBSCRIBE has time to complete it. */
    LINGER_MS = 1000,
    NO_DATABASE = REDIS_DATABASES,
};

struct notifier {
    struct feed feed;
    bool due;   /* the feed may have requests to send */
    bool holds; /* some clients are paused until the feed is ready */
    instant lingers;
    struct buf channel;
    uint32_t keyspace;           /* of the event that is being delivered */
    struct event_shares *shares; /* NULL until the cluster port needs them */
};

/* The key events of one reply, kept until all are delivered. */
struct event_batch {
    struct delivery delivery;
    uint32_t group;
    uint32_t run; /* drop the events if the feed restarted since */
    struct buf value;
    struct key_events rest; /* undelivered events in `value` */
    bool event;        /* the __keyspace message is sent; __keyevent is next */
};

struct notifier *redis_notifier_new(uint64_t seed)
{
    struct notifier *n = xcalloc(1, sizeof *n);

    n->feed.ordered = true;
    n->feed.wait_id = seed;
    return n;
}

uint32_t redis_notify_setting(const struct loop *l)
{
    return l->shard ? shard_map(l->shard)->notify : 0;
}

static void report_missing(struct redis *d, uint32_t group, const char *why)
{
    d->l->meter.notifications_missing++;
    log_warn("notifications_missing", "group=%u why=\"%s\"", group, why);
    redis_stranded_close(d, true);
}

/* Starts the feed anew, because transactions would wait for lost parts. */
static void give_up(struct redis *d, uint32_t group, const char *why)
{
    report_missing(d, group, why);
    feed_stop(&d->notifier->feed);
}

/* ---- new subscribers ---- */

bool redis_notify_is_ready(const struct redis *d)
{
    return !notify_flags_are_on(redis_notify_setting(d->l)) ||
           feed_has_started(&d->notifier->feed, node_now());
}

bool redis_notify_first(struct redis_client *c)
{
    struct notifier *n = c->door->notifier;

    if (redis_is_clustered(c) && !n->shares)
        n->shares = xcalloc(1, sizeof *n->shares);
    if (redis_is_clustered(c) && c->door->l->shard)
        event_shares_subscribe(n->shares, c->door);
    if (redis_notify_is_ready(c->door))
        return true;
    n->holds = c->listens_soon = true;
    conn_pause(c->conn);
    redis_hurry(c->door);
    return false;
}

static void resume_subscribers(struct redis *d)
{
    d->notifier->holds = false;
    d->notifier->lingers = instant_add(node_now(), MS(LINGER_MS));
    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (c->conn && c->listens_soon)
            conn_resume(c->conn);
        c->listens_soon = false;
    }
}

/* ---- running the feed ---- */

/* Reports missed notifications if the group took so long to answer that
 * subscriptions were confirmed without it. */
static void report_if_late(struct redis *d, uint32_t group)
{
    const struct feed *f = &d->notifier->feed;

    if (instant_since(node_now(), f->started).ms >= FEED_STALE_MS)
        report_missing(d, group,
                       "the group was unreachable when clients subscribed");
}

static void follow_map(struct redis *d, const struct cluster_map *map)
{
    struct feed *f = &d->notifier->feed;

    if (f->groups && f->recovered != map->recovered)
        give_up(d, 0, "a group was recovered");
    for (unsigned i = 0; i < f->n; i++)
        if (f->groups[i].position == AWAIT_FROM_NOW &&
            !map_group_find(map, f->groups[i].id))
            report_if_late(d, f->groups[i].id);
    feed_follow(f, map, node_now());
    d->notifier->due = true;
}

static void stop(struct notifier *n)
{
    if (!n->feed.groups)
        return;
    feed_stop(&n->feed);
    buf_release(&n->channel);
    n->due = false;
    n->lingers = (instant){0};
}

static void send_requests(struct redis *d)
{
    struct feed *f = &d->notifier->feed;
    instant now = node_now();

    d->notifier->due = false;
    for (unsigned i = 0; i < f->n; i++) {
        redis_feed_send(d, f, &f->groups[i], now);
        if (f->lost)
            report_missing(d, f->lost, "the group was removed before this "
                                       "node had read its changes");
        f->lost = 0;
    }
}

void redis_notify_turn(struct redis *d)
{
    struct notifier *n = d->notifier;

    if (!n->feed.groups && !n->holds && !d->channels.of_keys)
        return;
    if (!notify_flags_are_on(redis_notify_setting(d->l)) ||
        (!n->holds && !d->channels.of_keys &&
         instant_reached(node_now(), n->lingers)))
        stop(n);
    else if (n->feed.epoch != shard_map(d->l->shard)->epoch)
        follow_map(d, shard_map(d->l->shard));
    if (n->due)
        send_requests(d);
    if (n->holds && redis_notify_is_ready(d))
        resume_subscribers(d);
}

/* ---- delivery ---- */

static unsigned database_of(const struct cluster_map *map, uint32_t keyspace)
{
    const struct map_keyspace *k = map_keyspace_find(map, keyspace);
    int64_t number;

    if (!keyspace)
        return 0;
    if (!k || strncmp(k->name, "db", 2) != 0 ||
        !resp_to_integer(slice_str(k->name + 2), &number) || number < 1 ||
        number >= REDIS_DATABASES || k->state != KEYSPACE_ACTIVE)
        return NO_DATABASE;
    return (unsigned)number;
}

/* Publishes an event to its keyspace or keyevent channel. Returns false if some
 * subscribers remain. */
static bool publish_event(struct redis *d, struct event_batch *t,
                          const struct key_event_row *row)
{
    const struct cluster_map *map = shard_map(d->l->shard);
    const char *key_event =
        notify_flags_event_name(map->notify, row->key_event);
    struct buf *channel = &d->notifier->channel;
    struct broadcast_message_row m = {.space = SPACE_CHANNELS};
    uint32_t count = 0;
    struct slice name;
    char prefix[24];
    int n;

    if (!key_event ||
        !(map->notify & (t->event ? NOTIFY_KEYEVENT : NOTIFY_KEYSPACE)))
        return true;
    m.database = database_of(map, row->keyspace);
    if (m.database == NO_DATABASE)
        return true;
    n = snprintf(prefix, sizeof prefix, "__key%s@%u__:",
                 t->event ? "event" : "space", m.database);
    name = t->event ? slice_str(key_event) : row->key;
    buf_clear(channel);
    buf_append(channel, prefix, (size_t)n);
    buf_append(channel, name.data, name.size);
    m.name = buf_slice(channel);
    m.text = t->event ? row->key : slice_str(key_event);
    d->notifier->keyspace = row->keyspace;
    return redis_push(d, &t->delivery, &m, row->key, &count);
}

bool redis_notify_is_for(const struct redis_client *c, struct slice key)
{
    const struct notifier *n = c->door->notifier;

    return !redis_is_clustered(c) || !n->shares ||
           event_shares_has(n->shares, c, slot_in(n->keyspace, key));
}

static bool deliver_batch(struct redis *d, struct delivery *x)
{
    struct event_batch *t = CONTAINER_OF(x, struct event_batch, delivery);
    struct key_events after = t->rest;
    struct key_event_row row;

    if (!d->l->shard)
        return true; /* the node is stopping */
    while (t->run == d->notifier->feed.run && key_events_next(&after, &row)) {
        do {
            if (!publish_event(d, t, &row))
                return false;
            /* Reset the iteration over subscribers: it is left unfinished if
             * the event was disabled midway. */
            x->walks = false;
            t->event = !t->event;
        } while (t->event);
        t->rest = after;
    }
    return true;
}

static void on_delivered(struct redis *d, struct delivery *x)
{
    struct event_batch *t = CONTAINER_OF(x, struct event_batch, delivery);
    struct notifier *n = d->notifier;
    struct feed_group *g = feed_group_find(&n->feed, t->group);

    if (g && t->run == n->feed.run) {
        feed_resume(g);
        n->due = true;
        redis_hurry(d);
    }
    buf_release(&t->value);
    free(t);
}

/* Takes `rows`. The reply of `group`, unless that is 0, has released them. */
static void queue_batch(struct redis *d, uint32_t group, struct buf rows)
{
    struct event_batch *t = xmalloc(sizeof *t);

    *t = (struct event_batch){
        .delivery = {.work = deliver_batch, .done = on_delivered,
                     .has_events = true},
        .group = group,
        .run = d->notifier->feed.run,
        .value = rows};
    t->rest.rows = reader_of(buf_slice(&t->value));
    redis_deliver(d, &t->delivery);
}

void redis_notify_answered(struct redis *d, const struct effect *e)
{
    struct feed_result r = redis_feed_on_reply(d, &d->notifier->feed, e);

    if (!r.group)
        return;
    d->notifier->due = true;
    if (d->notifier->shares)
        event_shares_update(d->notifier->shares, d);
    if (r.kind == FEED_PROBE)
        report_if_late(d, r.group->id);
    if (r.missing)
        give_up(d, r.group->id, "its leader no longer has these changes");
    else if (d->notifier->feed.order.bytes > EVENT_ORDER_BYTES_MAX)
        give_up(d, r.group->id, "too many events wait for other groups");
    else if (r.group->rows.size)
        queue_batch(d, r.group->id, feed_take(&d->notifier->feed, r.group));
}

void redis_notify_tick(struct redis *d)
{
    struct notifier *n = d->notifier;
    struct buf rows = {0};

    if (!d->channels.of_keys) {
        free(n->shares);
        n->shares = NULL;
    }
    if (n->shares && d->l->shard)
        event_shares_update(n->shares, d);
    if (d->l->shard && n->feed.epoch == shard_map(d->l->shard)->epoch)
        event_order_prune(&n->feed.order, shard_map(d->l->shard), &rows);
    if (rows.size)
        queue_batch(d, 0, rows);
    n->due |= feed_retry(&n->feed);
    if (n->due || n->holds)
        redis_hurry(d);
}
