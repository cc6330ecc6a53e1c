/* operations.h - what the machine has to know of each operation: the second
 * half of its row (the first is in proto/op/operation_table.h). For machine_*.c
 * only. */
#ifndef NODE_MACHINE_OPERATIONS_H
#define NODE_MACHINE_OPERATIONS_H

#include "node/machine/machine.h"

struct doing;

enum operation_scope {
    OF_KEY,   /* a user's key: only in its slot's group, in a keyspace that is
                 there, under its fence; checked as doors do */
    OF_SLOT,  /* only in its slot's group; nothing else is looked at */
    OF_GROUP, /* the group itself, whatever it owns */
};

/* In which groups' logs it may stand; 0: none, it only reads. */
enum { LOG_META = 1, LOG_DATA = 2 };

struct machine_operation {
    uint8_t scope; /* enum operation_scope */
    uint8_t logs;
    /* Bytes of its key's value that it has to know, whatever its flags say, and
     * FETCH_SMALL; VIEW_WHOLE: all of it, unless it is asked for META. */
    uint32_t want;
    /* Is this one whole, and do we know what it asks for? WRONG_VERSION: the
     * replica has to stop. NULL: nothing to look at. */
    enum status (*known)(const struct machine *m, const struct operation *o);
    /* Name what it has to know (view.h), note what it may write. Also inside of
     * transactions. CORRUPT, WRONG_VERSION. NULL: nothing. */
    enum status (*need)(struct machine *m, struct machine_step *s,
                        uint32_t keyspace, const struct operation *o);
    /* Do it: writes and changes go to the step, what came of it to `r`, which
     * is OK with the group clock, and nothing else, before. */
    void (*run)(struct doing *d, const struct operation *o, struct result *r);
};

extern const struct machine_operation machine_operations[OP_LAST + 1];

/* Of one that operation_decode() has read. */
static inline const struct machine_operation *machine_operation(enum op op)
{
    return &machine_operations[op];
}

#endif
