/* txn.c - a transaction with conditions, as JSON. */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/http/idempotency.h"
#include "node/front/http/kv/format.h"
#include "node/front/http/kv/kv.h"
#include "node/front/http/kv/pool.h"
#include "node/front/http/kv/query.h"
#include "proto/op/operation.h"
#include "proto/text/base64.h"
#include "proto/text/json_scan.h"

/* Limits the memory of the parsed body. No valid request comes near it. */
enum { ITEMS_MAX = 16 * TRANSACT_OPERATIONS_MAX };

struct txn_request {
    struct exchange *x; /* NULL after the HTTP client disconnects */
    struct kv_client *client;
    unsigned lane;
};

/* ---- the request ---- */

/* Each take_*() removes the members that it uses, so the rest are unknown. */
struct builder {
    struct coat_transaction *t;
    struct buf key, value;
    char why[JSON_ERROR_TEXT_LENGTH + 40];
};

static bool has_too_many_items(struct slice text)
{
    struct buf string = {0};
    unsigned items = 0;

    for (size_t at = 0; at < text.size && items <= ITEMS_MAX;) {
        const uint8_t c = text.data[at++];
        items += c == ',' || c == '[' || c == '{';
        buf_clear(&string);
        if (c == '"' && json_scan_string(text, &at, &string))
            break;
    }
    buf_release(&string);
    return items > ITEMS_MAX;
}

/* Takes the string NAME, or else NAME_base64. */
static bool take_bytes(json_t *item, const char *name, struct buf *out)
{
    json_t *text = json_object_get(item, name);
    char coded[32];

    buf_clear(out);
    if (json_is_string(text)) {
        buf_append(out, json_string_value(text), json_string_length(text));
        return !json_object_del(item, name);
    }
    snprintf(coded, sizeof coded, "%s_base64", name);
    text = json_object_get(item, coded);
    return json_is_string(text) &&
           base64_decode(
               slice_of(json_string_value(text), json_string_length(text)), 0,
               out) &&
           !json_object_del(item, coded);
}

/* Takes a 64-bit number, which is a string in JSON. */
static bool take_version(json_t *item, const char *name, uint64_t *out)
{
    const json_t *member = json_object_get(item, name);
    const char *text = json_string_value(member);

    if (!text || !*text ||
        strspn(text, "0123456789") != json_string_length(member))
        return false;
    errno = 0;
    *out = strtoull(text, NULL, 10);
    return !errno && !json_object_del(item, name);
}

static bool take_integer(json_t *item, const char *name, int64_t least,
                         int64_t *out)
{
    const json_t *number = json_object_get(item, name);

    if (!json_is_integer(number) || json_integer_value(number) < least)
        return false;
    *out = json_integer_value(number);
    return !json_object_del(item, name);
}

static bool take_word(json_t *item, const char *name, const char *word)
{
    const char *text = json_string_value(json_object_get(item, name));

    return text && !strcmp(text, word) && !json_object_del(item, name);
}

static bool take_condition(struct builder *b, json_t *item,
                           struct coat_bytes key)
{
    static const char *const names[] = {"=", "!=", "<", ">", "<=", ">="};
    enum coat_relation relation = COAT_EQUAL;
    uint64_t version;

    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (take_word(item, "is", names[i]))
            relation = (enum coat_relation)(COAT_EQUAL + i);
    if (take_version(item, "version", &version))
        coat_transaction_if_version(b->t, key, relation, version);
    else if (take_bytes(item, "value", &b->value))
        coat_transaction_if_value(b->t, key, relation,
                                  kv_bytes(buf_slice(&b->value)));
    else if (take_bytes(item, "number", &b->value))
        coat_transaction_if_decimal(b->t, key, relation,
                                    kv_bytes(buf_slice(&b->value)));
    else
        return false;
    return true;
}

static bool take_fence(struct builder *b, json_t *item, struct coat_bytes key)
{
    uint64_t token;

    if (!take_version(item, "token", &token))
        return false;
    coat_transaction_if_fence(b->t, key, token);
    return true;
}

static bool take_operation(struct builder *b, json_t *item,
                           struct coat_bytes key)
{
    const bool has_value = take_bytes(item, "value", &b->value);
    const struct coat_bytes value = kv_bytes(buf_slice(&b->value));
    int64_t ttl = 0, delta = 1;
    const bool has_ttl = take_integer(item, "ttl_ms", 1, &ttl);
    const struct coat_write with = {.ttl = (uint64_t)ttl};

    if (has_value && take_word(item, "op", "set")) {
        coat_transaction_set(b->t, key, value, &with);
    } else if (has_value && take_word(item, "op", "append")) {
        coat_transaction_append(b->t, key, value, &with);
    } else if (!has_value && take_word(item, "op", "incr")) {
        (void)take_integer(item, "by", INT64_MIN, &delta);
        coat_transaction_incr(b->t, key, delta, &with);
    } else if (!has_value && has_ttl && take_word(item, "op", "expire")) {
        coat_transaction_expire(b->t, key, &with);
    } else if (!has_value && !has_ttl && take_word(item, "op", "get")) {
        coat_transaction_get(b->t, key);
    } else if (!has_value && !has_ttl && take_word(item, "op", "del")) {
        coat_transaction_delete(b->t, key, NULL);
    } else {
        return false;
    }
    return true;
}

#define OPERATION_FORMS                                                        \
    "op get or del; set or append with value; incr; or expire with ttl_ms"

static const struct list {
    const char *name, *expected;
    bool (*take)(struct builder *b, json_t *item, struct coat_bytes key);
} lists[] = {
    {"fence", "token, a string", take_fence},
    {"if", "one of the strings version, value and number", take_condition},
    {"then", OPERATION_FORMS, take_operation},
    {"else", OPERATION_FORMS, take_operation},
};

static bool take_list(struct builder *b, const struct list *l, json_t *root)
{
    const json_t *items = json_object_get(root, l->name);

    if (!strcmp(l->name, "else"))
        coat_transaction_else(b->t);
    for (size_t i = 0; i < json_array_size(items); i++) {
        json_t *item = json_array_get(items, i);
        if (!take_bytes(item, "key", &b->key) ||
            !l->take(b, item, kv_bytes(buf_slice(&b->key))))
            snprintf(b->why, sizeof b->why, "%s[%zu]: expected key, and %s",
                     l->name, i, l->expected);
        else if (json_object_size(item))
            snprintf(b->why, sizeof b->why, "%s[%zu]: invalid member '%.40s'",
                     l->name, i, json_object_iter_key(json_object_iter(item)));
        if (b->why[0])
            return false;
    }
    if (json_is_array(items))
        json_object_del(root, l->name);
    return true;
}

/* Returns why the request is refused, or NULL. */
static const char *build(struct builder *b, const struct http_request *r)
{
    struct slice value;
    json_error_t error;
    json_t *root;

    if (http_field(r, "if-match", &value) ||
        http_field(r, "if-none-match", &value))
        return "a transaction takes no If-Match or If-None-Match: use a "
               "condition in the body";
    if (has_too_many_items(r->body))
        return "a transaction has at most 128 conditions and operations";
    root =
        json_loadb(r->body.size ? (const char *)r->body.data : "", r->body.size,
                   JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (!root)
        snprintf(b->why, sizeof b->why, "invalid JSON: %s", error.text);
    for (unsigned i = 0; root && i < ARRAY_LEN(lists); i++)
        if (!take_list(b, &lists[i], root))
            break;
    if (!b->why[0] && (!json_is_object(root) || json_object_size(root)))
        snprintf(
            b->why, sizeof b->why,
            "expected an object with only the arrays if, then, else and fence");
    json_decref(root);
    return b->why[0] ? b->why : NULL;
}

/* ---- the response ---- */

static void format_result(struct buf *out, const struct coat_reply *r)
{
    kv_format_string(out, "{\"status\":", coat_status_name(r->status));
    kv_format_number(out, ",\"version\":\"", r->version);
    buf_u8(out, '"');
    if (r->has_value) {
        buf_u8(out, ',');
        kv_format_bytes(out, "value", r->value);
    }
    buf_u8(out, '}');
}

static void respond(struct exchange *x, struct coat_bytes value)
{
    struct coat_reply results[TRANSACT_OPERATIONS_MAX];
    const int failed = coat_transaction_failed_condition(value);
    int first = 0;
    const int n =
        coat_transaction_results(value, &first, results, ARRAY_LEN(results));
    struct buf out = {0};

    kv_format_string(&out, "{\"ran\":", first ? "then" : "else");
    if (failed >= 0)
        kv_format_number(&out, ",\"failed_condition\":", (uint64_t)failed);
    json_text_raw(&out, ",\"results\":[");
    for (int i = 0; i < n; i++) {
        json_text_raw(&out, i ? "," : "");
        format_result(&out, &results[i]);
    }
    json_text_raw(&out, "]}\n");
    exchange_respond(x, (struct http_response){.code = 200,
                                               .type = EXCHANGE_JSON,
                                               .fields = KV_SANDBOX,
                                               .body = buf_slice(&out)});
    buf_release(&out);
}

/* Names the condition or operation that has met an unsuitable value. */
static void fail_at(struct exchange *x, const struct coat_reply *r)
{
    char text[128];

    snprintf(text, sizeof text, "%s %" PRId64 ": %s",
             r->number < 0 ? "condition" : "operation",
             r->number < 0 ? -1 - r->number : r->number,
             coat_status_text(r->status));
    exchange_fail(x, (enum status)r->status, text);
}

static void on_reply(const struct coat_reply *r, void *user)
{
    struct txn_request *k = user;

    if (k->x && !r->status)
        respond(k->x, r->value);
    else if (k->x && r->status != COAT_FENCED &&
             exchange_code_of((enum status)r->status) == 409)
        fail_at(k->x, r);
    else if (k->x)
        kv_fail(k->x, r->status, r->detail);
    kv_pool_release(k->client);
    free(k);
}

static void on_cancel(void *user)
{
    struct txn_request *k = user;

    k->x = NULL;
    embedded_client_abandon(k->client->library, k->lane);
}

static void start(struct exchange *x, const struct http_request *r,
                  struct kv_query *q, const struct coat_transaction *t,
                  const struct once *once)
{
    static const struct exchange_events events = {.cancel = on_cancel};
    struct kv_client *client = kv_pool_acquire(x, r, KV_TXN, q);
    struct coat_call how = {.timeout = (unsigned)q->number[KV_TIMEOUT_MS]};
    struct coat_reply refusal = {0};
    struct txn_request *k;

    if (!client)
        return;
    k = xmalloc(sizeof *k);
    how.lane = client->last_lane = client->last_lane % UINT_MAX + 1;
    *k = (struct txn_request){x, client, how.lane};
    embedded_client_once(client->library, once);
    refusal.status = coat_transact(client->library, t, &how, on_reply, k);
    embedded_client_once(client->library, NULL); /* if it was refused early */
    refusal.detail = coat_client_refusal(client->library);
    if (refusal.status)
        on_reply(&refusal, k);
    else
        exchange_defer(x, &events, k);
}

void kv_txn(struct exchange *x, const struct http_request *r)
{
    struct builder b = {.t = coat_transaction_new()};
    struct kv_query q;
    const char *why = kv_query_parse(r, KV_TXN, &q) ? build(&b, r) : q.error;
    struct once once;

    if (why)
        kv_fail(x, COAT_INVALID, why);
    else if (idempotency_parse(x, r, &once))
        start(x, r, &q, b.t, &once);
    coat_transaction_free(b.t);
    buf_release(&b.key);
    buf_release(&b.value);
    buf_release(&q.storage);
}
