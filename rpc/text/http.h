/* http.h - HTTP/1.1 for a server: requests read, responses written.
 *
 * Pure and stateless: a head is parsed from its beginning each time. Strict:
 * anything that two parsers could read differently is rejected. http_body.h
 * reads bodies. Source: RFC 9112; RFC 9110 for fields and codes. */
#ifndef RPC_TEXT_HTTP_H
#define RPC_TEXT_HTTP_H

#include <stdbool.h>

#include "proto/base/bytes.h"

enum {
    HTTP_HEAD_MAX = 8192, /* bytes: request line, fields, the empty line */
    HTTP_FIELDS_MAX = 64,
    /* Room for the longest key, percent-encoded, and a cursor. */
    HTTP_LARGE_HEAD_MAX = 384 << 10,
    HTTP_PATH_MAX = 255,  /* bytes, decoded */
};

/* Larger lengths are reported as this one. */
#define HTTP_LENGTH_MAX (UINT64_C(1) << 48)

enum http_method {
    HTTP_GET,
    HTTP_HEAD,
    HTTP_POST,
    HTTP_PUT,
    HTTP_DELETE,
    HTTP_OTHER, /* has no name */
};

struct http_field {
    struct slice name, value; /* the value without blanks around it */
};

/* Slices are borrowed from the bytes that were parsed. */
struct http_request {
    enum http_method method;
    /* Decoded: begins with '/', has no control byte and no part "." or "..".
     * Any other path leaves it empty, and sets path_code and path_why. */
    char path[HTTP_PATH_MAX + 1];
    unsigned path_code;
    const char *path_why;
    struct slice raw_path;  /* not decoded; every % has its two digits */
    struct slice query;     /* behind the '?', not decoded */
    struct slice authority; /* "host:port" as it was asked for */
    struct slice host;      /* ... without port and brackets; empty only of an
                               HTTP/1.0 request that names none */
    bool last;              /* the connection ends behind the response */
    struct http_field fields[HTTP_FIELDS_MAX];
    unsigned n_fields;
    bool old;               /* HTTP/1.0 */
    bool expects;           /* the client waits for 100 Continue */
    bool chunked;
    uint64_t length;        /* Content-Length */
    struct slice body;      /* set by the caller */

    /* Of HTTP_REFUSED: */
    unsigned code;   /* 400... */
    const char *why; /* one line for a person; static */
};

enum http_result {
    HTTP_REQUEST,    /* it took `*size` bytes */
    HTTP_INCOMPLETE, /* ask again with at least `*size` bytes */
    HTTP_REFUSED,    /* answer `code` and `why`, then end the connection */
};

/* Read the head at the front of `bytes`. It is refused as soon as that is
 * known, whatever follows. `large`: its limit is HTTP_LARGE_HEAD_MAX. */
MUST_CHECK enum http_result http_parse(struct slice bytes, bool large,
                                       struct http_request *out, size_t *size);
/* The first `scanned` bytes were incomplete: should `bytes` be parsed? Asking
 * this first keeps the cost of a large head linear. */
bool http_worth_parsing(struct slice bytes, size_t scanned);

/* Return the part of `s` before the first `c`, and leave the part after it. */
struct slice http_cut(struct slice *s, char c);
/* Is `text` this word, which is in small letters, in whichever case? */
bool http_is(struct slice text, const char *word);
/* The value of the first field with this name, which is in small letters.
 * False: there is none. */
bool http_field(const struct http_request *r, const char *name,
                struct slice *value);
/* The value of "name=value" in the query, not decoded. False: there is none. */
bool http_parameter(const struct http_request *r, const char *name,
                    struct slice *value);
/* The value of the cookie with this name. False: there is none. */
bool http_cookie(const struct http_request *r, const char *name,
                 struct slice *value);
/* The digit's value, or -1. */
int http_hex_digit(uint8_t c);
const char *http_method_name(enum http_method method);
/* Append `text`, percent-decoded. `in_query`: a '+' is a space. False: a % is
 * not followed by two hexadecimal digits. */
MUST_CHECK bool http_decode(struct slice text, bool in_query, struct buf *out);

struct http_response {
    unsigned code;
    const char *type;   /* Content-Type; NULL: plain text */
    const char *fields; /* more of them, each with its "\r\n"; or NULL */
    const char *date;   /* "Sun, 06 Nov 1994 08:49:37 GMT"; or NULL */
    struct slice body;
    bool cacheable;     /* "no-cache" (revalidate) instead of "no-store" */
    bool streamed;      /* the body follows, and its length is unknown */
    bool old;           /* to HTTP/1.0, where a stream has no chunks */
    bool head_only;     /* to HEAD: the body's length is told, it is not sent */
    bool last;          /* the connection ends behind it */
};

/* Append it. Browsers are told not to guess its type. */
void http_respond(struct buf *out, const struct http_response *r);
/* Append a chunk of a streamed response. An empty one ends it. */
void http_chunk(struct buf *out, struct slice bytes);

#endif
