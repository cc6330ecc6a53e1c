/* type_zset.c - sorted-set commands on single members, and pops. */
#include "node/machine/calls/functions.h"

#include <math.h>

#include "node/machine/types/zset.h"

static struct collection *open_zset(struct call *c, uint32_t i)
{
    return collection_open(c, c->words[i], LAYOUT_TYPE_ZSET);
}

/* ---- ZADD, ZINCRBY ---- */

enum { NX = 1, XX = 2, GT = 4, LT = 8, CH = 16, INCR = 32 };

struct adding {
    struct call *c;
    struct collection *k;
    unsigned options;
    uint64_t updated;
    bool done;    /* no option prevented the last update */
    double score; /* resulting score, if `done` */
};

/* Parses ZADD's options. Returns the index of the first score, or 0 on
 * error. */
static uint32_t add_options(struct call *c, unsigned *options)
{
    static const char *const names[] = {"NX", "XX", "GT", "LT", "CH", "INCR"};
    unsigned o = c->kind->number == CALL_ZINCRBY ? INCR : 0, which = 0;
    uint32_t i = 2;

    while (which < ARRAY_LEN(names)) {
        if (!call_is(c, i, names[which])) {
            which++;
            continue;
        }
        o |= 1U << which;
        which = 0;
        i++;
    }
    if (i == c->n || (c->n - i) % 2)
        call_syntax_error(c);
    else if (o & NX && o & XX)
        call_error(c, "ERR XX and NX options at the same time are not "
                      "compatible");
    else if (__builtin_popcount(o & (NX | GT | LT)) > 1)
        call_error(c, "ERR GT, LT, and/or NX options at the same time are not "
                      "compatible");
    else if (o & INCR && c->n - i > 2)
        call_error(c, "ERR INCR option supports a single increment-element "
                      "pair");
    *options = o;
    return c->failed ? 0 : i;
}

/* Returns true if it has added a member. */
static bool add_one(void *arg, const struct element *given)
{
    struct adding *a = arg;
    struct element e = *given, old;
    bool found = collection_find(a->k, e.name, &old);

    a->done = false;
    if (a->options & (found ? NX : XX))
        return false;
    if (found && a->options & INCR)
        e.score += old.score;
    if (isnan(e.score)) {
        call_error(a->c, "ERR resulting score is not a number (NaN)");
        return false;
    }
    if (found && ((a->options & GT && e.score <= old.score) ||
                  (a->options & LT && e.score >= old.score)))
        return false;
    a->done = true;
    a->score = e.score;
    if (found && e.score == old.score)
        return false;
    collection_put(a->k, &e);
    a->updated += found;
    return !found;
}

void call_zadd(struct call *c)
{
    struct adding a = {c};
    uint32_t first = add_options(c, &a.options);
    uint32_t n = (c->n - first) / 2;
    double *scores = first ? call_alloc(c, n * sizeof *scores) : NULL;
    struct bulk b = {.put = add_one, .arg = &a};
    uint64_t added;

    if (!scores)
        return;
    for (uint32_t i = 0; i < n; i++)
        if (!call_double(c, first + 2 * i, NULL, &scores[i]))
            return;
    a.k = b.k = open_zset(c, 1);
    if (!a.k)
        return;
    for (uint32_t i = 0; i < n && !c->failed; i++) {
        const struct element e = {.name = c->words[first + 2 * i + 1],
                                  .score = scores[i]};

        if (a.options & XX)
            add_one(&a, &e);
        else
            bulk_add(&b, &e);
    }
    added = bulk_end(&b);
    collection_end(a.k, a.options & INCR ? KEY_EVENT_ZINCR : KEY_EVENT_ZADD);
    if (!(a.options & INCR))
        answer_integer(c->out,
                       (int64_t)(added + (a.options & CH ? a.updated : 0)));
    else if (a.done)
        answer_double(c->out, a.score);
    else
        answer_null(c->out);
}

/* ---- members ---- */

void call_zrem(struct call *c)
{
    struct collection *k = open_zset(c, 1);
    int64_t gone = 0;

    if (!k)
        return;
    for (uint32_t i = 2; i < c->n; i++)
        gone += collection_remove(k, c->words[i]);
    collection_end(k, KEY_EVENT_ZREM);
    answer_integer(c->out, gone);
}

void call_zcard(struct call *c)
{
    const struct collection *k = open_zset(c, 1);

    if (k)
        answer_integer(c->out, (int64_t)collection_count(k));
}

void call_zscore(struct call *c)
{
    struct collection *k = open_zset(c, 1);
    struct element e;

    if (!k)
        return;
    if (c->kind->number == CALL_ZMSCORE)
        answer_begin(c->out, ANSWER_ARRAY, c->n - 2);
    for (uint32_t i = 2; i < c->n; i++) {
        if (collection_find(k, c->words[i], &e))
            answer_double(c->out, e.score);
        else
            answer_null(c->out);
    }
}

void call_zrank(struct call *c)
{
    bool scored = call_is(c, 3, "WITHSCORE");
    struct collection *k;
    struct element e;
    uint64_t rank;

    if (c->n > 4)
        call_arity_error(c);
    else if (c->n == 4 && !scored)
        call_syntax_error(c);
    k = c->failed ? NULL : open_zset(c, 1);
    if (!k)
        return;
    if (!collection_find(k, c->words[2], &e)) {
        (scored ? answer_no_array : answer_null)(c->out);
        return;
    }
    rank = collection_search_member(
        k, &(struct member_bound){c->words[2], &e.score});
    if (c->kind->number == CALL_ZREVRANK)
        rank = collection_count(k) - 1 - rank;
    if (scored)
        answer_begin(c->out, ANSWER_ARRAY, 2);
    answer_integer(c->out, (int64_t)rank);
    if (scored)
        answer_double(c->out, e.score);
}

/* ---- pops ---- */

static bool answer_nested(void *arg, const struct element *e)
{
    struct call *c = arg;

    answer_begin(c->out, ANSWER_ARRAY, 2);
    return zset_answer_scored(c, e);
}

/* Returns the first non-empty set among `n` keys from argument `*i`, or
 * NULL. */
static struct collection *first_filled(struct call *c, uint32_t *i, uint32_t n)
{
    for (; n; n--, ++*i) {
        struct collection *k = open_zset(c, *i);
        if (!k || collection_count(k))
            return k;
    }
    return NULL;
}

static void pop(struct call *c, struct collection *k, uint64_t n, bool most,
                collection_visit *visit)
{
    uint64_t from = most ? collection_count(k) - n : 0;

    if (!n)
        return;
    collection_walk(k, from, n, most, visit, c);
    collection_cut(k, from, n);
    collection_end(k, most ? KEY_EVENT_ZPOPMAX : KEY_EVENT_ZPOPMIN);
}

void call_zpop(struct call *c)
{
    struct collection *k;
    int64_t asked = 1;
    uint64_t n;

    if (c->n > 3)
        call_syntax_error(c);
    else if (c->n == 3)
        call_integer_in(c, 2, 0, INT64_MAX,
                        "ERR value is out of range, must be positive", &asked);
    k = c->failed ? NULL : open_zset(c, 1);
    if (!k)
        return;
    n = MIN_OF((uint64_t)asked, collection_count(k));
    if (c->n == 3)
        answer_begin(c->out, ANSWER_PAIRS, (uint32_t)n);
    else
        answer_begin(c->out, ANSWER_ARRAY, 2 * (uint32_t)n);
    pop(c, k, n, c->kind->number == CALL_ZPOPMAX, zset_answer_scored);
}

void call_bzpop(struct call *c)
{
    uint32_t i = 1;
    struct collection *k =
        call_timeout(c, c->n - 1) ? first_filled(c, &i, c->n - 2) : NULL;

    if (!k) {
        answer_no_array(c->out);
        return;
    }
    answer_begin(c->out, ANSWER_ARRAY, 3);
    answer_bytes(c->out, c->words[i]);
    pop(c, k, 1, c->kind->number == CALL_BZPOPMAX, zset_answer_scored);
}

void call_zmpop(struct call *c)
{
    uint32_t i = (uint32_t)c->kind->counted + 1;
    struct collection *k = NULL;
    struct multi_pop p;
    uint64_t n;

    if (call_parse_multi_pop(c, "MIN", "MAX", &p))
        k = first_filled(c, &i, p.keys);
    if (!k) {
        answer_no_array(c->out);
        return;
    }
    n = MIN_OF(p.count, collection_count(k));
    answer_begin(c->out, ANSWER_ARRAY, 2);
    answer_bytes(c->out, c->words[i]);
    answer_begin(c->out, ANSWER_ARRAY, (uint32_t)n);
    pop(c, k, n, p.last, answer_nested);
}
