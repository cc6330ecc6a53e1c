/* key.c - reads, writes and deletes one key: a string or a JSON document. */
#include <limits.h>
#include <stdlib.h>

#include "client/json/document.h"
#include "node/front/http/idempotency.h"
#include "node/front/http/kv/format.h"
#include "node/front/http/kv/keyed_write.h"
#include "node/front/http/kv/kv.h"
#include "node/front/http/kv/pool.h"
#include "node/front/http/kv/query.h"
#include "proto/text/json_scan.h"
#include "proto/text/unicode.h"

#define MERGE_PATCH "application/merge-patch+json"

struct key_request {
    struct exchange *x; /* NULL after the HTTP client disconnects */
    struct kv_client *client;
    struct coat_call how;
    struct once once; /* zero without an Idempotency-Key */
    enum kv_operation operation;
    bool document, removes_key;
    const char *position; /* only while responding */
    struct kv_tags match, none_match;
};

static const char *fields_of(const struct key_request *k,
                             const struct coat_reply *reply)
{
    struct buf *out = &k->client->fields;

    buf_clear(out);
    json_text_raw(out, KV_SANDBOX);
    if (reply->version && !k->removes_key) {
        kv_format_number(out, "ETag: \"", reply->version);
        json_text_raw(out, "\"\r\n");
    }
    if (reply->deadline && k->operation == KV_GET) {
        uint64_t now = MIN_OF(reply->clock, reply->deadline);
        kv_format_number(out, "Coatcheck-Expires-At-Ms: ", reply->deadline);
        if (now)
            kv_format_number(out, "\r\nCoatcheck-Ttl-Ms: ",
                             reply->deadline - now);
        json_text_raw(out, "\r\n");
    }
    if (k->position) {
        json_text_raw(out, "Coatcheck-Position: ");
        json_text_raw(out, k->position);
        json_text_raw(out, "\r\n");
    }
    buf_u8(out, 0);
    return (const char *)out->data;
}

static void fail(const struct key_request *k, enum coat_status st,
                 const char *detail)
{
    (k->document ? kv_fail_document : kv_fail)(k->x, st, detail);
}

static void respond(const struct key_request *k, const struct coat_reply *reply)
{
    struct http_response r = {.code = 200};
    bool get = k->operation == KV_GET;

    if (reply->status == COAT_NOT_FOUND && k->position) {
        exchange_refuse(k->x, 404, coat_status_text(reply->status),
                        fields_of(k, reply));
        return;
    }
    if (reply->status) {
        fail(k, reply->status, reply->detail);
        return;
    }
    if (get && k->match.count && !kv_tags_match(&k->match, reply->version)) {
        kv_fail(k->x, COAT_NOT_MET, "");
        return;
    }
    r.fields = fields_of(k, reply);
    if (get)
        r.type = k->document ? EXCHANGE_JSON : "application/octet-stream";
    if (get && kv_tags_match(&k->none_match, reply->version))
        r.code = 304;
    else if (get || k->operation == KV_POST)
        r.body = slice_of(reply->value.data, reply->value.size);
    else
        r.code = 204;
    exchange_respond(k->x, r);
}

static void on_reply(const struct coat_reply *reply, void *user)
{
    struct key_request *k = user;

    if (k->x && reply)
        respond(k, reply);
    kv_pool_release(k->client);
    free(k);
}

/* `reply` is NULL if there is nothing left to answer. */
static void on_written(const struct coat_reply *reply, void *user)
{
    struct key_request *k = user;
    char detail[DOCUMENT_DETAIL_SIZE];
    struct coat_reply decoded;

    if (reply && k->document) {
        decoded = document_decode(reply, detail);
        reply = &decoded;
    }
    on_reply(reply, k);
}

static void on_position(const struct coat_reply *reply, const char *position,
                        void *user)
{
    struct key_request *k = user;

    k->position = position;
    on_reply(reply, k);
}

static void on_cancel(void *user)
{
    struct key_request *k = user;

    k->x = NULL;
    embedded_client_abandon(k->client->library, k->how.lane);
}

/* Returns why the headers are refused, or NULL. */
static const char *take_headers(struct key_request *k,
                                const struct http_request *r)
{
    struct slice value;

    if (!kv_tags_parse(r, "if-match", &k->match) ||
        !kv_tags_parse(r, "if-none-match", &k->none_match))
        return "If-Match and If-None-Match take * or up to 8 versions, each in "
               "double quotes";
    if (k->operation == KV_GET)
        return NULL;
    if (k->none_match.count ||
        k->match.count + k->match.any + k->none_match.any > 1)
        return "a write takes one condition: If-Match with * or one version, "
               "or If-None-Match: *";
    /* Reject partial writes: ignoring Content-Range would overwrite the value
     * with a fragment. */
    if (http_field(r, "content-range", &value))
        return "Content-Range is not supported: send the whole value";
    return NULL;
}

/* Returns true if the object whose members begin at `at` has the strings "op"
 * and "path", as an operation of JSON Patch (RFC 6902) does. */
static bool is_patch_operation(struct slice text, size_t at)
{
    struct buf string = {0};
    unsigned name = 0, found = 0;

    for (size_t depth = 1; depth && at < text.size;) {
        const uint8_t c = text.data[at++];
        depth += c == '{';
        depth -= c == '}';
        buf_clear(&string);
        if (c != '"' || json_scan_string(text, &at, &string) || depth > 1)
            continue;
        at = json_blanks(text, at);
        if (at < text.size && text.data[at] == ':')
            name = slice_equal(buf_slice(&string), slice_str("op")) |
                   slice_equal(buf_slice(&string), slice_str("path")) << 1;
        else
            found |= name;
    }
    buf_release(&string);
    return found == 3;
}

/* Accepts the default types of curl and fetch(), but no JSON Patch, whatever
 * its type: merging one would replace the document with it. An empty array is
 * one too, unless the request names a path or the type of merge patches. */
static bool is_merge_patch(const struct http_request *r,
                           const struct kv_query *q, struct slice body)
{
    struct slice rest, type = slice_str("text/plain");
    size_t at = json_blanks(body, 0);
    uint8_t first = 0;

    if (http_field(r, "content-type", &rest)) {
        rest = http_cut(&rest, ';');
        type = http_cut(&rest, ' ');
    }
    if (at < body.size && body.data[at] == '[') {
        at = json_blanks(body, at + 1);
        first = at < body.size ? body.data[at] : 0;
    }
    if (first == '{' && is_patch_operation(body, at + 1))
        return false;
    if (http_is(type, MERGE_PATCH))
        return true;
    return (first != ']' || q->text[KV_PATH].size > 1) &&
           (http_is(type, "application/json") || http_is(type, "text/plain") ||
            http_is(type, "application/x-www-form-urlencoded"));
}

static struct coat_write options_of(const struct key_request *k,
                                    const struct kv_query *q)
{
    struct coat_write with = {
        .flags = (k->match.any ? COAT_IF_PRESENT : 0) |
                 (k->match.count ? COAT_IF_VERSION : 0) |
                 (q->number[KV_FENCE] ? COAT_IF_FENCE : 0) |
                 (k->none_match.any ? COAT_IF_ABSENT : 0),
        .fence = (uint64_t)q->number[KV_FENCE],
        .if_version = k->match.versions[0],
        .ttl = (uint64_t)q->number[KV_TTL_MS],
    };

    if (q->number[KV_KEEP_TTL] && k->operation == KV_PUT)
        with.flags |= COAT_KEEP_TTL;
    else if (q->number[KV_KEEP_TTL] && with.ttl)
        with.flags |= COAT_EXPIRE_NX;
    return with;
}

/* Builds the write operation. The library's flags have the same values as
 * operation flags, which client/operate.c asserts. */
static struct operation write_of(const struct key_request *k,
                                 const struct kv_query *q, struct slice body)
{
    struct coat_write with = options_of(k, q);

    return (struct operation){
        .op = k->operation == KV_PUT    ? OP_SET
              : k->operation == KV_POST ? OP_INCR
                                        : OP_DELETE,
        .flags = with.flags | (with.ttl ? OPERATION_TTL : 0),
        .argument = (uint64_t)q->number[KV_INCR],
        .key = q->text[KV_KEY],
        .value = k->operation == KV_PUT ? body : slice_str(""),
        .expire = with.ttl,
        .if_version = with.if_version,
        .fence = with.fence,
    };
}

static struct document_request document_of(const struct key_request *k,
                                           const struct kv_query *q,
                                           struct slice body)
{
    return (struct document_request){
        .call = k->operation == KV_GET     ? CALL_JSON_GET
                : k->operation == KV_PUT   ? CALL_JSON_SET
                : k->operation == KV_PATCH ? CALL_JSON_MERGE
                                           : CALL_JSON_DEL,
        .key = q->text[KV_KEY],
        .value = body,
        .path = q->text[KV_PATH],
        .indent = (unsigned)q->number[KV_INDENT],
        .with = options_of(k, q),
    };
}

static enum coat_status get(struct key_request *k, const struct kv_query *q)
{
    struct coat_client *c = k->client->library;
    struct coat_bytes key = kv_bytes(q->text[KV_KEY]);

    if (k->document) {
        const struct document_request d = document_of(k, q, slice_str(""));
        return q->number[KV_POSITION]
                   ? document_get_with_position(c, &d, &k->how, on_position, k)
                   : document_submit(c, &d, &k->how, on_reply, k);
    }
    return q->number[KV_POSITION]
               ? coat_get_with_position(c, key, &k->how, on_position, k)
               : coat_get(c, key, &k->how, on_reply, k);
}

/* Waits for the reply, unless the library has refused the request with `st`. */
static void await(struct key_request *k, enum coat_status st)
{
    static const struct exchange_events events = {.cancel = on_cancel};
    const char *why = coat_client_refusal(k->client->library);

    if (st)
        on_reply(&(struct coat_reply){.status = st, .detail = why}, k);
    else
        exchange_defer(k->x, &events, k);
}

static void send_write(const struct operation *o, void *user)
{
    struct key_request *k = user;
    struct coat_client *c = k->client->library;

    embedded_client_once(c, &k->once);
    await(k, embedded_submit(c, o, &k->how, on_written, k));
}

/* Takes `k`. `id` is the Idempotency-Key, or empty. */
static void submit(struct key_request *k, const struct kv_query *q,
                   struct slice body, struct slice id)
{
    static const struct keyed_events events = {on_written, send_write};
    struct document_request d;
    struct buf room = {0};
    struct operation o;

    k->how.timeout = (unsigned)q->number[KV_TIMEOUT_MS];
    k->how.consistency = q->number[KV_STALE] ? COAT_STALE : COAT_DEFAULT;
    /* Concurrent HTTP requests are unordered, so each gets its own lane
     * (ordering domain). On a shared lane, a retried write would delay other
     * writes to its key, or fail once they overtake it. */
    k->how.lane = k->client->last_lane = k->client->last_lane % UINT_MAX + 1;
    if (k->operation == KV_GET) {
        await(k, get(k, q));
        return;
    }
    d = document_of(k, q, body);
    o = k->document ? document_encode(&d, &room) : write_of(k, q, body);
    if (id.size)
        k->once = once_of_id(exchange_login(k->x), id);
    if (id.size && claim_is_needed(k->x))
        kv_keyed_write(k->x, id, q, &o, &events, k);
    else
        send_write(&o, k);
    buf_release(&room);
}

/* Starts the request and takes `k`. Returns false instead if an error was sent,
 * or the request must wait. */
static bool start(struct key_request *k, const struct http_request *r,
                  struct kv_query *q, struct buf *text)
{
    const char *why =
        kv_query_parse(r, k->operation, q) ? take_headers(k, r) : q->error;
    struct slice idempotency_key, body = r->body;

    if (!why)
        why = idempotency_key_parse(r, &idempotency_key);
    if (!why && q->document)
        why = unicode_to_utf8(&body, text);
    if (why) {
        kv_fail(k->x, COAT_INVALID, why);
        return false;
    }
    if (k->operation == KV_PATCH && !is_merge_patch(r, q, body)) {
        exchange_refuse(k->x, 415,
                        "PATCH takes a merge patch (RFC 7396), not a JSON "
                        "Patch (RFC 6902); to store an array, use PUT",
                        "Accept-Patch: " MERGE_PATCH "\r\n");
        return false;
    }
    k->document = q->document;
    /* A path of one character is the root. */
    k->removes_key = k->operation == KV_DELETE && q->text[KV_PATH].size <= 1;
    k->client = kv_pool_acquire(k->x, r, k->operation, q);
    if (!k->client)
        return false;
    submit(k, q, body, idempotency_key);
    return true;
}

void kv_key(struct exchange *x, const struct http_request *r)
{
    static const enum kv_operation operations[] = {
        [HTTP_GET] = KV_GET,   [HTTP_HEAD] = KV_GET,      [HTTP_PUT] = KV_PUT,
        [HTTP_POST] = KV_POST, [HTTP_DELETE] = KV_DELETE,
        [HTTP_PATCH] = KV_PATCH,
    };
    struct key_request *k = xmalloc(sizeof *k);
    struct buf text = {0};
    struct kv_query q;

    *k = (struct key_request){.x = x, .operation = operations[r->method]};
    if (!start(k, r, &q, &text))
        free(k);
    buf_release(&q.storage);
    buf_release(&text);
}
