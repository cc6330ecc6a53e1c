/* snapshot.h - one moment of all groups, for scans and reads of keys.
 *
 * proto/op/snapshot.h has the requests. Attempts start with the cheapest steps,
 * and pause writers only if the keys keep changing. A snapshot renews its views
 * while the client's loop runs. Reads of a lost view end with COMPACTED. */
#ifndef CLIENT_STREAM_SNAPSHOT_H
#define CLIENT_STREAM_SNAPSHOT_H

#include "client/stream/flow.h"
#include "proto/op/scan.h"
#include "proto/op/snapshot.h"

struct snapshot_options {
    const char *keyspace; /* NULL: the client's */
    /* A range there that the user may read. With a `key`, only that key's group
     * takes part. Zeros mean the whole keyspace. */
    struct scan scan;
    /* Cover all keys of all keyspaces, rather than only the range. */
    bool everything;
    /* If the range has fewer entries and bytes, read it instead of pinning
     * views. 0: always pin. */
    uint64_t small_entries, small_bytes;
    /* Of taking it, and of each read. 0: the client's, which does not count the
     * waits for other snapshots to end, or for a group's pause time. */
    unsigned timeout;
    /* If not 0, the snapshot is optional. It fails with COMPACTED unless it is
     * taken within this many ms, and never waits for others to end. Reads of
     * its views take no longer either, and only they renew the views. Of a
     * range with more than `small_entries`, it reads only that many. */
    unsigned patience;
    void (*on_taken)(void *user); /* may be NULL; may release the snapshot */
    void *user;
};

struct snapshot_part {
    struct snapshot *snapshot;
    uint32_t group;
    uint32_t node;    /* that has its view; 0: there is none */
    uint64_t version; /* the group's at the snapshot's moment */
    uint64_t ownership;
    uint64_t asked;   /* the outstanding request, or 0 */
    struct buf bytes; /* the view's slots, or without a view the only page */
};

struct snapshot {
    struct flow flow;
    bool taken;         /* it can be read */
    enum status failed; /* else, unless OK, why it never can be */
    char detail[COAT_ERROR_MAX];
    uint64_t clock_ms; /* the latest time of its groups */
    bool is_waiting;   /* it has waited for other snapshots to end */
    struct snapshot_part *parts;
    unsigned n;
    bool keep; /* leave the views behind, for a cursor */

    /* Private. */
    struct snapshot_options o;
    char keyspace[KEYSPACE_NAME_MAX + 1];
    struct buf scan, tag;
    enum snapshot_step step; /* of the current round */
    bool has_views;          /* this attempt has asked for some */
    bool conflict;           /* this attempt has failed */
    bool is_throttled;       /* because a group had no pause time left */
    unsigned pending, conflicts, delays;
    uint64_t id, keyspace_id, first_end_ms, entries, bytes, wait_ms;
    instant next, deadline;
};

/* Starts taking a snapshot. Later, from the loop, either `taken` or `failed` is
 * set, and on_taken() is called. Copies `o`. OK or CLOSED. */
enum status snapshot_take(struct coat_client *c,
                          const struct snapshot_options *o,
                          struct snapshot **out);
/* Opens the views that snapshot_write() has named. BAD_CURSOR, CLOSED. */
enum status snapshot_resume(struct coat_client *c,
                            const struct snapshot_options *o,
                            struct slice views, struct snapshot **out);
void snapshot_write(const struct snapshot *s, struct buf *out);
/* Call last before snapshot_release(). Tells the nodes that the views are kept
 * only for a cursor that may never be used, so that they yield to others. */
void snapshot_leave(struct snapshot *s);
/* Frees it, and releases its views unless `keep` is set. Its scans and reads
 * must have ended. May follow the client's close. NULL is legal. */
void snapshot_release(struct snapshot *s);

/* Returns the part whose view has `key`, or NULL. */
struct snapshot_part *snapshot_part_of(struct snapshot *s, const char *keyspace,
                                       struct slice key);
/* Sends one OP_SCAN, OP_GET or OP_LOOK to the view of `p`, as flow_submit()
 * does. For whole scans, see scan_new_in(); for long replies of Redis commands,
 * pieces_submit_in(). */
enum status snapshot_submit(struct snapshot_part *p, const char *keyspace,
                            const struct operation *o, coat_on_reply *on_reply,
                            void *user, uint64_t *id);

#endif
