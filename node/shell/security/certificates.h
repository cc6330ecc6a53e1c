/* certificates.h - the node's certificates, for its frontends and peer links.
 *
 * They are read at startup, on SIGHUP, and when the files change
 * (cert_reload.h). Reloads run on a worker. All certificates are replaced
 * together or not at all: a failure keeps the current ones. Each event loop
 * receives the new ones in a message. Functions that take a struct node run on
 * the main loop. */
#ifndef NODE_SHELL_SECURITY_CERTIFICATES_H
#define NODE_SHELL_SECURITY_CERTIFICATES_H

#include <stdbool.h>

#include "proto/limits.h"
#include "rpc/tls/tls.h"

struct loop;
struct node;
struct certificates;

enum { CERTIFICATES_PATH_SIZE = 4001, CERTIFICATES_ERROR_SIZE = 512 };

struct certificates_options {
    char cert[CERTIFICATES_PATH_SIZE]; /* "": no TLS */
    char key[CERTIFICATES_PATH_SIZE], ca[CERTIFICATES_PATH_SIZE];
    char peer_ca[CERTIFICATES_PATH_SIZE]; /* may be "" */
    char http_cert[CERTIFICATES_PATH_SIZE]; /* "": that port shows `cert` too */
    char http_key[CERTIFICATES_PATH_SIZE];
    char name[ADDRESS_MAX + 1];       /* a host name or an IP address */
    bool name_given;                  /* it is not the default */
    bool plain_too;                   /* tls-mode allow */
    bool insecure;                    /* plaintext_check.h */
};

/* The name that the node reports to the cluster. Without TLS, a default name is
 * left out: a certificate that is added later would have to match it. */
static inline const char *
certificates_name(const struct certificates_options *o)
{
    return o->cert[0] || o->name_given ? o->name : "";
}

/* Can the files be used? `strict`: and have they no flaw (rpc/tls/tls_flaws.h)?
 * If not, a line in error[CERTIFICATES_ERROR_SIZE]. */
MUST_CHECK bool certificates_check(const struct certificates_options *o,
                                   bool strict, char *error);

/* Read them, when the data directory is open and the loops are made but do not
 * run yet. The certificate has to have the name that the map knows, too. */
MUST_CHECK bool certificates_start(struct node *n, char *error);

/* A frontend only has to pass this to its listener. Call it on `l`'s thread;
 * the HTTP port belongs to the main loop. */
struct tls_accepting certificates_accepting(struct loop *l, enum tls_port port);

/* For dialling another node, at any of its ports; `name` may be "": any. */
struct tls_dialling certificates_dialling(struct node *n, const char *name);

/* Read the files now. */
void certificates_reload(struct node *n);
void certificates_tick(struct node *n);

/* From so long before a certificate ends the log warns, each hour. */
enum { CERTIFICATES_WARN_DAYS = 21 };

struct certificates_state {
    bool tls;                 /* else all but `exposed` is zero */
    bool exposed;             /* an address beyond loopback takes plain bytes */
    struct tls_expiry expiry; /* of what is in use */
    int64_t http_expiry;      /* of http_cert; 0: there is none */
    bool reload_failed;       /* what is in the files is not in use, ... */
    char why[CERTIFICATES_ERROR_SIZE];    /* ... for this reason */
    char flaw[TLS_ERROR_SIZE];        /* of what is in use; "": none */
    uint64_t handshakes[TLS_RESULTS]; /* of all loops, since the start */
};

/* For alarms and metrics; costs next to nothing. */
void certificates_state(const struct node *n, struct certificates_state *out);

#endif
