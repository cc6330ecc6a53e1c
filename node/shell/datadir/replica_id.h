/* replica_id.h - records which replica owns the data in groups/N.
 *
 * Replica IDs are never reused (node/core/placement.h), but successive replicas
 * of a group use the same directory. The file groups/N/replica names the owner.
 * It is written before the replica's other files and removed after them. It is
 * sealed (datadir.h) with "COATRE" and contains:
 *
 *   u64 id
 *   u64 epoch of the map under which the replica was created
 *   u64 1 if its data differs from the group's (node/core/jobs/verify.h);
 *       may be missing
 *   u32 how a bad block of its store was found; may be missing
 *
 * A damaged replica's data may be kept as groups/N.damaged (damaged_data.h).
 *
 * All functions block on the disk. Any thread. */
#ifndef NODE_SHELL_DATADIR_REPLICA_ID_H
#define NODE_SHELL_DATADIR_REPLICA_ID_H

#include <stdint.h>

#include "node/core/placement.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"

struct node;

/* Fills in group, replica, epoch, differs and damage. All but group are 0 if
 * the file is missing or damaged. Damage is logged.
 *
 * BUSY, DENIED, IO_ERROR  the file cannot be read, but may be intact */
enum status replica_id_read(const struct node *n, uint32_t group,
                            struct placed *out);

/* Writes the file durably, creating the directory if needed. */
enum status replica_id_write(const struct node *n, uint32_t group,
                             uint64_t replica, uint64_t epoch);
/* Durably assigns existing data to a recovery's survivor. Preserves `damage`,
 * and clears `differs`: the data is now the group's. */
enum status replica_id_rename(const struct node *n, uint32_t group,
                              uint64_t replica, uint64_t epoch);

/* Records that the replica's data differs from the group's, so that it stays
 * quarantined after a restart. Returns NOT_FOUND if the owner is unknown. */
enum status replica_id_set_aside(const struct node *n, uint32_t group);

/* Records how a bad block in the replica's store was found; 0 clears the
 * record. Returns NOT_FOUND if `replica` does not own the data. */
enum status replica_id_note_damage(const struct node *n, uint32_t group,
                                   uint64_t replica, unsigned found);

/* Calls `each` for every group that has a directory. Returns IO_ERROR if the
 * directories cannot be listed. */
typedef void replica_id_each(void *arg, uint32_t group);
enum status replica_id_list(const struct node *n, replica_id_each *each,
                            void *arg);

/* Removes the group's stores, which must be closed, and then the ID file. If
 * there are foreign files, they and the directory remain.
 *
 * BUSY      a store still has readers; retry later
 * IO_ERROR  logged; the ID file remains, so the next start retries */
enum status replica_id_remove(const struct node *n, uint32_t group);

/* Renames the group's directory to groups/N.damaged, where startup does not
 * look for replicas.
 *
 * NOT_FOUND  there is no store
 * EXISTS     an earlier groups/N.damaged exists, and is kept
 * IO_ERROR   the reason is logged */
enum status replica_id_keep(const struct node *n, uint32_t group);
/* Removes groups/N.damaged. Logs failures. */
void replica_id_remove_kept(const struct node *n, uint32_t group);
uint64_t replica_id_kept_bytes(const struct node *n, uint32_t group);
/* Like replica_id_list(), for the groups/N.damaged directories. */
enum status replica_id_list_kept(const struct node *n, replica_id_each *each,
                                 void *arg);

#endif
