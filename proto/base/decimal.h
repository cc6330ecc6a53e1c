/* decimal.h - numbers as decimal text, and which of two is the larger.
 *
 * A number is [+-] digits [. digits] [e [+-] digits], with a digit before the
 * exponent and at most 64 bytes: no blanks, nothing behind it. Compared are the
 * digits, so that the order is exact for every number that can be written, and
 * the same on every machine: 10 > 9.99, 2.50 = 2.5, -0 = 0, and
 * 9007199254740993 > 9007199254740992. Exponents beyond 10^17 count as 10^17.
 *
 * Pure; any thread. */
#ifndef PROTO_BASE_DECIMAL_H
#define PROTO_BASE_DECIMAL_H

#include <stdbool.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"

enum { NUMBER_TEXT_MAX = 64 }; /* a longer text is no number */

MUST_CHECK bool decimal_is(struct slice text);

/* Less than, equal to or greater than 0, as `a` is to `b`. Both are numbers. */
int decimal_compare(struct slice a, struct slice b);

#endif
