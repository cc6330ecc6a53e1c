/* query.c - see query.h. */
#include "node/front/http/kv/query.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "client/json/document.h"
#include "proto/codec/codec.h"
#include "rpc/text/event_source.h"
#include "rpc/text/resp.h"

enum {
    ONE_KEY = KV_GET | KV_PUT | KV_DELETE | KV_POST | KV_PATCH,
    RANGE = KV_SCAN | KV_WATCH,
    LOCKS = KV_LOCK | KV_RENEW | KV_UNLOCK,
    ANY_RANGE = RANGE | KV_DELETE_RANGE,
    ANY = ONE_KEY | ANY_RANGE | LOCKS | KV_TXN,
    NAME_SHOWN_MAX = 40,
};

/* The largest TTL. It keeps expiry times below 2^53, and so exact in JSON. */
#define TTL_MAX_MS INT64_C(1000000000000000)

static const struct parameter {
    const char *name;
    unsigned operations;
    enum { BYTES, TEXT, INTEGER, BOOLEAN } type;
    int64_t min, max;
    bool only_documents;
} parameters[KV_PARAMETERS] = {
    [KV_KEYSPACE] = {"keyspace", ANY, TEXT, 0, 0},
    [KV_TIMEOUT_MS] = {"timeout_ms", ANY, INTEGER, 1, 60000},
    [KV_KEY] = {"key", ONE_KEY | KV_WATCH | LOCKS, BYTES, 0, 0},
    [KV_TTL_MS] = {"ttl_ms", KV_PUT | KV_POST | KV_PATCH | KV_LOCK | KV_RENEW,
                   INTEGER, 1, TTL_MAX_MS},
    [KV_KEEP_TTL] = {"keep_ttl", KV_PUT | KV_POST, BOOLEAN, 0, 0},
    [KV_INCR] = {"incr", KV_POST, INTEGER, INT64_MIN, INT64_MAX},
    [KV_PREFIX] = {"prefix", ANY_RANGE, BYTES, 0, 0},
    [KV_BEGIN] = {"begin", ANY_RANGE, BYTES, 0, 0},
    [KV_END] = {"end", ANY_RANGE, BYTES, 0, 0},
    [KV_MATCH] = {"match", KV_SCAN | KV_DELETE_RANGE, BYTES, 0, 0},
    [KV_LIMIT] = {"limit", KV_SCAN, INTEGER, 1, INT64_MAX},
    [KV_REVERSE] = {"reverse", KV_SCAN, BOOLEAN, 0, 0},
    [KV_KEYS_ONLY] = {"keys_only", RANGE, BOOLEAN, 0, 0},
    [KV_CURSOR] = {"cursor", RANGE, TEXT, 0, 0},
    [KV_DELIMITER] = {"delimiter", KV_SCAN, BYTES, 0, 0},
    [KV_TYPE] = {"type", KV_SCAN, TEXT, 0, 0},
    [KV_BUDGET_MS] = {"budget_ms", KV_SCAN, INTEGER, 1, 60000},
    [KV_SNAPSHOT] = {"snapshot", KV_SCAN, BOOLEAN, 0, 0},
    [KV_OLDEST] = {"oldest", KV_WATCH, BOOLEAN, 0, 0},
    [KV_POSITION] = {"position", KV_GET | KV_SCAN, BOOLEAN, 0, 0},
    [KV_DOCUMENTS] = {"documents", RANGE, BOOLEAN, 0, 0},
    [KV_PREVIOUS] = {"previous", KV_WATCH, BOOLEAN, 0, 0},
    [KV_TRANSACTIONS] = {"transactions", KV_WATCH, BOOLEAN, 0, 0},
    [KV_PATH] = {"path", ONE_KEY, TEXT, 0, 0, true},
    [KV_INDENT] = {"indent", KV_GET, INTEGER, 0, DOCUMENT_INDENT_MAX, true},
    [KV_FENCE] = {"fence", (ONE_KEY & ~KV_GET) | KV_DELETE_RANGE, INTEGER, 1,
                  INT64_MAX},
    [KV_WAIT_MS] = {"wait_ms", KV_LOCK, INTEGER, 0, 3600000},
    [KV_OWNER] = {"owner", KV_LOCK, BYTES, 0, 0},
    [KV_TOKEN] = {"token", KV_RENEW | KV_UNLOCK, INTEGER, 1, INT64_MAX},
    [KV_ALL] = {"all", KV_DELETE_RANGE, BOOLEAN, 0, 0},
    [KV_DRY_RUN] = {"dry_run", KV_DELETE_RANGE, BOOLEAN, 0, 0},
    [KV_STALE] = {"stale", KV_GET | KV_SCAN, BOOLEAN, 0, 0},
};

/* ---- parameters ---- */

/* Appends to q->error, and returns false. */
__attribute__((format(printf, 2, 3))) static bool
refuse(struct kv_query *q, const char *format, ...)
{
    size_t used = strlen(q->error);
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(q->error + used, sizeof q->error - used, format, arguments);
    va_end(arguments);
    return false;
}

static bool take_value(struct kv_query *q, unsigned i, struct slice encoded,
                       bool in_query)
{
    const struct parameter *p = &parameters[i];
    size_t start = q->storage.size;
    int64_t *number = &q->number[i];
    struct slice v;

    if (q->text[i].data)
        return refuse(q, "%s is given twice", p->name);
    if (!http_decode(encoded, in_query, &q->storage))
        return refuse(q, "%s has a %% without two hexadecimal digits", p->name);
    v = q->text[i] = slice_of(q->storage.data + start, q->storage.size - start);
    buf_u8(&q->storage, 0);
    if (p->type == TEXT && (!v.size || memchr(v.data, 0, v.size)))
        return refuse(q, "%s is empty or has a NUL byte", p->name);
    if (p->type == INTEGER &&
        (!resp_to_integer(v, number) || *number < p->min || *number > p->max))
        return refuse(q, "%s must be an integer from %" PRId64 " to %" PRId64,
                      p->name, p->min, p->max);
    if (p->type != BOOLEAN)
        return true;
    *number = http_is(v, "1") || http_is(v, "true");
    return *number || http_is(v, "0") || http_is(v, "false") ||
           refuse(q, "%s must be true, false, 1 or 0", p->name);
}

static bool applies(const struct kv_query *q, enum kv_operation operation,
                    unsigned i)
{
    return parameters[i].operations & operation &&
           (q->document || !parameters[i].only_documents);
}

static bool take_pair(struct kv_query *q, enum kv_operation operation,
                      struct slice pair)
{
    struct slice name = http_cut(&pair, '=');
    const char *comma = "";

    for (unsigned i = 0; i < KV_PARAMETERS; i++)
        if (applies(q, operation, i) &&
            slice_equal(name, slice_str(parameters[i].name)))
            return take_value(q, i, pair, true);
    refuse(q, "unknown parameter '%.*s'; this request takes: ",
           (int)MIN_OF(name.size, (size_t)NAME_SHOWN_MAX), name.data);
    for (unsigned i = 0; i < KV_PARAMETERS; i++) {
        if (!applies(q, operation, i))
            continue;
        refuse(q, "%s%s", comma, parameters[i].name);
        comma = ", ";
    }
    return false;
}

static bool check(const struct http_request *r, enum kv_operation operation,
                  struct kv_query *q)
{
    if (!q->text[KV_KEYSPACE].data)
        q->text[KV_KEYSPACE] = slice_str("default");
    else if (keyspace_check(q->text[KV_KEYSPACE]))
        return refuse(q, "keyspace must be at most 64 characters from "
                         "A-Z a-z 0-9 . _ -");
    if (operation == KV_POST && !q->text[KV_INCR].data)
        return refuse(q, "POST requires ?incr=N; use PUT to store a value");
    if (operation & LOCKS && r->body.size)
        return refuse(q, "a request for a lock takes parameters, but no body");
    if (!(operation & (KV_PUT | KV_PATCH | KV_TXN)) && r->body.size)
        return refuse(q, "only PUT %s a body",
                      q->document ? "and PATCH take" : "takes");
    /* JSON.GET could take a bare name for one of its options. */
    if (q->text[KV_PATH].data && !strchr("$.", q->text[KV_PATH].data[0]))
        return refuse(q, "invalid path at offset 0: expected $ or a dot");
    if (operation == KV_PUT && q->number[KV_TTL_MS] && q->number[KV_KEEP_TTL])
        return refuse(q, "PUT takes ttl_ms or keep_ttl, not both");
    if (operation == KV_WATCH && q->text[KV_KEY].data && !q->text[KV_KEY].size)
        return refuse(q, "key is empty");
    return true;
}

bool kv_query_parse(const struct http_request *r, enum kv_operation operation,
                    struct kv_query *q)
{
    struct slice rest = r->query, key = r->raw_path, id = {0};

    *q = (struct kv_query){.number[KV_TIMEOUT_MS] = KV_TIMEOUT_DEFAULT_MS};
    if (operation == KV_WATCH)
        (void)http_field(r, "last-event-id", &id);
    /* Reserve all the space now, so that slices into the buffer stay valid.
     * This size suffices because decoding never lengthens a value. */
    buf_reserve(&q->storage, rest.size + key.size + id.size + KV_PARAMETERS);
    for (unsigned slashes = 0; slashes < 2; slashes++) /* skip "/v1/" */
        (void)http_cut(&key, '/');
    q->document = http_is(http_cut(&key, '/'), "json");
    while (rest.size) {
        struct slice pair = http_cut(&rest, '&');
        if (pair.size && !take_pair(q, operation, pair))
            return false;
    }
    if (key.size && !take_value(q, KV_KEY, key, false))
        return false;
    /* A reconnecting EventSource reuses its URL, so Last-Event-ID overrides the
     * cursor in the query. */
    (void)event_source_unmark(&id);
    if (id.size) {
        q->text[KV_CURSOR].data = NULL;
        if (!take_value(q, KV_CURSOR, id, false))
            return false;
    }
    if (operation == KV_WATCH && event_source_unmark(&q->text[KV_CURSOR]) &&
        !q->text[KV_CURSOR].size)
        return refuse(q, "cursor is the id of a watch that never began");
    return check(r, operation, q);
}

/* ---- entity tags ---- */

/* Removes the content coding that a proxy has appended to a tag. */
static struct slice without_coding(struct slice tag)
{
    static const char *const codings[] = {"gzip", "br", "zstd", "deflate"};
    struct slice suffix = tag, version = http_cut(&suffix, '-');

    for (unsigned i = 0; i < ARRAY_LEN(codings); i++)
        if (http_is(suffix, codings[i]))
            return version;
    return tag;
}

static uint64_t version_of(struct slice tag)
{
    uint64_t v = 0;

    tag = without_coding(tag);
    for (size_t i = 0; i < tag.size; i++) {
        unsigned digit = tag.data[i] - (unsigned)'0';
        if (digit > 9 || (!v && !digit) || v > (UINT64_MAX - digit) / 10)
            return KV_NO_VERSION;
        v = v * 10 + digit;
    }
    return v ? v : KV_NO_VERSION;
}

static bool skip(struct slice *text, const char *prefix)
{
    size_t n = strlen(prefix);

    if (text->size < n || memcmp(text->data, prefix, n) != 0)
        return false;
    *text = slice_of(text->data + n, text->size - n);
    return true;
}

static bool take_tags(struct slice list, struct kv_tags *out)
{
    if (skip(&list, "*")) {
        out->any = true;
        return !list.size;
    }
    do {
        (void)skip(&list, "W/");
        if (out->count == KV_TAGS_MAX || !skip(&list, "\"") ||
            !memchr(list.data, '"', list.size))
            return false;
        out->versions[out->count++] = version_of(http_cut(&list, '"'));
        while (skip(&list, ",") || skip(&list, " ") || skip(&list, "\t"))
            continue;
    } while (list.size);
    return true;
}

bool kv_tags_parse(const struct http_request *r, const char *name,
                   struct kv_tags *out)
{
    *out = (struct kv_tags){0};
    for (unsigned i = 0; i < r->n_fields; i++)
        if (http_is(r->fields[i].name, name) &&
            !take_tags(r->fields[i].value, out))
            return false;
    return !(out->any && out->count);
}

bool kv_tags_match(const struct kv_tags *tags, uint64_t version)
{
    for (unsigned i = 0; i < tags->count; i++)
        if (tags->versions[i] == version)
            return true;
    return tags->any;
}
