/* nosigpipe.h - writes to a libuv TCP handle without raising SIGPIPE.
 *
 * libuv uses write(), which raises SIGPIPE when the peer is gone. A library
 * must not kill its program that way, however the program handles signals.
 * Linux has no socket option to prevent it, only the flag MSG_NOSIGNAL of
 * send(). So this module calls send() and waits for buffer space itself.
 * Because libuv owns the socket's descriptor, it polls a second one, which it
 * opens the first time that the buffer is full.
 *
 * One write at a time. Callbacks come only from the loop. */
#ifndef RPC_NET_NOSIGPIPE_H
#define RPC_NET_NOSIGPIPE_H

#include <uv.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"

struct nosigpipe;
/* `result` is 0 or a libuv error. */
typedef void nosigpipe_on_sent(struct nosigpipe *q, int result);
typedef void nosigpipe_on_closed(struct nosigpipe *q);

/* The sending state of one socket. Initialize it by zeroing. */
struct nosigpipe {
    bool open;    /* `poll` and `fd` are valid */
    bool sending; /* `left` holds the bytes still to send */
    int fd;
    uv_poll_t poll;
    struct slice left;
    nosigpipe_on_sent *on_sent;
    nosigpipe_on_closed *on_closed;
};

/* Sends as much as possible without blocking, and sets `*taken`. Returns 0, or
 * a libuv error if the socket is broken. */
MUST_CHECK int nosigpipe_try(uv_tcp_t *to, struct slice bytes, size_t *taken);

/* Sends all of `bytes`, borrowing them until on_sent. Returns 0, or a libuv
 * error without calling on_sent. */
MUST_CHECK int nosigpipe_send(struct nosigpipe *q, uv_tcp_t *to,
                              struct slice bytes, nosigpipe_on_sent *on_sent);

/* Cancels the send and its on_sent. Returns true if a send was pending. */
bool nosigpipe_stop(struct nosigpipe *q);

/* Closes the duplicate descriptor and calls `on_closed` from the loop, or
 * immediately if no descriptor was open. */
void nosigpipe_close(struct nosigpipe *q, nosigpipe_on_closed *on_closed);

#endif
