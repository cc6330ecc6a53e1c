/* reaper.h - what is due goes, and the keys of dropped keyspaces. */
#ifndef NODE_CORE_JOBS_REAPER_H
#define NODE_CORE_JOBS_REAPER_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/time.h"

struct effects;
struct event;
struct replica;
struct shard;

struct reaper {
    instant next_look; /* for what is due, in some group */
    instant next_purge;
};

/* Of each group. */
struct group_reaper {
    instant look_at;   /* not before */
    bool sweeping;     /* the look that is out is for a sweep, */
    bool walking;      /* ... or for stale lines (expiry.h) */
};

/* When the turn comes: look, sweep, purge what it is time for. */
void reaper_turn(struct shard *s, struct effects *fx);
/* The answer to a look (EVENT_DUE). */
void reaper_on_due(struct shard *s, const struct event *e,
                   struct effects *fx);

/* Propose an empty sweep for the sake of its timestamp, and sweep what is due
 * without waiting for the grid. Does nothing if no entry can be proposed. */
void reaper_advance_clock(struct shard *s, struct replica *r,
                          struct effects *fx);

/* Something was applied. */
void reaper_applied(struct shard *s, struct replica *r);
/* A sweep that was proposed here was applied, or came to nothing. */
void reaper_swept(struct shard *s, uint32_t group, bool ok);
/* The answer to an HSWEEP that was proposed here. */
void reaper_fields_swept(struct shard *s, uint32_t group, struct slice answer);
/* The role has changed, or what is in the store. */
void reaper_role(struct shard *s, struct replica *r);
/* The map has changed. */
void reaper_map(struct shard *s);

#endif
