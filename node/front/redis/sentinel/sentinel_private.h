/* sentinel_private.h - the state that the files of the Sentinel port share. */
#ifndef NODE_FRONT_REDIS_SENTINEL_SENTINEL_PRIVATE_H
#define NODE_FRONT_REDIS_SENTINEL_SENTINEL_PRIVATE_H

#include "node/front/redis/sentinel/assignments.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "node/front/redis/sentinel/watcher.h"

/* With `redis-sentinel-spread`, a name and a client's IP address select a
 * BUCKET. Buckets are assigned to nodes like names, so they too stay until a
 * failure or a rebalance. All releases must select the same bucket. */
enum { SENTINEL_BUCKETS = 256 };

/* The Sentinel state that all event loops of a node share. All answer from it,
 * so a client that has received +switch-master never gets the previous master
 * from another loop. */
struct sentinel_shared {
    struct address address;           /* advertised address; immutable */
    struct sentinel_names configured; /* immutable */
    unsigned n_buckets;               /* 0 unless it spreads; immutable */
    char buckets[SENTINEL_BUCKETS][sizeof "bucket 255"]; /* immutable */
    uv_mutex_t lock;                  /* protects the rest */
    struct sentinel_names asked;
    struct sentinel_view view;
    struct sentinel_assignments assignments;
    bool cut_off, out_of_service; /* see watcher.h */
    instant updated;
    unsigned evictions;
};

/* The Sentinel state of one event loop. */
struct sentinel {
    struct loop *l;
    struct sentinel_shared *shared; /* owned by loop 0 */
    struct channels channels;
    struct sentinel_view announced; /* the last view that had a master */
    struct sentinel_assignments announced_assignments;
    bool cut_off;                   /* as last handled */
    unsigned evictions;             /* shared->evictions as last handled */
    unsigned urgent_reports;        /* extra reports requested in this tick */
    bool stopped;

    /* Only on loop 0: */
    struct sentinel_watcher watcher;
    /* Whether a health check is running, and whether the last one passed. */
    bool gathering, serving;
    bool doubted; /* see history_vitals_doubt() */
    instant gathered;
    struct buf report;             /* the last report sent */
    instant reported;
};

/* Takes the lock, and returns the view to answer from until sentinel_unlock().
 * The view is empty if loop 0 has stalled, or this may not be the primary. */
const struct sentinel_view *sentinel_lock(struct sentinel *s);
void sentinel_unlock(struct sentinel *s);

/* Returns the client's part in the choice of a bucket, below SENTINEL_BUCKETS.
 * Clients with the same offset get the same answers and events. */
unsigned sentinel_offset(const struct redis_client *c);

/* Returns the key of the assignment that decides a client's master. */
static inline struct slice sentinel_key(const struct sentinel *s,
                                        struct slice name, unsigned offset)
{
    unsigned bucket = (sentinel_view_hash(name) + offset) % SENTINEL_BUCKETS;

    return s->shared->n_buckets ? slice_str(s->shared->buckets[bucket]) : name;
}

/* Returns the master for `name` in the view from sentinel_lock(), or NULL. */
static inline const struct sentinel_node *
sentinel_master(const struct sentinel *s, const struct sentinel_view *view,
                struct slice name, unsigned offset)
{
    return sentinel_assignments_master(&s->shared->assignments, view,
                                       sentinel_key(s, name, offset));
}

/* Iterates over the configured and remembered names, and returns NULL at the
 * end. `*at` starts at 0. The caller must hold the lock. */
const char *sentinel_next_name(const struct sentinel *s, unsigned *at);
/* Likewise, over the keys of the assignments: the buckets or the names. */
const char *sentinel_next_key(const struct sentinel *s, unsigned *at);
/* Records a client's use of a valid name. The caller must not hold the lock. */
void sentinel_remember(struct sentinel *s, struct slice name);

/* Notifies this loop's clients of changes in the shared state (events.c). */
void sentinel_announce(struct sentinel *s);

#endif
