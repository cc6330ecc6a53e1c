/* cells.c - see cells.h. */
#include "tests/sim/redis/cells.h"

#include <stdlib.h>

enum { ACTIVE = 7 }; /* unshared cells that take writes */

struct cells cells;

unsigned cells_begin(void)
{
    if (cells.history.n_ops == CELL_OPS_MAX - 1)
        return 0;
    cells.used = MAX_OF(cells.used, (unsigned)CELLS_SHARED + ACTIVE);
    cluster_say(&apps.trial->c, "operation %u", cells.history.n_ops + 1);
    return serial_begin(&cells.history, SERIAL_STRICT);
}

void cells_end(unsigned op, enum cells_outcome outcome)
{
    const struct cell_op *o = &cells.ops[op];

    cluster_say(&apps.trial->c, "operation %u has outcome %d", op, outcome);
    if (outcome == CELLS_DONE)
        serial_end(&cells.history, op);
    for (unsigned i = 0; i < o->n; i++) {
        struct cell *c = &cells.v[o->written[i]];
        const unsigned place = cells_place(o->written[i], op);

        if (outcome == CELLS_REFUSED && c->writes[place].version)
            app_fail("operation %u was refused, but executed", op);
        if (outcome == CELLS_REFUSED)
            memmove(c->writes + place, c->writes + place + 1,
                    (c->n-- - place) * sizeof *c->writes);
        if (outcome != CELLS_UNKNOWN)
            c->is_taken = false;
        else if (o->written[i] >= CELLS_SHARED && cells.used < CELLS)
            cells.used++;
    }
}

/* ---- writing ---- */

unsigned cells_last_value(unsigned cell)
{
    return cells.v[cell].writes[cells.v[cell].n].value;
}

unsigned cells_idle(bool exists)
{
    unsigned chosen = 0, n = 0;

    for (unsigned cell = CELLS_SHARED; cell < cells.used; cell++)
        if (!cells.v[cell].is_taken && !cells_last_value(cell) == !exists &&
            !app_draw(++n))
            chosen = cell;
    return chosen;
}

void cells_write(unsigned op, unsigned cell, unsigned value)
{
    struct cell *c = &cells.v[cell];

    cluster_say(&apps.trial->c, "it writes %u to cell %u", value, cell);
    c->is_taken = true;
    c->writes[++c->n] = (struct cell_write){op, value};
    cells.ops[op].written[cells.ops[op].n++] = cell;
}

unsigned cells_place(unsigned cell, unsigned op)
{
    unsigned place = cells.v[cell].n;

    while (place && cells.v[cell].writes[place].op != op)
        place--;
    return place;
}

/* ---- reading ---- */

static bool allows(unsigned found, unsigned value)
{
    return found == CELL_EXISTS ? value : found == value;
}

void cells_found(unsigned op, unsigned cell, unsigned value)
{
    struct cell_op *o = &cells.ops[op];

    if (o->found >> cell & 1 && !allows(value, o->values[cell]))
        app_fail("operation %u finds cell %u in two states", op, cell);
    if (!(o->found >> cell & 1))
        o->values[cell] = value;
    o->found |= UINT64_C(1) << cell;
}

void cells_counted(unsigned op, unsigned min, unsigned max)
{
    cells.ops[op].has_count = true;
    cells.ops[op].count_min = min;
    cells.ops[op].count_max = max;
}

void cells_version(unsigned cell, unsigned op, uint64_t version)
{
    struct cell_write *w = &cells.v[cell].writes[cells_place(cell, op)];

    if (!w->op)
        app_fail("cell %u shows operation %u, which did not write it", cell,
                 op);
    if (!version || (w->version && w->version != version))
        app_fail("operation %u's write to cell %u has versions %llu and %llu",
                 op, cell, (unsigned long long)w->version,
                 (unsigned long long)version);
    w->version = version;
}

/* ---- checking ---- */

static bool fits(unsigned op, unsigned cell, const unsigned *places)
{
    const struct cell_op *o = &cells.ops[op];
    unsigned count = 0;

    if (o->found >> cell & 1 &&
        !allows(o->values[cell], cells.v[cell].writes[places[cell]].value))
        return false;
    if (!o->has_count || cell < cells.used - 1)
        return true;
    for (unsigned i = 0; i < cells.used; i++)
        count += cells.v[i].writes[places[i]].value != 0;
    return count >= o->count_min && count <= o->count_max;
}

/* Writes that nobody has seen come last. */
static int compare_versions(const void *a, const void *b)
{
    const uint64_t x = ((const struct cell_write *)a)->version - 1;
    const uint64_t y = ((const struct cell_write *)b)->version - 1;

    return (x > y) - (x < y);
}

static void add_writes(unsigned cell)
{
    struct cell *c = &cells.v[cell];
    uint64_t version = 0;

    if (cell < CELLS_SHARED)
        qsort(c->writes + 1, c->n, sizeof *c->writes, compare_versions);
    while (cell < CELLS_SHARED && c->n && !c->writes[c->n].version)
        c->n--;
    for (unsigned place = 1; place <= c->n; place++) {
        const struct cell_write *w = &c->writes[place];

        if (w->version && w->version <= version)
            app_fail("operation %u does not raise the version of cell %u",
                     w->op, cell);
        version = MAX_OF(version, w->version);
        serial_wrote(&cells.history, w->op, cell, place);
    }
}

void cells_check(void)
{
    const char *error;

    for (unsigned cell = 0; cell < cells.used; cell++)
        add_writes(cell);
    for (unsigned op = 1; op <= cells.history.n_ops; op++) {
        const struct cell_op *o = &cells.ops[op];
        const uint64_t used = UINT64_MAX >> (CELLS - cells.used);

        if (o->has_count || o->found)
            serial_saw_some(&cells.history, op,
                            o->has_count ? used : used & o->found, fits);
    }
    if ((error = serial_check(&cells.history)))
        app_fail("%s", error);
}
