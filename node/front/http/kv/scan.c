/* scan.c - an ordered scan as JSON lines.
 *
 * The response begins with the first entry, so an earlier error has its own
 * HTTP status. The last line reports the outcome, and after an error the body
 * stays incomplete. Lines are sent in one chunk when the scan waits for a page,
 * or when they reach PACE_BYTES. */
#include <stdlib.h>

#include "node/front/http/kv/format.h"
#include "node/front/http/kv/kv.h"
#include "node/front/http/kv/pool.h"
#include "node/front/http/kv/query.h"
#include "node/front/http/kv/streams.h"
#include "node/shell/node.h"
#include "proto/base/glob.h"

enum {
    PAGES_BYTES = 1 << 20, /* total size of one page from every group */
    PAGE_BYTES_MIN = 4096,
    LINES_BYTES = 12 << 10, /* enough for most short scans */
    PACE_BYTES = 16 << 10, /* output between checks of the user's limit */
};

struct scan_stream {
    struct kv_stream stream;
    struct exchange *x;
    struct kv_client *client;
    struct coat_scan *scan;
    bool keys_only;
    bool releases;      /* its cursor, instead of continuing */
    bool bound_outside; /* of the prefix */
    uint64_t limit, count;
    size_t unpaced; /* bytes since exchange_pace() */
    struct buf last; /* key of the last entry in the response */
    char *position;
    bool more;       /* the limit has ended the scan early */
    struct buf lines; /* not sent yet */
};

static void shed(struct kv_stream *stream);

static void release(struct scan_stream *s)
{
    s->client->scans--;
    kv_streams_remove(&s->stream);
    kv_pool_release(s->client);
    buf_release(&s->lines);
    buf_release(&s->last);
    free(s->position);
    free(s);
}

static void end_line(struct scan_stream *s)
{
    static const struct http_response head = {
        .code = 200, .type = "application/x-ndjson", .fields = KV_SANDBOX};

    if (!s->count)
        exchange_begin(s->x, head);
    json_text_raw(&s->lines, "}\n");
}

static void send_lines(void *user)
{
    struct scan_stream *s = user;

    if (!s->lines.size)
        return;
    exchange_write(s->x, buf_slice(&s->lines));
    s->unpaced += s->lines.size;
    buf_clear(&s->lines);
    if (s->unpaced >= PACE_BYTES) {
        s->unpaced = 0;
        exchange_pace(s->x);
    }
    if (!exchange_has_room(s->x)) {
        coat_scan_pause(s->scan);
        buf_release(&s->lines);
    }
}

static void format_entry(struct scan_stream *s, const struct coat_entry *e)
{
    const char *type = coat_scan_type(s->scan);
    bool string = !strcmp(type, "string");
    uint64_t length = coat_scan_length(s->scan);

    if (!string && !strcmp(type, "prefix")) {
        buf_u8(&s->lines, '{');
        kv_format_bytes(&s->lines, "prefix", e->key);
        return;
    }
    kv_format_key(&s->lines, e->key, e->version);
    if (string)
        json_text_raw(&s->lines, ",\"type\":\"string\"");
    else
        kv_format_string(&s->lines, ",\"type\":", type);
    if (e->deadline)
        kv_format_number(&s->lines, ",\"expires_at_ms\":", e->deadline);
    else
        json_text_raw(&s->lines, ",\"expires_at_ms\":null");
    if (string || e->value_size)
        kv_format_number(&s->lines, ",\"size\":", e->value_size);
    if (!string && e->value.size < e->value_size)
        json_text_raw(&s->lines, ",\"value_omitted\":true");
    if ((string && !s->keys_only) || e->value.size) {
        buf_u8(&s->lines, ',');
        kv_format_bytes(&s->lines, "value", e->value);
    }
    if (length)
        kv_format_number(&s->lines, ",\"length\":", length);
}

static void on_entry(const struct coat_entry *e, void *user)
{
    struct scan_stream *s = user;

    if (s->limit && s->count == s->limit) {
        s->more = true;
        return;
    }
    if (!kv_streams_can_send(s->x, e->value.size)) {
        shed(&s->stream);
        return;
    }
    if (!s->lines.cap)
        (void)buf_reserve(&s->lines, LINES_BYTES);
    format_entry(s, e);
    end_line(s);
    s->count++;
    buf_clear(&s->last);
    buf_append(&s->last, e->key.data, e->key.size);
    if (s->unpaced + s->lines.size >= PACE_BYTES)
        send_lines(s);
}

/* Takes `cursor`, which is NULL if no key is left. */
static void finish(struct scan_stream *s, enum coat_status st,
                   const char *detail, char *cursor)
{
    if (st && !s->count) {
        kv_fail(s->x, st, detail);
        goto out;
    }
    if (s->releases) {
        exchange_respond(s->x, (struct http_response){.code = 204});
        goto out;
    }
    if (st)
        kv_format_error(&s->lines, st, detail);
    else
        kv_format_number(&s->lines, "{\"done\":true,\"count\":", s->count);
    if (cursor)
        kv_format_string(&s->lines, ",\"cursor\":", cursor);
    else
        json_text_raw(&s->lines, ",\"cursor\":null");
    if (!st)
        json_text_raw(&s->lines, coat_scan_is_snapshot(s->scan)
                                     ? ",\"snapshot\":true"
                                     : ",\"snapshot\":false");
    if (s->position)
        kv_format_string(&s->lines, ",\"position\":", s->position);
    if (s->bound_outside)
        kv_format_string(&s->lines, ",\"warning\":",
                         "begin and end take whole keys, and a bound that does "
                         "not begin with the prefix selects all of its keys or "
                         "none");
    end_line(s);
    exchange_write(s->x, buf_slice(&s->lines));
    if (st)
        exchange_end_failed(s->x);
    else
        exchange_end(s->x);
out:
    free(cursor);
    release(s);
}

static char *cursor_after_last(const struct scan_stream *s)
{
    return embedded_scan_cursor(s->scan, kv_bytes(buf_slice(&s->last)));
}

static void on_end(enum coat_status st, const char *detail, void *user)
{
    struct scan_stream *s = user;

    s->position = coat_scan_position(s->scan);
    if (!st && coat_scan_unfinished(s->scan))
        finish(s, st, detail, coat_scan_cursor(s->scan));
    else
        finish(s, st, detail, st || s->more ? cursor_after_last(s) : NULL);
}

static size_t buffered(struct kv_stream *stream)
{
    struct scan_stream *s = CONTAINER_OF(stream, struct scan_stream, stream);

    return embedded_scan_bytes(s->scan);
}

static void shed(struct kv_stream *stream)
{
    struct scan_stream *s = CONTAINER_OF(stream, struct scan_stream, stream);
    char *cursor = cursor_after_last(s);

    s->position = coat_scan_position(s->scan);
    coat_scan_cancel(s->scan);
    finish(s, COAT_BUSY, KV_STREAMS_FULL, cursor);
}

static void on_cancel(void *user)
{
    struct scan_stream *s = user;

    coat_scan_cancel(s->scan);
    release(s);
}

static void on_drain(void *user)
{
    struct scan_stream *s = user;

    embedded_scan_resume(s->scan);
}

static struct coat_scan_options options_of(const struct scan_stream *s,
                                           const struct kv_query *q)
{
    const struct cluster_map *map = shard_map(exchange_loop(s->x)->shard);
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    o.keyspace = kv_query_string(q, KV_KEYSPACE);
    o.prefix = kv_bytes(q->text[KV_PREFIX]);
    o.begin = kv_bytes(q->text[KV_BEGIN]);
    o.end = kv_bytes(q->text[KV_END]);
    o.pattern = kv_bytes(q->text[KV_MATCH]);
    o.cursor = kv_query_string(q, KV_CURSOR);
    o.delimiter = kv_bytes(q->text[KV_DELIMITER]);
    o.type = kv_query_string(q, KV_TYPE);
    o.budget = (uint64_t)q->number[KV_BUDGET_MS];
    o.flags = COAT_LENGTHS | (q->number[KV_REVERSE] ? COAT_REVERSE : 0) |
              (s->keys_only ? COAT_KEYS_ONLY : 0) |
              (q->number[KV_SNAPSHOT] ? COAT_SNAPSHOT : 0);
    o.flags |= q->number[KV_POSITION] ? COAT_POSITION : 0;
    o.flags |= q->number[KV_DOCUMENTS] ? COAT_DOCUMENTS : 0;
    o.flags |= s->releases ? COAT_RELEASE : 0;
    /* Request one entry beyond the limit, to learn whether more exist. */
    o.limit = s->limit ? s->limit + 1 : 0;
    o.timeout = (unsigned)q->number[KV_TIMEOUT_MS];
    if (q->number[KV_STALE])
        o.consistency = COAT_STALE;
    else if (q->text[KV_SNAPSHOT].data && !q->number[KV_SNAPSHOT])
        o.consistency = COAT_PER_KEY;
    o.page_bytes = MAX_OF(map ? PAGES_BYTES / (unsigned)map->n_groups : 0,
                          (unsigned)PAGE_BYTES_MIN);
    return o;
}

static bool is_outside(const struct kv_query *q, enum kv_parameter bound)
{
    return glob_bound_is_outside(q->text[KV_PREFIX], q->text[KV_MATCH],
                                 q->text[bound]);
}

static void start(struct exchange *x, const struct http_request *r,
                  struct kv_query *q)
{
    static const struct exchange_events events = {on_cancel, on_drain};
    struct kv_client *client = kv_pool_acquire(x, r, KV_SCAN, q);
    struct coat_scan_options o;
    struct scan_stream *s;
    enum coat_status st;

    if (!client)
        return;
    s = xmalloc(sizeof *s);
    *s = (struct scan_stream){.x = x, .client = client,
                              .keys_only = q->number[KV_KEYS_ONLY],
                              .releases = r->method == HTTP_DELETE,
                              .limit = (uint64_t)q->number[KV_LIMIT]};
    s->bound_outside = is_outside(q, KV_BEGIN) || is_outside(q, KV_END);
    s->stream = (struct kv_stream){.buffered = buffered, .shed = shed};
    kv_streams_add(x, &s->stream);
    client->scans++;
    o = options_of(s, q);
    st = coat_scan_start(client->library, &o, on_entry, on_end, s, &s->scan);
    if (st) {
        finish(s, st, coat_client_refusal(client->library), NULL);
        return;
    }
    embedded_scan_on_wait(s->scan, send_lines);
    exchange_defer(x, &events, s);
}

void kv_scan(struct exchange *x, const struct http_request *r)
{
    struct kv_query q;

    if (kv_query_parse(r, KV_SCAN, &q))
        start(x, r, &q);
    else
        kv_fail(x, COAT_INVALID, q.error);
    buf_release(&q.storage);
}
