/* login.c - see login.h. */
#include "proto/auth/login.h"

#include "proto/codec/codec_parts.h"

void auth_request_encode(const struct auth_request *m, struct buf *out)
{
    uint8_t *at = buf_reserve(out, m->user.size + m->secret.size +
                                       (size_t)2 * WIRE_FIELD_MAX);

    at = wire_put_text(at, 1, m->user);
    at = wire_put_text(at, 2, m->secret);
    encode_end(out, at);
}

enum status auth_request_decode(struct slice bytes, struct auth_request *m)
{
    struct reader r = reader_of(bytes);
    struct wire_field f;

    *m = (struct auth_request){slice_of("", 0), slice_of("", 0)};
    while (wire_next(&r, &f)) {
        if (f.number == 1)
            wire_take_bytes(&r, &f, &m->user);
        else if (f.number == 2)
            wire_take_bytes(&r, &f, &m->secret);
    }
    return r.failed ? STATUS_BAD_MESSAGE : STATUS_OK;
}

void auth_reply_encode(const struct auth_reply *m, struct buf *out)
{
    uint8_t *at = buf_reserve(out, m->user.size + m->detail.size +
                                       (size_t)4 * WIRE_FIELD_MAX);

    at = wire_put_number(at, 1, m->status);
    at = wire_put_text(at, 2, m->detail);
    at = wire_put_text(at, 3, m->user);
    if (m->epoch)
        at = wire_put_number(at, 4, m->epoch);
    encode_end(out, at);
}

enum status auth_reply_decode(struct slice bytes, struct auth_reply *m)
{
    const struct reply_parts p = {.detail_at = 2, .detail = &m->detail,
                                  .bytes_at = 3, .bytes = &m->user,
                                  .version_at = 4, .version = &m->epoch};

    *m = (struct auth_reply){.detail = slice_of("", 0),
                             .user = slice_of("", 0)};
    return reply_take(bytes, &m->status, &p);
}

/* ---- before any message ---- */

enum entry login_entry(const struct arrival *a, bool guarded)
{
    if (a->owner || a->certified == CERTIFIED_NODE)
        return ENTRY_ALL;
    if (guarded)
        return a->certified ? ENTRY_CERTIFIED : ENTRY_STRANGER;
    /* Without users. A node that takes plain connections from elsewhere was
     * told to, or has always done so; one with TLS is not open by accident. */
    return a->loopback || a->insecure || !a->encrypted ||
                   a->certified == CERTIFIED_ADMIN
               ? ENTRY_ALL
               : ENTRY_STRANGER;
}

bool login_takes_secret(const struct arrival *a)
{
    return a->encrypted || a->loopback || a->insecure;
}
