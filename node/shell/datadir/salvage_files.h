/* salvage_files.h - preserves what is left of a quarantined replica's log.
 *
 * The node goes on recycling the segments of its log, so the start that finds
 * the damage fills groups/N/salvage with:
 *
 *   entries  sealed (datadir.h) with "COATSA": u64 replica ID | the encoded
 *            salvage (raft/wal/salvage.h)
 *   *.seg    hard links to the segments from the first damaged one on; a
 *            recovery adds the others. Only people read them
 *
 * All functions block on the disk. Failures are logged. */
#ifndef NODE_SHELL_DATADIR_SALVAGE_FILES_H
#define NODE_SHELL_DATADIR_SALVAGE_FILES_H

#include "raft/wal/salvage.h"

struct node;

bool salvage_files_exist(const struct node *n, uint32_t group);

/* Merges what an earlier start saved for `replica` into `s`, and saves the
 * result. A failure to write only matters if the node restarts.
 *
 * BUSY, DENIED, IO_ERROR  the earlier file cannot be read, but may be intact */
enum status salvage_files_save(const struct node *n,
                               const struct wal_recovered *log,
                               uint64_t replica, struct wal_salvage *s);

/* Links all segments into groups/N/salvage, and keeps them from being recycled.
 * Call on the main loop, before a recovery discards the group's entries. */
void salvage_files_link_log(const struct node *n, uint32_t group);

/* Renames groups/N/salvage, or with `store` all of groups/N, to
 * groups/N.damaged-TIME, which only the operator deletes. Returns false if the
 * folder is still in its place. */
bool salvage_files_keep(const struct node *n, uint32_t group, bool store);

/* Deletes the folder `salvage` in `group_dir`, if there is one. */
void salvage_files_remove(const char *group_dir);

#endif
