/* cert_reload.h - reloads a client's TLS files when they change. */
#ifndef CLIENT_ENGINE_LOGIN_CERT_RELOAD_H
#define CLIENT_ENGINE_LOGIN_CERT_RELOAD_H

#include "proto/base/time.h"
#include "rpc/tls/tls.h"
#include "rpc/tls/tls_context.h"

enum { TLS_RENEWAL_CHECK_MS = 1000 };

struct tls_renewal {
    char *cert, *key, *ca; /* file paths; NULL if not set */
    uint32_t stamp;        /* tls_files_stamp() of the loaded files */
    instant look_at;
};

/* Call before the files are first read. Copies the paths. */
void tls_renewal_init(struct tls_renewal *r, const struct tls_files *files,
                      instant now);
void tls_renewal_release(struct tls_renewal *r);
/* Loads the files into `hub` if they have changed; if they are inconsistent,
 * `hub` keeps its old ones. Checks at most once per TLS_RENEWAL_CHECK_MS. */
void tls_renewal_check(struct tls_renewal *r, struct tls_hub *hub, instant now);

#endif
