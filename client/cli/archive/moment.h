/* moment.h - parses and prints the times of `--at` and `--around`.
 *
 *   14:03   2:03pm   14:02:59.5   yesterday 14:03   2027-01-31 14:03
 *   2027-01-31T14:03:00+01:00   10m ago   1 hour 30 minutes ago   latest
 *   1801400580 (Unix time, also in milliseconds)
 *   Sun Jan 31 14:03:00 CET 2027   Sun, 31 Jan 2027 14:03:00 +0100   (date)
 *   Jan 31 14:03:00   Sun 2027-01-31 14:03:00 CET   (journalctl)
 *
 * A time of day may end in Z, UTC, an offset, or the name or abbreviation of a
 * time zone. Otherwise it is local time. */
#ifndef CLIENT_CLI_ARCHIVE_MOMENT_H
#define CLIENT_CLI_ARCHIVE_MOMENT_H

#include <stdint.h>

#include "proto/base/macros.h"

#define MOMENT_LATEST UINT64_MAX

struct moment {
    uint64_t ms;   /* since 1970, or MOMENT_LATEST */
    bool relative; /* the same text may mean another moment later */
    char why[320]; /* error message */
};

/* Also fails for a local time that a clock change skips or repeats. A zone's
 * name changes $TZ during the call (zone.h). */
MUST_CHECK bool moment_parse(const char *text, uint64_t now_ms,
                             struct moment *out);

struct moment_text {
    char text[64];
};
/* Returns local time, such as "2027-01-31 14:02:59.120 +01:00 CET".
 * moment_parse() reads it back in any time zone. */
struct moment_text moment_format(uint64_t ms);

#endif
