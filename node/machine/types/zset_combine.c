/* zset_combine.c - unions, intersections and differences of sorted sets.
 *
 * Sets count as sorted sets whose scores are 1. The result is built and sorted
 * in the call's memory, and then returned or stored. */
#include "node/machine/calls/functions.h"

#include <math.h>
#include <stdlib.h>

#include "node/machine/calls/merge_sort.h"
#include "node/machine/types/zset.h"

/* With more than SOURCES_FEW sources, member lookups are capped at FINDS_MAX.
 * The limit on pages read does not bound them, because a key may be
 * repeated. */
enum { SOURCES_FEW = 16, FINDS_MAX = 1 << 24 };

enum how { UNION, INTER, DIFF };
enum aggregate { SUM, MIN, MAX };

struct source {
    struct collection *k;
    bool plain;     /* a plain set, without scores */
    uint32_t place; /* index among the source keys */
    double weight;
};

struct member {
    struct slice name;
    double score;
    uint32_t source;
};

struct combining {
    struct call *c;
    enum how how;
    enum aggregate aggregate;
    bool stores, counts, scores;
    int64_t limit; /* ZINTERCARD's LIMIT; 0: none */
    struct source *sources;
    uint32_t n_sources, walked;
    struct member *members;
    uint64_t n, room;
};

/* ---- arguments ---- */

static bool open_sources(struct combining *m)
{
    struct call *c = m->c;
    uint32_t first = (uint32_t)c->kind->counted + 1;
    int64_t n;

    if (!call_integer(c, first - 1, NULL, &n))
        return false;
    if (n < 1)
        call_error(c, "ERR at least 1 input key is needed for '%s' command",
                   c->kind->name);
    else if (n > c->n - first)
        call_syntax_error(c);
    else
        m->sources = call_alloc(c, (size_t)n * sizeof *m->sources);
    if (!m->sources)
        return false;
    m->n_sources = (uint32_t)n;
    for (uint32_t i = 0; i < m->n_sources; i++) {
        struct source *s = &m->sources[i];
        struct held h;
        call_read(c, c->words[first + i], 0, &h);
        *s = (struct source){.plain = h.type == LAYOUT_TYPE_SET, .place = i,
                             .weight = 1};
        s->k = collection_open(c, c->words[first + i],
                               s->plain ? LAYOUT_TYPE_SET : LAYOUT_TYPE_ZSET);
        if (!s->k)
            return false;
    }
    return true;
}

static void parse_aggregate(struct combining *m, uint32_t i)
{
    if (call_is(m->c, i, "SUM"))
        m->aggregate = SUM;
    else if (call_is(m->c, i, "MIN"))
        m->aggregate = MIN;
    else if (call_is(m->c, i, "MAX"))
        m->aggregate = MAX;
    else
        call_syntax_error(m->c);
}

static bool parse_options(struct combining *m)
{
    struct call *c = m->c;
    bool weighs = m->how != DIFF && !m->counts;

    for (uint32_t i = (uint32_t)c->kind->counted + 1 + m->n_sources;
         i < c->n && !c->failed; i++) {
        uint32_t more = c->n - i - 1;
        if (weighs && more >= m->n_sources && call_is(c, i, "WEIGHTS")) {
            for (uint32_t s = 0; s < m->n_sources; s++)
                call_double(c, ++i, "ERR weight value is not a float",
                            &m->sources[s].weight);
        } else if (weighs && more && call_is(c, i, "AGGREGATE")) {
            parse_aggregate(m, ++i);
        } else if (!m->stores && !m->counts && call_is(c, i, "WITHSCORES")) {
            m->scores = true;
        } else if (m->counts && more && call_is(c, i, "LIMIT")) {
            call_integer_in(c, ++i, 0, INT64_MAX, "ERR LIMIT can't be negative",
                            &m->limit);
        } else {
            call_syntax_error(c);
        }
    }
    return !c->failed;
}

/* ---- scores ---- */

static double weighed(const struct source *s, const struct element *e)
{
    /* volatile prevents a fused multiply-add, which would round differently. */
    volatile double product = s->weight * (s->plain ? 1 : e->score);

    return product;
}

static double or_zero(double score)
{
    return isnan(score) ? 0 : score;
}

static double aggregated(enum aggregate how, double so_far, double score)
{
    if (how == SUM)
        return or_zero(so_far + score);
    return (how == MIN ? score < so_far : score > so_far) ? score : so_far;
}

/* ---- gathering ---- */

/* Returns true if `e` is in the intersection or difference, and updates
 * `*score`. */
static bool belongs(const struct combining *m, const struct element *e,
                    double *score)
{
    for (uint32_t i = 1; i < m->n_sources; i++) {
        const struct source *s = &m->sources[i];
        struct element other = *e;
        bool found = s->k == m->sources[0].k ||
                     collection_find(s->k, e->name, &other);
        pause_point(1);
        if (found == (m->how == DIFF))
            return false;
        if (found)
            *score = aggregated(m->aggregate, *score, weighed(s, &other));
    }
    return true;
}

static bool gather(void *arg, const struct element *e)
{
    struct combining *m = arg;
    double score = or_zero(weighed(&m->sources[m->walked], e));

    if (m->how == UNION || belongs(m, e, &score)) {
        if (m->n < m->room)
            m->members[m->n] =
                (struct member){call_keep(m->c, e->name), score, m->walked};
        m->n++;
    }
    if (m->limit && m->n == (uint64_t)m->limit)
        return false;
    return !call_aborted(m->c);
}

static int by_count(const void *a, const void *b)
{
    const struct source *x = a, *y = b;
    uint64_t nx = collection_count(x->k), ny = collection_count(y->k);

    pause_point(1);
    if (nx != ny)
        return nx < ny ? -1 : 1;
    return (x->place > y->place) - (x->place < y->place);
}

static int by_name(const void *a, const void *b)
{
    const struct member *x = a, *y = b;
    int order = slice_compare(x->name, y->name);

    call_pause_bytes(MIN_OF(x->name.size, y->name.size));
    return order ? order : (x->source > y->source) - (x->source < y->source);
}

static struct element element_of(const struct member *m)
{
    return (struct element){.name = m->name, .score = m->score};
}

static int by_score(const void *a, const void *b)
{
    struct element x = element_of(a), y = element_of(b);

    call_pause_bytes(x.score == y.score ? MIN_OF(x.name.size, y.name.size) : 0);
    return zset_compare(&x, &y);
}

/* Merges members with the same name, aggregating their scores. */
static void merge(struct combining *m)
{
    uint64_t n = 0;

    merge_sort(m->members, m->n, sizeof *m->members, by_name);
    for (uint64_t i = 0; i < m->n; i++) {
        const struct member *next = &m->members[i];
        call_pause_bytes(next->name.size);
        if (n && slice_equal(m->members[n - 1].name, next->name))
            m->members[n - 1].score =
                aggregated(m->aggregate, m->members[n - 1].score, next->score);
        else
            m->members[n++] = *next;
    }
    m->n = n;
}

static bool combine(struct combining *m)
{
    enum { MEMBERS_MAX = CALL_MEMORY_MAX / sizeof(struct member) + 1 };
    uint32_t walks = m->how == UNION ? m->n_sources : 1;

    if (m->how != DIFF)
        qsort(m->sources, m->n_sources, sizeof *m->sources, by_count);
    if (m->how != UNION && m->n_sources > SOURCES_FEW &&
        collection_count(m->sources[0].k) > FINDS_MAX / m->n_sources) {
        call_stop(m->c, STATUS_TOO_LARGE);
        return false;
    }
    for (uint32_t i = 0; i < walks && !m->counts; i++) {
        pause_point(1);
        m->room += MIN_OF(collection_count(m->sources[i].k), MEMBERS_MAX);
    }
    m->members = call_alloc(m->c, m->room * sizeof *m->members);
    if (!m->members)
        return false;
    for (m->walked = 0; m->walked < walks; m->walked++) {
        struct collection *k = m->sources[m->walked].k;
        (m->limit ? collection_walk_lazy : collection_walk)(
            k, 0, collection_count(k), false, gather, m);
    }
    if (call_over(m->c) || m->counts)
        return !call_over(m->c);
    m->n = MIN_OF(m->n, m->room);
    if (m->how == UNION)
        merge(m);
    merge_sort(m->members, m->n, sizeof *m->members, by_score);
    return true;
}

/* ---- the result ---- */

static void store(const struct combining *m)
{
    static const enum key_event key_events[] = {[UNION] = KEY_EVENT_ZUNIONSTORE,
                                                [INTER] = KEY_EVENT_ZINTERSTORE,
                                                [DIFF] = KEY_EVENT_ZDIFFSTORE};
    struct collection *to =
        collection_create(m->c, m->c->words[1], LAYOUT_TYPE_ZSET);
    struct bulk b = {to};

    if (!to)
        return;
    for (uint64_t i = 0; i < m->n && !call_over(m->c); i++) {
        struct element e = element_of(&m->members[i]);
        bulk_add(&b, &e);
    }
    bulk_end(&b);
    collection_end(to, key_events[m->how]);
}

static void answer_members(const struct combining *m)
{
    collection_visit *each = zset_begin(m->c, m->n, m->scores);

    for (uint64_t i = 0; i < m->n; i++) {
        struct element e = element_of(&m->members[i]);
        if (!each(m->c, &e))
            return;
    }
}

void call_zcombine(struct call *c)
{
    unsigned n = c->kind->number;
    struct combining m = {.c = c, .how = INTER,
                          .stores = c->kind->traits & CALL_STORES,
                          .counts = n == CALL_ZINTERCARD};

    if (n == CALL_ZUNION || n == CALL_ZUNIONSTORE)
        m.how = UNION;
    if (n == CALL_ZDIFF || n == CALL_ZDIFFSTORE)
        m.how = DIFF;
    if (!open_sources(&m) || !parse_options(&m) || !combine(&m))
        return;
    if (m.stores)
        store(&m);
    if (m.stores || m.counts)
        answer_integer(c->out, (int64_t)m.n);
    else
        answer_members(&m);
}
