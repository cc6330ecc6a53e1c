/* inspect.h - `archive list`, `archive verify` and `archive salvage`.
 *
 * None contacts a cluster or changes the archive, and all can run beside
 * the agent. The functions block, print their results and errors, and return an
 * exit code. */
#ifndef CLIENT_CLI_ARCHIVE_INSPECT_H
#define CLIENT_CLI_ARCHIVE_INSPECT_H

#include "client/cli/archive/archive_index.h"
#include "client/cli/archive/moment.h"
#include "client/cli/cli.h"
#include "client/cli/report.h"

/* Lists the timelines with their windows and bases. */
MUST_CHECK int inspect_timelines(struct cli *cli, struct archive_index *x);

/* Lists the cuts within `span_ms` of `ms`, which may be MOMENT_LATEST. */
MUST_CHECK int inspect_cuts(struct cli *cli, struct archive_index *x,
                            uint64_t ms, uint64_t span_ms);

/* Reads every file that a restore could need. Names all bad ones, and the
 * windows that can be restored without them. */
MUST_CHECK int inspect_verify(struct cli *cli, struct archive_index *x);

/* Lists the keys that changed in cuts which a forced promotion abandoned.
 * `timeline` is NULL for all timelines. */
MUST_CHECK int inspect_salvage(struct cli *cli, struct archive_index *x,
                               const char *timeline);

/* Prints a warning for each timeline that competes with the newest. */
void inspect_warn_of_rivals(struct cli *cli, const struct archive_index *x,
                            const char *verb);

/* Sets the fields NAME, as `--at` accepts it, and NAME_ms. */
void inspect_set_time(json_t *object, const char *name, uint64_t ms);

#endif
