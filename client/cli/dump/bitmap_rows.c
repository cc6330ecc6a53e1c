/* bitmap_rows.c - see bitmap_rows.h. */
#include "client/cli/dump/bitmap_rows.h"

#include <inttypes.h>

#include "client/cli/dump/collection_types.h"
#include "proto/call/calls.h"

enum {
    READ_BYTES = 128 << 10, /* per GETRANGE */
    GAP_BYTES = 512,        /* so many zeroes end an element */
};

/* ---- dump ---- */

/* Runs `command key`, followed by `n` numbers. The caller frees `*out`. */
static enum coat_status ask(const struct collection_dump *d,
                            const char *command, const uint64_t numbers[2],
                            size_t n, struct coat_answer **out)
{
    struct coat_bytes w[4] = {word(command), {d->key.data, d->key.size}};
    char text[2][PLACE_BYTES];
    enum coat_status rv;

    for (size_t i = 0; i < n; i++) {
        snprintf(text[i], sizeof text[i], "%" PRIu64, numbers[i]);
        w[2 + i] = word(text[i]);
    }
    *out = NULL;
    rv = d->run(d->arg, w, 2 + n, out);
    return !rv && (*out)->kind == COAT_ANSWER_ERROR ? COAT_WRONG_TYPE : rv;
}

enum coat_status bitmap_rows_length(const struct collection_dump *d,
                                    uint64_t *out)
{
    struct coat_answer *a;
    enum coat_status rv = ask(d, "STRLEN", (uint64_t[2]){0}, 0, &a);

    *out = rv ? 0 : (uint64_t)a->integer;
    coat_answer_free(a);
    return !rv && !*out ? COAT_WRONG_TYPE : rv;
}

static void split(uint64_t offset, struct slice bytes, bitmap_rows_visit *visit,
                  void *arg)
{
    for (size_t start = 0, end; start < bytes.size; start = end) {
        end = start + 1;
        if (!bytes.data[start])
            continue;
        for (size_t i = end; i < bytes.size && i - end < GAP_BYTES; i++)
            end = bytes.data[i] ? i + 1 : end;
        visit(arg, offset + start, slice_of(bytes.data + start, end - start));
    }
}

enum coat_status bitmap_rows_next(const struct collection_dump *d,
                                  uint64_t length, uint64_t *at,
                                  bitmap_rows_visit *visit, void *arg)
{
    struct coat_answer *a;
    enum coat_status rv = ask(d, "BITPOS", (uint64_t[]){1, *at}, 2, &a);
    /* Reading ranges also works where the search reads too many pages. */
    const uint64_t start = rv               ? *at
                           : a->integer < 0 ? length
                                            : (uint64_t)a->integer / 8;

    coat_answer_free(a);
    if (rv && rv != COAT_TOO_LARGE)
        return rv;
    *at = MIN_OF(start + READ_BYTES, length);
    if (start >= length)
        return COAT_OK;
    rv = ask(d, "GETRANGE", (uint64_t[]){start, *at - 1}, 2, &a);
    if (!rv)
        split(start, slice_of(a->bytes.data, a->bytes.size), visit, arg);
    coat_answer_free(a);
    return rv;
}

/* ---- load ---- */

/* Reads an element of collection_load's `texts`. Returns false if its offset is
 * no number. */
static bool next_element(struct reader *in, int64_t *offset,
                         struct slice *bytes)
{
    const struct slice number = reader_bytes(in, reader_u32(in));

    *bytes = reader_bytes(in, reader_u32(in));
    (void)reader_u32(in); /* the end of the element */
    return call_word_integer(number, offset) && *offset >= 0;
}

const char *bitmap_rows_check(struct collection_load *l, bool fits)
{
    struct reader in = reader_of(buf_slice(&l->texts));
    struct slice bytes;
    int64_t offset;

    if (fits && l->first) {
        fits = next_element(&in, &l->length, &bytes) && !bytes.size &&
               l->length && l->length <= STRING_SPARSE_MAX;
    }
    while (fits && reader_left(&in))
        fits = next_element(&in, &offset, &bytes) && bytes.size &&
               offset <= l->length - (int64_t)bytes.size;
    return fits ? NULL
                : "the elements of a bitmap must be [length, \"\"] with a "
                  "length of up to 512 MiB, and then [offset, bytes] within "
                  "that length; write numbers inside strings";
}

enum coat_status bitmap_rows_run(const struct collection_load *l,
                                 collection_run *run, void *arg)
{
    struct reader in = reader_of(buf_slice(&l->texts));
    enum coat_status rv = COAT_OK;
    struct slice bytes;
    int64_t offset;

    while (!rv && reader_left(&in) && next_element(&in, &offset, &bytes)) {
        struct coat_bytes w[] = {word("SETRANGE"), {l->key.data, l->key.size},
                                 {0}, {bytes.data, bytes.size}};
        char text[PLACE_BYTES];

        if (!bytes.size) { /* clearing the last bit sets the length */
            w[0] = word("SETBIT");
            w[3] = word("0");
            offset = offset * 8 - 1;
        }
        snprintf(text, sizeof text, "%" PRId64, offset);
        w[2] = word(text);
        rv = run(arg, w, ARRAY_LEN(w), NULL);
    }
    return rv;
}
