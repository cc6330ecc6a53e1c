/* growth.h - estimates how fast an archive grows, and how large it becomes.
 *
 * It lists a bounded sample of log folders, however long the log is. Sizes are
 * those of the files, without the storage's overhead. Blocking. */
#ifndef CLIENT_CLI_ARCHIVE_GROWTH_H
#define CLIENT_CLI_ARCHIVE_GROWTH_H

#include "client/cli/archive/archive_index.h"

struct archive_growth {
    bool known; /* false until there are two restore points */
    uint64_t log_bytes, log_files, base_bytes; /* per day, before pruning */
    uint64_t full_bytes; /* just before a pruning, with the index's keep_ms */
};

/* `t` must have a base. Fails only if the storage does. */
MUST_CHECK bool archive_growth_estimate(struct archive_index *x,
                                        const struct indexed_timeline *t,
                                        struct archive_growth *out);

#endif
