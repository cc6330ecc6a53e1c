/* serial.c - see serial.h. */
#include "tests/sim/checks/serial.h"

#include <assert.h>
#include <stdio.h>

/* Vertex 2i is operation i, and 2i - 1 is the moment when it began. */
struct vertex {
    struct buf predecessors;
    enum { UNVISITED, ON_PATH, FINISHED } state;
    unsigned next_on_path;
};

struct sight {
    unsigned op, key, place;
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

/* ---- checking ---- */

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
}

const char *serial_check(struct serial *s)
{
    const struct sight *sights = (const void *)s->sights.data;

    for (size_t i = 0; i < s->sights.size / sizeof *sights; i++)
        add_sight(s, sights[i]);
    for (unsigned v = 1; v <= 2 * s->n_ops && !*s->error; v++)
        visit(s, v);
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
    *s = (struct serial){0};
}
