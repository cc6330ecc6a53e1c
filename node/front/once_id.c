/* once_id.c - see once_id.h. */
#include "node/front/once_id.h"

#include "proto/slot.h"
#include "rpc/tls/secret.h"

struct once once_of_id(const struct login_context *login, struct slice id)
{
    const struct slice user = slice_str(login->user);
    uint8_t digest[ACCESS_DIGEST_BYTES];
    struct once once = {0};
    struct buf name = {0};

    buf_u64(&name, user.size ? login->created : 0);
    buf_append(&name, user.data, user.size + 1);
    buf_append(&name, id.data, id.size);
    secret_digest(buf_slice(&name), digest);
    buf_release(&name);
    once_place(&once, slot_of(id));
    memcpy(once.name + ONCE_NAME_BYTES - ONCE_DIGEST_BYTES, digest,
           ONCE_DIGEST_BYTES);
    return once;
}
