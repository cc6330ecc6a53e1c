/* delete_range.c - deletes the keys of a prefix, a pattern or a range.
 *
 * A parameter that is missing or empty must not widen the selection, so all
 * keys are deleted only with all=true.
 *
 * An Idempotency-Key has two records, which only claims use (proto/op/guard.h).
 * The first refuses other requests. The second keeps the count of the copy that
 * finishes first, plus one, as the version of its reply. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/http/idempotency.h"
#include "node/front/http/kv/format.h"
#include "node/front/http/kv/kv.h"
#include "node/front/http/kv/pool.h"
#include "node/front/http/kv/query.h"
#include "proto/base/glob.h"

enum { PAGE_BYTES = 16 << 10 };

struct range_request {
    struct exchange *x; /* NULL after the HTTP client disconnects */
    struct kv_client *client;
    struct deleting *deleting; /* NULL unless keys are being deleted */
    struct kv_query query;
    struct once once; /* zero without an Idempotency-Key */
    uint64_t count;
    bool dry_run;
};

static bool matches_everything(struct slice pattern)
{
    while (pattern.size && pattern.data[pattern.size - 1] == '*')
        pattern.size--;
    return !pattern.size;
}

/* Returns why the request is refused, or NULL. */
static const char *check(const struct http_request *r, const struct kv_query *q)
{
    const struct slice prefix = q->text[KV_PREFIX], match = q->text[KV_MATCH];
    const struct slice begin = q->text[KV_BEGIN], end = q->text[KV_END];
    const struct slice selectors[] = {prefix, match, begin, end};
    struct slice value;

    if (http_field(r, "if-match", &value) ||
        http_field(r, "if-none-match", &value))
        return "conditions apply only to single keys";
    for (unsigned i = 0; i < ARRAY_LEN(selectors); i++) {
        if (selectors[i].data && !selectors[i].size)
            return "prefix, match, begin and end must not be empty";
        if (selectors[i].data && q->number[KV_ALL])
            return "all=true cannot be combined with prefix, match, begin or "
                   "end";
    }
    if (!q->number[KV_ALL] && !prefix.size && matches_everything(match) &&
        !(begin.size && end.size))
        return "select keys with prefix, a match other than *, or both begin "
               "and end; to delete all keys, use all=true";
    if (glob_bound_is_outside(prefix, match, begin) ||
        glob_bound_is_outside(prefix, match, end))
        return "begin and end take whole keys, and must begin with the prefix";
    return NULL;
}

/* Reports an error after which some keys are gone, or may be. Its status is not
 * 503, which promises that nothing was executed. */
static void fail_partly(struct exchange *x, enum coat_status st, uint64_t count,
                        const char *detail)
{
    const unsigned code = exchange_code_of((enum status)st);
    char message[COAT_ERROR_MAX + 128];
    struct buf out = {0};

    snprintf(message, sizeof message, "stopped after %" PRIu64 " keys: %s%s",
             count, detail[0] ? detail : coat_status_text(st),
             st == COAT_FENCED ? ""
                               : "; repeat the request to delete the rest");
    kv_format_string(&out, "{\"error\":{\"code\":", coat_status_name(st));
    kv_format_string(&out, ",\"message\":", message);
    kv_format_number(&out, ",\"maybe_executed\":true},\"deleted\":", count);
    json_text_raw(&out, "}\n");
    exchange_json(x, code == 503 ? 504 : code, buf_slice(&out));
    buf_release(&out);
}

static void respond(const struct range_request *d, enum coat_status st,
                    uint64_t count, const char *detail)
{
    char text[64];

    if (!st) {
        snprintf(text, sizeof text, "{\"%s\":%" PRIu64 "}\n",
                 d->dry_run ? "would_delete" : "deleted", count);
        exchange_json(d->x, 200, slice_str(text));
    } else if (d->dry_run || (!count && st != COAT_UNKNOWN)) {
        kv_fail(d->x, st, detail);
    } else {
        fail_partly(d->x, st, count, detail);
    }
}

static void finish(struct range_request *d, enum coat_status st,
                   const char *detail)
{
    if (d->x)
        respond(d, st, d->count, detail);
    kv_pool_release(d->client);
    buf_release(&d->query.storage);
    free(d);
}

/* Sends a claim for d->once, which keeps `version`. */
static void claim(struct range_request *d, uint8_t flags, uint64_t version,
                  coat_on_reply *on_reply)
{
    const enum coat_status st = embedded_claim(
        d->client->library, &d->once, flags, version,
        (unsigned)d->query.number[KV_TIMEOUT_MS], on_reply, d);

    if (st)
        finish(d, st, coat_client_refusal(d->client->library));
}

static void on_recorded(const struct coat_reply *r, void *user)
{
    struct range_request *d = user;
    const bool recorded = r->status == COAT_CROSS_GROUP;

    if (recorded)
        d->count = r->version - 1;
    finish(d, recorded ? COAT_OK : r->status, r->detail);
}

static void on_end(enum coat_status st, uint64_t count, const char *detail,
                   void *user)
{
    struct range_request *d = user;

    d->deleting = NULL;
    d->count = count;
    if (!st && d->once.name[0])
        claim(d, 0, count + 1, on_recorded);
    else
        finish(d, st, detail);
}

static void delete_keys(struct range_request *d)
{
    const struct kv_query *q = &d->query;
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    enum coat_status st;

    o.prefix = kv_bytes(q->text[KV_PREFIX]);
    o.pattern = kv_bytes(q->text[KV_MATCH]);
    o.begin = kv_bytes(q->text[KV_BEGIN]);
    o.end = kv_bytes(q->text[KV_END]);
    o.timeout = (unsigned)q->number[KV_TIMEOUT_MS];
    o.page_bytes = PAGE_BYTES;
    st = embedded_delete_range(d->client->library, &o, d->dry_run,
                               (uint64_t)q->number[KV_FENCE],
                               d->once.name[0] ? &d->once : NULL, on_end, d,
                               &d->deleting);
    if (st)
        finish(d, st, coat_client_refusal(d->client->library));
}

static void on_looked(const struct coat_reply *r, void *user)
{
    struct range_request *d = user;

    if (d->x && r->status == COAT_CROSS_GROUP && !r->version)
        delete_keys(d);
    else
        on_recorded(r, d);
}

static void on_claimed(const struct coat_reply *r, void *user)
{
    struct range_request *d = user;

    d->once.name[ONCE_NAME_BYTES - 1] ^= 1;
    if (r->status != COAT_CROSS_GROUP)
        finish(d, r->status, r->detail);
    else if (embedded_reply_is_repeated(d->client->library))
        claim(d, ONCE_IF_CHANGED, 0, on_looked);
    else
        on_looked(r, d);
}

static void on_cancel(void *user)
{
    struct range_request *d = user;

    d->x = NULL;
    if (d->deleting)
        embedded_delete_range_cancel(d->deleting);
}

/* Takes the storage of `q`, unless the request is refused or must wait. */
static void start(struct exchange *x, const struct http_request *r,
                  struct kv_query *q, struct once once)
{
    static const struct exchange_events events = {.cancel = on_cancel};
    static const enum kv_parameter described[] = {KV_PREFIX, KV_MATCH, KV_BEGIN,
                                                  KV_END, KV_FENCE};
    struct kv_client *client = kv_pool_acquire(x, r, KV_DELETE_RANGE, q);
    struct range_request *d;

    if (!client)
        return;
    d = xmalloc(sizeof *d);
    *d = (struct range_request){.x = x, .client = client, .query = *q,
                                .dry_run = q->number[KV_DRY_RUN]};
    q->storage = (struct buf){0};
    exchange_defer(x, &events, d);
    if (!once.name[0] || d->dry_run) {
        delete_keys(d);
        return;
    }
    d->once = once;
    for (unsigned i = 0; i < ARRAY_LEN(described); i++)
        once_describe(&d->once, q->text[described[i]]);
    claim(d, 0, 0, on_claimed);
}

void kv_range(struct exchange *x, const struct http_request *r)
{
    struct kv_query q;
    struct once once;
    const char *why;

    if (r->method != HTTP_DELETE) {
        kv_scan(x, r);
        return;
    }
    why = kv_query_parse(r, KV_DELETE_RANGE, &q) ? check(r, &q) : q.error;
    if (why)
        kv_fail(x, COAT_INVALID, why);
    else if (idempotency_parse(x, r, &once))
        start(x, r, &q, once);
    buf_release(&q.storage);
}
