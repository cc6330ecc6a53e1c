/* tls_context.h - what one end of TLS has: its certificate and key, and the
 * authorities whose certificates it accepts.
 *
 * Made of PEM files, which are checked when they are read. Constant from then
 * on, and counted: any thread may use one. TLS 1.2 and 1.3, ECDHE with AEAD; no
 * renegotiation, compression or resumption (a resumed session would outlive a
 * revoked certificate). Nothing is set that holds for the whole process. */
#ifndef RPC_TLS_TLS_CONTEXT_H
#define RPC_TLS_TLS_CONTEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/macros.h"

struct tls_context;

/* Room for any error text of this file. */
enum { TLS_ERROR_SIZE = 256 };

/* Paths; NULL: not given. */
struct tls_files {
    const char *cert;    /* our certificate, then those that lead to its CA */
    const char *key;
    const char *ca;      /* any number of authorities, and their CRLs */
    const char *peer_ca; /* the same, of those that sign nodes and nobody else.
                            With it no other authority can make a node */
};

/* A number that changes whenever one of the files does; links are followed.
 * `so_far`: that of other files, or 0. */
uint32_t tls_files_stamp(const struct tls_files *files, uint32_t so_far);

/* For who only dials. Without `ca` the system's authorities count; `cert` and
 * `key` are both given or neither; `peer_ca` is not looked at. Waits for the
 * disk. Gives it, or NULL and a line in error[TLS_ERROR_SIZE] that names the
 * file and the cause. */
MUST_CHECK struct tls_context *tls_context_client(const struct tls_files *files,
                                                  char *error);

/* The same for a node. It needs cert, key and ca. Other nodes with these
 * authorities would take its certificate for a node's; its key cannot be read
 * by everybody. */
MUST_CHECK struct tls_context *tls_context_node(const struct tls_files *files,
                                                char *error);

/* The same for a port that asks for no certificate and whose clients judge ours
 * by authorities of their own: it needs cert and key, and looks at no more. */
MUST_CHECK struct tls_context *tls_context_server(const struct tls_files *files,
                                                  char *error);

/* One more user; gives it. */
struct tls_context *tls_context_ref(struct tls_context *c);
/* One less. NULL is legal. */
void tls_context_unref(struct tls_context *c);

/* Is a node's own certificate for this host name or IP address? */
bool tls_context_is_for(const struct tls_context *c, const char *name);

/* Of a node or a server: a part of its files that is ignored, or with which no
 * handshake can succeed; "": none. */
const char *tls_context_flaw(const struct tls_context *c);

/* When a node's certificates end, in seconds since 1970; of a server only
 * `own` is known. */
struct tls_expiry {
    int64_t own;
    int64_t authority; /* the first of those that its own depends on */
};
struct tls_expiry tls_context_expiry(const struct tls_context *c);

#endif
