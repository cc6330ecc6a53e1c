/* log.c - see log.h. */
#include "proto/base/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static log_sink *sink_now;
static enum log_level level_min = LOG_LEVEL_INFO;

void log_set(log_sink *sink, enum log_level min)
{
    sink_now = sink;
    level_min = min;
}

enum { LINE_SIZE = 1024 };

/* Where the output has the format's next quote, from offset `*from` of the
 * format on; -1 if there is none. */
static PRINTF(1, 0) int next_quote(const char *fmt, size_t *from, va_list ap)
{
    const char *quote = strchr(fmt + *from, '"');
    char head[LINE_SIZE];
    va_list copy;
    int n;

    if (!quote || quote - fmt >= LINE_SIZE)
        return -1;
    *from = (size_t)(quote - fmt) + 1;
    snprintf(head, *from, "%s", fmt);
    va_copy(copy, ap);
    n = vsnprintf(NULL, 0, head, copy);
    va_end(copy);
    return n;
}

static PRINTF(3, 0) void write_line(enum log_level level, const char *event,
                                    const char *fmt, va_list ap)
{
    char line[LINE_SIZE], fields[LINE_SIZE];
    size_t from = 0;
    int quote = next_quote(fmt, &from, ap);
    va_list copy;
    int n = snprintf(line, sizeof line, "%s ", event);

    if (n < 0 || (size_t)n >= sizeof line)
        return;
    va_copy(copy, ap);
    vsnprintf(fields, sizeof fields, fmt, copy);
    va_end(copy);
    for (int i = 0; fields[i]; i++) {
        int escape = i != quote && strchr("\"\\\n", fields[i]);
        if (n + escape >= LINE_SIZE - 1)
            break;
        if (i == quote)
            quote = next_quote(fmt, &from, ap);
        if (escape)
            line[n++] = '\\';
        line[n++] = (char)(fields[i] == '\n' ? 'n' : fields[i]);
    }
    line[n] = 0;
    sink_now(level, line);
}

void log_write(enum log_level level, const char *event, const char *fmt, ...)
{
    va_list ap;

    if (!sink_now || level < level_min)
        return;
    va_start(ap, fmt);
    write_line(level, event, fmt, ap);
    va_end(ap);
}

void log_audit(const char *event, const char *fmt, ...)
{
    va_list ap;

    if (!sink_now)
        return;
    va_start(ap, fmt);
    write_line(LOG_LEVEL_INFO, event, fmt, ap);
    va_end(ap);
}
