/* flusher.h - a participant's leader executes the flush of a transaction
 * (proto/op/flushdb.h).
 *
 * The coordinator sends the flush's chunk until the participant asks for the
 * next. Each time, the leader reads one page of keys and logs one entry: a
 * range deletion if more keys are left and the state allows it, or else that
 * page's DELs. The transaction holds its locks throughout, so a flush never
 * waits for a watch. Watches read the keys of a range deletion afterward
 * (watch/flush_views.h).
 *
 * Nothing here is durable. A new leader starts at the first key. */
#ifndef NODE_CORE_TXN_FLUSHER_H
#define NODE_CORE_TXN_FLUSHER_H

struct effects;
struct event;
struct replica;
struct routed;
struct shard;

/* Zero-initialized is empty. */
struct flusher {
    struct flush *first;
};

void flusher_release(struct flusher *f);
/* Part of txn_check() (states.h). */
void flusher_check(const struct shard *s);

/* Handles the COMMIT `q` and returns true if it carries a flush. */
bool flusher_commit(struct shard *s, struct replica *r, const struct routed *q,
                    struct effects *fx);

/* Handles an EVENT_SCANNED and returns true if it belongs to a flush. */
bool flusher_on_scanned(struct shard *s, const struct event *e,
                        struct effects *fx);

#endif
