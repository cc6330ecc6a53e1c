/* blocked_queues.h - the queues of blocked.c: waits by key and by id.
 *
 * Invariant: a queue, a batch and a consumer group each have at least one wait,
 * and are freed with their last one. */
#ifndef NODE_CORE_REQUEST_BLOCKED_QUEUES_H
#define NODE_CORE_REQUEST_BLOCKED_QUEUES_H

#include <sys/queue.h>

#include "node/core/request/requests.h"
#include "proto/base/blob.h"
#include "proto/base/hash_table.h"
#include "proto/op/await.h"

/* The waits of one consumer group in a queue. */
struct consumers {
    struct hash_table_item by_name;
    const struct queue *queue;
    unsigned waits, woken;
    unsigned served;   /* waits served in a row; limits `woken` */
    uint64_t empty_at; /* the group had nothing to read at this version */
};

/* The waits of one request with several keys. Once it is answered they no
 * longer wake, and stay only until it is renewed, cancelled or timed out. */
struct wait_batch {
    struct hash_table_item by_id;
    LIST_HEAD(, wait) waits;
    bool answered;
};

struct wait {
    union {
        struct hash_table_item by_id; /* if `batch` is NULL */
        LIST_ENTRY(wait) in_batch;
    };
    struct wait_batch *batch;
    TAILQ_ENTRY(wait) in_queue;
    LIST_ENTRY(wait) in_all;
    struct queue *queue;
    struct consumers *consumers; /* only for AWAIT_GROUP */
    struct origin from;
    struct {
        enum await_kind kind;
        uint8_t type;
        uint32_t takes;
        uint64_t since, after;
    } asked;
    struct blob *filter; /* only for AWAIT_FILTERED, as are these two: */
    bool quiet;          /* there are changes, but none matches */
    bool overdue;        /* an empty reply is due */
    bool woken;
    bool vacant; /* only the place of a lock's waiter is left; it is `woken` */
    instant until;
};

/* The waits on one key. An empty key stands for the group's key events. */
struct queue {
    struct hash_table_item by_key;
    TAILQ_HEAD(waits, wait) waits;
    TAILQ_ENTRY(queue) in_dirty;
    bool dirty;
    uint64_t claimed; /* elements claimed by woken waits */
    uint64_t news;    /* last version relevant to consumer groups */
    unsigned consumer_groups;
    unsigned lock_waits;
    uint32_t group, keyspace;
    uint16_t slot, size;
    uint8_t key[];
};

struct blocked {
    struct hash_table queues, ids, batches, consumers;
    LIST_HEAD(, wait) all;
    TAILQ_HEAD(, queue) dirty;
    unsigned count;     /* number of waits */
    unsigned wakes;     /* waits woken since the last turn */
    size_t bytes;       /* total size of the queues' keys */
    size_t batch_bytes; /* total size of the waits in batches */
    bool needs_review;  /* the current apply step may have ended waits */
    instant next_check, next_sweep;
    struct { /* the batch with a release that waits for the next holder's SET */
        uint32_t group; /* 0: none */
        uint64_t batch;
        instant until;
    } handover;
    struct buf *replies; /* reply buffers of this loop iteration */
    unsigned n_replies, cap_replies;
    size_t reply_bytes;
};

static inline struct slice queue_key(const struct queue *q)
{
    return slice_of(q->key, q->size);
}

/* Returns the key's queue, or NULL if it has no waits. */
struct queue *queue_find(const struct shard *s, uint32_t group,
                         uint32_t keyspace, struct slice key);
/* Find or create the queue of a key of `r`. The caller must add a wait. */
struct queue *queue_for(struct shard *s, const struct routed *r,
                        struct slice key);
/* Schedules a check of the queue's key. `q` may be NULL. */
void queue_mark(struct blocked *b, struct queue *q);
void queue_unmark(struct blocked *b, struct queue *q);

struct wait *wait_find(const struct blocked *b, uint64_t id);
/* Inserts a wait in `since` order. The caller must then call wait_set().
 * `batch` may be NULL. */
struct wait *wait_new(struct blocked *b, struct queue *q, const struct await *a,
                      struct wait_batch *batch);
/* Sets the condition that `w` waits for. */
void wait_set(struct blocked *b, struct wait *w, const struct await *a);
/* Releases the elements that `w` claimed when it was woken. */
void wait_unclaim(struct blocked *b, struct wait *w);
/* Leaves only the place of `w`, a named waiter for a lock that has its reply.
 * If a later waiter has that name, it moves up instead, and `w` is freed. */
void wait_vacate(struct blocked *b, struct wait *w);
/* Moves `w` to a vacant place with its name, if there is one ahead of it. */
void wait_inherit(struct blocked *b, struct wait *w);
/* Frees `w` without a reply. */
void wait_drop(struct blocked *b, struct wait *w);

struct wait_batch *wait_batch_find(const struct blocked *b, uint64_t id);
/* Creates an empty batch. The caller must add a wait. */
struct wait_batch *wait_batch_new(struct blocked *b, uint64_t id);

#endif
