/* float80.h - addition with 64-bit mantissas, as Redis does it on x86.
 *
 * HINCRBYFLOAT stores the text of a sum, so every replica must compute the same
 * text, but `long double` differs between CPUs. This module implements the x87
 * format in integers, rounding to nearest even. It is more precise than the x87
 * only for numbers below 2^-16382, whose text is 0.
 *
 * Pure; any thread. */
#ifndef NODE_MACHINE_TYPES_FLOAT80_H
#define NODE_MACHINE_TYPES_FLOAT80_H

#include "proto/base/bytes.h"

enum { FLOAT80_TEXT_SIZE = 5120 }; /* enough for any number */

/* The value is mantissa x 2^exponent. A zeroed struct is 0. */
struct float80 {
    uint64_t mantissa; /* 0, or its highest bit is set */
    int32_t exponent;
    bool minus, infinite;
};

/* Parses what strtold() accepts: decimal, hexadecimal or "inf". Returns false
 * for whitespace or other extra text, NaN, overflow, or underflow to 0. */
MUST_CHECK bool float80_parse(struct slice text, struct float80 *out);

/* Returns a + b, which is infinite on overflow or if an operand is infinite. */
struct float80 float80_sum(struct float80 a, struct float80 b);

extern const struct float80 float80_max; /* the largest finite number */

static inline struct float80 float80_negated(struct float80 x)
{
    x.minus = !x.minus;
    return x;
}

/* Returns true if a < b. Either may be infinite. */
bool float80_less(struct float80 a, struct float80 b);

/* Formats a finite `x` in `room` like "%.17Lf", without trailing zeroes, a
 * trailing point, or a sign on 0. */
struct slice float80_text(struct float80 x, char room[FLOAT80_TEXT_SIZE]);

#endif
