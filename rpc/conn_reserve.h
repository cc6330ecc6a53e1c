/* conn_reserve.h - reserves memory for large messages as they arrive.
 *
 * In a set with `gate_reads` and `partial_max`, a connection claims memory for
 * its message in steps, and is not read until the claim is granted. So a slow
 * sender holds at most about twice what it has sent. Claims share half of
 * `partial_max`. The reservation lasts until the message is delivered.
 *
 * A message may grow, because RESP announces one argument at a time. The oldest
 * claim is therefore always granted, outside that half, so holders can neither
 * deadlock nor starve. A holder that stalls while others wait is disconnected
 * (conn_slow.c). */
#ifndef RPC_CONN_RESERVE_H
#define RPC_CONN_RESERVE_H

#include "rpc/conn.h"

/* A message of this size never waits. It covers what a client may send before
 * it has logged in, so that such a client cannot claim anything. */
enum { CONN_SMALL_BYTES = 17 << 10 };

/* The rules, for a message of `size` bytes in a `pool` of which other messages
 * have reserved `used`. Both functions are pure.
 *
 * Returns true if the message may take a step. All of it must fit, so that some
 * holder can always finish (the banker's algorithm). It must also leave a
 * margin that grows with its size, through which smaller messages pass. */
bool conn_reserve_fits(size_t pool, size_t used, size_t size);
/* Returns the reservation that follows one of `held` bytes. While the pool is
 * nearly empty, that is the whole message, which saves copying. */
size_t conn_reserve_step(size_t pool, size_t used, size_t size, size_t held);

/* While `on`, grants every claim of `c` at once. For a connection that others
 * wait for, possibly with reservations. The caller bounds their number. */
void conn_prefer(struct conn *c, bool on);

/* Returns true if a preferred connection or a holder has sent less than 64 KiB
 * in 10 s, and its peer is to blame. */
bool conn_has_stalled(const struct conn *c);

/* Returns true if the peer has closed before it sent `size` bytes beyond those
 * delivered. For a connection that is not being read. Asks the kernel. */
bool conn_is_cut_short(const struct conn *c, size_t size);

/* Reads a paused connection on until conn_resume, without a reservation, while
 * the set holds under a sixteenth of `partial_max`. TCP reports that the peer
 * has closed only after all that it has sent. */
void conn_seek_end(struct conn *c);

#endif
