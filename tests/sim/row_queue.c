/* row_queue.c - a list as a queue: each element is popped once, in order. See
 * rows.h.
 *
 * The first asker pushes numbers, one higher than the other; the others pop. */
#include "tests/sim/rows.h"

#include <inttypes.h>

#include "tests/sim/model.h"
#include "tests/sim/stored_calls.h"

enum { BATCH_MAX = 30, DIGITS = 20, AHEAD_MAX = 400 };
enum fate { ASKED, PUSHED, POPPED };

struct queue_row {
    struct buf fates;      /* by number - 1 */
    uint64_t popped;       /* the highest that was heard of */
    uint64_t doubtful;     /* elements that may have been popped for nobody */
    struct {
        uint64_t floor;    /* pops: `popped` when it asked; else its first */
        unsigned n;
    } of[ASKERS_OF_ROW_MAX];
    struct wording words;  /* scratch, both */
    struct buf value;
};

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

static struct slice key_of(const struct rows *r)
{
    return rows_key(r, 1, "%s", "queue");
}

static void next(struct asker *x)
{
    struct queue_row *s = x->row;
    /* Those who pop are slower: it grows into a tree, and runs empty. */
    unsigned n = 1 + (unsigned)asker_below(x, x->number ? 8 : BATCH_MAX);
    struct call_words w;
    struct operation o;

    if (!stored_calls_may(x->of))
        return;
    if (!x->number && s->fates.size > s->popped + AHEAD_MAX) {
        x->rest = 1 + asker_below(x, 5000);
        s->of[0].n = 0;
        if (asker_below(x, 4))
            return;
    }
    s->of[x->number].n = n;
    s->of[x->number].floor = x->number ? s->popped : s->fates.size;
    wording_begin(&s->words, x->number ? "lpop" : "rpush", key_of(x->of));
    if (x->number)
        wording_add(&s->words, "%u", n);
    for (unsigned i = 0; !x->number && i < n; i++) {
        buf_u8(&s->fates, ASKED);
        wording_add(&s->words, "%0*zu", DIGITS, s->fates.size);
    }
    w = wording_end(&s->words);
    buf_clear(&s->value);
    call_encode(&w, 0, &s->value, &o);
    asker_ask(x, 1, &o);
}

/* The next number of an answer: beyond `last`, and not popped yet. */
static uint64_t take(struct rows *r, struct queue_row *s, struct reader *in,
                     uint64_t last)
{
    struct answer_item item;
    uint64_t n;

    if (answer_read(in, &item) != STATUS_OK || item.kind != ANSWER_BYTES)
        cluster_fail(r->c, "queue: %s", "an answer that has no element");
    n = (uint64_t)rows_number(r, item.bytes);
    if (n <= last || n > s->fates.size || s->fates.data[n - 1] == POPPED)
        cluster_fail(r->c, "queue: %" PRIu64 " behind %" PRIu64 ": out of its "
                     "order, or once more", n, last);
    return n;
}

static uint32_t count_of(struct rows *r, struct reader *in)
{
    struct answer_item item;

    if (answer_read(in, &item) != STATUS_OK ||
        (item.kind != ANSWER_ARRAY && item.kind != ANSWER_NO_ARRAY))
        cluster_fail(r->c, "queue: %s", "an answer that is no array");
    return item.kind == ANSWER_ARRAY ? item.n : 0;
}

static void told(struct asker *x, const struct reply *r)
{
    struct queue_row *s = x->row;
    uint64_t last = s->of[x->number].floor;
    struct reader in = reader_of(r->value);

    if (r->status == STATUS_EXPIRED || r->status == STATUS_WRONG_VERSION) {
        s->doubtful += x->number ? s->of[x->number].n : 0;
        return;
    }
    if (r->status != STATUS_OK)
        rows_fail(x, "told %s", status_name(r->status));
    for (unsigned i = 0; !x->number && i < s->of[0].n; i++)
        if (s->fates.data[last + i] == ASKED)
            s->fates.data[last + i] = PUSHED;
    for (uint32_t n = x->number ? count_of(x->of, &in) : 0; n; n--) {
        last = take(x->of, s, &in, last);
        s->fates.data[last - 1] = POPPED;
        s->popped = MAX_OF(s->popped, last);
    }
}

static void quiet(struct rows *r, void *row)
{
    struct queue_row *s = row;
    uint64_t last = s->popped, missing = 0;
    struct stored_calls on;
    struct call_words w;
    struct reader in;

    for (size_t i = 0; i < s->fates.size; i++)
        missing += s->fates.data[i] == PUSHED;
    wording_begin(&s->words, "lrange", key_of(r));
    wording_add(&s->words, "%d", 0);
    wording_add(&s->words, "%d", -1);
    w = wording_end(&s->words);
    stored_calls_begin(&on, r, 0, key_of(r));
    in = reader_of(stored_calls_run(&on, &w));
    for (uint32_t n = count_of(r, &in); n; n--) {
        last = take(r, s, &in, last);
        missing -= s->fates.data[last - 1] == PUSHED;
    }
    stored_calls_end(&on);
    if (missing > s->doubtful)
        cluster_fail(r->c, "queue: %" PRIu64 " elements are missing, %" PRIu64
                     " may have been popped for nobody", missing, s->doubtful);
}

static void release(void *row)
{
    struct queue_row *s = row;

    buf_release(&s->fates);
    wording_release(&s->words);
    buf_release(&s->value);
}

const struct row_kind row_queue = {
    .asker = {next, told}, .bytes = sizeof(struct queue_row), .init = init,
    .quiet = quiet, .release = release,
};
