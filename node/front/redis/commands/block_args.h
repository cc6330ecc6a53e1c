/* block_args.h - parses the arguments of a blocking call for its keys and
 * timeout, and builds the same call for some of the keys. Pure. */
#ifndef NODE_FRONT_REDIS_COMMANDS_BLOCK_ARGS_H
#define NODE_FRONT_REDIS_COMMANDS_BLOCK_ARGS_H

#include "proto/call/calls.h"

struct block_args {
    uint8_t type;        /* enum layout_type: what it waits for */
    uint32_t first, n;   /* its keys that are waited for; of streams as many
                            ids follow */
    uint32_t count;      /* the place of the number behind COUNT; 0: none */
    uint32_t takes;      /* elements, at most; 0: it reads streams */
    uint32_t group;      /* the place of XREADGROUP's group; 0: none */
    bool no_ack;
    bool moves;          /* what it takes, to another key */
    uint64_t timeout_ms; /* 0: for ever */
};

/* For a call with CALL_BLOCKS and a valid arity. False: it does not block, or
 * its arguments are invalid, which the call itself will report. */
bool block_args_parse(const struct call_words *w, struct block_args *out);

/* The call for `n` of its keys, which `keys` numbers from 0. Borrows from `w`
 * and `room`. */
struct call_words block_args_some(const struct call_words *w,
                                  const struct block_args *b,
                                  const uint32_t *keys, uint32_t n,
                                  struct buf *room);
/* Likewise, a read that answers 0 or null if the call would find nothing in
 * those keys. Not for XREADGROUP. */
struct call_words block_args_probe(const struct call_words *w,
                                   const struct block_args *b,
                                   const uint32_t *keys, uint32_t n,
                                   struct buf *room);

#endif
