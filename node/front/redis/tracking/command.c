/* command.c - CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO; see
 * tracking_private.h. */
#include "node/front/redis/tracking/tracking_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/admin/clients.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/multi.h"

enum { OPT_MODES = TRACKER_OPTIN | TRACKER_OPTOUT };

static unsigned options_of(const struct redis_client *c)
{
    return c->tracker ? c->tracker->options : 0;
}

/* ---- arguments ---- */

struct tracking_request {
    unsigned options;
    bool redirects;
    int64_t target;
    struct buf prefixes; /* array of struct slice */
};

/* Parses the options of CLIENT TRACKING. Returns an error or NULL. */
static const char *parse(const struct redis_args *a, struct tracking_request *q)
{
    for (uint32_t i = 3; i < a->n; i++)
        if (redis_arg_is(a, i, "REDIRECT") && i + 1 < a->n) {
            if (q->redirects)
                return "ERR A client can only redirect to a single other "
                       "client";
            if (!resp_to_integer(redis_arg(a, ++i), &q->target))
                return "ERR value is not an integer or out of range";
            q->redirects = true;
        } else if (redis_arg_is(a, i, "PREFIX") && i + 1 < a->n) {
            struct slice prefix = redis_arg(a, ++i);
            buf_append(&q->prefixes, &prefix, sizeof prefix);
        } else if (redis_arg_is(a, i, "BCAST")) {
            q->options |= TRACKER_BCAST;
        } else if (redis_arg_is(a, i, "OPTIN")) {
            q->options |= TRACKER_OPTIN;
        } else if (redis_arg_is(a, i, "OPTOUT")) {
            q->options |= TRACKER_OPTOUT;
        } else if (redis_arg_is(a, i, "NOLOOP")) {
            q->options |= TRACKER_NOLOOP;
        } else {
            return "ERR syntax error";
        }
    if (redis_arg_is(a, 2, "ON"))
        q->options |= TRACKER_ON;
    else if (!redis_arg_is(a, 2, "OFF"))
        return "ERR syntax error";
    return NULL;
}

/* Returns an error if the options conflict with each other or with the client's
 * `old` options, else NULL. */
static const char *conflict(unsigned old, const struct tracking_request *q)
{
    bool bcast = q->options & TRACKER_BCAST;

    if (!bcast && q->prefixes.size)
        return "ERR PREFIX option requires BCAST mode to be enabled";
    if (old && (old ^ q->options) & TRACKER_BCAST)
        return "ERR You can't switch BCAST mode on/off before disabling "
               "tracking for this client, and then re-enabling it with a "
               "different mode.";
    if (bcast && q->options & OPT_MODES)
        return "ERR OPTIN and OPTOUT are not compatible with BCAST";
    if ((q->options & OPT_MODES) == OPT_MODES)
        return "ERR You can't specify both OPTIN mode and OPTOUT mode";
    if (((old | q->options) & OPT_MODES) == OPT_MODES)
        return "ERR You can't switch OPTIN/OPTOUT mode before disabling "
               "tracking for this client, and then re-enabling it with a "
               "different mode.";
    return NULL;
}

/* ---- CLIENT TRACKING ---- */

/* Returns true if this loop receives the changes that BCAST asks for. */
static bool cover_prefixes(struct redis *d, const struct tracking_request *q)
{
    const struct slice *v = (const void *)q->prefixes.data;
    bool covered = true;

    if (!(q->options & TRACKER_BCAST))
        return true;
    if (!q->prefixes.size)
        return tracking_cover(d, KEY_FILTER_ANY, slice_str(""));
    for (size_t i = 0; i < q->prefixes.size / sizeof *v; i++)
        covered &= tracking_cover(d, KEY_FILTER_ANY, v[i]);
    return covered;
}

/* Sets up the client's tracking state. Returns false if it must wait until this
 * loop follows the groups' changes, or has found the REDIRECT target. */
static bool prepare(struct redis_client *c, const struct tracking_request *q)
{
    struct tracking *all = tracking_want(c->door);
    const bool ready = cover_prefixes(c->door, q) && all->ready;
    struct tracker *t = c->tracker;

    if (!t) {
        t = c->tracker = xcalloc(1, sizeof *t);
        t->client = c;
    }
    t->paused = false;
    if (q->redirects && !t->searching && t->found.id != (uint64_t)q->target)
        tracker_search(t, (uint64_t)q->target);
    all->pauses |= !ready;
    t->paused = t->searching || !ready;
    return !t->paused;
}

bool redis_tracking_first(struct redis_client *c, const struct redis_args *a)
{
    struct tracking_request q = {0};
    bool runs = a->n < 3 || !redis_arg_is(a, 1, "TRACKING") || parse(a, &q) ||
                !(q.options & TRACKER_ON) || !c->door->l->shard ||
                prepare(c, &q);

    buf_release(&q.prefixes);
    if (!runs) {
        conn_pause(c->conn);
        redis_hurry(c->door);
    }
    return runs;
}

static const char *add_prefixes(struct tracker *t, struct tracking_request *q,
                                char *text, size_t size)
{
    const struct slice everything = slice_str("");
    uint64_t *count = &t->client->door->tracking->prefixes;
    const char *error;

    *count -= t->prefixes.n;
    if (!q->prefixes.size) { /* without PREFIX, track all keys */
        prefixes_release(&t->prefixes);
        buf_append(&q->prefixes, &everything, sizeof everything);
    }
    error = prefixes_add(&t->prefixes, (const void *)q->prefixes.data,
                         (unsigned)(q->prefixes.size / sizeof everything), text,
                         size);
    *count += t->prefixes.n;
    return error;
}

static const char *target_error(const struct tracker *t, int64_t id)
{
    if (t->found.loop)
        return NULL;
    return redis_client_is_remote(t->client->door, (uint64_t)id)
               ? "ERR The client ID you want redirect to belongs to another "
                 "node: open both connections to the same node"
               : "ERR The client ID you want redirect to does not exist";
}

/* Enables tracking. Returns NULL, or an error that may be stored in `text`. */
static const char *turn_on(struct tracker *t, struct tracking_request *q,
                           char *text, size_t size)
{
    struct redis_client *c = t->client;
    struct tracking *all = c->door->tracking;
    const char *error = q->redirects ? target_error(t, q->target) : NULL;

    if (!error)
        error = conflict(t->options, q);
    if (!error && q->options & TRACKER_BCAST)
        error = add_prefixes(t, q, text, size);
    if (error)
        return error;
    if (!t->options && q->options & TRACKER_BCAST)
        LIST_INSERT_HEAD(&all->by_prefix, t, in_mode);
    else if (!t->options)
        LIST_INSERT_HEAD(&all->by_key, t, in_mode);
    all->clients += !t->options;
    t->caching &= !!(q->options & OPT_MODES);
    t->options = q->options;
    t->target = q->redirects ? t->found : (struct client_address){0};
    t->broken = false;
    memcpy(t->user, c->pass.user, sizeof t->user);
    /* Inside an EXEC, the reads have already run untracked, so flush the
     * client's cache. */
    if (redis_multi_is_replying(c) && c->multi->n_calls)
        tracker_flush_soon(t);
    return NULL;
}

void redis_tracking_off(struct redis_client *c)
{
    struct tracking *all = c->door->tracking;
    struct tracker *t = c->tracker;

    if (!t)
        return;
    if (t->options) {
        LIST_REMOVE(t, in_mode);
        all->clients--;
    }
    if (t->pending)
        LIST_REMOVE(t, in_pending);
    all->prefixes -= t->prefixes.n;
    key_table_remove_all(&all->table, &t->reader);
    prefixes_release(&t->prefixes);
    all->lent -= t->borrowed;
    buf_release(&t->deferred);
    buf_release(&t->batch);
    free(t->own);
    free(t);
    c->tracker = NULL;
}

void redis_client_tracking(struct redis_client *c, const struct redis_args *a,
                           struct buf *out)
{
    const struct loop *l = c->door->l;
    struct tracking_request q = {0};
    const char *error = parse(a, &q);
    bool on = !error && q.options & TRACKER_ON;
    char text[256];

    if (on && l->shard) {
        error = turn_on(c->tracker, &q, text, sizeof text);
        c->tracker->found = (struct client_address){0};
    } else if (!on && !error) {
        redis_tracking_off(c);
    }
    if (error)
        redis_error(out, error);
    else if (on && !l->shard)
        redis_status_error(out, STATUS_NOT_INITIALISED);
    else
        resp_simple(out, "OK");
    buf_release(&q.prefixes);
}

/* ---- CLIENT CACHING ---- */

void redis_client_caching(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    bool yes = redis_arg_is(a, 2, "YES");

    if (!options_of(c)) {
        redis_error(out, "ERR CLIENT CACHING can be called only when the "
                         "client is in tracking mode with OPTIN or OPTOUT mode "
                         "enabled");
    } else if (!yes && !redis_arg_is(a, 2, "NO")) {
        redis_error(out, "ERR syntax error");
    } else if (yes && !(options_of(c) & TRACKER_OPTIN)) {
        redis_error(out, "ERR CLIENT CACHING YES is only valid when tracking "
                         "is enabled in OPTIN mode.");
    } else if (!yes && !(options_of(c) & TRACKER_OPTOUT)) {
        redis_error(out, "ERR CLIENT CACHING NO is only valid when tracking is "
                         "enabled in OPTOUT mode.");
    } else {
        c->tracker->caching = true;
        resp_simple(out, "OK");
    }
}

/* Updates the CLIENT CACHING flag after a command; it covers only the next
 * command or transaction. Inside MULTI, CLIENT CACHING YES takes effect as soon
 * as it is queued, because EXEC would run it only after the reads. Also flushes
 * a BCAST client's cache if its user has changed. */
void redis_tracking_after(struct redis_client *c, const struct redis_args *a)
{
    struct tracker *t = c->tracker;
    bool client = redis_arg_is(a, 0, "CLIENT");

    if (!redis_multi_is_open(c))
        t->caching &= client;
    else if (client && a->n == 3 && t->options & TRACKER_OPTIN &&
             redis_arg_is(a, 1, "CACHING") && redis_arg_is(a, 2, "YES"))
        t->caching = true;
    if (t->options & TRACKER_BCAST && strcmp(t->user, c->pass.user) != 0) {
        memcpy(t->user, c->pass.user, sizeof t->user);
        redis_tracking_rights_changed(c);
    }
}

/* ---- reports ---- */

const char *redis_tracking_flags(const struct redis_client *c)
{
    if (!options_of(c))
        return "";
    if (options_of(c) & TRACKER_BCAST)
        return c->tracker->broken ? "tRB" : "tB";
    return c->tracker->broken ? "tR" : "t";
}

int64_t redis_tracking_redirect(const struct redis_client *c)
{
    return options_of(c) ? (int64_t)c->tracker->target.id : -1;
}

void redis_client_getredir(struct redis_client *c,
                           const struct redis_args *a UNUSED, struct buf *out)
{
    resp_integer(out, redis_tracking_redirect(c));
}

void redis_client_trackinginfo(struct redis_client *c,
                               const struct redis_args *a UNUSED,
                               struct buf *out)
{
    static const struct tracker off;
    const struct tracker *t = options_of(c) ? c->tracker : &off;
    const struct {
        const char *name;
        bool set;
    } flags[] = {
        {t->options ? "on" : "off", true},
        {"bcast", t->options & TRACKER_BCAST},
        {"optin", t->options & TRACKER_OPTIN},
        {"optout", t->options & TRACKER_OPTOUT},
        {t->options & TRACKER_OPTIN ? "caching-yes" : "caching-no", t->caching},
        {"noloop", t->options & TRACKER_NOLOOP},
        {"broken_redirect", t->broken},
    };
    size_t n = 0;

    for (unsigned i = 0; i < ARRAY_LEN(flags); i++)
        n += flags[i].set;
    resp_map(out, c->protocol, 3);
    resp_bulk_text(out, "flags");
    resp_set(out, c->protocol, n);
    for (unsigned i = 0; i < ARRAY_LEN(flags); i++)
        if (flags[i].set)
            resp_bulk_text(out, flags[i].name);
    resp_bulk_text(out, "redirect");
    resp_integer(out, redis_tracking_redirect(c));
    resp_bulk_text(out, "prefixes");
    resp_array(out, t->prefixes.n);
    for (unsigned i = 0; i < t->prefixes.n; i++)
        resp_bulk(out, buf_slice(&t->prefixes.v[i]));
}
