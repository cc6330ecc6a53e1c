/* operation_table.h - the properties of each operation that both clients and
 * nodes need. operation.h describes what the operations do, and
 * node/machine/operations.c has the state machine's handlers.
 *
 * A new operation needs a row here, with a number that was never used, and a
 * row in operations.c. Validation, routing, fuzzers and tests read these
 * tables. operation_level() must name the level that it needs. */
#ifndef PROTO_OP_OPERATION_TABLE_H
#define PROTO_OP_OPERATION_TABLE_H

#include <stdint.h>

#include "proto/base/status.h"

enum operation_flag {
    OPERATION_IF_ABSENT = 1u << 0,
    OPERATION_IF_PRESENT = 1u << 1,
    OPERATION_IF_VERSION = 1u << 2,  /* version 0 means absent */
    OPERATION_IF_VALUE = 1u << 3,    /* present and equal */
    OPERATION_IF_FENCE = 1u << 4,
    OPERATION_PREVIOUS = 1u << 5,    /* return the previous value */
    OPERATION_KEEP_TTL = 1u << 6,
    OPERATION_TTL = 1u << 7,         /* `expire`: ms from the group clock */
    OPERATION_DEADLINE = 1u << 8,    /* `expire`: ms since 1970 */
    OPERATION_PERSIST = 1u << 9,     /* EXPIRE: remove the deadline */
    /* EXPIRE, INCR, INCR_FLOAT: set the deadline only if the key has none */
    OPERATION_EXPIRE_NX = 1u << 10,
    OPERATION_EXPIRE_XX = 1u << 11,  /* only if the key has a deadline */
    /* Only extend the deadline (none counts as infinite). */
    OPERATION_EXPIRE_GT = 1u << 12,
    OPERATION_EXPIRE_LT = 1u << 13,  /* only shorten the deadline */
    OPERATION_META = 1u << 14,       /* GET: without the value */
    OPERATION_STALE = 1u << 15,      /* reads: allow a stale result */
    OPERATION_PIECES = 1u << 16,     /* split a long reply; see pieces.h */
    OPERATION_ANY_GROUP = 1u << 17,  /* keys may span groups; see round.h */
    OPERATION_ABSENCE = 1u << 18,    /* GET: track a missing key; absence.h */
    OPERATION_SNAPSHOT = 1u << 19,   /* reads: at one moment; snapshot.h */
    OPERATION_ONCE = 1u << 20,       /* writes: has the caller's ID; guard.h */
};
enum { OPERATION_FLAGS_ALL = (1u << 21) - 1 };

/* Common sets of accepted flags. */
enum {
    TAKES_IF = OPERATION_IF_ABSENT | OPERATION_IF_PRESENT |
               OPERATION_IF_VERSION | OPERATION_IF_VALUE | OPERATION_IF_FENCE |
               OPERATION_ONCE,
    TAKES_TIMES = OPERATION_KEEP_TTL | OPERATION_TTL | OPERATION_DEADLINE,
    TAKES_EXPIRE = OPERATION_TTL | OPERATION_DEADLINE | OPERATION_PERSIST |
                   OPERATION_EXPIRE_NX | OPERATION_EXPIRE_XX |
                   OPERATION_EXPIRE_GT | OPERATION_EXPIRE_LT,
};

/* Properties of an operation type. */
enum operation_trait {
    KIND_CLIENT = 1 << 0,   /* clients may send it in an OperateRequest */
    KIND_READ = 1 << 1,     /* read-only; all others are log commands */
    KIND_VALUE = 1 << 2,    /* uses the `value` field */
    KIND_ARGUMENT = 1 << 3, /* uses the `argument` field */
    KIND_TARGET = 1 << 4,   /* `value` is a second key, which it writes */
    KIND_ALONE = 1 << 5,    /* not allowed in a transaction */
    /* May add data, so it is refused while the disk is nearly full. */
    KIND_ADDS = 1 << 6,
    KIND_PARTS = 1 << 7,    /* logged in several pieces if large */
    /* Routed to the meta group, regardless of its key. */
    KIND_META = 1 << 8,
    /* An internal operation that is safe to repeat, so it is not kept in order
     * with other requests. */
    KIND_UNORDERED = 1 << 9,
};

/* Feature levels (limits.h). */
enum operation_since {
    SINCE_5 = 5,
    SINCE_6 = 6,
    SINCE_7 = 7,
    SINCE_8 = 8,
    SINCE_9 = 9,
    SINCE_10 = 10,
    SINCE_11 = 11,
};

/* Sorted by number. Columns: name, number on the wire and in logs, traits,
 * accepted flags, and an extra validator (operation_check.c) or NULL. */
#define OPERATION_TABLE(X)                                                     \
    X(GET, 1, KIND_CLIENT | KIND_READ,                                         \
      OPERATION_META | OPERATION_STALE | OPERATION_ABSENCE, NULL)              \
    X(SET, 2, KIND_CLIENT | KIND_VALUE | KIND_ADDS | KIND_PARTS,               \
      TAKES_IF | TAKES_TIMES | OPERATION_PREVIOUS, NULL)                       \
    X(DELETE, 3, KIND_CLIENT,                                                  \
      TAKES_IF | OPERATION_PREVIOUS | OPERATION_ANY_GROUP, check_delete)       \
    /* updates a node's addresses */                                           \
    X(NODE_UPDATE, 4, KIND_META, 0, NULL)                                      \
    X(INCR, 5, KIND_CLIENT | KIND_ARGUMENT | KIND_ADDS,                        \
      TAKES_IF | TAKES_TIMES | OPERATION_EXPIRE_NX, check_incr)                \
    X(INCR_FLOAT, 6, KIND_CLIENT | KIND_ARGUMENT | KIND_ADDS,                  \
      TAKES_IF | TAKES_TIMES | OPERATION_EXPIRE_NX, check_incr_float)          \
    X(APPEND, 7, KIND_CLIENT | KIND_VALUE | KIND_ADDS | KIND_PARTS,            \
      TAKES_IF | TAKES_TIMES | OPERATION_PREVIOUS, NULL)                       \
    X(SET_RANGE, 8,                                                            \
      KIND_CLIENT | KIND_VALUE | KIND_ARGUMENT | KIND_ADDS | KIND_PARTS,       \
      TAKES_IF | TAKES_TIMES | OPERATION_PREVIOUS, check_set_range)            \
    X(EXPIRE, 9, KIND_CLIENT, TAKES_IF | TAKES_EXPIRE | OPERATION_PREVIOUS,    \
      check_expire)                                                            \
    X(TRANSACT, 10,                                                            \
      KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_ADDS | KIND_PARTS,          \
      OPERATION_IF_FENCE | OPERATION_ONCE | OPERATION_ANY_GROUP,               \
      check_transact)                                                          \
    /* from the leader: removes expired keys */                                \
    X(SWEEP, 11, 0, 0, NULL)                                                   \
    /* creates, alters or drops a keyspace: keyspace.h */                      \
    X(KEYSPACE, 12, KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_META, 0,      \
      check_keyspace)                                                          \
    /* deletes a dropped keyspace's data in one group */                       \
    X(PURGE, 13, 0, 0, NULL)                                                   \
    /* SCAN and WATCH have their own messages: scan.h, watch.h */              \
    X(SCAN, 14, KIND_READ, OPERATION_STALE, NULL)                              \
    X(WATCH, 15, KIND_READ, 0, NULL)                                           \
    /* from the leader: for `argument` ms, changes include the previous value, \
     * for watches */                                                          \
    X(REMEMBER, 16, 0, 0, NULL)                                                \
    /* ends client sessions and frees their cached replies */                  \
    X(LEAVE, 17, KIND_CLIENT | KIND_VALUE | KIND_ALONE, 0, check_leave)        \
    X(COPY, 18, KIND_CLIENT | KIND_VALUE | KIND_TARGET | KIND_ADDS,            \
      OPERATION_IF_ABSENT, check_copy)                                         \
    /* counts as adding: it rewrites the value */                              \
    X(RENAME, 19, KIND_CLIENT | KIND_VALUE | KIND_TARGET | KIND_ADDS,          \
      OPERATION_IF_ABSENT, NULL)                                               \
    X(SET_BIT, 20, KIND_CLIENT | KIND_ARGUMENT | KIND_ADDS,                    \
      TAKES_IF | TAKES_TIMES, check_set_bit)                                   \
    /* PART carries a piece of a large command; JOIN runs it: parts.h */       \
    X(PART, 21, KIND_ADDS | KIND_UNORDERED, 0, NULL)                           \
    X(JOIN, 22, KIND_ADDS, 0, NULL)                                            \
    /* one change of the cluster map: map_change.h */                          \
    X(MAP, 23, KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_META, 0,           \
      check_map)                                                               \
    /* from the leader: the group's members follow the map as of epoch         \
     * `argument` */                                                           \
    X(MEMBERS, 24, 0, 0, NULL)                                                 \
    /* returns the controller's plan, or previews a map change; never in a     \
     * log */                                                                  \
    X(PLAN, 25, KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ALONE | KIND_META, \
      0, check_map)                                                            \
    /* from the leader: replicas compare about `argument` bytes of records as  \
     * of this entry, from store key `value` on */                             \
    X(VERIFY, 26, 0, 0, NULL)                                                  \
    /* from the leader, for a slot move: MOVE is a step, IMPORT adds copied    \
     * records, DISCARD deletes keys left behind */                            \
    X(MOVE, 27, 0, 0, NULL)                                                    \
    X(IMPORT, 28, KIND_ADDS, 0, NULL)                                          \
    X(DISCARD, 29, 0, 0, NULL)                                                 \
    /* from the leader: resumes from one replica after the loss of a majority: \
     * node/core/jobs/recover.h */                                             \
    X(RECOVER, 30, 0, 0, NULL)                                                 \
    /* reads a view of a group in pages: backup.h; never in a log */           \
    X(BACKUP, 31, KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ALONE, 0,        \
      check_backup)                                                            \
    /* loads a group's slots from a backup: restore.h. The leader logs it as   \
     * MOVEs and IMPORTs. May be repeated */                                   \
    X(RESTORE, 32,                                                             \
      KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ALONE | KIND_ADDS, 0,        \
      check_restore)                                                           \
    /* changes users and roles: access_change.h. The reply's version is their  \
     * new epoch */                                                            \
    X(ACCESS, 33, KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_META, 0,        \
      check_access)                                                            \
    /* returns the users and roles (access.h); never in a log */               \
    X(ACCESS_READ, 34, KIND_CLIENT | KIND_READ | KIND_ALONE | KIND_META, 0,    \
      NULL)                                                                    \
    /* Redis commands; CALL may write, LOOK only reads: calls.h */             \
    X(CALL, 35,                                                                \
      KIND_CLIENT | KIND_VALUE | KIND_ARGUMENT | KIND_ALONE | KIND_PARTS,      \
      OPERATION_IF_ABSENT | OPERATION_IF_PRESENT | OPERATION_IF_VERSION |      \
          OPERATION_IF_FENCE | OPERATION_ONCE | OPERATION_TTL |                \
          OPERATION_PERSIST | OPERATION_ANY_GROUP,                             \
      call_check)                                                              \
    X(LOOK, 36,                                                                \
      KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ARGUMENT | KIND_ALONE,       \
      OPERATION_STALE | OPERATION_PIECES | OPERATION_IF_VERSION |              \
          OPERATION_META | OPERATION_ANY_GROUP,                                \
      call_check)                                                              \
    /* several Redis commands, executed atomically: exec.h */                  \
    X(EXEC, 37, KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_PARTS,            \
      OPERATION_ANY_GROUP, call_check)                                         \
    /* from the leader: frees the pages of deleted trees */                    \
    X(RECLAIM, 38, 0, 0, NULL)                                                 \
    /* long poll on a leader: await.h; never in a log */                       \
    X(AWAIT, 39, KIND_READ, 0, NULL)                                           \
    /* a script, which the leader runs: eval.h; never in a log */              \
    X(EVAL, 40, KIND_CLIENT | KIND_VALUE | KIND_ARGUMENT | KIND_ALONE,         \
      OPERATION_ANY_GROUP, check_eval)                                         \
    /* transactions across groups: round.h */                                  \
    X(LOCK, 41, KIND_READ | KIND_UNORDERED, 0, check_lock)                     \
    X(PREPARE, 42, 0, 0, NULL)                                                 \
    X(COMMIT, 43, KIND_UNORDERED, 0, commit_check)                             \
    X(RESOLVE, 44, KIND_READ | KIND_UNORDERED, 0, check_resolve)               \
    X(OUTCOME, 45, 0, 0, NULL)                                                 \
    X(DECIDE, 46, 0, 0, NULL)                                                  \
    /* from the leader: evicts keys: node/machine/state/eviction.h */          \
    X(EVICT, 47, 0, 0, NULL)                                                   \
    /* a piece of a script's long reply: round.h; never in a log */            \
    X(DOWNLOAD, 48, KIND_READ | KIND_UNORDERED, 0, NULL)                       \
    /* from the leader: a cut for the archive: history/images.h */             \
    X(CUT, 49, 0, 0, NULL)                                                     \
    /* a request of an archive's agent: archive.h; never in a log */           \
    X(ARCHIVE, 50, KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ALONE, 0,       \
      check_archive)                                                           \
    /* from the meta group's leader: history/cut_log.h */                      \
    X(CUT_LOG, 51, 0, 0, NULL)                                                 \
    /* from the leader: deletes stored changes: history/trim.h */              \
    X(TRIM, 52, 0, 0, NULL)                                                    \
    /* sets whether a data group is read-only: standby/gate.h */               \
    X(GATE, 53, KIND_UNORDERED, 0, NULL)

enum op {
#define X(name, number, traits, flags, rules) OP_##name = (number),
    OPERATION_TABLE(X)
#undef X
    OP_NEXT, /* the next unused number */
    OP_LAST = OP_NEXT - 1,
};

struct operation;
struct operation_kind {
    const char *name;  /* such as "SET" */
    uint32_t flags;    /* accepted flags */
    uint16_t traits;   /* enum operation_trait */
    /* Extra validation for operation_check(), or NULL. */
    enum status (*rules)(const struct operation *o, const char **why);
};

/* Indexed by operation number. Unused entries have no name and no traits. */
extern const struct operation_kind operation_kinds[UINT8_MAX + 1];

static inline const struct operation_kind *operation_kind(enum op op)
{
    return &operation_kinds[(uint8_t)op];
}

/* Returns true if `op` has any of `traits`. */
static inline bool operation_is(enum op op, unsigned traits)
{
    return operation_kind(op)->traits & traits;
}

static inline bool operation_is_write(enum op op)
{
    return !operation_is(op, KIND_READ);
}

/* Returns true if `value` names a second key that `op` writes. */
static inline bool operation_has_target(enum op op)
{
    return operation_is(op, KIND_TARGET);
}

#endif
