/* event_log.h - the stored changes of keyspaces that have a change stream.
 *
 * Each such keyspace has its own log of rows (event_row.h) in each group, so
 * that a busy keyspace neither slows nor shortens the stream of a quiet one.
 * A log holds every change and move mark above its `begin`.
 *
 * A log is divided into at most EVENT_SEGMENTS_MAX segments, and is trimmed by
 * whole segments. Their sizes and times are replicated state, so a trim reads
 * no rows. Turning a stream off or dropping its keyspace deletes its log at
 * once. Pure and deterministic. */
#ifndef NODE_MACHINE_HISTORY_EVENT_LOG_H
#define NODE_MACHINE_HISTORY_EVENT_LOG_H

#include "node/store/write_set.h"
#include "proto/base/sorted.h"
#include "proto/op/watch.h"

struct machine;
struct machine_step;

enum { EVENT_SEGMENTS_MAX = 64 };

/* The rows of consecutive entries. */
struct event_segment {
    uint64_t last;              /* version of its last event */
    uint64_t first_ms, last_ms; /* group clock of its first and last entry */
    uint64_t bytes;             /* of the rows' keys and values */
};

struct event_log {
    uint32_t keyspace;
    uint8_t content; /* enum change_content, for the current entry */
    uint64_t begin; /* a version */
    uint64_t bytes; /* of all segments */
    uint64_t lost_ms; /* time of the last row trimmed for its size, or 0 */
    unsigned n;
    struct event_segment segments[EVENT_SEGMENTS_MAX]; /* oldest first */
    /* Used only during an append or a trim. */
    struct buf row;
    uint32_t parts;
    bool touched;
};

/* A zeroed struct is empty. */
struct event_logs {
    struct event_log *v; /* sorted by keyspace */
    unsigned n;
    uint8_t content;   /* the union of theirs */
    bool reconfigured; /* event_logs_adopt() is due */
};

/* Leaves `all` empty. */
void event_logs_release(struct event_logs *all);

/* Loads a state record. Records must come in key order. Returns CORRUPT or
 * WRONG_VERSION if it is unreadable. */
enum status event_logs_load(struct event_logs *all, struct slice key,
                            struct slice value);

/* Returns true if every change of `keyspace` above `version` is stored. */
bool event_logs_cover(const struct event_logs *all, uint32_t keyspace,
                      uint64_t version);

/* ---- applying ---- */

/* Starts and deletes logs to match the keyspaces' settings. A new log includes
 * all of the current entry. */
void event_logs_configure(struct machine *m, struct machine_step *s);

/* Makes the logs keep the content that their keyspaces name. An entry's reads
 * are planned before it runs, so call it only between entries. Returns true if
 * a content has changed. */
bool event_logs_adopt(struct machine *m);

/* Returns the enum change_content that the keyspace's log keeps. */
static inline unsigned event_logs_content(const struct event_logs *all,
                                          uint32_t keyspace)
{
    const struct event_log *log =
        all->content ? SORTED_FIND(all->v, all->n, keyspace, keyspace) : NULL;

    return log ? log->content : 0;
}

/* Stores the changes of the entry that ends. */
void event_logs_append(struct machine *m, struct machine_step *s);

/* Encodes the mark for the slots that this step gave away or took over,
 * followed by their bitmap, and returns its kind. */
enum change_kind event_move_mark(const struct machine *m,
                                 const struct machine_step *s,
                                 struct buf *value);

/* ---- trimming ---- */

struct event_usage {
    uint64_t bytes;     /* of all rows */
    uint64_t oldest_ms; /* group clock of the oldest row; 0: no rows */
    uint64_t due_ms;    /* when a segment next outlives its retention;
                           UINT64_MAX: no rows */
};

/* Takes time proportional to the number of streams. */
struct event_usage event_logs_usage(const struct machine *m);

/* Deletes the segments that have outlived their keyspace's retention at
 * `clock_ms`. Then, while more than `bytes_max` remain, deletes the oldest
 * segment of the largest log, and returns the bytes that were lost this way.
 * Call it only from a logged command. */
uint64_t event_logs_trim(struct machine *m, struct write_set *set,
                         uint64_t clock_ms, uint64_t bytes_max);

#endif
