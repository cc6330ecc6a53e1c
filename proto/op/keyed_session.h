/* keyed_session.h - the client IDs of requests with an idempotency key.
 *
 *   6 bytes KEYED_PREFIX | u8 hash of the user | 9 bytes that name the request
 *
 * The prefix marks such a session in logs, stores and slot moves. Only the HTTP
 * frontend uses it. These sessions are never
 * acknowledged, so groups limit them separately. */
#ifndef PROTO_OP_KEYED_SESSION_H
#define PROTO_OP_KEYED_SESSION_H

#include "proto/op/operation.h"

#define KEYED_PREFIX "\xc7Idem\x91"

enum {
    KEYED_USER_AT = sizeof KEYED_PREFIX - 1,
    KEYED_NAME_AT = KEYED_USER_AT + 1,
    KEYED_NAME_BYTES = 16 - KEYED_NAME_AT,
};

static inline bool session_is_keyed(const uint8_t *client)
{
    return !memcmp(client, KEYED_PREFIX, KEYED_USER_AT);
}

/* Returns true if the reply refuses only this attempt of the write, so that an
 * earlier attempt may still have been executed. */
static inline bool keyed_is_inconclusive(const struct operation_reply *r)
{
    return status_retry(r->status) == RETRY_SAFE ||
           (r->status == STATUS_QUOTA && !r->clock);
}

#endif
