/* accept_queue.h - holds connections between accepting and serving them. It
 * detects which peers speak TLS and schedules their handshakes. For listener.c.
 *
 *   SILENT --> HEARD --> WAITING --> SHAKING --> handed over
 *
 * No TLS work is done for a peer before its first bytes arrive. Starting a
 * handshake costs a signature, so only a few start in each loop iteration. The
 * newest go first, because after an outage the oldest belong to clients that
 * have given up. Each listener has its own queue, so that clients cannot delay
 * nodes. */
#ifndef RPC_TLS_ACCEPT_QUEUE_H
#define RPC_TLS_ACCEPT_QUEUE_H

#include "rpc/tls/tls.h"

enum {
    ACCEPT_QUEUE_TURN_US = 10000, /* as many begin in a turn as take so long, */
    ACCEPT_QUEUE_PER_TURN = 4,    /* but at least ... */
    ACCEPT_QUEUE_PER_TURN_MAX = 32,
    ACCEPT_QUEUE_AT_ONCE = 256,
    HANDSHAKE_WAIT_MS = 3000,  /* for its turn */
    HANDSHAKE_CROWD_MS = 1000, /* under way, while others wait for its place:
                                  less than these take to give up */
    HANDSHAKE_MS = 5000,       /* for all of it */
};

/* How many begin in a turn if one takes `us`; 0: that is not known. By time, as
 * reading is (conn_options.reading_ms): with a fixed few, those who are in
 * would leave next to nothing of a loop to those who are not. */
unsigned accept_queue_per_turn(unsigned us);

struct accept_queue;

struct handshake_end {
    /* It may be served: it speaks TLS, or none and that is allowed. */
    bool good;
    /* The caller's now; without events. Unless `good`: tell it `word` (may be
     * empty; borrowed), shut it down and read until it ends. NULL: closed. */
    struct stream *stream;
    struct slice word;
    bool extra; /* as it was added */
};

/* Once per stream, from the loop. */
typedef void accept_queue_on_end(void *user, const struct handshake_end *end);

struct accept_queue *accept_queue_new(uv_loop_t *loop,
                                      const struct tls_accepting *how,
                                      accept_queue_on_end *on_end, void *user);

/* Takes a stream of tcp_accept(). `extra` is the caller's own. */
void accept_queue_add(struct accept_queue *h, struct stream *s, bool extra);

/* Close all; no further callback. The memory goes when the loop runs on. NULL
 * is legal. */
void accept_queue_free(struct accept_queue *h);

#endif
