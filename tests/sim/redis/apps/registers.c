/* registers.c - pipelines of SET, GET, MSET, MGET, DEL and WATCH, on keys that
 * belong to one connection, in two databases.
 *
 * A read returns the last acknowledged write before it, or one in between whose
 * outcome is unknown. Some values are large, so that limits refuse writes and
 * reads are deferred. */
#include <stdio.h>

#include "tests/sim/redis/app.h"

enum { APPS = 3, KEYS = 4, OPS_MAX = 8000, VALUE_BYTES = 3000 };
enum kind { SET, GET, GETSET, DEL, WATCHED_SET, MSET, MGET, KINDS };

static struct sent_op {
    unsigned connection, keys[2]; /* equal if it has one key */
    enum kind kind;
    bool done, unknown;
} ops[OPS_MAX];
static unsigned n_ops = 1, kinds;

static bool writes(const struct sent_op *o, unsigned connection, unsigned key)
{
    return o->connection == connection && o->kind != GET && o->kind != MGET &&
           (o->keys[0] == key || o->keys[1] == key);
}

/* A value is the number of its write. An absent key reads as 0. */
static void check_value(unsigned id, unsigned key, const struct resp *value)
{
    unsigned k = id;

    while (--k) {
        const struct sent_op *o = &ops[k];
        if (!writes(o, ops[id].connection, key) || (!o->done && !o->unknown))
            continue;
        if (value->number == (o->kind == DEL ? 0 : k))
            return;
        if (o->done)
            break;
    }
    if (k || value->type != '_')
        app_fail("connection %u reads %u from its key %u, but wrote %u",
                 ops[id].connection, (unsigned)value->number, key, k);
}

static void on_reply(struct app *a, const struct resp *r, unsigned id)
{
    struct sent_op *o = &ops[id];

    o->done = reply_is_ok(r);
    o->unknown = reply_is_unknown(r);
    if (!o->done)
        return;
    if (o->kind == GET || o->kind == GETSET)
        check_value(id, o->keys[0], r);
    for (unsigned i = 0; o->kind == MGET && i < 2; i++)
        check_value(id, o->keys[i], reply_item(r, i));
    if (o->kind == WATCHED_SET && r->type == '_') {
        if (apps.stable)
            app_fail("connection %u: EXEC fails without a conflict",
                     a->connection);
        o->done = false;
    }
}

static void send_op(struct app *a, unsigned id, int width)
{
    static const char *const names[] = {"SET", "GET", "GETSET", "DEL"};
    const struct sent_op *o = &ops[id];
    char keys[2][32];

    for (unsigned i = 0; i < 2; i++)
        snprintf(keys[i], sizeof keys[i], "own%u:%u", o->keys[i],
                 a->connection);
    if (o->kind == SET || o->kind == GETSET) {
        app_send(a, on_reply, id, "%s %s %u.%0*d", names[o->kind], keys[0], id,
                 width, 0);
    } else if (o->kind == GET || o->kind == DEL) {
        app_send(a, on_reply, id, "%s %s", names[o->kind], keys[0]);
    } else if (o->kind == MSET) {
        app_send(a, on_reply, id, "MSET %s %u %s %u", keys[0], id, keys[1], id);
    } else if (o->kind == MGET) {
        app_send(a, on_reply, id, "MGET %s %s", keys[0], keys[1]);
    } else {
        app_send(a, NULL, 0, "WATCH %s", keys[0]);
        app_send(a, NULL, 0, "MULTI");
        app_send(a, NULL, 0, "SET %s %u", keys[0], id);
        app_send(a, on_reply, id, "EXEC");
    }
}

static void step(struct app *a)
{
    unsigned n = 1 + app_draw(app_draw(4) ? 4 : 2 * apps.depth);
    unsigned usual = app_draw(GETSET + 1), others = app_draw(3);
    unsigned large = apps.trial->c.o.view_bytes ? 2 : 6; /* one in so many */

    for (; n && n_ops < OPS_MAX; n--) {
        struct sent_op *o = &ops[n_ops];
        o->connection = a->connection;
        o->kind = app_draw(3) < others ? app_draw(kinds) : usual;
        o->keys[0] = app_draw(KEYS);
        o->keys[1] = o->kind >= MSET ? app_draw(KEYS) : o->keys[0];
        send_op(a, n_ops++, app_draw(large) ? 1 : (int)app_draw(VALUE_BYTES));
    }
}

static void prepare(struct app *a UNUSED)
{
    kinds = app_draw(2) ? KINDS : DEL + 1;
}

static void connected(struct app *a)
{
    if (!app_draw(4))
        app_send(a, NULL, 0, "SELECT 1");
}

const struct app_workload registers_workload = {
    .apps = APPS, .pause_ms = 250, .prepare = prepare, .connected = connected,
    .step = step};
