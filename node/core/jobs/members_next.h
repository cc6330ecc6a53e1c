/* members_next.h - the next step from a group's members to what the map wants.
 *
 * The cluster map has a row for each replica that a group should have, and for
 * each that is to go (LEAVING). The group's leader makes its member list say
 * the same, one server at a time, in the order that bears most failures on the
 * way: a replica that lives is replaced by way of four voters (3-4-3), a dead
 * one by way of two (3-2-3), as a third that cannot answer bears nothing.
 *
 * Asked again after each step and whenever something has changed: nothing has
 * to be remembered, and whoever leads next goes on. Pure.
 *
 *   1. a standby that is to go, or has no row, goes out;
 *   2. a row that is not in the list comes in, as a standby;
 *   3. a voter that is to go and is dead goes out, once its heir is ready (or
 *      if there is no heir);
 *   4. a standby that is ready becomes a voter; beside a single voter only when
 *      all others are ready, too, as two voters bear fewer failures than one;
 *   5. a voter that is to go goes out when all who stay are voters. A leader
 *      never takes itself out: it hands over first.
 *
 * A step that changes who votes is only taken if the group then bears as many
 * failures as before (but need not bear more than one, nor more than those who
 * stay could). Otherwise there is a reason, and whom it is about. */
#ifndef NODE_CORE_JOBS_MEMBERS_NEXT_H
#define NODE_CORE_JOBS_MEMBERS_NEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/members.h"

/* A replica as the map has it, and as this leader sees it. */
struct members_next_row {
    uint64_t replica;
    bool leaving;
    bool heard;   /* answered this leader within the last election timeout;
                     true of the leader itself */
    bool dead;    /* the map's word: its node is silent, or its data is damaged
                     or lost; counts only if it is not `heard`, or `broken` */
    bool broken;  /* it can never take part again, whatever it answers */
    bool ready;   /* it has so much of the log that it can begin to vote, or
                     lead: nothing is written while it gets the rest */
};

enum members_next_verdict {
    MEMBERS_NEXT_DONE = 0,  /* the list is what the map wants */
    MEMBERS_NEXT_CHANGE,    /* propose `list` */
    MEMBERS_NEXT_HAND_OVER, /* to `replica`; then that one goes on */
    MEMBERS_NEXT_WAIT,      /* see `why` */
};

enum members_next_reason {
    MEMBERS_NEXT_NO_REASON = 0,
    MEMBERS_NEXT_CATCHING_UP,  /* `replica` gets what it lacks */
    MEMBERS_NEXT_ABSENT,       /* `replica` is to vote, and does not answer */
    MEMBERS_NEXT_SILENT,       /* `replica` does not answer, and without it the
                                  group
                            would bear fewer failures than before */
    MEMBERS_NEXT_LAST_VOTERS,  /* two voters never become one: there is no
                                  majority
                            left that could take it back */
    MEMBERS_NEXT_NO_HEIR,      /* nobody who stays can lead yet */
    MEMBERS_NEXT_REASON_LAST = MEMBERS_NEXT_NO_HEIR,
};

struct members_next_step {
    enum members_next_verdict verdict;
    struct members list;
    uint64_t replica;
    enum members_next_reason why;
};

/* `list` is committed, and no change is under way. `rows`: all that the map has
 * for the group, and at most MEMBERS_MAX; `self` leads. */
struct members_next_step members_next_next(const struct members *list,
                               const struct members_next_row *rows, unsigned n,
                               uint64_t self);

#endif
