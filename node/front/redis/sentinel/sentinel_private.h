/* sentinel_private.h - the state that the files of the Sentinel port share. */
#ifndef NODE_FRONT_REDIS_SENTINEL_SENTINEL_PRIVATE_H
#define NODE_FRONT_REDIS_SENTINEL_SENTINEL_PRIVATE_H

#include "node/front/redis/sentinel/names.h"
#include "node/front/redis/sentinel/sentinel.h"
#include "node/front/redis/sentinel/watcher.h"

/* One per node. All loops answer from it, so a client that has received an
 * event never gets the previous master from another loop. */
struct sentinel_shared {
    struct address address;           /* advertised; constant */
    struct sentinel_names configured; /* constant */
    uv_mutex_t lock;                  /* protects the rest */
    struct sentinel_names asked;
    struct sentinel_view view;
    instant updated;
    unsigned evictions;
};

/* One per loop. */
struct sentinel {
    struct loop *l;
    struct sentinel_shared *shared; /* the main loop owns it */
    struct channels channels;
    struct sentinel_view announced; /* the last one that had a master */
    unsigned evictions;             /* carried out here */
    unsigned urgent_reports;        /* requested since the last tick */
    bool stopped;

    /* Only on the main loop: */
    struct sentinel_watcher watcher;
    bool gathering, serving;       /* from this node's vitals */
    instant gathered;
    struct buf report;             /* the last one sent */
    instant reported;
};

/* The view to answer from, until sentinel_unlock(). It is empty if the main
 * loop has stalled. */
const struct sentinel_view *sentinel_lock(struct sentinel *s);
void sentinel_unlock(struct sentinel *s);

/* With the lock: iterate over the configured and the remembered names. `*at`
 * begins at 0. NULL: there are no more. */
const char *sentinel_next_name(const struct sentinel *s, unsigned *at);
/* Without the lock: a client uses this valid name. */
void sentinel_remember(struct sentinel *s, struct slice name);

/* events.c: tell this loop's clients what has changed in the shared state. */
void sentinel_announce(struct sentinel *s);

#endif
