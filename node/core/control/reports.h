/* reports.h - the reports from which the meta group's leader plans.
 *
 * Twice a second, each shard reports the nodes that its node hears, its damaged
 * or lost replicas, and the state of each group that it leads. The meta group's
 * leader keeps the latest report of each shard (controller.h). Group leaders
 * also learn of the damaged replicas of their own groups.
 *
 * The peer message FACTS:
 *
 *   u64 free bytes
 *   u32 n | n x u32 node that is heard
 *   u32 n | n x {u32 group | u64 replica} that is damaged or lost
 *   u32 n | n x group:
 *     u32 group | u64 term | u64 epoch | u64 bytes | u8 changing |
 *     u8 replicas | u8 why members wait |
 *     u8 parts (1: move, 2: load, 4: large slots, 8: progress, 16: clients,
 *       32: demand; 64 is only a flag: unmeasured)
 *     for each replica: u64 replica | u8 flags
 *     for a move into the group: u64 id | u32 pass | u64 bytes copied |
 *       u8 why it waits
 *     for a known load: u32 lowest rate | u32 highest rate
 *     for large slots: u8 n | n x {u16 slot | u32 MiB}
 *     for progress: u32 of the move | u32 of new replicas
 *     for clients: u32 node | u32 at that node | u32 all |
 *       u32 costly | u16 gathered | u16 spread
 *     for the demand: u16 groups | u16 seconds |
 *       3 x u8 percent (CPU, several slots, hottest slot)
 *   unless it is 0: u8 CPU percent of the shard's event loop */
#ifndef NODE_CORE_CONTROL_REPORTS_H
#define NODE_CORE_CONTROL_REPORTS_H

#include "node/core/control/plan/planner.h"
#include "proto/base/bytes.h"

struct shard;

/* This replica's data is damaged or lost: it can never take part again. */
struct broken_replica {
    uint32_t group;
    uint64_t replica;
};

/* One shard's report. Zero-initialised is empty. */
struct node_report {
    uint64_t free_bytes;            /* UINT64_MAX: unknown */
    uint32_t *hears;                /* IDs of the peers that it hears from */
    struct broken_replica *broken;
    struct group_facts *groups; /* groups that it leads; reported_ms is unset */
    unsigned n_hears, n_broken, n_groups;
    unsigned cpu_percent;
};
void node_report_release(struct node_report *t);

void node_report_encode(const struct node_report *t, struct buf *out);
/* Returns false, leaving `out` empty, if `body` is malformed. */
MUST_CHECK bool node_report_decode(struct slice body, struct node_report *out);

/* Returns true if the shell should measure the large slots of the group's
 * store, whose files have `bytes`. Followers do, too, as they may soon lead. */
bool node_report_wants_sizes(const struct shard *s, uint32_t group,
                             uint64_t bytes);
void node_report_set_sizes(struct shard *s, uint32_t group, uint64_t bytes,
                           const struct large_slots *large);

/* Build this shard's report. */
void node_report_collect(struct shard *s, struct node_report *out);

#endif
