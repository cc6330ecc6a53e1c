/* read_only.h - the commands that a read-only group (gate.h) still applies.
 *
 * The decision depends only on the command and the group's mode, not on the
 * data: a DELETE of an absent key is refused too. An operation without a rule
 * is refused. A cached reply is looked up before this check, so the retry of an
 * applied write still gets it. Pure and deterministic. */
#ifndef NODE_MACHINE_STANDBY_READ_ONLY_H
#define NODE_MACHINE_STANDBY_READ_ONLY_H

#include "proto/op/operation.h"

struct doing;

/* The bits of an OP_OUTCOME's argument (proto/op/round.h). */
enum {
    OUTCOME_FOLLOWS = 1, /* the previous OUTCOME must have been executed */
    OUTCOME_WRITES = 2,  /* from level 7 on: its transaction has writes */
};

bool read_only_admits(const struct doing *d, const struct operation *o);

/* Returns true if neither branch of the OP_TRANSACT `o` can change anything. */
bool read_only_transaction(const struct operation *o);

#endif
