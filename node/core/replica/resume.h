/* resume.h - decides whether a replica can resume from its store and its log.
 *
 * Pure. The daemon and the simulator read the data, and both decide here. */
#ifndef NODE_CORE_REPLICA_RESUME_H
#define NODE_CORE_REPLICA_RESUME_H

#include "node/core/placement.h"
#include "node/core/shard.h"
#include "raft/wal/recovery.h"

struct resume_verdict {
    const char *broken;  /* NULL, or why the replica must stay out; static */
    bool lost;           /* with `broken`: missing, not damaged */
    bool finish_install; /* the log still lacks the RESET of the store */
};

/* Judges a replica when its node starts. `what` is placement_of(`have`).
 * `record` and `install_id` are those of its store, if it has one. */
struct resume_verdict resume_check(enum placement what,
                                   const struct placed *have,
                                   const struct group_record *record,
                                   const uint8_t *install_id,
                                   const struct wal_recovered *log);

/* Returns why `log` does not continue a store at `applied`, or NULL. */
const char *resume_gap(const struct wal_recovered_group *log, uint64_t applied);

/* Completes `r->raft` from `r->record` and `log`, or sets `r->broken`. The
 * caller has set the entries and flags. An `empty` replica has no store yet. */
void resume_raft(struct replica_restore *r, bool empty,
                 const struct wal_recovered_group *log);

#endif
