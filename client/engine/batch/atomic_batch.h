/* atomic_batch.h - a call on several keys that takes effect at one moment.
 *
 * A READ gets all keys, and then their versions again. If none has changed, all
 * values held between the two rounds. That takes no lock and no log entry. Keys
 * that keep changing are read by a transaction.
 *
 * A WRITE is one transaction. The engine orders that by one key only, so the
 * batch has a TURN on each key: a write that is never sent. It starts when no
 * older write is left, and later requests wait until it has ended.
 *
 * Each key keeps its own status. If a condition fails the transaction, the keys
 * are read. It is repeated with a compare in place of each write whose
 * condition does not hold, so that all statuses are of one moment. */
#ifndef CLIENT_ENGINE_BATCH_ATOMIC_BATCH_H
#define CLIENT_ENGINE_BATCH_ATOMIC_BATCH_H

#include "client/operate.h"

#define SPLIT_AS_ASKED "the call asked for COAT_PER_KEY or COAT_STALE"
#define SPLIT_TOO_LARGE                                                        \
    "a transaction has at most 128 keys, 4 MiB of arguments and 16 MiB of "    \
    "results"

/* Starts a call that fits into a transaction; `operations` has one for each
 * key, and is taken. On any status but OK, no callback will come. */
enum status atomic_batch_start(struct coat_client *c,
                               const struct batch_call *call,
                               struct buf operations);

#endif
