/* serial.c - see serial.h. */
#include "tests/sim/checks/serial.h"

#include <assert.h>
#include <stdio.h>

/* Each pass narrows the next. A search that takes too long adds no edge. */
enum { PASSES = 3, SEARCH_STEPS_MAX = 20000 };

/* Vertex 2i is operation i, and 2i - 1 is the moment when it began. */
struct vertex {
    struct buf predecessors;
    enum { UNVISITED, ON_PATH, FINISHED } state;
    unsigned next_on_path;
    /* Of each key, the last place that is written here or before, and the first
     * that is written here or after. */
    unsigned before[SERIAL_KEYS_MAX], after[SERIAL_KEYS_MAX];
};

struct sight {
    unsigned op, key, place;
};

struct search {
    unsigned op;
    uint64_t keys;
    serial_fits *fits;
    unsigned steps, states, places[SERIAL_KEYS_MAX];
    unsigned lowest[SERIAL_KEYS_MAX], highest[SERIAL_KEYS_MAX]; /* that fit */
};

/* Returns element `i` of an array, which grows with zeroes. */
static void *element(struct buf *array, size_t i, size_t size)
{
    while (array->size < (i + 1) * size)
        buf_u32(array, 0);
    return array->data + i * size;
}

static struct vertex *vertex(struct serial *s, unsigned v)
{
    return element(&s->vertices, v, sizeof(struct vertex));
}

static unsigned *writer(struct serial *s, unsigned key, unsigned place)
{
    assert(key < SERIAL_KEYS_MAX);
    return element(&s->writers[key], place, sizeof(unsigned));
}

static void add_edge(struct serial *s, unsigned from, unsigned to)
{
    buf_u32(&vertex(s, to)->predecessors, from);
}

/* ---- recording ---- */

unsigned serial_begin(struct serial *s, enum serial_kind kind)
{
    const unsigned op = ++s->n_ops;

    add_edge(s, 2 * op - 1, 2 * op + 1);
    if (kind == SERIAL_STRICT)
        add_edge(s, 2 * op - 1, 2 * op);
    return op;
}

void serial_end(struct serial *s, unsigned op)
{
    add_edge(s, 2 * op, 2 * s->n_ops + 1);
}

void serial_order(struct serial *s, unsigned first, unsigned second)
{
    if (first && second && first != second)
        add_edge(s, 2 * first, 2 * second);
}

void serial_wrote(struct serial *s, unsigned op, unsigned key, unsigned place)
{
    unsigned *w = writer(s, key, place);

    assert(place);
    if (*w && *w != op)
        snprintf(s->error, sizeof s->error,
                 "operations %u and %u both wrote place %u of key %u", *w, op,
                 place, key);
    *w = op;
    serial_saw(s, op, key, place - 1);
}

void serial_saw(struct serial *s, unsigned op, unsigned key, unsigned place)
{
    const struct sight sight = {op, key, place};

    buf_append(&s->sights, &sight, sizeof sight);
}

void serial_saw_some(struct serial *s, unsigned op, uint64_t keys,
                     serial_fits *fits)
{
    const struct search search = {op, keys, fits};

    buf_append(&s->searches, &search, sizeof search);
}

/* ---- the graph ---- */

static void add_sight(struct serial *s, struct sight x)
{
    if (x.place && (x.place > s->n_ops || !*writer(s, x.key, x.place))) {
        snprintf(s->error, sizeof s->error,
                 "operation %u saw place %u of key %u, whose write is lost",
                 x.op, x.place, x.key);
        return;
    }
    serial_order(s, *writer(s, x.key, x.place), x.op);
    serial_order(s, x.op, *writer(s, x.key, x.place + 1));
}

static void report_cycle(struct serial *s, unsigned first)
{
    unsigned v = first;

    strcpy(s->error, "each of these operations took effect after the next, "
                     "and the last after the first:");
    do {
        const size_t at = strlen(s->error);
        if (v % 2 == 0)
            snprintf(s->error + at, sizeof s->error - at, " %u", v / 2);
        v = vertex(s, v)->next_on_path;
    } while (v != first);
}

static void visit(struct serial *s, unsigned v)
{
    struct vertex *x = vertex(s, v);
    struct reader r = reader_of(buf_slice(&x->predecessors));

    if (x->state == ON_PATH)
        report_cycle(s, v);
    if (x->state != UNVISITED)
        return;
    x->state = ON_PATH;
    while (reader_left(&r) && !*s->error) {
        x->next_on_path = reader_u32(&r);
        visit(s, x->next_on_path);
    }
    x->state = FINISHED;
    buf_append(&s->order, &x, sizeof(struct vertex *));
}

/* Passes `after` to the predecessors of `x`, or takes `before` from them. */
static void spread(struct serial *s, struct vertex *x, bool backward)
{
    struct reader r = reader_of(buf_slice(&x->predecessors));

    while (reader_left(&r)) {
        struct vertex *p = vertex(s, reader_u32(&r));
        for (unsigned key = 0; backward && key < SERIAL_KEYS_MAX; key++)
            p->after[key] = MIN_OF(p->after[key], x->after[key]);
        for (unsigned key = 0; !backward && key < SERIAL_KEYS_MAX; key++)
            x->before[key] = MAX_OF(x->before[key], p->before[key]);
    }
}

/* Looks for a cycle, and sets `before` and `after`. */
static void sort(struct serial *s)
{
    const unsigned n = 2 * s->n_ops;
    struct vertex **order;

    buf_clear(&s->order);
    for (unsigned v = 0; v <= n; v++) {
        vertex(s, v)->state = UNVISITED;
        memset(vertex(s, v)->after, 0xff, sizeof vertex(s, v)->after);
    }
    for (unsigned key = 0; key < SERIAL_KEYS_MAX; key++)
        for (unsigned place = 1; *writer(s, key, place); place++) {
            struct vertex *x = vertex(s, 2 * *writer(s, key, place));
            x->before[key] = place;
            x->after[key] = MIN_OF(x->after[key], place);
        }
    for (unsigned v = 1; v <= n && !*s->error; v++)
        visit(s, v);
    order = (void *)s->order.data;
    for (unsigned i = 0; i < n && !*s->error; i++) {
        spread(s, order[i], false);
        spread(s, order[n - 1 - i], true);
    }
}

/* ---- results that name no places ---- */

/* Narrows the places of `key` to those that agree with the state's `other`:
 * all that precedes its write, and nothing that follows its next one. */
static void narrow(struct serial *s, const struct search *x, unsigned key,
                   unsigned other, unsigned *first, unsigned *end)
{
    const unsigned last = *writer(s, other, x->places[other]);
    const unsigned next = *writer(s, other, x->places[other] + 1);

    *first = MAX_OF(*first, vertex(s, 2 * last)->before[key]);
    if (next)
        *end = MIN_OF(*end, vertex(s, 2 * next)->after[key]);
}

/* Tries all places of `key` and the higher keys that close no cycle. */
static void try_places(struct serial *s, struct search *x, unsigned key)
{
    const struct vertex *v = vertex(s, 2 * x->op);
    unsigned first, end;

    while (key < SERIAL_KEYS_MAX && !(x->keys >> key & 1))
        key++;
    if (key == SERIAL_KEYS_MAX) {
        for (key = 0; key < SERIAL_KEYS_MAX; key++) {
            if (!x->states || x->places[key] < x->lowest[key])
                x->lowest[key] = x->places[key];
            x->highest[key] = MAX_OF(x->highest[key], x->places[key]);
        }
        x->states++;
        return;
    }
    end = v->after[key];
    first = MIN_OF(v->before[key], end - 1);
    for (unsigned k = 0; k < key; k++)
        if (x->keys >> k & 1)
            narrow(s, x, key, k, &first, &end);
    for (unsigned place = first;
         place < end && (!place || *writer(s, key, place)) &&
         ++x->steps < SEARCH_STEPS_MAX;
         place++) {
        x->places[key] = place;
        if (x->fits(x->op, key, x->places))
            try_places(s, x, key + 1);
    }
}

/* Adds the edges that all fitting states have in common. Returns false if it
 * gave up before it had found such a state. */
static bool search(struct serial *s, struct search x)
{
    try_places(s, &x, 0);
    if (x.steps >= SEARCH_STEPS_MAX)
        return x.states;
    if (!x.states)
        snprintf(s->error, sizeof s->error,
                 "the keys never were as operation %u found them", x.op);
    for (unsigned key = 0; key < SERIAL_KEYS_MAX; key++) {
        if (!(x.keys >> key & 1))
            continue;
        serial_order(s, *writer(s, key, x.lowest[key]), x.op);
        serial_order(s, x.op, *writer(s, key, x.highest[key] + 1));
    }
    return true;
}

/* ---- checking ---- */

const char *serial_check(struct serial *s)
{
    const struct sight *sights = (const void *)s->sights.data;
    const struct search *searches = (const void *)s->searches.data;
    const size_t n = s->searches.size / sizeof *searches;
    size_t undecided = 0;

    for (size_t i = 0; i < s->sights.size / sizeof *sights; i++)
        add_sight(s, sights[i]);
    sort(s);
    for (unsigned pass = 0; n && pass < PASSES; pass++) {
        undecided = 0;
        for (size_t i = 0; i < n && !*s->error; i++)
            undecided += !search(s, searches[i]);
        sort(s);
    }
    if (undecided && !*s->error)
        snprintf(s->error, sizeof s->error,
                 "%zu of %zu results are too hard to check", undecided, n);
    return *s->error ? s->error : NULL;
}

void serial_release(struct serial *s)
{
    for (unsigned v = 0; v < s->vertices.size / sizeof(struct vertex); v++)
        buf_release(&vertex(s, v)->predecessors);
    for (unsigned key = 0; key < SERIAL_KEYS_MAX; key++)
        buf_release(&s->writers[key]);
    buf_release(&s->vertices);
    buf_release(&s->sights);
    buf_release(&s->searches);
    buf_release(&s->order);
    *s = (struct serial){0};
}
