/* watch_queue.h - the order in which watches get their parts.
 *
 * Each RANK has its own budget per turn. Within a rank, connections take turns,
 * then their groups, then the watches. So the parts of a transaction across
 * groups reach a client together.
 *
 * A connection with many watches has a WINDOW per rank: while that many bytes
 * have not been taken, its watches wait here, and not in its output, where they
 * would delay all others. Pure. */
#ifndef NODE_CORE_WATCH_WATCH_QUEUE_H
#define NODE_CORE_WATCH_WATCH_QUEUE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

enum {
    WATCH_FEW = 8,
    WATCH_WINDOW_BYTES = 128 * 1024,
    WATCH_BUCKETS = 256, /* by connection; a power of two */
    /* In origin.tag: such connections count as one, because one event loop
     * does the work of them all. */
    WATCH_TAG_GATEWAY = 1 << 30,
};

enum watch_rank {
    RANK_OTHER, /* no change of its keys has matched since it was up to date */
    RANK_FEW,   /* only changes with at most WATCH_FEW watches; has no window */
    RANK_CROWD,
    WATCH_RANKS
};

/* Part of a watch. Zero it, and set the first two fields. */
struct watch_ticket {
    uint32_t group;
    enum watch_rank rank; /* takes effect at the next watch_queue_add() */
    struct watch_flow *flow;
    struct watch_lane *waits_in; /* NULL unless it is queued */
    struct watch_line *charged_to;
    size_t charge;
    TAILQ_ENTRY(watch_ticket) link;
};

struct watch_queue {
    LIST_HEAD(, watch_flow) flows[WATCH_BUCKETS];
    TAILQ_HEAD(, watch_line) ready[WATCH_RANKS];
};

static inline unsigned watch_bucket(uint64_t conn)
{
    return conn * UINT64_C(0x9e3779b97f4a7c15) >> 32 & (WATCH_BUCKETS - 1);
}

void watch_queue_init(struct watch_queue *q);
/* A watch of the connection `conn` begins, or is freed. */
void watch_queue_join(struct watch_queue *q, struct watch_ticket *t,
                      uint64_t conn);
void watch_queue_leave(struct watch_queue *q, struct watch_ticket *t);

/* Queues `t`. If it already waits with its rank, it keeps its place. */
void watch_queue_add(struct watch_queue *q, struct watch_ticket *t);
/* Removes and returns the next of a rank, or NULL if none can be served. */
struct watch_ticket *watch_queue_next(struct watch_queue *q,
                                      enum watch_rank rank);
bool watch_queue_is_ready(const struct watch_queue *q);

bool watch_queue_has_window(const struct watch_ticket *t);
/* Sets the bytes that `t` holds of the window of its rank. */
void watch_queue_charge(struct watch_queue *q, struct watch_ticket *t,
                        size_t bytes);

#endif
