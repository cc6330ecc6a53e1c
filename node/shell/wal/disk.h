/* disk.h - writes the log to disk. One write is in flight at a time, and one
 * sync covers all groups.
 *
 * Functions run on the main loop unless stated otherwise. */
#ifndef NODE_SHELL_WAL_DISK_H
#define NODE_SHELL_WAL_DISK_H

#include <stdint.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct disk;
struct effect;
struct loop;
struct node;

struct disk *disk_new(struct node *n);
/* Starts any I/O that the log needs. Returns true if a write completed
 * synchronously, in which case its events have been delivered. */
bool disk_pump(struct node *n);
/* Call before disk_pump() at the end of a loop iteration. Returns true if the
 * write should wait for the input of the next iteration, which starts
 * immediately (group_commit.h). */
bool disk_defers(struct node *n);
/* Blocks until everything appended is durable. With `files`, also waits for the
 * log's spare segments to be created. Do not call while serving.
 *
 * STATUS_IO_ERROR   a write failed and the log is dead (wal_dead()), or a
 *                   required segment could not be created
 * STATUS_DISK_FULL  there is no space for a required segment */
enum status disk_settle(struct node *n, bool files);
/* Like disk_settle(), for shutdown. With nothing to write, it does not wait for
 * segment files, which busy workers may not even have started. */
enum status disk_settle_last(struct node *n);
/* How urgently to fill the file of `segment`, which has `left` bytes to go. Any
 * thread may call disk_pace(). */
enum disk_pace {
    DISK_HURRY,  /* too few spare segments, or a caller waits */
    DISK_STEADY, /* spare segments may run short before the file is ready */
    DISK_REST,   /* at the current rate, the file will be ready in time */
};
enum disk_pace disk_pace(const struct node *n, uint64_t segment,
                         uint32_t left);
void disk_stop(struct node *n);
uint64_t disk_syncs(const struct disk *d);
/* The duration of the last small sync, and the age of the one in flight. */
uint32_t disk_sync_us(const struct disk *d);
uint64_t disk_sync_age_ms(const struct disk *d);
/* Returns for how long the log has had writes pending without any progress. */
uint64_t disk_write_age_ms(const struct disk *d);
/* Returns true if writing a file now would probably block for seconds. */
static inline bool disk_is_stalled(const struct disk *d)
{
    return disk_sync_age_ms(d) > 2000;
}
/* Returns how many of `most` bytes per second other work may use without
 * slowing down the log; see rate_limit_for_syncs(). */
uint64_t disk_spare_rate(const struct disk *d, uint64_t most);

/* ---- callable from any loop ---- */

/* Passes a group's new entries, vote, truncation or release of old entries to
 * the log. EVENT_PERSISTED reports durability. */
void disk_persist(struct loop *l, const struct effect *e);
/* Restarts the group's log at a snapshot's `index` and `term`. Once that is
 * durable, calls installs_reset_done() on the group's loop. */
void disk_reset(struct loop *l, uint32_t group, uint64_t token,
                uint64_t index, uint64_t term, const uint8_t *install_id);

#endif
