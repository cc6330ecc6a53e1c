/* mover.h - the leaders' work in moving slots from one group to another.
 *
 * The map lists the wanted moves (proto/map/map_move.h). Each of the two groups
 * keeps its HALF of a move's state in its log (node/machine/move/move.h). The
 * target's leader drives the move: it fetches the source's half, calls
 * move_next(), and has the resulting step proposed in the right group. The
 * state in this module is disposable, as a new leader reads the same halves.
 *
 *   target's leader                        source's leader
 *     MOVE half? ------------------------->
 *     <------------------------ MOVE half    also when it has changed
 *     MOVE step -------------------------->  proposes an OP_MOVE
 *     MOVE page? ------------------------->  a worker reads it (EFFECT_COPY)
 *     <------------------------ MOVE page
 *     proposes an OP_IMPORT
 *
 * Records of slots that a group has handed over or declined are LEFTOVERS. The
 * group's own leader scans for them and deletes them.
 *
 * Pages are small, so that client writes can interleave with them. A target
 * imports at most the map's `move_rate` bytes a second, and no more than its
 * clients may write (jobs/fitness/slowdown.h). */
#ifndef NODE_CORE_MOVE_MOVER_H
#define NODE_CORE_MOVE_MOVER_H

#include "node/core/event.h"
#include "node/core/move/move_pages.h"
#include "node/machine/move/move.h"

struct move_facts;
struct peer;
struct replica;
struct shard;

enum {
    MOVE_PAGE_BYTES = 240 << 10, /* fits in one log entry (limits.h) */
    MOVE_SMALL_BYTES = 64 << 10, /* page size while yielding to clients */
    MOVE_COPIES_MAX = 8,         /* concurrent page reads per shard */
    MOVE_CONTROL_BYTES = 16 << 10, /* larger messages use the bulk channel */
};

/* The address of a shard. */
struct move_way {
    uint32_t node;
    unsigned shard;
};

/* A running or queued worker job that reads a page of moving keys, or scans for
 * keys that a move left behind. */
struct move_copy {
    uint64_t token;    /* 0 if unused */
    uint32_t group, asker;
    uint64_t term;     /* the term in which it was requested */
    bool waste;
    bool waits;
    uint64_t move;
    uint32_t pass;
    struct move_way way;
    struct buf at;     /* where the job starts reading; lent to the worker */
};

/* Per-shard state. */
struct mover {
    instant next;
    struct buf loopback;   /* messages to this shard: u32 size | message */
    struct move_copy copies[MOVE_COPIES_MAX];
    uint64_t yielding; /* token of the running low-priority job, or 0 */
    instant since;     /* when that job began */
    instant rested;    /* earliest start of the next low-priority job */
};

enum move_out { MOVE_OUT_NOTHING, MOVE_OUT_REQUEST, MOVE_OUT_PAGE };

/* Per-replica state, used while the replica leads. */
struct group_mover {
    /* State used while this group is the target of slot move `id`. */
    uint64_t id;
    struct move source;      /* the source's last reported state */
    bool knows;              /* `source` is valid */
    enum move_out out;       /* the kind of request in flight */
    instant until;           /* its timeout, or the end of a pause */
    struct move_request page_request; /* retry state of the page request */
    bool unheard;            /* no reply has arrived since `asked_at` */
    instant asked_at;        /* time of the first unanswered request */
    instant page_at;         /* earliest next page under the rate limit */
    /* Copied bytes, times 1000, that were too few to delay `page_at` by another
     * millisecond. They are carried over to the next page. */
    uint64_t unpaced;
    bool proposed;           /* a move step proposed here awaits its result */
    struct move_pages pages; /* pages proposed or about to be */
    uint32_t ended;          /* the last copy pass whose end this leader saw */
    /* Keys and bytes that had changed at the source when that pass ended. */
    uint32_t marked_keys, marked_bytes;
    uint32_t frozen_pass;
    instant frozen_at;
    /* Lower bound on the source's group clock minus this shard's `now`, in
     * ms. */
    int64_t source_offset;
    bool skewed;             /* the last page was dropped for clock skew */
    /* State used while this group is the source of a slot move. */
    uint32_t asker;          /* the target group; 0 if unknown */
    struct move_way way;     /* the shard that requested the last step */
    uint64_t freezing;       /* ID of the move whose freeze step is proposed */
    uint64_t given;          /* ID of the move whose slots the target took */
    /* A freeze step that waits for slots to be unlocked. */
    struct buf freeze;
    instant freeze_until;    /* when that step is dropped */
    /* Cleanup of the keys that a move left behind. `waste` is that move's
     * ID. */
    uint64_t waste;
    struct buf from;         /* where the scan resumes */
    instant look_at;         /* earliest time of the next scan */
    bool looking, discarding;
    bool found;              /* this walk has found leftovers */
    bool clean;              /* a complete walk has found none */
    uint32_t progress;       /* counts imported pages and cleaned ranges */
};
void group_mover_release(struct group_mover *g);
void mover_release(struct mover *m);

void mover_turn(struct shard *s, struct effects *fx);

/* Reports the progress of the slot move into the group that `r` leads. */
void mover_facts(const struct shard *s, const struct replica *r,
                 struct move_facts *out);

/* Returns the slots that a move wants to freeze once transactions have unlocked
 * them, or NULL. New transaction rounds must not lock them. */
const uint8_t *mover_wants_freeze(const struct shard *s,
                                  const struct replica *r);

/* Proposes a delayed freeze of the moving slots if they are no longer locked.
 * Call after applying entries. */
void move_source_applied(struct shard *s, struct replica *r,
                         struct effects *fx);

/* ---- shared by the mover's files ---- */

struct move_message;

/* Returns true if `r` leads and has applied all entries of earlier terms. */
bool mover_leads(const struct replica *r);
/* Schedules mover_turn() for no later than `t`. */
void mover_wake_by(struct shard *s, instant t);
/* Finds the shard that leads `group`. Returns false if it is unknown. */
bool mover_find_leader(struct shard *s, uint32_t group, struct move_way *out);
/* Sends `m`, or drops it if the shard is unreachable or congested. */
void mover_send(struct shard *s, struct move_way to,
                const struct move_message *m);

/* The source's handlers for a request from the target's leader (returns false
 * if it is malformed) and for the result of a proposed step. */
bool move_source_serve(struct shard *s, struct replica *r, struct move_way from,
                       const struct move_message *m, struct effects *fx);
void move_source_decided(struct shard *s, struct replica *r,
                         enum status status);

/* Returns the group to which the leader `r` has handed over `slot`, or 0. */
uint32_t mover_new_owner(const struct replica *r, uint16_t slot);
/* Returns true if `slot` is between owners, so that a request must wait. */
bool mover_freezes(const struct replica *r, uint16_t slot, bool write);

/* These start the next scan for keys that a move left behind, if needed, and
 * handle its result. */
void move_cleanup_turn(struct shard *s, struct replica *r, struct effects *fx);
void move_cleanup_found(struct shard *s, struct replica *r,
                        const struct event *e, struct effects *fx);

/* Has a worker read a page of moving keys, or scan for keys that a move left
 * behind. Returns false if too many jobs are pending. Such scans and a move's
 * first copy pass walk a whole store and block no client. While clients use the
 * shard they have low priority: small pages, one at a time, each followed by a
 * pause twice as long as it took. */
bool mover_copy(struct shard *s, const struct move_copy *what, uint64_t move,
                uint32_t pass, struct slice at, struct effects *fx);
/* Starts the oldest queued low-priority job, if it is due. */
void mover_copy_next(struct shard *s, struct effects *fx);

/* ---- event hooks ---- */

void mover_map(struct shard *s);
void mover_role(struct shard *s, struct replica *r);
/* Handles the result of a move step, page import or key deletion proposed
 * here. */
void mover_decided(struct shard *s, uint32_t group, enum op op,
                   const struct reply *reply);
/* Handles ITEM_MOVE (move_message.h). Returns false if it is malformed. */
bool mover_on_item(struct shard *s, const struct peer *p, struct slice body,
                   struct effects *fx);
/* Handles EVENT_COPIED. */
void mover_on_copied(struct shard *s, const struct event *e,
                     struct effects *fx);

#endif
