/* listings.c - SCAN, DBSIZE and RANDOMKEY in scripts, on several pages of keys.
 *
 * A scan takes each page with or without a script, and has every key that
 * exists throughout. Keys that end in "+" come and go between those. */
#include <stdlib.h>

#include "tests/sim/redis/app.h"

enum { APPS = 3, KEYS = 2400, AT_ONCE = 200, PREFIX = sizeof "paged:" - 1 };

static struct listing {
    int64_t cursor;
    bool seen[KEYS];
} listings[APPS];

static void on_page(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    struct listing *l = &listings[a->index];

    if (!reply_is_ok(r))
        return;
    for (size_t i = 0; i < reply_item(r, 1)->n; i++) {
        const char *name = (const char *)reply_item(r, 1)->items[i].text.data;
        char *end;
        unsigned long key = strtoul(name + PREFIX, &end, 10);
        l->seen[key % KEYS] |= *end != '+';
    }
    l->cursor = reply_item(r, 0)->number;
    for (unsigned key = 0; !l->cursor && key < KEYS; key++) {
        if (!l->seen[key])
            app_fail("connection %u: a scan misses key %u", a->connection, key);
        l->seen[key] = false;
    }
}

static void on_count(struct app *a, const struct resp *r, unsigned expected)
{
    if (reply_is_ok(r) && r->number != expected)
        app_fail("connection %u: a script counts %lld keys instead of %u",
                 a->connection, (long long)r->number, expected);
}

static void step(struct app *a)
{
    const long long cursor = listings[a->index].cursor;
    const unsigned key = app_draw(KEYS / AT_ONCE) * AT_ONCE;

    app_send(a, NULL, 0, app_draw(2) ? "INCR paged:%u+" : "DEL paged:%u+", key);
    switch (app_draw(6)) {
    case 0:
        app_send(a, on_count, KEYS,
                 "EVAL local\tc=redis.call;c('%s','paged:%u+')"
                 "return\tc('dbsize')-#c('keys','*+') 0",
                 app_draw(2) ? "incr" : "del", key);
        break;
    case 1:
        app_send(a, on_count, 1,
                 "EVAL return\tredis.call('exists',redis.call('randomkey')) 0");
        break;
    case 2:
        app_send(a, on_page, 0, "SCAN %lld COUNT %u", cursor,
                 app_draw(900) + 1);
        break;
    default:
        app_send(a, on_page, 0,
                 "EVAL return\tredis.call('scan',ARGV[1],'match','%s') 0 %lld",
                 app_draw(2) ? "p*:*" : "*", cursor);
    }
}

static void prepare(struct app *a)
{
    memset(listings, 0, sizeof listings);
    for (unsigned key = 0; key < KEYS; key += AT_ONCE) {
        app_send(a, NULL, 0,
                 "EVAL for\ti=%u,%u\tdo\tredis.call('set','paged:'..i,1)end 0",
                 key, key + AT_ONCE - 1);
        app_wait(a);
    }
}

const struct app_workload listings_workload = {
    .apps = APPS, .pause_ms = 120, .prepare = prepare, .step = step};
