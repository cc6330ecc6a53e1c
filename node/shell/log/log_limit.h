/* log_limit.h - rate-limits each kind of line in the daemon's log.
 *
 * Retries by a peer, an unknown client or this node could repeat one message
 * forever. Each event therefore has a budget of LOG_LIMIT_AT_ONCE lines, which
 * is more than one per group, and regains one line every LINE_EVERY_MS. Lines
 * over the budget are counted, and the event's next line reports the count.
 *
 * Threads: one at a time. */
#ifndef NODE_SHELL_LOG_LOG_LIMIT_H
#define NODE_SHELL_LOG_LOG_LIMIT_H

#include <stdbool.h>

#include "proto/base/time.h"

enum {
    LOG_LIMIT_AT_ONCE = 4096,
    LINE_EVERY_MS = 10000,
    LINE_EVENTS_MAX = 256, /* events beyond that are written without limit */
    LINE_EVENT_BYTES = 32,
};

/* Zero-initialised is valid. */
struct log_limit {
    struct lines_event {
        char name[LINE_EVENT_BYTES];
        unsigned taken;    /* of its room, */
        instant since;     /* ... as of then */
        unsigned left_out; /* since the last line */
    } v[LINE_EVENTS_MAX];
    unsigned n;
};

/* May `line`, whose first word names its event, be written? Then *left_out is
 * how many of that event were not since the one before. */
bool log_limit_pass(struct log_limit *l, const char *line, instant now,
                    unsigned *left_out);

#endif
