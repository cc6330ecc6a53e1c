/* reaper.h - deletes expired keys and the keys of dropped keyspaces. */
#ifndef NODE_CORE_JOBS_REAPER_H
#define NODE_CORE_JOBS_REAPER_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/time.h"

struct effects;
struct event;
struct layout_deadline;
struct replica;
struct shard;

struct reaper {
    instant next_look; /* earliest expiry scan of any group */
    instant next_purge;
};

/* Per-replica state. */
struct group_reaper {
    instant look_at;   /* earliest time of the next scan */
    bool sweeping;     /* the scan in flight is for expired keys */
    bool walking;      /* the scan is for stale records of the expiry index */
    instant walk_at;   /* earliest time of the next such scan after a flush */
    bool filling;      /* the scan is for the filter of due keys */
    instant fill_at;   /* earliest time of the next such scan */
    unsigned filled;   /* lines that the last one found */
    uint64_t until_ms; /* the last scan for expired keys ended at this time */
    bool backlog;      /* ... and filled a whole sweep */
    unsigned halved;   /* how often the interval between sweeps is halved */
    instant listened_until; /* see reaper_listen() */
    bool watched;
};

/* Starts the expiry scans and the deletions of keys that are due. */
void reaper_turn(struct shard *s, struct effects *fx);
/* Handles EVENT_DUE, the result of a scan of the expiry index. */
void reaper_on_due(struct shard *s, const struct event *e,
                   struct effects *fx);

/* Proposes an empty deletion of expired keys, which advances the group clock,
 * and brings a prompt expiry scan forward. Does nothing if no entry can be
 * proposed. */
void reaper_advance_clock(struct shard *s, struct replica *r,
                          struct effects *fx);

/* Adds the deletion of one expired key, for which a read waits, to the open
 * batch. Returns false if it cannot be proposed. */
bool reaper_sweep_key(struct shard *s, struct replica *r,
                      const struct layout_deadline *line, struct effects *fx);

/* Tells the leader `r` that a client waits for its changes until `until`.
 * Expired keys are then deleted promptly. */
void reaper_listen(struct shard *s, struct replica *r, instant until);
/* The same for watches. Call when one begins, and after each apply step. */
void reaper_watched(struct shard *s, struct replica *r, bool watched);

/* Schedules the next expiry scan after `r` has applied entries. */
void reaper_applied(struct shard *s, struct replica *r);
/* Handles the result of our proposal to delete expired keys. */
void reaper_swept(struct shard *s, uint32_t group, bool ok);
/* Handles the result of our proposal to delete expired hash fields. */
void reaper_fields_swept(struct shard *s, uint32_t group, struct slice answer);
/* Called when the role of `r` changes or its store is replaced. */
void reaper_role(struct shard *s, struct replica *r);
/* Called when the cluster map changes. */
void reaper_map(struct shard *s);

#endif
