/* logread.h - reads entries back from the log's segments, using workers. Call
 * on the main loop unless stated otherwise. */
#ifndef NODE_SHELL_WAL_LOGREAD_H
#define NODE_SHELL_WAL_LOGREAD_H

#include <stddef.h>
#include <stdint.h>

#include "raft/wal/wal.h"

struct effect;
struct group_entry;
struct loop;
struct node;

/* A copy of one group's log, for start_again(). */
struct log_copy {
    uint32_t group;
    uint64_t replica; /* the log's owner; the map may name a newer replica */
    uint64_t applied; /* command payloads up to this index are omitted */
    /* Number of the log write that must be durable before copying. Pass 0 on
     * the first attempt, and the returned value on a retry. */
    uint64_t ticket;
    bool later;       /* not yet durable, or temporarily unreadable: retry */
    const char *broken; /* why the log is unreadable, or NULL */
    bool disk_error;  /* with `broken`: a read failed, which may pass */
    struct wal_group_info info;
    struct group_entry *entries; /* entries info.first .. info.last */
    uint32_t *sizes;
    size_t n;
};
void log_copy_release(struct log_copy *c);

/* Reads a span's ranges consecutively into `to`. Any thread.
 *
 * CORRUPT   a segment is missing or too short
 * IO_ERROR  the disk failed
 * STALLED   the machine is short of file descriptors or memory; retry later */
enum status logread_bytes(const char *dir, const struct wal_span *span,
                          uint8_t *to);
/* Reads a span (consecutive log entries) on a worker, then calls `done` on the
 * main loop, which borrows `entries`. They are NULL if they are unreadable or
 * no longer there (see logread_still()). `st` is then as for logread_bytes(),
 * and CORRUPT for wrong bytes too. */
typedef void logread_done(struct node *n, void *arg,
                          const struct wal_span *span,
                          const struct wal_entry *entries, enum status st);
void logread_start(struct node *n, const struct wal_span *span,
                   logread_done *done, void *arg);
/* Returns true if the span's entries are still at that position in the log. */
bool logread_still(const struct node *n, const struct wal_span *span);
/* Reads old entries from disk, for a lagging follower. EVENT_LOG_READ delivers
 * them. Any loop. */
void logread_entries(struct loop *l, const struct effect *e);
/* Copies the group's log, then calls `done` on the group's loop. Only
 * membership changes and entries after `applied` must be readable. For
 * `ticket`, see struct log_copy. Any loop. */
typedef void log_copied(struct loop *l, const struct log_copy *log);
void logread_copy(struct loop *l, uint32_t group, uint64_t applied,
                  uint64_t ticket, log_copied *done);

#endif
