/* reclaimer.h - leaders delete the pages of deleted collections (dead trees).
 *
 * There are two walks over the store (node/machine/state/reclaim.h): one over
 * the trees known to be dead, and an audit that finds the others. They start
 * when the state machine signals possible garbage. They also start on a new
 * leader, which cannot know how far its predecessor got. A group that is idle
 * or never had a tree costs nothing.
 *
 * The work has low priority. A shard has one scan in flight and pauses after
 * each, and a group has one OP_RECLAIM in flight. The audit reads about 1,000
 * keys a second, and more while it finds garbage or the disk is nearly full. */
#ifndef NODE_CORE_JOBS_RECLAIMER_H
#define NODE_CORE_JOBS_RECLAIMER_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/time.h"

struct effects;
struct event;
struct replica;
struct shard;

/* The pause between two searches of a group for orphaned pages. */
enum { RECLAIMER_AUDIT_PAUSE_MS = 2000 };

/* Per-shard state. */
struct reclaimer {
    instant next;
    instant rested;     /* earliest time of the next scan */
    instant audit_at;   /* earliest time of the next scan for orphaned pages */
    uint64_t token;     /* ID of the scan in flight; 0 if none */
    uint32_t group;     /* group of the latest scan */
    uint64_t life;      /* group_reclaimer.life when that scan began */
    uint64_t applied;   /* applied index when that scan began */
    struct buf at;      /* start key, which the effect borrows */
};

struct reclaimer_walk {
    uint64_t covers;    /* log index covered by the last full walk, or 0 */
    uint64_t began;     /* applied index when the running audit began, or 0 */
    struct buf from;    /* key to resume from; empty at the start */
    instant not_before;
};

/* Per-replica state, used while the replica leads. */
struct group_reclaimer {
    struct reclaimer_walk dead, audit;
    uint64_t life;      /* generation; changes when the walks restart */
    bool proposed;
};

void reclaimer_release(struct reclaimer *j);
void group_reclaimer_release(struct group_reclaimer *g);

void reclaimer_turn(struct shard *s, struct effects *fx);
/* Handles EVENT_COPIED. Returns false if the event is for another job. */
bool reclaimer_on_copied(struct shard *s, const struct event *e,
                         struct effects *fx);

/* Called after `r` has applied entries. */
void reclaimer_applied(struct shard *s, struct replica *r);
/* Handles the result of our proposal to delete unused pages. */
void reclaimer_decided(struct shard *s, uint32_t group, bool ok);
/* Called when the role of `r` changes or its store is replaced. */
void reclaimer_role(struct shard *s, struct replica *r);

#endif
