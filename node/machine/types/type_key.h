/* type_key.h - deadline helpers shared by the key and string commands. */
#ifndef NODE_MACHINE_TYPES_TYPE_KEY_H
#define NODE_MACHINE_TYPES_TYPE_KEY_H

#include "node/machine/calls/call.h"

/* Returns the deadline that the operation's TTL or DEADLINE sets, or 0. */
uint64_t key_deadline_of(const struct call *c, const struct operation *o);
/* Returns true if the OPERATION_EXPIRE_* `flags` allow changing the deadline
 * from `was` to `deadline`. */
bool key_may_expire(uint32_t flags, uint64_t was, uint64_t deadline);
/* Applies an OP_EXPIRE to the key that holds `h`. Returns false if a condition
 * is not met. */
bool key_give_deadline(struct call *c, const struct operation *o,
                       const struct held *h);

/* Like call_write(), but the collection's record names `tree` instead. */
void key_write_with_tree(struct call *c, struct slice key, const struct held *h,
                         uint64_t tree);

static inline struct call_words call_words_of(const struct call *c)
{
    return (struct call_words){c->kind, c->words, c->n};
}

/* Fails the call and returns true if `error` (from args.h) is not NULL. */
static inline bool call_fails(struct call *c, const char *error)
{
    if (error)
        call_error(c, "%s", error);
    return error != NULL;
}

#endif
