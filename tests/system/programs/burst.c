/* burst.c - usage: burst ENDPOINTS COUNT WORD...
 *
 * Submits a Redis command COUNT times at once through the library. Prints each
 * integer answer, in the order of submission. */
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "client/coatcheck.h"
#include "client/coatcheck_run.h"

enum { COUNT_MAX = 4096, WORDS_MAX = 16 };

static struct coat_client *client;
static int64_t answers[COUNT_MAX];
static unsigned long pending;

static void on_reply(const struct coat_reply *r, void *user)
{
    struct coat_answer *answer = r->status ? NULL : coat_answer_of(r->value);

    if (!answer)
        errx(1, "%s: %s", coat_status_name(r->status), r->detail);
    *(int64_t *)user = answer->integer;
    coat_answer_free(answer);
    if (!--pending)
        coat_client_close(client, NULL, NULL);
}

int main(int argc, char **argv)
{
    static const struct coat_call how = {.timeout = 120000};
    const unsigned long count = argc > 3 ? strtoul(argv[2], NULL, 10) : 0;
    struct coat_options o = COAT_OPTIONS;
    struct coat_bytes words[WORDS_MAX];
    char error[COAT_ERROR_MAX];

    if (!count || count > COUNT_MAX || argc - 3 > WORDS_MAX)
        errx(2, "usage: burst ENDPOINTS COUNT WORD...");
    for (int i = 3; i < argc; i++)
        words[i - 3] = (struct coat_bytes){argv[i], strlen(argv[i])};
    o.endpoints = argv[1];
    client = coat_client_new(uv_default_loop(), &o, error, sizeof error);
    if (!client)
        errx(1, "%s", error);
    for (; pending < count; pending++)
        if (coat_run(client, words, (size_t)argc - 3, &how, on_reply,
                     &answers[pending]))
            errx(1, "not submitted: %s", coat_client_refusal(client));
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    for (unsigned long i = 0; i < count; i++)
        printf("%" PRId64 "\n", answers[i]);
    return 0;
}
