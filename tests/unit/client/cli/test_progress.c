/* test_progress.c - the line that tells how far something is. */
#include "tests/unit/test.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/cli/progress.h"

static uint64_t now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* Broken: a log file would be full of bars; or a person would see none. */
TEST(only_whom_it_is_for_sees_a_bar)
{
    for (int shown = 0; shown < 2; shown++) {
        struct progress p;
        char *text;
        size_t size;
        FILE *f = open_memstream(&text, &size);
        uint64_t began = now_ms();
        bool soon;
        progress_begin(&p, f, shown, "keys");
        progress_at(&p, 50, 1, 2);
        progress_at(&p, 51, 1, 2); /* too soon: not told */
        soon = now_ms() - began < PROGRESS_EVERY_MS; /* unless held up */
        progress_end(&p, 100);
        fclose(f);
        assert_true(!strstr(text, "[###############               ]  50% 50 "
                                  "keys") == !shown);
        assert_true(!soon || !strstr(text, "51 keys"));
        assert_non_null(strstr(text, "100 keys in "));
        free(text);
    }
}

/* Breaks if a long restore in a job is silent, or floods its log. */
TEST(a_log_gets_occasional_lines)
{
    struct progress p;
    char text[200] = "";
    FILE *f = fmemopen(text, sizeof text, "w");

    progress_begin(&p, f, false, "keys");
    progress_log_as(&p, "restore");
    progress_at(&p, 10, 1, 4);
    p.began -= PROGRESS_PLAIN_MS;
    progress_at(&p, 20, 2, 4);
    progress_at(&p, 30, 3, 4);
    progress_clear(&p);
    fclose(f);
    assert_string_equal(text, "coatcheck: restore: 20 keys (50%)\n");
}
