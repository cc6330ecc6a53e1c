/* budget.h - the bounds of a node's buffers and queues, by its memory limit.
 *
 * Each budget has a default, and a floor with which the largest value still
 * works. budgets_fit() places all of them between the two, by the same
 * fraction. They belong to the process, as the limit does: set once before any
 * thread starts, and constant from then on.
 *
 * Budgets differ between nodes, so applying an entry must never depend on one.
 * node/machine cannot include this header. */
#ifndef NODE_CORE_BUDGET_H
#define NODE_CORE_BUDGET_H

#include <stddef.h>
#include <stdint.h>

/* Name, scope, floor in MiB, default in MiB. A LOOP budget exists once per
 * event loop. Per-group and per-peer budgets are sized as LOOP budgets too. */
#define BUDGET_LIST(X)                                                         \
    X(PENDING_WRITES, LOOP, 20, 64)  /* per queue of unlogged writes */        \
    X(READS, LOOP, 4, 32)            /* key bytes; also limits read count */   \
    X(LARGE_READS, LOOP, 8, 128)     /* large values being read from disk */   \
    X(PARTS, LOOP, 20, 256)          /* large writes; only if memory is low */ \
    X(FORWARDS, LOOP, 4, 32)         /* forwarded requests: bytes, count */    \
    X(BLOCKED, LOOP, 2, 32)          /* keys of blocked commands */            \
    X(ENTRY_CACHE, LOOP, 4, 64)      /* unapplied entries get 4x this */       \
    X(ENTRIES_IN_FLIGHT, LOOP, 2, 16) /* per group */                          \
    X(UNFLUSHED_LOG, LOOP, 32, 128)  /* a restart loads it into memory */      \
    X(WATCH_HISTORY, LOOP, 8, 128)                                             \
    X(WATCH_OUTPUT, LOOP, 8, 256)                                              \
    X(PEER_OUTPUT, LOOP, 2, 16)      /* per peer node */                       \
    X(PEER_INPUT, NODE, 96, 256)     /* partial frames, one per connection */  \
    X(MAILBOX, LOOP, 24, 64)                                                   \
    X(CLIENT_INPUT, LOOP, 36, 512)                                             \
    X(CLIENT_OUTPUT, LOOP, 24, 256)                                            \
    X(REDIS_COMMANDS, LOOP, 8, 256)  /* in progress, about 1 KiB each */       \
    X(REDIS_ARGUMENTS, LOOP, 17, 256)                                          \
    X(REDIS_GATHERED, LOOP, 20, 256) /* replies to multi-key commands */       \
    X(REDIS_MULTI, LOOP, 20, 256)                                              \
    X(REDIS_CURSORS, LOOP, 2, 16)                                              \
    X(REDIS_MONITOR, LOOP, 2, 16)                                              \
    X(REDIS_TRACKING, LOOP, 4, 256)                                            \
    X(SUBSCRIPTIONS, LOOP, 4, 128)                                             \
    X(PUBLISHED, LOOP, 10, 128)      /* other nodes' messages get 2x this */   \
    X(READ_CALL, NODE, 36, 256)      /* records that one command reads */      \
    X(SCRIPTS, NODE, 88, 896)        /* see memory_for_scripts() */            \
    X(SCRIPT_SOURCES, NODE, 4, 32)

enum budget {
#define X(name, scope, least, most) BUDGET_##name,
    BUDGET_LIST(X)
#undef X
    BUDGETS
};

/* Returns the budget in bytes. */
size_t budget(enum budget which);

/* Distribute `spare` bytes above the floors, for a node with `loops` event
 * loops. UINT64_MAX gives the defaults, which also apply before any call. */
void budgets_fit(uint64_t spare, unsigned loops);

/* Returns true if the budgets are below their defaults. */
bool budgets_are_reduced(void);

#endif
