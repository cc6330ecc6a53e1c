/* watch_moves.h - a watch goes with slots that move from group to group.
 *
 * A watch stands somewhere in the changes of each group that it watches: these
 * are its PLACES. One that watches keys of one slot has one place, which goes
 * to another group with the slot; any other one has a place in each group that
 * has had slots. Marks among a group's changes (proto/op/watch.h) say where
 * slots went away (GIVEN) or came (TAKEN).
 *
 * Each change of a key is told once, and in order, because
 * - a place passes TAKEN only when the place in the former group is behind all
 *   changes that this one made of the slots. Until then it stands before the
 *   mark: wherever a watch is cut off and resumed, its places are one moment
 *   for each key;
 * - GIVEN makes a place in the new group, right where that took the slots, if
 *   there is none yet. That group may have taken others from a third one
 *   before, of which is heard later: then the place goes back to there, or, if
 *   it has told something, the watch ends (COMPACTED).
 * Nobody waits for ever: a place waits for an earlier moment of another group,
 * never for a later one.
 *
 * A group that is taken out of the cluster has given all its slots before. Who
 * has heard of that, or began there when it had none, needs it no more: its
 * place is `over`. If it has had slots again meanwhile, the marks of the other
 * groups say so.
 *
 * Pure. */
#ifndef CLIENT_STREAM_WATCH_MOVES_H
#define CLIENT_STREAM_WATCH_MOVES_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/op/watch.h"

struct place {
    uint32_t group;
    bool known;       /* where it stands; else it begins from now on */
    bool empty;       /* the group had no slots there */
    bool over;        /* ... and is no more */
    bool anew;        /* set here: it stands elsewhere, so what was asked for is
                         not wanted any more */
    uint64_t version; /* all up to here was handed out */
    uint64_t began;   /* from now on, at this version; 0: at a known one */
    uint64_t made;    /* by GIVEN, behind this version: nothing before it was
                         told; 0: not so */
    uint64_t last;    /* the version of its last change, or behind which it
                         began */
    uint32_t behind;  /* 0, or it waits for the place in this group */
    uint64_t until;   /* ... to have come to this version */
};

/* Behind `version` of a group, to be asked for there. */
static inline struct place place_at(uint32_t group, uint64_t version)
{
    return (struct place){.group = group, .known = true, .anew = true,
                          .version = version, .last = version};
}

/* The watch's place `at` has come to a mark. `one`: it watches one slot.
 *
 * If `opened->group` is set then, that is one more place of the watch.
 * COMPACTED: it began in one group before the slots moved and in the other one
 * behind that, or has a place there that was made too late or is over, and has
 * missed what was between. */
MUST_CHECK enum status watch_moves_mark(struct place *const *places, unsigned n,
                                   bool one, struct place *at,
                                   const struct watch_mark *m,
                                   struct place *opened);

/* May the group be asked for what comes next there? */
bool watch_moves_goes_on(struct place *const *places, unsigned n,
                         struct place *at);

#endif
