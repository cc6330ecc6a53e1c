/* victims.h - the evictor's state, and its choice among scanned keys. Private
 * to this folder. */
#ifndef NODE_CORE_JOBS_EVICTION_VICTIMS_H
#define NODE_CORE_JOBS_EVICTION_VICTIMS_H

#include "node/core/jobs/eviction/eviction_plan.h"
#include "node/core/jobs/eviction/hand.h"
#include "node/machine/machine.h"
#include "node/machine/state/eviction.h"

/* A leader's eviction state. It is reset when the term or settings change. */
struct progress {
    uint64_t epoch;       /* epoch of the settings; 0 forces a reset */
    struct buf from;      /* the store key at which the next scan begins */
    /* Result of a counting or indexing scan, not applied yet. */
    struct buf result;
    /* The earliest eviction index position of the writes that the last scan may
     * have missed, because they were not in the store yet. */
    uint64_t pending;
    uint64_t scanned;     /* applied index at the last scan */
    uint64_t move;        /* ID of the last slot move seen */
    enum move_phase phase;
    bool skipped;         /* the last scan met keys that have to stay */
    bool passed;          /* `from` has skipped keys of moving slots */
    uint64_t front;
    instant front_at, not_before, pledged_at;
    struct amount pledge;
    struct amount taken;  /* the amount that the proposal in flight evicts */
    struct eviction_plan plan; /* its `spare` decreases as keys are chosen */
    unsigned groups;      /* number of groups whose usage is known */
    struct eviction_ceiling keys, bytes;
    struct quota_use reported; /* last report to the other groups */
};

/* One keyspace in one group. */
struct eviction {
    uint32_t keyspace, group;
    uint64_t token;       /* ID of the scan in flight; 0 if none */
    struct buf ask;       /* the last scan request; its effect borrows it */
    enum eviction_action action;
    bool proposed;
    bool full;
    uint8_t refusals;
    struct progress p;
    struct hand hand;     /* it outlasts changes of other settings */
};

/* Returns true with the policies UNUSED and VOLATILE_LRU. `from` is then the
 * hand's position. */
static inline bool eviction_has_hand(const struct eviction *e)
{
    return e->hand.uses.cells;
}

/* Chooses keys to evict from the eviction index records in `lines`, and appends
 * their records to `out`. `more` means that the index continues. Returns true
 * if another scan may find the rest of the pledge. */
bool victims_choose(struct eviction *e, const struct machine *m,
                    struct reader lines, bool more, struct buf *out);

#endif
