/* log_json.h - a log line as a JSON object, for `log-format: json`. */
#ifndef NODE_SHELL_LOG_LOG_JSON_H
#define NODE_SHELL_LOG_LOG_JSON_H

#include "proto/base/bytes.h"

/* Append `line` (proto/base/log.h) as an object with time, level, event, its
 * fields, and `message` unless that is NULL; no newline. All values are
 * strings, so a field has one type in every event. The first use of a key
 * wins. In a value that is not UTF-8, bytes above ASCII become '?'. */
void log_json(const char *time, const char *level, const char *line,
              const char *message, struct buf *out);

#endif
