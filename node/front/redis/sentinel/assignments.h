/* assignments.h - keeps each master name at its node until that node fails.
 *
 * Any sentinel with a confirmed view records a move, with the next version. In
 * a merge the higher version wins, and then the higher node id, so sentinels
 * that exchange their assignments converge. Until its first merge, a sentinel
 * gives new entries version 0, so that after a restart it overrides nobody.
 *
 * A name is identified by its hash, as it is in view.h. Pure. */
#ifndef NODE_FRONT_REDIS_SENTINEL_ASSIGNMENTS_H
#define NODE_FRONT_REDIS_SENTINEL_ASSIGNMENTS_H

#include "node/front/redis/sentinel/names.h"
#include "node/front/redis/sentinel/view.h"

enum {
    /* The configured and the remembered names, of two sentinels. */
    SENTINEL_ASSIGNMENTS_MAX = 4 * SENTINEL_NAMES_MAX,
    SENTINEL_ASSIGNMENT_BYTES = 12, /* u32 hash | u32 node | u32 version */
};

/* Zeroed, it is empty. */
struct sentinel_assignments {
    unsigned n;
    bool has_merged;
    uint64_t changes;
    struct sentinel_assignment {
        uint32_t hash, node, version;
        bool listed; /* this sentinel lists the name */
    } v[SENTINEL_ASSIGNMENTS_MAX]; /* sorted by hash */
};

/* Returns the assigned node if it may keep its names, and otherwise the result
 * of sentinel_view_choose(). */
const struct sentinel_node *
sentinel_assignments_master(const struct sentinel_assignments *a,
                            const struct sentinel_view *v, struct slice name);

/* Marks all entries as unlisted. If room is short, it first drops those that
 * already were. */
void sentinel_assignments_unlist(struct sentinel_assignments *a);
/* Marks the name as listed, and records its master if `v` is confirmed. */
void sentinel_assignments_update(struct sentinel_assignments *a,
                                 const struct sentinel_view *v,
                                 struct slice name);
/* Assigns the name to its home. `v` must be confirmed and have a master.
 * Returns true if the name has moved. */
bool sentinel_assignments_rebalance(struct sentinel_assignments *a,
                                    const struct sentinel_view *v,
                                    struct slice name);

/* Appends the listed entries. */
void sentinel_assignments_encode(const struct sentinel_assignments *a,
                                 struct buf *out);
void sentinel_assignments_merge(struct sentinel_assignments *a,
                                struct slice encoded);

#endif
