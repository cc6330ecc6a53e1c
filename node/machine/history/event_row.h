/* event_row.h - the records of an event log (event_log.h), and their reader.
 *
 *   '~' 'e' | be32 keyspace | be64 version | be32 part
 *       A row: some of one entry's events, as proto/op/watch.h encodes them.
 *       `version` is the highest that the entry could assign. A row has at most
 *       EVENT_ROW_BYTES, or one event.
 *   '~' 'K' 'e' | be32 keyspace | u8 enum event_state
 *       u64 format | u64 begin | u64 lost ms | per segment: u64 last |
 *       u64 first ms | u64 last ms | u64 bytes
 *
 * Rows hold only what is equal on all replicas. They therefore lack the new
 * values of paged strings, whose events have the type LAYOUT_TYPE_PAGED, and
 * have previous values and documents only as the keyspace asks. Pure. */
#ifndef NODE_MACHINE_HISTORY_EVENT_ROW_H
#define NODE_MACHINE_HISTORY_EVENT_ROW_H

#include "node/machine/move/copy_run.h"

enum {
    EVENT_ROW_KEY_BYTES = 18,
    EVENT_ROW_BYTES = 16 << 10,
    EVENT_STATE_KEY_BYTES = 8,
    EVENT_STATE_FORMAT = 1,
    EVENT_SCAN_BYTES_MAX = 4 << 20, /* of rows that one read examines */
};

enum event_state {
    EVENT_STATE_CLOSED, /* all segments but the last */
    EVENT_STATE_OPEN,   /* the last one; rewritten with each entry's rows */
};

/* The place before a row. */
struct event_position {
    uint64_t version;
    uint32_t part;
};

struct slice event_row_key(uint8_t at[EVENT_ROW_KEY_BYTES], uint32_t keyspace,
                           struct event_position position);
struct slice event_state_key(uint8_t at[EVENT_STATE_KEY_BYTES],
                             uint32_t keyspace, enum event_state which);

/* Queries and their progress never leave the process. */
struct event_query {
    uint32_t keyspace;
    struct slice begin, end;  /* of the keys; an empty `end` is unbounded */
    uint64_t after, until;    /* versions; `until` ends an applied entry */
    struct event_position at; /* the previous read's `next`, or zero */
    size_t bytes_max;         /* of the result; one row may exceed it */
};

struct event_progress {
    uint64_t through; /* all events up to this version have been read */
    struct event_position next;
};

void event_query_encode(const struct event_query *q, struct buf *out);
/* The result borrows from `bytes`. */
struct event_query event_query_decode(struct slice bytes);

/* Appends the matching events and all move marks of the next rows to the empty
 * `events`, and a struct event_progress to `progress`.
 *
 * COMPACTED  the view does not have all events above `after`.
 * CORRUPT    a record is unreadable. */
enum status event_rows_read(const struct copy_source *from,
                            const struct event_query *q, struct buf *events,
                            struct buf *progress);

#endif
