/* snapshot.h - reads of all groups at one moment (feature level 10).
 *
 * An operation with OPERATION_SNAPSHOT carries a struct snapshot_ref. A client
 * takes a snapshot in two rounds of OP_SCAN requests to the groups' leaders.
 * Their value (scan.h) gives the range, and so the rights that they need.
 *
 *   first round     second round
 *   READ or PIN     CHECK         stops no writer; fails if the range changes
 *   HOLD or PIN     RELEASE       the barrier of backups; for all keyspaces
 *
 * The second round starts after the first has ended. If every group confirms,
 * and each slot has one owner, all states were current between the rounds.
 *
 * The second round carries the latest time of the first. Each group's view
 * expires keys by that time, or by its own if that is SNAPSHOT_SKEW_MS behind.
 *
 * A view stays on the node that pinned it, whichever node leads later. Only the
 * same user can name it. Requests for a view that is gone end with COMPACTED.
 *
 * NOT_MET means that the attempt has failed. Its `expire_at` is the time to
 * wait, in ms. Successful replies to READ, PIN, HOLD and CHECK have:
 *
 *   argument   group << 32 | keyspace ID
 *   version    the group's version in that state
 *   clock      PIN, HOLD: the leader's time
 *   expire_at  READ: the page's earliest deadline; others: a page's ownership
 *   value      READ: the page; PIN, HOLD: u32 node | bitmap of the slots
 *
 * Pure. */
#ifndef PROTO_OP_SNAPSHOT_H
#define PROTO_OP_SNAPSHOT_H

#include "proto/op/operation.h"

enum {
    SNAPSHOT_REF_BYTES = 44,
    SNAPSHOT_IDLE_MS = 60000, /* an unused view is released after this long */
    SNAPSHOT_SPARE_MS = 15000, /* or after this, if its user needs another */
    SNAPSHOT_ROOM_WAIT_MS = 100, /* the wait that means "too many views" */
    SNAPSHOT_SKEW_MS = 200, /* a group waits this long for another's time */
};

#define SNAPSHOT_LOST                                                          \
    "the snapshot is gone: it has ended, was idle for a minute, or its "       \
    "replica restarted or moved; start again without the cursor"

enum snapshot_step {
    SNAPSHOT_USE = 1, /* a SCAN, GET or LOOK reads the view */
    SNAPSHOT_KEEP,    /* renew the view; clock 0: it is left to a cursor */
    /* Release the view, and end its HOLD. With version 0, transactions across
     * groups stay paused for the next attempt. */
    SNAPSHOT_DROP,
    SNAPSHOT_READ,    /* read a page, and keep no view */
    SNAPSHOT_PIN,     /* keep a view */
    SNAPSHOT_HOLD,    /* pause the group's writes, and keep a view */
    SNAPSHOT_CHECK,   /* confirm that the range is unchanged since `version` */
    SNAPSHOT_RELEASE, /* end the HOLD; confirm that the group is at `version` */
};

/* Little-endian, in this order. */
struct snapshot_ref {
    uint32_t step;    /* enum snapshot_step; 0 in other reads */
    uint32_t group;   /* 0: that of the scan's key */
    uint32_t node;    /* that has the view; 0: the leader */
    uint64_t id;      /* random; the same in all groups */
    uint64_t user;    /* set by the frontend */
    uint64_t version; /* from the first round */
    uint64_t clock;   /* the latest of the first round */
};

/* Makes `o` carry `ref`. It then borrows `room`. */
void snapshot_attach(struct operation *o, const struct snapshot_ref *ref,
                     uint8_t room[SNAPSHOT_REF_BYTES]);
/* Returns zeros if `o` has no reference, or a malformed one. */
struct snapshot_ref snapshot_of(const struct operation *o);
/* Validates the reference, and the value of an OP_SCAN. */
bool snapshot_is_valid(const struct operation *o);

#endif
