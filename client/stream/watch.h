/* watch.h - the inside of a watch; its public face is coatcheck_stream.h.
 *
 * Each group is a STRAND: one request at a time to whoever leads it, answered
 * by parts. Parts wait in one queue in the order in which they came, and are
 * taken apart event by event; where a strand stands moves with the events that
 * were handed out, so that a cursor is always exact. A strand asks again, from
 * there, when its parts have been handed out.
 *
 * Slots that move take a watch along: watch_moves.h.
 *
 * A watch that begins from now on does so in each group at another moment, and
 * a slot may have moved between two of these. So each group says what it has
 * where the watch begins; unless that is every slot once it begins anew.
 *
 *   watch.c            requests, parts, events
 *   watch_positions.c  strands, where they begin, and where they go
 *   watch_whole.c      whole transactions, which change the order of parts
 *   watch_tools.c      the public functions; cursors; waiting */
#ifndef CLIENT_STREAM_WATCH_H
#define CLIENT_STREAM_WATCH_H

#include <sys/queue.h>

#include "client/stream/flow.h"
#include "client/stream/watch_anchors.h"
#include "client/stream/watch_moves.h"
#include "proto/merge/txn_merge.h"

struct strand {
    struct coat_watch *watch;
    struct place place;
    struct strand_anchor anchor;
    uint16_t slot;        /* all its keys', if it is the only strand */
    bool placed;          /* its group was not chosen by the map alone */
    uint64_t asked;       /* request under way; 0: none */
    instant ask_at;       /* not before */
    uint32_t leader;      /* the last one known when it asked; a node id */
    unsigned failures;    /* in a row */
    unsigned misplaced;   /* of them: see is_misplaced() */
    uint64_t lost_ticks;  /* since its last part: see look_lost() */
    unsigned logins;      /* refused since it was heard of ... */
    uint64_t logins_since; /* ... behind this failure of the client's */
    instant refused_since; /* by its leader, all the time; 0: not */
    uint64_t fetches;     /* its group is missed: so many maps have to have come
                             before it counts as gone; 0: it is not */
    uint64_t heard_tick;  /* of its request or its latest part */
    unsigned beats;       /* progress marks per progress event */
    unsigned beats_left;  /* ... still to be dropped before the next one */
    STAILQ_HEAD(, queued) parts; /* that wait to be handed out */
    size_t queued;        /* their bytes */
    bool heard;           /* a part has come */
    bool hurries;         /* asks for frequent progress until its head */
    bool ready;           /* counted among n_ready */
    uint32_t owned;       /* watch_owned() where it began from now on */
    uint64_t in_progress; /* of this version (0: none) ... */
    uint32_t count;       /* ... so many events */
    uint64_t skip_version; /* of this one so many came before it was asked */
    uint32_t skip;
    uint64_t open_version; /* with WATCH_ENDS: of its last change ... */
    bool continued;        /* ... whose transaction lasts until an END */
    uint64_t backlog_end;  /* not doubted before this version; 0: none */
};

/* A part that waits. */
struct queued {
    TAILQ_ENTRY(queued) in_watch;
    STAILQ_ENTRY(queued) in_strand;
    struct strand *strand;
    uint64_t serial;
    struct watch_part part; /* its rows move on */
    bool empty;             /* had no events */
    size_t size;
    uint8_t bytes[];
};

struct coat_watch {
    struct flow flow;
    struct coat_session *session; /* of a blocking one */
    coat_on_event *on_event;
    coat_on_end *on_end;
    void *user;

    char keyspace[KEYSPACE_NAME_MAX + 1];
    enum watch_kind kind;
    unsigned flags;         /* watch_flag */
    bool keys_only;
    bool oldest;            /* strands begin at their oldest stored change */
    uint32_t index;         /* see coat_watch_index() */
    unsigned change_flags;  /* see coat_watch_change_flags() */
    bool tells_progress;    /* to who waits for the next event */
    unsigned progress;
    struct buf begin, end, tag;
    uint32_t identity;
    uint64_t after;         /* the version it begins behind; 0: none */
    bool after_checked;     /* see strand_checks_key() */
    struct buf cursor;      /* the rows it began from; empty: none */
    instant deadline;       /* for the map to come */
    uint64_t fetches;       /* maps there were when another one was asked for,
                               + 1: ours does not do; 0: it does */

    struct strand **strands; /* NULL: no map yet */
    struct place **places;   /* theirs */
    unsigned n_strands, cap_strands, n_heard, n_ready;
    bool one;               /* what it asks for is all in one slot */
    bool whole;             /* all strands together are one moment */
    instant whole_by;       /* ... or it has to do; 0: not all were heard */
    uint32_t next_group;    /* groups from this ID on are newer than it */
    instant open_at;        /* strands, not before this */
    instant refused_since;  /* by all nodes, all the time; 0: not */
    uint64_t last_chance;   /* the client's last failure when that had lasted
                               too long; 0: it has not */
    bool told_ready;
    bool seeks_heads;       /* each new head is SETTLED, and is hurried to */
    TAILQ_HEAD(, queued) queue;
    size_t queued_bytes;
    uint64_t serial;        /* of the newest part */

    /* With WATCH_ENDS: see watch_whole.c. */
    struct txn_merge merge;
    bool has_steps;         /* a group has offered them, whatever the map */
    bool settles;           /* has yet to find its start between transactions */
    bool at_mark;           /* has read nothing since a last change */
    instant doubt_at;
    struct {
        struct buf event;   /* encoded; empty: none */
        uint32_t group, index;
        uint64_t ends;      /* the merge's, when it was read */
        struct buf rows;    /* the cursor before it */
    } held;

    bool pumping, paused, gone;
    enum status failed;
    char detail[COAT_ERROR_MAX];
};

enum status watch_new(struct coat_client *c,
                      const struct coat_watch_options *options,
                      struct coat_watch **out);
/* Not from inside its own callbacks: coat_watch_stop() is for these. */
void watch_free(struct coat_watch *w);
/* The next event; false: none is here. Borrowed until the next pull. */
bool watch_pull(struct coat_watch *w, struct coat_event *e);
/* Hand out what there is, and the end. May free the watch. */
void watch_pump(struct coat_watch *w);

/* Returns true unless every group is known to be followed. */
bool watch_is_in_doubt(const struct coat_watch *w);

/* The version of which only a part was handed out, 0: none, and how many. */
uint64_t strand_rest(const struct strand *x, uint32_t *count);

/* Appends the rows of a cursor after the last event that was read. */
void watch_rows(const struct coat_watch *w, struct buf *rows);
/* Gives its cursor: see cursor_write(). */
char *watch_cursor(const struct coat_watch *w, bool packed);

/* ---- between the files ---- */

enum {
    WATCH_ROW_EMPTY = 1u << 31,     /* in a cursor row's count: place.empty */
    WATCH_ROW_MADE = 1u << 30,      /* as its count: place.made and .last */
    WATCH_ROW_BEGAN = 1u << 29,     /* in its count: place.began */
};

void watch_fail(struct coat_watch *w, enum status why, const char *detail);
/* What has come for this strand is dropped, and its request ended. */
void strand_stop(struct strand *x);
/* Ask again, but not at once. */
void strand_later(struct strand *x);

/* Repeats the strand's request after its queued parts, to learn its head. */
void strand_seek_head(struct strand *x);
/* Counts an event; false: it was handed out before its request was repeated. */
bool strand_is_new(struct strand *x, uint64_t version);
struct strand *strand_in(const struct coat_watch *w, uint32_t group);
void watch_show(struct coat_watch *w, uint32_t group,
                const struct watch_event *e, struct coat_event *out);

/* Of a watch that needs one group, by the newest map. */
uint16_t watch_slot(const struct coat_watch *w);
/* By the map that is here; false: there is none, or it is too old. */
bool watch_has_map(struct coat_watch *w);
void watch_open_strands(struct coat_watch *w);
void watch_close_strands(struct coat_watch *w);
/* Is the strand's group still there? False: do not ask it now; all strands may
 * have been freed. */
bool strand_has_group(struct strand *x);
/* Places a strand that has no position where its first part says. */
void strand_begin(struct strand *x, const struct watch_part *first);
/* Call when a request ends with COMPACTED. Returns true if the watch began
 * after a version of its key, and now reads that key. If it still has this
 * version, nothing was missed, and the watch continues from that read. */
bool strand_checks_key(struct strand *x, const char *detail);
/* Returns true until all groups have reported their oldest position. Events
 * wait meanwhile, because their cursors would lack the other groups. */
static inline bool watch_seeks_oldest(const struct coat_watch *w)
{
    return w->oldest && !w->whole;
}
/* All strands have been heard: is it one moment? */
void watch_look_whole(struct coat_watch *w);
/* The strand has come to a mark. */
void strand_on_mark(struct strand *x, const struct watch_event *e);

/* ---- watch_whole.c, for watches with WATCH_ENDS ---- */

/* Returns the flags that the strand's next request needs. */
unsigned watch_whole_flags(struct strand *x);
/* Returns the part to read next, or NULL. */
struct queued *watch_whole_part(struct coat_watch *w);
/* Returns true if it delivers the held change, because `next` shows whether it
 * is the last. `next` is the part to read, or NULL. */
bool watch_whole_release(struct coat_watch *w, const struct queued *next,
                         struct coat_event *out);
/* Takes an event other than the mark of a slot move. */
void watch_whole_take(struct strand *x, const struct watch_event *e);
/* Call when strands have advanced, or have come to wait for each other. */
void watch_whole_review(struct coat_watch *w);
/* Returns true if a transaction waits for a part, and needs further ticks. */
bool watch_whole_waits(const struct coat_watch *w);
void watch_whole_tick(struct coat_watch *w);
/* Write and read the cursor's rows for a transaction that is partly read. */
void watch_whole_rows(const struct coat_watch *w, struct buf *rows);
void watch_whole_resume(struct coat_watch *w, uint32_t group, uint64_t round);

/* For link.c: a part has come for the request whose user this is. */
void watch_on_part(void *strand, struct slice payload);
/* The same for a part that does not fit in memory. Fails the watch. */
void watch_on_no_memory(void *strand);

#endif
