/* disk.h - the log's bytes to disk: one write in flight, one sync for all.
 *
 * On the main loop, unless it says otherwise. */
#ifndef NODE_SHELL_WAL_DISK_H
#define NODE_SHELL_WAL_DISK_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct disk;
struct effect;
struct loop;
struct node;

struct disk *disk_new(struct node *n);
/* Start whatever the log wants started now. True if a write was carried out
 * at once: what waited for it has been stepped. */
bool disk_pump(struct node *n);
/* Before that, at the end of a turn. True: the log's write waits for what the
 * next iteration of the loop brings, which begins at once (group_commit.h). */
bool disk_gathers(struct node *n);
/* Wait until everything appended is durable, and with `files` until the log has
 * made all segments it wants ahead (not while serving).
 *
 * STATUS_IO_ERROR   a write failed and the log is dead (wal_dead()), or what is
 *                   appended needs a segment and none could be made
 * STATUS_DISK_FULL  the latter for want of space: it is not waited for */
MUST_CHECK enum status disk_settle(struct node *n, bool files);
/* The same at the end: what has nothing to write waits for no file either, of
 * which workers that are busy may not even have begun. */
MUST_CHECK enum status disk_settle_last(struct node *n);
/* How the file of `segment` shall be made while `left` bytes of it are to be
 * filled. Any thread. */
enum disk_pace {
    DISK_HURRY,  /* the log's reserve is not whole, or somebody waits */
    DISK_STEADY, /* the log may come to the reserve first */
    DISK_REST,   /* as it goes, the file will be there in time */
};
enum disk_pace disk_pace(const struct node *n, uint64_t segment,
                         uint32_t left);
void disk_stop(struct node *n);
uint64_t disk_syncs(const struct disk *d);
/* The duration of the last small sync, and the age of the one in flight. */
uint32_t disk_sync_us(const struct disk *d);
uint64_t disk_sync_age_ms(const struct disk *d);
/* Would a loop that wrote a file now probably block for seconds? */
static inline bool disk_is_stalled(const struct disk *d)
{
    return disk_sync_age_ms(d) > 2000;
}
/* Of `most` bytes a second that something else wants of the disk, those that
 * leave the log its speed; see rate_limit_beside(). */
uint64_t disk_spares(const struct disk *d, uint64_t most);

/* From a loop, by letter if it is not the main one: */

/* EFFECT_PERSIST_*, EFFECT_RELEASE; answered by EVENT_PERSISTED. */
void disk_persist(struct loop *l, const struct effect *e);
/* RESET the group's log; then installs_reset_done() on that loop. */
void disk_reset(struct loop *l, uint32_t group, uint64_t token,
                uint64_t index, uint64_t term, const uint8_t *install_id);

#endif
