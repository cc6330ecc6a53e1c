/* http.h - HTTP/1.1 for a server: requests read, responses written.
 *
 * Pure and stateless: a head is parsed from its beginning each time. Strict:
 * anything that two parsers could read differently is rejected. http_body.h
 * reads bodies. Source: RFC 9112; RFC 9110 for fields and codes. */
#ifndef RPC_TEXT_HTTP_H
#define RPC_TEXT_HTTP_H

#include "proto/base/bytes.h"

enum {
    HTTP_HEAD_MAX = 8192, /* bytes: request line, fields, the empty line */
    HTTP_FIELDS_MAX = 64,
    /* The limit if large heads are allowed. It fits a URL with the longest key,
     * percent-encoded, and a scan cursor. */
    HTTP_LARGE_HEAD_MAX = 384 << 10,
    HTTP_PATH_MAX = 255,  /* bytes, decoded */
};

/* Larger lengths are clamped to this value. */
#define HTTP_LENGTH_MAX (UINT64_C(1) << 48)

enum http_method {
    HTTP_GET,
    HTTP_HEAD,
    HTTP_POST,
    HTTP_PUT,
    HTTP_DELETE,
    HTTP_PATCH,
    HTTP_OTHER, /* unknown method; invalid for http_method_name() */
};

struct http_field {
    struct slice name, value; /* the value is trimmed */
};

/* Slices are borrowed from the bytes that were parsed. */
struct http_request {
    enum http_method method;
    /* The decoded path: it starts with '/', and has no control bytes and no "."
     * or ".." segments. Any other path leaves this empty, and sets path_code
     * and path_why. */
    char path[HTTP_PATH_MAX + 1];
    unsigned path_code;
    const char *path_why;
    struct slice raw_path;  /* not decoded, but all escapes are valid */
    struct slice query;     /* after the '?', not decoded */
    struct slice authority; /* the requested "host:port" */
    /* Without port and brackets; may be empty only in HTTP/1.0. */
    struct slice host;
    bool last;              /* close the connection after the response */
    struct http_field fields[HTTP_FIELDS_MAX];
    unsigned n_fields;
    bool old;               /* HTTP/1.0 */
    bool expects;           /* the client waits for 100 Continue */
    bool chunked;
    uint64_t length;        /* Content-Length */
    struct slice body;      /* set by the caller */

    /* Set with HTTP_REFUSED. */
    unsigned code;   /* HTTP status, 400 or above */
    const char *why; /* static one-line message */
};

enum http_result {
    HTTP_REQUEST,    /* complete; consumed `*size` bytes */
    HTTP_INCOMPLETE, /* retry with at least `*size` bytes */
    HTTP_REFUSED,    /* respond with `code` and `why`, then close */
};

/* Parses the request head at the start of `bytes`, rejecting invalid input as
 * early as possible. `large` raises the limit to HTTP_LARGE_HEAD_MAX. */
MUST_CHECK enum http_result http_parse(struct slice bytes, bool large,
                                       struct http_request *out, size_t *size);
/* Returns true if `bytes` should be parsed again after its first `scanned`
 * bytes were incomplete. This keeps the cost of a large head linear. */
bool http_worth_parsing(struct slice bytes, size_t scanned);

/* Return the part of `s` before the first `c`, and leave the part after it. */
struct slice http_cut(struct slice *s, char c);
/* Compares `text` with the lowercase `word`, ignoring case. */
bool http_is(struct slice text, const char *word);
/* Finds the first header field with the lowercase `name`. Returns false if
 * there is none. */
bool http_field(const struct http_request *r, const char *name,
                struct slice *value);
/* Finds a query parameter's undecoded value. Returns false if absent. */
bool http_parameter(const struct http_request *r, const char *name,
                    struct slice *value);
/* Finds a cookie's value. Returns false if absent. */
bool http_cookie(const struct http_request *r, const char *name,
                 struct slice *value);
/* The digit's value, or -1. */
int http_hex_digit(uint8_t c);
const char *http_method_name(enum http_method method);
/* Appends `text`, percent-decoded. With `in_query`, '+' becomes a space.
 * Returns false if a % is not followed by two hexadecimal digits. */
MUST_CHECK bool http_decode(struct slice text, bool in_query, struct buf *out);

struct http_response {
    unsigned code;
    const char *type;   /* Content-Type; NULL: plain text */
    const char *fields; /* extra header lines ending in "\r\n", or NULL */
    const char *date;   /* "Sun, 06 Nov 1994 08:49:37 GMT"; or NULL */
    struct slice body;
    bool cacheable;     /* "no-cache" (revalidate) instead of "no-store" */
    bool streamed;      /* the body follows, and its length is unknown */
    bool old;           /* HTTP/1.0 client: stream without chunks */
    bool head_only;     /* HEAD request: send the length, but no body */
    bool last;          /* the connection closes after this response */
};

/* Appends the response, with a header that forbids content type sniffing. */
void http_respond(struct buf *out, const struct http_response *r);
/* Append a chunk of a streamed response. An empty one ends it. */
void http_chunk(struct buf *out, struct slice bytes);

#endif
