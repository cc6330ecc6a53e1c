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

#include <stdbool.h>
#include <uv.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"

struct nosigpipe;
/* 0, or an error of libuv's. */
typedef void nosigpipe_on_sent(struct nosigpipe *q, int result);
typedef void nosigpipe_on_closed(struct nosigpipe *q);

/* Zero is: nothing is open. */
struct nosigpipe {
    bool open;    /* `poll` and `fd` are */
    bool sending; /* `left` is what is still to be sent */
    int fd;
    uv_poll_t poll;
    struct slice left;
    nosigpipe_on_sent *on_sent;
    nosigpipe_on_closed *on_closed;
};

/* Hand over as much as is taken without waiting; `*taken` says how much, maybe
 * nothing. 0, or an error of libuv's: the socket is broken. */
MUST_CHECK int nosigpipe_try(uv_tcp_t *to, struct slice bytes, size_t *taken);

/* Send all; borrows `bytes` until on_sent. 0, or an error: no on_sent comes. */
MUST_CHECK int nosigpipe_send(struct nosigpipe *q, uv_tcp_t *to,
                              struct slice bytes, nosigpipe_on_sent *on_sent);

/* Send no more: there will be no on_sent. True: one would have come. */
bool nosigpipe_stop(struct nosigpipe *q);

/* Close the second descriptor; `on_closed` comes at once if there is none, else
 * from the loop. */
void nosigpipe_close(struct nosigpipe *q, nosigpipe_on_closed *on_closed);

#endif
