/* idempotency.h - reads the Idempotency-Key header. */
#ifndef NODE_FRONT_HTTP_IDEMPOTENCY_H
#define NODE_FRONT_HTTP_IDEMPOTENCY_H

#include "node/front/http/exchange.h"
#include "node/front/once_id.h"

/* Points `*key` at the header's value, or makes it empty if the header is
 * absent. Returns an error message if the header is malformed, or else NULL. */
const char *idempotency_key_parse(const struct http_request *r,
                                  struct slice *key);

/* Makes `*once` the request's ID with an empty fingerprint, or zero if it has
 * none. Returns false after an error response, also below LEVEL_OF_GUARDS. */
bool idempotency_parse(struct exchange *x, const struct http_request *r,
                       struct once *once);

#endif
