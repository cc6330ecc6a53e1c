/* triples.c - transactions change keys of several groups together, while other
 * commands try to use them without locks.
 *
 * The keys a, b and c are always equal. MGET and LCS read them, and often have
 * to take locks after all. Two more keys take turns to exist, so that an SMOVE
 * between them changes nothing. It gets WRONGTYPE only if it sees both. */
#include <stdio.h>

#include "tests/sim/redis/app.h"

enum { APPS = 4, BURST = 12, DIGITS = 6 };

static unsigned sent, acknowledged, left;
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

static void step(struct app *a)
{
    if (a->index == 1) {
        app_send(a, on_read, acknowledged, "MGET a b c");
    } else if (a->index == 2) {
        app_send(a, on_compared, acknowledged, "LCS a b LEN");
    } else if (a->index == 3) {
        app_send(a, on_moved, 0, "SMOVE {a}set {b}string y");
    } else if (!app_draw(3)) {
        left = BURST;
        write_next(a);
    }
}

const struct app_workload triples_workload = {
    .apps = APPS, .pause_ms = 20, .step = step};
