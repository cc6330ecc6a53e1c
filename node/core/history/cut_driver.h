/* cut_driver.h - the meta group's leader takes cuts (SAFETY, Cuts).
 *
 *   IDLE        until the next cut is due and all leaders can be reached
 *   HOLDING     HOLD is sent to the leaders of all groups (cut_hold.h)
 *   CONFIRMING  all held, so BEGIN is proposed (cut_log.h) and RELEASE is sent
 *   COMMITTING  all confirmed, so COMMIT is proposed
 *
 * Any failure makes the cut void, and its changes become part of the next one.
 * Timers affect only how often that happens, and how long clients may wait:
 *
 * - The bound of a hold follows the time that the leaders need to answer.
 * - If they are repeatedly slow, cuts are spaced so that holds take at most a
 *   tenth of the time.
 * - The interval doubles for each eighth of the cut log that is in use.
 * - While nothing changes, most cuts are not committed, which saves their log
 *   files (archive_idle_interval()). The first change ends that at once.
 *
 * The cut that a role change awaits (role_driver.h) is not delayed. */
#ifndef NODE_CORE_HISTORY_CUT_DRIVER_H
#define NODE_CORE_HISTORY_CUT_DRIVER_H

#include "node/core/event.h"
#include "proto/archive/archive.h"

struct peer;
struct shard;

enum { CUT_HOLD_MIN_MS = 20, CUT_HOLD_MAX_MS = 500 };

enum cut_phase { CUT_IDLE, CUT_HOLDING, CUT_CONFIRMING, CUT_COMMITTING };

struct cut_member {
    uint32_t group, node;
    bool answered; /* in the current phase */
};

/* Zero-initialized is idle. */
struct cut_driver {
    instant next;        /* when cut_driver_turn() has work */
    struct buf loopback; /* struct cut_message, from this shard to itself */

    /* The current or latest attempt. */
    enum cut_phase phase;
    uint64_t term, sequence, number, id;
    uint64_t role_epoch;
    instant began;
    struct cut_member *members; /* sorted by group */
    unsigned n_members, n_waiting;
    struct cut_member slowest;  /* the last to answer HOLD */
    bool changed;               /* a member was not idle */

    bool idle;           /* so were all in the last attempt, and the map */
    instant listed_at;   /* when the last committed attempt began */
    uint64_t map_epoch;  /* as of the last BEGIN */
    uint64_t closed_epoch; /* the highest that a member has reported */

    uint64_t hold_ms;
    uint64_t answer_ms[2]; /* duration of the last two HOLDING phases */
    unsigned failures;     /* consecutive void cuts */
    uint64_t valid_cuts, void_cuts;
    enum archive_blocker blocker;
    struct cut_member blocking;
};

void cut_driver_release(struct cut_driver *d);

/* Call when the map or a replica's role has changed. */
void cut_driver_wake(struct shard *s);
void cut_driver_turn(struct shard *s, struct effects *fx);
/* Handles an ITEM_CUT in either direction. Returns false if it is malformed. */
bool cut_driver_on_item(struct shard *s, const struct peer *p,
                        struct slice body, struct effects *fx);
/* Handles the result of the COMMIT of the cut `id`. */
void cut_driver_on_commit(struct shard *s, uint64_t id, enum status status);

/* Returns false unless this shard leads the meta group. */
bool cut_driver_status(const struct shard *s, struct archive_status *out);

#endif
