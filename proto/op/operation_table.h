/* operation_table.h - THE table of operations: what both ends have to know of
 * each. What they do is described in operation.h; how the machine runs them is
 * the second half of their rows, in node/machine/operations.c.
 *
 * A new operation is a row here, whose number was never used, and a row there.
 * Checks, routing, fuzzing and tests read them. */
#ifndef PROTO_OP_OPERATION_TABLE_H
#define PROTO_OP_OPERATION_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/status.h"

enum operation_flag {
    OPERATION_IF_ABSENT = 1u << 0,
    OPERATION_IF_PRESENT = 1u << 1,
    OPERATION_IF_VERSION = 1u << 2,  /* 0: absent */
    OPERATION_IF_VALUE = 1u << 3,    /* present and equal */
    OPERATION_IF_FENCE = 1u << 4,
    OPERATION_PREVIOUS = 1u << 5,    /* the reply's value: what was before */
    OPERATION_KEEP_TTL = 1u << 6,
    OPERATION_TTL = 1u << 7,         /* `expire`: ms from the group clock */
    OPERATION_DEADLINE = 1u << 8,    /* `expire`: ms since 1970 */
    OPERATION_PERSIST = 1u << 9,     /* EXPIRE: no deadline any more */
    OPERATION_EXPIRE_NX = 1u << 10,  /* EXPIRE (and the deadline of INCR and
                                        INCR_FLOAT) only if it has none, */
    OPERATION_EXPIRE_XX = 1u << 11,  /* ... has one, */
    OPERATION_EXPIRE_GT = 1u << 12,  /* ... a later one (none is latest), */
    OPERATION_EXPIRE_LT = 1u << 13,  /* ... an earlier one */
    OPERATION_META = 1u << 14,       /* GET: without the value */
    OPERATION_STALE = 1u << 15,      /* GET, SCAN, LOOK: any replica's state*/
    OPERATION_PIECES = 1u << 16,     /* LOOK: pieces.h */
    OPERATION_ANY_GROUP = 1u << 17,  /* the coordinator runs it: round.h */
    OPERATION_ABSENCE = 1u << 18,    /* GET: absence.h */
};
enum { OPERATION_FLAGS_ALL = (1u << 19) - 1 };

/* Sets of them that operations take. */
enum {
    TAKES_IF = OPERATION_IF_ABSENT | OPERATION_IF_PRESENT |
               OPERATION_IF_VERSION | OPERATION_IF_VALUE | OPERATION_IF_FENCE,
    TAKES_TIMES = OPERATION_KEEP_TTL | OPERATION_TTL | OPERATION_DEADLINE,
    TAKES_EXPIRE = OPERATION_TTL | OPERATION_DEADLINE | OPERATION_PERSIST |
                   OPERATION_EXPIRE_NX | OPERATION_EXPIRE_XX |
                   OPERATION_EXPIRE_GT | OPERATION_EXPIRE_LT,
};

/* What an operation is. */
enum operation_trait {
    KIND_CLIENT = 1 << 0,   /* a client may ask for it in an OperateRequest */
    KIND_READ = 1 << 1,     /* it changes nothing. All else are commands */
    KIND_VALUE = 1 << 2,    /* `value` means something, */
    KIND_ARGUMENT = 1 << 3, /* `argument` does */
    KIND_TARGET = 1 << 4,   /* `value` is a second key, which it writes */
    KIND_ALONE = 1 << 5,    /* not inside of a transaction */
    KIND_ADDS = 1 << 6,     /* may add data: refused while the disk is nearly
                               full; deletes and deadlines go on */
    KIND_PARTS = 1 << 7,    /* a large one goes in parts (PART, JOIN) */
    KIND_META = 1 << 8,     /* about the cluster: the meta group's, whatever its
                               key is */
    KIND_UNORDERED = 1 << 9, /* a node's own, and may be repeated: it has no
                                order with other requests */
};

/* Who knows it. */
enum operation_since {
    SINCE_1 = 0,       /* every program */
    SINCE_1_LATER = 1, /* not those of the first release: used when no peer is
                          one */
    SINCE_2 = 2,       /* from here on: used from that feature level on
                          (limits.h) */
    SINCE_3 = 3,
    SINCE_4 = 4,
    SINCE_5 = 5,
    SINCE_6 = 6,
    SINCE_7 = 7,
};

/* In the order of their numbers: name, number on the wire and in logs, since,
 * traits, flags that it takes, its own rules (of operation_check.c, or NULL) */
#define OPERATION_TABLE(X)                                                     \
    X(GET, 1, SINCE_1, KIND_CLIENT | KIND_READ,                                \
      OPERATION_META | OPERATION_STALE | OPERATION_ABSENCE, NULL)              \
    X(SET, 2, SINCE_1, KIND_CLIENT | KIND_VALUE | KIND_ADDS | KIND_PARTS,      \
      TAKES_IF | TAKES_TIMES | OPERATION_PREVIOUS, NULL)                       \
    X(DELETE, 3, SINCE_1, KIND_CLIENT,                                         \
      TAKES_IF | OPERATION_PREVIOUS | OPERATION_ANY_GROUP, check_delete)       \
    /* a node's addresses */                                                   \
    X(NODE_UPDATE, 4, SINCE_1, KIND_META, 0, NULL)                             \
    X(INCR, 5, SINCE_1, KIND_CLIENT | KIND_ARGUMENT | KIND_ADDS,               \
      TAKES_IF | TAKES_TIMES | OPERATION_EXPIRE_NX, check_incr)                \
    X(INCR_FLOAT, 6, SINCE_1, KIND_CLIENT | KIND_ARGUMENT | KIND_ADDS,         \
      TAKES_IF | TAKES_TIMES | OPERATION_EXPIRE_NX, check_incr_float)          \
    X(APPEND, 7, SINCE_1, KIND_CLIENT | KIND_VALUE | KIND_ADDS | KIND_PARTS,   \
      TAKES_IF | TAKES_TIMES | OPERATION_PREVIOUS, NULL)                       \
    X(SET_RANGE, 8, SINCE_1,                                                   \
      KIND_CLIENT | KIND_VALUE | KIND_ARGUMENT | KIND_ADDS | KIND_PARTS,       \
      TAKES_IF | TAKES_TIMES | OPERATION_PREVIOUS, check_set_range)            \
    X(EXPIRE, 9, SINCE_1, KIND_CLIENT,                                         \
      TAKES_IF | TAKES_EXPIRE | OPERATION_PREVIOUS, check_expire)              \
    X(TRANSACT, 10, SINCE_1,                                                   \
      KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_ADDS | KIND_PARTS,          \
      OPERATION_IF_FENCE | OPERATION_ANY_GROUP, check_transact)                \
    /* the leader's: keys that are due are removed */                          \
    X(SWEEP, 11, SINCE_1, 0, 0, NULL)                                          \
    /* create, change or drop one: keyspace.h */                               \
    X(KEYSPACE, 12, SINCE_1,                                                   \
      KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_META, 0, check_keyspace)    \
    /* a dropped keyspace's data in one group */                               \
    X(PURGE, 13, SINCE_1, 0, 0, NULL)                                          \
    /* these two have requests of their own: scan.h, watch.h */                \
    X(SCAN, 14, SINCE_1, KIND_READ, OPERATION_STALE, NULL)                     \
    X(WATCH, 15, SINCE_1, KIND_READ, 0, NULL)                                  \
    /* the leader's: for `argument` ms changes are listed with what was        \
       before, for watches */                                                  \
    X(REMEMBER, 16, SINCE_1, 0, 0, NULL)                                       \
    /* senders have ended, their results are not needed: see exactly once */   \
    X(LEAVE, 17, SINCE_1,                                                      \
      KIND_CLIENT | KIND_VALUE | KIND_ALONE, 0, check_leave)                   \
    X(COPY, 18, SINCE_1_LATER,                                                 \
      KIND_CLIENT | KIND_VALUE | KIND_TARGET | KIND_ADDS, OPERATION_IF_ABSENT, \
      check_copy)                                                              \
    X(RENAME, 19, SINCE_1_LATER, /* writes the whole value once more */        \
      KIND_CLIENT | KIND_VALUE | KIND_TARGET | KIND_ADDS, OPERATION_IF_ABSENT, \
      NULL)                                                                    \
    X(SET_BIT, 20, SINCE_1_LATER, KIND_CLIENT | KIND_ARGUMENT | KIND_ADDS,     \
      TAKES_IF | TAKES_TIMES, check_set_bit)                                   \
    /* some bytes of a large command; all have come, do it: parts.h */         \
    X(PART, 21, SINCE_1_LATER, KIND_ADDS | KIND_UNORDERED, 0, NULL)            \
    X(JOIN, 22, SINCE_1_LATER, KIND_ADDS, 0, NULL)                             \
    /* one change of the cluster map: map_change.h */                          \
    X(MAP, 23, SINCE_2, KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_META, 0,  \
      check_map)                                                               \
    /* the leader's: the group's members follow the map as of epoch            \
       `argument` */                                                           \
    X(MEMBERS, 24, SINCE_2, 0, 0, NULL)                                        \
    /* asks the leader of the meta group what changes next, or what a change   \
       of the map would lead to; never in a log */                             \
    X(PLAN, 25, SINCE_2,                                                       \
      KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ALONE | KIND_META, 0,        \
      check_map)                                                               \
    /* the leader's: replicas compare their records behind this entry, from    \
       the store key `value` on, about `argument` bytes */                     \
    X(VERIFY, 26, SINCE_2, 0, 0, NULL)                                         \
    /* the leader's: a step of a move of slots to another group; records that  \
       are copied for it; keys that it left behind */                          \
    X(MOVE, 27, SINCE_3, 0, 0, NULL)                                           \
    X(IMPORT, 28, SINCE_3, KIND_ADDS, 0, NULL)                                 \
    X(DISCARD, 29, SINCE_3, 0, 0, NULL)                                        \
    /* the leader's: the group has lost its majority, and goes on with what    \
       one replica had: node/core/jobs/recover.h */                            \
    X(RECOVER, 30, SINCE_3, 0, 0, NULL)                                        \
    /* a group's records as of a moment, page by page: backup.h; never in a    \
       log */                                                                  \
    X(BACKUP, 31, SINCE_3,                                                     \
      KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ALONE, 0, check_backup)      \
    /* a group gets its slots from a backup: restore.h; its leader makes MOVEs \
       and IMPORTs of it. May be repeated */                                   \
    X(RESTORE, 32, SINCE_3,                                                    \
      KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ALONE | KIND_ADDS, 0,        \
      check_restore)                                                           \
    /* one change of users and roles: access_change.h. The reply's version is  \
       the epoch of their document then */                                     \
    X(ACCESS, 33, SINCE_4, KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_META,  \
      0, check_access)                                                         \
    /* that document (access.h), as the reply's value; never in a log */       \
    X(ACCESS_READ, 34, SINCE_4,                                                \
      KIND_CLIENT | KIND_READ | KIND_ALONE | KIND_META, 0, NULL)               \
    /* one of Redis' commands that may write; one that reads: calls.h */       \
    X(CALL, 35, SINCE_5,                                                       \
      KIND_CLIENT | KIND_VALUE | KIND_ARGUMENT | KIND_ALONE | KIND_PARTS,      \
      OPERATION_ANY_GROUP, call_check)                                         \
    X(LOOK, 36, SINCE_5,                                                       \
      KIND_CLIENT | KIND_READ | KIND_VALUE | KIND_ARGUMENT | KIND_ALONE,       \
      OPERATION_STALE | OPERATION_PIECES | OPERATION_IF_VERSION |              \
          OPERATION_ANY_GROUP,                                                 \
      call_check)                                                              \
    /* several of them at one moment: exec.h */                                \
    X(EXEC, 37, SINCE_5, KIND_CLIENT | KIND_VALUE | KIND_ALONE | KIND_PARTS,   \
      OPERATION_ANY_GROUP, call_check)                                         \
    /* the leader's: pages of dead trees are removed */                        \
    X(RECLAIM, 38, SINCE_5, 0, 0, NULL)                                        \
    /* asks a leader to say when there is something: await.h; in no log */     \
    X(AWAIT, 39, SINCE_5, KIND_READ, 0, NULL)                                  \
    /* a script, which the leader runs: eval.h; never in a log */              \
    X(EVAL, 40, SINCE_5,                                                       \
      KIND_CLIENT | KIND_VALUE | KIND_ARGUMENT | KIND_ALONE,                   \
      OPERATION_ANY_GROUP, check_eval)                                         \
    /* transactions across groups: round.h */                                  \
    X(LOCK, 41, SINCE_6, KIND_READ | KIND_UNORDERED, 0, check_lock)            \
    X(PREPARE, 42, SINCE_6, 0, 0, NULL)                                        \
    X(COMMIT, 43, SINCE_6, KIND_UNORDERED, 0, commit_check)                    \
    X(RESOLVE, 44, SINCE_6, KIND_READ | KIND_UNORDERED, 0, check_resolve)      \
    X(OUTCOME, 45, SINCE_6, 0, 0, NULL)                                        \
    X(DECIDE, 46, SINCE_6, 0, 0, NULL)                                         \
    /* the leader's: keys are evicted: node/machine/state/eviction.h */        \
    X(EVICT, 47, SINCE_6, 0, 0, NULL)                                          \
    /* a piece of a script's long reply: round.h; never in a log */            \
    X(DOWNLOAD, 48, SINCE_7, KIND_READ | KIND_UNORDERED, 0, NULL)

enum op {
#define X(name, number, since, traits, flags, rules) OP_##name = number,
    OPERATION_TABLE(X)
#undef X
    OP_NEXT, /* a new one's number */
    OP_LAST = OP_NEXT - 1,
};

struct operation;
struct operation_kind {
    const char *name;  /* "SET" */
    uint32_t flags;    /* that it takes */
    uint16_t traits;   /* enum operation_trait */
    uint8_t since;     /* enum operation_since */
    /* What it asks for beyond that; as operation_check(). NULL: nothing. */
    enum status (*rules)(const struct operation *o, const char **why);
};

/* By number; one without an operation has no name and no traits. */
extern const struct operation_kind operation_kinds[UINT8_MAX + 1];

static inline const struct operation_kind *operation_kind(enum op op)
{
    return &operation_kinds[(uint8_t)op];
}

/* Has it one of these traits? */
static inline bool operation_is(enum op op, unsigned traits)
{
    return operation_kind(op)->traits & traits;
}

/* Does it change anything: a command? */
static inline bool operation_is_write(enum op op)
{
    return !operation_is(op, KIND_READ);
}

/* Does `value` name a second key, which it writes? */
static inline bool operation_has_target(enum op op)
{
    return operation_is(op, KIND_TARGET);
}

#endif
