/* type_key.h - what the calls of keys and of strings do with deadlines. */
#ifndef NODE_MACHINE_TYPES_TYPE_KEY_H
#define NODE_MACHINE_TYPES_TYPE_KEY_H

#include "node/machine/calls/call.h"

/* What its TTL or DEADLINE says (args.h); 0: it has neither. */
uint64_t key_deadline_of(const struct call *c, const struct operation *o);
/* Do these OPERATION_EXPIRE_* let the deadline `was` become `deadline`? */
bool key_may_expire(uint32_t flags, uint64_t was, uint64_t deadline);
/* Do to a key that holds `h` what this OP_EXPIRE does. False: one of its
 * conditions does not hold. */
bool key_give_deadline(struct call *c, const struct operation *o,
                       const struct held *h);

static inline struct call_words call_words_of(const struct call *c)
{
    return (struct call_words){c->kind, c->words, c->n};
}

/* If there is an error (args.h) the call fails with it, and this is true. */
static inline bool call_fails(struct call *c, const char *error)
{
    if (error)
        call_error(c, "%s", error);
    return error != NULL;
}

#endif
