/* sentinel_private.h - the state that the files of the Sentinel port share. */
#ifndef NODE_FRONT_REDIS_SENTINEL_SENTINEL_PRIVATE_H
#define NODE_FRONT_REDIS_SENTINEL_SENTINEL_PRIVATE_H

#include "node/front/redis/sentinel/assignments.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "node/front/redis/sentinel/watcher.h"

/* The Sentinel state that all event loops of a node share. All answer from it,
 * so a client that has received +switch-master never gets the previous master
 * from another loop. */
struct sentinel_shared {
    struct address address;           /* advertised address; immutable */
    struct sentinel_names configured; /* immutable */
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
    struct sentinel_shared *shared; /* owned by the main loop */
    struct channels channels;
    struct sentinel_view announced; /* the last view that had a master */
    struct sentinel_assignments announced_assignments;
    bool cut_off;                   /* as last handled */
    unsigned evictions;             /* shared->evictions as last handled */
    unsigned urgent_reports;        /* extra reports requested in this tick */
    bool stopped;

    /* Only on the main loop: */
    struct sentinel_watcher watcher;
    /* Whether a health check is running, and whether the last one passed. */
    bool gathering, serving;
    bool doubted; /* see history_vitals_doubt() */
    instant gathered;
    struct buf report;             /* the last report sent */
    instant reported;
};

/* Takes the lock, and returns the view to answer from until sentinel_unlock().
 * The view is empty if the main loop has stalled. */
const struct sentinel_view *sentinel_lock(struct sentinel *s);
void sentinel_unlock(struct sentinel *s);

/* Returns the master for `name` in the view from sentinel_lock(), or NULL. */
static inline const struct sentinel_node *
sentinel_master(const struct sentinel *s, const struct sentinel_view *view,
                struct slice name)
{
    return sentinel_assignments_master(&s->shared->assignments, view, name);
}

/* Iterates over the configured and remembered names, and returns NULL at the
 * end. `*at` starts at 0. The caller must hold the lock. */
const char *sentinel_next_name(const struct sentinel *s, unsigned *at);
/* Records a client's use of a valid name. The caller must not hold the lock. */
void sentinel_remember(struct sentinel *s, struct slice name);

/* Notifies this loop's clients of changes in the shared state (events.c). */
void sentinel_announce(struct sentinel *s);

#endif
