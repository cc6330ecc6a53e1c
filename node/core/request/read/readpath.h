/* readpath.h - takes a read from the frontend through a ReadIndex round to the
 * store.
 *
 * reads.h defines a read's states, and rounds.h the exchange with other
 * voters. */
#ifndef NODE_CORE_REQUEST_READ_READPATH_H
#define NODE_CORE_REQUEST_READ_READPATH_H

#include "node/core/event.h"

enum {
    /* The limit on pages in flight for backups and the archive. The pages of
     * scans wait instead (read_queue.h). */
    SCANS_MAX = 64,
    HEDGE_AFTER_MS = 2,
};

struct peer;
struct read;
struct replica;
struct shard;

/* Queues a copy of a read, scan or watch request, which also waits for write
 * batch `after` (from proposed_writes_last(), or 0). A stale read runs
 * immediately instead. Replies BUSY and returns false if too many reads are
 * waiting. For `confirmed`, see forward_term.h. */
bool readpath_submit(struct shard *s, struct replica *r,
                     const struct request *q, uint32_t keyspace, uint16_t slot,
                     uint64_t after, bool confirmed, struct effects *fx);
/* Copies `q` into a read that the caller queues itself (txn/participant.h).
 * Returns NULL after replying BUSY. */
struct read *readpath_new(struct shard *s, const struct replica *r,
                          const struct request *q, uint32_t keyspace,
                          struct effects *fx);
/* Executes a confirmed or stale read, and takes ownership of `x`. The read
 * waits if its slot is locked, and follows it or is refused if that moves. */
void readpath_read(struct shard *s, struct replica *r, struct read *x,
                   struct effects *fx);
/* Continues a read that has waited in read_queue.h, and takes ownership of `x`.
 * Returns false if it was refused. */
bool readpath_resume(struct shard *s, struct read *x, struct effects *fx);
/* Returns true if half of the places for reads, or for forwarded requests, are
 * taken. Requests get BUSY once all are. */
bool readpath_is_crowded(const struct shard *s);
/* Returns true if the link of a forwarded request can take no reply. */
bool readpath_has_lost_link(struct shard *s, struct origin from);
/* Executes a read without checking its slot. */
void readpath_ask_store(const struct replica *r, struct read *x,
                        struct effects *fx);

/* Replies OK to `q`, without reading, once a ReadIndex round has confirmed that
 * `r` still led after `q` arrived. Replies BUSY if too many reads wait. If
 * already `confirmed`, it waits only for the read index. A lease may replace
 * the round if the operation of `q` is OP_LOOK. Returns the queued read, which
 * is valid until the reply, or NULL after BUSY. */
struct read *readpath_confirm(struct shard *s, struct replica *r,
                              const struct request *q, bool confirmed,
                              struct effects *fx);
/* Starts a ReadIndex round for the waiting reads, unless one is running. A
 * lease or forwarded terms (forward_term.h) may make the round unnecessary. */
void readpath_start(struct shard *s, struct replica *r, struct effects *fx);
/* Asks more voters in ReadIndex rounds that are slow. This runs every
 * HEDGE_AFTER_MS under load, so it visits only groups with a running round. */
void readpath_hedge(struct shard *s);
/* Executes the reads that a confirmation or applied entry has made ready. */
void readpath_run(struct shard *s, struct replica *r, struct effects *fx);

void readpath_on_read(struct shard *s, const struct event *e,
                      struct effects *fx);
void readpath_on_scanned(struct shard *s, const struct event *e,
                         struct effects *fx);

/* These handle a peer's ReadIndex request and its acknowledgment. They return
 * false if the message is malformed. */
bool readpath_answer_round(struct shard *s, struct peer *p, struct slice body);
bool readpath_on_ack(struct shard *s, struct peer *p, struct slice body,
                     struct effects *fx);

#endif
