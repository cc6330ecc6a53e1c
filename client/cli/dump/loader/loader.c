/* loader.c - see loader.h. */
#include "client/cli/dump/loader/loader.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/dump/collection_types.h"
#include "client/cli/dump/loader/load_expiry.h"
#include "client/cli/dump/loader/load_partial.h"
#include "client/engine/engine.h"
#include "client/operate.h"
#include "proto/backup/copy_item.h"
#include "proto/op/value_type.h"

enum {
    SAVE_EVERY = 20000,
    TIMEOUT_MS = 60000, /* enough for a window of large values on a slow disk */
};

int loader_connect(struct loader *l, uint64_t window)
{
    struct coat_options o = cli_options(l->cli);
    char error[COAT_ERROR_MAX];

    if (uv_loop_init(&l->loop))
        abort(); /* out of memory */
    l->window = window;
    l->ring = xcalloc(window, sizeof *l->ring);
    o.requests_max = (unsigned)window;
    if (!l->cli->timeout_given)
        o.timeout = TIMEOUT_MS;
    o.fail_fast = 1; /* until a node has replied */
    l->client = coat_client_new(&l->loop, &o, error, sizeof error);
    if (!l->client)
        return cli_error(l->cli, EXIT_USAGE, "load: %s", error);
    /* Another primary may lack the rows loaded so far. */
    l->client->primary.pinned = true;
    l->client->pacer.enabled = true;
    return EXIT_DONE;
}

/* Waits for the cluster map. The client's timer keeps waking the event loop
 * meanwhile, so the deadline is checked regularly. */
int loader_await_map(struct loader *l)
{
    struct coat_client *c = l->client;
    instant end = instant_add(engine_now(c), c->settings.timeout);

    while (!c->routes.map) {
        if (map_fetch_is_denied(c, 0))
            return cli_fail(l->cli, "load", (enum coat_status)c->denial.status,
                            c->denial.text);
        if (reach_is_hopeless(c, 0))
            return cli_fail(l->cli, "load", COAT_CONNECTION, c->trouble);
        if (instant_reached(engine_now(c), end))
            return cli_fail(l->cli, "load", COAT_TIMEOUT, c->trouble);
        uv_run(&l->loop, UV_RUN_ONCE);
    }
    return EXIT_DONE;
}

int loader_check_level(struct loader *l, unsigned level, uint64_t line)
{
    int code;

    if (level <= SERVING_LEVEL_MIN)
        return EXIT_DONE;
    if (level > FEATURE_LEVEL)
        return cli_error(l->cli, EXIT_REFUSED, "load: line %" PRIu64 ": this "
                         "dump needs feature level %u: use a newer coatcheck",
                         line, level);
    code = loader_await_map(l);
    if (code || l->client->routes.map->level >= level)
        return code;
    return cli_error(l->cli, EXIT_REFUSED, "load: line %" PRIu64 ": %s", line,
                     COPY_NEEDS_UPGRADE);
}

void loader_start(struct loader *l)
{
    progress_begin(&l->progress, l->cli->err, l->cli->err_is_terminal, "keys");
    load_catch_signals();
}

bool loader_running(const struct loader *l)
{
    return !l->failed && !load_interrupted();
}

void loader_drain(struct loader *l)
{
    while (coat_outstanding(l->client))
        uv_run(&l->loop, UV_RUN_ONCE);
}

void loader_close(struct loader *l)
{
    if (!l->ring)
        return;
    if (l->client)
        coat_client_close(l->client, NULL, NULL);
    while (uv_run(&l->loop, UV_RUN_DEFAULT))
        ;
    (void)uv_loop_close(&l->loop);
    for (uint64_t i = 0; i < l->window; i++) {
        buf_release(&l->ring[i].key);
        free(l->ring[i].refusal.detail);
    }
    free(l->refusal.detail);
    free(l->ring);
}

/* ---- writes ---- */

bool loader_await_room(struct loader *l)
{
    while (l->count - l->done >= l->window && !l->failed)
        uv_run(&l->loop, UV_RUN_ONCE);
    return !l->failed;
}

struct load_write *loader_begin(struct loader *l)
{
    struct load_write *w = &l->ring[l->count % l->window];
    struct buf key = w->key;

    memset(w, 0, sizeof *w);
    buf_clear(&key);
    w->loader = l;
    w->number = l->count++;
    w->refs = 1;
    w->sum = l->checkpoint.sum;
    w->key = key;
    return w;
}

static void take_refusal(struct loader *l, struct load_write *w)
{
    if (l->refusal.status)
        free(w->refusal.detail);
    else
        l->refusal = w->refusal;
    w->refusal = (struct load_refusal){0};
}

static void end_key(struct loader *l, const struct load_write *w)
{
    l->on_key(w, &l->refusal);
    if (!l->refusal.status)
        return;
    l->refused++;
    l->last_refused = l->refusal.status;
    free(l->refusal.detail);
    l->refusal = (struct load_refusal){0};
}

void load_write_unref(struct load_write *w)
{
    struct loader *l = w->loader;

    if (--w->refs)
        return;
    l->keys += w->is_key && !w->refusal.status;
    while (l->done < l->count && !(w = &l->ring[l->done % l->window])->refs) {
        l->done++;
        take_refusal(l, w);
        if (w->more)
            continue;
        end_key(l, w);
        if (l->refused)
            continue;
        l->checkpoint.rows = l->done;
        l->checkpoint.sum = w->sum;
    }
}

/* Returns true for the errors that another client causes by writing a key
 * between two of our commands. */
static bool is_conflict(const char *error)
{
    static const char *const starts[] = {
        "WRONGTYPE", "NOGROUP", "BUSYGROUP", "ERR no such key",
        "ERR The ID specified in XADD is equal",
        "ERR The ID specified in XSETID", "ERR The entries_added",
        "ERR The XGROUP subcommand requires the key",
        "ERR Bad data format: the IDs of a stream",
        "ERR Bad data format: the last ID of the stream"};

    for (size_t i = 0; i < ARRAY_LEN(starts); i++)
        if (!strncmp(error, starts[i], strlen(starts[i])))
            return true;
    return false;
}

bool load_was_overtaken(const char *detail)
{
    return strstr(detail, "not executed: a later write to the same key");
}

static bool is_refusal(const struct loader *l, enum coat_status status,
                       const char *detail)
{
    if (load_was_overtaken(detail))
        return l->args->keep_going;
    switch (status) {
    case COAT_INVALID:
        return l->args->keep_going || is_conflict(detail);
    case COAT_KEY_TOO_LARGE:
    case COAT_VALUE_TOO_LARGE:
    case COAT_TOO_LARGE:
    case COAT_WRONG_TYPE:
    case COAT_WRONG_VERSION:
    case COAT_DENIED:
    case COAT_FENCED:
    case COAT_QUOTA:
        return l->args->keep_going;
    default:
        return false;
    }
}

void load_write_fail(struct load_write *w, enum coat_status status,
                     const char *detail)
{
    struct loader *l = w->loader;

    if (is_refusal(l, status, detail)) {
        if (!w->refusal.status)
            w->refusal =
                (struct load_refusal){status, xstrdup(detail), w->row.line};
        load_write_unref(w);
        return;
    }
    if (!l->on_failure(w))
        return;
    l->failed = status;
    snprintf(l->detail, sizeof l->detail, "%s", detail);
}

bool loader_retry(struct loader *l, enum coat_status status)
{
    if (status != COAT_BUSY || !coat_outstanding(l->client))
        return false;
    uv_run(&l->loop, UV_RUN_ONCE);
    return true;
}

enum coat_status load_write_submit(struct load_write *w,
                                   const struct operation *o,
                                   coat_on_reply *on_reply)
{
    enum coat_status rv;

    do
        rv = operate_submit(w->loader->client, o, NULL, on_reply, w);
    while (loader_retry(w->loader, rv));
    w->refs += !rv;
    return rv;
}

void loader_on_reply(struct loader *l, enum coat_status status)
{
    struct coat_client *c = l->client;

    l->cli->changed |= !status;
    if (status != COAT_CONNECTION)
        c->settings.fail_fast = false;
    if (!status && !l->checkpoint.cluster[0] && c->routes.map)
        (void)load_checkpoint_claim(&l->checkpoint, c->routes.map->cluster);
    /* Keep uv_run() from blocking. A timer may have ended the last request;
     * libuv runs timers before it polls, and nothing would wake that poll. */
    uv_stop(&l->loop);
}

void load_write_reply(struct load_write *w, const struct coat_reply *r,
                      const char *harmless)
{
    struct coat_answer *a = r->status ? NULL : coat_answer_of(r->value);
    const char *error = a ? load_expiry_error(a) : NULL;

    loader_on_reply(w->loader, r->status);
    if (r->status)
        load_write_fail(w, r->status, r->detail);
    else if (error && !(harmless && !strcmp(error, harmless)))
        load_write_fail(w, COAT_INVALID, error);
    else
        load_write_unref(w);
    coat_answer_free(a);
}

int loader_report_refused(struct loader *l, int code)
{
    for (uint64_t i = l->done; i < l->count; i++) {
        struct load_write *w = &l->ring[i % l->window];

        take_refusal(l, w);
        if (l->refusal.status && !w->more)
            end_key(l, w);
    }
    if (!l->refused)
        return code;
    return cli_error(l->cli, code ? (enum exit_code)code
                                  : exit_code_of(l->last_refused),
                     "load: %" PRIu64 " key%s could not be written%s%s",
                     l->refused, l->refused == 1 ? "" : "s",
                     code ? "" : "; all others were",
                     l->resumable ? ": --resume continues at the first failure"
                                  : "");
}

/* ---- the checkpoint ---- */

void loader_save(struct loader *l)
{
    if (l->resumable)
        load_checkpoint_write(l->args->path, &l->checkpoint, l->input->offset);
    l->saved = l->done;
}

void loader_save_if_due(struct loader *l)
{
    if (l->done - l->saved >= SAVE_EVERY)
        loader_save(l);
}

int loader_mismatch(const struct loader *l, const char *why)
{
    return cli_error(l->cli, EXIT_USAGE,
                     "load: %s.loaded does not match %s: %s; delete it to "
                     "start again", l->args->path, l->args->path, why);
}
