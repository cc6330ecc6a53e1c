/* tls_private.h - what the files of TLS share. Not for anybody else. */
#ifndef RPC_TLS_TLS_PRIVATE_H
#define RPC_TLS_TLS_PRIVATE_H

#include <openssl/ssl.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "rpc/tls/tls.h"
#include "rpc/tls/tls_verify.h"

enum {
    TLS_RECORD_SIZE = 16 * 1024, /* of plain text, at most */
    TLS_SPACE_SIZE = 64 * 1024,  /* one read from below */
};

struct tls_context {
    atomic_uint users;
    SSL_CTX *ssl;
    struct tls_trust trust;
    struct tls_expiry expiry;
    char flaw[TLS_ERROR_SIZE];
};

TAILQ_HEAD(tls_list, tls);

struct tls_hub {
    struct tls_context *context;
    BIO_METHOD *method;
    struct tls_list ready;    /* has a callback due from the loop */
    struct tls_list trusted;  /* by `context` */
    struct tls_list doubtful; /* by an earlier one */
    unsigned ready_count;
    uv_idle_t idle; /* runs while one is ready or doubtful */
    unsigned parts; /* streams, and the handle */
    bool freeing;
    struct buf spare; /* for output that leaves at once */
    unsigned handshake_us;
    atomic_uint_least64_t handshakes[TLS_RESULTS];
    uint8_t space[TLS_SPACE_SIZE];
};

struct tls {
    struct stream stream;
    struct stream *below;
    struct tls_hub *hub;
    TAILQ_ENTRY(tls) in_ready;
    TAILQ_ENTRY(tls) in_trust;
    struct tls_list *trust; /* the list that it is on, or NULL */
    SSL *ssl;               /* NULL: there was no memory */

    /* The handshake. */
    tls_on_shaken *on_shaken;    /* NULL: it is over */
    struct tls_context *context; /* until then */
    enum tls_port port;
    struct tls_demand demand;
    struct tls_verdict verdict;
    int first; /* byte that the peer has sent; -1: none yet */

    /* Input: cipher text that OpenSSL has not taken, in the hub's space while a
     * callback runs, else in `kept`. */
    struct slice in;
    struct buf kept;
    uint8_t *space; /* of the user, for the read under way */
    size_t space_size;

    /* Output: cipher text, which moves to `flight` when it has to wait; and the
     * plain text that is left of the user's write. */
    struct buf out, flight;
    struct slice left;

    enum status end; /* of reading; OK: not yet */
    char why[TLS_WHY_SIZE + 32];

    bool is_ready;
    bool starved;   /* OpenSSL wanted more than there is */
    bool useless;   /* the handshake has failed: what comes is dropped */
    bool reading;   /* the user wants to */
    bool listening; /* `below` is read from */
    bool busy;      /* inside a callback, after which all is settled */
    bool end_told;
    bool flying;   /* a write below is under way */
    bool writing;  /* the user's is */
    bool broken;   /* nothing can be written any more */
    bool shutting; /* the user has asked for it, ... */
    bool notified; /* ... close_notify is made, */
    bool shut;     /* ... `below` was asked, */
    bool shut_due; /* ... and could not: on_shut is still to be called */
    bool closing;
};

/* tls_hub.c */

void tls_hub_add(struct tls_hub *hub);
/* The hub may be gone on return. */
void tls_hub_remove(struct tls_hub *hub);
/* tls_run_ready() is called in the loop's next round. */
void tls_hub_mark_ready(struct tls *t);
/* Its peer has shown a certificate, which `context` has accepted. */
void tls_hub_trust(struct tls *t, const struct tls_context *context);
/* Answering a hello has taken so long. */
void tls_hub_spent(struct tls_hub *hub, uint64_t ns);
/* Take it off all lists. */
void tls_hub_forget(struct tls *t);

/* tls_handshake.c */

/* Make `ssl` call us during handshakes. */
void tls_shake_prepare(SSL_CTX *ssl);
/* Go on with the handshake, and end it if that is how far it gets. */
void tls_shake(struct tls *t);
/* OpenSSL has failed: say why in t->why, and empty its queue of errors. */
enum tls_result tls_shake_explain(struct tls *t);
/* Do the hub's authorities of now accept its peer? If not t->why says why. */
MUST_CHECK bool tls_shake_again(struct tls *t);

/* tls.c */

/* NULL: no memory. */
BIO_METHOD *tls_method_new(void);
/* A stream over `below` whose handshake begins in the loop's next round. */
struct tls *tls_new(struct tls_hub *hub, struct stream *below,
                    tls_on_shaken *on_shaken);
/* Hand output down as far as that goes; no callback runs. */
void tls_push(struct tls *t);
/* Do what is due; callbacks run. */
void tls_run_ready(struct tls *t);
/* Nothing more is read or written; t->why says why. */
void tls_fail(struct tls *t, enum status why);

#endif
