/* http.c - see http.h. */
#include "rpc/text/http.h"

#include <stdio.h>

static bool refuse(struct http_request *r, unsigned code, const char *why)
{
    r->code = code;
    r->why = why;
    return false;
}

/* ---- texts ---- */

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static uint8_t small(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
}

/* A letter, a digit, or one of `others`. */
static bool is_among(uint8_t c, const char *others)
{
    return is_digit(c) || (small(c) >= 'a' && small(c) <= 'z') ||
           (c && strchr(others, c));
}

/* How many bytes at the front are. */
static size_t span(struct slice s, const char *others)
{
    size_t n = 0;

    while (n < s.size && is_among(s.data[n], others))
        n++;
    return n;
}

static size_t token_size(struct slice s)
{
    return span(s, "!#$%&'*+-.^_`|~");
}

static struct slice from(struct slice s, size_t at)
{
    return slice_of(s.data + at, s.size - at);
}

/* Take what stands before the first `c`, and that; or all, if there is none. */
static struct slice cut(struct slice *s, char c)
{
    const uint8_t *at = s->size ? memchr(s->data, c, s->size) : NULL;
    struct slice front = *s;

    if (at)
        front.size = (size_t)(at - s->data);
    if (s->size)
        *s = from(*s, front.size + (at != NULL));
    return front;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static struct slice trimmed(struct slice s)
{
    while (s.size && is_blank(s.data[0]))
        s = from(s, 1);
    while (s.size && is_blank(s.data[s.size - 1]))
        s.size--;
    return s;
}

bool http_is(struct slice text, const char *word)
{
    for (size_t i = 0; i < text.size; i++)
        if (!word[i] || small(text.data[i]) != (uint8_t)word[i])
            return false;
    return !word[text.size];
}

/* Take `word` from the front, if it is there. */
static bool skip(struct slice *s, const char *word)
{
    size_t n = strlen(word);

    if (s->size < n || !http_is(slice_of(s->data, n), word))
        return false;
    *s = from(*s, n);
    return true;
}

/* ---- the request line ---- */

static int hex_digit(uint8_t c)
{
    c = small(c);
    return is_digit(c) ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool has_dots(struct slice path)
{
    while (path.size) {
        struct slice part = cut(&path, '/');
        if (http_is(part, ".") || http_is(part, ".."))
            return true;
    }
    return false;
}

static bool read_path(struct http_request *r, struct slice path)
{
    size_t n = 0;

    for (size_t i = 0; i < path.size; i++) {
        int c = path.data[i];
        if (c == '%') {
            int high = i + 2 < path.size ? hex_digit(path.data[i + 1]) : -1;
            int low = high < 0 ? -1 : hex_digit(path.data[i + 2]);
            if (low < 0)
                return refuse(r, 400, "a % in the path is not followed by two "
                                      "hexadecimal digits");
            c = high * 16 + low;
            i += 2;
        }
        if (c < ' ' || c == 0x7f)
            return refuse(r, 400, "the path has a control character");
        if (n == HTTP_PATH_MAX)
            return refuse(r, 414, "the path is longer than 255 bytes");
        r->path[n++] = (char)c;
    }
    r->path[n] = 0;
    return !has_dots(slice_of(r->path, n)) ||
           refuse(r, 400, "the path has a . or .. segment");
}

static bool read_authority(struct http_request *r, struct slice text)
{
    struct slice rest = text;
    bool bracket = skip(&rest, "[");
    size_t n = span(rest, bracket ? ":." : "-._");
    bool good = n > 0;

    r->authority = text;
    r->host = slice_of(rest.data, n);
    rest = from(rest, n);
    good = good && (!bracket || skip(&rest, "]"));
    good = good && (!rest.size || skip(&rest, ":"));
    for (size_t i = 0; i < rest.size; i++)
        good = good && is_digit(rest.data[i]);
    return good || refuse(r, 400, "the host is not a name or an address, with "
                                  "or without a port");
}

static bool read_target(struct http_request *r, struct slice target)
{
    struct slice path;

    for (size_t i = 0; i < target.size; i++)
        if (target.data[i] <= ' ' || target.data[i] >= 0x7f)
            return refuse(r, 400,
                          "the target has a byte that must be percent-encoded");
    path = cut(&target, '?');
    r->query = target;
    if (skip(&path, "http://") || skip(&path, "https://")) { /* as to a proxy */
        struct slice behind = path, authority = cut(&behind, '/');
        if (!read_authority(r, authority))
            return false;
        path = behind.size ? from(path, authority.size) : slice_str("/");
    }
    if (!path.size || path.data[0] != '/')
        return refuse(r, 400, "the target does not begin with /");
    return read_path(r, path);
}

/* `*old`: it is HTTP/1.0. */
static bool read_request_line(struct http_request *r, struct slice line,
                              bool *old)
{
    static const char *const methods[] = {
        [HTTP_GET] = "GET", [HTTP_HEAD] = "HEAD", [HTTP_POST] = "POST"};
    struct slice method = cut(&line, ' '), target = cut(&line, ' ');
    unsigned i = 0;

    if (line.size != 8 || memcmp(line.data, "HTTP/", 5) != 0)
        return refuse(r, 400, "the first line is not METHOD TARGET HTTP/1.1");
    *old = slice_equal(line, slice_str("HTTP/1.0"));
    if (!*old && !slice_equal(line, slice_str("HTTP/1.1")))
        return refuse(r, 505, "only HTTP/1.1 and HTTP/1.0 are supported");
    while (i < ARRAY_LEN(methods) &&
           !slice_equal(method, slice_str(methods[i])))
        i++;
    if (i == ARRAY_LEN(methods))
        return refuse(r, 501, "only GET, HEAD and POST are supported");
    r->method = (enum http_method)i;
    return read_target(r, target);
}

/* Other protocols may never send an end of line: their first bytes tell. */
static bool may_be_http(struct http_request *r, struct slice start)
{
    size_t n = token_size(start);

    if (n == start.size || (n && start.data[n] == ' ') ||
        (!n && start.size == 1 && start.data[0] == '\r'))
        return true;
    return refuse(r, 400, start.data[0] == 0x16
                              ? "this is TLS, and this port speaks plain HTTP"
                              : "this is the HTTP port, but the request is not "
                                "HTTP");
}

/* ---- fields ---- */

static bool read_field(struct http_request *r, struct slice line)
{
    size_t n = token_size(line);

    if (!n || n == line.size || line.data[n] != ':')
        return refuse(r, 400, "a field is not NAME: VALUE on one line");
    for (size_t i = n; i < line.size; i++)
        if ((line.data[i] < ' ' && line.data[i] != '\t') ||
            line.data[i] == 0x7f)
            return refuse(r, 400, "a field has a control character");
    if (r->n_fields == HTTP_FIELDS_MAX)
        return refuse(r, 431, "there are more than 64 fields");
    r->fields[r->n_fields++] = (struct http_field){
        slice_of(line.data, n), trimmed(from(line, n + 1))};
    return true;
}

bool http_field(const struct http_request *r, const char *name,
                struct slice *value)
{
    for (unsigned i = 0; i < r->n_fields; i++)
        if (http_is(r->fields[i].name, name)) {
            *value = r->fields[i].value;
            return true;
        }
    return false;
}

static unsigned count_fields(const struct http_request *r, const char *name)
{
    unsigned n = 0;

    for (unsigned i = 0; i < r->n_fields; i++)
        n += http_is(r->fields[i].name, name);
    return n;
}

static bool read_host(struct http_request *r, bool old)
{
    struct slice value;

    if (count_fields(r, "host") > 1)
        return refuse(r, 400, "Host is given twice");
    if (!http_field(r, "host", &value))
        return old || refuse(r, 400, "Host is missing");
    return r->host.size || read_authority(r, value); /* the target's counts */
}

static bool read_length(struct http_request *r, size_t *length)
{
    struct slice value;
    bool number;

    *length = 0;
    if (count_fields(r, "transfer-encoding"))
        return refuse(r, 501, "Transfer-Encoding is not supported: send a "
                              "Content-Length");
    if (count_fields(r, "content-length") > 1)
        return refuse(r, 400, "Content-Length is given twice");
    if (!http_field(r, "content-length", &value))
        return true;
    number = value.size > 0;
    for (size_t i = 0; number && i < value.size; i++) {
        number = is_digit(value.data[i]);
        if (number && *length <= HTTP_BODY_MAX)
            *length = *length * 10 + (size_t)(value.data[i] - '0');
    }
    if (!number)
        return refuse(r, 400, "Content-Length is not a number");
    if (*length > HTTP_BODY_MAX)
        return refuse(r, 413, "the body is larger than 16 KiB");
    return !count_fields(r, "expect") ||
           refuse(r, 417, "Expect is not supported: send the body at once");
}

static bool wants_close(const struct http_request *r)
{
    for (unsigned i = 0; i < r->n_fields; i++) {
        struct slice list = r->fields[i].value;
        while (list.size && http_is(r->fields[i].name, "connection"))
            if (http_is(trimmed(cut(&list, ',')), "close"))
                return true;
    }
    return false;
}

/* ---- a request ---- */

/* Take the next line, without its end. False: it is not whole, or refused. */
static bool next_line(struct http_request *r, struct slice *left,
                      struct slice *line)
{
    if (!left->size || !memchr(left->data, '\n', left->size))
        return false;
    *line = cut(left, '\n');
    if (!line->size || line->data[line->size - 1] != '\r')
        return refuse(r, 400, "a line ends with LF instead of CR LF");
    line->size--;
    return true;
}

/* Take the head. False: it is not whole, or refused. */
static bool read_head(struct http_request *r, struct slice *left)
{
    struct slice line;
    bool old = false;

    while (skip(left, "\r\n")) /* some clients end a body with one */
        ;
    if (!may_be_http(r, *left) || !next_line(r, left, &line) ||
        !read_request_line(r, line, &old))
        return false;
    for (;;) {
        if (!next_line(r, left, &line))
            return false;
        if (!line.size)
            break;
        if (!read_field(r, line))
            return false;
    }
    r->last = old || wants_close(r);
    return read_host(r, old);
}

enum http_result http_parse(struct slice bytes, struct http_request *out,
                            size_t *size)
{
    size_t seen = MIN_OF(bytes.size, (size_t)HTTP_HEAD_MAX), length;
    struct slice left = slice_of(bytes.data, seen);

    *out = (struct http_request){0};
    if (!read_head(out, &left)) {
        if (!out->code && seen == HTTP_HEAD_MAX)
            refuse(out, out->path[0] ? 431 : 414,
                   "the request's head is larger than 8 KiB");
        *size = bytes.size + 1;
        return out->code ? HTTP_REFUSED : HTTP_INCOMPLETE;
    }
    if (!read_length(out, &length))
        return HTTP_REFUSED;
    *size = seen - left.size + length;
    if (*size > bytes.size)
        return HTTP_INCOMPLETE;
    out->body = slice_of(left.data, length);
    return HTTP_REQUEST;
}

bool http_parameter(const struct http_request *r, const char *name,
                    struct slice *value)
{
    struct slice query = r->query;

    while (query.size) {
        struct slice pair = cut(&query, '&');
        if (slice_equal(cut(&pair, '='), slice_str(name))) {
            *value = pair;
            return true;
        }
    }
    return false;
}

/* ---- a response ---- */

static const char *phrase_of(unsigned code)
{
    static const struct {
        unsigned code;
        const char *phrase;
    } phrases[] = {
        {200, "OK"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {408, "Request Timeout"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {417, "Expectation Failed"},
        {421, "Misdirected Request"},
        {431, "Request Header Fields Too Large"},
        {501, "Not Implemented"},
        {503, "Service Unavailable"},
        {505, "HTTP Version Not Supported"},
    };

    for (unsigned i = 0; i < ARRAY_LEN(phrases); i++)
        if (phrases[i].code == code)
            return phrases[i].phrase;
    return ""; /* clients go by the number */
}

static void put(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

static void put_field(struct buf *out, const char *name, const char *value)
{
    put(out, name);
    put(out, ": ");
    put(out, value);
    put(out, "\r\n");
}

void http_respond(struct buf *out, const struct http_response *r)
{
    char text[80];

    snprintf(text, sizeof text, "HTTP/1.1 %u %s\r\n", r->code,
             phrase_of(r->code));
    put(out, text);
    if (r->date)
        put_field(out, "Date", r->date);
    put_field(out, "Content-Type",
              r->type ? r->type : "text/plain; charset=utf-8");
    snprintf(text, sizeof text, "%zu", r->body.size);
    put_field(out, "Content-Length", text);
    put_field(out, "Cache-Control", "no-store");
    put_field(out, "X-Content-Type-Options", "nosniff");
    if (r->last)
        put_field(out, "Connection", "close");
    if (r->fields)
        put(out, r->fields);
    put(out, "\r\n");
    if (!r->head_only)
        buf_append(out, r->body.data, r->body.size);
}
