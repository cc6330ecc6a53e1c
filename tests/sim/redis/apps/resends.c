/* resends.c - clients repeat guarded writes until they have a reply, often at
 * other nodes and while the first copy is still in flight.
 *
 * Every copy of a request gets the same reply. Each increment counts once, each
 * job is pushed and taken once, and a late token never writes. */
#include <stdio.h>

#include "tests/sim/redis/app.h"

enum { APPS = 5, PENDING_MAX = 6, REQUESTS_MAX = 4000, NONE = -1 };
enum kind { INCR, SCRIPT, MULTI, PUSH, POP, BLOCKING_POP, FENCED_SET, KINDS };

static struct request_state {
    enum kind kind;
    bool tagged;    /* its ID is in the slot of its first key */
    bool answered, taken;
    int64_t result; /* NONE for null and FENCED */
    unsigned token;
    bool late;      /* a higher token had written before it was sent */
} requests[REQUESTS_MAX];
static unsigned n_requests, tokens, highest_written;
static unsigned pending[APPS][PENDING_MAX], n_pending[APPS];

static int64_t result_of(enum kind kind, const struct resp *r)
{
    if (r->type == '_' || r->type == '-')
        return NONE;
    return r->type == '*' ? reply_item(r, kind == MULTI ? 0 : 1)->number
                          : r->number;
}

static void take(int64_t job)
{
    if (job < 0 || job >= n_requests || requests[job].kind != PUSH)
        app_fail("a queue holds a job that nobody pushed");
    if (requests[job].taken)
        app_fail("job %u is pushed or taken twice", (unsigned)job);
    requests[job].taken = true;
}

static void on_reply(struct app *a, const struct resp *r, unsigned id)
{
    struct request_state *q = &requests[id];
    const bool fenced = r && q->token && reply_starts(r, "FENCED");
    int64_t result;

    if (r && r->type == '-' && !fenced && !reply_is_outage(r) &&
        !reply_starts(r, "OOM") &&
        !reply_starts(r, "ERR not executed: a later"))
        app_fail("request %u gets %.*s", id, (int)r->text.size, r->text.data);
    if (!reply_is_ok(r) && !fenced)
        return;
    result = result_of(q->kind, r);
    if (q->answered && q->result != result)
        app_fail("connection %u: request %u gets another reply", a->connection,
                 id);
    if (q->late && !fenced)
        app_fail("request %u writes with a late token", id);
    if (fenced && q->token == tokens)
        app_fail("request %u is fenced with the highest token", id);
    if (!q->answered && result != NONE &&
        (q->kind == POP || q->kind == BLOCKING_POP))
        take(result);
    if (!fenced)
        highest_written = MAX_OF(highest_written, q->token);
    q->answered = true;
    q->result = result;
}

static void send_copy(struct app *a, unsigned id)
{
    static const char *const commands[] = {
        [INCR] = "INCR n",
        [SCRIPT] = "EVAL return(redis.call('INCR',KEYS[1])) 1 n",
        [POP] = "LPOP jobs",
        [BLOCKING_POP] = "BLPOP jobs other 0.2"};
    const struct request_state *q = &requests[id];
    const char *tag = q->token ? "{f}" : q->kind < PUSH ? "{n}" : "{jobs}";
    char once[40];

    snprintf(once, sizeof once, "COAT.ONCE %s%u", q->tagged ? tag : "", id);
    if (q->kind == MULTI) {
        app_send(a, NULL, 0, "MULTI");
        app_send(a, NULL, 0, "INCR n");
        app_send(a, NULL, 0, "%s", once);
        app_send(a, NULL, 0, "INCR {n}transactions");
        app_send(a, on_reply, id, "EXEC");
    } else if (q->kind == PUSH) {
        app_send(a, on_reply, id, "%s RPUSH %s %u", once,
                 id % 4 ? "jobs" : "other", id);
    } else if (q->kind == FENCED_SET) {
        app_send(a, on_reply, id, "%s COAT.FENCE %u MSET f %u %s %u", once,
                 q->token, q->token, id % 2 ? "{f}copy" : "g", q->token);
    } else {
        app_send(a, on_reply, id, "%s %s", once, commands[q->kind]);
    }
}

static unsigned new_request(void)
{
    struct request_state *q = &requests[n_requests];

    *q = (struct request_state){.kind = app_draw(KINDS), .tagged = app_draw(2)};
    if (q->kind == FENCED_SET) {
        q->token = tokens && app_draw(2) ? 1 + app_draw(tokens) : ++tokens;
        q->late = q->token < highest_written;
    }
    return n_requests++;
}

/* Also repeats requests of other clients, which may not be answered yet. */
static void step(struct app *a)
{
    struct cluster *c = &apps.trial->c;
    unsigned *mine = pending[a->index], n = 0;

    for (unsigned i = 0; i < n_pending[a->index]; i++)
        if (!requests[mine[i]].answered)
            mine[n++] = mine[i];
    for (unsigned more = 1 + app_draw(2) * app_draw(PENDING_MAX);
         more-- && n < PENDING_MAX && n_requests < REQUESTS_MAX;)
        mine[n++] = new_request();
    n_pending[a->index] = n;
    if (!app_draw(4)) {
        struct sim_node *other = &c->nodes[app_draw(c->o.nodes)];
        if (cluster_is_out(other) || !app_connect(a, other, PORT_ORDINARY))
            return;
    }
    for (unsigned i = 0; i < n; i++)
        send_copy(a, mine[i]);
    while (app_draw(2))
        send_copy(a, n_requests - 1 - app_draw(MIN_OF(n_requests, 12u)));
}

static void on_number(struct app *a UNUSED, const struct resp *r,
                      unsigned expected)
{
    if (r->number != expected)
        app_fail("a key holds %u, not %u", (unsigned)r->number, expected);
}

static void on_rest(struct app *a UNUSED, const struct resp *r,
                    unsigned tag UNUSED)
{
    for (size_t i = 0; i < r->n; i++)
        take(r->items[i].number);
}

static void check(struct app *a)
{
    unsigned sent[KINDS] = {0};

    for (unsigned id = 0; id < n_requests; id++) {
        sent[requests[id].kind]++;
        if (!requests[id].answered || id % 8 == 0)
            send_copy(a, id);
        app_wait(a);
        if (!requests[id].answered)
            app_fail("request %u gets no reply", id);
    }
    app_send(a, on_number, sent[INCR] + sent[SCRIPT] + sent[MULTI], "GET n");
    app_send(a, on_number, sent[MULTI], "GET {n}transactions");
    app_send(a, on_number, tokens, "GET f");
    app_send(a, on_rest, 0, "LRANGE jobs 0 -1");
    app_send(a, on_rest, 0, "LRANGE other 0 -1");
    app_wait(a);
    for (unsigned id = 0; id < n_requests; id++)
        if (requests[id].kind == PUSH && !requests[id].taken)
            app_fail("job %u is lost", id);
}

const struct app_workload resends_workload = {
    .apps = APPS, .pause_ms = 100, .step = step, .check = check};
