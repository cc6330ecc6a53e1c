/* recover.h - assesses what survives of groups after nodes are permanently
 * lost, or replicas are damaged.
 *
 * An operator names any lost nodes. The status reports of all other nodes then
 * show whether each group still has a majority. If not, they show which
 * surviving replica is most up to date, and since when acknowledged writes may
 * be missing from it. Pure; the reports are untrusted input.
 *
 * Logs are compared by last term, then by length (Ongaro's thesis, section
 * 3.6.1: of two logs that end in the same term, the longer contains the
 * shorter). A replica with a damaged or unreadable store is chosen only if
 * there is no better one, or if its log is ahead and the operator prefers
 * that. A quarantined replica counts with the readable start of its log. */
#ifndef PROTO_MAP_RECOVER_H
#define PROTO_MAP_RECOVER_H

#include "proto/codec/message.h"
#include "proto/map/claims.h"
#include "proto/map/map.h"

/* One node's status report. */
struct recover_status {
    uint32_t node;
    bool answered;
    struct node_status status; /* valid if `answered`; borrowed */
};

/* The result of inspecting a candidate replica's store. */
struct recover_store {
    uint32_t node, group;
    uint64_t replica;
    enum inspection found;
};

struct recover_input {
    const struct cluster_map *map; /* the newest map found */
    const struct recover_status *told;
    unsigned n_told;
    const uint32_t *lost; /* node ids */
    unsigned n_lost;
    const struct recover_store *stores; /* the inspected stores */
    unsigned n_stores;
    bool prefer_latest; /* prefer the latest log to an intact store */
};

/* Returns true if the lost nodes are really unreachable and all others are
 * ready. Otherwise appends one line per obstacle to `why`. */
MUST_CHECK bool recover_possible(const struct recover_input *q,
                                 struct buf *why);

enum recover_state {
    RECOVER_FINE, /* a majority survives, so repair is automatic */
    RECOVER_LOST, /* no majority; one replica must continue alone */
    RECOVER_GONE, /* no node reports data; final only without `awaited` */
};

struct recover_group {
    uint32_t group;
    enum recover_state state;
    unsigned voters, left; /* number of voters: total and surviving */
    unsigned damaged;      /* replicas that are quarantined or lost */
    /* A node that may have more data than it reports (see `not_yet`), or 0 */
    uint32_t awaited;
    /* RECOVER_LOST: the replica chosen to continue. */
    uint32_t node;
    uint64_t replica;
    uint64_t last_term, last_index;
    bool quarantined;      /* the chosen replica is quarantined or lost */
    /* At least this many entries followed `last_index` in a damaged log. */
    uint64_t entries_lost;
    enum inspection store;
    struct {
        uint32_t node; /* 0: none */
        uint64_t last_term, last_index;
        enum inspection store; /* DAMAGED or FAILED */
    } ahead; /* a replica that is further ahead, but has a bad store */
    /* Entries up to this index are known to be committed, and none is missing.
     * Later entries, surviving or not, may have been acknowledged. */
    uint64_t certain;
    /* Group clock at `certain`, or 0 if unknown; later writes may be
     * missing. */
    uint64_t since_ms;
    /* Why the group cannot be recovered or dropped yet (static text), or
     * NULL. */
    const char *not_yet;
};

/* Assesses one group. Requires recover_possible(). */
struct recover_group recover_group(const struct recover_input *q,
                                   const struct map_group *g);

/* Returns true if the assessment `now` loses or risks more than `before`. */
bool recover_is_worse(const struct recover_group *now,
                      const struct recover_group *before);

/* Returns the `*n` candidate stores of all RECOVER_LOST groups; the caller
 * frees the array. Stores missing from q->stores are INSPECTION_PENDING. */
struct recover_store *recover_stores(const struct recover_input *q,
                                     unsigned *n);

/* Returns the `*n` stores that nodes should try to reopen, because their groups
 * have no majority without them. The caller frees the array. */
struct recover_store *recover_closed(const struct recover_input *q,
                                     unsigned *n);

/* Predicts how a recovery would assign the slots, from the ownership that the
 * replicas report. Returns false if a report is missing. */
MUST_CHECK bool recover_predict(const struct recover_input *q,
                                struct claims_summary *said);

#endif
