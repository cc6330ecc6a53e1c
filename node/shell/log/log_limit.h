/* log_limit.h - rate-limits each kind of line in the daemon's log.
 *
 * Retries by a peer, an unknown client or this node could repeat one message
 * forever. Each event therefore has a budget of LOG_LIMIT_BURST lines, which
 * is more than one per group, and regains one line every LINE_EVERY_MS. Lines
 * over the budget are counted, and the event's next line reports the count.
 *
 * Threads: one at a time. */
#ifndef NODE_SHELL_LOG_LOG_LIMIT_H
#define NODE_SHELL_LOG_LOG_LIMIT_H

#include "proto/base/time.h"

enum {
    LOG_LIMIT_BURST = 4096,
    LINE_EVERY_MS = 10000,
    LINE_EVENTS_MAX = 256, /* events beyond that are written without limit */
    LINE_EVENT_BYTES = 32,
};

/* A zeroed struct is ready for use. */
struct log_limit {
    struct lines_event {
        char name[LINE_EVENT_BYTES];
        unsigned taken;    /* lines of the budget that are used up */
        instant since;     /* when the budget was last refilled */
        unsigned left_out; /* lines suppressed since the last one written */
    } v[LINE_EVENTS_MAX];
    unsigned n;
};

/* Returns true if `line`, whose first word is its event, may be written. Then
 * `*left_out` is the number of that event's lines suppressed since the last
 * one. */
bool log_limit_pass(struct log_limit *l, const char *line, instant now,
                    unsigned *left_out);

#endif
