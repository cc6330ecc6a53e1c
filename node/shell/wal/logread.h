/* logread.h - entries read back from the log's segments, always on workers. On
 * the main loop, unless it says otherwise. */
#ifndef NODE_SHELL_WAL_LOGREAD_H
#define NODE_SHELL_WAL_LOGREAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/wal/wal.h"

struct effect;
struct group_entry;
struct loop;
struct node;

/* What the log holds of a group, for start_again(). */
struct log_copy {
    uint32_t group;
    uint64_t replica; /* whose log it is, whoever the map has here by now */
    uint64_t applied; /* payloads up to here are left out */
    uint64_t ticket;  /* what has to be durable first; 0: as of the first try */
    bool later;       /* not all is on disk yet, or to be had now: try again */
    const char *broken; /* it cannot be had; NULL: it is all there */
    struct wal_group_info info;
    struct group_entry *entries; /* info.first .. info.last, with payloads */
    uint32_t *sizes;
    size_t n;
};
void log_copy_release(struct log_copy *c);

/* Read a span's ranges one behind the other. Any thread.
 * IO_ERROR  they cannot be read
 * STALLED   not now: the machine is short of files or memory */
MUST_CHECK enum status logread_bytes(const char *dir,
                                     const struct wal_span *span, uint8_t *to);
/* Read a span on a worker, then call `done` on the main loop. `entries` are
 * borrowed until it returns; NULL: they cannot be read, or are not there any
 * more (logread_still tells); or, if `stalled`, not now. */
typedef void logread_done(struct node *n, void *arg,
                          const struct wal_span *span,
                          const struct wal_entry *entries, bool stalled);
void logread_start(struct node *n, const struct wal_span *span,
                   logread_done *done, void *arg);
/* Do these entries still lie there? */
bool logread_still(const struct node *n, const struct wal_span *span);
/* EFFECT_LOG_READ, from any loop; answered by EVENT_LOG_READ. */
void logread_entries(struct loop *l, const struct effect *e);
/* From any loop: copy the group's log; then `done` on that one. Only what is
 * not applied has to be readable. `ticket`: see log_copy. */
typedef void log_copied(struct loop *l, const struct log_copy *log);
void logread_copy(struct loop *l, uint32_t group, uint64_t applied,
                  uint64_t ticket, log_copied *done);

#endif
