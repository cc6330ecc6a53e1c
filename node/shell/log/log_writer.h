/* log_writer.h - writes log lines to standard error without blocking the node.
 *
 * A line is written immediately if that cannot block. While the reader of a
 * pipe or socket is stalled, lines are queued. When the queue is full they are
 * dropped and counted; audit lines have a higher limit. Once the queue has
 * drained, a `log_dropped` line reports the count. Thread-safe. */
#ifndef NODE_SHELL_LOG_LOG_WRITER_H
#define NODE_SHELL_LOG_LOG_WRITER_H

#include <stdint.h>

#include "proto/base/log.h"

enum {
    LOG_QUEUE_BYTES = 1 << 20,
    LOG_AUDIT_QUEUE_BYTES = 8 << 20,
    LOG_DROPS_LATELY_MS = 60000,
};

struct log_drops {
    /* Lines dropped since startup; `lines` includes `audit_lines`. */
    uint64_t lines, audit_lines;
    bool lately;
};

/* Directs the log to `fd`. Before this call, writes go to standard error and
 * may block. */
void log_writer_open(int fd);
/* Choose the format (log_json.h), before threads start. */
void log_writer_use_json(bool json);
/* A sink for log_set(). */
void log_writer_line(enum log_level level, const char *line);
/* Writes a human-readable reason for exiting. `text` must end in a newline. */
void log_writer_text(const char *text);
/* Writes `error` after the program's name, and flushes the log. */
void log_writer_fatal(const char *error);
/* Writes the queued lines, waiting at most `wait_ms`. */
void log_writer_flush(unsigned wait_ms);
struct log_drops log_writer_drops(void);

#endif
