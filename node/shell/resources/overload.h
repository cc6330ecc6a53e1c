/* overload.h - decides whether a loop is overloaded, and by which clients.
 *
 * A second is SLOW if a request in one of the shard's queues has waited for
 * OVERLOAD_WAIT_MS. The oldest request counts, because fair queues serve cheap
 * requests at once, and these would hide the others in a mean. Slow seconds
 * raise a level, and the others lower it twice as fast. Overload begins when it
 * reaches OVERLOAD_LASTS_MS, and ends when it is back at 0.
 *
 * The queues know the work of a connection, but not its user: it may belong to
 * another loop or node. So each loop ranks its own clients, by the time that
 * their slow operations have recently taken. In a fair queue, those are the
 * clients that ask for more than their share.
 *
 * Pure. Initialize to zero. */
#ifndef NODE_SHELL_RESOURCES_OVERLOAD_H
#define NODE_SHELL_RESOURCES_OVERLOAD_H

#include "node/core/vitals.h"
#include "proto/auth/access.h"
#include "proto/base/time.h"

enum {
    OVERLOAD_WAIT_MS = 500,
    OVERLOAD_LASTS_MS = 20000,
    OVERLOAD_SLOW_US = 250000, /* faster operations count for no client */
    OVERLOAD_CLIENTS = 16,
};

/* A user, or all connections without one from the same host. */
struct busy_client {
    uint64_t us; /* a lower bound; 0 if the entry is free */
    bool is_user;
    uint8_t size;
    char name[ACCESS_NAME_MAX];
};

struct overload {
    /* The queues that made the last slow second slow; zeros for the others. */
    struct queue_waits waits[WAIT_CAUSES];
    struct busy_client clients[OVERLOAD_CLIENTS];
    uint64_t total_us; /* of all clients, also of those without an entry */
};

struct overload_meter {
    instant sampled;
    uint64_t level_ms;
    bool active;
    struct overload recent;
};

static inline bool overload_is_due(const struct overload_meter *m, instant now)
{
    return instant_since(now, m->sampled).ms >= 1000;
}

/* Call whenever overload_is_due(), with the state of the shard's queues. */
void overload_sample(struct overload_meter *m,
                     const struct queue_waits waits[WAIT_CAUSES], instant now);
/* Counts an operation that took at least OVERLOAD_SLOW_US. If `user` is empty,
 * it counts for the host of `address`, which is "HOST:PORT". */
void overload_count(struct overload_meter *m, struct slice user,
                    const char *address, uint32_t us);
/* Adds a loop's clients to `sum`, and its queues if it is overloaded. Sorts the
 * clients, the busiest first. */
void overload_add(const struct overload_meter *m, struct overload *sum);

#endif
