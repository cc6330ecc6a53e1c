/* glob.h - does a key match a pattern? As Redis has it:
 *
 *   ?        any one byte            *      any bytes, also none
 *   [abc]    one of these            [a-c]  one from a to c, either way round
 *   [^abc]   none of these           \x     x itself, also inside []
 *
 * All else stands for itself; so does a last lone \. Bytes, not characters;
 * case counts. A set without its ] reaches to the pattern's end, as Redis
 * clients expect; to everybody else it is a mistake: glob_check().
 *
 * Never more than key size x pattern size steps, no recursion. Pure. */
#ifndef PROTO_BASE_GLOB_H
#define PROTO_BASE_GLOB_H

#include "proto/base/bytes.h"

bool glob_match(struct slice pattern, struct slice key);

/* The same in pieces. Zero-initialised it is at its beginning. */
struct glob {
    size_t at, i;       /* in the pattern, in the key */
    size_t star, taken; /* the same behind the last *; `star` 0: none yet */
};
enum glob_verdict { GLOB_NO, GLOB_YES, GLOB_OPEN };

/* Go on for `*steps`, and take off those that were made; the last item of the
 * pattern may go beyond. OPEN: call again, with the same pattern and key. */
enum glob_verdict glob_go_on(struct glob *g, struct slice pattern,
                             struct slice key, int64_t *steps);

/* NULL, or what is wrong with the pattern and what to do: a static text. */
const char *glob_check(struct slice pattern);

/* Append the bytes with which every key that matches begins: what stands before
 * the first wildcard. */
void glob_prefix(struct slice pattern, struct buf *out);

/* Returns true if `bound`, a bound of a key range, does not begin with `prefix`
 * or with the prefix of `pattern`. It then selects all of their keys or none,
 * which is rarely meant. An empty slice is absent. */
bool glob_bound_is_outside(struct slice prefix, struct slice pattern,
                           struct slice bound);

#endif
