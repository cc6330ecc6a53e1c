/* trait_letters.h - enum call_trait, as commands.def abbreviates it. */
#ifndef PROTO_CALL_TABLE_TRAIT_LETTERS_H
#define PROTO_CALL_TABLE_TRAIT_LETTERS_H

#include "proto/call/calls.h"

enum {
    W = CALL_WRITES,
    A = CALL_ADDS,
    T = CALL_REVEALS,
    S = CALL_STORES,
    C = CALL_COPIES,
    B = CALL_BLOCKS,
    O = CALL_OPTIONS,
    F = CALL_FAST,
    I = CALL_INTERNAL,
};

#endif
