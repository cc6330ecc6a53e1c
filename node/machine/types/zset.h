/* zset.h - helpers shared by the sorted-set commands. */
#ifndef NODE_MACHINE_TYPES_ZSET_H
#define NODE_MACHINE_TYPES_ZSET_H

#include "node/machine/collection/bulk.h"

/* Orders members by score, then by name. */
static inline int zset_compare(const struct element *a, const struct element *b)
{
    if (a->score != b->score)
        return a->score < b->score ? -1 : 1;
    return slice_compare(a->name, b->name);
}

/* These visitors append a member to the reply of the call `arg`. */
static inline bool zset_answer_name(void *arg, const struct element *e)
{
    struct call *c = arg;

    call_answer_bytes(c->out, e->name);
    return !call_over(c);
}

static inline bool zset_answer_scored(void *arg, const struct element *e)
{
    struct call *c = arg;

    call_answer_bytes(c->out, e->name);
    answer_double(c->out, e->score);
    return !call_over(c);
}

/* Starts a reply of `n` members, and returns the visitor that appends each. */
static inline collection_visit *zset_begin(struct call *c, uint64_t n,
                                           bool scores)
{
    answer_begin(c->out, scores ? ANSWER_PAIRS : ANSWER_ARRAY, (uint32_t)n);
    return scores ? zset_answer_scored : zset_answer_name;
}

#endif
