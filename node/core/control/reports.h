/* reports.h - what nodes tell the leader of the meta group, so that it can
 * plan.
 *
 * Twice a second each shard tells whom its node hears, which of its replicas
 * are damaged or lost, and how each group is that it leads. The leader of the
 * meta group keeps the last that each has said (controller.h); leaders of
 * groups are told of damaged replicas of theirs, too.
 *
 * Item FACTS: u64 free bytes | u32 n | n x u32 node that is heard | u32 n | n x
 * {u32 group, u64 replica} damaged or lost | u32 n | n x group: u32 group |
 * u64 term | u64 epoch | u64 bytes | u8 changing | u8 replicas | u8 why members
 * wait | u8 has a move | each {u64 replica | u8 flags} | of a move that brings
 * it slots: u64 id | u32 pass | u64 bytes copied | u8 why it waits. Only to
 * nodes that know feature level 2, the first of which pass over the members'
 * reason, and over flags that they do not know; moves are of level 3. */
#ifndef NODE_CORE_CONTROL_REPORTS_H
#define NODE_CORE_CONTROL_REPORTS_H

#include "node/core/control/planner.h"
#include "proto/base/bytes.h"

struct shard;

/* This replica's data is damaged or lost: it can never take part again. */
struct broken_replica {
    uint32_t group;
    uint64_t replica;
};

/* All that one shard tells. Zero-initialised is nothing. */
struct told_facts {
    uint64_t free_bytes;            /* UINT64_MAX: unknown */
    uint32_t *hears;                /* nodes */
    struct broken_replica *broken;
    struct group_facts *groups;     /* led there; told_ms means nothing */
    unsigned n_hears, n_broken, n_groups;
};
void told_facts_release(struct told_facts *t);

void told_facts_encode(const struct told_facts *t, struct buf *out);
/* False: malformed; then `out` is empty. */
MUST_CHECK bool told_facts_decode(struct slice body, struct told_facts *out);

/* What this shard has to tell. */
void told_facts_collect(struct shard *s, struct told_facts *out);

#endif
