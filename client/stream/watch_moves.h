/* watch_moves.h - lets a watch follow slots that move between groups.
 *
 * A watch has a POSITION (struct place) in the changes of each group that it
 * watches. A watch on the keys of one slot has one position, which moves to
 * another group with the slot. Any other watch has a position in each group
 * that has had slots. Marks among a group's changes (proto/op/watch.h) show
 * where slots left (GIVEN) or arrived (TAKEN).
 *
 * Each change of a key is reported once and in order, for two reasons:
 * - A position passes TAKEN only when the position in the former group has
 *   passed all changes that this group made to the slots. Until then it stays
 *   before the mark. So wherever a watch is interrupted and resumed, its
 *   positions describe one moment for each key.
 * - GIVEN creates a position in the new group, exactly where that group took
 *   the slots, unless there is one already. The group may have taken other
 *   slots before, so the position is HELD at its TAKEN until the others have
 *   passed all earlier moves. An earlier GIVEN moves it back. A TAKEN from a
 *   removed group without a position is held too: the watch may yet need it.
 *
 * A group takes part in one move at a time, and a move raises the new group's
 * versions above the former's. A position has thus passed all earlier moves
 * when it has reached a later TAKEN, or its group's HEAD: the newest version at
 * some time after the hold began. Anchors show the head.
 *
 * A watch of a change stream starts with a position in every group, and reads
 * any later group from version 0 as soon as a mark names it.
 *
 * There is no deadlock: a stopped position blocks only those at later marks.
 *
 * A group gives away all its slots before it is removed from the cluster. A
 * watch that has seen this, or that began when the group had no slots, no
 * longer needs the group: its position is `over`. If the group has had slots
 * again meanwhile, the marks of the other groups show it.
 *
 * Pure. */
#ifndef CLIENT_STREAM_WATCH_MOVES_H
#define CLIENT_STREAM_WATCH_MOVES_H

#include <stdint.h>

#include "proto/op/watch.h"

struct place {
    uint32_t group;
    bool known;       /* `version` is set; otherwise start at the present */
    bool empty;       /* the group had no slots at this position */
    bool over;        /* the group was empty and has been removed */
    bool anew;        /* the position has jumped; cancel its pending request */
    uint64_t version; /* all changes up to here were delivered */
    uint64_t began;   /* start version if started at the present, else 0 */
    uint64_t made;    /* start version if created by a slot move, else 0 */
    uint64_t last;    /* version of the last change, or the start version */
    uint32_t behind;  /* the group whose position this one waits for, or 0 */
    uint64_t until;   /* the version that the other position must reach */
    uint64_t taken;   /* version of the last TAKEN reached, or 0 */
    uint64_t hold;    /* version of the last TAKEN that held it, or 0 */
    uint64_t head;    /* valid if `has_head` */
    bool has_head;
};

/* Returns a new position just after `version` of a group. */
static inline struct place place_at(uint32_t group, uint64_t version)
{
    return (struct place){.group = group, .known = true, .anew = true,
                          .version = version, .last = version};
}

static inline bool place_is_at_head(const struct place *p)
{
    return p->has_head && p->version >= p->head;
}

/* Call before watch_moves_mark(), unless the watch covers one slot. Returns
 * true if `at` is now held before `m`; new requests must then bring heads. */
bool watch_moves_hold(struct place *const *places, unsigned n, struct place *at,
                      const struct watch_mark *m);

/* Updates a watch's per-group positions when `at` reaches `m`, a record that
 * slots have left or joined its group. `one`: the watch covers one slot.
 *
 * If `opened->group` is set on return, the watch has one more position.
 * COMPACTED: the watch has missed changes, because it began in one group before
 * the slots moved and in the other group afterwards, or because its position
 * there was created too late or was already released. */
enum status watch_moves_mark(struct place *const *places, unsigned n, bool one,
                             struct place *at, const struct watch_mark *m,
                             struct place *opened);

/* Returns true if the changes after `at` may be requested: its group still
 * exists, and it is not waiting for another group's earlier changes. */
bool watch_moves_may_continue(struct place *const *places, unsigned n,
                              struct place *at);

#endif
