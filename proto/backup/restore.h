/* restore.h - the requests with which `coatcheck restore` gives a group its
 * slots and their records.
 *
 * The cluster was created for the restore (cluster_map.restoring), so the group
 * owns no slots yet. It treats the restore as slot move 1
 * (node/machine/move/move.h) with the backup as the source: BEGIN, pages, TAKE.
 * Each step may be repeated, and a resuming client first queries the group's
 * progress.
 *
 *   request  u8 what | 3 x 0 | u32 group | u64 version | u64 clock |
 *            u32 flags | u32 size, at | items (copy_item.h)
 *   state    u32 phase | u32 0 | at
 *
 * Little-endian. Pure. */
#ifndef PROTO_BACKUP_RESTORE_H
#define PROTO_BACKUP_RESTORE_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum { RESTORE_MOVE = 1 }; /* the slot move number that a restore uses */

/* Returns the version floor for a cluster restored at `now_ms` from a backup
 * with the given highest version and clock.
 *
 * The floor must exceed all versions issued since by the original cluster, and
 * by any cluster restored earlier from any backup. These clusters share only
 * wall time, so the floor rises by 2^20 per millisecond, which allows for a
 * million log entries per second. */
uint64_t restore_version(uint64_t version, uint64_t clock_ms, uint64_t now_ms);

/* Returns `clock_ms`, the latest of a backup's group clocks, or `real_ms` if
 * that is not 0 and far behind. One group's wrong clock would otherwise expire
 * the keys of all others. */
uint64_t restore_clock(uint64_t clock_ms, uint64_t real_ms);

enum restore_what {
    RESTORE_STATE = 1, /* query progress; returns a restore_state */
    RESTORE_BEGIN,
    RESTORE_PAGE,      /* add the records that follow position `at` */
    RESTORE_TAKE,      /* finish: the group takes over the slots */
    /* For a standby (proto/standby/replay.h; feature level 7): */
    RESTORE_POSITION,
    RESTORE_CHANGES,
    RESTORE_WHAT_LAST = RESTORE_CHANGES,
};

enum restore_flag {
    RESTORE_LAST = 1, /* this is the last page */
    /* The items may replace, delete or patch records of earlier pages (feature
     * level 7). */
    RESTORE_REPLAY = 2,
};

struct restore_request {
    enum restore_what what;
    uint32_t group;
    /* PAGE: new versions will exceed this value. BEGIN: the map epoch from
     * which the slots' owners are final. */
    uint64_t version;
    uint64_t clock;     /* PAGE: minimum for the group clock, in ms */
    unsigned flags;
    struct slice at;    /* the group's current position; empty at the start */
    struct slice items; /* the last item sets the new position */
};
void restore_request_encode(const struct restore_request *a, struct buf *out);
/* `out` points into `bytes`. Fails with BAD_MESSAGE or INVALID. */
enum status restore_request_decode(struct slice bytes,
                                   struct restore_request *out);

enum restore_phase {
    RESTORE_NOTHING, /* BEGIN comes next */
    RESTORE_COPYING,
    RESTORE_WHOLE,   /* all pages have arrived; TAKE comes next */
    RESTORE_DONE,
};
struct restore_state {
    enum restore_phase phase;
    struct slice at; /* position while COPYING; borrowed */
};
void restore_state_encode(const struct restore_state *s, struct buf *out);
enum status restore_state_decode(struct slice bytes, struct restore_state *out);

#endif
