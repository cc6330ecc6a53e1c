/* progress.h - a line on a terminal that tells how far something is: a number
 * that grows (progress_at), or any text (progress_text). */
#ifndef CLIENT_CLI_PROGRESS_H
#define CLIENT_CLI_PROGRESS_H

#include <stdint.h>
#include <stdio.h>

enum {
    PROGRESS_EVERY_MS = 100,
    PROGRESS_PLAIN_MS = 10000, /* between lines that stay */
    PROGRESS_BAR_SIZE = 24, /* with the NUL */
};

struct progress {
    FILE *out;
    bool shown;           /* only on a terminal, or when told to */
    const char *what;     /* "keys" */
    uint64_t began, last; /* ms, monotonic */
    char told[160];       /* the last line that stays */
    const char *command;  /* see progress_log_as() */
};

void progress_begin(struct progress *p, FILE *out, bool shown,
                    const char *what);
/* Without a terminal, makes progress_at() log lines as progress_text() does. */
void progress_log_as(struct progress *p, const char *command);
/* `count` are done; `part` of `whole` says how far that is (whole 0: nobody
 * knows). Writes at most once in PROGRESS_EVERY_MS. */
void progress_at(struct progress *p, uint64_t count, uint64_t part,
                 uint64_t whole);
/* The last state stays, on a line of its own. */
void progress_end(struct progress *p, uint64_t count);

/* "############--------", short enough for `rest` columns beside it; "" if
 * there is no room. */
void progress_bar(const struct progress *p, char bar[PROGRESS_BAR_SIZE],
                  size_t rest, uint64_t part, uint64_t whole);
/* Write `text` in the place of the last one, cut to the terminal's width. Who
 * sees no bar gets a line every PROGRESS_PLAIN_MS, which begins with `what`, if
 * the text is another one. */
void progress_text(struct progress *p, const char *what, const char *text);
/* Take away what progress_text() has written. */
void progress_clear(struct progress *p);

#endif
