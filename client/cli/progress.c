/* progress.c - see progress.h. */
#include "client/cli/progress.h"

#include <inttypes.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>

#include "proto/base/macros.h"

enum { BAR = 30, TEXT_BAR = 20, TEXT_BAR_MIN = 5 };

static uint64_t now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

void progress_begin(struct progress *p, FILE *out, bool shown,
                    const char *what)
{
    *p = (struct progress){out, shown, what, now_ms(), 0, "", NULL};
}

void progress_log_as(struct progress *p, const char *command)
{
    p->command = command;
}

static void log_count(struct progress *p, uint64_t count, uint64_t part,
                      uint64_t whole)
{
    char text[sizeof p->told], percent[16] = "";

    if (whole)
        snprintf(percent, sizeof percent, " (%u%%)",
                 (unsigned)(part * 100 / whole));
    snprintf(text, sizeof text, "%" PRIu64 " %s%s", count, p->what, percent);
    progress_text(p, p->command, text);
}

static double per_second(const struct progress *p, uint64_t count,
                         uint64_t now)
{
    return (double)count * 1000 / (double)(now > p->began ? now - p->began : 1);
}

void progress_at(struct progress *p, uint64_t count, uint64_t part,
                 uint64_t whole)
{
    uint64_t now = now_ms();

    if (!p->shown && p->command)
        log_count(p, count, part, whole);
    if (!p->shown || now - p->last < PROGRESS_EVERY_MS)
        return;
    p->last = now;
    fputc('\r', p->out);
    if (whole) {
        unsigned full = (unsigned)(part * BAR / whole);
        fputc('[', p->out);
        for (unsigned i = 0; i < BAR; i++)
            fputc(i < full ? '#' : ' ', p->out);
        fprintf(p->out, "] %3u%% ", (unsigned)(part * 100 / whole));
    }
    fprintf(p->out, "%" PRIu64 " %s, %.0f/s   ", count, p->what,
            per_second(p, count, now));
    fflush(p->out);
}

void progress_end(struct progress *p, uint64_t count)
{
    uint64_t now = now_ms();

    if (p->shown && p->last)
        fprintf(p->out, "\r%*s\r", BAR + 50, "");
    fprintf(p->out, "%" PRIu64 " %s in %.1f s: %.0f per second\n", count,
            p->what, (double)(now - p->began) / 1000,
            per_second(p, count, now));
}

/* Of the terminal, less one column: the cursor stays on its line. */
static int width_of(FILE *terminal)
{
    struct winsize size = {0};

    if (ioctl(fileno(terminal), TIOCGWINSZ, &size) || size.ws_col < 2)
        return 79;
    return size.ws_col - 1;
}

void progress_bar(const struct progress *p, char bar[PROGRESS_BAR_SIZE],
                  size_t rest, uint64_t part, uint64_t whole)
{
    size_t width = (size_t)width_of(p->out);
    size_t size = width > rest ? MIN_OF(width - rest, (size_t)TEXT_BAR) : 0;
    size_t full = (size_t)((double)part * (double)size / (double)whole);

    if (size < TEXT_BAR_MIN)
        size = full = 0;
    memset(bar, '-', size);
    memset(bar, '#', MIN_OF(full, size));
    bar[size] = 0;
}

void progress_text(struct progress *p, const char *what, const char *text)
{
    uint64_t now = now_ms();

    if (p->shown) {
        fprintf(p->out, "\r%.*s\033[K", width_of(p->out), text);
        fflush(p->out);
        p->last = now;
    } else if (now - (p->last ? p->last : p->began) >= PROGRESS_PLAIN_MS &&
               strncmp(p->told, text, sizeof p->told - 1) != 0) {
        fprintf(p->out, "coatcheck: %s: %s\n", what, text);
        fflush(p->out);
        snprintf(p->told, sizeof p->told, "%s", text);
        p->last = now;
    }
}

void progress_clear(struct progress *p)
{
    if (p->shown && p->last)
        fprintf(p->out, "\r\033[K");
    p->last = 0;
}
