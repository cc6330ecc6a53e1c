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

/* Fill group, replica, epoch, differs and damage; but for the first they are 0
 * if the file is not there or damaged, which is told in the log.
 * BUSY, DENIED  it may be whole, and cannot be read: nothing is known */
MUST_CHECK enum status replica_id_read(const struct node *n, uint32_t group,
                                       struct placed *out);

/* Make it durable, and the directory if it is not there. */
MUST_CHECK enum status replica_id_write(const struct node *n, uint32_t group,
                                        uint64_t replica, uint64_t epoch);
/* The same for data that is there: if it differs, it still does. */
MUST_CHECK enum status replica_id_rename(const struct node *n, uint32_t group,
                                         uint64_t replica, uint64_t epoch);

/* Write there that its data differs from the group's: so no later start lets it
 * take part. NOT_FOUND: nobody knows whose it is. */
MUST_CHECK enum status replica_id_set_aside(const struct node *n,
                                            uint32_t group);

/* Write there how a bad block of its store was found; 0: it has none.
 * NOT_FOUND: the data is not this replica's. */
MUST_CHECK enum status replica_id_note_damage(const struct node *n,
                                              uint32_t group, uint64_t replica,
                                              unsigned found);

/* Call `each` for every group that has a directory. IO_ERROR: they cannot be
 * listed. */
typedef void replica_id_each(void *arg, uint32_t group);
MUST_CHECK enum status replica_id_list(const struct node *n,
                                       replica_id_each *each, void *arg);

/* Remove the stores of a group that nobody has open, then the id. What is not
 * ours stays, and the directory with it.
 * BUSY      a store is still read from: try again
 * IO_ERROR  told in the log: the id stays, and the next start goes on */
MUST_CHECK enum status replica_id_remove(const struct node *n, uint32_t group);

/* Instead: have it lie there as groups/N.damaged, where no start looks for a
 * replica.
 * NOT_FOUND  there is no store
 * EXISTS     an earlier one lies there, and stays
 * IO_ERROR   as it was; told in the log */
MUST_CHECK enum status replica_id_keep(const struct node *n, uint32_t group);
/* Remove that; what cannot be removed is told in the log. */
void replica_id_remove_kept(const struct node *n, uint32_t group);
uint64_t replica_id_kept_bytes(const struct node *n, uint32_t group);
/* As replica_id_list(), of groups that have one. */
MUST_CHECK enum status replica_id_list_kept(const struct node *n,
                                            replica_id_each *each, void *arg);

#endif
