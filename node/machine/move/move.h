/* move.h - moves slots from one group to another while they are served.
 *
 * Move M transfers a set of slots from a source to a target. Each group keeps
 * its side of the move in its log and its store (record 'v'). The next action
 * follows from these two states alone, so any leader can continue. The target's
 * leader drives the move: it has records copied (copy_run.h), and proposes the
 * next step (OP_MOVE, chosen by move_next.h) to either log.
 *
 *   source  NONE -OUT-> OUT <-THAW- FROZEN -GIVEN-> GIVEN -CLEAN-> NONE
 *                        |  -FREEZE->  |
 *                        +----BACK-----+-> NONE
 *   target  NONE -IN-> IN -TAKE-> TAKEN -CLEAN-> NONE
 *                       +-REFUSE-> REFUSED -CLEAN-> NONE
 *
 *   step    applied only if             effect
 *   OUT     NONE, M is above `last`,    pass 1 begins; records that change
 *           the source owns all slots   in the slots are marked from now on
 *   PASS    OUT, `pass` is above the    that pass begins; marks of passes
 *           source's                    below `done` are deleted
 *   FREEZE  as PASS                     as PASS, and no group owns the slots;
 *                                       saves the entry's version and clock
 *   THAW    FROZEN in `pass`            the source owns the slots again
 *   GIVEN   FROZEN                      the handover is final; the source
 *                                       subtracts `held` from its usage
 *   BACK    OUT, FROZEN                 the source owns the slots and deletes
 *                                       its marks; before OUT, prevents OUT
 *   IN      NONE, M is above `last`,    pass 1 begins, with nothing copied
 *           the target owns none
 *   SKIP    IN in `pass`                abandons this pass and begins the next
 *   TAKE    IN in `pass`, `whole`       the target owns the slots; its versions
 *                                       and clock are beyond the source's
 *   REFUSE  IN                          prevents TAKE; before IN, prevents IN
 *   CLEAN   GIVEN, TAKEN, REFUSED       ends this group's side
 *
 * Repeating a completed step returns OK and does nothing. A step that is too
 * late or too early returns NOT_MET.
 *
 * PASSES. Pass 1 copies all records of the slots. Pass p copies the current
 * state, or the deletion, of the records marked in passes `done` to p - 1. A
 * page is built from a view whose own 'v' has M and p. After a pass, the
 * target's records are at least as new as the start of that pass, and later
 * changes have marks of p or above. After a pass over a frozen source there are
 * no such changes, so the copy is complete (`whole`).
 *
 * SAFETY
 * - One owner. TAKE needs `whole`, which needs a page built after a FREEZE. The
 *   source regains the slots only when the target's log rules out a TAKE: THAW
 *   p requires that the target is past pass p, and BACK that it has refused M.
 *   `pass` and `last` never decrease, so late steps of earlier leaders do
 *   nothing.
 * - No key is lost or resurrected. Each page's `after` must match the target's
 *   cursor (`at`). CLEAN follows GIVEN or REFUSED only when no record of the
 *   slots is left, and no other move begins before that.
 * - No write is applied twice. The source's writes and their cached replies
 *   precede FREEZE. For each, the target receives the reply, the client's
 *   acknowledgement, or a clock past the last time for a retry: `clock` is that
 *   of the newest view copied.
 * - A key's versions increase. From TAKE on, the target's versions are above
 *   that of FREEZE.
 *
 * FACTS. A step asserts a fact about the other group's log. PASS and FREEZE p
 * assert that the target has reached pass p, with `done`; GIVEN asserts that it
 * has applied TAKE. Such facts stay true, so a step may be based on any past
 * state of a group. It must not be based on anything else, especially not on
 * elapsed time.
 *
 * Pure. */
#ifndef NODE_MACHINE_MOVE_MOVE_H
#define NODE_MACHINE_MOVE_MOVE_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/limits.h"

enum { MOVE_SLOT_BYTES = SLOT_COUNT / 8 };

enum move_phase {
    MOVE_NONE,
    MOVE_OUT,     /* the source serves the slots during the copy */
    MOVE_FROZEN,  /* no group serves the slots */
    MOVE_GIVEN,   /* the source must delete its leftover records */
    MOVE_IN,      /* the target imports records, but does not own them */
    MOVE_TAKEN,   /* the target serves the slots */
    MOVE_REFUSED, /* the target must delete what it imported */
    MOVE_PHASES,
};

/* A keyspace's usage in the moving slots: keys, and bytes of keys and
 * values. */
struct move_held {
    uint32_t keyspace;
    uint64_t keys, bytes;
};

/* One group's side of a move. A zeroed struct is in phase NONE. */
struct move {
    enum move_phase phase;
    uint64_t last;     /* moves up to this ID can no longer begin */
    /* The rest is about the move under way; zero in NONE. */
    uint64_t id;
    uint32_t other;    /* the group at the other end */
    uint8_t slots[MOVE_SLOT_BYTES]; /* bitmap of the moving slots */
    /* The number of the copy pass: 1 copies everything, later ones only
     * changes. The source tags changed records with it; the target is receiving
     * it. */
    uint32_t pass;
    uint32_t done;     /* the last pass that the target completed */
    /* The source's version when it froze the slots; after the handover, the
     * target's when it took them. */
    uint64_t version;
    /* Group clock in ms. Source: when it froze the slots. Target: that of the
     * newest page received. */
    uint64_t clock;
    bool whole;        /* target: the copy is complete */
    struct buf at;     /* target: cursor in this pass; empty at its start */
    /* Usage by keyspace. In the target, that of the copied records. During
     * cleanup, that of the remaining leftovers, which no quota counts. */
    struct move_held *held;
    unsigned n_held, cap_held;
};

void move_release(struct move *m);
/* Makes `to` a deep copy of `from`. */
void move_copy(struct move *to, const struct move *from);

static inline bool move_has(const uint8_t slots[MOVE_SLOT_BYTES], uint16_t slot)
{
    return slots[slot / 8] >> (slot % 8) & 1;
}

/* Encodes the state, both for its record and for messages between groups. */
void move_encode(const struct move *m, struct buf *out);
/* Decodes a move's state. `out` may hold an earlier state, and is unchanged on
 * failure. Returns OK, CORRUPT or WRONG_VERSION. */
enum status move_decode(struct slice bytes, struct move *out);

/* Returns true if this group must discard records of slots that it does not
 * own. Source and target may both have some, from different moves, so each
 * leader checks its own regardless of the next step. */
static inline bool move_has_leftovers(const struct move *m)
{
    return m->phase == MOVE_GIVEN || m->phase == MOVE_REFUSED;
}

/* Returns true if the records to discard were left by a disaster recovery, not
 * a move. Their size is unknown, so they count toward keyspace usage until they
 * are discarded. */
static inline bool move_leftovers_are_counted(const struct move *m)
{
    return m->phase == MOVE_GIVEN && !m->pass;
}

/* Returns the keyspace's element of m->held, adding it if necessary. */
struct move_held *move_held_of(struct move *m, uint32_t keyspace);

/* ---- steps: the value of an OP_MOVE ---- */

enum move_step_kind {
    MOVE_STEP_OUT = 1,
    MOVE_STEP_PASS,
    MOVE_STEP_FREEZE,
    MOVE_STEP_THAW,
    MOVE_STEP_GIVEN,
    MOVE_STEP_BACK,
    MOVE_STEP_IN,
    MOVE_STEP_SKIP,
    MOVE_STEP_TAKE,
    MOVE_STEP_REFUSE,
    MOVE_STEP_CLEAN,
    MOVE_STEP_LAST = MOVE_STEP_CLEAN,
};

struct move_step {
    enum move_step_kind kind;
    uint64_t id;
    uint32_t other;     /* OUT: the target; IN: the source */
    uint32_t pass;      /* copy pass, for PASS, FREEZE, THAW, SKIP and TAKE */
    /* PASS, FREEZE: last copy pass that the target completed */
    uint32_t done;
    uint64_t version;   /* GIVEN: version at which the target took the slots */
    const uint8_t *slots; /* OUT, IN: borrowed bitmap; else NULL */
    /* GIVEN: the slots' usage, as counted by the target; borrowed */
    const struct move_held *held;
    unsigned n_held;
};

void move_step_encode(const struct move_step *s, struct buf *out);
/* Decodes a step of a move. `out->slots` borrows from `bytes`. On success, the
 * caller must free() `*held`, to which out->held points. Returns OK, CORRUPT,
 * or WRONG_VERSION for an unknown step. */
enum status move_step_decode(struct slice bytes, struct move_step *out,
                             struct move_held **held);
/* Returns a step's name for logs, such as "FREEZE". */
const char *move_step_name(enum move_step_kind kind);

#endif
