/* pieces.h - an answer that comes in pieces (proto/call/pieces.h) is put
 * together.
 *
 * Each piece is a request of its own, with the whole timeout. If the view is
 * gone before the last one all is read anew, a few times. */
#ifndef CLIENT_ENGINE_PIECES_H
#define CLIENT_ENGINE_PIECES_H

#include "client/operate.h"

/* As operate_submit(), of a LOOK; its one reply has the whole answer.
 *   TOO_LARGE    that has more than `bytes_max`
 *   UNAVAILABLE  it was broken off again and again */
enum coat_status pieces_submit(struct coat_client *c, const struct operation *o,
                               const struct coat_call *how, size_t bytes_max,
                               coat_on_reply *on_reply, void *user);

#endif
