/* script_scan.c - see script_scan.h. */
#include "node/machine/calls/script_scan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

#include "node/machine/calls/args.h"
#include "proto/base/glob.h"
#include "proto/op/scan.h"
#include "proto/slot.h"

/* Units of work between checks of the time limit, and per key. */
enum { STEPS = 1 << 14, STEPS_PER_KEY = 64 };
enum { PAGE_BYTES_MAX = VALUE_BYTES_MAX / 2 };
#define ALL SIZE_MAX

struct listing {
    struct script_context *context;
    struct slice pattern;
    const struct slice *type; /* NULL: any */
    uint32_t from, to;        /* inclusive range of key hashes */
    size_t count;             /* keys per page, or ALL */
    int64_t steps;
    struct buf keys;          /* keys found, each as u32 size | bytes */
    size_t n, cut_at;
    bool samples;             /* RANDOMKEY: `keys` holds just the chosen key */
    uint64_t seed, lowest;    /* the key with the lowest hash is sampled */
};

struct script_scan {
    struct buf filter; /* the pattern and type */
    uint32_t cursor;   /* of the next page */
    /* Read ahead: the keys with hashes from `cursor` to `to`. */
    struct buf keys;
    uint64_t *order;   /* see order_by_hash() */
    size_t next, n;
    uint32_t to;
};

/* ---- arguments ---- */

/* Parses the arguments of SCAN. Returns an error message or NULL. */
static const char *parse_options(struct listing *x, const struct slice *words,
                                 uint32_t n)
{
    int64_t number;

    if (n < 2)
        return "ERR Wrong number of args calling Redis command from script";
    if (!call_word_integer(words[1], &number) || number < 0 ||
        number > UINT32_MAX)
        return "ERR invalid cursor";
    x->from = (uint32_t)number;
    x->count = SCRIPT_SCAN_PAGE_MIN;
    for (uint32_t i = 2; i + 1 < n; i += 2) {
        bool counts = call_word_is(words[i], "COUNT");
        if (counts && !call_word_integer(words[i + 1], &number))
            return ARGS_NOT_AN_INTEGER;
        if (counts && number > 0)
            x->count = (size_t)MAX_OF(MIN_OF(number, (int64_t)VALUE_BYTES_MAX),
                                      (int64_t)SCRIPT_SCAN_PAGE_MIN);
        else if (call_word_is(words[i], "MATCH"))
            x->pattern = words[i + 1];
        else if (call_word_is(words[i], "TYPE"))
            x->type = &words[i + 1];
        else
            return ARGS_SYNTAX;
    }
    return n % 2 ? ARGS_SYNTAX : NULL;
}

static struct listing listing_of(struct script_context *c)
{
    return (struct listing){.context = c, .pattern = slice_str("*"),
                            .to = UINT32_MAX, .count = ALL,
                            .steps = STEPS};
}

bool script_scan_is_allowed(const struct script_context *c,
                            const struct slice *words, uint32_t n)
{
    struct listing x = listing_of(NULL);
    struct buf prefix = {0};
    bool may;

    if (call_word_is(words[0], "SCAN"))
        (void)parse_options(&x, words, n);
    else if (n > 1)
        x.pattern = words[1];
    glob_prefix(x.pattern, &prefix);
    may = eval_may_scan(c->eval, buf_slice(&prefix));
    buf_release(&prefix);
    return may;
}

/* ---- pages ---- */

/* Returns the hash by which SCAN orders keys. It must never change, because
 * cursors outlive leaders and releases. */
static uint32_t hash_of(struct slice key)
{
    return (uint32_t)XXH3_64bits(key.data, key.size);
}

static int hash_compare(const void *x, const void *y)
{
    uint64_t a = *(const uint64_t *)x, b = *(const uint64_t *)y;

    return (a > b) - (a < b);
}

/* Returns a sorted array with each key's hash << 32 | its offset in `keys`. */
static uint64_t *order_by_hash(const struct listing *x)
{
    uint64_t *order = xmalloc((x->n + 1) * sizeof *order);
    struct reader r = reader_of(buf_slice(&x->keys));

    for (size_t i = 0; i < x->n; i++) {
        order[i] = x->keys.size - reader_left(&r);
        order[i] |= (uint64_t)hash_of(eval_word(&r)) << 32;
    }
    qsort(order, x->n, sizeof *order, hash_compare);
    return order;
}

static void add(struct listing *x, struct slice key)
{
    buf_u32(&x->keys, (uint32_t)key.size);
    buf_append(&x->keys, key.data, key.size);
    x->n++;
}

/* Keeps only the `count` keys with the lowest hashes, plus any that tie with
 * the last. */
static void cut(struct listing *x)
{
    uint64_t *order = order_by_hash(x);
    struct buf had = x->keys;

    x->to = (uint32_t)(order[x->count - 1] >> 32);
    free(order);
    x->keys = (struct buf){0};
    x->n = 0;
    for (struct reader r = reader_of(buf_slice(&had)); reader_left(&r);) {
        struct slice key = eval_word(&r);
        if (hash_of(key) <= x->to)
            add(x, key);
    }
    buf_release(&had);
    x->cut_at = 2 * x->n;
    x->steps = 0; /* sorting may be slow: check the time next */
}

/* ---- the walk ---- */

static bool may_continue(struct listing *x)
{
    if (x->steps > 0)
        return x->context->stop == STATUS_OK;
    x->steps = STEPS;
    return script_context_may_continue(x->context);
}

static bool matches(struct listing *x, struct slice key)
{
    enum glob_verdict verdict = GLOB_OPEN;
    struct glob g = {0};

    while (verdict == GLOB_OPEN && may_continue(x))
        verdict = glob_go_on(&g, x->pattern, key, &x->steps);
    return verdict == GLOB_YES;
}

static bool is_wanted(struct listing *x, struct slice key, uint8_t type)
{
    uint32_t hash = hash_of(key);

    return hash >= x->from && hash <= x->to &&
           (!x->type || scan_type_is(type, *x->type)) && matches(x, key);
}

/* Picks a random key by keeping the one with the lowest seeded hash. The order
 * of the walk does not matter, so each rerun of a cross-group script draws the
 * same key. */
static void sample(struct listing *x, struct slice key)
{
    uint64_t hash = XXH3_64bits_withSeed(key.data, key.size, x->seed);

    if (x->n++ && hash >= x->lowest)
        return;
    x->lowest = hash;
    buf_clear(&x->keys);
    buf_append(&x->keys, key.data, key.size);
}

static bool visit(void *arg, struct slice key, const struct layout_value *v)
{
    struct listing *x = arg;
    struct script_context *c = x->context;

    x->steps -= STEPS_PER_KEY + (int64_t)key.size / 8;
    if (!is_wanted(x, key, layout_public_type(v->type)))
        return may_continue(x);
    if (layout_value_expired(v, c->clock_ms)) {
        c->expired_ms = MAX_OF(c->expired_ms, layout_value_end(v));
        return may_continue(x);
    }
    (x->samples ? sample : add)(x, key);
    if (x->count != ALL && x->keys.size > PAGE_BYTES_MAX) {
        x->count = MIN_OF(x->count, x->n / 2);
        cut(x);
    } else if (x->n > x->count && x->n >= x->cut_at) {
        cut(x);
    }
    if (x->keys.size > VALUE_BYTES_MAX)
        script_context_too_large(c);
    return may_continue(x);
}

/* Collects the matching keys. Returns an error message or NULL. */
static const char *find(struct listing *x)
{
    struct script_context *c = x->context;
    struct buf prefix = {0};
    const char *error = NULL;

    glob_prefix(x->pattern, &prefix);
    if (!eval_may_scan(c->eval, buf_slice(&prefix))) {
        c->denied |= USE_READ;
        error = script_context_no_right;
    } else if (!c->lists_any &&
               !slot_is_decided(c->keyspace, buf_slice(&prefix))) {
        if (c->may_cross)
            script_context_stop(c, STATUS_CROSS_GROUP, NULL);
        error = x->samples
                    ? "ERR DBSIZE and RANDOMKEY in a script need one of the "
                      "databases 1 to 15"
                    : "ERR KEYS and SCAN in a script need one of the databases "
                      "1 to 15, or a pattern with a hash tag before its first "
                      "wildcard";
    } else if (prefix.size <= KEY_BYTES_MAX) {
        bool all = x->pattern.size == prefix.size + 1 &&
                   x->pattern.data[prefix.size] == '*';
        c->pattern = all ? slice_str("") : x->pattern;
        c->lists = true;
        c->counts_all =
            x->samples && !slot_is_decided(c->keyspace, buf_slice(&prefix));
        script_context_stop(
            c, scratch_host_list(c->scratch, buf_slice(&prefix), visit, x),
            NULL);
    }
    if (x->n > x->count)
        cut(x);
    buf_release(&prefix);
    return error;
}

/* ---- reading ahead ---- */

void script_scan_end(struct script_context *c)
{
    if (!c->scan)
        return;
    buf_release(&c->scan->filter);
    buf_release(&c->scan->keys);
    free(c->scan->order);
    free(c->scan);
    c->scan = NULL;
}

static void read_ahead(struct script_scan *s, struct listing x)
{
    x.count = PAGE_BYTES_MAX; /* only the bytes limit it */
    (void)find(&x); /* the first page has passed its checks */
    buf_release(&s->keys);
    free(s->order);
    s->keys = x.keys;
    s->order = order_by_hash(&x);
    s->next = 0;
    s->n = x.n;
    s->to = x.to;
}

/* Fills a page with keys that were read ahead and still match. As in Redis, it
 * may lack keys that were created during the scan. */
static void take_page(struct script_scan *s, struct listing *x)
{
    const size_t count = x->count;
    uint32_t last = 0;

    x->count = ALL;
    while (s->next < s->n &&
           (x->n < count || s->order[s->next] >> 32 == last)) {
        struct reader r = reader_of(buf_slice(&s->keys));
        struct slice key;

        (void)reader_bytes(&r, (uint32_t)s->order[s->next]);
        key = eval_word(&r);
        last = (uint32_t)(s->order[s->next++] >> 32);
        if (!scratch_host_list_written(x->context->scratch, key, visit, x))
            add(x, key);
    }
    x->to = s->next < s->n ? last : s->to;
}

/* Collects a page of SCAN. Returns an error message or NULL. */
static const char *find_page(struct listing *x)
{
    struct script_context *c = x->context;
    struct script_scan *s = c->scan;
    const char *error = NULL;
    struct buf filter = {0};

    buf_u32(&filter, x->type ? (uint32_t)x->type->size : UINT32_MAX);
    if (x->type)
        buf_append(&filter, x->type->data, x->type->size);
    buf_append(&filter, x->pattern.data, x->pattern.size);
    if (s && x->from && x->from == s->cursor &&
        slice_equal(buf_slice(&filter), buf_slice(&s->filter))) {
        if (s->next == s->n)
            read_ahead(s, *x);
        take_page(s, x);
        s->cursor = x->to + 1;
    } else if (!(error = find(x)) && x->to != UINT32_MAX) {
        script_scan_end(c);
        c->scan = xmalloc(sizeof *c->scan);
        *c->scan = (struct script_scan){.filter = filter, .cursor = x->to + 1};
        return NULL;
    }
    buf_release(&filter);
    return error;
}

/* ---- replies ---- */

static void answer_keys(const struct listing *x, struct buf *answer)
{
    answer_begin(answer, ANSWER_ARRAY, (uint32_t)x->n);
    for (struct reader r = reader_of(buf_slice(&x->keys)); reader_left(&r);)
        answer_bytes(answer, eval_word(&r));
}

void script_scan_keys(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer)
{
    struct listing x = listing_of(c);
    const char *error;

    x.pattern = words[n - 1];
    error = find(&x);
    if (error)
        answer_text(answer, ANSWER_ERROR, slice_str(error));
    else
        answer_keys(&x, answer);
    buf_release(&x.keys);
}

void script_scan_scan(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer)
{
    struct listing x = listing_of(c);
    const char *error = parse_options(&x, words, n);
    char cursor[12];

    if (!error)
        error = find_page(&x);
    if (error) {
        answer_text(answer, ANSWER_ERROR, slice_str(error));
        return;
    }
    /* After the highest hash, the cursor wraps to 0, which ends the scan. */
    snprintf(cursor, sizeof cursor, "%" PRIu32, x.to + 1);
    answer_begin(answer, ANSWER_ARRAY, 2);
    answer_bytes(answer, slice_str(cursor));
    answer_keys(&x, answer);
    buf_release(&x.keys);
}

static void count_or_draw(struct script_context *c, bool draws,
                          struct buf *answer)
{
    struct listing x = listing_of(c);
    const char *error;

    x.samples = true;
    x.seed = rng_next(&c->rng);
    error = find(&x);
    if (error)
        answer_text(answer, ANSWER_ERROR, slice_str(error));
    else if (!draws)
        answer_integer(answer, (int64_t)x.n);
    else if (x.n)
        answer_bytes(answer, buf_slice(&x.keys));
    else
        answer_null(answer);
    buf_release(&x.keys);
}

void script_scan_dbsize(struct script_context *c, const struct slice *words,
                        uint32_t n, struct buf *answer)
{
    (void)words, (void)n;
    count_or_draw(c, false, answer);
}

void script_scan_randomkey(struct script_context *c, const struct slice *words,
                           uint32_t n, struct buf *answer)
{
    (void)words, (void)n;
    count_or_draw(c, true, answer);
}
