/* certificates.h - the node's certificates, for its frontends and peer links.
 *
 * They are read at startup, on SIGHUP, and when the files change
 * (cert_reload.h). Reloads run on a worker. All certificates are replaced
 * together or not at all: a failure keeps the current ones. Each event loop
 * receives the new ones in a message. Functions that take a struct node run on
 * the main loop. */
#ifndef NODE_SHELL_SECURITY_CERTIFICATES_H
#define NODE_SHELL_SECURITY_CERTIFICATES_H

#include "proto/limits.h"
#include "rpc/tls/tls.h"

struct loop;
struct node;
struct certificates;

enum { CERTIFICATES_PATH_SIZE = 4001, CERTIFICATES_ERROR_SIZE = 512 };

struct certificates_options {
    char cert[CERTIFICATES_PATH_SIZE]; /* empty if TLS is off */
    char key[CERTIFICATES_PATH_SIZE], ca[CERTIFICATES_PATH_SIZE];
    char peer_ca[CERTIFICATES_PATH_SIZE]; /* CA for nodes; may be "" */
    char http_cert[CERTIFICATES_PATH_SIZE]; /* if empty, HTTP uses `cert` */
    char http_key[CERTIFICATES_PATH_SIZE];
    char name[ADDRESS_MAX + 1];       /* a host name or an IP address */
    bool name_given;                  /* `name` was set explicitly */
    bool plain_too;                   /* tls-mode is `allow` */
    /* Allow plaintext on non-loopback addresses. */
    bool insecure;
};

/* The name that the node reports to the cluster. Without TLS, a default name is
 * left out: a certificate that is added later would have to match it. */
static inline const char *
certificates_name(const struct certificates_options *o)
{
    return o->cert[0] || o->name_given ? o->name : "";
}

/* Returns true if the files are usable and, with `strict`, have no flaw
 * (rpc/tls/tls_flaws.h). Otherwise writes a message to
 * error[CERTIFICATES_ERROR_SIZE]. */
MUST_CHECK bool certificates_check(const struct certificates_options *o,
                                   bool strict, char *error);

/* Loads the certificates. Call when the data directory is open and the loops
 * exist but do not run yet. The certificate must also cover the node's name in
 * the cluster map. */
MUST_CHECK bool certificates_start(struct node *n, char *error);

/* Returns the TLS options for a listener on `port`. Call on `l`'s thread; the
 * HTTP port belongs to the main loop. */
struct tls_accepting certificates_accepting(struct loop *l, enum tls_port port);

/* Returns the TLS options for connecting to any port of the node `name`. An
 * empty name accepts any node. */
struct tls_dialling certificates_dialling(struct node *n, const char *name);

/* Reloads the TLS files now, even if they seem unchanged. */
void certificates_reload(struct node *n);
void certificates_tick(struct node *n);

/* The log warns hourly once a certificate expires within this many days. */
enum { CERTIFICATES_WARN_DAYS = 21 };

struct certificates_state {
    bool tls;                 /* if false, all fields but `exposed` are zero */
    bool exposed;             /* a non-loopback address accepts plaintext */
    struct tls_expiry expiry; /* of the certificates in use */
    int64_t http_expiry;      /* expiry of http_cert; 0 if it is not set */
    bool reload_failed;       /* the current files could not be loaded */
    char why[CERTIFICATES_ERROR_SIZE];    /* why the reload failed */
    /* A flaw of the certificates in use, or "". */
    char flaw[TLS_ERROR_SIZE];
    uint64_t handshakes[TLS_RESULTS]; /* totals since startup, by result */
};

/* Reports the state for alarms and metrics. Cheap to call. */
void certificates_state(const struct node *n, struct certificates_state *out);

#endif
