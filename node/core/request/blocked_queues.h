/* blocked_queues.h - the queues of blocked.c: waits by key and by id.
 *
 * Invariant: a queue, a batch and a consumer group each have at least one wait,
 * and are freed with their last one. */
#ifndef NODE_CORE_REQUEST_BLOCKED_QUEUES_H
#define NODE_CORE_REQUEST_BLOCKED_QUEUES_H

#include <sys/queue.h>

#include "node/core/request/requests.h"
#include "proto/base/hash_table.h"
#include "proto/op/await.h"

/* The waits of one consumer group in a queue. */
struct consumers {
    struct hash_table_item by_name;
    const struct queue *queue;
    unsigned waits, woken;
    unsigned served;   /* in a row; as many may be woken at once */
    uint64_t empty_at; /* the group had nothing to read at this version */
};

/* The waits of one request with several keys. Once it is answered, they wake no
 * more, and stay only until it is renewed, cancelled or late. */
struct wait_batch {
    struct hash_table_item by_id;
    LIST_HEAD(, wait) waits;
    bool answered;
};

struct wait {
    union {
        struct hash_table_item by_id; /* without a batch */
        LIST_ENTRY(wait) in_batch;
    };
    struct wait_batch *batch;
    TAILQ_ENTRY(wait) in_queue;
    LIST_ENTRY(wait) in_all;
    struct queue *queue;
    struct consumers *consumers; /* of GROUP */
    struct origin from;
    struct {
        enum await_kind kind;
        uint8_t type;
        uint32_t takes;
        uint64_t since, after;
    } asked;
    bool woken;
    instant until;
};

/* Of a key; without a key: of those who wait for the group's key events. */
struct queue {
    struct hash_table_item by_key;
    TAILQ_HEAD(waits, wait) waits;
    TAILQ_ENTRY(queue) in_dirty;
    bool dirty;
    uint64_t claimed; /* by those who are woken */
    uint64_t news;    /* later changes give consumer groups nothing */
    unsigned consumer_groups;
    uint32_t group, keyspace;
    uint16_t slot, size;
    uint8_t key[];
};

struct blocked {
    struct hash_table queues, ids, batches, consumers;
    LIST_HEAD(, wait) all;
    TAILQ_HEAD(, queue) dirty;
    unsigned count;     /* of all waits */
    size_t bytes;       /* of the queues' keys */
    size_t batch_bytes; /* of the waits in batches */
    bool reowned;     /* the step at hand has changed a group's slots */
    instant next_look, next_sweep;
    struct buf *told; /* of this turn; replies borrow from them */
    unsigned n_told, cap_told;
    size_t told_bytes;
};

static inline struct slice queue_key(const struct queue *q)
{
    return slice_of(q->key, q->size);
}

/* NULL: nobody waits for the key. */
struct queue *queue_find(const struct shard *s, uint32_t group,
                         uint32_t keyspace, struct slice key);
/* Find or create the queue of a key of `r`. The caller must add a wait. */
struct queue *queue_for(struct shard *s, const struct routed *r,
                        struct slice key);
/* Have the next turn read its key. `q` may be NULL. */
void queue_mark(struct blocked *b, struct queue *q);
void queue_unmark(struct blocked *b, struct queue *q);

struct wait *wait_find(const struct blocked *b, uint64_t id);
/* Add a wait behind all that have waited as long; then call wait_set().
 * `batch` may be NULL. */
struct wait *wait_new(struct blocked *b, struct queue *q, const struct await *a,
                      struct wait_batch *batch);
/* Record what it waits for. */
void wait_set(struct blocked *b, struct wait *w, const struct await *a);
/* Release the elements that it was woken for. */
void wait_unclaim(struct blocked *b, struct wait *w);
/* Free it without a reply. */
void wait_drop(struct blocked *b, struct wait *w);

struct wait_batch *wait_batch_find(const struct blocked *b, uint64_t id);
/* The caller must add a wait. */
struct wait_batch *wait_batch_new(struct blocked *b, uint64_t id);

#endif
