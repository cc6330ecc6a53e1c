/* tls.h - TLS as a stream (stream.h) over another one.
 *
 * Most users need only the first half of this file: they make a hub for their
 * loop, and give a listener a struct tls_accepting, a dialer a struct
 * tls_dialling. Everything on the loop's thread, unless it says otherwise.
 *
 * Bounds: besides the state of its cipher a stream holds one record that is not
 * whole yet and one that the socket has not taken (between nodes: four), 16 KiB
 * each; 64 KiB of the write under way; and one read that its user had no space
 * for. An idle one holds no buffers.
 *
 * A peer that ends without close_notify has simply CLOSED: all our protocols
 * know where a message ends. A stream whose certificate, or whose peer's, is
 * refused after the handshake ends with STATUS_DENIED. */
#ifndef RPC_TLS_TLS_H
#define RPC_TLS_TLS_H

#include <uv.h>

#include "rpc/net/stream.h"
#include "rpc/tls/tls_context.h"

/* ---- the streams of one loop ---- */

struct tls_hub;

/* One more user of `context`. `loop` is borrowed until the hub is gone. */
struct tls_hub *tls_hub_new(uv_loop_t *loop, struct tls_context *context);

/* Its streams have to be closed before. The memory goes when the loop runs on.
 * NULL is legal. */
void tls_hub_free(struct tls_hub *hub);

/* New streams use `context` from now on. Those that there are go on, unless its
 * authorities refuse their peers; that is found out a few in each turn. */
void tls_hub_use(struct tls_hub *hub, struct tls_context *context);

/* How a handshake ends. */
enum tls_result {
    TLS_DONE,
    TLS_PLAIN,     /* the peer speaks no TLS */
    TLS_UNTRUSTED, /* we refuse its certificate, or that it has none */
    TLS_REFUSED,   /* it refuses ours; or no version, cipher or protocol fits */
    TLS_BROKEN,    /* it hung up, or its bytes make no sense */
    TLS_LATE,      /* it, or we, took too long */
    TLS_RESULTS,
};

/* "done", "plain", ...; static text. */
const char *tls_result_name(enum tls_result result);

/* Handshakes that ended so, accepted or dialled. Any thread. */
uint64_t tls_hub_handshakes(const struct tls_hub *hub, enum tls_result result);

/* Microseconds of the loop that an accepted handshake has taken of late, until
 * its signature was made; 0: there was none. */
unsigned tls_hub_handshake_us(const struct tls_hub *hub);

/* ---- options of listeners and dialers ---- */

/* What is spoken inside. Who offers only other protocols (ALPN) is refused. */
enum tls_port {
    TLS_PORT_NATIVE, /* "coatcheck/1"; a certificate may be shown */
    TLS_PORT_PEER,   /* "coatcheck/1"; a node's has to be */
    TLS_PORT_REDIS,  /* no name; a certificate may be shown */
    TLS_PORT_HTTP,   /* "http/1.1"; none is asked for */
};

struct tls_accepting {
    struct tls_hub *hub; /* NULL: plain */
    enum tls_port port;
    bool plain_too;      /* who speaks no TLS is accepted all the same */
};

/* Whose certificate the other end has to show. */
enum tls_whom {
    TLS_THE_HOST, /* one for the host that was dialled */
    TLS_A_NODE,   /* a node's, for `name` unless that is "" */
};

struct tls_dialling {
    struct tls_hub *hub; /* NULL: plain */
    enum tls_whom whom;
    char name[STREAM_NAME_MAX + 1];
    bool plain_too; /* who speaks no TLS is dialled again without */
};

/* ---- single streams ---- */

/* The handshake is over; called once, from the loop, unless the stream is
 * closed before. `why` is a phrase for a person, borrowed until on_closed.
 * After a failure close the stream; or shut it down and read until its end, so
 * that the peer gets the alert: no bytes come any more. */
typedef void tls_on_shaken(struct stream *s, enum tls_result result,
                           const char *why);

/* Take `below`, which is connected, and begin a handshake over it. Until the
 * callback the stream may only be closed; set its user first. */
struct stream *tls_accept(const struct tls_accepting *how, struct stream *below,
                          tls_on_shaken *on_shaken);
struct stream *tls_dial(const struct tls_dialling *how, const char *host,
                        struct stream *below, tls_on_shaken *on_shaken);

/* One has ended so without a stream of TLS. */
void tls_hub_count(struct tls_hub *hub, enum tls_result result);

/* Has the peer of `s`, which may be any stream, proved to be a node with this
 * name among its names? */
bool tls_is_node(struct stream *s, const char *name);

#endif
