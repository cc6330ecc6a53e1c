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

struct quiet;
/* 0, or an error of libuv's. */
typedef void quiet_on_sent(struct quiet *q, int result);
typedef void quiet_on_closed(struct quiet *q);

/* Zero is: nothing is open. */
struct quiet {
    bool open;    /* `poll` and `fd` are */
    bool sending; /* `left` is what is still to be sent */
    int fd;
    uv_poll_t poll;
    struct slice left;
    quiet_on_sent *on_sent;
    quiet_on_closed *on_closed;
};

/* Hand over as much as is taken without waiting; `*taken` says how much, maybe
 * nothing. 0, or an error of libuv's: the socket is broken. */
MUST_CHECK int quiet_try(uv_tcp_t *to, struct slice bytes, size_t *taken);

/* Send all; borrows `bytes` until on_sent. 0, or an error: no on_sent comes. */
MUST_CHECK int quiet_send(struct quiet *q, uv_tcp_t *to, struct slice bytes,
                          quiet_on_sent *on_sent);

/* Send no more: there will be no on_sent. True: one would have come. */
bool quiet_stop(struct quiet *q);

/* Close the second descriptor; `on_closed` comes at once if there is none, else
 * from the loop. */
void quiet_close(struct quiet *q, quiet_on_closed *on_closed);

#endif
