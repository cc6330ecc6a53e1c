/* pieces.h - reassembles a reply that is fetched in pieces
 * (proto/call/pieces.h).
 *
 * Each piece is a separate request with the full timeout. If the server's view
 * is lost before the last piece, the read restarts, a limited number of
 * times. */
#ifndef CLIENT_ENGINE_PIECES_H
#define CLIENT_ENGINE_PIECES_H

#include "client/operate.h"

struct snapshot_part;

/* Like operate_submit() for a read-only Redis command, whose reply may take
 * several requests. Calls `on_reply` once, with the whole reply.
 *   TOO_LARGE    the reply exceeds `bytes_max`
 *   UNAVAILABLE  the read was interrupted too often */
enum coat_status pieces_submit(struct coat_client *c, const struct operation *o,
                               const struct coat_call *how, size_t bytes_max,
                               coat_on_reply *on_reply, void *user);
/* The same in the view of a snapshot (stream/snapshot.h). */
enum coat_status pieces_submit_in(struct snapshot_part *part,
                                  const char *keyspace,
                                  const struct operation *o, size_t bytes_max,
                                  coat_on_reply *on_reply, void *user);

#endif
