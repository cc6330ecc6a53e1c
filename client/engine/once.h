/* once.h - sends a write with its caller's ID (proto/op/guard.h).
 *
 * Copies of such a write may come from several clients, whose maps differ. The
 * ID's record decides for all of them, because it is written only once:
 *
 *   DIRECT  The write goes with that record, if the map shows both in one
 *           group. The record then keeps the write's reply.
 *   CLAIM   Otherwise, or after CROSS_GROUP, a claim goes to the record's
 *           group. It gets that reply, or makes the record keep CROSS_GROUP.
 *   BESIDE  No copy can run as DIRECT any more. All use a second record in the
 *           slot of the write's key, which moves with it. */
#ifndef CLIENT_ENGINE_ONCE_H
#define CLIENT_ENGINE_ONCE_H

#include "client/engine/engine.h"

/* Gives the write `o` the ID `once`, which it borrows. An empty fingerprint
 * becomes that of `o`. */
void once_begin(struct operation *o, struct once *once);

/* Chooses between DIRECT and CLAIM. The client must have a map. */
void once_plan(const struct coat_client *c, struct request *r);

/* Returns what is sent for `r`, which has been stamped, as its CLAIM. Borrowed
 * until the next call. */
struct slice once_claim_of(struct coat_client *c, const struct request *r);

/* Returns true if the reply makes `r` ready for its next stage. */
engine_reaction once_advances;

#endif
