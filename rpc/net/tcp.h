/* tcp.h - streams over plain TCP (see stream.h).
 *
 * Every socket has TCP_NODELAY (a turn's output is one write already) and gives
 * up, with STATUS_CONNECTION, on a peer that does not answer keepalives for
 * about 50 s of silence. One whose peer ALWAYS READS gives up, too, when he has
 * taken nothing of waiting output for 20 s: who was dialled, and other nodes.
 * A client may not read for a while; only look() tells whether he is lost.
 *
 * What is written to a connected one never raises SIGPIPE; who accepts has to
 * ignore that signal. */
#ifndef RPC_NET_TCP_H
#define RPC_NET_TCP_H

#include <uv.h>

#include "rpc/net/stream.h"

/* Take the connection that waits at `server`; call it once per connection
 * callback of libuv. Gives the stream, or NULL when the peer is gone again or
 * descriptors ran out. */
struct stream *tcp_accept(uv_stream_t *server, bool always_reads);

/* Take a further one, inside that callback. NULL: none waits, or it cannot be
 * taken now; then libuv calls again. */
struct stream *tcp_accept_more(uv_stream_t *server, bool always_reads);

/* Copy what has arrived of an accepted stream, at most `*size` bytes, and leave
 * it to be read. `*size` becomes how many: 0 if the peer has ended or is gone.
 * False: nothing has happened yet. */
MUST_CHECK bool tcp_peek(struct stream *s, uint8_t *to, size_t *size);

/* Sets whether closing an accepted stream, or the end of this process, resets
 * the connection. Does nothing to another kind of stream. */
void tcp_reset_on_close(struct stream *s, bool reset);

/* The stream of any connected socket; takes `fd`. `dialled`: it is written to
 * without SIGPIPE. NULL: descriptors ran out. */
struct stream *tcp_adopt(uv_loop_t *loop, int fd, bool dialled);

/* Called once per tcp_connect, from the loop: STATUS_OK, or STATUS_CONNECTION
 * with the reason in `detail` (borrowed); then close the stream. After
 * stream close it is not called any more. */
typedef void tcp_on_connect(struct stream *s, enum status result,
                            const char *detail);

/* A stream that is being connected to `to`. Until the callback it may only be
 * closed; set its events and user first. Gives the stream, or NULL with the
 * reason in `*detail` (static text). */
struct stream *tcp_connect(uv_loop_t *loop, const struct sockaddr *to,
                           tcp_on_connect *on_connect, const char **detail);

#endif
