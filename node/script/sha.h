/* sha.h - the name of a script: the SHA-1 of its source. Any thread. */
#ifndef NODE_SCRIPT_SHA_H
#define NODE_SCRIPT_SHA_H

#include "proto/call/eval.h"

/* In small letters; without a NUL. */
void sha_of(struct slice text, char out[EVAL_SHA_BYTES]);
/* The same of one that is typed in any case; false: it has another size. */
bool sha_typed(struct slice word, char out[EVAL_SHA_BYTES]);

#endif
