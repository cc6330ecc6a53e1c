/* float80.c - see float80.h. */
#include "node/machine/types/float80.h"

#include <assert.h>
#include <stdckdint.h>

#include "proto/call/calls.h"

enum {
    EXPONENT_MAX = 16384 - 64,
    EXPONENT_LEAST = -16446 - 63, /* that of half the smallest denormal */
    DIGITS_MAX = 4933,            /* digits before the point */
    ZEROES_MAX = 4951,            /* leading zeroes after the point */
    DECIMALS = 17,
    FIVES_MAX = 27, /* 5^27 fits into a limb */
    /* 64-bit limbs per number. The largest number arises in from_decimal(),
     * when it scales up to divide by 5^(FLOAT80_TEXT_SIZE + ZEROES_MAX). */
    LIMBS = 384,
};

/* ---- natural numbers ---- */

struct natural {
    uint32_t n; /* limbs in use; the highest is not 0 */
    uint64_t limbs[LIMBS];
};

static void set(struct natural *x, uint64_t value)
{
    x->n = value != 0;
    x->limbs[0] = value;
}

static void trim(struct natural *x)
{
    while (x->n && !x->limbs[x->n - 1])
        x->n--;
}

static int bits(const struct natural *x)
{
    return x->n ? (int)x->n * 64 - __builtin_clzll(x->limbs[x->n - 1]) : 0;
}

static void multiply_add(struct natural *x, uint64_t by, uint64_t carry)
{
    for (uint32_t i = 0; i < x->n; i++) {
        unsigned __int128 product = (unsigned __int128)x->limbs[i] * by + carry;
        x->limbs[i] = (uint64_t)product;
        carry = (uint64_t)(product >> 64);
    }
    assert(x->n < LIMBS);
    if (carry)
        x->limbs[x->n++] = carry;
}

static void subtract(struct natural *x, uint64_t less)
{
    for (uint32_t i = 0; i < x->n; i++)
        less = ckd_sub(&x->limbs[i], x->limbs[i], less);
    trim(x);
}

/* Divides `x` in place and returns the remainder. */
static uint64_t divide(struct natural *x, uint64_t by)
{
    uint64_t rest = 0;

    for (uint32_t i = x->n; i--;) {
        unsigned __int128 part = (unsigned __int128)rest << 64 | x->limbs[i];
        x->limbs[i] = (uint64_t)(part / by);
        rest = (uint64_t)part - x->limbs[i] * by;
    }
    trim(x);
    return rest;
}

static void shift_up(struct natural *x, int by)
{
    uint32_t limbs = x->n ? (uint32_t)by / 64 : 0;

    multiply_add(x, (uint64_t)1 << (by % 64), 0);
    assert(x->n + limbs < LIMBS);
    memmove(x->limbs + limbs, x->limbs, x->n * sizeof *x->limbs);
    memset(x->limbs, 0, limbs * sizeof *x->limbs);
    x->n += limbs;
}

/* Shifts right by at least 1, rounding to nearest even. `more` is the sticky
 * bit: nonzero low bits have already been dropped. */
static void shift_down(struct natural *x, int by, bool more)
{
    uint32_t limbs = MIN_OF((uint32_t)(by - 1) / 64, x->n);

    for (uint32_t i = 0; i < limbs; i++)
        more = more || x->limbs[i];
    x->n -= limbs;
    memmove(x->limbs, x->limbs + limbs, x->n * sizeof *x->limbs);
    more |= divide(x, (uint64_t)1 << ((by - 1) % 64)) != 0;
    if (divide(x, 2) && (more || (x->n && x->limbs[0] & 1)))
        multiply_add(x, 1, 1);
}

static uint64_t power(uint64_t base, int n)
{
    uint64_t result = 1;

    while (n--)
        result *= base;
    return result;
}

/* Rounds x * 2^exponent. With the sticky bit `more`, x must exceed 64 bits. */
static struct float80 rounded(struct natural *x, int exponent, bool more,
                              bool minus)
{
    if (!x->n)
        return (struct float80){0};
    while (bits(x) != 64) { /* rounding up may yield 65 bits */
        int over = bits(x) - 64;
        if (over > 0)
            shift_down(x, over, more);
        else
            shift_up(x, -over);
        exponent += over;
    }
    return (struct float80){x->limbs[0], exponent, minus,
                            exponent > EXPONENT_MAX};
}

/* ---- parsing ---- */

/* Consumes the next byte if it is `one` or `other`. */
static bool consume(struct reader *r, uint8_t one, uint8_t other)
{
    bool is = reader_left(r) && (*r->at == one || *r->at == other);

    r->at += is;
    return is;
}

static bool consume_sign(struct reader *r)
{
    return consume(r, '+', '-') && r->at[-1] == '-';
}

/* Consumes and returns the next digit, or returns -1. */
static int take_digit(struct reader *r, int base)
{
    int c = reader_left(r) ? *r->at : 0, small = c | 0x20;
    int digit = c >= '0' && c <= '9'           ? c - '0'
                : small >= 'a' && small <= 'f' ? small - 'a' + 10
                                               : base;

    r->at += digit < base;
    return digit < base ? digit : -1;
}

/* Parses digits with an optional point. `*decimals` counts those after it. */
static bool take_digits(struct reader *r, int base, struct natural *x,
                        int *decimals)
{
    int n = 0, digit;

    set(x, 0);
    for (; (digit = take_digit(r, base)) >= 0; n++)
        multiply_add(x, (uint64_t)base, (uint64_t)digit);
    *decimals = 0;
    if (consume(r, '.', '.'))
        for (; (digit = take_digit(r, base)) >= 0; ++*decimals)
            multiply_add(x, (uint64_t)base, (uint64_t)digit);
    return n + *decimals;
}

static bool take_exponent(struct reader *r, int *out)
{
    enum { FAR_BEYOND = 1000000 };
    bool minus = consume_sign(r);
    int digit = take_digit(r, 10);

    if (digit < 0)
        return false;
    for (*out = 0; digit >= 0; digit = take_digit(r, 10))
        *out = MIN_OF(*out * 10 + digit, FAR_BEYOND);
    *out = minus ? -*out : *out;
    return true;
}

/* Converts x * 10^exponent, for x > 0. Returns false if it is far out of
 * range. */
static bool from_decimal(struct natural *x, int exponent, bool minus,
                         struct float80 *out)
{
    int digits = bits(x) * 30103 / 100000, up = 0;
    bool more = false;

    if (digits + exponent > DIGITS_MAX + 1 ||
        digits + exponent < -ZEROES_MAX - 1)
        return false;
    for (int n = exponent; n > 0; n -= FIVES_MAX)
        multiply_add(x, power(5, MIN_OF(n, FIVES_MAX)), 0);
    if (exponent < 0) /* scale for a 66-bit quotient; 5 is 2^2.32193 */
        up = MAX_OF(68 + -exponent * 2322 / 1000 - bits(x), 0);
    shift_up(x, up);
    for (int n = -exponent; n > 0; n -= FIVES_MAX)
        more |= divide(x, power(5, MIN_OF(n, FIVES_MAX))) != 0;
    *out = rounded(x, exponent - up, more, minus);
    return true;
}

bool float80_parse(struct slice text, struct float80 *out)
{
    struct natural x;
    struct reader r;
    struct slice rest;
    int decimals, exponent = 0;
    bool minus, hex;

    if (!text.size || text.size >= FLOAT80_TEXT_SIZE)
        return false;
    r = reader_of(text);
    minus = consume_sign(&r);
    rest = slice_of(r.at, reader_left(&r));
    *out = (struct float80){.minus = minus, .infinite = true};
    if (call_word_is(rest, "INF") || call_word_is(rest, "INFINITY"))
        return true;
    hex = rest.size > 2 && r.at[0] == '0' && (r.at[1] | 0x20) == 'x';
    r.at += hex ? 2 : 0;
    if (!take_digits(&r, hex ? 16 : 10, &x, &decimals) ||
        ((hex ? consume(&r, 'p', 'P') : consume(&r, 'e', 'E')) &&
         !take_exponent(&r, &exponent)) ||
        reader_left(&r))
        return false;
    if (hex || !x.n)
        *out = rounded(&x, exponent - 4 * decimals, false, minus);
    else if (!from_decimal(&x, exponent - decimals, minus, out))
        return false;
    return !out->infinite && out->exponent >= EXPONENT_LEAST;
}

/* ---- adding and writing ---- */

struct float80 float80_sum(struct float80 a, struct float80 b)
{
    bool swap = a.exponent != b.exponent ? a.exponent < b.exponent
                                         : a.mantissa < b.mantissa;
    struct float80 large = swap ? b : a, small = swap ? a : b;
    struct natural x;

    if (a.infinite || b.infinite)
        return a.infinite ? a : b;
    if (!a.mantissa || !b.mantissa)
        return a.mantissa ? a : b;
    /* Ignore an operand that is too small to affect even the rounding. */
    if (large.exponent - small.exponent > 128)
        return large;
    set(&x, large.mantissa);
    shift_up(&x, large.exponent - small.exponent);
    if (a.minus == b.minus)
        multiply_add(&x, 1, small.mantissa);
    else
        subtract(&x, small.mantissa);
    return rounded(&x, small.exponent, false, large.minus);
}

const struct float80 float80_max = {.mantissa = UINT64_MAX,
                                    .exponent = EXPONENT_MAX};

bool float80_less(struct float80 a, struct float80 b)
{
    struct float80 difference = float80_sum(a, float80_negated(b));

    if (a.infinite && b.infinite)
        return a.minus && !b.minus;
    return difference.minus && (difference.mantissa || difference.infinite);
}

struct slice float80_text(struct float80 x, char room[FLOAT80_TEXT_SIZE])
{
    const uint64_t unit = power(10, DECIMALS);
    char *end = room + FLOAT80_TEXT_SIZE, *at = end;
    struct natural n;
    bool minus;

    assert(!x.infinite);
    set(&n, x.mantissa);
    multiply_add(&n, unit, 0);
    if (x.exponent < 0)
        shift_down(&n, -x.exponent, false);
    else
        shift_up(&n, x.exponent);
    minus = x.minus && n.n;
    for (int part = 0; part < 2 || n.n; part++) {
        uint64_t digits = divide(&n, unit);
        for (int i = 0; i < DECIMALS; i++, digits /= 10)
            *--at = (char)('0' + digits % 10);
        if (!part)
            *--at = '.';
    }
    while (at[0] == '0' && at[1] != '.')
        at++;
    while (end[-1] == '0')
        end--;
    end -= end[-1] == '.';
    if (minus)
        *--at = '-';
    return slice_of(at, (size_t)(end - at));
}
