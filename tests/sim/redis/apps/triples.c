/* triples.c - transactions change keys of several groups together, while other
 * commands try to use them without locks.
 *
 * The keys a, b and c are always equal. MGET and LCS read them, and often have
 * to take locks after all. Two more keys take turns to exist, so that an SMOVE
 * between them changes nothing. It gets WRONGTYPE only if it sees both.
 *
 * Some transactions are padded, so that they run in the slow lane and commit
 * a and {a}last in different chunks. A counter in that slot is read past their
 * locks. */
#include <stdio.h>

#include "tests/sim/redis/app.h"

enum { APPS = 6, BURST = 12, DIGITS = 6 };

static unsigned sent, acknowledged, left, counted;
static bool may_come_late; /* a write whose outcome is unknown */

static void write_next(struct app *a);

static void on_written(struct app *a, const struct resp *r, unsigned value)
{
    may_come_late |= reply_is_unknown(r);
    if (!reply_is_ok(r))
        return;
    acknowledged = value;
    if (--left)
        write_next(a);
}

static void write_next(struct app *a)
{
    char value[DIGITS + 1];

    snprintf(value, sizeof value, "%0*u", DIGITS, ++sent);
    app_send(a, NULL, 0, "MULTI");
    app_send(a, NULL, 0, "MSET a %s b %s c %s", value, value, value);
    app_send(a, NULL, 0, "DEL {a}set {b}string");
    app_send(a, NULL, 0, sent % 2 ? "SADD {a}set x" : "SET {b}string x");
    if (sent % 3 == 0)
        app_send(a, NULL, 0, "SET {a}padding %0*u",
                 (int)apps.trial->c.o.entry_bytes, 0);
    app_send(a, NULL, 0, "SET {a}last %s", value);
    app_send(a, on_written, sent, "EXEC");
}

static void on_read(struct app *a, const struct resp *r, unsigned at_least)
{
    for (unsigned i = 0; reply_is_ok(r) && i < 3; i++) {
        const int64_t value = reply_item(r, i)->number;
        if (value != reply_item(r, 0)->number)
            app_fail("connection %u: MGET finds half an MSET", a->connection);
        if (value < at_least && !may_come_late)
            app_fail("connection %u: MGET misses an MSET", a->connection);
    }
}

static void on_compared(struct app *a, const struct resp *r, unsigned existed)
{
    if (reply_is_ok(r) && r->number != DIGITS && (r->number || existed))
        app_fail("connection %u: LCS finds half an MSET", a->connection);
}

static void on_moved(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    if (reply_is_ok(r) && r->number)
        app_fail("connection %u: SMOVE moves an absent member", a->connection);
}

static void on_counted(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    if (reply_is_ok(r) && r->number < counted)
        app_fail("connection %u: the counter goes back", a->connection);
    if (reply_is_ok(r))
        counted = (unsigned)r->number;
}

static void step(struct app *a)
{
    if (a->index == 1) {
        app_send(a, on_read, acknowledged, "MGET a b c");
    } else if (a->index == 5) {
        app_send(a, on_read, acknowledged, "MGET a {a}last a");
    } else if (a->index == 2) {
        app_send(a, on_compared, acknowledged, "LCS a b LEN");
    } else if (a->index == 3) {
        app_send(a, on_moved, 0, "SMOVE {a}set {b}string y");
    } else if (a->index == 4) {
        if (!app_draw(4))
            app_send(a, on_counted, 0, "INCR {a}counter");
        app_send(a, on_counted, 0, "GET {a}counter");
    } else if (!app_draw(3)) {
        left = BURST;
        write_next(a);
    }
}

const struct app_workload triples_workload = {
    .apps = APPS, .pause_ms = 20, .step = step};
