/* request.c - see request.h. */
#include "node/front/http/redis/request.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/http/json_text.h"
#include "node/front/http/redis/commands.h"
#include "rpc/text/resp.h"

enum { DATABASES = 16 };

static const char multi[] = "*1\r\n$5\r\nMULTI\r\n";
static const char exec[] = "*1\r\n$4\r\nEXEC\r\n";

/* A command that is given as a URL. */
struct url_command {
    struct buf resp, decoded;
    uint32_t count;
};

static bool refuse(struct upstash_request *q, unsigned code, const char *why)
{
    q->code = code;
    snprintf(q->error, sizeof q->error, "ERR %s", why);
    return false;
}

/* Moves the text before the next separator from `*rest` to `*part`. Returns
 * false if there was no separator. */
static bool split(struct slice *rest, char separator, struct slice *part)
{
    size_t size = rest->size;

    *part = http_cut(rest, separator);
    return part->size < size;
}

static bool decode(struct upstash_request *q, struct url_command *w,
                   struct slice text, bool in_query)
{
    buf_clear(&w->decoded);
    return http_decode(text, in_query, &w->decoded) ||
           refuse(q, 400, "a % in the URL needs two hexadecimal digits");
}

static bool add_argument(struct upstash_request *q, struct url_command *w,
                         struct slice text, bool in_query)
{
    if (!decode(q, w, text, in_query))
        return false;
    resp_bulk(&w->resp, buf_slice(&w->decoded));
    w->count++;
    return true;
}

static bool take_keyspace(struct upstash_request *q, bool by_number,
                          struct slice value)
{
    int64_t n;

    if (q->keyspace[0])
        return refuse(q, 400, "give only one db or keyspace");
    /* A client library has appended "/pipeline" to a URL with a query. */
    if (value.size && memchr(value.data, '/', value.size))
        return refuse(q, 400, "a db or keyspace has no slash: give a client "
                              "the URL /redis/keyspace/NAME or /redis/db/N");
    if (by_number) {
        if (!resp_to_integer(value, &n) || n < 0 || n >= DATABASES)
            return refuse(q, 400, "db must be a number from 0 to 15");
        if (n)
            snprintf(q->keyspace, sizeof q->keyspace, "db%d", (int)n);
        else
            snprintf(q->keyspace, sizeof q->keyspace, "default");
        return true;
    }
    if (!value.size || value.size > KEYSPACE_NAME_MAX ||
        memchr(value.data, 0, value.size))
        return refuse(q, 400, "the name of the keyspace is invalid");
    memcpy(q->keyspace, value.data, value.size);
    return true;
}

static bool take_parameter(struct upstash_request *q, struct url_command *w,
                           struct slice value)
{
    struct slice name;
    bool has_value = split(&value, '=', &name);
    bool db = slice_equal(name, slice_str("db"));

    if (db || slice_equal(name, slice_str("keyspace")))
        return decode(q, w, value, true) &&
               take_keyspace(q, db, buf_slice(&w->decoded));
    if (slice_equal(name, slice_str("fence")))
        return (!q->fence && resp_to_integer(value, &q->fence) &&
                q->fence > 0) ||
               refuse(q, 400, "fence takes one positive integer");
    if (http_is(name, "_token"))
        return refuse(q, 400, "send the token in the Authorization header");
    if (!w->count)
        return refuse(q, 400, "unknown parameter: use db, keyspace or fence");
    return add_argument(q, w, name, true) &&
           (!has_value || add_argument(q, w, value, true));
}

static bool take_query(struct upstash_request *q, struct url_command *w,
                       struct slice query)
{
    while (query.size) {
        struct slice parameter;
        split(&query, '&', &parameter);
        if (parameter.size && !take_parameter(q, w, parameter))
            return false;
    }
    return true;
}

static bool take_headers(struct upstash_request *q,
                         const struct http_request *r)
{
    struct upstash_format *f = &q->format;
    struct slice value;

    f->base64 = http_field(r, "upstash-encoding", &value);
    if (f->base64 && !http_is(value, "base64"))
        return refuse(q, 400, "Upstash-Encoding must be base64");
    if (!http_field(r, "upstash-response-format", &value) ||
        http_is(value, "json"))
        return true;
    if (!http_is(value, "resp2"))
        return refuse(q, 400, "Upstash-Response-Format must be json or resp2");
    f->resp = f->kind == UPSTASH_COMMAND || f->kind == UPSTASH_PIPELINE;
    return !f->base64 || refuse(q, 400, "resp2 cannot be combined with base64");
}

static bool from_url(struct upstash_request *q, struct url_command *w,
                     const struct http_request *r, struct slice path)
{
    for (bool more = true; more;) {
        struct slice word;
        more = split(&path, '/', &word);
        if (!w->count && (http_is(word, "subscribe") ||
                          http_is(word, "psubscribe") ||
                          http_is(word, "monitor")))
            q->format.kind = UPSTASH_EVENTS;
        if (!add_argument(q, w, word, false))
            return false;
    }
    if (r->body.size && q->format.kind == UPSTASH_COMMAND) {
        resp_bulk(&w->resp, r->body);
        w->count++;
    }
    if (!take_query(q, w, r->query))
        return false;
    resp_array(&q->resp, w->count);
    buf_append(&q->resp, w->resp.data, w->resp.size);
    q->format.commands = 1;
    return true;
}

static bool from_json(struct upstash_request *q, struct slice body)
{
    enum upstash_kind kind = q->format.kind;
    struct upstash_commands c;

    if (q->read_only)
        return refuse(q, 405, "send commands in JSON with POST");
    if (kind == UPSTASH_TRANSACTION)
        json_text_raw(&q->resp, multi);
    c = upstash_commands_parse(body, kind != UPSTASH_COMMAND, &q->resp);
    if (kind == UPSTASH_TRANSACTION)
        json_text_raw(&q->resp, exec);
    q->format.commands = c.count;
    if (!c.error)
        return true;
    q->code = 400;
    snprintf(q->error, sizeof q->error, "ERR not executed: %s (at byte %zu of "
             "the body)", c.error, c.offset);
    return false;
}

bool upstash_selector_parse(struct slice path, struct upstash_selector *out)
{
    static const char root[] = "/redis/";
    const size_t n = sizeof root - 1;
    struct slice word, rest;

    if (path.size < n || memcmp(path.data, root, n) != 0)
        return false;
    path = slice_of(path.data + n, path.size - n);
    word = http_cut(&path, '/');
    out->by_number = http_is(word, "db");
    if (!out->by_number && !http_is(word, "keyspace"))
        return false;
    rest = path;
    out->value = http_cut(&rest, '/');
    out->rest =
        slice_of(path.data + out->value.size, path.size - out->value.size);
    return true;
}

/* Consumes "/redis/" and the segments that select a keyspace, if any. */
static bool take_base(struct upstash_request *q, struct url_command *w,
                      struct slice *path)
{
    struct upstash_selector s;

    if (!upstash_selector_parse(*path, &s)) {
        (void)http_cut(path, '/');
        (void)http_cut(path, '/');
        return true;
    }
    *path = s.rest;
    (void)http_cut(path, '/');
    return decode(q, w, s.value, false) &&
           take_keyspace(q, s.by_number, buf_slice(&w->decoded));
}

bool upstash_request_parse(const struct http_request *r,
                           struct upstash_request *out)
{
    struct slice path = r->raw_path;
    struct url_command w = {0};
    bool ok;

    *out = (struct upstash_request){.read_only = r->method == HTTP_GET ||
                                                 r->method == HTTP_HEAD};
    ok = take_base(out, &w, &path);
    if (http_is(path, "pipeline"))
        out->format.kind = UPSTASH_PIPELINE;
    if (http_is(path, "multi-exec"))
        out->format.kind = UPSTASH_TRANSACTION;
    if (ok)
        ok = path.size && out->format.kind == UPSTASH_COMMAND
                 ? from_url(out, &w, r, path)
                 : take_query(out, &w, r->query) && from_json(out, r->body);
    ok = ok && take_headers(out, r);
    buf_release(&w.resp);
    buf_release(&w.decoded);
    if (!ok)
        buf_release(&out->resp);
    return ok;
}

void upstash_request_wrap(struct upstash_request *q)
{
    size_t size = q->resp.size;

    if (q->format.kind == UPSTASH_TRANSACTION)
        return;
    q->format.wrapped = true;
    buf_grow(&q->resp, sizeof multi - 1);
    memmove(q->resp.data + sizeof multi - 1, q->resp.data, size);
    memcpy(q->resp.data, multi, sizeof multi - 1);
    json_text_raw(&q->resp, exec);
}

void upstash_request_guard(struct upstash_request *q, struct slice id)
{
    char token[RESP_INTEGER_SIZE];
    const struct slice guards[][2] = {
        {slice_str("COAT.ONCE"), id},
        {slice_str("COAT.FENCE"),
         slice_of(token, q->fence ? resp_from_integer(token, q->fence) : 0)}};
    const bool single = q->format.kind == UPSTASH_COMMAND;
    struct buf out = {0};
    struct slice rest;

    if (!single)
        upstash_request_wrap(q);
    rest = buf_slice(&q->resp);
    if (single) {
        const size_t n = strtoul((const char *)rest.data + 1, NULL, 10);
        resp_array(&out, n + (id.size ? 2 : 0) + (q->fence ? 2 : 0));
        (void)http_cut(&rest, '\n');
    } else {
        json_text_raw(&out, multi);
        rest = slice_of(rest.data + out.size, rest.size - out.size);
    }
    for (unsigned i = 0; i < ARRAY_LEN(guards); i++) {
        if (!guards[i][1].size)
            continue;
        if (!single)
            resp_array(&out, 2);
        resp_bulk(&out, guards[i][0]);
        resp_bulk(&out, guards[i][1]);
        q->format.guards += !single;
    }
    buf_append(&out, rest.data, rest.size);
    buf_release(&q->resp);
    q->resp = out;
}
