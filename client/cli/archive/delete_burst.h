/* delete_burst.h - finds a mass deletion, such as a FLUSHALL, in a list of
 * cuts.
 *
 * This is a hint for the user. In doubt, the burst starts too early, because a
 * restore point within it lacks keys. Pure. */
#ifndef CLIENT_CLI_ARCHIVE_DELETE_BURST_H
#define CLIENT_CLI_ARCHIVE_DELETE_BURST_H

#include "proto/archive/archive_file.h"

/* The cuts at the indexes `first` to `end` - 1. Both are 0 without a burst. */
struct delete_burst {
    size_t first, end;
};

/* Returns the burst around the cut with the most deletes, if that stands out
 * from the median. `cuts` are in order of time. */
struct delete_burst delete_burst_find(const struct archive_log *cuts, size_t n);

#endif
