/* type_members.c - commands that several types share: counts, membership tests,
 * scans and random elements. */
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/functions.h"
#include "node/machine/calls/merge_sort.h"
#include "node/machine/calls/piece.h"
#include "node/machine/collection/collection.h"
#include "proto/base/glob.h"
#include "proto/call/score_text.h"
#include "proto/old_levels.h"

static struct collection *open_own(struct call *c)
{
    static const uint8_t types[] = {
        [FAMILY_HASH] = LAYOUT_TYPE_HASH, [FAMILY_SET] = LAYOUT_TYPE_SET,
        [FAMILY_ZSET] = LAYOUT_TYPE_ZSET, [FAMILY_LIST] = LAYOUT_TYPE_LIST,
        [FAMILY_STREAM] = LAYOUT_TYPE_STREAM};

    return collection_open(c, c->words[1], types[c->kind->family]);
}

void call_members_count(struct call *c)
{
    struct collection *k = open_own(c);

    if (k)
        answer_integer(c->out, (int64_t)collection_live_count(k));
}

void call_members_have(struct call *c)
{
    struct collection *k = open_own(c);

    if (k && c->kind->number == CALL_SMISMEMBER)
        answer_begin(c->out, ANSWER_ARRAY, c->n - 2);
    for (uint32_t i = 2; k && i < c->n; i++)
        answer_integer(c->out, collection_find(k, c->words[i], NULL));
}

/* MEMORY USAGE reports the bytes that count toward quotas. SAMPLES is
 * ignored. */
void call_members_memory(struct call *c)
{
    struct layout_collection head = {0};
    int64_t samples;
    struct held h;

    if (!call_is(c, 1, "USAGE"))
        call_error(c, "ERR unknown subcommand '%.*s'. There is MEMORY USAGE.",
                   (int)MIN_OF(c->words[1].size, (size_t)64),
                   (const char *)c->words[1].data);
    else if (c->n < 3)
        call_error(c, "ERR wrong number of arguments for 'memory|usage' "
                      "command");
    for (uint32_t i = 3; i < c->n; i += 2)
        if (i + 1 == c->n || !call_is(c, i, "SAMPLES") ||
            !call_integer(c, i + 1, NULL, &samples) || samples < 0)
            call_syntax_error(c);
    if (c->failed || !call_read_record(c, c->words[2], 0, &h)) {
        answer_null(c->out);
        return;
    }
    if (h.type != LAYOUT_TYPE_BYTES)
        call_stop(c, layout_collection_parse(h.flags, h.body, &head));
    answer_integer(c->out, (int64_t)(c->words[2].size +
                                     (h.type ? head.bytes : h.size)));
}

/* ---- scans ---- */

struct scanning {
    struct call *c;
    const struct slice *pattern; /* NULL: all */
    /* worst-case cost of pattern matching so far */
    uint64_t steps;
    uint32_t n;                  /* items in the reply */
    bool only_names;
};

/* Parses a cursor like strtoul(), which accepts a sign. */
static bool parse_cursor(struct slice text, uint64_t *out)
{
    bool minus = text.size > 1 && text.data[0] == '-';
    size_t i = minus || (text.size > 1 && text.data[0] == '+');

    for (*out = 0; i < text.size; i++) {
        unsigned digit = text.data[i] - (unsigned)'0';
        if (digit > 9 || ckd_mul(out, *out, 10) || ckd_add(out, *out, digit))
            return false;
    }
    *out = minus ? 0 - *out : *out;
    return true;
}

/* Returns true if argument `i` is NOVALUES or NOSCORES, and applies it. */
static bool scan_names_option(struct scanning *s, uint32_t i)
{
    bool values = call_is(s->c, i, "NOVALUES");

    if (!values && !call_is(s->c, i, "NOSCORES"))
        return false;
    if (s->c->kind->family != (values ? FAMILY_HASH : FAMILY_ZSET))
        call_error(s->c, "ERR %s option can only be used in %s",
                   values ? "NOVALUES" : "NOSCORES",
                   values ? "HSCAN" : "ZSCAN");
    s->only_names = true;
    return true;
}

static bool scan_options(struct scanning *s, int64_t *count)
{
    struct call *c = s->c;

    for (uint32_t i = 3; i < c->n && !c->failed; i += 2) {
        if (scan_names_option(s, i))
            i--; /* this option takes no value */
        else if (i + 1 < c->n && call_is(c, i, "MATCH"))
            s->pattern = &c->words[i + 1];
        else if (i + 1 == c->n || !call_is(c, i, "COUNT") ||
                 !call_integer(c, i + 1, NULL, count) || *count < 1)
            call_syntax_error(c);
    }
    return !c->failed;
}

/* Formats a score for ZSCAN. Replicas cache the reply to a MULTI and must agree
 * on it, so the feature level selects the format. allows() may abort the
 * command if the level is too low. That is undone here, because either format
 * is correct. */
static struct slice scanned_score(struct call *c, double score,
                                  char text[ANSWER_DOUBLE_SIZE])
{
    enum status stop = c->stop;
    bool shortest =
        !c->host->allows || c->host->allows(c, LEVEL_OF_SHORT_SCORES);

    c->stop = stop;
    return slice_of(text, shortest ? score_text(score, text)
                                   : answer_double_text(score, text));
}

static bool matches(struct slice pattern, struct slice name)
{
    enum { STEPS = 4096 };
    struct glob g = {0};
    enum glob_verdict verdict;

    do {
        int64_t left = STEPS;

        verdict = glob_go_on(&g, pattern, name, &left);
        pause_point((size_t)(STEPS - left) / 8);
    } while (verdict == GLOB_OPEN);
    return verdict == GLOB_YES;
}

static bool answer_scanned(void *arg, const struct element *e)
{
    enum { STEPS_MAX = 1 << 30 };
    struct scanning *s = arg;
    struct call *c = s->c;
    char text[ANSWER_DOUBLE_SIZE];

    s->steps += s->pattern ? (uint64_t)s->pattern->size * e->name.size : 0;
    if (s->steps > STEPS_MAX) {
        call_stop(c, STATUS_TOO_LARGE);
        return false;
    }
    if ((s->pattern && !matches(*s->pattern, e->name)) ||
        !call_is_live(c, e->deadline))
        return true;
    call_answer_bytes(c->out, e->name);
    s->n += s->only_names ? 1 : 2;
    if (!s->only_names)
        answer_bytes(c->out,
                     c->kind->family == FAMILY_HASH
                         ? e->value
                         : scanned_score(c, e->score, text));
    return true;
}

/* Inserts the scan cursor at offset `place` of the reply. It precedes the
 * elements, but is known only after them. */
static void answer_cursor_at(struct buf *out, size_t place, uint64_t cursor)
{
    size_t behind = out->size - place, size;
    char text[24];

    size = (size_t)snprintf(text, sizeof text, "%llu",
                            (unsigned long long)cursor);
    buf_grow(out, 5 + size);
    memmove(out->data + place + 5 + size, out->data + place, behind);
    out->size = place;
    answer_bytes(out, slice_of(text, size));
    out->size += behind;
}

void call_members_scan(struct call *c)
{
    struct scanning s = {.c = c, .only_names = c->kind->family == FAMILY_SET};
    struct collection *k;
    int64_t count = 10;
    uint64_t cursor;
    size_t place;

    if (!parse_cursor(c->words[2], &cursor)) {
        call_error(c, "ERR invalid cursor");
        return;
    }
    k = open_own(c);
    if (!k || (collection_exists(k) && !scan_options(&s, &count)))
        return;
    answer_begin(c->out, ANSWER_ARRAY, 2);
    place = answer_begin(c->out, ANSWER_ARRAY, 0);
    cursor = collection_scan(k, cursor, (uint64_t)count, answer_scanned, &s);
    if (call_over(c))
        return;
    answer_count(c->out, place, s.n);
    answer_cursor_at(c->out, place, cursor);
}

/* ---- random elements ---- */

/* The most elements that can fit in a reply. */
enum { PICKS_MAX = CALL_ANSWER_MAX / 5 };

/* Returns a uniformly distributed random number below `bound`. */
static uint32_t draw(struct call *c, uint64_t bound)
{
    uint64_t drawn;

    pause_point(4); /* includes the cache misses of using the number */
    do
        drawn = rng_next(&c->rng);
    while (drawn - drawn % bound > 0 - bound);
    return (uint32_t)(drawn % bound);
}

/* A position in a sparse shuffle whose value has been swapped. */
struct moved {
    uint32_t place_1; /* position plus 1; 0: the slot is free */
    uint32_t number;
};

static struct moved *moved_of(struct moved *table, size_t slots, uint32_t place)
{
    size_t i = (size_t)(place * 0x9e3779b97f4a7c15U >> 32) & (slots - 1);

    while (table[i].place_1 && table[i].place_1 != place + 1)
        i = (i + 1) & (slots - 1);
    return &table[i];
}

/* Returns `n` distinct random positions below `count`, by a partial
 * Fisher-Yates shuffle, or NULL if the call has stopped. */
static uint32_t *draw_different(struct call *c, uint32_t count, uint32_t n)
{
    size_t slots = (size_t)4 << (31 - __builtin_clz(n));
    uint32_t *places = call_alloc(c, n * sizeof *places);
    struct moved *table = call_alloc(c, slots * sizeof *table);

    if (!places || !table)
        return NULL;
    call_fill(table, 0, slots * sizeof *table);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t other = i + draw(c, count - i);
        struct moved *here = moved_of(table, slots, i);
        struct moved *there = moved_of(table, slots, other);
        places[i] = there->place_1 ? there->number : other;
        *there = (struct moved){other + 1, here->place_1 ? here->number : i};
    }
    return places;
}

/* The positions of a hash's unexpired fields. */
struct live_places {
    struct call *c;
    uint32_t *v;
    uint32_t n, most, at;
};

static bool note_live(void *arg, const struct element *e)
{
    struct live_places *x = arg;

    if (x->n < x->most && call_is_live(x->c, e->deadline))
        x->v[x->n++] = x->at;
    x->at++;
    return x->n < x->most;
}

/* Picks random unexpired hash fields by trying random positions. Returns false
 * if that would cost more than reading all fields, or if it found too few. */
static bool sample_live(struct collection *k, uint32_t live, bool again,
                        struct live_places *x)
{
    uint32_t count = (uint32_t)collection_count(k), *tried;
    uint64_t tries = (2 * (uint64_t)x->most + 16) * (count / live + 1);
    struct element e;

    if (tries >= count || tries > 2 * (uint64_t)PICKS_MAX)
        return false;
    tried = again ? NULL : draw_different(x->c, count, (uint32_t)tries);
    for (uint32_t i = 0; i < tries && x->n < x->most && !call_aborted(x->c);
         i++) {
        x->at = tried ? tried[i] : draw(x->c, count);
        if (!collection_at(k, x->at, &e))
            e.deadline = 0; /* page missing: the call will run again */
        note_live(x, &e);
    }
    return x->n == x->most;
}

/* Returns the positions of `n` random fields among the `live` unexpired ones,
 * or NULL if the call has stopped. */
static uint32_t *draw_live(struct call *c, struct collection *k, uint32_t live,
                           uint32_t n, bool again)
{
    struct live_places some = {c, call_alloc(c, n * sizeof *some.v), .most = n};
    struct live_places all = {c, .most = live};
    uint32_t *drawn;

    if (!some.v || sample_live(k, live, again, &some))
        return some.v;
    all.v = call_alloc(c, live * sizeof *all.v);
    if (all.v)
        collection_walk(k, 0, collection_count(k), false, note_live, &all);
    drawn = again ? NULL : draw_different(c, live, n);
    if (all.n < live)
        call_stop(c, STATUS_CORRUPT);
    if (!all.v || call_over(c))
        return NULL;
    for (uint32_t i = 0; i < n; i++)
        some.v[i] = all.v[drawn ? drawn[i] : draw(c, live)];
    return some.v;
}

/* Appends a randomly picked element to the reply. A fourth argument, already
 * validated, is WITHVALUES or WITHSCORES. */
static bool answer_picked(void *arg, const struct element *e)
{
    struct call *c = arg;

    if (!call_is_live(c, e->deadline))
        return true;
    call_answer_bytes(c->out, e->name);
    if (c->n == 4 && c->kind->family == FAMILY_HASH)
        call_answer_bytes(c->out, e->value);
    else if (c->n == 4)
        answer_double(c->out, e->score);
    return true;
}

static void answer_place(struct call *c, struct collection *k, uint32_t place)
{
    struct element e;

    if (collection_at(k, place, &e))
        answer_picked(c, &e);
}

/* Replies with a random element, or null, and returns its position. */
static uint32_t pick_one(struct call *c, struct collection *k)
{
    uint32_t live = (uint32_t)collection_live_count(k), place = 0;
    const uint32_t *drawn;

    if (!live) {
        answer_null(c->out);
        return 0;
    }
    if (live == collection_count(k))
        place = draw(c, live);
    else if ((drawn = draw_live(c, k, live, 1, true)))
        place = *drawn;
    answer_place(c, k, place);
    return place;
}

/* Replies with `n` random elements; `again` allows repeats. Returns their
 * positions if repeats are not allowed and only some of the elements were
 * picked. Otherwise it may return NULL. */
static uint32_t *pick(struct call *c, struct collection *k, uint64_t n,
                      bool again, enum answer_kind kind)
{
    uint32_t count = (uint32_t)collection_count(k), *places = NULL;
    uint32_t live = (uint32_t)collection_live_count(k);

    if (!live || (!again && n >= live)) {
        answer_begin(c->out, kind, live);
        piece_walk(c, k, 0, count, false, answer_picked, c);
        return NULL;
    }
    if (n > PICKS_MAX) {
        call_stop(c, STATUS_TOO_LARGE);
        return NULL;
    }
    answer_begin(c->out, kind, (uint32_t)n);
    if (n && live < count) {
        places = draw_live(c, k, live, (uint32_t)n, again);
        again = false; /* `places` already holds all draws */
    } else if (n && !again) {
        places = draw_different(c, count, (uint32_t)n);
    }
    for (uint32_t i = 0; i < n && (again || places) && !call_aborted(c); i++)
        answer_place(c, k, again ? draw(c, count) : places[i]);
    return places;
}

static bool random_options(struct call *c, int64_t *n)
{
    bool set = c->kind->family == FAMILY_SET;
    const char *with =
        c->kind->family == FAMILY_HASH ? "WITHVALUES" : "WITHSCORES";

    if (!(set && c->n > 3) &&
        !call_integer_in(c, 2, -INT64_MAX, INT64_MAX, NULL, n))
        return false;
    if (c->n > 3 && (set || c->n > 4 || !call_is(c, 3, with)))
        call_syntax_error(c);
    else if (c->n > 3 && llabs(*n) > INT64_MAX / 2)
        call_error(c, "ERR value is out of range");
    return !c->failed;
}

void call_members_random(struct call *c)
{
    int64_t n = 0;
    struct collection *k =
        c->n == 2 || random_options(c, &n) ? open_own(c) : NULL;

    if (!k)
        return;
    if (c->n < 4)
        collection_want_only(k, 0);
    if (c->n == 2)
        pick_one(c, k);
    else
        pick(c, k, (uint64_t)llabs(n), n < 0,
             c->n == 4 ? ANSWER_PAIRS : ANSWER_ARRAY);
}

static int last_first(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    pause_point(1);
    return x > y ? -1 : x < y;
}

static void pop_some(struct call *c, struct collection *k, uint64_t n)
{
    uint32_t *places = pick(c, k, n, false, ANSWER_SET);

    if (n >= collection_count(k))
        collection_cut(k, 0, n);
    if (!places || call_over(c))
        return;
    merge_sort(places, n, sizeof *places, last_first);
    for (uint64_t i = 0; i < n; i++)
        collection_cut(k, places[i], 1);
}

void call_spop(struct call *c)
{
    struct collection *k = NULL;
    int64_t n = 0;

    if (c->n > 3)
        call_syntax_error(c);
    else if (c->n == 2 ||
             call_integer_in(c, 2, 0, INT64_MAX,
                             "ERR value is out of range, must be positive", &n))
        k = open_own(c);
    if (!k)
        return;
    if (c->n == 2)
        collection_cut(k, pick_one(c, k), 1);
    else
        pop_some(c, k, (uint64_t)n);
    collection_end(k, KEY_EVENT_SPOP);
}
