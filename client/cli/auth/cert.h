/* cert.h - certificates of a private authority: made, and written to files.
 *
 * Keys are EC P-256, signatures SHA-256. What a certificate is for it says as
 * rpc/tls/tls_verify.h reads it. Errors are lines in error[TLS_ERROR_SIZE]. */
#ifndef CLIENT_CLI_AUTH_CERT_H
#define CLIENT_CLI_AUTH_CERT_H

#include "rpc/tls/tls_verify.h"

enum {
    CERT_DAYS_USUAL = 365,
    CERT_DAYS_OF_AUTHORITY = 3650,
    CERT_DAYS_MAX = 36500,
    CERT_HOSTS_MAX = TLS_NAMES_MAX - 1,
};

/* A certificate and its key; either may be NULL. */
struct cert_pair {
    X509 *cert;
    EVP_PKEY *key;
};
void cert_pair_release(struct cert_pair *p);

/* All are valid from five minutes ago, as clocks differ, for `days`. On failure
 * there is nothing to release. */

/* An authority whose name no other one has. */
MUST_CHECK bool cert_authority(unsigned days, struct cert_pair *out,
                               char *error);

/* `hosts` are host names and IP addresses, the node's name first; at most
 * CERT_HOSTS_MAX. */
MUST_CHECK bool cert_node(const struct cert_pair *by, const char *const *hosts,
                          unsigned n, unsigned days, struct cert_pair *out,
                          char *error);
MUST_CHECK bool cert_user(const struct cert_pair *by, const char *name,
                          unsigned days, struct cert_pair *out, char *error);

/* Another certificate with the key and the names of `old`, whoever has signed
 * that. It is a node's, a user's, or `by`'s own. `days` 0: as usual. Gives it,
 * or NULL. */
MUST_CHECK X509 *cert_renew(const struct cert_pair *by, X509 *old,
                            unsigned days, char *error);

/* ---- cert_file.c ---- */

/* Read both, and check that they are an authority's. */
MUST_CHECK bool cert_read_authority(const char *cert_path, const char *key_path,
                                    struct cert_pair *out, char *error);

/* Write the one or the other as PEM, whole or not at all, durably. A key is for
 * its owner alone. A file that is there stays, unless `replace`; then the new
 * one gets its owner and mode, if that can be, and a link leads to it. */
MUST_CHECK bool cert_write(const char *path, X509 *cert, bool replace,
                           char *error);
MUST_CHECK bool cert_write_key(const char *path, EVP_PKEY *key, bool replace,
                               char *error);

#endif
