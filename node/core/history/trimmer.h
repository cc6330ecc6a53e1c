/* trimmer.h - bounds the disk space of streams and of unarchived images.
 *
 * Each group has two parts of history: its events and its images. While those
 * of a shard's replicas exceed its budget, the shard computes the LIMIT to
 * which the largest parts must shrink, and gossips it. A leader obeys the
 * lowest limit among its group's nodes by logging OP_TRIM (trim.h). Streams
 * lose their oldest events. Images go all at once, since a gap makes the rest
 * useless.
 *
 * The budget is the shard's share of `history-mib`. It shrinks with the free
 * space, well before writes would be refused, because a trim frees nothing
 * until a compaction. A floor lets an agent or consumer that keeps up continue.
 * Writes that outrun trims and compactions are slowed down (slowdown.h).
 *
 * Leaders also trim expired events, and stop recording when the archive is off.
 * Archived images need no TRIM: the next cut deletes them (images.h). */
#ifndef NODE_CORE_HISTORY_TRIMMER_H
#define NODE_CORE_HISTORY_TRIMMER_H

#include "node/core/event.h"

struct shard;

struct trimmer {
    instant next;
    bool tight; /* the space of trimmed rows is needed urgently */
    uint64_t backlog; /* if so, the bytes that are about to be freed */
};

struct group_trimmer {
    uint64_t cut;        /* the group's cut number at the last check */
    unsigned off_checks; /* since that changed or the archive was on */
};

/* Handles EVENT_DISK, and checks all replicas once a second. */
void trimmer_on_disk(struct shard *s, const struct event *e,
                     struct effects *fx);

/* Returns the pressure (slowdown.h) that keeps writes from using up the node's
 * `spare_bytes` before the backlog is freed. */
unsigned trimmer_pressure(const struct shard *s, uint64_t spare_bytes);

/* Returns the highest limit, at least 1, with which the parts fit the budget,
 * or 0 if they already fit. Sorts `parts`. */
uint64_t trimmer_limit(uint64_t *parts, size_t n, uint64_t budget);

#endif
