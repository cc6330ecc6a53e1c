/* events.c - moves clients to another node: +switch-master for subscribers,
 * and a closed connection for clients that ask only when they connect. */
#include "node/front/redis/sentinel/sentinel_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/role.h"
#include "proto/base/log.h"

/* In the order of publication. node-redis reacts only to the first two. */
enum event_kind { DOWN, UP, SWITCH, EVENTS };
static const char *const channel_of[] = {"+sdown", "-sdown", "+switch-master"};

struct events {
    struct buf texts[EVENTS]; /* each a series of NUL-terminated messages */
    bool listed;
};

/* What preceded the announced view, and the events that follow from that. */
struct change {
    struct sentinel_view view;
    struct sentinel_assignments assignments;
    struct buf names;                       /* each NUL-terminated */
    struct events events[SENTINEL_BUCKETS]; /* by sentinel_offset() */
};

/* Lists the nodes that have joined or left the replicas of the master `to`. */
static void list_replica_events(const struct sentinel *s,
                                const struct change *x, const char *name,
                                const struct sentinel_node *to,
                                struct events *out)
{
    char text[SENTINEL_NAME_BYTES_MAX + 3 * (ADDRESS_MAX + sizeof " @ 65535 ")];

    for (unsigned i = 0; i < s->announced.n; i++) {
        const char *host = s->announced.nodes[i].redis.host;
        unsigned port = s->announced.nodes[i].replica_port;
        uint32_t id = s->announced.nodes[i].id;
        bool is = sentinel_view_is_replica(&s->announced, id, to->id);
        if (is == sentinel_view_is_replica(&x->view, id, to->id))
            continue;
        snprintf(text, sizeof text, "slave %s:%u %s %u @ %s %s %u", host, port,
                 host, port, name, to->redis.host, to->redis.port);
        buf_append(&out->texts[is ? UP : DOWN], text, strlen(text) + 1);
    }
}

/* Lists the events for each name whose master or replicas have changed. The
 * first time, all names are announced, because a client may have subscribed
 * before this sentinel could answer. */
static void list_events(const struct sentinel *s, struct change *x,
                        unsigned offset)
{
    struct events *out = &x->events[offset];
    char text[SENTINEL_NAME_BYTES_MAX + 2 * (ADDRESS_MAX + sizeof "  65535")];
    const char *name;

    out->listed = true;
    for (size_t at = 0; at < x->names.size; at += strlen(name) + 1) {
        const struct sentinel_node *from, *to;
        struct slice key;
        name = (const char *)x->names.data + at;
        key = sentinel_key(s, slice_str(name), offset);
        from = sentinel_assignments_master(&x->assignments, &x->view, key);
        to = sentinel_assignments_master(&s->announced_assignments,
                                         &s->announced, key);
        if (from && address_equal(&from->redis, &to->redis)) {
            list_replica_events(s, x, name, to, out);
            continue;
        }
        if (!from)
            from = to;
        snprintf(text, sizeof text, "%s %s %u %s %u", name, from->redis.host,
                 from->redis.port, to->redis.host, to->redis.port);
        buf_append(&out->texts[SWITCH], text, strlen(text) + 1);
        if (from == to)
            continue;
        snprintf(text, sizeof text, "master %s %s %u", name, from->redis.host,
                 from->redis.port);
        buf_append(&out->texts[DOWN], text, strlen(text) + 1);
    }
}

static void deliver(const struct subscription *to, const char *channel,
                    struct slice events)
{
    struct redis_client *c =
        CONTAINER_OF(to->subscriber, struct redis_client, subscriber);
    struct broadcast_message_row row = {.name = slice_str(channel)};
    struct buf messages = {0};

    for (size_t at = 0; at < events.size; at += row.text.size + 1) {
        row.text = slice_str((const char *)events.data + at);
        redis_push_write(&messages, c->protocol, to->channel, &row);
    }
    redis_push_bytes(c, buf_slice(&messages));
    buf_release(&messages);
}

static void publish(struct sentinel *s, struct change *x, enum event_kind kind)
{
    const char *channel = channel_of[kind];
    const struct subscription *to;
    int64_t steps = INT64_MAX;

    channels_walk_listeners(&s->channels, SPACE_CHANNELS, slice_str(channel));
    while ((to = channels_listener(&s->channels, slice_str(channel), &steps))) {
        unsigned offset = sentinel_offset(
            CONTAINER_OF(to->subscriber, struct redis_client, subscriber));
        const struct events *e = &x->events[offset];
        const struct buf *events = &e->texts[kind];
        if (!e->listed)
            list_events(s, x, offset);
        if (events->size)
            deliver(to, channel, buf_slice(events));
        channels_pass_listener(&s->channels);
    }
    redis_hurry(redis_of(s->l));
}

/* Makes `view` the announced one. The caller must hold the lock. */
static struct change *change_new(struct sentinel *s,
                                 const struct sentinel_view *view)
{
    struct change *x = xcalloc(1, sizeof *x);
    const char *name;

    for (unsigned at = 0; (name = sentinel_next_name(s, &at));)
        buf_append(&x->names, name, strlen(name) + 1);
    sentinel_view_copy(&x->view, &s->announced);
    x->assignments = s->announced_assignments;
    sentinel_view_copy(&s->announced, view);
    s->announced_assignments = s->shared->assignments;
    return x;
}

static void change_free(struct change *x)
{
    for (unsigned i = 0; i < SENTINEL_BUCKETS; i++)
        for (enum event_kind kind = 0; kind < EVENTS; kind++)
            buf_release(&x->events[i].texts[kind]);
    sentinel_view_release(&x->view);
    buf_release(&x->names);
    free(x);
}

/* Disconnects clients after their commands in progress are answered. */
static void evict_clients(struct redis *d, bool subscribers_too)
{
    unsigned n = 0;

    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (!c->conn || c->over_http || c->port == REDIS_PORT_CLUSTER ||
            (redis_is_sentinel(c) && !(subscribers_too && c->subscriber.all)))
            continue;
        redis_pipeline_close(c);
        n++;
    }
    if (n)
        log_warn("redis_clients_disconnected", "clients=%u why=\"this node "
                 "cannot serve; Sentinel clients will find another\"", n);
}

static void close_sentinel_clients(struct redis *d)
{
    if (!d->l->index)
        log_warn("sentinel_cut_off", "why=\"%s\"", "this node reaches no "
                 "majority, so its Sentinel port closes all connections");
    for (uint32_t i = 0; i < d->n_clients; i++)
        if (d->clients[i]->conn && redis_is_sentinel(d->clients[i]))
            redis_pipeline_close(d->clients[i]);
}

void sentinel_announce(struct sentinel *s)
{
    const struct sentinel_view *view = sentinel_lock(s);
    bool has_master = sentinel_view_has_master(view);
    bool evict = s->evictions != s->shared->evictions;
    bool cut_off = s->shared->cut_off && redis_is_primary(s->l);
    const struct sentinel_assignments *assigned = &s->shared->assignments;
    struct change *change = NULL;

    s->evictions = s->shared->evictions;
    if (has_master && (!sentinel_view_equal(view, &s->announced) ||
                       assigned->changes != s->announced_assignments.changes))
        change = change_new(s, view);
    sentinel_unlock(s);
    if (change) {
        for (enum event_kind kind = 0; kind < EVENTS; kind++)
            publish(s, change, kind);
        change_free(change);
    }
    if (evict)
        evict_clients(redis_of(s->l), !has_master);
    if (cut_off && !s->cut_off && redis_has_sentinel_port(s->l))
        close_sentinel_clients(redis_of(s->l));
    s->cut_off = cut_off;
}
