/* renames.c - a connection renames a value from name to name in a database of
 * its own, and empties that with FLUSHDB.
 *
 * After each write it reads all names. Only the expected one may have the
 * value, which must be whole and keep its deadline. The value's size decides
 * which path a command takes (tests/sim/paths.h). Only database 0 has more than
 * one slot. Now and then, scripts change the deadlines of many other keys
 * before they read them. */
#include "tests/sim/redis/app.h"

enum { APPS = 3, DATABASES = 16, NAMES = 3, ABSENT = NAMES };
enum { ELEMENTS_MAX = 12, ELEMENT_BYTES = 700, FILLERS_MAX = 300 };
enum action { FLUSH, FLUSH_AND_RENAME, FILL, RENAME, ACTIONS = RENAME + 3 };

static struct owner {
    unsigned database;        /* DATABASES or more: none is left */
    unsigned name;            /* that has the value, or ABSENT */
    unsigned value, elements; /* a string has no elements */
    unsigned fillers;         /* other keys that exist */
    bool flushing, failed;
} owners[APPS] = {{0}, {1}, {2}};
static unsigned values;

/* The first two names share a slot. Each connection has its own, because an
 * earlier one's writes may still be executed. */
#define KEY "{%u.%u}%u"
#define KEY_OF(a, name) (a)->connection, (name) / 2, (name)

/* ---- reading ---- */

static void check_item(const struct app *a, const struct resp *r, unsigned i)
{
    if (r->type != '$' || r->text.size != ELEMENT_BYTES ||
        r->number != owners[a->index].value + i)
        app_fail("connection %u: part %u of its value is wrong", a->connection,
                 i);
}

static void on_value(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    const struct owner *o = &owners[a->index];

    if (!reply_is_ok(r))
        return;
    if (!o->elements)
        check_item(a, r, 0);
    if (r->n != o->elements)
        app_fail("connection %u: its list has %zu of %u elements",
                 a->connection, r->n, o->elements);
    for (unsigned i = 0; i < o->elements; i++)
        check_item(a, reply_item(r, i), i);
}

static void on_ttl(struct app *a, const struct resp *r, unsigned name)
{
    if (reply_is_ok(r) &&
        (name == owners[a->index].name ? r->number <= 0 : r->number != -2))
        app_fail("connection %u: name %u has the TTL %d", a->connection, name,
                 (int)r->number);
}

static void on_filler(struct app *a, const struct resp *r, unsigned i)
{
    if (reply_is_ok(r) && r->number != (i < owners[a->index].fillers))
        app_fail("connection %u: filler %u %s", a->connection, i,
                 r->number ? "survives FLUSHDB" : "is lost");
}

static void read_all(struct app *a)
{
    const struct owner *o = &owners[a->index];

    for (unsigned name = 0; name < NAMES; name++)
        app_send(a, on_ttl, name, "TTL " KEY, KEY_OF(a, name));
    if (o->name != ABSENT)
        app_send(a, on_value, 0,
                 o->elements ? "LRANGE " KEY " 0 -1" : "GET " KEY,
                 KEY_OF(a, o->name));
    for (unsigned i = app_draw(4); i < FILLERS_MAX; i += 1 + i + app_draw(4))
        app_send(a, on_filler, i, "EXISTS f%u:%u", i, a->connection);
}

/* ---- writing ---- */

static void on_written(struct app *a, const struct resp *r, unsigned is_last)
{
    struct owner *o = &owners[a->index];

    o->failed |= !reply_is_ok(r);
    if (!is_last || o->failed)
        return;
    o->flushing = false;
    read_all(a);
}

static void on_deleted(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    owners[a->index].failed |= !reply_is_ok(r);
    if (reply_is_ok(r) && r->number)
        app_fail("connection %u: DEL finds an absent key", a->connection);
}

/* The DEL changes nothing, and is logged only for the writes that follow it. */
static void create(struct app *a, struct owner *o, bool is_last)
{
    const unsigned kinds[] = {0, 1, 1 + app_draw(ELEMENTS_MAX), ELEMENTS_MAX};

    o->name = app_draw(2);
    o->value = values += ELEMENTS_MAX;
    o->elements = kinds[app_draw(4)];
    app_send(a, on_deleted, 0, "DEL " KEY, KEY_OF(a, o->name));
    for (unsigned i = 0; i < MAX_OF(o->elements, 1u); i++)
        app_send(a, on_written, false, "%s " KEY " %0*u",
                 o->elements ? "RPUSH" : "SET", KEY_OF(a, o->name),
                 ELEMENT_BYTES, o->value + i);
    app_send(a, on_written, is_last, "EXPIRE " KEY " 10000000",
             KEY_OF(a, o->name));
}

static void rename_value(struct app *a, struct owner *o, bool is_last)
{
    const unsigned from = o->name;

    o->name = (from + 1 + app_draw(NAMES - 1)) % NAMES;
    app_send(a, on_written, is_last, "RENAME " KEY " " KEY, KEY_OF(a, from),
             KEY_OF(a, o->name));
}

static void fill(struct app *a, struct owner *o)
{
    const unsigned n = 1 + app_draw(app_draw(3) ? 20 : FILLERS_MAX);

    for (unsigned i = 0; i < n; i++)
        app_send(a, on_written, i + 1 == n, "SET f%u:%u 1", i, a->connection);
    o->fillers = MAX_OF(o->fillers, n);
}

static void flush(struct app *a, struct owner *o, bool and_rename)
{
    *o = (struct owner){o->database, ABSENT, .flushing = true};
    if (and_rename)
        app_send(a, NULL, 0, "MULTI");
    app_send(a, on_written, !and_rename, "FLUSHDB");
    if (!and_rename)
        return;
    create(a, o, false);
    rename_value(a, o, false);
    app_send(a, on_written, true, "EXEC");
}

/* ---- deadlines of many keys ---- */

enum { ENTRIES = 120 };
enum stage { STORE, EXPIRE, DELETE };

/* Returns the number of keys with the right value and deadline. */
static const char entries_script[] =
    "local\tcall,stage,good=redis.call,ARGV[2],0\n"
    "for\ti=1,ARGV[3]\tdo\n"
    "local\tk,v,t=ARGV[1]..i,string.rep(1000+i,300),4e12+i\n"
    "if\tstage=='0'\tthen\n"
    "if\ti%2==0\tthen\tcall('SET',k,v)else\tcall('HSET',k,'f',v)end\n"
    "else\n"
    "if\tstage=='1'\tthen\tcall('PEXPIREAT',k,t)end\n"
    "local\tgot=i%2==0\tand\tcall('GET',k)or\tcall('HGET',k,'f')\n"
    "if\tgot==v\tand\tcall('PEXPIRETIME',k)==t\tthen\tgood=good+1\tend\n"
    "if\tstage=='2'\tthen\tcall('UNLINK',k)end\n"
    "end\tend\treturn\tgood";

static void on_entries(struct app *a, const struct resp *r, unsigned stage);

static void run_stage(struct app *a, enum stage stage)
{
    app_send(a, on_entries, stage, "EVAL %s 0 e%u: %u %u", entries_script,
             a->connection, stage, ENTRIES);
}

static void on_entries(struct app *a, const struct resp *r, unsigned stage)
{
    owners[a->index].failed |= !reply_is_ok(r);
    if (!reply_is_ok(r))
        return;
    if (stage != STORE && r->number != ENTRIES)
        app_fail("connection %u: only %d keys have their value and deadline",
                 a->connection, (int)r->number);
    if (stage != DELETE)
        run_stage(a, stage + 1);
}

static void step(struct app *a)
{
    struct owner *o = &owners[a->index];
    const enum action action = app_draw(ACTIONS);

    if (o->database >= DATABASES)
        return;
    if (o->failed)
        app_close(a);
    else if (o->name == ABSENT)
        create(a, o, true);
    else if (!app_draw(24))
        run_stage(a, STORE);
    else if (action >= RENAME)
        rename_value(a, o, true);
    else if (action == FILL)
        fill(a, o);
    else
        flush(a, o, action == FLUSH_AND_RENAME);
}

/* A FLUSHDB that has failed may still be executed, so its database is left. */
static void connected(struct app *a)
{
    struct owner *o = &owners[a->index];

    *o = (struct owner){o->database + (o->flushing ? APPS : 0), ABSENT};
    if (o->database < DATABASES)
        app_send(a, on_written, false, "SELECT %u", o->database);
}

const struct app_workload renames_workload = {
    .apps = APPS, .pause_ms = 60, .connected = connected, .step = step};
