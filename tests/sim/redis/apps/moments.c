/* moments.c - KEYS, DBSIZE and a SCAN of one page, alone, in MULTI and in
 * scripts, in one history with reads and writes of keys that come and go
 * (../cells.h). In some trials, one more key keeps expiring. */
#include <stdio.h>

#include "tests/sim/redis/cells.h"

enum { WRITERS = 4, APPS = 8 };

/* Like the MULTI of transact(). */
#define SCRIPT                                                                 \
    "return{redis.call('DBSIZE'),redis.call(ARGV[1],KEYS[1],unpack(ARGV,2)),"  \
    "redis.call('KEYS','*'),redis.call('SCAN',0,'COUNT',1000)}"

static unsigned asked[CELL_OPS_MAX][2]; /* the cells that an operation gets */

static bool has_expiry(void)
{
    return apps.trial->c.o.seed % 4 == 1;
}

/* ---- replies ---- */

static bool ends_well(const struct resp *r, unsigned op)
{
    cells_end(op, reply_is_ok(r)        ? CELLS_DONE
                  : reply_is_unknown(r) ? CELLS_UNKNOWN
                                        : CELLS_REFUSED);
    return reply_is_ok(r);
}

static void on_written(struct app *a UNUSED, const struct resp *r, unsigned op)
{
    ends_well(r, op);
}

static void on_values(struct app *a UNUSED, const struct resp *r, unsigned op)
{
    for (size_t i = ends_well(r, op) ? MAX_OF(r->n, (size_t)1) : 0; i--;)
        cells_found(op, asked[op][i],
                    (unsigned)(r->n ? r->items[i].number : r->number));
}

/* Takes a listing after the operation's own write. Returns its other keys. */
static unsigned take_keys(const struct resp *keys, unsigned op)
{
    unsigned times[CELLS] = {0}, others = 0;

    for (size_t i = 0; i < keys->n; i++) {
        const uint8_t *name = keys->items[i].text.data;
        if (reply_starts(&keys->items[i], "cell"))
            times[(name[4] - '0') * 10 + name[5] - '0']++;
        else
            others++;
    }
    for (unsigned cell = 0; cell < CELLS; cell++) {
        const bool is_own = cells.ops[op].n && cell == asked[op][0];
        const struct cell_write *own =
            is_own ? &cells.v[cell].writes[cells_place(cell, op)] : NULL;

        if (own ? times[cell] != !!own->value : times[cell] > 1)
            app_fail("operation %u lists cell %u %u times", op, cell,
                     times[cell]);
        if (!own)
            cells_found(op, cell, times[cell] ? CELL_EXISTS : 0);
    }
    return others;
}

static void take_page(const struct resp *page, unsigned op)
{
    if (!reply_item(page, 0)->number)
        take_keys(reply_item(page, 1), op);
}

static void on_keys(struct app *a UNUSED, const struct resp *r, unsigned op)
{
    if (ends_well(r, op))
        take_keys(r, op);
}

static void on_page(struct app *a UNUSED, const struct resp *r, unsigned op)
{
    if (ends_well(r, op))
        take_page(r, op);
}

static void on_count(struct app *a UNUSED, const struct resp *r, unsigned op)
{
    if (ends_well(r, op))
        cells_counted(op, (unsigned)(r->number - (has_expiry() && r->number)),
                      (unsigned)r->number);
}

static void on_executed(struct app *a UNUSED, const struct resp *r, unsigned op)
{
    unsigned count;

    if (!ends_well(r, op))
        return;
    if (!cells.ops[op].n)
        cells_found(op, asked[op][0], (unsigned)reply_item(r, 1)->number);
    count = (unsigned)reply_item(r, 0)->number;
    count -= take_keys(reply_item(r, 2), op);
    cells_counted(op, count, count);
    take_page(reply_item(r, 3), op);
}

/* ---- commands ---- */

/* Counts, writes `cell` or else gets one, and then lists. */
static void transact(struct app *a, unsigned op, unsigned cell)
{
    const char *verb = !cell ? "GET" : cells_last_value(cell) ? "SET" : "DEL";
    char value[16] = "";

    if (cell && cells_last_value(cell))
        snprintf(value, sizeof value, " %u", op);
    if (cell)
        asked[op][0] = cell;
    if (app_draw(2)) {
        app_send(a, on_executed, op, "EVAL%s " SCRIPT " 1 cell%02u %s%s",
                 cell || op % 2 ? "" : "_RO", asked[op][0], verb, value);
        return;
    }
    app_send(a, NULL, 0, "MULTI");
    app_send(a, NULL, 0, "DBSIZE");
    app_send(a, NULL, 0, "%s cell%02u%s", verb, asked[op][0], value);
    app_send(a, NULL, 0, "KEYS *");
    app_send(a, NULL, 0, "SCAN 0 COUNT 1000");
    app_send(a, on_executed, op, "EXEC");
}

static void write_cells(struct app *a, unsigned op)
{
    const unsigned old = cells_idle(true), new = cells_idle(false);
    const unsigned cell = app_draw(2) ? old : new, kind = app_draw(12);

    if (kind < 4 && old && new) {
        app_send(a, on_written, op, "RENAME cell%02u cell%02u", old, new);
        cells_write(op, new, cells_last_value(old));
        cells_write(op, old, 0);
    } else if (cell) {
        cells_write(op, cell, cell == new ? op : 0);
        if (kind == 4)
            transact(a, op, cell);
        else if (cell == new)
            app_send(a, on_written, op, "SET cell%02u %u", cell, op);
        else
            app_send(a, on_written, op, "DEL cell%02u", cell);
    }
    if (has_expiry() && !app_draw(12))
        app_send(a, NULL, 0, "SET brief 1 PX %u", 1 + app_draw(40));
}

static void read_cells(struct app *a, unsigned op)
{
    const unsigned kind = app_draw(13);

    for (unsigned i = 0; i < 2; i++)
        asked[op][i] = CELLS_SHARED + app_draw(cells.used - CELLS_SHARED);
    if (kind < 3)
        app_send(a, on_keys, op, kind ? "KEYS *" : "KEYS cell*");
    else if (kind < 6)
        app_send(a, on_count, op, "DBSIZE");
    else if (kind < 8)
        app_send(a, on_page, op, "SCAN 0 COUNT 1000");
    else if (kind < 10)
        app_send(a, on_values, op, "GET cell%02u", asked[op][0]);
    else if (kind < 12)
        app_send(a, on_values, op, "MGET cell%02u cell%02u", asked[op][0],
                 asked[op][1]);
    else
        transact(a, op, 0);
}

static void step(struct app *a)
{
    const unsigned op = cells_begin();

    if (op && a->index < WRITERS)
        write_cells(a, op);
    else if (op)
        read_cells(a, op);
}

static void check(struct app *a)
{
    const unsigned op = cells_begin();

    if (op)
        app_send(a, on_keys, op, "KEYS *");
    app_wait(a);
    cells_check();
}

const struct app_workload moments_workload = {
    .apps = APPS, .pause_ms = 20, .step = step, .check = check};
