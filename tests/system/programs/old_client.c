/* old_client.c - runs Redis commands through a library whose table lacks some
 * (see ../CMakeLists.txt).
 *
 *     old_client ENDPOINTS TIMEOUT-MS
 *
 * Reads one command per line, and prints its flattened answer or its status. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/coatcheck.h"
#include "proto/call/calls.h"

enum { WORDS_MAX = 512 };

/* NOLINTNEXTLINE(misc-no-recursion): as deep as an answer */
static void print(const struct coat_answer *a)
{
    if (a->kind == COAT_ANSWER_NULL)
        printf("null ");
    else if (a->kind == COAT_ANSWER_INTEGER)
        printf("%" PRId64 " ", a->integer);
    else if (a->kind == COAT_ANSWER_DOUBLE)
        printf("%g ", a->number);
    else if (a->bytes.data)
        printf("%s ", (const char *)a->bytes.data);
    for (size_t i = 0; i < a->n; i++)
        print(&a->items[i]);
}

static void run(struct coat_session *s, char *line)
{
    struct coat_bytes words[WORDS_MAX];
    struct coat_answer *a;
    enum coat_status rv;
    size_t n = 0;

    while (line && n < WORDS_MAX)
        words[n++] = COAT_STR(strsep(&line, " "));
    rv = coat_run_wait(s, words, n, NULL, &a);
    if (rv)
        printf("%s: %s", coat_status_name(rv), coat_session_detail(s));
    else
        print(a);
    putchar('\n');
    fflush(stdout);
    coat_answer_free(a);
}

int main(int argc, char **argv)
{
    struct coat_options options = COAT_OPTIONS;
    char error[COAT_ERROR_MAX], line[4096];
    struct coat_session *s;

    if (argc != 3 || call_kind_named(slice_str("hincrby")))
        return 2;
    if (coat_options_from_env(&options, error, sizeof error))
        return 2;
    options.endpoints = argv[1];
    options.timeout = (unsigned)strtoul(argv[2], NULL, 10);
    s = coat_connect(&options, error, sizeof error);
    if (!s) {
        puts(error);
        return 1;
    }
    while (fgets(line, sizeof line, stdin)) {
        line[strcspn(line, "\n")] = 0;
        run(s, line);
    }
    coat_disconnect(s);
    return 0;
}
