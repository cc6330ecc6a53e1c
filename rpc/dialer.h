/* dialer.h - keeps one outgoing connection alive.
 *
 * Resolves the name (without blocking: lookup.h; numeric addresses at once),
 * tries each of its addresses, and after a failure or a loss waits and tries
 * again: the pause doubles from backoff_min to backoff_max, each time a random
 * part of its upper half, and is short again after the first frame of a
 * connection has arrived, unless that is a refusal (dialer_refused). Nobody who
 * accepts and hangs up at once makes us spin. A name that takes longer than a
 * try is used once it is there.
 *
 * If the name's previous addresses are known, a try waits only 50 ms for the
 * lookup and then uses them. It starts over if the lookup finds other ones, and
 * closes its connection if the name no longer has that address.
 *
 *   STOPPED --> WAITING --> RESOLVING --> CONNECTING --> UP
 *                  ^            |              |          |
 *                  +------------+--------------+----------+
 *
 * and from everywhere back to STOPPED. A TLS handshake is part of CONNECTING.
 *
 * Everything on the loop's thread; callbacks come from the loop only. */
#ifndef RPC_DIALER_H
#define RPC_DIALER_H

#include <uv.h>

#include "proto/base/time.h"
#include "rpc/conn.h"
#include "rpc/dial_queue.h"
#include "rpc/net/address.h"
#include "rpc/tls/tls.h"

struct dialer;

enum dialer_state {
    DIALER_STOPPED,
    DIALER_RESOLVING,
    DIALER_CONNECTING,
    DIALER_UP,
    DIALER_WAITING,
};

struct dialer_options {
    struct address address;
    duration connect_timeout; /* for the name, then for all its addresses: each
                                 has its share */
    duration lookup_timeout;  /* for the name, if longer than that */
    duration backoff_min;     /* above 0 */
    duration backoff_max;
    uint64_t seed; /* of the jitter */
    uint16_t rotate; /* above 0: sort a name's addresses, and start so far into
                        the list */
    struct tls_dialling tls;
    struct dial_queue *line; /* it is WAITING until it has a place there; NULL:
                               it takes no turns. Borrowed until dialer_free */
    /* If set, it makes each connection (NULL: failed), and `address` is only a
     * name. `tls` applies, and must not have plain_too. */
    struct stream *(*open)(void *user);
    void *open_user;
};

/* `address` with 2 s to connect, pauses of 50 ms to 2 s. */
struct dialer_options dialer_options_default(const struct address *address,
                                             uint64_t seed);

struct dialer_events {
    /* Connected; frames may be sent at once. `c` is valid until on_down; its
     * user pointer is the dialer's, leave it alone. */
    void (*on_up)(struct dialer *d, struct conn *c);
    /* As in conn_events. */
    void (*on_frame)(struct dialer *d, const struct frame_header *header,
                     struct slice payload);
    void (*on_drain)(struct dialer *d); /* may be NULL */
    /* As in conn_events. Only the client library needs it. */
    void (*on_no_memory)(struct dialer *d, const struct frame_header *header);
    /* The connection is gone; exactly once after each on_up. */
    void (*on_down)(struct dialer *d, enum status why, const char *detail);
    /* A try failed without coming up: every address of the name. `why` is
     * STATUS_CONNECTION, or STATUS_DENIED if somebody is there with whom TLS
     * is not possible as things are, or STATUS_TIMEOUT if the name is still
     * being looked up; `detail` names the address. May be NULL. */
    void (*on_failed)(struct dialer *d, enum status why, const char *detail);
};

/* A dialer that is STOPPED. `set` gives the loop and outlives the dialer;
 * `events` is borrowed until dialer_free; `user` is the owner's own. */
struct dialer *dialer_new(struct conn_set *set,
                          const struct dialer_options *options,
                          const struct dialer_events *events, void *user);

/* Begin; nothing when it runs already. In WAITING: try now, or when it is its
 * turn. */
void dialer_start(struct dialer *d);

/* Drop the connection or the try and stay STOPPED until dialer_start. A
 * connection that was up gets its on_down (STATUS_CANCELLED) from the loop. */
void dialer_stop(struct dialer *d);

/* Within on_frame: this frame turns us away, so it makes no pause short. */
void dialer_refused(struct dialer *d);

/* Another address from now on. Connected or trying: starts over with it. */
void dialer_move(struct dialer *d, const struct address *address);

/* Within on_failed or on_down: the next try goes to `address`, after the usual
 * pause. */
void dialer_retarget(struct dialer *d, const struct address *address);

/* Stop for good. No further callback, not even on_down. The memory goes when
 * the loop runs on. NULL is legal. */
void dialer_free(struct dialer *d);

enum dialer_state dialer_state(const struct dialer *d);

/* The pause after the next failure, before its jitter. */
duration dialer_pause(const struct dialer *d);

/* How long ago the latest try began. */
duration dialer_try_age(const struct dialer *d);
/* How much of that it has waited for the name. */
duration dialer_lookup_time(const struct dialer *d);
/* How many addresses the name had when it last resolved; 0: it never has. */
unsigned dialer_address_count(const struct dialer *d);

/* The connection while UP and not being closed, else NULL. */
struct conn *dialer_conn(const struct dialer *d);
void *dialer_user(const struct dialer *d);
const struct address *dialer_address(const struct dialer *d);

#endif
