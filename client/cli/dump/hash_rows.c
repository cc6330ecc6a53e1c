/* hash_rows.c - see hash_rows.h. */
#include "client/cli/dump/hash_rows.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/call/calls.h"

enum { NUMBER_BYTES = 24, GONE = -2, NO_DEADLINE = -1 };

/* Storage for the strings of one element. */
struct field_texts {
    struct coat_answer texts[3];
    char deadline[NUMBER_BYTES];
};

/* Fetches the expiry times of the fields in `pairs`. `*out` stays NULL if no
 * field can have one. */
static enum coat_status ask(const struct collection_dump *d,
                            const struct coat_answer *pairs,
                            struct coat_answer **out)
{
    size_t n = pairs->n / 2;
    struct coat_bytes *words = xcalloc(4 + n, sizeof *words);
    char count[NUMBER_BYTES];
    enum coat_status rv;

    words[0] = COAT_STR("HPEXPIRETIME");
    words[1] = COAT_BYTES(d->key.data, d->key.size);
    words[2] = COAT_STR("FIELDS");
    words[3] =
        COAT_BYTES(count, (size_t)snprintf(count, sizeof count, "%zu", n));
    for (size_t i = 0; i < n; i++)
        words[4 + i] = pairs->items[2 * i].bytes;
    rv = d->run(d->arg, words, 4 + n, out);
    free(words);
    /* COAT_TOO_LARGE asks for a retry with fewer fields. A single field that is
     * too large for this request cannot have an expiry time, so that is no
     * error. */
    if (rv == COAT_VALUE_TOO_LARGE)
        return n > 1 ? COAT_TOO_LARGE : COAT_OK;
    return rv;
}

static struct coat_answer *join(const struct coat_answer *pairs, size_t n,
                                const struct coat_answer *deadlines)
{
    struct coat_answer *all =
        xcalloc(1, (1 + n) * sizeof *all + n * sizeof(struct field_texts));
    struct field_texts *f = (void *)(all + 1 + n);

    *all = (struct coat_answer){.kind = COAT_ANSWER_ARRAY, .items = all + 1};
    for (size_t i = 0; i < n; i++, f++) {
        int64_t ms = deadlines ? deadlines->items[i].integer : NO_DEADLINE;
        int size = snprintf(f->deadline, sizeof f->deadline, "%" PRId64, ms);
        if (ms == GONE)
            continue;
        f->texts[0] = pairs->items[2 * i];
        f->texts[1] = pairs->items[2 * i + 1];
        f->texts[2] = (struct coat_answer){
            .kind = COAT_ANSWER_BYTES, .bytes = {f->deadline, (size_t)size}};
        all[++all->n] = (struct coat_answer){
            .kind = COAT_ANSWER_ARRAY, .n = ms > 0 ? 3 : 2, .items = f->texts};
    }
    return all;
}

enum coat_status hash_rows_elements(const struct collection_dump *d,
                                    const struct coat_answer *pairs,
                                    struct coat_answer **out)
{
    struct coat_answer *a = NULL;
    size_t n = pairs->n / 2;
    enum coat_status rv = n ? ask(d, pairs, &a) : COAT_OK;

    if (a && a->kind == COAT_ANSWER_ERROR &&
        !strncmp(a->bytes.data, "WRONGTYPE", 9))
        n = 0; /* the hash was replaced, so its fields are gone */
    else if (a && (a->kind != COAT_ANSWER_ARRAY || a->n != n))
        rv = COAT_BAD_MESSAGE;
    *out = rv ? NULL : join(pairs, n, a);
    coat_answer_free(a);
    return rv;
}

bool hash_rows_is_deadline(struct slice text)
{
    int64_t ms;

    return call_word_integer(text, &ms) && ms > 0 &&
           (uint64_t)ms <= OPERATION_EXPIRE_MAX;
}
