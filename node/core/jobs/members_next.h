/* members_next.h - chooses the next step from a group's member list toward the
 * map.
 *
 * The cluster map has a row for each replica that a group should have, and for
 * each that is being removed (LEAVING). The leader changes its member list to
 * match, one server at a time, in the order that tolerates the most failures. A
 * live replica is replaced via four voters (3-4-3). A dead one is replaced via
 * two (3-2-3), because a voter that cannot answer adds no fault tolerance.
 *
 * The leader calls this after each step and after every change. No state is
 * kept, so a new leader can continue. Pure.
 *
 *   1. Remove a standby that is leaving or has no row.
 *   2. Add a row that is not in the list, as a standby.
 *   3. Remove a dead, leaving voter once its replacement is ready, or if it
 *      has no replacement.
 *   4. Promote a standby that is ready. If there is only one voter, wait until
 *      all others are ready too: two voters are less available than one.
 *   5. Remove a leaving voter once all remaining replicas are voters. A leader
 *      never removes itself; it transfers leadership first.
 *
 * A step that changes the voters is taken only if the group then tolerates as
 * many failures as before. It need not tolerate more than one, nor more than
 * the remaining replicas could. Otherwise the result names the reason for
 * waiting and the replica concerned. */
#ifndef NODE_CORE_JOBS_MEMBERS_NEXT_H
#define NODE_CORE_JOBS_MEMBERS_NEXT_H

#include <stdint.h>

#include "raft/members.h"

/* A replica as the map has it, and as this leader sees it. */
struct members_next_row {
    uint64_t replica;
    bool leaving;
    bool heard;   /* answered this leader within the last election timeout;
                     true of the leader itself */
    /* The map marks its node as silent. Ignored while `heard` is set. */
    bool dead;
    bool broken;  /* its data is damaged or lost, even if it answers */
    /* Caught up enough to vote or lead. Writes may stall while it receives the
     * remaining entries. */
    bool ready;
};

enum members_next_verdict {
    MEMBERS_NEXT_DONE = 0,  /* the member list matches the map */
    MEMBERS_NEXT_CHANGE,    /* propose `list` */
    MEMBERS_NEXT_HAND_OVER, /* transfer leadership to `replica` */
    MEMBERS_NEXT_WAIT,      /* see `why` */
};

enum members_next_reason {
    MEMBERS_NEXT_NO_REASON = 0,
    MEMBERS_NEXT_CATCHING_UP,  /* `replica` is still receiving data */
    MEMBERS_NEXT_ABSENT,       /* `replica` should vote but does not answer */
    MEMBERS_NEXT_SILENT,       /* `replica` does not answer, and without it the
                                  group would tolerate fewer failures */
    MEMBERS_NEXT_LAST_VOTERS,  /* two voters never become one: no majority would
                                  be left to undo that */
    MEMBERS_NEXT_NO_REPLACEMENT,      /* no remaining replica can lead yet */
    MEMBERS_NEXT_REASON_LAST = MEMBERS_NEXT_NO_REPLACEMENT,
};

struct members_next_step {
    enum members_next_verdict verdict;
    struct members list;
    uint64_t replica;
    enum members_next_reason why;
};

/* Returns the next step for the leader `self`. `list` must be committed, with
 * no change in progress. `rows` are all of the group's replicas in the map, at
 * most MEMBERS_MAX. */
struct members_next_step members_next(const struct members *list,
                                      const struct members_next_row *rows,
                                      unsigned n, uint64_t self);

#endif
