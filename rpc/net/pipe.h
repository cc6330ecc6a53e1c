/* pipe.h - streams over sockets in the file system (see stream.h), for who is
 * on the same machine. The kernel tells who that is.
 *
 * Everything on the loop's thread; callbacks come from the loop only. */
#ifndef RPC_NET_PIPE_H
#define RPC_NET_PIPE_H

#include <uv.h>

#include "rpc/listener.h"

struct pipe_listener;

/* Takes over the stream. `owner`: the process at its other end runs as root, or
 * as the user that this one does. */
typedef void pipe_on_accept(struct stream *stream, bool owner, void *user);

/* Make the socket `path`, which only this user and root can open. One that
 * nobody listens at any more is replaced; no other file is. NULL: a line in
 * error[LISTENER_ERROR_SIZE]. */
MUST_CHECK struct pipe_listener *pipe_listen(uv_loop_t *loop, const char *path,
                                             pipe_on_accept *on_accept,
                                             void *user, char *error);
/* Remove it; accepted streams are not touched. The memory goes when the loop
 * runs on. NULL is legal. */
void pipe_listener_free(struct pipe_listener *l);

/* A connected stream, at once; or NULL with static text in `*detail`. */
struct stream *pipe_connect(uv_loop_t *loop, const char *path,
                            const char **detail);

#endif
