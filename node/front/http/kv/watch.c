/* watch.c - a watch as server-sent events.
 *
 * An event's id is the watch's cursor, so any node can resume after it. A new
 * watch sends nothing until it is ready: an earlier cursor would lack some
 * groups, and resuming from it would skip their changes. To wait for memory, it
 * stops the library's watch, and later starts one from the last id. */
#include <stdlib.h>

#include "node/front/http/kv/format.h"
#include "node/front/http/kv/kv.h"
#include "node/front/http/kv/pool.h"
#include "node/front/http/kv/query.h"
#include "node/front/http/kv/streams.h"
#include "node/shell/node.h"
#include "proto/codec/relay.h"
#include "proto/op/scan.h"
#include "rpc/text/event_source.h"

/* An idle watch periodically sends its current cursor, because an old cursor
 * would fall out of the groups' retained history. An unchanged cursor is resent
 * as a heartbeat. */
enum { PROGRESS_MS = 1000, HEARTBEAT_PERIODS = 10 };

struct watch_stream {
    struct kv_stream stream;
    struct exchange *x;
    struct kv_client *client;
    struct coat_watch *watch; /* NULL while it waits for memory */
    struct coat_watch_options options;
    struct buf storage;       /* of the options' strings */
    uint64_t timeout_ms;
    uv_timer_t timer; /* the start timeout; after `begun`, the progress timer */
    bool keys_only, transactions, oldest, resumed, begun, ready;
    char *id;       /* the last cursor sent, or the one resumed from */
    unsigned quiet; /* timer periods since the last event */
};

static void on_timer(uv_timer_t *timer);

static void on_timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void release(struct watch_stream *s)
{
    kv_streams_remove(&s->stream);
    kv_pool_release(s->client);
    free(s->id);
    buf_release(&s->storage);
    uv_close((uv_handle_t *)&s->timer, on_timer_closed);
}

static void begin(struct watch_stream *s)
{
    static const struct http_response head = {
        .code = 200, .type = EVENT_STREAM_TYPE,
        .fields = KV_SANDBOX EVENT_STREAM_FIELDS};

    s->begun = true;
    exchange_begin(s->x, head);
    exchange_write(s->x, slice_str("retry: 500\n"));
    uv_timer_start(&s->timer, on_timer, PROGRESS_MS, PROGRESS_MS);
}

/* Complete, write and release `event`, whose data lacks the closing brace. */
static void write_event(struct watch_stream *s, struct buf *event)
{
    json_text_raw(event, "}\nid: ");
    json_text_raw(event, s->id);
    json_text_raw(event, "\n\n");
    exchange_write(s->x, buf_slice(event));
    buf_release(event);
}

/* Sends `event` with the watch's current cursor as its id. */
static void send_event(struct watch_stream *s, struct buf *event)
{
    if (!s->begun)
        begin(s);
    if (s->watch) {
        s->stream.claim = 0;
        free(s->id);
        s->id = embedded_watch_cursor(s->watch);
    }
    s->quiet = 0;
    write_event(s, event);
    if (!exchange_has_room(s->x) && s->watch)
        coat_watch_pause(s->watch);
}

static struct buf event_named(const char *name)
{
    struct buf event = {0};

    json_text_raw(&event, "event: ");
    json_text_raw(&event, name);
    json_text_raw(&event, "\ndata: ");
    return event;
}

static void send_empty(struct watch_stream *s, const char *name)
{
    struct buf event = event_named(name);

    buf_u8(&event, '{');
    send_event(s, &event);
}

static void format_previous(struct buf *event, const struct coat_event *e,
                            unsigned flags)
{
    if (e->before == COAT_BEFORE_VALUE) {
        buf_u8(event, ',');
        kv_format_bytes(event, "previous", e->previous);
    } else if (e->before == COAT_BEFORE_NOTHING) {
        json_text_raw(event, ",\"previous\":null");
    } else if (e->before == COAT_BEFORE_LARGE) {
        json_text_raw(event, ",\"previous_too_large\":true");
    }
    if (flags & COAT_CHANGE_HAD_DOCUMENT)
        kv_format_string(event, ",\"previous_type\":",
                         value_type_name(LAYOUT_TYPE_JSON));
}

static void send_change(struct watch_stream *s, const struct coat_event *e)
{
    const unsigned flags = coat_watch_change_flags(s->watch);
    bool put = e->kind == COAT_EVENT_PUT;
    struct buf event = event_named(put                            ? "put"
                                   : e->kind == COAT_EVENT_EXPIRE ? "expire"
                                                                  : "delete");

    kv_format_key(&event, e->key, e->version);
    if (e->type == COAT_PUT_OMITTED)
        json_text_raw(&event, ",\"type\":\"string\"");
    else if (put)
        kv_format_string(&event, ",\"type\":", value_type_name(e->type));
    if (flags & COAT_CHANGE_OMITTED)
        json_text_raw(&event, ",\"value_omitted\":true");
    if ((put && !e->type && !s->keys_only) || e->value.size) {
        buf_u8(&event, ',');
        kv_format_bytes(&event, "value", e->value);
    }
    if (e->kind == COAT_EVENT_DELETE && e->type == COAT_DELETE_EVICTED)
        json_text_raw(&event, ",\"evicted\":true");
    format_previous(&event, e, flags);
    if (s->transactions)
        kv_format_number(&event, ",\"group\":", e->group);
    if (flags & COAT_CHANGE_LAST)
        json_text_raw(&event, ",\"last\":true");
    if (coat_watch_index(s->watch))
        kv_format_number(&event, ",\"index\":", coat_watch_index(s->watch));
    send_event(s, &event);
}

static void wait_for_memory(struct watch_stream *s, size_t bytes)
{
    coat_watch_stop(s->watch);
    s->watch = NULL;
    if (!s->begun && s->id)
        begin(s);
    kv_streams_wait(&s->stream, bytes);
}

static void on_event(const struct coat_event *e, void *user)
{
    struct watch_stream *s = user;
    const size_t size = e->value.size + e->previous.size;

    if (e->kind == COAT_EVENT_READY && !s->ready) {
        s->ready = true;
        send_empty(s, "ready");
    }
    if (e->kind == COAT_EVENT_READY || e->kind == COAT_EVENT_PROGRESS ||
        !(s->begun || s->resumed || s->oldest))
        return;
    if (s->stream.claim || kv_streams_can_send(s->x, size))
        send_change(s, e);
    else
        wait_for_memory(s, size);
}

static void on_end(enum coat_status st, const char *detail, void *user)
{
    struct watch_stream *s = user;

    /* Report BUSY to a resumed watch inside the stream, not as a 503. A
     * browser's EventSource gives up on a 503, but reconnects when a stream
     * ends. */
    if (!s->begun && s->id && st == COAT_BUSY)
        begin(s);
    if (s->begun) {
        /* Name the event "failure", because a browser's EventSource uses
         * "error" for lost connections. */
        struct buf event = event_named("failure");
        kv_format_error(&event, st, detail);
        write_event(s, &event);
        exchange_end_failed(s->x);
    } else {
        kv_fail(s->x, st, detail);
    }
    release(s);
}

static bool has_advanced(const struct watch_stream *s)
{
    char *id = embedded_watch_cursor(s->watch);
    bool advanced = strcmp(id, s->id) != 0;

    free(id);
    return advanced;
}

/* Times out a watch that is not ready, or reports progress. A resumed watch may
 * take longer to catch up, as long as it follows all groups. */
static void on_timer(uv_timer_t *timer)
{
    struct watch_stream *s = timer->data;
    bool in_doubt = s->watch && embedded_watch_is_in_doubt(s->watch);
    const bool is_late = !s->begun && (!s->resumed || in_doubt);
    const duration left =
        is_late && s->watch ? pool_time_left(s->client, s->watch) : MS(0);

    if (!s->watch) {
        if (s->begun && ++s->quiet >= HEARTBEAT_PERIODS)
            send_empty(s, "progress");
    } else if (left.ms) {
        uv_timer_start(timer, on_timer, left.ms, 0);
    } else if (is_late) {
        coat_watch_stop(s->watch);
        on_end(COAT_UNAVAILABLE, "not every group could be watched in time", s);
    } else if (!s->begun ||
               (!in_doubt && exchange_has_room(s->x) &&
                (++s->quiet >= HEARTBEAT_PERIODS || has_advanced(s)))) {
        send_empty(s, "progress");
    }
}

static size_t buffered(struct kv_stream *stream)
{
    struct watch_stream *s = CONTAINER_OF(stream, struct watch_stream, stream);

    return s->watch ? embedded_watch_bytes(s->watch) : 0;
}

static void shed(struct kv_stream *stream)
{
    struct watch_stream *s = CONTAINER_OF(stream, struct watch_stream, stream);

    wait_for_memory(s, buffered(stream));
}

/* Starts the library's watch, after the last id if there is one. */
static bool follow(struct watch_stream *s)
{
    struct coat_watch_options o = s->options;
    enum coat_status st;

    if (!s->begun)
        uv_timer_start(&s->timer, on_timer, s->timeout_ms, 0);
    o.cursor = s->id ? s->id : o.cursor;
    st = coat_watch_start(s->client->library, &o, on_event, on_end, s,
                          &s->watch);
    if (st)
        on_end(st, coat_client_refusal(s->client->library), s);
    return !st;
}

static void resume(struct kv_stream *stream)
{
    follow(CONTAINER_OF(stream, struct watch_stream, stream));
}

static void on_cancel(void *user)
{
    struct watch_stream *s = user;

    if (s->watch)
        coat_watch_stop(s->watch);
    release(s);
}

static void on_drain(void *user)
{
    struct watch_stream *s = user;

    if (s->watch)
        embedded_watch_resume(s->watch);
}

static void start(struct exchange *x, const struct http_request *r,
                  struct kv_query *q)
{
    static const struct exchange_events events = {on_cancel, on_drain};
    struct kv_client *client = kv_pool_acquire(x, r, KV_WATCH, q);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct watch_stream *s;

    if (!client)
        return;
    o.keyspace = kv_query_string(q, KV_KEYSPACE);
    o.key = kv_bytes(q->text[KV_KEY]);
    o.prefix = kv_bytes(q->text[KV_PREFIX]);
    o.begin = kv_bytes(q->text[KV_BEGIN]);
    o.end = kv_bytes(q->text[KV_END]);
    o.flags =
        q->number[KV_KEYS_ONLY] ? COAT_WATCH_KEYS_ONLY : COAT_WATCH_MAY_OMIT;
    o.flags |= q->number[KV_OLDEST] ? COAT_WATCH_OLDEST : 0;
    o.flags |= q->number[KV_DOCUMENTS] ? COAT_WATCH_DOCUMENTS : 0;
    o.flags |= q->number[KV_PREVIOUS] ? COAT_WATCH_PREVIOUS : 0;
    o.flags |= q->number[KV_TRANSACTIONS] ? COAT_WATCH_TRANSACTIONS : 0;
    o.cursor = kv_query_string(q, KV_CURSOR);
    s = xmalloc(sizeof *s);
    *s = (struct watch_stream){.x = x, .client = client, .resumed = o.cursor,
                               .options = o, .storage = q->storage,
                               .timeout_ms = (uint64_t)q->number[KV_TIMEOUT_MS],
                               .transactions = q->number[KV_TRANSACTIONS],
                               .oldest = q->number[KV_OLDEST],
                               .keys_only = q->number[KV_KEYS_ONLY]};
    q->storage = (struct buf){0};
    s->stream = (struct kv_stream){.buffered = buffered, .shed = shed,
                                   .resume = resume};
    kv_streams_add(x, &s->stream);
    uv_timer_init(exchange_loop(x)->uv, &s->timer);
    s->timer.data = s;
    if (!follow(s))
        return;
    if (s->resumed)
        s->id = embedded_watch_cursor(s->watch);
    exchange_defer(x, &events, s);
}

void kv_watch(struct exchange *x, const struct http_request *r)
{
    struct kv_query q;

    if (kv_query_parse(r, KV_WATCH, &q))
        start(x, r, &q);
    else
        kv_fail(x, COAT_INVALID, q.error);
    buf_release(&q.storage);
}
