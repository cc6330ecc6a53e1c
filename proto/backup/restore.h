/* restore.h - what `coatcheck restore` asks of a group: to take its slots, and
 * the records of a backup with them.
 *
 * The cluster was made for it (cluster_map.restoring), so the group owns
 * nothing yet. To the group this is move 1 of its slots
 * (node/machine/move/move.h), whose source is the backup: BEGIN, pages, TAKE.
 * Each may be repeated, and whoever goes on asks where the group stands.
 *
 *   ask    u8 what | 3 x 0 | u32 group | u64 version | u64 clock | u32 flags |
 *          u32 size, at | items (copy_item.h)
 *   state  u32 phase | u32 0 | at
 *
 * Little-endian. Pure. */
#ifndef PROTO_BACKUP_RESTORE_H
#define PROTO_BACKUP_RESTORE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum { RESTORE_MOVE = 1 }; /* the number of the move that it is */

/* The version above which a cluster goes on that is restored at `now_ms`, from
 * a backup with this highest version and clock.
 *
 * It has to exceed all that were given since: by the cluster of the backup, and
 * by every cluster that was restored earlier, from whichever backup. Only time
 * relates those, so versions begin on a line that rises by 2^20 a millisecond,
 * which is a million log entries a second. */
uint64_t restore_version(uint64_t version, uint64_t clock_ms, uint64_t now_ms);

enum restore_what {
    RESTORE_STATE = 1, /* how far is it? The answer is a restore_state */
    RESTORE_BEGIN,
    RESTORE_PAGE,      /* records, for where the group stands: `at` */
    RESTORE_TAKE,      /* all are there: the slots are the group's */
    RESTORE_WHAT_LAST = RESTORE_TAKE,
};

enum restore_flag { RESTORE_LAST = 1 /* no page comes behind this one */ };

struct restore_ask {
    enum restore_what what;
    uint32_t group;
    uint64_t version;   /* of PAGE: the group's versions will be above it, */
    uint64_t clock;     /* ... and its clock not below this, ms */
    unsigned flags;
    struct slice at;    /* where the group stands; empty: nowhere yet */
    struct slice items; /* the last one's place is where it stands then */
};
void restore_ask_encode(const struct restore_ask *a, struct buf *out);
/* Borrows. BAD_MESSAGE, INVALID */
MUST_CHECK enum status restore_ask_decode(struct slice bytes,
                                          struct restore_ask *out);

enum restore_phase {
    RESTORE_NOTHING, /* BEGIN comes next */
    RESTORE_COPYING,
    RESTORE_WHOLE,   /* TAKE */
    RESTORE_DONE,
};
struct restore_state {
    enum restore_phase phase;
    struct slice at; /* of COPYING; borrowed */
};
void restore_state_encode(const struct restore_state *s, struct buf *out);
MUST_CHECK enum status restore_state_decode(struct slice bytes,
                                            struct restore_state *out);

#endif
