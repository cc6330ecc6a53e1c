/* script_scan.c - see script_scan.h. */
#include "node/machine/calls/script/script_scan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

#include "node/machine/calls/args.h"
#include "proto/base/glob.h"
#include "proto/op/scan.h"
#include "proto/slot.h"
#include "proto/slot_set.h"

/* Units of work between checks of the time limit, and per key. */
enum { STEPS = 1 << 14, STEPS_PER_KEY = 64 };
enum { PAGE_BYTES_MAX = VALUE_BYTES_MAX / 2 };
enum {
    RANGES_PER_PAGE = 3, /* a page of few matches ends after so many */
    RANGE_KEYS_MAX = 1 << 30,
    SEARCH_KEYS = 3000, /* that a call compares with an unknown cursor */
    FEW_KEYS = 1000,    /* DBSIZE and RANDOMKEY walk so many */
    /* The keys after a sampled one among which RANDOMKEY draws. Each draw of a
     * script halves their number. */
    DRAW_KEYS_MAX = 1024,
    DRAW_KEYS_MIN = 16,
};

struct listing {
    struct script_context *context;
    struct slice pattern;
    const struct slice *type; /* NULL: any */
    const struct slot_set *hidden; /* outside a node's share; or NULL */
    struct slice outside;          /* `hidden`, encoded */
    uint64_t tag;                  /* of that share, in cursors */
    uint64_t cursor;
    bool searches;     /* `keys` holds just the key of `cursor` */
    size_t count;      /* keys per page */
    int64_t steps;
    struct buf keys;          /* keys found, each as u32 size | bytes */
    size_t n;
    bool samples;             /* RANDOMKEY: `keys` holds just the chosen key */
    uint64_t seed, lowest;    /* the key with the lowest hash is sampled */
};

struct script_scan {
    struct buf filter; /* the pattern and type */
    uint64_t cursor;   /* of the next page */
    struct buf keys;   /* read ahead */
    size_t next, n;
    struct slice *sorted; /* `keys`, by name */
    struct buf place;     /* where the next range starts */
    enum script_place kind;
    uint32_t range_keys;
    bool ended;
    uint64_t sought; /* an unknown cursor that was not found, or 0 */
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
        (number > UINT32_MAX && !(number >> SCAN_PLACE_SHIFT & 1)))
        return "ERR invalid cursor";
    x->cursor = (uint64_t)number & ~x->tag;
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
    return (struct listing){
        .context = c, .pattern = slice_str("*"), .steps = STEPS};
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

static void add(struct listing *x, struct slice key)
{
    buf_u32(&x->keys, (uint32_t)key.size);
    buf_append(&x->keys, key.data, key.size);
    x->n++;
}

static int name_compare(const void *x, const void *y)
{
    return slice_compare(*(const struct slice *)x, *(const struct slice *)y);
}

/* Returns a sorted array of the keys, which borrows from `keys`. */
static struct slice *order_by_name(const struct listing *x)
{
    struct slice *sorted = xmalloc((x->n + 1) * sizeof *sorted);
    struct reader r = reader_of(buf_slice(&x->keys));

    for (size_t i = 0; i < x->n; i++)
        sorted[i] = eval_word(&r);
    qsort(sorted, x->n, sizeof *sorted, name_compare);
    return sorted;
}

static void set_key(struct buf *to, struct slice key)
{
    buf_clear(to);
    buf_append(to, key.data, key.size);
}

/* Ends the range after the first half of its keys. */
static void halve_range(struct listing *x, struct key_range *range)
{
    struct slice *sorted = order_by_name(x);
    struct buf had = x->keys;
    const size_t half = x->n / 2;

    x->keys = (struct buf){0};
    for (x->n = 0; x->n < half;)
        add(x, sorted[x->n]);
    set_key(&range->end, sorted[half]);
    free(sorted);
    buf_release(&had);
    x->steps = 0;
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
    return (!x->type || scan_type_is(type, *x->type)) && matches(x, key) &&
           !(x->hidden &&
             slot_set_has(x->hidden, slot_in(x->context->keyspace, key)));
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
    set_key(&x->keys, key);
}

/* Keeps the lowest key that the cursor may stand for. */
static void compare_with_cursor(struct listing *x, struct slice key)
{
    const struct script_cursors *t = &x->context->tools->cursors;

    x->context->range->found++;
    if (t->is(t, x->cursor, key) &&
        (!x->keys.size || slice_compare(key, buf_slice(&x->keys)) < 0))
        set_key(&x->keys, key);
}

static bool is_in(const struct key_range *range, struct slice key)
{
    return slice_compare(key, range->from) >= 0 &&
           (!range->end.size || slice_compare(key, buf_slice(&range->end)) < 0);
}

static bool visit(void *arg, struct slice key, const struct layout_value *v)
{
    struct listing *x = arg;
    struct script_context *c = x->context;

    x->steps -= STEPS_PER_KEY + (int64_t)key.size / 8;
    if (c->range && !is_in(c->range, key))
        return may_continue(x);
    if (x->searches)
        compare_with_cursor(x, key);
    if (x->searches || !is_wanted(x, key, layout_public_type(v->type)))
        return may_continue(x);
    if (layout_value_expired(v, c->clock_ms)) {
        c->expired_ms = MAX_OF(c->expired_ms, layout_value_end(v));
        return may_continue(x);
    }
    (x->samples ? sample : add)(x, key);
    if (c->range) {
        c->range->found++;
        if (x->keys.size > PAGE_BYTES_MAX)
            halve_range(x, c->range);
    }
    if (x->keys.size > VALUE_BYTES_MAX)
        script_context_too_large(c);
    return may_continue(x);
}

/* Returns true if the group may list ranges of a keyspace that is spread over
 * slots. A slow script goes to the coordinator, whose locks outlast it. */
static bool has_all_slots(const struct script_context *c)
{
    return c->slots && !(c->slow && c->may_cross) && c->slots[0] == UINT8_MAX &&
           !memcmp(c->slots, c->slots + 1, SLOT_COUNT / 8 - 1);
}

/* Checks that the listing may run here. Returns an error message or NULL. */
static const char *check(struct listing *x, bool in_ranges)
{
    struct script_context *c = x->context;
    struct buf prefix = {0};
    const char *error = NULL;

    glob_prefix(x->pattern, &prefix);
    if (!eval_may_scan(c->eval, buf_slice(&prefix))) {
        c->denied |= USE_READ;
        error = script_context_no_right;
    } else if (!c->lists_any &&
               !slot_is_decided(c->keyspace, buf_slice(&prefix)) &&
               !(in_ranges && has_all_slots(c))) {
        if (c->may_cross)
            script_context_stop(c, STATUS_CROSS_GROUP, NULL);
        error = x->samples
                    ? "ERR DBSIZE and RANDOMKEY in a script need one of the "
                      "databases 1 to 15"
                    : "ERR KEYS and SCAN in a script need one of the databases "
                      "1 to 15, or a pattern with a hash tag before its first "
                      "wildcard";
    }
    buf_release(&prefix);
    return error;
}

/* Collects the matching keys of `range`, or all if it is NULL. */
static void walk(struct listing *x, struct key_range *range)
{
    struct script_context *c = x->context;
    struct buf prefix = {0};

    glob_prefix(x->pattern, &prefix);
    if (prefix.size <= KEY_BYTES_MAX && !c->stop) {
        bool all = x->pattern.size == prefix.size + 1 &&
                   x->pattern.data[prefix.size] == '*';
        c->pattern = all || x->searches ? slice_str("") : x->pattern;
        c->range = range;
        c->lists = true;
        script_context_stop(
            c, scratch_host_list(c->scratch, buf_slice(&prefix), visit, x),
            NULL);
        c->range = NULL;
    }
    buf_release(&prefix);
}

/* Collects all matching keys. Returns an error message or NULL. */
static const char *find(struct listing *x)
{
    const char *error = check(x, false);

    if (!error)
        walk(x, NULL);
    return error;
}

/* ---- SCAN ---- */

void script_scan_end(struct script_context *c)
{
    const struct script_cursors *t = &c->tools->cursors;
    struct script_scan *s = c->scan;

    c->draws = 0;
    if (!s)
        return;
    /* A run that will be repeated must leave the search as it found it. */
    if (s->sought && !c->guessed && !c->stop)
        t->searched(t, s->sought,
                    s->kind == SCRIPT_PLACE_KNOWN ? slice_str("")
                                                  : buf_slice(&s->place));
    buf_release(&s->filter);
    buf_release(&s->keys);
    buf_release(&s->place);
    free(s->sorted);
    free(s);
    c->scan = NULL;
}

/* Returns true if `x` continues the script's last SCAN. Otherwise, replaces
 * that with a new one. */
static bool continues(const struct listing *x)
{
    struct script_context *c = x->context;
    struct buf filter = {0};

    buf_u32(&filter, x->type ? (uint32_t)x->type->size : UINT32_MAX);
    if (x->type)
        buf_append(&filter, x->type->data, x->type->size);
    buf_append(&filter, x->pattern.data, x->pattern.size);
    if (c->scan && x->cursor && x->cursor == c->scan->cursor &&
        slice_equal(buf_slice(&filter), buf_slice(&c->scan->filter))) {
        buf_release(&filter);
        return true;
    }
    script_scan_end(c);
    c->scan = xmalloc(sizeof *c->scan);
    *c->scan = (struct script_scan){.filter = filter};
    return false;
}

/* Adds a key that was read ahead, unless it no longer matches. As in Redis, a
 * scan may lack the keys that are created while it runs. */
static void take(struct listing *x, struct slice key)
{
    if (!scratch_host_list_written(x->context->scratch, key, visit, x))
        add(x, key);
}

/* Walks the range at `place`, and moves that to its end. Each range is twice as
 * large as the last, so that a long scan needs few passes of a coordinator. */
static void walk_next(struct script_scan *s, struct listing *x)
{
    struct key_range range = {buf_slice(&s->place), s->range_keys};

    walk(x, &range);
    buf_release(&s->place);
    s->place = range.end;
    s->ended = !range.end.size;
    s->range_keys = MIN_OF(2 * range.keys, (uint32_t)RANGE_KEYS_MAX);
}

/* Searches one range for the key of an unknown cursor. If no key has it, the
 * scan starts again. */
static void search(struct script_scan *s, struct listing x)
{
    x.searches = true;
    s->range_keys = MAX_OF(s->range_keys, (uint32_t)SEARCH_KEYS);
    walk_next(s, &x);
    s->sought = x.keys.size ? 0 : x.cursor;
    if (x.keys.size || s->kind == SCRIPT_PLACE_NEAR)
        set_key(&s->place, buf_slice(&x.keys));
    s->kind = x.keys.size || (s->ended && s->kind == SCRIPT_PLACE_SEARCH)
                  ? SCRIPT_PLACE_KNOWN
                  : SCRIPT_PLACE_SEARCH;
    s->ended = false;
    buf_release(&x.keys);
}

static void read_range(struct script_scan *s, struct listing x)
{
    x.keys = (struct buf){0};
    x.n = 0;
    walk_next(s, &x);
    buf_release(&s->keys);
    free(s->sorted);
    s->keys = x.keys;
    s->sorted = order_by_name(&x);
    s->next = 0;
    s->n = x.n;
}

/* Collects a page in the order of names, and returns the next cursor. */
static uint64_t next_page(struct listing *x)
{
    const struct script_cursors *t = &x->context->tools->cursors;
    const bool begins = !continues(x);
    struct script_scan *s = x->context->scan;
    unsigned ranges = 0;

    /* Other cursors start again. They cover only a cluster client's share, or
     * they are the hashes that scripts got before release 0.5.0. */
    if (begins && x->cursor >> SCAN_PLACE_SHIFT == 1)
        s->kind = t->find(t, x->cursor, &s->place);
    if (s->kind != SCRIPT_PLACE_KNOWN)
        search(s, *x);
    if (s->kind != SCRIPT_PLACE_KNOWN)
        return x->cursor;
    if (!s->sorted)
        s->range_keys = (uint32_t)x->count;
    while (x->n < x->count && x->keys.size <= PAGE_BYTES_MAX) {
        if (s->next < s->n)
            take(x, s->sorted[s->next++]);
        else if (!s->ended && ranges++ < RANGES_PER_PAGE)
            read_range(s, *x);
        else
            break;
    }
    if (s->next < s->n)
        return t->put(t, s->sorted[s->next]);
    return s->ended ? 0 : t->put(t, buf_slice(&s->place));
}

/* ---- replies ---- */

static void answer_keys(const struct listing *x, struct buf *answer)
{
    answer_begin(answer, ANSWER_ARRAY, (uint32_t)x->n);
    for (struct reader r = reader_of(buf_slice(&x->keys)); reader_left(&r);)
        answer_bytes(answer, eval_word(&r));
}

static void run_keys(struct listing x, struct slice pattern, struct buf *answer)
{
    const char *error;

    x.pattern = pattern;
    error = find(&x);
    if (error)
        answer_text(answer, ANSWER_ERROR, slice_str(error));
    else
        answer_keys(&x, answer);
    buf_release(&x.keys);
}

static void run_scan(struct listing x, const struct slice *words, uint32_t n,
                     struct buf *answer)
{
    struct script_context *c = x.context;
    const char *error = parse_options(&x, words, n);
    uint64_t next;
    char cursor[24];

    if (!error && !c->tools->cursors.table && !c->tools->on_loop)
        error = script_context_not_allowed;
    if (!error)
        error = check(&x, true);
    if (error) {
        answer_text(answer, ANSWER_ERROR, slice_str(error));
        return;
    }
    if (c->tools->on_loop) {
        script_context_stop(c, STATUS_INCOMPLETE, NULL);
        return;
    }
    next = next_page(&x);
    c->scan->cursor = next;
    snprintf(cursor, sizeof cursor, "%" PRIu64, next ? next | x.tag : 0);
    answer_begin(answer, ANSWER_ARRAY, 2);
    answer_bytes(answer, slice_str(cursor));
    answer_keys(&x, answer);
    buf_release(&x.keys);
}

/* Draws among the keys that follow one from the store's sample. If there are
 * none, the key that was drawn before stays. */
static void draw_from_sample(struct listing *x)
{
    struct script_context *c = x->context;
    const struct script_context_tools *t = c->tools;
    const uint64_t most = DRAW_KEYS_MAX >> MIN_OF(c->draws, 31u);
    const size_t had = x->n;
    struct buf name = {0};
    const uint64_t gap = t->draw(t->arg, c->keyspace, (uint32_t)x->seed, &name);
    struct key_range range = {
        buf_slice(&name), (uint32_t)MAX_OF(MIN_OF(most, gap * DRAW_KEYS_MIN),
                                           (uint64_t)DRAW_KEYS_MIN)};

    c->draws++;
    x->n = 0;
    if (name.size)
        walk(x, &range);
    x->n += had;
    buf_release(&range.end);
    buf_release(&name);
}

/* Walks a small keyspace, and uses the sample or the tallies of a large one. */
static void count_or_draw_ranges(struct listing *x, bool draws)
{
    struct script_context *c = x->context;
    struct script_scan s = {.range_keys = FEW_KEYS};

    walk_next(&s, x);
    if (!s.ended && draws && c->tools->draw)
        draw_from_sample(x);
    else if (!s.ended && !draws && c->count)
        x->n = (size_t)c->count(c, x->outside);
    else if (!s.ended && !draws && c->may_cross)
        script_context_stop(c, STATUS_CROSS_GROUP, NULL);
    while (!s.ended && (draws ? !x->n : !c->count))
        walk_next(&s, x);
    buf_release(&s.place);
}

static void count_or_draw(struct listing x, bool draws, struct buf *answer)
{
    const char *error;

    x.samples = true;
    x.seed = rng_next(&x.context->rng);
    error = check(&x, true);
    if (!error)
        count_or_draw_ranges(&x, draws);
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

void script_scan_keys(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer)
{
    run_keys(listing_of(c), words[n - 1], answer);
}

void script_scan_scan(struct script_context *c, const struct slice *words,
                      uint32_t n, struct buf *answer)
{
    run_scan(listing_of(c), words, n, answer);
}

void script_scan_dbsize(struct script_context *c, const struct slice *words,
                        uint32_t n, struct buf *answer)
{
    (void)words, (void)n;
    count_or_draw(listing_of(c), false, answer);
}

void script_scan_randomkey(struct script_context *c, const struct slice *words,
                           uint32_t n, struct buf *answer)
{
    (void)words, (void)n;
    count_or_draw(listing_of(c), true, answer);
}

void script_scan_step(struct script_context *c, const struct operation *step,
                      struct buf *room, struct buf *answer)
{
    struct reader r = reader_of(step->value);
    struct listing x = listing_of(c);
    const struct slice *words;
    struct slot_set hidden;
    uint32_t n = 0;

    x.outside = eval_word(&r);
    for (buf_clear(room); reader_left(&r) && !r.failed; n++) {
        const struct slice word = eval_word(&r);
        buf_append(room, &word, sizeof word);
    }
    words = (const void *)room->data;
    x.hidden = x.outside.size ? &hidden : NULL;
    x.tag = step->argument;
    if (r.failed || !n || slot_set_decode(x.outside, &hidden) != STATUS_OK)
        script_context_stop(c, STATUS_BAD_MESSAGE, NULL);
    else if (call_word_is(words[0], "KEYS"))
        run_keys(x, words[n - 1], answer);
    else if (call_word_is(words[0], "SCAN"))
        run_scan(x, words, n, answer);
    else
        count_or_draw(x, call_word_is(words[0], "RANDOMKEY"), answer);
    script_scan_end(c);
}
