/* log_writer.h - log lines go to standard error, and never block the node.
 *
 * A line is written at once if that cannot wait. While the reader of a pipe or
 * socket stands still, lines are queued; when the queue is full they are
 * dropped and counted. Audit lines have a larger share of it. Once the queue is
 * empty again a `log_dropped` line has the count. Any thread. */
#ifndef NODE_SHELL_LOG_LOG_WRITER_H
#define NODE_SHELL_LOG_LOG_WRITER_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/log.h"

enum {
    LOG_QUEUE_BYTES = 1 << 20,
    LOG_AUDIT_QUEUE_BYTES = 8 << 20,
    LOG_DROPS_LATELY_MS = 60000,
};

struct log_drops {
    uint64_t lines, audit_lines; /* since the start; `lines` has both */
    bool lately;
};

/* Write to `fd` from now on; until then it is standard error, as it is. */
void log_writer_open(int fd);
/* Choose the format (log_json.h), before threads start. */
void log_writer_use_json(bool json);
/* A sink for log_set(). */
void log_writer_line(enum log_level level, const char *line);
/* Why the node exits, for people, with its newline. */
void log_writer_text(const char *text);
/* The same for an error, which is given the program's name and flushed. */
void log_writer_fatal(const char *error);
/* Write what is queued, waiting for at most so long. */
void log_writer_flush(unsigned wait_ms);
struct log_drops log_writer_drops(void);

#endif
