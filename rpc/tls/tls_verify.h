/* tls_verify.h - verifies a certificate and determines whose it is.
 *
 * A certificate states its role by a URI among its alternative names:
 * "coatcheck:node" or "coatcheck:user/NAME". If nodes have their own
 * authorities, every certificate that these sign is a node's unless it claims
 * to be a user's, and no other authority can certify a node. A node's names are
 * its DNS names and IP addresses; the subject is ignored. Any thread. */
#ifndef RPC_TLS_TLS_VERIFY_H
#define RPC_TLS_TLS_VERIFY_H

#include <openssl/x509v3.h>

#include "rpc/net/stream.h"
#include "rpc/tls/tls_context.h"

#define TLS_URI_NODE "coatcheck:node"
#define TLS_URI_USER "coatcheck:user/"

enum {
    TLS_NAMES_MAX = 256,    /* alternative names of one certificate */
    TLS_USER_NAME_MAX = 64,
    TLS_WHY_SIZE = 160,
    TLS_DATE_SIZE = 24,
};

struct tls_trust {
    X509_STORE *all;
    X509_STORE *nodes; /* NULL: they have no authorities of their own */
};

/* What is asked of a certificate. */
struct tls_demand {
    bool server;  /* it is shown by who was dialled */
    bool node;    /* it has to be a node's */
    bool anytime; /* it was good when it was shown: dates do not count */
    char name[STREAM_NAME_MAX + 1]; /* it has to be for; "": any */
    bool first_trusted; /* look no further than the first trusted authority */
};

struct tls_verdict {
    int code; /* X509_V_OK, or what decides the alert for the peer */
    char why[TLS_WHY_SIZE];     /* unless OK; goes on after "the certificate" */
    struct stream_identity who; /* with OK, as is this: */
    int64_t authority_ends;     /* the first of those above it; since 1970 */
};

/* `chain` (may be NULL) are certificates that may lead to an authority. True if
 * it is good. */
MUST_CHECK bool tls_verify(const struct tls_trust *trust, X509 *cert,
                           STACK_OF(X509) *chain,
                           const struct tls_demand *demand,
                           struct tls_verdict *out);

/* Who it says to be, true or not. NULL, or why that cannot be told: static text
 * that goes on after "the certificate". */
const char *tls_verify_claim(const X509 *cert, struct stream_identity *who);

/* Is it for this host name or IP address? */
bool tls_verify_is_for(X509 *cert, const char *name);

/* Is this host an IP address, and no name? */
bool tls_verify_is_address(const char *host);

/* A DNS name or an IP address into text[STREAM_NAME_MAX + 1]. False: it is
 * another kind of name, or not printable. */
MUST_CHECK bool tls_verify_host(const GENERAL_NAME *name, char *text);

/* 1 to 64 of A-Z a-z 0-9 . _ - @ */
bool tls_verify_user_fits(struct slice name);

/* Seconds since 1970; and "2031-05-17 09:30 UTC" into text[TLS_DATE_SIZE]. */
int64_t tls_verify_seconds(const ASN1_TIME *time);
void tls_verify_date(int64_t seconds, char *text);

#endif
