/* clients.c - Redis connections, or clients of the C library. See matrix.h. */
#include <stdarg.h>
#include <stdio.h>

#include "tests/sim/library/program.h"
#include "tests/sim/matrix/matrix.h"

/* From client/operate.h, whose types have the same names as the node's. */
enum coat_status operate_submit(struct coat_client *c,
                                const struct operation *o,
                                const struct coat_call *how,
                                coat_on_reply *on_reply, void *user);

struct matrix_client clients[CLIENTS];
char clients_errors[2][120];

/* A program's timeout is its own choice, which no backlog extends. */
static const struct coat_call patient = {.timeout = 600000};

static void note_error(const void *text, size_t size)
{
    char error[sizeof *clients_errors];

    snprintf(error, sizeof error, "%.*s", (int)size, (const char *)text);
    if (!*clients_errors[0] || !strcmp(clients_errors[0], error))
        memcpy(clients_errors[0], error, sizeof error);
    else if (!*clients_errors[1])
        memcpy(clients_errors[1], error, sizeof error);
}

static void note_errors(const struct resp *r)
{
    if (r->type == '-')
        note_error(r->text.data, r->text.size);
    for (size_t i = 0; i < r->n; i++)
        note_errors(&r->items[i]);
}

static void on_resp(struct app *a UNUSED, const struct resp *r, unsigned i)
{
    if (!r)
        app_fail("client %u is disconnected", i);
    note_errors(r);
    clients[i].pending--;
}

static void on_end(enum coat_status status, const char *detail, void *client)
{
    const struct coat_bytes text =
        text_of("%s %s", coat_status_name(status), detail ? detail : "");

    if (status && status != COAT_NOT_FOUND && status != COAT_NOT_MET)
        note_error(text.data, text.size);
    ((struct matrix_client *)client)->pending--;
}

static void on_reply(const struct coat_reply *r, void *client)
{
    on_end(r->status, r->detail, client);
}

static void on_answer(const struct coat_reply *r, void *client)
{
    struct coat_answer *a = r->status ? NULL : coat_answer_of(r->value);

    if (a && a->kind == COAT_ANSWER_ERROR)
        note_error(a->bytes.data, a->bytes.size);
    coat_answer_free(a);
    on_reply(r, client);
}

static void on_entry(const struct coat_entry *e UNUSED, void *client UNUSED)
{
}

/* A watch counts as answered once it is ready, and then stays open. */
static void on_event(const struct coat_event *e, void *client)
{
    if (e->kind == COAT_EVENT_READY)
        on_end(COAT_OK, "", client);
}

static void submitted(struct matrix_client *c, enum coat_status status)
{
    c->pending++;
    if (status)
        on_end(status, coat_client_refusal(c->program->client), c);
    program_flush(c->program);
}

void clients_send(unsigned i, const char *format, ...)
{
    struct matrix_client *c = &clients[i];
    struct coat_bytes words[512];
    char text[4096];
    va_list args;
    size_t n = 0;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (c->app) {
        c->pending++;
        app_send(c->app, on_resp, i, "%s", text);
        return;
    }
    for (const char *at = text; *at; at += strspn(at, " ")) {
        assert(n < ARRAY_LEN(words));
        words[n] = COAT_BYTES(at, strcspn(at, " "));
        at += words[n++].size;
    }
    program_enter(c->program);
    submitted(c,
              coat_run(c->program->client, words, n, &patient, on_answer, c));
}

static enum coat_status submit(struct matrix_client *c, enum op op,
                               const char *key, const char *other)
{
    struct coat_client *client = c->program->client;
    struct operation o = {.op = op, .key = slice_str(key)};

    if (op == OP_SCAN) {
        struct coat_scan_options all = COAT_SCAN_OPTIONS;
        struct coat_scan *scan;
        all.timeout = patient.timeout;
        return coat_scan_start(client, &all, on_entry, on_end, c, &scan);
    }
    if (op == OP_WATCH) {
        struct coat_watch_options all = COAT_WATCH_OPTIONS;
        struct coat_watch *watch;
        return coat_watch_start(client, &all, on_event, on_end, c, &watch);
    }
    if (op == OP_TRANSACT) {
        struct coat_transaction *t = coat_transaction_new();
        enum coat_status status;
        coat_transaction_incr(t, COAT_STR(key), 1, NULL);
        coat_transaction_incr(t, COAT_STR(other), 1, NULL);
        status = coat_transact(client, t, &patient, on_reply, c);
        coat_transaction_free(t);
        return status;
    }
    if (operation_is(op, KIND_VALUE))
        o.value = slice_str(operation_has_target(op) ? other : "1");
    o.argument = operation_is(op, KIND_ARGUMENT);
    if (operation_kind(op)->flags & OPERATION_TTL) {
        o.flags = OPERATION_TTL;
        o.expire = patient.timeout;
    }
    return operate_submit(client, &o, &patient, on_reply, c);
}

void clients_operate(unsigned i, enum op op, const char *key, const char *other)
{
    program_enter(clients[i].program);
    submitted(&clients[i], submit(&clients[i], op, key, other));
}

static struct app *made;

static void keep_app(struct app *a)
{
    made = a;
}

void clients_connect(unsigned i, struct sim_node *n, enum host_port port)
{
    static const struct app_workload any_error = {.sends_nonsense = true};
    static const struct workload idle = {.programs = 1};

    if (port == PORT_NATIVE) {
        clients[i].program = programs_add(&idle, NULL);
        return;
    }
    apps_call(keep_app);
    clients[i].app = made;
    made->workload = &any_error;
    while (!app_connect(made, n, port))
        trial_run(apps.trial, 1);
    made->fragments = false;
}
