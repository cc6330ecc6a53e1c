/* cert_reload.c - see cert_reload.h. */
#include "client/engine/login/cert_reload.h"

#include <stdlib.h>

#include "proto/base/bytes.h"

static char *copy_of(const char *path)
{
    return path ? memcpy(xmalloc(strlen(path) + 1), path, strlen(path) + 1)
                : NULL;
}

void tls_renewal_init(struct tls_renewal *r, const struct tls_files *files,
                      instant now)
{
    *r = (struct tls_renewal){
        .cert = copy_of(files->cert), .key = copy_of(files->key),
        .ca = copy_of(files->ca), .stamp = tls_files_stamp(files, 0),
        .look_at = instant_add(now, MS(TLS_RENEWAL_CHECK_MS))};
}

void tls_renewal_release(struct tls_renewal *r)
{
    free(r->cert);
    free(r->key);
    free(r->ca);
}

void tls_renewal_check(struct tls_renewal *r, struct tls_hub *hub, instant now)
{
    const struct tls_files files = {r->cert, r->key, r->ca, NULL};
    char error[TLS_ERROR_SIZE];
    struct tls_context *context;
    uint32_t stamp;

    if (!hub || !instant_reached(now, r->look_at))
        return;
    r->look_at = instant_add(now, MS(TLS_RENEWAL_CHECK_MS));
    stamp = tls_files_stamp(&files, 0);
    context = stamp == r->stamp ? NULL : tls_context_client(&files, error);
    if (!context)
        return;
    r->stamp = stamp;
    tls_hub_use(hub, context);
    tls_context_unref(context);
}
