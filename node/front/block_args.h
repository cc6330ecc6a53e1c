/* block_args.h - parses the arguments of a blocking call for its keys and
 * timeout, and builds the same call for some of the keys. Pure. */
#ifndef NODE_FRONT_BLOCK_ARGS_H
#define NODE_FRONT_BLOCK_ARGS_H

#include "proto/call/calls.h"

struct block_args {
    uint8_t type;        /* the awaited type, an enum layout_type */
    /* The index and number of the awaited keys. For streams, `n` IDs follow
     * them. */
    uint32_t first, n;
    uint32_t count;      /* index of COUNT's value, or 0 */
    uint32_t takes;      /* maximum elements to pop; 0 for stream reads */
    uint32_t group;      /* index of XREADGROUP's group name, or 0 */
    bool no_ack;
    bool moves;          /* the popped element is pushed to another key */
    uint64_t timeout_ms; /* 0 means no timeout */
};

/* Parses a blocking command (CALL_BLOCKS) with a valid arity. Returns false if
 * it does not block, or if its arguments are invalid, which its execution will
 * report. */
bool block_args_parse(const struct call_words *w, struct block_args *out);

/* Builds the same call for `n` of its keys, given as indexes from 0. The result
 * borrows from `w` and `room`. */
struct call_words block_args_some(const struct call_words *w,
                                  const struct block_args *b,
                                  const uint32_t *keys, uint32_t n,
                                  struct buf *room);
/* Like block_args_some(), but builds a read that returns 0 or null if the call
 * would find nothing in those keys. Not for XREADGROUP. */
struct call_words block_args_probe(const struct call_words *w,
                                   const struct block_args *b,
                                   const uint32_t *keys, uint32_t n,
                                   struct buf *room);

#endif
