/* mirrors.c - copies of some counters, kept with COAT.SCAN and COAT.CHANGES at
 * changing nodes.
 *
 * Transactions increment the first TOGETHER counters, which are in several
 * groups, and single commands the others. So a mirror must see every value of
 * each, in order. Once it has caught up, those first counters are equal at
 * every mark and after every reply. A call without BLOCK that is not full shows
 * all that was acknowledged before. */
#include <stdio.h>

#include "tests/sim/redis/app.h"

enum { WRITERS = 2, MIRRORS = 4, KEYS = 8, TOGETHER = 3, CURSOR_SIZE = 4096 };

static int64_t acknowledged[KEYS];
static struct mirror {
    bool follows, caught_up;
    char cursor[CURSOR_SIZE]; /* of the scan, or of the changes */
    int64_t values[KEYS];
    bool changed[KEYS];       /* since the scan */
    int64_t due[KEYS];        /* acknowledged before the current call */
    unsigned count;           /* of that call; 0 if it blocks */
} mirrors[MIRRORS];

/* ---- writers ---- */

static void on_written(struct app *a UNUSED, const struct resp *r, unsigned key)
{
    for (size_t i = 0; reply_is_ok(r) && i < MAX_OF(r->n, 1u); i++)
        acknowledged[key + i] =
            MAX_OF(acknowledged[key + i], (r->n ? &r->items[i] : r)->number);
}

static void write_some(struct app *a)
{
    const unsigned key = TOGETHER + app_draw(KEYS - TOGETHER);

    app_send(a, on_written, key, "INCR m:%u", key);
    app_send(a, NULL, 0, "INCR other:%u", key);
    app_send(a, NULL, 0, "MULTI");
    for (unsigned i = 0; i < TOGETHER; i++)
        app_send(a, NULL, 0, "INCR m:%u", i);
    app_send(a, on_written, 0, "EXEC");
}

/* ---- mirrors ---- */

static const struct resp *field(const struct resp *map, const char *name)
{
    for (size_t i = 0; i < map->n; i += 2)
        if (slice_equal(map->items[i].text, slice_str(name)))
            return reply_item(map, i + 1);
    return NULL;
}

static unsigned key_of(const struct resp *map)
{
    const struct resp *key = field(map, "key");

    if (!key || !reply_starts(key, "m:") || !field(map, "value"))
        app_fail("a mirror gets a foreign key, or no value");
    return (unsigned)(key->text.data[2] - '0');
}

static void keep_cursor(struct mirror *m, const struct resp *r)
{
    snprintf(m->cursor, sizeof m->cursor, "%.*s", (int)r->text.size,
             r->text.data);
}

static void on_page(struct app *a UNUSED, const struct resp *r, unsigned index)
{
    struct mirror *m = &mirrors[index];

    if (!reply_is_ok(r))
        return;
    for (size_t i = 0; i < reply_item(r, 2)->n; i++) {
        const struct resp *entry = &r->items[2].items[i];
        m->values[key_of(entry)] = field(entry, "value")->number;
    }
    m->follows = r->items[0].type == '_';
    keep_cursor(m, &r->items[m->follows]);
}

static void apply(struct mirror *m, const struct resp *change)
{
    const unsigned key = key_of(change);
    const int64_t value = field(change, "value")->number;

    /* A later page may have had the first changes already. */
    if (value > m->values[key] + 1 ||
        (value <= m->values[key] && (m->changed[key] || m->caught_up)))
        app_fail("counter %u of a mirror goes from %lld to %lld", key,
                 (long long)m->values[key], (long long)value);
    m->values[key] = value;
    m->changed[key] = true;
}

static void check_whole(const struct mirror *m)
{
    for (unsigned key = 1; m->caught_up && key < TOGETHER; key++)
        if (m->values[key] != m->values[0])
            app_fail("a mirror shows half a transaction");
}

static void on_changes(struct app *a UNUSED, const struct resp *r,
                       unsigned index)
{
    struct mirror *m = &mirrors[index];
    const bool whole = index > 0;
    const struct resp *changes;

    if (r && reply_starts(r, "COMPACTED"))
        *m = (struct mirror){0};
    if (!reply_is_ok(r))
        return;
    keep_cursor(m, reply_item(r, 0));
    changes = reply_item(r, 1);
    for (size_t i = 0; i < changes->n; i++) {
        apply(m, &changes->items[i]);
        if (field(&changes->items[i], "last"))
            check_whole(m);
        else if (whole && i + 1 == changes->n)
            app_fail("a reply ends inside a transaction");
    }
    if (changes->n >= m->count)
        return;
    m->caught_up = true;
    if (whole)
        check_whole(m);
    for (unsigned key = 0; key < KEYS; key++)
        if (m->values[key] < m->due[key])
            app_fail("a mirror lacks an acknowledged write of counter %u", key);
}

static void follow(struct app *a, unsigned index, bool blocks)
{
    struct mirror *m = &mirrors[index];
    const unsigned count = 1u << app_draw(8);

    m->count = blocks ? 0 : count;
    memcpy(m->due, acknowledged, sizeof m->due);
    if (m->follows)
        app_send(a, on_changes, index, "COAT.CHANGES m: %s COUNT %u%s%s",
                 m->cursor, count, blocks ? " BLOCK 50" : "",
                 index ? " TRANSACTIONS" : "");
    else
        app_send(a, on_page, index, "COAT.SCAN m: COUNT %u%s%s",
                 1 + app_draw(KEYS), m->cursor[0] ? " CURSOR " : "", m->cursor);
}

static void step(struct app *a)
{
    struct cluster *c = &apps.trial->c;
    struct sim_node *n = &c->nodes[app_draw(c->o.nodes)];

    if (a->index >= MIRRORS) {
        write_some(a);
        return;
    }
    if (!app_draw(60))
        mirrors[a->index] = (struct mirror){0};
    if (app_draw(6) || cluster_is_out(n) || app_connect(a, n, PORT_ORDINARY))
        follow(a, a->index, app_draw(2));
}

/* ---- at the end ---- */

static void on_stored(struct app *a UNUSED, const struct resp *r, unsigned key)
{
    acknowledged[key] = r->number;
}

static void check(struct app *a)
{
    for (unsigned key = 0; key < KEYS; key++)
        app_send(a, on_stored, key, "GET m:%u", key);
    app_wait(a);
    for (unsigned i = 0; i < MIRRORS; i++) {
        for (mirrors[i].caught_up = false; !mirrors[i].caught_up; app_wait(a))
            follow(a, i, false);
        if (memcmp(mirrors[i].values, acknowledged, sizeof acknowledged) != 0)
            app_fail("mirror %u differs from the store", i);
    }
}

const struct app_workload mirrors_workload = {
    .apps = MIRRORS + WRITERS, .pause_ms = 40, .step = step, .check = check};
