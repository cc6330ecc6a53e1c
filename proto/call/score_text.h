/* score_text.h - a score as the shortest text that reads back exactly.
 *
 * Fractions are laid out as in JavaScript, where libraries keep any other text
 * as a string: 19.99, 0.0000015, 1.5e-7. Integers are as in Valkey: all digits
 * up to 2^62, then 5e+18, inf. Replicas cache replies that contain this text,
 * so it must not change without a feature level.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_SCORE_TEXT_H
#define PROTO_CALL_SCORE_TEXT_H

#include "proto/call/answer.h"

/* Returns the length; `text` ends with a NUL. */
size_t score_text(double score, char text[ANSWER_DOUBLE_SIZE]);
/* The same for a Lua number that is passed to a command. It is laid out as in
 * Valkey: -0 is 0, and a fraction with over 6 decimals has an exponent, unless
 * it lies between 0.001 and 10,000. */
size_t score_text_of_argument(double d, char text[ANSWER_DOUBLE_SIZE]);

#endif
