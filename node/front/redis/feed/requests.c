/* requests.c - see requests.h. */
#include "node/front/redis/feed/requests.h"

#include "proto/op/key_filter.h"
#include "proto/slot.h"

enum {
    PROBE_DEADLINE_MS = 2000, /* for the periodic probes of an unordered feed */
    /* From the lowest bit, a request ID holds the group, the kind of request,
     * and the feed's restart count (`run`). */
    KIND_SHIFT = 32,
    RUN_SHIFT = 33,
};

static void send_request(struct redis *d, const struct feed *f,
                         const struct feed_group *g, enum feed_request kind,
                         instant now)
{
    const uint64_t number = (uint64_t)kind << KIND_SHIFT | g->id;
    bool periodic = kind == FEED_PROBE && !f->ordered;
    bool filtered = kind == FEED_CHANGES && f->filtered;
    uint8_t type = filtered ? AWAIT_FILTERED : AWAIT_EVERY_CHANGE;
    /* The wait's ID is the same after a restart of the feed, so at the leader
     * it replaces a wait left from before. */
    const struct await a = {.kind = AWAIT_KEY_EVENTS, .group = g->id,
                            .type = f->ordered ? 0 : type,
                            .id = f->wait_id + (periodic ? number : g->id),
                            .after = periodic ? AWAIT_FROM_NOW : g->position};
    uint8_t room[AWAIT_BYTES + KEY_FILTER_BYTES_MAX];
    struct request q = {
        .from = {origin_conn(0, 0, FRONTEND_REDIS),
                 (uint64_t)f->run << RUN_SHIFT | number,
                 f->ordered ? REDIS_TAG_DEEDS : REDIS_TAG_TRACKING},
        .operation = await_encode(&a, room),
        .deadline =
            instant_add(now, MS(periodic ? PROBE_DEADLINE_MS : AWAIT_MS))};

    if (filtered && f->filter.size) {
        memcpy(room + AWAIT_BYTES, f->filter.data, f->filter.size);
        q.operation.value.size += f->filter.size;
    }
    redis_hurry(d);
    authorize_internal(d->l, &q, now);
}

void redis_feed_send(struct redis *d, struct feed *f, struct feed_group *g,
                     instant now)
{
    for (enum feed_request kind = 0; kind < FEED_REQUESTS; kind++)
        if (feed_ask(f, g, kind, now))
            send_request(d, f, g, kind, now);
}

/* Returns false if a change names a keyspace that is newer than the map: the
 * first write to a database may arrive before the map that lists it.
 *
 * Manually created keyspaces get nearby IDs, so such an ID counts as new
 * only if it is close above map->next_keyspace. That excludes the internal
 * keyspaces, which have the highest IDs of the range and never appear in a
 * map. */
static bool knows_keyspaces(const struct cluster_map *map,
                            struct key_events all)
{
    struct key_event_row row;

    while (key_events_next(&all, &row))
        if (!map_keyspace_given(map, row.keyspace) &&
            (keyspace_is_together(row.keyspace) ||
             row.keyspace - map->next_keyspace < KEYSPACE_COUNT_MAX))
            return false;
    return true;
}

struct feed_result redis_feed_on_reply(struct redis *d, struct feed *f,
                                       const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    const uint64_t id = e->reply.to.id;
    enum feed_request kind = id >> KIND_SHIFT & 1 ? FEED_PROBE : FEED_CHANGES;
    struct feed_group *g = feed_group_find(f, (uint32_t)id);
    bool ok = r->status == STATUS_OK && r->version != AWAIT_FROM_NOW;
    struct key_events changes = {0};

    if (!g || id >> RUN_SHIFT != f->run || !d->l->shard)
        return (struct feed_result){0};
    redis_hurry(d);
    if (ok && kind == FEED_PROBE) {
        feed_probed(f, g, r->version);
        if (f->ordered && key_events_decode(r->value, &changes) == STATUS_OK)
            feed_changed(f, g, r->version, &changes); /* finished rounds */
    } else if (ok && key_events_decode(r->value, &changes) == STATUS_OK &&
               knows_keyspaces(shard_map(d->l->shard), changes)) {
        feed_changed(f, g, r->version, &changes);
    } else {
        feed_failed(g, kind, node_now());
        return (struct feed_result){0};
    }
    return (struct feed_result){g, kind, changes.missing};
}
