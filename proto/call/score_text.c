/* score_text.c - see score_text.h. */
#include "proto/call/score_text.h"

#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

__extension__ typedef unsigned __int128 uint128;

/* digits * 10^exponent */
struct decimal {
    uint64_t digits;
    int exponent;
};

/* Returns the shortest decimal for a non-integer above 2^-64. Generates digits
 * in exact fixed-point arithmetic until they are nearer to `d` than to its
 * neighbors. Source: Steele and White, "How to print floating-point numbers
 * accurately". */
static struct decimal shortest_fraction(double d)
{
    const uint64_t hidden = UINT64_C(1) << 52;
    struct decimal x = {(uint64_t)d, 0};
    uint128 one, rest, above = 2, below;
    uint64_t bits;
    unsigned point;

    memcpy(&bits, &d, sizeof bits);
    /* Convert the fraction to fixed point, in units of a quarter of the
     * double's last bit. */
    point = 1075 - (unsigned)(bits >> 52) + 2;
    one = (uint128)1 << point;
    rest = (uint128)(bits % hidden + hidden) << 2 & (one - 1);
    below = bits % hidden ? 2 : 1;
    do {
        rest *= 10;
        above *= 10;
        below *= 10;
        x.digits = x.digits * 10 + (uint64_t)(rest >> point);
        x.exponent--;
        rest &= one - 1;
    } while (rest >= below && one - rest >= above);
    x.digits += one - rest < above &&
                (rest >= below || 2 * rest + x.digits % 2 > one);
    return x;
}

static struct decimal rounded(double d, int digits)
{
    char text[2 * ANSWER_DOUBLE_SIZE];
    const char *at = text;
    struct decimal x = {0};

    snprintf(text, sizeof text, "%.*e", digits - 1, d);
    for (; *at != 'e'; at++)
        if (*at >= '0' && *at <= '9')
            x.digits = x.digits * 10 + (uint64_t)(*at - '0');
    x.exponent = (int)strtol(at + 1, NULL, 10) - (digits - 1);
    return x;
}

static double value_of(struct decimal x)
{
    char text[2 * ANSWER_DOUBLE_SIZE];

    snprintf(text, sizeof text, "%" PRIu64 "e%d", x.digits, x.exponent);
    return strtod(text, NULL);
}

/* Slow fallback that finds the shortest decimal for any positive number. */
static struct decimal shortest_by_trial(double d)
{
    for (int n = d < DBL_MIN ? 1 : DBL_DIG; n < DBL_DECIMAL_DIG; n++) {
        struct decimal x = rounded(d, n);
        double back = value_of(x);
        if (back == d)
            return x;
        /* If rounding went down, also try the next higher decimal. At a power
         * of two it may read back as `d` although it is further away, because
         * the doubles above `d` are twice as far apart as those below. */
        x.digits++;
        if (back < d && value_of(x) == d)
            return x;
    }
    return rounded(d, DBL_DECIMAL_DIG);
}

static int count_digits(uint64_t n)
{
    int count = 1;

    while (n /= 10)
        count++;
    return count;
}

/* Writes n / 10^decimals, and returns the end of the text. */
static char *put_fixed(char *to, uint64_t n, int decimals)
{
    char room[ANSWER_DOUBLE_SIZE], *end = room + sizeof room, *at = end;

    for (int i = 0; n || i <= decimals; i++, n /= 10) {
        if (i && i == decimals)
            *--at = '.';
        *--at = (char)('0' + n % 10);
    }
    memcpy(to, at, (size_t)(end - at));
    return to + (end - at);
}

/* Returns true if the fraction is written without an exponent. */
static bool is_plain(int decimals, int magnitude, bool as_valkey)
{
    return as_valkey ? decimals <= 6 || abs(magnitude) <= 3 : magnitude >= -6;
}

static char *put_decimal(char *to, struct decimal x, bool as_valkey)
{
    enum { ZEROS_MAX = 7 };
    int magnitude;

    for (; x.digits % 10 == 0; x.digits /= 10)
        x.exponent++;
    magnitude = x.exponent + count_digits(x.digits) - 1;
    if (x.exponent >= 0 && x.exponent <= ZEROS_MAX) {
        to = put_fixed(to, x.digits, 0);
        memset(to, '0', (size_t)x.exponent);
        return to + x.exponent;
    }
    if (x.exponent < 0 && is_plain(-x.exponent, magnitude, as_valkey))
        return put_fixed(to, x.digits, -x.exponent);
    to = put_fixed(to, x.digits, magnitude - x.exponent);
    *to++ = 'e';
    *to++ = magnitude < 0 ? '-' : '+';
    return put_fixed(to, (uint64_t)abs(magnitude), 0);
}

static size_t text_of(double score, char *text, bool as_valkey)
{
    double d = fabs(score);
    char *to = text;

    if (!isfinite(score))
        return answer_double_text(score, text);
    if (signbit(score))
        *to++ = '-';
    if (d <= 0x1p62 && d == (double)(int64_t)d)
        to = put_fixed(to, (uint64_t)d, 0);
    else if (d <= 0x1p62 && d > 0x1p-64)
        to = put_decimal(to, shortest_fraction(d), as_valkey);
    else
        to = put_decimal(to, shortest_by_trial(d), as_valkey);
    *to = '\0';
    return (size_t)(to - text);
}

size_t score_text(double score, char text[ANSWER_DOUBLE_SIZE])
{
    return text_of(score, text, false);
}

size_t score_text_of_argument(double d, char text[ANSWER_DOUBLE_SIZE])
{
    return text_of(d == 0 ? 0 : d, text, true);
}
