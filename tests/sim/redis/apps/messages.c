/* messages.c - PUBLISH, alone and in scripts, and keyspace notifications.
 *
 * A message arrives at most once, and in its publisher's order. Without faults,
 * none is lost, and no subscriber is disconnected. Even with faults, a
 * connection that stays open misses no notification. In a stable cluster, the
 * messages of scripts arrive in commit order, and the scripts see that there
 * are subscribers. The notifications of a transaction always come together and
 * in its order. */
#include <stdlib.h>

#include "proto/levels.h"
#include "tests/sim/redis/app.h"

enum {
    APPS = 6,
    SUBSCRIBERS = 2,
    MESSAGES_MAX = 4000,
    SUBSCRIPTIONS_MAX = 64,
    DELIVERED_MS = 1500,
    COUNTED_MS = 2000,
    NOTIFIED_MS = 80000, /* a wait at a silent leader has to time out */
    SLOW_LINK_MS = 30,
    PARTS = 4, /* notifications of a TRANSACTION; the last counts as it */
};
enum kind { PLAIN, NOTIFICATION, TRANSACTION, SCRIPT, SCRIPT_ACROSS, KINDS };

#define EVENTS "__keyspace@0__:event:"
#define NUMBER_AND_PUBLISH                                                     \
    "local\tn\tfor\t_,k\tin\tipairs(KEYS)do\tn=redis.call('incr',k)end\t"      \
    "return\tredis.call('publish','news',ARGV[1]..':'..n)"

static struct published {
    enum kind kind;
    unsigned connection;
    uint64_t sent_at, done_at; /* 0: not acknowledged */
    uint64_t received;         /* a bit for each subscription */
} messages[MESSAGES_MAX];
static struct subscription {
    const struct app *app;
    unsigned connection;
    uint64_t since, until; /* it certainly existed; 0: never */
    unsigned long last_commit;
    unsigned open, parts; /* a TRANSACTION, and how much of it has arrived */
} subscriptions[SUBSCRIPTIONS_MAX];
static unsigned n_messages, n_subscriptions, current[SUBSCRIBERS];
static unsigned kinds; /* in use, a bit each */

static void check_order(const struct app *a, unsigned id, const char *rest)
{
    struct subscription *s = &subscriptions[current[a->index]];
    const struct published *m = &messages[id];

    for (unsigned k = id + 1; m->kind == PLAIN && k < n_messages; k++)
        if (messages[k].connection == m->connection &&
            messages[k].kind == PLAIN &&
            messages[k].received >> current[a->index] & 1)
            app_fail("connection %u gets message %u after %u", a->connection,
                     id, k);
    if (m->kind >= SCRIPT && apps.stable) {
        unsigned long commit = strtoul(rest + 1, NULL, 10);
        if (commit <= s->last_commit)
            app_fail("connection %u gets message %u out of commit order",
                     a->connection, id);
        s->last_commit = commit;
    }
}

/* Returns true if the notification is the last part of its transaction. */
static bool check_part(const struct app *a, unsigned id, unsigned part)
{
    struct subscription *s = &subscriptions[current[a->index]];

    if (!s->since || messages[id].sent_at <= s->since)
        return part == PARTS - 1;
    if (apps.trial->c.o.level >= LEVEL_OF_WHOLE_TRANSACTIONS &&
        (part != s->parts || (part && id != s->open)))
        app_fail("connection %u gets part %u of transaction %u out of order",
                 a->connection, part, id);
    s->open = id;
    s->parts = (part + 1) % PARTS;
    return part == PARTS - 1;
}

static bool is_notification(const struct published *m)
{
    return m->kind == NOTIFICATION || m->kind == TRANSACTION;
}

static void pushed(struct app *a, const struct resp *r)
{
    const uint8_t *text = reply_item(r, 2)->text.data;
    uint64_t bit = UINT64_C(1) << current[a->index];
    char *rest;
    unsigned id = (unsigned)strtoul(
        (const char *)text + (r->n == 4 ? strlen(EVENTS) : 0), &rest, 10);

    if (id < n_messages && messages[id].kind == TRANSACTION &&
        !check_part(a, id, (unsigned)(rest[1] - '0')))
        return;
    if (id >= n_messages || messages[id].received & bit)
        app_fail("connection %u gets message %u again", a->connection, id);
    messages[id].received |= bit;
    check_order(a, id, rest);
}

static bool is_open(const struct subscription *s)
{
    return s->since && s->app->connection == s->connection;
}

static void on_published(struct app *a, const struct resp *r, unsigned id)
{
    struct published *m = &messages[id];

    if (!reply_is_ok(r))
        return;
    m->done_at = app_now();
    if (is_notification(m) || r->number || !apps.stable)
        return;
    for (unsigned i = 0; i < n_subscriptions; i++)
        if (is_open(&subscriptions[i]) &&
            subscriptions[i].since + (m->kind == PLAIN ? 0 : COUNTED_MS) <
                m->sent_at)
            app_fail("connection %u counts no subscriber for message %u",
                     a->connection, id);
}

static void on_subscribed(struct app *a UNUSED, const struct resp *r,
                          unsigned i)
{
    subscriptions[i].since = reply_is_ok(r) ? app_now() : 0;
}

static void step(struct app *a)
{
    static const char *const commands[] = {
        "PUBLISH news ", "INCR event:", NULL,
        ("EVAL " NUMBER_AND_PUBLISH " 1 commits "),
        ("EVAL " NUMBER_AND_PUBLISH " 3 count1 count2 commits ")};

    if (a->index < SUBSCRIBERS) {
        if (is_open(&subscriptions[current[a->index]]))
            subscriptions[current[a->index]].until = app_now();
        return;
    }
    for (unsigned n = app_draw(3) + 1; n && n_messages < MESSAGES_MAX; n--) {
        unsigned id = n_messages++, kind = app_draw(KINDS);
        messages[id] = (struct published){kinds >> kind & 1 ? kind : PLAIN,
                                        a->connection, app_now()};
        if (messages[id].kind == TRANSACTION)
            app_send(a, on_published, id,
                     "MSET event:%u.0 x event:%u.1 x event:%u.2 x event:%u.3 x",
                     id, id, id, id);
        else
            app_send(a, on_published, id, "%s%u", commands[messages[id].kind],
                     id);
    }
}

static void connected(struct app *a)
{
    if (a->index >= SUBSCRIBERS) {
        step(a); /* perhaps at a node that has just started */
    } else if (n_subscriptions < SUBSCRIPTIONS_MAX) {
        current[a->index] = n_subscriptions;
        subscriptions[n_subscriptions] =
            (struct subscription){a, a->connection};
        app_send(a, NULL, 0, "SUBSCRIBE news");
        app_send(a, on_subscribed, n_subscriptions++, "PSUBSCRIBE " EVENTS "*");
    }
}

static void prepare(struct app *a)
{
    struct cluster *c = &apps.trial->c;

    /* Messages on fast links overtake those on slow ones. A sentinel would
     * avoid a node with those. */
    if (apps.stable && !apps.nodes.sentinel)
        for (unsigned from = 0; from < c->o.nodes; from++)
            network_lag(c, from, app_draw(c->o.nodes), SLOW_LINK_MS);
    kinds = app_draw(2) ? ~0u : app_draw(1 << KINDS);
    if (kinds & (1u << NOTIFICATION | 1u << TRANSACTION))
        app_send(a, NULL, 0, "CONFIG SET notify-keyspace-events K$");
}

static bool open_subscribers_are_notified(struct trial *t UNUSED,
                                          void *arg UNUSED)
{
    for (unsigned i = 0; i < n_subscriptions; i++)
        for (unsigned id = 0; id < n_messages; id++) {
            const struct published *m = &messages[id];
            if (is_notification(m) && m->done_at &&
                is_open(&subscriptions[i]) &&
                m->sent_at > subscriptions[i].since && !(m->received >> i & 1))
                return false;
        }
    return true;
}

static void check(struct app *a UNUSED)
{
    if (apps.faults) {
        trial_wait(apps.trial, NOTIFIED_MS, open_subscribers_are_notified, NULL,
                   "the notifications of an open connection");
        return;
    }
    trial_run(apps.trial, DELIVERED_MS);
    for (unsigned i = 0; i < n_subscriptions; i++) {
        const struct subscription *s = &subscriptions[i];
        uint64_t until = is_open(s) ? app_now() : s->until;
        for (unsigned id = 0; id < n_messages; id++) {
            const struct published *m = &messages[id];
            if (m->done_at && m->sent_at > s->since &&
                m->done_at + DELIVERED_MS <= until && !(m->received >> i & 1))
                app_fail("connection %u misses message %u", s->connection, id);
        }
    }
}

const struct app_workload messages_workload = {
    .apps = APPS, .pause_ms = 200, .prepare = prepare, .connected = connected,
    .step = step, .pushed = pushed, .check = check};
