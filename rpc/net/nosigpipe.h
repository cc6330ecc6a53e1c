/* nosigpipe.h - writing to a TCP handle of libuv's without SIGPIPE.
 *
 * libuv writes by write(), which raises SIGPIPE when the peer is gone; a
 * library must not end its program by that, whatever the program does with its
 * signals. Linux has no such option of a socket, only MSG_NOSIGNAL of a send().
 * So this sends, and waits for room itself: on a second descriptor of the
 * socket, which is open from the first time that there is none, as the first
 * one is libuv's.
 *
 * One write at a time. Callbacks come from the loop only. */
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
