/* app.c - see app.h. */
#include "tests/sim/redis/app.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/text/resp.h"

enum {
    COMMAND_BYTES_MAX = 16 << 10,
    SHOWN_BYTES = 160,
    ANSWERED_MS = 80000, /* beyond the timeout of a transaction */
    LATE_READ_MS = 300,
    RACE_MS = 8,
};

struct apps apps;
static struct app *all;
static unsigned connections;
static const struct app_workload no_workload;

unsigned app_draw(unsigned n)
{
    return (unsigned)cluster_draw(&apps.trial->c, STREAM_CLIENTS, n - 1);
}

uint64_t app_now(void)
{
    return apps.trial->c.now;
}

unsigned app_pause(unsigned ms)
{
    uint64_t period = (app_now() + app_draw(ms)) / apps.period_ms + 1;

    return (unsigned)(period * apps.period_ms - app_now()) + app_draw(RACE_MS);
}

static void later(struct app *a, unsigned ms, task_fn *run)
{
    cluster_later(&apps.trial->c, NULL, ms, run, a);
}

static void wake_node(struct app *a)
{
    if (a->loop)
        loop_wake(&apps.trial->c, a->loop);
}

static void trace(const struct app *a, const char *verb, struct slice bytes)
{
    char text[SHOWN_BYTES + 1] = "";

    if (!apps.trial->c.o.verbose)
        return;
    for (size_t i = 0, n = 0; i < bytes.size && n < SHOWN_BYTES; i++)
        if (bytes.data[i] != '\r')
            text[n++] = (char)(bytes.data[i] < ' ' || bytes.data[i] > '~'
                                   ? ' '
                                   : bytes.data[i]);
    cluster_say(&apps.trial->c, "connection %u at node %u %s %s", a->connection,
                a->node->id, verb, text);
}

/* ---- commands ---- */

static void write_output(struct cluster *c UNUSED, struct sim_loop *l UNUSED,
                         void *arg, bool dropped)
{
    struct app *a = arg;
    struct slice bytes = buf_slice(&a->output);

    a->writing = false;
    if (dropped || !a->loop || !bytes.size)
        return;
    if (a->fragments && app_draw(2))
        bytes.size = 1 + app_draw((unsigned)bytes.size);
    buf_consume(&a->output, host_write(&a->socket, bytes));
    wake_node(a);
    a->writing = a->output.size;
    if (a->writing)
        later(a, 1 + app_draw(8), write_output);
}

void app_send(struct app *a, app_on_reply *on_reply, unsigned tag,
              const char *format, ...)
{
    char text[COMMAND_BYTES_MAX];
    const char *word = text;
    size_t words = 1;
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    assert(size < COMMAND_BYTES_MAX);
    assert(a->connection);
    assert(a->sent - a->answered < APP_PENDING_MAX);
    trace(a, "sends", slice_str(text));
    for (const char *at = text; (at = strchr(at, ' ')); at++)
        words++;
    resp_array(&a->output, words);
    while (words--) {
        size_t length = strcspn(word, " ");
        resp_bulk(&a->output, slice_of(word, length));
        word += length + 1;
    }
    a->pending[a->sent % APP_PENDING_MAX].on_reply = on_reply;
    a->pending[a->sent++ % APP_PENDING_MAX].tag = tag;
    if (!a->writing)
        later(a, 0, write_output);
    a->writing = true;
}

/* ---- replies ---- */

static bool expects_faults(const struct app *a)
{
    return apps.faults && a->workload != &no_workload;
}

static bool is_allowed(const struct app *a, const struct resp *error)
{
    if (reply_starts(error, "CLUSTERDOWN this node is stopping"))
        return a->may_end;
    if (reply_starts(error, "CLUSTERDOWN not executed") && a->may_end)
        return true;
    if (reply_starts(error, "COMPACTED")) /* a new replica has no history */
        return !apps.stable;
    if (reply_is_outage(error) || reply_starts(error, "OOM") ||
        reply_starts(error, "ERR not executed: a later command"))
        return expects_faults(a);
    /* The workload that sends tokens checks these itself. */
    return a->workload->sends_nonsense || reply_starts(error, "FENCED");
}

static void check_errors(const struct app *a, const struct resp *r)
{
    if (r->type == '-' && !is_allowed(a, r))
        app_fail("connection %u gets an %s: %.*s", a->connection,
                 expects_faults(a) ? "unexpected error"
                                   : "error without a fault",
                 (int)r->text.size, r->text.data);
    for (size_t i = 0; i < r->n; i++)
        check_errors(a, &r->items[i]);
}

static void answer(struct app *a, const struct resp *r)
{
    unsigned i = a->answered % APP_PENDING_MAX;

    if (a->answered++ == a->sent)
        app_fail("connection %u gets a reply to no command", a->connection);
    if (a->pending[i].on_reply)
        a->pending[i].on_reply(a, r, a->pending[i].tag);
}

/* A push that ends with a count is the reply to SUBSCRIBE or its like. */
static bool is_unsolicited(const struct resp *r)
{
    return r->type == '>' && reply_item(r, r->n - 1)->type != ':';
}

static void take_reply(struct app *a, const struct resp *r, struct slice bytes)
{
    uint64_t *hash = &apps.trial->c.hash;

    for (size_t i = 0; i < bytes.size; i++)
        *hash = (*hash ^ bytes.data[i]) * 0x100000001b3u;
    trace(a, "gets", bytes);
    check_errors(a, r);
    if (a->replies)
        *a->replies += reply_is_ok(r);
    if (a->workload->pushed && is_unsolicited(r))
        a->workload->pushed(a, r);
    else
        answer(a, r);
}

static void parse_input(struct cluster *c UNUSED, struct sim_loop *l UNUSED,
                        void *arg, bool dropped)
{
    struct app *a = arg;
    unsigned connection = a->connection;
    size_t size = 1;

    a->parsing = false;
    if (dropped || !connection)
        return;
    while (size) {
        struct resp r;
        size = reply_parse(buf_slice(&a->socket.input), &r);
        if (size)
            take_reply(a, &r, slice_of(a->socket.input.data, size));
        reply_release(&r);
        if (a->connection != connection)
            return;
        buf_consume(&a->socket.input, size);
    }
    if (!a->socket.ended)
        return;
    if (!expects_faults(a) && !a->may_end)
        app_fail("connection %u is closed without a fault", connection);
    app_close(a);
}

static void on_input(struct host_socket *s)
{
    struct app *a = CONTAINER_OF(s, struct app, socket);

    a->may_end |= a->node->stopping;
    if (!a->parsing)
        later(a, 0, parse_input);
    a->parsing = true;
}

/* ---- connections ---- */

void app_close(struct app *a)
{
    if (!a->connection)
        return;
    trace(a, "is", slice_str("closed"));
    host_close(&a->socket);
    wake_node(a);
    a->loop = NULL;
    buf_clear(&a->output);
    while (a->answered < a->sent)
        answer(a, NULL);
    a->connection = 0;
}

bool app_connect(struct app *a, struct sim_node *n, enum host_port port)
{
    struct sim_loop *l;

    app_close(a);
    if (!n || !n->up || n->paused_until > app_now())
        return false;
    l = &n->loops[app_draw(n->n_loops)];
    if (!host_connect(nodes_host(l), port, &a->socket))
        return false;
    a->connection = ++connections;
    a->node = n;
    a->loop = l;
    a->ordered = apps.nodes.ordered && port == PORT_ORDINARY;
    a->fragments = !app_draw(4);
    a->may_end = port == PORT_SENTINEL && !apps.stable;
    wake_node(a);
    if (a->workload->pushed || !app_draw(3))
        app_send(a, NULL, 0, "HELLO 3");
    return true;
}

static bool connect_anywhere(struct app *a)
{
    struct cluster *c = &apps.trial->c;
    struct sim_node *n = &c->nodes[app_draw(c->o.nodes)];

    if (a->node && app_draw(8)) /* it often waits for its node to return */
        n = a->node;
    return !cluster_is_out(n) && app_connect(a, n, PORT_ORDINARY);
}

void apps_on_died(struct sim_node *n)
{
    for (struct app *a = all; a; a = a->next)
        if (a->loop && a->node == n) {
            a->loop = NULL;
            a->socket.ended = true;
            on_input(&a->socket);
        }
}

/* ---- steps ---- */

static void resume_reading(struct cluster *c UNUSED, struct sim_loop *l UNUSED,
                           void *arg, bool dropped)
{
    struct app *a = arg;

    if (dropped || !a->loop)
        return;
    host_set_reading(&a->socket, true);
    wake_node(a);
}

static void step(struct cluster *c UNUSED, struct sim_loop *l UNUSED, void *arg,
                 bool dropped)
{
    struct app *a = arg;
    const struct app_workload *w = a->workload;

    if (dropped)
        return;
    later(a, app_pause(w->pause_ms), step);
    if (!apps.loading)
        return;
    if (!a->connection) {
        if (connect_anywhere(a) && w->connected)
            w->connected(a);
    } else if (a->answered < a->sent) {
        if (apps.faults && app_draw(30000) < w->pause_ms)
            app_close(a);
    } else if (app_draw(15000) < w->pause_ms) {
        app_close(a);
    } else {
        if (!w->pushed && !app_draw(30)) {
            host_set_reading(&a->socket, false);
            later(a, app_draw(LATE_READ_MS), resume_reading);
        }
        w->step(a);
    }
}

static struct app *app_new(const struct app_workload *w)
{
    struct app *a = xcalloc(1, sizeof *a);

    a->workload = w;
    a->socket.on_input = on_input;
    a->next = all;
    all = a;
    return a;
}

void apps_add(const struct app_workload *w, uint64_t *replies)
{
    for (unsigned i = 0; i < w->apps; i++) {
        struct app *a = app_new(w);
        a->index = i;
        a->replies = replies;
        later(a, 0, step);
    }
}

void app_wait(struct app *a)
{
    uint64_t end = app_now() + ANSWERED_MS;

    while (a->answered < a->sent) {
        if (app_now() >= end)
            app_fail("connection %u gets no reply", a->connection);
        trial_run(apps.trial, 5);
    }
}

void apps_call(void (*function)(struct app *a))
{
    struct app *a = app_new(&no_workload);

    while (!connect_anywhere(a))
        trial_run(apps.trial, 1);
    function(a);
    app_wait(a);
    app_close(a);
}

void apps_wait(void)
{
    for (struct app *a = all; a; a = a->next)
        app_wait(a);
}

void apps_close(void)
{
    for (struct app *a = all; a; a = a->next)
        app_close(a);
}
