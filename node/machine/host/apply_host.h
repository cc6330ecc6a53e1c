/* apply_host.h - the host (calls/call.h) on which calls run when an entry is
 * applied; for machine_call.c.
 *
 * The overlay (overlay.h) holds the records. This module handles every other
 * effect of a write: the index of deadlines, the creation, renaming and
 * deletion of trees, the growth of a keyspace, and changes for watches. All of
 * it can be rolled back.
 *
 * LIMITS count what a call touches, whether or not it had to be fetched, so all
 * replicas reject the same calls. One unit of WORK is a page, 4 KiB of a large
 * value, or 256 accesses to any keys or pages. An LCS counts as 1,024 units.
 * Scanned text counts too, and also has a limit of its own (call_scans()).
 * A COMMIT has no limits here: its coordinator has bounded its work. */
#ifndef NODE_MACHINE_HOST_APPLY_HOST_H
#define NODE_MACHINE_HOST_APPLY_HOST_H

#include "node/machine/calls/call.h"
#include "node/machine/collection/removal.h"
#include "node/machine/host/overlay.h"
#include "node/machine/machine_state.h"

enum {
    APPLY_HOST_WORK_MAX = 131072,       /* per command; more is TOO_LARGE */
    /* Bytes of records, old values and new values per command. */
    APPLY_HOST_BYTES_MAX = 128 << 20,
    /* Once an entry has used this much, its remaining calls get BUSY. */
    APPLY_HOST_ENTRY_WORK = 65536,
    APPLY_HOST_ENTRY_BYTES = 64 << 20,
    /* Bytes of old values that one entry reports to watches. */
    APPLY_HOST_PREVIOUS_BYTES = 32 << 20,
};

/* Running totals of a command. */
struct apply_host_sum {
    uint64_t work, bytes, lookups;
    uint64_t scanned;    /* for call_scans() */
    uint64_t freed;      /* pages freed by large removals; not in `work` */
    uint64_t previous;   /* bytes of old values listed by the entry */
    int64_t keys, weight; /* growth of the keyspace */
    bool wrote;
    /* `drains`: a command such as XACK has consumed from a stream, which is
     * allowed over quota (call_drains()). `fills`: any other kind of write
     * ran. */
    bool drains, fills;
};

struct apply_host {
    struct overlay *overlay;
    struct doing *doing;
    struct slice route;      /* the command's own key */
    /* If set, its flags give a written key its expiry (call_flags.h). */
    const struct operation *expiry;
    struct apply_host_sum sum;
    bool trial;              /* dry run that only finds missing records */
    bool replays;            /* a script or coordinator has run this call */
    bool ran_at_11;          /* ... at feature level 11 or later */
    uint64_t command, call;  /* serial numbers, never reused */
    uint32_t pages;          /* pages touched by the current call */
    uint32_t prepaid;        /* upcoming pages already counted as work */
    struct overlay_row *last;   /* row of the last user key accessed */
    struct buf key, charges;
    struct removal removal;  /* removal deferred by the last call */
};

/* An undo record: the bytes that `row` counted toward the command's limit
 * before the last Redis call. */
struct host_charge {
    struct overlay_row *row;
    uint64_t command;
    uint32_t held;
};

/* A savepoint within a command. */
struct apply_host_mark {
    size_t overlay, records, out;
    uint32_t count;
    unsigned n_made;
    uint64_t trees;
    struct apply_host_sum sum;
};

struct apply_host_mark apply_host_mark(struct apply_host *h);
void apply_host_rollback(struct apply_host *h,
                         const struct apply_host_mark *m);

/* Discards the pages of trees that were both created and deleted since the
 * command's start `m`, so that a temporary result never reaches the store. */
void apply_host_discard_dead(struct apply_host *h,
                             const struct apply_host_mark *m);

/* Executes a Redis command like call_run(), under its own savepoint. Unless it
 * returns OK it is rolled back, but still counts toward the work limit, except
 * when it only lacked a record (INCOMPLETE). If the command has deferred a
 * large removal (removal.h), runs one step of that instead. */
enum status apply_host_run(struct apply_host *h, const struct call_words *w,
                           uint32_t chance, uint64_t clock_ms, struct buf *out);
/* Gets a key's version and deadline, or 0 for both if it is absent by the group
 * clock. Sets `*stored` if a record exists, even an expired one. Returns OK, or
 * a status that would stop a call. */
enum status apply_host_header(struct apply_host *h, struct slice key,
                              uint64_t *version, uint64_t *deadline,
                              bool *stored);

#endif
