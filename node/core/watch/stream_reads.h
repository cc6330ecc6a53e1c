/* stream_reads.h - serves watches from a keyspace's stored change stream.
 *
 * A watch whose next event is not in the in-memory history (recent.h) becomes
 * STORED. A worker then reads one part's worth of event rows for it at a time,
 * up to the version that was applied when the read began. Once a read gets that
 * far, and the history still has that version, the watch continues there.
 * The keys of a flush (flush_views.h) are read in the same way.
 *
 * A shard runs at most STREAM_READS_MAX reads, and watches take turns. Nothing
 * is read for a watch until its connection has taken the previous part. */
#ifndef NODE_CORE_WATCH_STREAM_READS_H
#define NODE_CORE_WATCH_STREAM_READS_H

#include <sys/queue.h>

#include "node/core/event.h"

struct shard;
struct watch;

enum { STREAM_READS_MAX = 2 };

struct stream_reads {
    TAILQ_HEAD(, watch) queue;
    struct stream_read {
        uint64_t token;      /* 0: unused */
        struct watch *watch; /* NULL: it has ended */
        struct buf query;    /* encoded struct event_query, or struct scan */
    } active[STREAM_READS_MAX];
};

void stream_reads_init(struct stream_reads *x);
void stream_reads_release(struct stream_reads *x);

/* Makes `w` STORED, after the events that it already has. Returns false if no
 * stream covers its position. */
bool stream_reads_enter(struct watch *w);
/* Queues the next read of a STORED watch, unless one is pending. */
void stream_reads_request(struct stream_reads *x, struct watch *w);
/* Forgets `w`, which ends. */
void stream_reads_cancel(struct stream_reads *x, struct watch *w);

/* Returns true if stream_reads_turn() would start a read. */
bool stream_reads_want_turn(const struct shard *s);
void stream_reads_turn(struct shard *s, struct effects *fx);
/* Handles EVENT_COPIED. Returns false if the event is for another job. */
bool stream_reads_on_copied(struct shard *s, const struct event *e,
                            struct effects *fx);
/* The same for EVENT_SCANNED. */
bool stream_reads_on_scanned(struct shard *s, const struct event *e,
                             struct effects *fx);

#endif
