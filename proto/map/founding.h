/* founding.h - decides how uninitialized nodes form one cluster.
 *
 * A driver surveys all founders, calls founding_next(), performs the step and
 * repeats. `coatcheck cluster init` performs it on every target; a daemon with
 * the `founders` setting performs it only on itself. Drivers keep no state, and
 * any number may run concurrently on outdated surveys.
 *
 * Founders accept a map one at a time, in the order of their directory IDs, so
 * the first node that two drivers share picks the winner. No node is activated
 * until all have created their replicas, and activation is final. See
 * docs/decisions/0090. Pure. */
#ifndef PROTO_MAP_FOUNDING_H
#define PROTO_MAP_FOUNDING_H

#include "proto/map/map.h"

enum {
    INITIAL_ACCESS_EPOCH = 1, /* epoch of users created from a password file */
    FOUNDING_PLAN_SIZE = 128,
    FOUNDING_WHY_SIZE = 1024,
};

/* See client.proto, Founding. The decoder borrows from its input. */
struct founding_status {
    struct slice zone, map, plan;
    uint32_t weight, threads;
    bool has_admin, ready, standalone;
};

void founding_status_encode(const struct founding_status *m, struct buf *out);
/* Fails with BAD_MESSAGE. */
enum status founding_status_decode(struct slice bytes,
                                   struct founding_status *m);

/* The status reported by one of the nodes that are to form the cluster. */
struct founder {
    char address[ADDRESS_MAX + 1]; /* as listed; set by the driver */
    bool answered;                 /* if false, the rest is zero */
    struct map_node row;
    unsigned level;
    unsigned threads;              /* 0: not reported */
    uint64_t uptime_ms;
    enum init_state state;         /* BLANK to ACTIVE */
    uint8_t cluster[ID_BYTES];     /* set unless the state is BLANK */
    struct cluster_map *map;       /* owned; set if ACCEPTED or CREATED */
    bool has_admin, ready, standalone;
    char plan[FOUNDING_PLAN_SIZE];
};

/* Fills `f` from a StatusReply. On failure `f` is cleared, and the status is
 * BAD_MESSAGE, or UNAVAILABLE if the node is stopping. */
enum status founder_read(struct founder *f, struct slice reply);
/* Clears all fields except the address. */
void founder_clear(struct founder *f);

enum founding_verdict {
    FOUNDING_DONE,     /* all founders are active in one cluster */
    FOUNDING_NEW,      /* all uninitialized; the target must ACCEPT a new map */
    FOUNDING_STEP,     /* the targets must perform `step` */
    FOUNDING_BLOCKED,  /* see `why` */
    FOUNDING_BAD_LIST, /* the list of founders is wrong; see `why` */
};

struct founding_action {
    enum founding_verdict verdict;
    enum init_step step;
    bool targets[NODE_COUNT_MAX];  /* indexed like the list of founders */
    /* The map to ACCEPT, borrowed from the survey; other steps use the target's
     * own map. */
    const struct cluster_map *map;
    char why[FOUNDING_WHY_SIZE];
};

/* Returns the next step in forming a cluster from the nodes `v`. `declared`
 * means that `v` comes from the `founders` setting. In that case, if an
 * accepted map has `n` nodes but one of them is not in `v`, that node counts as
 * wiped, even if its successor advertises another address. */
struct founding_action founding_next(const struct founder *v, unsigned n,
                                     bool declared);

/* Returns the default number of groups: one for each thread, and at least two
 * for each node. */
unsigned founding_groups(unsigned nodes, uint64_t threads);

/* map_initial() for these founders. `plan` gives the cluster ID, `restoring`,
 * and the numbers of groups and replicas (0: the default). The default number
 * of groups also turns automatic groups on, and so does `on_demand`. That is
 * the default if all founders are in standalone mode. */
enum status founding_map(const struct founder *v, unsigned n,
                         struct map_plan plan, struct cluster_map **out,
                         const char **why);

/* Describe the cluster that a daemon is configured to form. The text does not
 * depend on the order or spelling of the list. All founders have answered. */
void founding_describe(const struct founder *v, unsigned n,
                       const struct map_plan *plan, bool has_admin,
                       char text[FOUNDING_PLAN_SIZE]);
/* Returns true if all founders report `plan` and are ready. */
bool founding_agreed(const struct founder *v, unsigned n, const char *plan,
                     char why[FOUNDING_WHY_SIZE]);

/* Advances `*state` by one step of forming a cluster. The node must be
 * uninitialized or hold the step's map. A step that is already done changes
 * nothing. A premature step fails with NOT_INITIALISED or INVALID. */
enum status founding_advance(enum init_state *state, enum init_step step);

#endif
