/* sort.c - SORT and SORT_RO.
 *
 * The order is total, so that it is the same on all replicas and in all
 * releases. ALPHA compares bytes, as Redis does in the locale "C". */
#include "node/machine/calls/functions.h"

#include <ctype.h>

#include "node/machine/calls/merge_sort.h"
#include "node/machine/collection/bulk.h"

/* A BY or GET pattern. Its key is `before` + the element + `after`. */
struct pattern {
    bool itself; /* the pattern "#": the element itself */
    bool has_star;
    struct slice before, after;
    struct slice field; /* hash field; empty for a string key */
};

struct item {
    struct slice name;
    double score;
    bool weighed;        /* has a weight; items without one sort first */
    struct slice weight;
    int64_t place;       /* breaks ties of weight; `name` breaks the rest */
};

struct sorting {
    struct call *c;
    bool descending, alpha, has_by;
    int64_t offset, count;
    struct pattern by;
    struct pattern *gets;
    uint32_t n_gets;
    uint32_t store; /* argument index of the STORE key, or 0 */
    enum layout_type type;
    struct item *items;
    uint64_t n, room;
    struct buf key; /* buffer for keys built from patterns */
};

/* ---- patterns ---- */

static struct pattern pattern_of(struct slice text)
{
    const uint8_t *star = text.size ? memchr(text.data, '*', text.size) : NULL;
    const uint8_t *end = text.data + text.size, *arrow;
    struct pattern p = {.itself = slice_equal(text, slice_str("#")),
                        .has_star = star != NULL};

    if (!star)
        return p;
    arrow = memmem(star, (size_t)(end - star), "->", 2);
    if (arrow && arrow + 2 < end) {
        p.field = slice_of(arrow + 2, (size_t)(end - arrow - 2));
        end = arrow;
    }
    p.before = slice_of(text.data, (size_t)(star - text.data));
    p.after = slice_of(star + 1, (size_t)(end - star - 1));
    return p;
}

static bool find_field(struct call *c, struct slice key, struct slice field,
                       struct slice *out)
{
    struct collection *k = collection_open(c, key, LAYOUT_TYPE_HASH);
    struct element e;

    if (!k || !collection_find(k, field, &e))
        return false;
    *out = e.value;
    return true;
}

/* Looks up the pattern's value for an element. Returns false if it is absent or
 * has the wrong type. */
static bool find(struct sorting *x, const struct pattern *p, struct slice name,
                 struct slice *out)
{
    struct slice key;
    struct held h;

    *out = p->itself ? name : slice_str("");
    if (!p->has_star ||
        p->before.size + name.size + p->after.size > KEY_BYTES_MAX)
        return p->itself;
    if (x->c->stop == STATUS_TOO_LARGE)
        return false; /* over the limit, so the read would fail */
    buf_clear(&x->key);
    buf_append(&x->key, p->before.data, p->before.size);
    buf_append(&x->key, name.data, name.size);
    buf_append(&x->key, p->after.data, p->after.size);
    key = buf_slice(&x->key);
    if (!call_read(x->c, key, p->field.size ? 0 : HELD_WHOLE, &h) ||
        h.type != (p->field.size ? LAYOUT_TYPE_HASH : LAYOUT_TYPE_BYTES))
        return false;
    if (p->field.size)
        return find_field(x->c, call_keep(x->c, key), p->field, out);
    *out = h.body;
    return true;
}

/* ---- arguments ---- */

/* Parses the option at `i`, and returns the number of arguments consumed. */
static uint32_t take_option(struct sorting *x, uint32_t i)
{
    struct call *c = x->c;
    uint32_t left = c->n - i - 1;

    if (call_is(c, i, "ASC") || call_is(c, i, "DESC")) {
        x->descending = call_is(c, i, "DESC");
        return 1;
    }
    if (call_is(c, i, "ALPHA")) {
        x->alpha = true;
        return 1;
    }
    if (call_is(c, i, "LIMIT") && left >= 2) {
        call_integer(c, i + 1, NULL, &x->offset);
        call_integer(c, i + 2, NULL, &x->count);
        return 3;
    }
    if (call_is(c, i, "STORE") && left && c->kind->number == CALL_SORT) {
        x->store = i + 1;
    } else if (call_is(c, i, "BY") && left) {
        /* Keep an earlier BY pattern without a star ("do not sort"), which
         * overrides all later ones. */
        if (!x->has_by || x->by.has_star)
            x->by = pattern_of(c->words[i + 1]);
        x->has_by = true;
    } else if (call_is(c, i, "GET") && left) {
        x->gets[x->n_gets++] = pattern_of(c->words[i + 1]);
    } else {
        call_syntax_error(c);
    }
    return 2;
}

/* Opens the list, set or sorted set to sort. Returns NULL on failure. */
static struct collection *open_source(struct sorting *x)
{
    struct held h;

    x->type = call_read(x->c, x->c->words[1], 0, &h) &&
                      (h.type == LAYOUT_TYPE_SET || h.type == LAYOUT_TYPE_ZSET)
                  ? h.type
                  : LAYOUT_TYPE_LIST;
    return collection_open(x->c, x->c->words[1], x->type);
}

/* ---- sorting ---- */

static bool add_item(void *arg, const struct element *e)
{
    struct sorting *x = arg;
    int64_t place = x->type == LAYOUT_TYPE_SET ? 0 : (int64_t)x->n;

    x->items[x->n++] = (struct item){
        .name = x->type == LAYOUT_TYPE_LIST ? e->value : e->name,
        .place = x->descending ? -place : place};
    return x->n < x->room;
}

static void load(struct sorting *x, struct collection *k, uint64_t from,
                 uint64_t n, bool backwards)
{
    x->room = n;
    x->items = n && n < CALL_MEMORY_MAX
                   ? call_alloc(x->c, n * sizeof *x->items)
                   : NULL;
    if (x->items)
        collection_walk(k, from, n, backwards, add_item, x);
    else if (n)
        call_stop(x->c, STATUS_TOO_LARGE);
}

/* Parses a sort weight as a number. Unlike a command's argument, it may be
 * empty or have leading whitespace. */
static bool to_score(struct slice text, double *out)
{
    size_t blanks = 0;

    *out = 0;
    while (blanks < text.size && isspace(text.data[blanks]))
        blanks++;
    return !text.size ||
           call_text_double(slice_of(text.data + blanks, text.size - blanks),
                            out);
}

static void weigh(struct sorting *x, struct item *item)
{
    call_pause_bytes(item->name.size);
    item->weight = item->name;
    item->weighed = !x->has_by || find(x, &x->by, item->name, &item->weight);
    if (x->alpha)
        return;
    if (item->weighed && !to_score(item->weight, &item->score))
        call_error(x->c,
                   "ERR One or more scores can't be converted into double");
    item->weighed = true;
    item->weight = item->name;
}

static int compare(const void *first, const void *second)
{
    const struct item *a = first, *b = second;
    int order = (a->score > b->score) - (a->score < b->score);

    call_pause_bytes(order ? 0 : a->weight.size + a->name.size);
    if (!order)
        order = a->weighed - b->weighed;
    if (!order)
        order = slice_compare(a->weight, b->weight);
    if (!order)
        order = (a->place > b->place) - (a->place < b->place);
    return order ? order : slice_compare(a->name, b->name);
}

static void reverse(struct item *items, uint64_t n)
{
    for (uint64_t i = 0; i < n / 2; i++) {
        struct item other = items[n - 1 - i];
        pause_point(1);
        items[n - 1 - i] = items[i];
        items[i] = other;
    }
}

/* Fills `items` with the sorted elements that LIMIT selects. */
static void put_in_order(struct sorting *x, struct collection *k)
{
    uint64_t all = collection_count(k);
    uint64_t from = MIN_OF((uint64_t)MAX_OF(x->offset, 0), all);
    uint64_t n = MIN_OF(all - from, x->count < 0 ? all : (uint64_t)x->count);

    if (x->has_by && !x->by.has_star && x->type != LAYOUT_TYPE_SET) {
        load(x, k, x->descending ? all - from - n : from, n, x->descending);
        return;
    }
    if (x->has_by && !x->by.has_star) { /* a set is unordered: sort by name */
        x->has_by = false;
        x->alpha = true;
    }
    load(x, k, 0, all, false);
    for (uint64_t i = 0; i < x->n && !x->c->failed; i++)
        weigh(x, &x->items[i]);
    if (!x->n || call_over(x->c))
        return;
    merge_sort(x->items, x->n, sizeof *x->items, compare);
    if (x->descending)
        reverse(x->items, x->n);
    x->items += from;
    x->n = n;
}

/* ---- the result ---- */

/* Limits SORT's results, as each can cost a key lookup, even if it is null. */
enum { RESULTS_MAX = 1 << 22 };

static void emit_results(struct sorting *x)
{
    static const struct pattern itself = {.itself = true};
    const struct pattern *gets = x->n_gets ? x->gets : &itself;
    uint64_t each = MAX_OF(x->n_gets, 1u), all = x->n * each;
    struct call *c = x->c;
    struct bulk stored = {.place = BULK_AT_TAIL};
    struct slice value;

    if (all > RESULTS_MAX) {
        call_stop(c, STATUS_TOO_LARGE);
        return;
    }
    if (x->store) {
        stored.k = collection_create(c, c->words[x->store], LAYOUT_TYPE_LIST);
        answer_integer(c->out, (int64_t)all);
    } else {
        answer_begin(c->out, ANSWER_ARRAY, (uint32_t)all);
    }
    for (uint64_t i = 0; i < all; i++) {
        bool found = find(x, &gets[i % each], x->items[i / each].name, &value);
        if (call_over(c))
            continue; /* keep requesting missing records */
        if (stored.k)
            bulk_add(&stored, &(struct element){.value = value});
        else if (found)
            call_answer_bytes(c->out, value);
        else
            answer_null(c->out);
    }
    bulk_end(&stored);
    if (stored.k)
        collection_end(stored.k, KEY_EVENT_SORTSTORE);
}

void call_key_sort(struct call *c)
{
    struct sorting x = {.c = c, .count = -1};
    struct collection *k;

    x.gets = call_alloc(c, c->n / 2 * sizeof *x.gets);
    for (uint32_t i = 2; i < c->n && !call_over(c);)
        i += take_option(&x, i);
    k = call_over(c) ? NULL : open_source(&x);
    if (k)
        put_in_order(&x, k);
    if (!call_over(c))
        emit_results(&x);
    buf_release(&x.key);
}
