/* format.h - response formatting shared by keys, scans and watches. */
#ifndef NODE_FRONT_HTTP_KV_FORMAT_H
#define NODE_FRONT_HTTP_KV_FORMAT_H

#include "client/coatcheck.h"
#include "node/front/http/exchange.h"
#include "node/front/http/json_text.h"

/* Keeps browsers from executing stored data. Every response with user data has
 * this header, and the server adds nosniff. */
#define KV_SANDBOX "Content-Security-Policy: sandbox; default-src 'none'\r\n"

static inline struct coat_bytes kv_bytes(struct slice s)
{
    return COAT_BYTES(s.data, s.size);
}

/* The parts of the inline functions below that have no constant text. */
void kv_format_digits(struct buf *out, uint64_t number);
void kv_format_after_name(struct buf *out, struct slice s);

/* Append `before`, then the value. */
static inline void kv_format_number(struct buf *out, const char *before,
                                    uint64_t number)
{
    json_text_raw(out, before);
    kv_format_digits(out, number);
}
void kv_format_string(struct buf *out, const char *before, const char *text);
/* Append "NAME":"text", or "NAME_base64":"..." for binary data. */
static inline void kv_format_bytes(struct buf *out, const char *name,
                                   struct coat_bytes b)
{
    buf_u8(out, '"');
    json_text_raw(out, name);
    kv_format_after_name(out, slice_of(b.data, b.size));
}
/* Append the opening brace, the key and its version. */
void kv_format_key(struct buf *out, struct coat_bytes key, uint64_t version);
/* Appends the JSON error object of a scan or watch, without its last brace. */
void kv_format_error(struct buf *out, enum coat_status st, const char *detail);

/* Respond with an error of the client library. `detail` may be empty. */
void kv_fail(struct exchange *x, enum coat_status st, const char *detail);
/* Likewise for a request to /v1/json. */
void kv_fail_document(struct exchange *x, enum coat_status st,
                      const char *detail);

#endif
