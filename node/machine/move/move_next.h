/* move_next.h - what a move of slots needs next, from both groups' halves.
 *
 * Here is what a step may be founded on (move.h, FACTS): whoever leads asks
 * this, proposes what it says, and may die. A group is in one move at a time,
 * so the map lists no two moves with a group in common: they could wait for
 * each other. Pure. */
#ifndef NODE_MACHINE_MOVE_MOVE_NEXT_H
#define NODE_MACHINE_MOVE_MOVE_NEXT_H

#include "node/machine/move/move.h"

/* The move as the cluster map has it. */
struct move_wish {
    uint64_t id;
    uint32_t from, to;
    const uint8_t *slots;
    bool cancelled;
    bool taken;        /* the map's owner of the slots is the target */
};

enum move_next_kind {
    MOVE_NEXT_STEP,    /* `step` to the log of `group` */
    MOVE_NEXT_PAGE,    /* the next page, an OP_IMPORT, to the target's log */
    MOVE_NEXT_TELL,    /* the map is to hear that the target has taken */
    MOVE_NEXT_DISCARD, /* `group` has waste: when a whole walk over it finds
                          none any more (move_cleanup.h), `step` to its log */
    MOVE_NEXT_WAIT,    /* another move is under way in one of the groups, or one
                          of the states is too old to tell */
    MOVE_NEXT_OVER,    /* neither has, or will have, to do with it */
};
struct move_next {
    enum move_next_kind kind;
    uint32_t group;
    struct move_step step; /* borrows from the arguments */
};

/* What the move `w` needs next, given any states of both groups; the younger,
 * the more is known. `last`: if a pass is to begin it shall be the last one,
 * with the slots frozen. `give_up`: so many milliseconds frozen are enough.
 * Also right for a group that finds a half of a move in itself of which the map
 * knows nothing (any more): `cancelled` then. */
struct move_next move_next(const struct move_wish *w, const struct move *source,
                           const struct move *target, bool last,
                           bool give_up);

#endif
