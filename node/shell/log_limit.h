/* log_limit.h - no kind of line fills the daemon's log.
 *
 * What is tried again and again, by a peer, by a client that nobody knows or by
 * ourselves, could say the same without end. So each event has room for
 * LOG_LIMIT_AT_ONCE lines, which is more than one for every group, and gets
 * back the room of one every LINE_EVERY_MS. What finds none is counted; the
 * next line of that event tells how many there were.
 *
 * Threads: one at a time. */
#ifndef NODE_SHELL_LOG_LIMIT_H
#define NODE_SHELL_LOG_LIMIT_H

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
