/* lcs.c - LCS: the longest common subsequence of two strings.
 *
 * Fills the table of Wagner and Fischer (1974) and backtracks from its last
 * cell. On a tie it drops a byte of the second string, which yields the same
 * subsequence as Redis. */
#include "node/machine/calls/functions.h"

/* As in Redis, a table with four bytes per cell must fit in the maximum value
 * size. The shorter string thus has fewer than 2,048 bytes. */
enum { CELLS_MAX = VALUE_BYTES_MAX / 4 };

struct lcs {
    struct slice a, b;
    uint16_t *cells;
    bool only_length, places, with_lengths;
    int64_t least; /* MINMATCHLEN: shortest match to report */
};

/* The LCS length for the first `i` bytes of a and the first `k` of b. */
static uint16_t *cell(const struct lcs *x, size_t i, size_t k)
{
    return &x->cells[i * (x->b.size + 1) + k];
}

static bool match(const struct lcs *x, size_t i, size_t k)
{
    return i && k && x->a.data[i - 1] == x->b.data[k - 1];
}

static void fill(const struct lcs *x)
{
    for (size_t i = 0; i <= x->a.size; i++)
        for (size_t k = 0; k <= x->b.size; k++) {
            if (k % 256 == 0)
                pause_point(32);
            *cell(x, i, k) =
                (uint16_t)(!i || !k         ? 0
                           : match(x, i, k) ? *cell(x, i - 1, k - 1) + 1
                                            : MAX_OF(*cell(x, i - 1, k),
                                                     *cell(x, i, k - 1)));
        }
}

/* Backtracks over the next run of common bytes, leaving `*i` and `*k` at its
 * start. Returns its length, or 0 at the end. */
static size_t next_run(const struct lcs *x, size_t *i, size_t *k)
{
    size_t n = 0;

    while (*i && *k && !match(x, *i, *k)) {
        pause_point(1);
        if (*cell(x, *i - 1, *k) > *cell(x, *i, *k - 1))
            --*i;
        else
            --*k;
    }
    for (; match(x, *i, *k); --*i, --*k)
        n++;
    return n;
}

static void answer_span(struct buf *out, size_t first, size_t n)
{
    answer_begin(out, ANSWER_ARRAY, 2);
    answer_integer(out, (int64_t)first);
    answer_integer(out, (int64_t)(first + n - 1));
}

static void answer_places(const struct lcs *x, struct buf *out)
{
    size_t i = x->a.size, k = x->b.size, list, n;
    uint32_t runs = 0;

    answer_begin(out, ANSWER_MAP, 2);
    answer_bytes(out, slice_str("matches"));
    list = answer_begin(out, ANSWER_ARRAY, 0);
    while ((n = next_run(x, &i, &k))) {
        if ((int64_t)n < x->least)
            continue;
        answer_begin(out, ANSWER_ARRAY, x->with_lengths ? 3 : 2);
        answer_span(out, i, n);
        answer_span(out, k, n);
        if (x->with_lengths)
            answer_integer(out, (int64_t)n);
        runs++;
    }
    answer_count(out, list, runs);
    answer_bytes(out, slice_str("len"));
    answer_integer(out, *cell(x, x->a.size, x->b.size));
}

static void answer_common(const struct lcs *x, struct buf *out)
{
    size_t i = x->a.size, k = x->b.size, left = *cell(x, i, k), n;
    uint8_t *text;

    answer_begin(out, ANSWER_BYTES, (uint32_t)left);
    text = buf_grow(out, left);
    while ((n = next_run(x, &i, &k))) {
        left -= n;
        memcpy(text + left, x->a.data + i, n);
    }
}

static void take_options(struct call *c, struct lcs *x)
{
    for (uint32_t i = 3; i < c->n && !c->failed; i++) {
        if (call_is(c, i, "LEN"))
            x->only_length = true;
        else if (call_is(c, i, "IDX"))
            x->places = true;
        else if (call_is(c, i, "WITHMATCHLEN"))
            x->with_lengths = true;
        else if (call_is(c, i, "MINMATCHLEN") && i + 1 < c->n)
            call_integer(c, ++i, NULL, &x->least);
        else
            call_syntax_error(c);
    }
    if (x->only_length && x->places)
        call_error(c, "ERR If you want both the length and indexes, please "
                      "just use IDX.");
}

void call_string_lcs(struct call *c)
{
    struct held a, b;
    struct lcs x = {0};
    uint64_t cells;

    call_read(c, c->words[1], HELD_WHOLE, &a);
    call_read(c, c->words[2], HELD_WHOLE, &b);
    if (a.type != LAYOUT_TYPE_BYTES || b.type != LAYOUT_TYPE_BYTES)
        call_error(c, "ERR The specified keys must contain string values");
    take_options(c, &x);
    x.a = a.body;
    x.b = b.body;
    cells = ((uint64_t)x.a.size + 1) * (x.b.size + 1);
    if (cells > CELLS_MAX)
        call_error(c, "ERR Insufficient memory, transient memory for LCS "
                      "exceeds proto-max-bulk-len");
    x.cells = call_over(c) ? NULL : call_alloc(c, cells * sizeof *x.cells);
    if (!x.cells)
        return;
    fill(&x);
    if (x.places)
        answer_places(&x, c->out);
    else if (x.only_length)
        answer_integer(c->out, *cell(&x, x.a.size, x.b.size));
    else
        answer_common(&x, c->out);
}
