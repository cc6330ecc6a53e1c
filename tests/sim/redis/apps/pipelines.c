/* pipelines.c - pipelined commands, transactions and scripts on shared keys.
 *
 * A write appends its own number to one or two keys, and a read asks for their
 * lengths. The final values thus show what was executed, how often, and in
 * which order. With each connection's order, the history must be strictly
 * serializable. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/checks/serial.h"
#include "tests/sim/redis/app.h"

enum { APPS = 4, KEYS = 8, OPS_MAX = 4000, DIGITS = 4 };
enum form { PLAIN, MULTI, MGET, SCRIPT, FUNCTION, FORMS };

/* Runs the command ARGV[i + 1] on KEYS[i]. A write also has ARGV[1]. */
#define LUA_BODY                                                               \
    "local\tr={}for\ti,k\tin\tipairs(KEYS)do\tr[i]=ARGV[1]=='-'and\t"          \
    "redis.call(ARGV[i+1],k)or\tredis.call(ARGV[i+1],k,ARGV[1])end\treturn\tr"

static struct sent_op {
    unsigned connection, burst, n_keys, keys[2];
    enum form form;
    bool writes, ordered, fragments;
    bool done, unknown, outage;
    unsigned lengths[2]; /* in its reply */
    unsigned places[2];  /* in the final values, from 1; 0: absent */
    unsigned next_sent;  /* the first operation sent after its reply */
} ops[OPS_MAX];
static unsigned n_ops = 1, bursts;
static unsigned n_keys, forms; /* in use; `forms` has a bit for each */
static bool pairs;             /* an operation may have two keys */
static struct serial history;

/* ---- sending ---- */

static bool is_string(unsigned key)
{
    return key % 2 == 0;
}

static const char *command(const struct sent_op *o, unsigned i)
{
    if (is_string(o->keys[i]))
        return o->writes ? "APPEND" : "STRLEN";
    return o->writes ? "RPUSH" : "LLEN";
}

static void on_reply(struct app *a UNUSED, const struct resp *r, unsigned id)
{
    struct sent_op *o = &ops[id];

    o->done = reply_is_ok(r);
    o->unknown = reply_is_unknown(r);
    o->outage = r && reply_is_outage(r);
    o->next_sent = n_ops;
    if (o->done)
        serial_end(&history, id);
    for (unsigned i = 0; o->done && i < o->n_keys; i++) {
        const struct resp *item = o->form == PLAIN ? r : reply_item(r, i);
        size_t n = o->form == MGET ? item->text.size : (size_t)item->number;
        if (!strchr(o->form == MGET ? "$_" : ":", item->type))
            app_fail("operation %u gets a reply of the wrong type", id);
        o->lengths[i] = (unsigned)n / (is_string(o->keys[i]) ? DIGITS : 1);
    }
}

static void send_op(struct app *a, unsigned id)
{
    const struct sent_op *o = &ops[id];
    char number[16] = "", second[16] = "";

    if (o->writes)
        snprintf(number, sizeof number, " %0*u", DIGITS, id);
    if (o->form == MGET) {
        app_send(a, on_reply, id, "MGET log%u log%u", o->keys[0], o->keys[1]);
        return;
    }
    if (o->form >= SCRIPT) {
        if (o->n_keys == 2)
            snprintf(second, sizeof second, " log%u", o->keys[1]);
        app_send(a, on_reply, id, "%s %u log%u%s%s %s %s",
                 o->form == FUNCTION   ? "FCALL each"
                 : o->writes || id % 2 ? "EVAL " LUA_BODY
                                       : "EVAL_RO " LUA_BODY,
                 o->n_keys, o->keys[0], second, o->writes ? number : " -",
                 command(o, 0), command(o, 1));
        return;
    }
    if (o->form == MULTI)
        app_send(a, NULL, 0, "MULTI");
    for (unsigned i = 0; i < o->n_keys; i++)
        app_send(a, o->form == MULTI ? NULL : on_reply, id, "%s log%u%s",
                 command(o, i), o->keys[i], number);
    if (o->form == MULTI)
        app_send(a, on_reply, id, "EXEC");
}

static void step(struct app *a)
{
    unsigned n = 1 + app_draw(app_draw(4) ? 4 : apps.depth);
    unsigned reads = app_draw(2) ? app_draw(5) : a->index % 2 * 4; /* of 4 */
    bool plain = !app_draw(3);

    bursts++;
    for (; n && n_ops < OPS_MAX - 1; n--) {
        struct sent_op *o = &ops[n_ops];
        unsigned form = plain || app_draw(2) ? PLAIN : app_draw(FORMS);
        *o = (struct sent_op){.connection = a->connection, .burst = bursts,
                         .form = forms >> form & 1 ? form : PLAIN,
                         .ordered = a->ordered, .fragments = a->fragments};
        o->writes = app_draw(4) >= reads;
        o->n_keys = o->form != PLAIN && pairs ? 1 + app_draw(2) : 1;
        o->keys[0] = app_draw(n_keys);
        o->keys[1] = (o->keys[0] + 1 + app_draw(n_keys - 1)) % n_keys;
        if (o->form == MGET) {
            o->writes = false;
            o->n_keys = 2;
            o->keys[0] &= ~1u;
            o->keys[1] &= ~1u;
        }
        cluster_say(&apps.trial->c, "operation %u", n_ops);
        n_ops++;
        send_op(a, serial_begin(&history, SERIAL_STRICT));
    }
}

static void prepare(struct app *a)
{
    n_keys = app_draw(2) ? 3 : 2 + app_draw(KEYS - 1);
    forms = app_draw(1 << FORMS);
    pairs = app_draw(3);
    if (forms >> FUNCTION & 1)
        app_send(a, NULL, 0,
                 "FUNCTION LOAD #!lua\tname=logs\nredis.register_function("
                 "'each',function(KEYS,ARGV)" LUA_BODY "\tend)");
}

/* ---- what was executed ---- */

static void on_final(struct app *a UNUSED, const struct resp *r, unsigned key)
{
    size_t n = is_string(key) ? r->text.size / DIGITS : r->n;

    for (size_t i = 0; i < n; i++) {
        char text[DIGITS + 1] = "";
        unsigned id, which;
        memcpy(text, is_string(key) ? r->text.data + i * DIGITS
                                    : r->items[i].text.data, DIGITS);
        id = (unsigned)strtoul(text, NULL, 10);
        if (id >= n_ops || !ops[id].writes)
            app_fail("log%u holds %s, which nobody wrote", key, text);
        which = ops[id].keys[0] != key;
        if (ops[id].places[which])
            app_fail("operation %u was executed twice", id);
        ops[id].places[which] = (unsigned)i + 1;
        serial_wrote(&history, id, key, (unsigned)i + 1);
    }
}

static void check_write(unsigned id)
{
    const struct sent_op *o = &ops[id];

    if (o->n_keys == 2 && !o->places[0] != !o->places[1])
        app_fail("half of operation %u was executed", id);
    if (!o->done && !o->unknown && o->places[0])
        app_fail("operation %u was refused, but executed", id);
    for (unsigned i = 0; o->done && i < o->n_keys; i++)
        if (o->lengths[i] != o->places[i])
            app_fail("operation %u was told place %u, but has place %u", id,
                     o->lengths[i], o->places[i]);
    if (!o->ordered || o->fragments || !o->outage || o->places[0])
        return;
    for (unsigned k = id + 1; ops[k].burst == o->burst; k++)
        if (ops[k].places[0])
            app_fail("an ordered pipeline skips operation %u, but executes %u",
                     id, k);
}

/* ---- in which order ---- */

static bool share_key(const struct sent_op *a, const struct sent_op *b)
{
    for (unsigned i = 0; i < a->n_keys; i++)
        for (unsigned k = 0; k < b->n_keys; k++)
            if (a->keys[i] == b->keys[k])
                return true;
    return false;
}

static bool took_effect(const struct sent_op *o)
{
    return o->done || o->places[0];
}

static void add_edges(unsigned id)
{
    const struct sent_op *o = &ops[id];

    for (unsigned i = 0; !o->writes && i < o->n_keys; i++)
        serial_saw(&history, id, o->keys[i], o->lengths[i]);
    /* A read need not see a write whose outcome is unknown. */
    for (unsigned k = id + 1; k < (o->done ? o->next_sent : n_ops); k++)
        if (ops[k].connection == o->connection && took_effect(&ops[k]) &&
            (o->ordered ||
             (share_key(o, &ops[k]) && (o->done || ops[k].writes))))
            serial_order(&history, id, k);
}

static void check(struct app *a)
{
    const char *error;

    for (unsigned key = 0; key < n_keys; key++)
        app_send(a, on_final, key,
                 is_string(key) ? "GET log%u" : "LRANGE log%u 0 -1", key);
    app_wait(a);
    for (unsigned id = 1; id < n_ops; id++) {
        if (ops[id].writes)
            check_write(id);
        if (took_effect(&ops[id]))
            add_edges(id);
    }
    if ((error = serial_check(&history)))
        app_fail("%s", error);
}

const struct app_workload pipelines_workload = {
    .apps = APPS, .pause_ms = 180, .prepare = prepare, .step = step,
    .check = check};
