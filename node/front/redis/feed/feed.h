/* feed.h - follows the changes of all groups, and detects missed changes.
 *
 * A feed has a position in each group's history, and requests the CHANGES after
 * it from the leader. All replicas keep the same history, so a leader change
 * loses nothing. A PROBE, which is a linearizable read of the group's version,
 * provides the initial position. Each event loop may have an ordered feed, and
 * each node an unordered one.
 *
 * The ORDERED feed serves keyspace notifications, and keeps each key's events
 * in order across slot moves. A group's history has a MARK where the group took
 * over slots, which names their former group and their last version there. The
 * feed waits at a mark until it has read the former group up to that version.
 * A group gives up all its slots before it is removed with its history. Events
 * may therefore be lost exactly if a mark names a version that the feed never
 * reached in a removed group. This also detects a group that was added and
 * removed between two maps that this node saw.
 *
 * The UNORDERED feed serves client-side caching, which needs no order but a
 * bound on the delay. Silence may mean a deposed leader or a broken link, so
 * this feed probes each group once a second. When the position reaches the
 * probed version, the feed is complete up to the time at which the probe was
 * sent. Caches are flushed:
 *   - when a group gets its initial position, or leaves the map;
 *   - when a mark names a group that is not followed;
 *   - when a leader reports missing changes, or a group is recovered;
 *   - once a second while a group has not been complete for FEED_STALE_MS, and
 *     when that ends.
 *
 * A zero-initialized feed is stopped. Pure. */
#ifndef NODE_FRONT_REDIS_FEED_FEED_H
#define NODE_FRONT_REDIS_FEED_FEED_H

#include "node/front/redis/feed/event_order.h"
#include "proto/base/time.h"
#include "proto/map/map.h"
#include "proto/op/await.h"

enum {
    FEED_PROBE_MS = 1000,
    FEED_RETRY_MS = 100,
    FEED_STALE_MS = 5000,
    FEED_FLUSH_MS = 1000,
};

enum feed_request { FEED_CHANGES, FEED_PROBE, FEED_REQUESTS };

struct feed_group {
    uint32_t id;
    uint64_t position; /* last version read; AWAIT_FROM_NOW if unknown */
    /* Group from which slots moved here at `position`, or 0. */
    uint32_t former;
    uint64_t until;    /* version that the feed must reach in `former` */
    uint64_t target;   /* the group's version when last queried */
    bool catching_up;  /* `position` is still below `target` */
    instant probed, complete;
    bool asked[FEED_REQUESTS]; /* in flight, or the reply is still in use */
    instant ask_at[FEED_REQUESTS];
    struct buf rows;   /* changes of the last reply, until all are consumed */
    uint64_t rows_end; /* the position after `rows` */
};

struct feed {
    bool ordered;      /* set by the owner before the first feed_follow() */
    uint64_t wait_id;  /* random base for the IDs of waits at leaders */
    struct feed_group *groups; /* sorted by ID; NULL while stopped */
    unsigned n;
    uint32_t run;      /* counts restarts, to recognize outdated replies */
    struct event_order order; /* of an ordered feed */
    bool filtered;
    struct buf filter; /* proto/op/key_filter.h */
    uint64_t epoch, recovered; /* copied from the last map */
    uint32_t next_group;
    instant started, flushed;
    bool ready;        /* feed_has_started(), latched by feed_must_flush() */
    bool gap, stale;
    /* A removed group whose events were not all read, or 0. feed_ask() sets
     * this once per group; the owner reports and clears it. */
    uint32_t lost;
    /* The position that the feed reached in each removed group, indexed by ID
     * modulo GROUP_COUNT_MAX. A collision can only cause a false report of lost
     * events. */
    struct {
        uint32_t id;
        uint64_t position;
    } removed[GROUP_COUNT_MAX];
};

/* Starts the feed, or adopts a later map. An ordered feed reads groups that are
 * added later from their beginning. */
void feed_follow(struct feed *f, const struct cluster_map *map, instant now);
void feed_stop(struct feed *f);
/* Makes an unordered feed request all changes, or those that match a copy of
 * `filter`. This holds for every reply that is accepted from now on. */
void feed_set_filter(struct feed *f, bool filtered, struct slice filter);
/* Returns NULL if the feed does not follow the group. */
struct feed_group *feed_group_find(const struct feed *f, uint32_t id);
/* Returns true if all positions are known, or the feed has run for
 * FEED_STALE_MS. The limit keeps a leaderless group from blocking clients. */
bool feed_has_started(const struct feed *f, instant now);

/* ---- requests ---- */

/* Returns true if the caller must send this request now, and later pass its
 * outcome to feed_failed(), feed_probed() or feed_changed(). */
bool feed_ask(struct feed *f, struct feed_group *g, enum feed_request kind,
              instant now);
void feed_failed(struct feed_group *g, enum feed_request kind, instant now);
void feed_probed(struct feed *f, struct feed_group *g, uint64_t version);
/* Copies the rows of `changes`. */
void feed_changed(struct feed *f, struct feed_group *g, uint64_t version,
                  const struct key_events *changes);
/* Cancels the retry delays that hold back changes. Returns true if a request
 * has failed since the last call. */
bool feed_retry(struct feed *f);

/* ---- results ---- */

/* Gives the rows that the group's last reply makes due (event_order.h). The
 * caller must deliver batches in the order in which it took them. No more
 * changes are requested from the group until feed_resume(). */
struct buf feed_take(struct feed *f, struct feed_group *g);
void feed_resume(struct feed_group *g);
/* Returns true if all caches must be flushed now. For an unordered feed, call
 * this after replies and every 100 ms. */
bool feed_must_flush(struct feed *f, instant now);

#endif
