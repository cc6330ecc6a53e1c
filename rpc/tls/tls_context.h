/* tls_context.h - a TLS endpoint's certificate, key and trusted CAs.
 *
 * A context is loaded from PEM files and validated. It is immutable and
 * reference-counted, so any thread may use it. It allows TLS 1.2 and 1.3 with
 * ECDHE and AEAD, and no renegotiation, compression or resumption (a resumed
 * session would outlive a revoked certificate). No process-wide state is
 * set. */
#ifndef RPC_TLS_TLS_CONTEXT_H
#define RPC_TLS_TLS_CONTEXT_H

#include <stdint.h>

#include "proto/base/macros.h"

struct tls_context;

/* Buffer size for this module's error messages. */
enum { TLS_ERROR_SIZE = 256 };

/* Paths; NULL: not given. */
struct tls_files {
    const char *cert;    /* our certificate, followed by its chain */
    const char *key;
    const char *ca;      /* any number of authorities, and their CRLs */
    /* CAs and CRLs for nodes only; if set, no other CA can certify a node */
    const char *peer_ca;
};

/* Returns a number that changes whenever one of the files does, following
 * symlinks. `so_far` is an earlier result to combine with, or 0. */
uint32_t tls_files_stamp(const struct tls_files *files, uint32_t so_far);

/* Loads a client's context with blocking I/O. Without `ca`, the system's CAs
 * are trusted. Give both `cert` and `key`, or neither; `peer_ca` is ignored. On
 * failure, returns NULL and writes the file and cause to
 * error[TLS_ERROR_SIZE]. */
MUST_CHECK struct tls_context *tls_context_client(const struct tls_files *files,
                                                  char *error);

/* Loads a node's context, which requires cert, key and ca. The certificate must
 * be valid for a node under these CAs, and the key must not be
 * world-readable. */
MUST_CHECK struct tls_context *tls_context_node(const struct tls_files *files,
                                                char *error);

/* Loads a context for a port that requests no client certificates and whose
 * clients have their own CAs. Uses only cert and key. */
MUST_CHECK struct tls_context *tls_context_server(const struct tls_files *files,
                                                  char *error);

/* Adds a reference and returns `c`. */
struct tls_context *tls_context_ref(struct tls_context *c);
/* Drops a reference. Accepts NULL. */
void tls_context_unref(struct tls_context *c);

/* Returns true if our certificate covers this host name or IP address. */
bool tls_context_is_for(const struct tls_context *c, const char *name);

/* For a node or server, describes a part of its files that is ignored or makes
 * every handshake fail. Returns "" if there is none. */
const char *tls_context_flaw(const struct tls_context *c);

/* Certificate expiry times in Unix seconds. A server context has only `own`. */
struct tls_expiry {
    int64_t own;
    int64_t authority; /* earliest expiry among the CAs in our chain */
};
struct tls_expiry tls_context_expiry(const struct tls_context *c);

#endif
