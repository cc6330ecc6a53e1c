/* http.c - see http.h. */
#include "rpc/text/http.h"

enum { EMPTY_LINES_MAX = 4 }; /* tolerated before a request */

static bool refuse(struct http_request *r, unsigned code, const char *why)
{
    r->code = code;
    r->why = why;
    return false;
}

/* ---- string helpers ---- */

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static uint8_t to_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
}

/* Returns true if `c` is a letter, a digit or in `others`. */
static bool is_among(uint8_t c, const char *others)
{
    return is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z') ||
           (c && strchr(others, c));
}

/* Returns the length of the leading run of letters, digits and `others`. */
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

struct slice http_cut(struct slice *s, char c)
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
        if (!word[i] || to_lower(text.data[i]) != (uint8_t)word[i])
            return false;
    return !word[text.size];
}

/* Consumes `word` and returns true if `s` starts with it. */
static bool skip(struct slice *s, const char *word)
{
    size_t n = strlen(word);

    if (s->size < n || !http_is(slice_of(s->data, n), word))
        return false;
    *s = from(*s, n);
    return true;
}

/* ---- the request line ---- */

int http_hex_digit(uint8_t c)
{
    c = to_lower(c);
    return is_digit(c) ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool has_dots(struct slice path)
{
    while (path.size) {
        struct slice part = http_cut(&path, '/');
        if (http_is(part, ".") || http_is(part, ".."))
            return true;
    }
    return false;
}

/* Decode the byte at `*at` and advance. -1: a malformed escape. */
static int decode_byte(struct slice text, size_t *at)
{
    int c = text.data[(*at)++], high, low;

    if (c != '%')
        return c;
    if (text.size - *at < 2)
        return -1;
    high = http_hex_digit(text.data[(*at)++]);
    low = http_hex_digit(text.data[(*at)++]);
    return high < 0 || low < 0 ? -1 : high * 16 + low;
}

bool http_decode(struct slice text, bool in_query, struct buf *out)
{
    for (size_t at = 0; at < text.size;) {
        bool space = in_query && text.data[at] == '+';
        int c = decode_byte(text, &at);
        if (c < 0)
            return false;
        buf_u8(out, space ? ' ' : (uint8_t)c);
    }
    return true;
}

static bool read_path(struct http_request *r, struct slice path)
{
    bool control = false;
    size_t n = 0;

    r->raw_path = path;
    for (size_t at = 0; at < path.size; n++) {
        int c = decode_byte(path, &at);
        if (c < 0)
            return refuse(r, 400, "a % in the path is not followed by two "
                                  "hexadecimal digits");
        control |= c < ' ' || c == 0x7f;
        if (n < HTTP_PATH_MAX)
            r->path[n] = (char)c;
    }
    if (n > HTTP_PATH_MAX)
        r->path_why = "the path is longer than 255 bytes";
    else if (control)
        r->path_why = "the path has a control character";
    else if (has_dots(slice_of(r->path, n)))
        r->path_why = "the path has a . or .. segment";
    else
        return true;
    r->path_code = n > HTTP_PATH_MAX ? 414 : 400;
    r->path[0] = 0;
    return true;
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

/* Bytes above 127 stand for themselves: curl sends a query as it was typed. */
static bool check_bytes(struct http_request *r, struct slice target)
{
    for (size_t i = 0; i < target.size; i++)
        if (target.data[i] <= ' ' || target.data[i] == 0x7f)
            return refuse(r, 400,
                          "the target has a byte that must be percent-encoded");
    return true;
}

static bool read_target(struct http_request *r, struct slice target)
{
    struct slice path;

    path = http_cut(&target, '?');
    r->query = target;
    if (skip(&path, "http://") || skip(&path, "https://")) { /* absolute form */
        struct slice behind = path, authority = http_cut(&behind, '/');
        if (!read_authority(r, authority))
            return false;
        path = behind.size ? from(path, authority.size) : slice_str("/");
    }
    if (!path.size || path.data[0] != '/')
        return refuse(r, 400, "the target does not begin with /");
    return read_path(r, path);
}

static const char *const methods[] = {
    [HTTP_GET] = "GET", [HTTP_HEAD] = "HEAD", [HTTP_POST] = "POST",
    [HTTP_PUT] = "PUT", [HTTP_DELETE] = "DELETE", [HTTP_PATCH] = "PATCH"};

const char *http_method_name(enum http_method method)
{
    return methods[method];
}

static bool read_request_line(struct http_request *r, struct slice line)
{
    struct slice method = http_cut(&line, ' '), target = http_cut(&line, ' ');
    unsigned i = 0;

    if (line.size != 8 || memcmp(line.data, "HTTP/", 5) != 0)
        return refuse(r, 400, "the first line is not METHOD TARGET HTTP/1.1");
    r->old = slice_equal(line, slice_str("HTTP/1.0"));
    if (!r->old && !slice_equal(line, slice_str("HTTP/1.1")))
        return refuse(r, 505, "only HTTP/1.1 and HTTP/1.0 are supported");
    while (i < ARRAY_LEN(methods) &&
           !slice_equal(method, slice_str(methods[i])))
        i++;
    r->method = (enum http_method)i;
    /* Read the path first, because it selects the format of an error. */
    return read_target(r, target) && check_bytes(r, target);
}

/* Rejects other protocols by their first bytes, as they may send no newline. */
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

static bool read_host(struct http_request *r)
{
    struct slice value;

    if (count_fields(r, "host") > 1)
        return refuse(r, 400, "Host is given twice");
    if (!http_field(r, "host", &value))
        return r->old || refuse(r, 400, "Host is missing");
    /* A host in the request line takes precedence over the Host header. */
    return r->host.size || read_authority(r, value);
}

static bool read_encoding(struct http_request *r, struct slice value)
{
    if (r->old || count_fields(r, "content-length"))
        return refuse(r, 400, "Transfer-Encoding cannot be used with "
                              "Content-Length or HTTP/1.0");
    r->chunked = count_fields(r, "transfer-encoding") == 1 &&
                 http_is(value, "chunked");
    return r->chunked ||
           refuse(r, 501, "the only supported Transfer-Encoding is chunked");
}

static bool read_length(struct http_request *r)
{
    struct slice value;
    size_t i = 0;

    if (http_field(r, "transfer-encoding", &value))
        return read_encoding(r, value);
    if (!http_field(r, "content-length", &value))
        return true;
    if (count_fields(r, "content-length") > 1)
        return refuse(r, 400, "Content-Length is given twice");
    for (; i < value.size && is_digit(value.data[i]); i++)
        r->length = MIN_OF(r->length * 10 + (unsigned)(value.data[i] - '0'),
                           HTTP_LENGTH_MAX);
    return (i && i == value.size) ||
           refuse(r, 400, "Content-Length is not a number");
}

static bool read_expect(struct http_request *r)
{
    struct slice value;

    if (r->old || !http_field(r, "expect", &value))
        return true;
    r->expects = http_is(value, "100-continue");
    return r->expects ||
           refuse(r, 417, "the only supported Expect is 100-continue");
}

bool http_cookie(const struct http_request *r, const char *name,
                 struct slice *value)
{
    for (unsigned i = 0; i < r->n_fields; i++) {
        struct slice list = r->fields[i].value;
        while (list.size && http_is(r->fields[i].name, "cookie")) {
            *value = trimmed(http_cut(&list, ';'));
            if (slice_equal(http_cut(value, '='), slice_str(name)))
                return true;
        }
    }
    return false;
}

static bool has_option(const struct http_request *r, const char *option)
{
    for (unsigned i = 0; i < r->n_fields; i++) {
        struct slice list = r->fields[i].value;
        while (list.size && http_is(r->fields[i].name, "connection"))
            if (http_is(trimmed(http_cut(&list, ',')), option))
                return true;
    }
    return false;
}

/* ---- a request ---- */

/* Consumes a line and strips CR LF. Returns false if incomplete or invalid. */
static bool next_line(struct http_request *r, struct slice *left,
                      struct slice *line)
{
    if (!left->size || !memchr(left->data, '\n', left->size))
        return false;
    *line = http_cut(left, '\n');
    if (!line->size || line->data[line->size - 1] != '\r')
        return refuse(r, 400, "a line ends with LF instead of CR LF");
    line->size--;
    return true;
}

/* Consumes the request head. Returns false if incomplete or invalid. */
static bool read_head(struct http_request *r, struct slice *left)
{
    struct slice line;

    /* Skip empty lines before the request: some clients send one after the
     * previous body. */
    for (unsigned i = 0; i < EMPTY_LINES_MAX && skip(left, "\r\n"); i++)
        ;
    if (!may_be_http(r, *left) || !next_line(r, left, &line) ||
        !read_request_line(r, line))
        return false;
    for (;;) {
        if (!next_line(r, left, &line))
            return false;
        if (!line.size)
            break;
        if (!read_field(r, line))
            return false;
    }
    r->last = has_option(r, "close") ||
              (r->old && !has_option(r, "keep-alive"));
    return read_host(r) && read_length(r) && read_expect(r);
}

enum http_result http_parse(struct slice bytes, bool large,
                            struct http_request *out, size_t *size)
{
    size_t max = large ? HTTP_LARGE_HEAD_MAX : HTTP_HEAD_MAX;
    size_t seen = MIN_OF(bytes.size, max);
    struct slice left = slice_of(bytes.data, seen);

    *out = (struct http_request){0};
    if (read_head(out, &left)) {
        *size = seen - left.size;
        return HTTP_REQUEST;
    }
    if (!out->code && seen == max)
        refuse(out, out->raw_path.size ? 431 : 414,
               large ? "the request's head is larger than 384 KiB"
                     : "the request's head is larger than 8 KiB");
    *size = bytes.size + 1;
    return out->code ? HTTP_REFUSED : HTTP_INCOMPLETE;
}

/* Reparses a large head only if a new line has arrived, or at the size limit.
 * The number of lines is limited, so that bounds the total cost. */
bool http_worth_parsing(struct slice bytes, size_t scanned)
{
    return scanned < HTTP_HEAD_MAX || bytes.size >= HTTP_LARGE_HEAD_MAX ||
           (bytes.size > scanned &&
            memchr(bytes.data + scanned, '\n', bytes.size - scanned));
}

bool http_parameter(const struct http_request *r, const char *name,
                    struct slice *value)
{
    struct slice query = r->query;

    while (query.size) {
        struct slice pair = http_cut(&query, '&');
        if (slice_equal(http_cut(&pair, '='), slice_str(name))) {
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
        {204, "No Content"},
        {302, "Found"},
        {304, "Not Modified"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {410, "Gone"},
        {412, "Precondition Failed"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {415, "Unsupported Media Type"},
        {417, "Expectation Failed"},
        {421, "Misdirected Request"},
        {422, "Unprocessable Content"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {500, "Internal Server Error"},
        {501, "Not Implemented"},
        {503, "Service Unavailable"},
        {504, "Gateway Timeout"},
        {505, "HTTP Version Not Supported"},
        {507, "Insufficient Storage"},
    };

    for (unsigned i = 0; i < ARRAY_LEN(phrases); i++)
        if (phrases[i].code == code)
            return phrases[i].phrase;
    return ""; /* clients only use the numeric code */
}

/* Appends `text`. Inlined, so that the lengths of literals are constants. */
static inline void put(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

static inline void put_field(struct buf *out, const char *name,
                             const char *value)
{
    put(out, name);
    put(out, ": ");
    put(out, value);
    put(out, "\r\n");
}

static void put_number(struct buf *out, size_t n, unsigned base)
{
    char text[24];
    size_t at = sizeof text;

    do
        text[--at] = "0123456789abcdef"[n % base];
    while (n /= base);
    buf_append(out, text + at, sizeof text - at);
}

static void put_content_fields(struct buf *out, const struct http_response *r)
{
    put_field(out, "Content-Type",
              r->type ? r->type : "text/plain; charset=utf-8");
    if (!r->streamed) {
        put(out, "Content-Length: ");
        put_number(out, r->body.size, 10);
        put(out, "\r\n");
    } else if (!r->old) {
        put_field(out, "Transfer-Encoding", "chunked");
    }
}

void http_respond(struct buf *out, const struct http_response *r)
{
    bool has_content = r->code != 204 && r->code != 304;

    put(out, "HTTP/1.1 ");
    put_number(out, r->code, 10);
    buf_u8(out, ' ');
    put(out, phrase_of(r->code));
    put(out, "\r\n");
    if (r->date)
        put_field(out, "Date", r->date);
    if (has_content)
        put_content_fields(out, r);
    put_field(out, "Cache-Control", r->cacheable ? "no-cache" : "no-store");
    put_field(out, "X-Content-Type-Options", "nosniff");
    if (r->last || r->old)
        put_field(out, "Connection", r->last ? "close" : "keep-alive");
    if (r->fields)
        put(out, r->fields);
    put(out, "\r\n");
    if (has_content && !r->head_only && !r->streamed)
        buf_append(out, r->body.data, r->body.size);
}

void http_chunk(struct buf *out, struct slice bytes)
{
    put_number(out, bytes.size, 16);
    put(out, "\r\n");
    buf_append(out, bytes.data, bytes.size);
    put(out, "\r\n");
}
