/* zset_range.c - commands on a range of a sorted set, by rank, score or name.
 *
 * Each range is first resolved to positions; the rest of the code is shared. */
#include "node/machine/calls/functions.h"

#include <math.h>
#include <stdlib.h>

#include "node/machine/calls/piece.h"
#include "node/machine/collection/removal.h"
#include "node/machine/types/zset.h"

enum by { BY_RANK, BY_SCORE, BY_NAME };

/* One end of a range. */
struct end {
    int64_t rank;
    double score;
    struct slice name;
    int beyond;  /* -1 for "-", 1 for "+"; otherwise 0 */
    bool after; /* the bound lies after equal elements, not before */
};

struct range {
    enum by by;
    bool backwards, scores;
    int64_t offset, limit; /* negative limit: none */
    struct end least, most;
    uint64_t from, n;      /* the resolved range of positions */
};

/* ---- arguments ---- */

/* Parses a score bound. As in Redis, an empty one is 0 and an overflow is
 * infinite. */
static bool parse_score(struct slice text, bool is_most, struct end *out)
{
    enum { TEXT_MAX = 1024 };
    bool open = text.size && text.data[0] == '(';
    size_t size = text.size - open;
    char copy[TEXT_MAX + 1], *end;

    if (size > TEXT_MAX)
        return false;
    if (size)
        memcpy(copy, text.data + open, size);
    copy[size] = '\0';
    out->score = strtod(copy, &end);
    out->after = open != is_most;
    return !*end && !isnan(out->score);
}

static bool parse_name(struct slice text, bool is_most, struct end *out)
{
    uint8_t first = text.size ? text.data[0] : 0;

    if (first == '-' || first == '+') {
        out->beyond = first == '+' ? 1 : -1;
        return text.size == 1;
    }
    if (first != '(' && first != '[')
        return false;
    out->name = slice_of(text.data + 1, text.size - 1);
    out->after = (first == '(') != is_most;
    return true;
}

/* Parses the range's ends from arguments `i` and `i + 1`. */
static bool parse_ends(struct call *c, uint32_t i, struct range *r)
{
    struct slice least = c->words[i + r->backwards];
    struct slice most = c->words[i + !r->backwards];

    if (r->by == BY_RANK)
        return call_integer(c, i, NULL, &r->least.rank) &&
               call_integer(c, i + 1, NULL, &r->most.rank);
    if (r->by == BY_SCORE && (!parse_score(least, false, &r->least) ||
                              !parse_score(most, true, &r->most)))
        call_error(c, "ERR min or max is not a float");
    if (r->by == BY_NAME && (!parse_name(least, false, &r->least) ||
                             !parse_name(most, true, &r->most)))
        call_error(c, "ERR min or max not valid string range item");
    return !c->failed;
}

static bool parse_options(struct call *c, uint32_t i, struct range *r)
{
    bool stores = c->kind->number == CALL_ZRANGESTORE;
    bool general = stores || c->kind->number == CALL_ZRANGE;

    for (; i < c->n && !c->failed; i++) {
        if (!stores && call_is(c, i, "WITHSCORES")) {
            r->scores = true;
        } else if (call_is(c, i, "LIMIT") && i + 2 < c->n) {
            call_integer(c, ++i, NULL, &r->offset);
            call_integer(c, ++i, NULL, &r->limit);
        } else if (general && !r->backwards && call_is(c, i, "REV")) {
            r->backwards = true;
        } else if (general && r->by == BY_RANK && call_is(c, i, "BYSCORE")) {
            r->by = BY_SCORE;
        } else if (general && r->by == BY_RANK && call_is(c, i, "BYLEX")) {
            r->by = BY_NAME;
        } else {
            call_syntax_error(c);
        }
    }
    if (r->limit != -1 && r->by == BY_RANK)
        call_error(c, "ERR syntax error, LIMIT is only supported in "
                      "combination with either BYSCORE or BYLEX");
    if (r->scores && r->by == BY_NAME)
        call_error(c, "ERR syntax error, WITHSCORES not supported in "
                      "combination with BYLEX");
    return !c->failed;
}

/* Returns the direction and kind of range that the command implies. */
static struct range range_of(const struct call *c)
{
    struct range r = {.limit = -1};
    unsigned n = c->kind->number;

    r.backwards = n == CALL_ZREVRANGE || n == CALL_ZREVRANGEBYSCORE ||
                  n == CALL_ZREVRANGEBYLEX;
    if (n == CALL_ZRANGEBYSCORE || n == CALL_ZREVRANGEBYSCORE ||
        n == CALL_ZCOUNT || n == CALL_ZREMRANGEBYSCORE)
        r.by = BY_SCORE;
    if (n == CALL_ZRANGEBYLEX || n == CALL_ZREVRANGEBYLEX ||
        n == CALL_ZLEXCOUNT || n == CALL_ZREMRANGEBYLEX)
        r.by = BY_NAME;
    return r;
}

/* ---- positions ---- */

static bool before_score(const void *arg, const struct element *e)
{
    const struct end *end = arg;

    return e->score < end->score || (end->after && e->score == end->score);
}

static bool before_beyond(const void *arg, const struct element *e UNUSED)
{
    const struct end *end = arg;

    return end->beyond > 0;
}

static uint64_t place_of(struct collection *k, enum by by,
                         const struct end *end)
{
    if (by == BY_SCORE)
        return collection_search(k, before_score, end);
    if (end->beyond)
        return collection_search(k, before_beyond, end);
    return collection_search_member(
        k, &(struct member_bound){.name = end->name, .after = end->after});
}

static void place_ranks(const struct collection *k, struct range *r)
{
    int64_t count = (int64_t)(collection_count(k) & INT64_MAX);
    int64_t first = r->least.rank, last = r->most.rank;

    first = first < 0 ? MAX_OF(first + count, 0) : first;
    last = last < 0 ? last + count : MIN_OF(last, count - 1);
    if (first > last)
        return;
    r->n = (uint64_t)(last - first + 1);
    r->from = (uint64_t)(r->backwards ? count - 1 - last : first);
}

static void place(struct collection *k, struct range *r)
{
    uint64_t from, to, offset = (uint64_t)r->offset;

    if (r->by == BY_RANK) {
        place_ranks(k, r);
        return;
    }
    from = place_of(k, r->by, &r->least);
    to = place_of(k, r->by, &r->most);
    if (from >= to || offset >= to - from) /* includes negative offsets */
        return;
    r->n = MIN_OF(to - from - offset, (uint64_t)r->limit);
    r->from = r->backwards ? to - offset - r->n : from + offset;
}

/* Opens the sorted set in argument `i` and resolves the range that follows it.
 * Returns NULL if the call has failed or stopped. */
static struct collection *open_range(struct call *c, uint32_t i,
                                     struct range *r)
{
    struct collection *k = NULL;

    *r = range_of(c);
    if (parse_options(c, i + 3, r) && parse_ends(c, i + 1, r))
        k = collection_open(c, c->words[i], LAYOUT_TYPE_ZSET);
    if (k)
        place(k, r);
    return c->stop == STATUS_OK ? k : NULL;
}

/* ---- the calls ---- */

void call_zrange(struct call *c)
{
    struct range r;
    struct collection *k = open_range(c, 1, &r);

    if (k)
        piece_walk(c, k, r.from, r.n, r.backwards,
                   zset_begin(c, r.n, r.scores), c);
}

void call_zcount(struct call *c)
{
    struct range r;

    if (open_range(c, 1, &r))
        answer_integer(c->out, (int64_t)r.n);
}

void call_zremrange(struct call *c)
{
    static const enum key_event key_events[] = {
        [BY_RANK] = KEY_EVENT_ZREMRANGEBYRANK,
        [BY_SCORE] = KEY_EVENT_ZREMRANGEBYSCORE,
        [BY_NAME] = KEY_EVENT_ZREMRANGEBYLEX};
    struct range r;
    struct collection *k = open_range(c, 1, &r);

    if (!k)
        return;
    if (r.n) {
        const struct removal range = {
            .key = 1, .type = LAYOUT_TYPE_ZSET, .from = r.from, .n = r.n};
        if (!removal_defer(c, k, range))
            collection_cut(k, r.from, r.n);
        collection_end(k, key_events[r.by]);
    }
    answer_integer(c->out, (int64_t)r.n);
}

struct storing {
    struct call *c;
    struct bulk to;
};

static bool store(void *arg, const struct element *e)
{
    struct storing *s = arg;

    bulk_add(&s->to, e);
    return !call_over(s->c);
}

void call_zrangestore(struct call *c)
{
    struct range r;
    struct collection *k = open_range(c, 2, &r);
    struct storing s = {c};

    if (k)
        s.to.k = collection_create(c, c->words[1], LAYOUT_TYPE_ZSET);
    if (!s.to.k)
        return;
    collection_walk(k, r.from, r.n, false, store, &s);
    bulk_end(&s.to);
    collection_end(s.to.k, KEY_EVENT_ZRANGESTORE);
    answer_integer(c->out, (int64_t)r.n);
}
