/* snapshot_reads.h - a group's part in the snapshots that clients read
 * (proto/op/snapshot.h).
 *
 * A view keeps the memtables of its time in memory, and views between two
 * flushes share them. So a replica limits both its views and the flush periods
 * that they belong to. One user gets half of the views, and all periods but
 * one. LISTING_USER gets such a share in addition. While views are scarce
 * (read_queue.h), there are two periods.
 *
 * Without room, the least recently used idle view YIELDS to a new one, which is
 * otherwise told to wait. A view yields to its own user after
 * SNAPSHOT_SPARE_MS. If its client has left it to a first page's cursor and has
 * not come back, it yields to anybody after SNAPSHOT_LEFT_MS.
 *
 * A view expires only keys that its group's log has expired unchanged. So if a
 * key is due by the snapshot's time, the second round waits for an entry of
 * that time. A CHECK then finds any renewal among the recent changes. A RELEASE
 * rules one out, because that entry is the first after the view. */
#ifndef NODE_CORE_REQUEST_READ_SNAPSHOT_READS_H
#define NODE_CORE_REQUEST_READ_SNAPSHOT_READS_H

#include "node/core/event.h"

enum {
    SNAPSHOT_VIEWS_MAX = 128,
    SNAPSHOT_PERIODS_MAX = 4,
    SNAPSHOT_LEFT_MS = 2000,
    SNAPSHOT_LIFE_MS = 12 * 3600 * 1000,
};

struct read;
struct replica;
struct routed;
struct shard;

/* Serves or forwards a request for the view on a certain node. Returns false if
 * `q` is for the group's leader. */
bool snapshot_reads_route(struct shard *s, const struct routed *q,
                          struct effects *fx);
/* The route_serve of OP_SCAN. */
bool snapshot_reads_serve(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx);

/* Call when a linearizable scan may read. Returns true, and takes `x`, if it is
 * a step that needs no page. */
bool snapshot_reads_answer(struct shard *s, struct replica *r, struct read *x,
                           struct effects *fx);
/* Adds to the reply with the page of a READ. `first_end_ms` is as in
 * EVENT_SCANNED. */
void snapshot_reads_describe(const struct shard *s, const struct read *x,
                             uint64_t first_end_ms, struct reply *reply);
/* Sets the view and the time of a USE, and gives the view's slots. COMPACTED if
 * it is gone; INVALID if it lacks the key's slot. */
enum status snapshot_reads_use(struct shard *s, struct read *x,
                               const uint8_t **slots);

/* Releases the views that are idle, too old, or of a store that is gone. */
void snapshot_reads_turn(struct shard *s, struct effects *fx);
instant snapshot_reads_wake_at(const struct shard *s);
void snapshot_reads_free(struct shard *s);

#endif
