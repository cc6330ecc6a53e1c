/* tls_pem.h - certificates and keys, read from PEM files.
 *
 * Waits for the disk. Only regular files of at most 4 MiB are read. On failure
 * error[TLS_ERROR_SIZE] names the file and the cause. */
#ifndef RPC_TLS_TLS_PEM_H
#define RPC_TLS_TLS_PEM_H

#include <openssl/x509.h>

#include "rpc/tls/tls_context.h"

struct tls_pem {
    STACK_OF(X509) *certs; /* in the file's order; at least one */
    STACK_OF(X509_CRL) *crls;
};

/* False: there is nothing to release. */
MUST_CHECK bool tls_pem_read(const char *path, struct tls_pem *out,
                             char *error);
/* Of zeros too. */
void tls_pem_release(struct tls_pem *pem);

/* Gives the first key of the file, or NULL. Nobody is asked for a password.
 * `secret`: a file that everybody may read is refused. */
MUST_CHECK EVP_PKEY *tls_pem_key(const char *path, bool secret, char *error);

/* "PATH: ..." into error[TLS_ERROR_SIZE]; of a long path its end. Gives
 * false. */
bool tls_pem_fail(char *error, const char *path, const char *format, ...)
    PRINTF(3, 4);

/* The blocks that a file begins, whether or not they can be read. `others`: of
 * another kind, or binary data. */
struct tls_blocks {
    int certs, crls, keys, others;
};
MUST_CHECK bool tls_pem_count(const char *path, struct tls_blocks *out,
                              char *error);

#endif
