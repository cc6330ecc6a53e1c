/* watches.h - the watches of a shard: who gets which changes, and when.
 *
 *            its place is the       +--- too much waits for it ---+
 *            end of the history     v                             |
 *   begun --------------------->  LIVE: events are matched as  ---+
 *      |                            they are made (watch_index.h)
 *      |                            ^                             |
 *      +-- from an older version    | has caught up               v
 *      |                            +----------------------- BEHIND: reads
 *      +----------------------------------------------------> the history
 *
 *   STORED: a watch that the history cannot serve reads its keyspace's change
 *   stream, if there is one, or the keys of a flush (flush_views.h), and is
 *   BEHIND afterwards (stream_reads.h)
 *   ENDED: was told why; stays until its last part is taken
 *
 * A watch has at most one part on its way (EFFECT_WATCH, answered by
 * EVENT_WATCH_TAKEN when the client's connection has room for more), and at
 * most LIVE_BYTES_MAX waiting. One that does not read falls behind, then out of
 * the history: COMPACTED. So a slow watch costs its own memory bound and nobody
 * else's time. Only while all parts together are WATCH_FULL_BYTES do large
 * events wait in the history for everybody.
 *
 * A turn has a budget for matching the changes that concern more than WATCH_FEW
 * watches. Beyond it they fall BEHIND, and leave the index until they have
 * caught up. Parts are filled and sent in turn (watch_queue.h). They share one
 * copy of a change that is too large for the history, until none is BEHIND or
 * newer ones fill WATCH_SHARD_BYTES.
 *
 * One that asks what was before, from now on, begins when its group lists that
 * (remember.c); until then it waits. When it comes to a change of its range
 * that was not listed so, it is COMPACTED; so is one that is BEHIND when it
 * comes to a value that the history lacks, unless it asked for keys only.
 *
 * Where slots went away or came the history has a mark (move_marks.h). Watches
 * that follow are told and go on; others are COMPACTED there.
 *
 * Only the leader serves watches: losing leadership ends them with NOT_LEADER.
 * Watches begin by the way of reads (readpath.c): when one begins, this node
 * has led since it was asked for, and has applied what was acknowledged before.
 */
#ifndef NODE_CORE_WATCH_WATCHES_H
#define NODE_CORE_WATCH_WATCHES_H

#include "node/core/budget.h"
#include "node/core/event.h"
#include "node/core/watch/recent.h"
#include "node/core/watch/stream_reads.h"
#include "node/core/watch/watch_index.h"
#include "node/core/watch/watch_queue.h"
#include "node/machine/history/event_row.h"

struct replica;
struct shard;

enum {
    WATCHES_MAX = 20000,              /* of a shard */
    WATCH_LIVE_BYTES_MAX = 64 * 1024, /* wait while a part is on its way */
    WATCH_SMALL_BYTES = 4096,
    /* Of matching, and of each rank's reading and sending, in one turn. */
    WATCH_TURN_BYTES = 2 << 20,
};

/* Of all watches of a shard. At the second, parts are small, or wait. */
#define WATCH_SHARD_BYTES (budget(BUDGET_WATCH_OUTPUT) / 4)
#define WATCH_FULL_BYTES budget(BUDGET_WATCH_OUTPUT)

enum watch_state { WATCH_LIVE, WATCH_BEHIND, WATCH_STORED, WATCH_ENDED };

struct watch {
    struct watch_range range;
    LIST_ENTRY(watch) link;            /* of the replica's list */
    LIST_ENTRY(watch) conn_link;       /* of its connection's bucket */
    LIST_ENTRY(watch) all_link;        /* of the shard's list */
    LIST_ENTRY(watch) steps_link;
    struct watch *match_next;
    struct watch_ticket ticket;
    struct replica *replica;
    struct origin from;
    enum watch_state state;
    bool previous;            /* wants to know what was before */
    bool documents;           /* ... and their text */
    bool ends;                /* ... and where transactions end */
    bool steps;               /* ... and their steps across groups */
    bool key_events;               /* ... and what changes no value */
    bool keys_only;           /* needs no values */
    bool may_omit;            /* accepts a stored event without its value */
    bool follows;             /* is told of slots that move */
    bool anchored;            /* its parts carry anchors */
    bool of_owner;            /* begins only where its slot is */
    uint32_t key_slot;        /* of all its keys, or WATCH_ANY_SLOT */
    uint32_t owned;           /* watch_owned() where it began */
    const char *untold;       /* why it ends where it is; NULL: it does not */
    bool waits;               /* for its group to list that, or for locks */
    bool from_now;
    uint64_t settles;         /* locks taken up to this log index delay it */
    bool lacks_room;          /* for its next event */
    bool indexed, in_steps;   /* both hold while it is LIVE and wants them */
    bool greeted, in_flight;
    uint32_t progress_ms;
    uint64_t after;           /* has been told everything up to here, */
    uint64_t sent;            /* ... or here, apart from `out` */
    struct recent_place at;  /* of BEHIND */
    struct buf out, sending;  /* parts; `out` begins with its header */
    uint32_t out_events;
    uint64_t last_version;    /* of the last event that was put into a part */
    uint32_t last_count;      /* events of that version so far */
    struct {
        TAILQ_ENTRY(watch) link;
        bool pending;         /* a read is queued or running */
        struct event_position at;
        uint32_t skip;        /* events that it already got from the history */
        uint64_t flush;       /* not 0: it reads the keys of this flush, */
        struct buf key;       /* ... from here on */
        uint8_t notes;        /* of that flush */
    } stored;
    uint8_t *bounds;          /* range.begin and .end point into it */
    size_t bounds_size;
    instant told_at, taken_at;
};

/* A change that is too large for the history, kept whole for a crowd. */
struct large_event {
    TAILQ_ENTRY(large_event) link;
    uint32_t group;
    struct recent_place place;
    struct watch_event event; /* its slices point into `bytes` */
    uint8_t bytes[];
};

struct watches {
    LIST_HEAD(watch_list, watch) buckets[WATCH_BUCKETS];
    struct watch_list all;    /* also those that have ended */
    struct watch_queue queue; /* to look at when a turn ends */
    size_t matched;           /* bytes, for crowds in this turn */
    unsigned count;           /* of `all` */
    size_t bytes;             /* of parts and bounds */
    bool lack_room;           /* some of them may */
    TAILQ_HEAD(, large_event) large; /* the oldest first */
    size_t large_bytes;
    instant next_progress;
    instant next_remember;    /* see remember.c */
    struct stream_reads reads;
    struct flush_view *views; /* the newest first */
};

/* Of a replica; zero-initialised is empty. */
struct watched {
    struct recent recent;
    struct watch_index index;
    struct watch_list all, with_steps;
    bool has_steps; /* it has listed one */
    unsigned count, wants_previous, wants_documents, waiting;
    /* See remember.c. machine.remember_until as it was when `applied` was: the
     * machine is ahead of that while a step is being written. */
    uint64_t listed_until;
    uint64_t documents_until; /* likewise */
    bool scans_documents;     /* a scan's position needs them recorded */
    bool remembering;         /* a REMEMBER of ours is not decided yet */
    /* Values of paged strings: see remember.c. */
    uint64_t wanted_buckets;  /* a watch needs a REMEMBER for these keys */
    bool skipped_value;       /* the step being applied lacks one */
    size_t history_max;       /* of `recent`, in bytes; 0: not known yet */
    struct allowance {        /* for values that nobody has asked for */
        uint64_t period;
        size_t used;
    } spare, reserve;
    uint32_t owned;           /* watch_owned() of the replica's slots */
    /* The last flush by range that this leader has logged. It may have no view,
     * so watches from now on begin after it. */
    uint64_t flush_index;
};

struct watches *watches_new(void);
/* With all that are left, when all replicas have been released. */
void watches_free(struct shard *s);
struct watched *watched_new(void);
/* The replica's watches end untold, and what is kept of it goes. */
void watches_release(struct shard *s, struct replica *r);

/* ---- who watches ---- */

/* A watch that was asked for begins now, or is refused. */
void watches_begin(struct shard *s, struct replica *r, struct origin from,
                   uint32_t keyspace, struct slice request,
                   struct effects *fx);
/* One watch, or with `whole` all of that connection, which has gone. */
void watches_cancel(struct shard *s, struct origin from, bool whole,
                    struct effects *fx);
void watches_end_all(struct shard *s, struct replica *r, enum status why,
                     struct effects *fx);
/* The map has changed: watches of dropped keyspaces end. */
void watches_map(struct shard *s, struct effects *fx);

/* ---- what they are told ---- */

/* What applying a step has changed. */
void watches_changed(struct shard *s, struct replica *r,
                     const struct change *changes, unsigned n);
/* That step has given slots away for good, or taken some: call this behind
 * watches_changed(). */
void watches_moved(struct shard *s, struct replica *r, struct effects *fx);
/* The group lists what was before: who waits for that begins here. */
void watches_listed(struct shard *s, struct replica *r);
/* The replica's state is another one: nothing before it is known. */
void watches_reset(struct replica *r);

/* Cuts a group's history to RECENT_BYTES_MIN. Returns false, and does nothing,
 * while a watch is behind, or one for previous values may still resume. */
bool watches_trim(struct shard *s, uint32_t group, uint64_t wall_ms);

/* The turn ends: emit what waits, a part for each at most. */
void watches_turn(struct shard *s, struct effects *fx);
bool watches_want_turn(const struct shard *s);
/* Returns the time at which watches_turn() must be called next. */
instant watches_wake_at(const struct shard *s);
/* The answer to a part (EVENT_WATCH_TAKEN). */
void watches_on_taken(struct shard *s, const struct event *e);

#endif
