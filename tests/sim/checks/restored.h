/* restored.h - restores a backup into a second simulated cluster.
 *
 * The second cluster has a different number of groups. Each group receives its
 * records page by page, as from `coatcheck restore`. Nodes crash meanwhile, and
 * the restore resumes from the position that the group reports. Afterwards each
 * record of the keyspace "default" must be unchanged and in the group that owns
 * its slot, with no other records. Versions and clocks must continue from those
 * of the backup (J8). */
#ifndef TESTS_SIM_CHECKS_RESTORED_H
#define TESTS_SIM_CHECKS_RESTORED_H

#include "tests/sim/checks/replayed.h"

/* A backup: the contents of one view of each group. */
struct backup_image {
    struct buf items;        /* encoded as in proto/backup/copy_item.h */
    uint64_t version, clock; /* the highest of any view */
};

/* Restores `backup`, and fails the trial if the result is wrong. The source
 * cluster `of` does not run meanwhile. */
void restored_check(const struct cluster *of,
                    const struct backup_image *backup);

/* Restores a base's items and `n` log files through restore_split.h, which is
 * sometimes interrupted. The result must equal `expected`, in all keyspaces. */
void restored_check_archive(const struct replayed *expected, struct slice base,
                            const struct buf *files, size_t n);

#endif
