/* idle.h - decides when a replica gives back the space of deleted data.
 *
 * Under load, that work is paced (node/store/rocks/store_reclaim.c). A store
 * that has lost half of its keys or pages does it at once when it becomes
 * quiet. A trickle of writes counts as quiet. A store that has not shrunk is
 * left alone, and so is one in which a few keys merely come and go.
 *
 * Pure. A zeroed struct is ready. */
#ifndef NODE_SHELL_RESOURCES_IDLE_H
#define NODE_SHELL_RESOURCES_IDLE_H

#include "node/store/store.h"

enum {
    IDLE_QUIET_MS = 60000,
    IDLE_QUIET_BYTES = 4 << 20, /* a quiet period has fewer written */
    IDLE_HISTORY_MS = 120000,   /* from the compaction until the trim */
};

enum idle_work {
    IDLE_NOTHING,
    IDLE_COMPACT_DELETED, /* flush, and compact where deletes are pending */
    IDLE_COMPACT_ALL,     /* the same for the whole store */
    IDLE_TRIM_HISTORY,    /* repeated until idle_history_trimmed() */
};

struct idle {
    bool started;
    uint64_t busy_ms, busy_bytes; /* when the quiet period began */
    struct store_usage base;      /* at the last decision to compact */
    uint64_t peak_keys;           /* since then */
    uint64_t trim_ms;             /* 0: no trim is planned */
    uint64_t trim_keys;           /* the trim is off above this many keys */
};

/* Call about once a second, with the usage of the same store. */
enum idle_work idle_look(struct idle *d, const struct store_usage *u,
                         uint64_t now_ms);

static inline void idle_history_trimmed(struct idle *d)
{
    d->trim_ms = 0;
}

#endif
