/* reclaimer.h - leaders have the pages of dead trees removed.
 *
 * Both walks of node/machine/state/reclaim.h begin when the machine says that
 * there may be something to find, and when a replica begins to lead: it cannot
 * know how far others came. A group that never had a tree, or to which nothing
 * is written, costs nothing.
 *
 * Nobody waits for it, so it gives way: a shard has one look out at a time and
 * rests after each, a group one OP_RECLAIM. The audit reads about 1,000 keys a
 * second; it hurries while it finds something, and when the disk is short. */
#ifndef NODE_CORE_JOBS_RECLAIMER_H
#define NODE_CORE_JOBS_RECLAIMER_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/time.h"

struct effects;
struct event;
struct replica;
struct shard;

enum { RECLAIMER_AUDIT_PAUSE_MS = 2000 }; /* between two audits of a group */

/* Of a shard. */
struct reclaimer {
    instant next;
    instant rested;     /* no look before this, */
    instant audit_at;   /* ... and none of an audit before this */
    uint64_t token;     /* of the look that is out; 0: none */
    uint32_t group;     /* of that look, or of the last one */
    uint64_t life;      /* group_reclaimer.life then */
    uint64_t applied;   /* its view has this entry */
    struct buf at;      /* which the effect points to */
};

struct reclaimer_walk {
    uint64_t covers;    /* it has found what entries up to this one left; 0:
                           there was none to its end */
    uint64_t began;     /* the audit under way will cover this; 0: none is */
    struct buf from;    /* where it goes on; empty: at the beginning */
    instant not_before;
};

/* Of each group; means something where it leads. */
struct group_reclaimer {
    struct reclaimer_walk dead, audit;
    uint64_t life;      /* another one whenever they begin anew */
    bool proposed;
};

void reclaimer_release(struct reclaimer *j);
void group_reclaimer_release(struct group_reclaimer *g);

void reclaimer_turn(struct shard *s, struct effects *fx);
/* EVENT_COPIED; false: it is not for this job. */
bool reclaimer_on_copied(struct shard *s, const struct event *e,
                         struct effects *fx);

/* Something was applied. */
void reclaimer_applied(struct shard *s, struct replica *r);
/* An OP_RECLAIM that was proposed here was applied, or came to nothing. */
void reclaimer_decided(struct shard *s, uint32_t group, bool ok);
/* The role has changed, or what is in the store. */
void reclaimer_role(struct shard *s, struct replica *r);

#endif
