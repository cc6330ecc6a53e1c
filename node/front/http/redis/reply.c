/* reply.c - see reply.h. */
#include "node/front/http/redis/reply.h"

#include "node/front/http/json_text.h"
#include "rpc/text/resp.h"

static bool is_events(const struct upstash_reply *r)
{
    return r->format.kind == UPSTASH_EVENTS;
}

static bool is_list(const struct upstash_reply *r)
{
    return r->format.kind == UPSTASH_PIPELINE ||
           r->format.kind == UPSTASH_TRANSACTION;
}

static bool in_preamble(const struct upstash_reply *r)
{
    return (r->format.kind == UPSTASH_TRANSACTION || r->format.wrapped) &&
           r->preamble < r->format.commands + 2 * r->format.guards + 2;
}

/* Appends JSON quotes or brackets, which server-sent events omit. */
static void punctuate(const struct upstash_reply *r, const char *text,
                      struct buf *out)
{
    if (!is_events(r))
        json_text_raw(out, text);
}

static void begin_value(struct upstash_reply *r, bool error, struct buf *out)
{
    if (r->in_result)
        return;
    r->in_result = true;
    if (is_list(r))
        buf_u8(out, r->results ? ',' : '[');
    json_text_raw(out, is_events(r) ? "data: "
                       : error      ? "{\"error\":"
                                    : "{\"result\":");
}

static void end_value(struct upstash_reply *r, struct buf *out)
{
    for (; r->arrays.size; r->arrays.size -= sizeof(uint64_t)) {
        uint8_t *left = r->arrays.data + r->arrays.size - sizeof(uint64_t);
        put_u64(left, get_u64(left) - 1);
        if (get_u64(left)) {
            buf_u8(out, ',');
            return;
        }
        punctuate(r, "]", out);
    }
    json_text_raw(out, is_events(r) ? "\n\n" : "}");
    r->in_result = false;
    r->done = ++r->results == r->format.commands && !is_events(r);
    if (r->done && is_list(r))
        buf_u8(out, ']');
}

/* ---- strings ---- */

/* Escapes line breaks, because Upstash's client treats each line as a
 * message. */
static void put_event_text(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        if (c == '\n' || c == '\r')
            json_text_raw(out, c == '\n' ? "\\n" : "\\r");
        else
            buf_u8(out, c);
    }
}

/* Appends the encoded text without its surrounding quotes. */
static void put_text(const struct upstash_reply *r, struct slice text,
                     struct buf *out)
{
    size_t at = out->size;

    if (is_events(r)) {
        put_event_text(text, out);
        return;
    }
    if (r->format.base64)
        json_text_base64(out, text);
    else
        json_text_string(out, text);
    out->size -= 2;
    memmove(out->data + at, out->data + at + 1, out->size - at);
}

/* Returns how many bytes of an incomplete string can be converted without
 * splitting a base64 group or a UTF-8 character. */
static size_t convertible(const struct upstash_reply *r, struct slice text)
{
    if (r->format.base64)
        return text.size - text.size % 3;
    for (size_t back = 1; back <= 3 && back <= text.size; back++)
        if (text.data[text.size - back] >= 0xc0)
            return text.size - back;
    return text.size;
}

static size_t take_string(struct upstash_reply *r, struct slice resp,
                          struct buf *out)
{
    if (r->string_left) {
        size_t n = resp.size < r->string_left ? convertible(r, resp)
                                              : (size_t)r->string_left;
        put_text(r, slice_of(resp.data, n), out);
        r->string_left -= n;
        return n;
    }
    if (resp.size < 2)
        return 0;
    r->in_string = false;
    punctuate(r, "\"", out);
    end_value(r, out);
    return 2;
}

/* ---- lines ---- */

static void put_error_object(struct slice text, struct buf *out)
{
    json_text_raw(out, "{\"error\":");
    json_text_string(out, text);
    buf_u8(out, '}');
}

/* Keeps only the first error, which is the cause of any later EXECABORT. */
static void keep_error(struct upstash_reply *r, struct slice text)
{
    if (!text.size)
        text = slice_str("ERR");
    if (!r->error.size)
        buf_append(&r->error, text.data, text.size);
}

static void fail_request(struct upstash_reply *r, struct slice text,
                         struct buf *out)
{
    keep_error(r, text);
    put_error_object(buf_slice(&r->error), out);
    r->done = true;
}

static void put_error(struct upstash_reply *r, struct slice text,
                      struct buf *out)
{
    if (r->in_result) {
        put_error_object(text, out);
    } else if (is_list(r) || r->results) {
        begin_value(r, true, out);
        json_text_string(out, text);
    } else {
        fail_request(r, text, out);
        return;
    }
    end_value(r, out);
}

static void put_status(struct upstash_reply *r, struct slice text,
                       struct buf *out)
{
    bool plain = !r->in_result && slice_equal(text, slice_str("OK"));

    begin_value(r, false, out);
    if (plain) {
        json_text_raw(out, "\"OK\"");
    } else {
        punctuate(r, "\"", out);
        put_text(r, text, out);
        punctuate(r, "\"", out);
    }
    end_value(r, out);
}

/* Converts a RESP line with an integer, a string's length or an array's
 * length. */
static void put_number(struct upstash_reply *r, uint8_t type, struct slice text,
                       struct buf *out)
{
    int64_t n;

    if ((type != ':' && type != '$' && type != '*') ||
        !resp_to_integer(text, &n)) {
        r->malformed = true;
        return;
    }
    begin_value(r, false, out);
    if (type == '$' && n >= 0) {
        punctuate(r, "\"", out);
        r->in_string = true;
        r->string_left = (uint64_t)n;
    } else if (type == '*' && n > 0) {
        punctuate(r, "[", out);
        buf_u64(&r->arrays, (uint64_t)n);
    } else {
        if (type == ':')
            buf_append(out, text.data, text.size);
        else
            punctuate(r, n ? "null" : "[]", out);
        end_value(r, out);
    }
}

static void take_preamble(struct upstash_reply *r, uint8_t type,
                          struct slice text, struct buf *out)
{
    const uint32_t queued = r->format.commands + r->format.guards;
    const bool of_exec = r->preamble == queued + 1;
    int64_t n;

    if (r->preamble > queued + 1) /* a marker's result */
        r->malformed = type != '+' && type != '-';
    else if (type == '-' && of_exec)
        fail_request(r, text, out);
    else if (type == '-')
        keep_error(r, text);
    else if (of_exec)
        r->malformed = type != '*' || !resp_to_integer(text, &n) ||
                       n != queued || r->error.size;
    else
        r->malformed = type != '+';
    r->preamble += !r->malformed;
}

static size_t take_line(struct upstash_reply *r, struct slice resp,
                        struct buf *out)
{
    const uint8_t *end = memchr(resp.data + 1, '\r', resp.size - 1);
    uint8_t type = resp.data[0];
    struct slice text;

    if (!end || end + 1 == resp.data + resp.size)
        return 0;
    text = slice_of(resp.data + 1, (size_t)(end - resp.data) - 1);
    if (in_preamble(r))
        take_preamble(r, type, text, out);
    else if (type == '-')
        put_error(r, text, out);
    else if (type == '+')
        put_status(r, text, out);
    else
        put_number(r, type, text, out);
    return r->malformed ? 0 : text.size + 3;
}

size_t upstash_reply_feed(struct upstash_reply *r, struct slice resp,
                          struct buf *out)
{
    size_t used = 0, hidden = 0, before = out->size;

    while (used < resp.size && !r->done && !r->malformed) {
        struct slice rest = slice_of(resp.data + used, resp.size - used);
        bool preamble = in_preamble(r);
        size_t n =
            r->in_string ? take_string(r, rest, out) : take_line(r, rest, out);
        if (!n)
            break;
        used += n;
        hidden = preamble ? used : hidden;
    }
    if (r->format.resp) {
        out->size = before;
        if (r->done && hidden == used && used)
            resp_error(out, buf_slice(&r->error));
        else if (used)
            buf_append(out, resp.data + hidden, used - hidden);
    }
    return used;
}

bool upstash_reply_lost(struct upstash_reply *r, struct buf *out)
{
    if (r->in_result)
        return false;
    r->malformed = false;
    r->done |= is_events(r) && r->results;
    while (!r->done)
        upstash_reply_feed(r, slice_str("-" UPSTASH_LOST "\r\n"), out);
    return true;
}

static bool error_is(const struct upstash_reply *r, const char *prefix)
{
    size_t n = strlen(prefix);

    return r->error.size >= n && !memcmp(r->error.data, prefix, n);
}

unsigned upstash_reply_code(const struct upstash_reply *r, bool read_only)
{
    static const struct {
        const char *prefix;
        unsigned code;
    } codes[] = {{"NOAUTH ", 401},   {"NOPERM ", 403},  {"CLUSTERDOWN ", 503},
                 {"TRYAGAIN ", 503}, {"LOADING ", 503}, {"UNKNOWN ", 504},
                 {"FENCED ", 409},   {"REUSED ", 422}};

    if (!r->error.size)
        return 200;
    for (size_t i = 0; i < ARRAY_LEN(codes); i++)
        if (error_is(r, codes[i].prefix))
            return codes[i].code;
    if (error_is(r, "READONLY "))
        return read_only ? 405 : 503;
    return 400;
}

void upstash_reply_release(struct upstash_reply *r)
{
    buf_release(&r->error);
    buf_release(&r->arrays);
}
