/* decimal.h - validation and exact comparison of decimal strings.
 *
 * A number is [+-] digits [. digits] [e [+-] digits], with a digit before the
 * exponent, at most 64 bytes, and no spaces or trailing text. Numbers are
 * compared digit by digit, so the order is exact and the same on every machine:
 * 10 > 9.99, 2.50 = 2.5, -0 = 0, and 9007199254740993 > 9007199254740992.
 * Exponents beyond 10^17 count as 10^17.
 *
 * Pure; any thread. */
#ifndef PROTO_BASE_DECIMAL_H
#define PROTO_BASE_DECIMAL_H

#include "proto/base/bytes.h"
#include "proto/base/macros.h"

enum { NUMBER_TEXT_MAX = 64 }; /* longer strings are rejected */

MUST_CHECK bool decimal_is(struct slice text);

/* Compares two valid numbers, with a result like that of strcmp(). */
int decimal_compare(struct slice a, struct slice b);

/* Writes an integer, much faster than snprintf() and without a NUL. Returns its
 * size, which is at most 20 bytes. */
unsigned decimal_write(char *at, int64_t v);

#endif
