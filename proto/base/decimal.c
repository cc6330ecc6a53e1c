/* decimal.c - see decimal.h. */
#include "proto/base/decimal.h"

#include <assert.h>
#include <string.h>

static const int64_t exponent_max = 100000000000000000;

/* The number 0.DIGITS * 10^exponent, without leading or trailing zero
 * digits. */
struct decimal {
    bool minus;
    int64_t exponent;
    unsigned n; /* digit count; 0 if the number is zero */
    uint8_t digits[NUMBER_TEXT_MAX];
};

static bool is_digit(const uint8_t *at, const uint8_t *end)
{
    return at < end && *at >= '0' && *at <= '9';
}

static const uint8_t *read_sign(const uint8_t *at, const uint8_t *end,
                                bool *minus)
{
    *minus = at < end && *at == '-';
    return at + (at < end && (*at == '+' || *at == '-'));
}

/* Appends digits to `d`, skipping the number's leading zeros. */
static const uint8_t *read_digits(const uint8_t *at, const uint8_t *end,
                                  struct decimal *d)
{
    for (; is_digit(at, end); at++)
        if (d->n || *at != '0')
            d->digits[d->n++] = *at;
    return at;
}

/* Returns the end of the exponent, or NULL if it has no digits. */
static const uint8_t *read_exponent(const uint8_t *at, const uint8_t *end,
                                    int64_t *out)
{
    bool minus;
    int64_t v = 0;

    at = read_sign(at, end, &minus);
    if (!is_digit(at, end))
        return NULL;
    for (; is_digit(at, end); at++)
        v = MIN_OF(v * 10 + (*at - '0'), exponent_max);
    *out = minus ? -v : v;
    return at;
}

static bool parse(struct slice text, struct decimal *d)
{
    const uint8_t *at = text.data, *end = at + text.size, *from;
    int64_t exponent = 0;
    size_t n;

    *d = (struct decimal){0};
    if (!text.size || text.size > NUMBER_TEXT_MAX)
        return false;
    from = at = read_sign(at, end, &d->minus);
    at = read_digits(at, end, d);
    n = (size_t)(at - from);
    d->exponent = d->n;
    if (at < end && *at == '.') {
        from = at + 1;
        at = read_digits(from, end, d);
        n += (size_t)(at - from);
        /* With no integer part, lower the exponent by the fraction's leading
         * zeros. */
        if (!d->exponent)
            d->exponent = (int64_t)d->n - (at - from);
    }
    if (n && at < end && (*at == 'e' || *at == 'E'))
        at = read_exponent(at + 1, end, &exponent);
    d->exponent += exponent;
    while (d->n && d->digits[d->n - 1] == '0')
        d->n--;
    return n && at == end;
}

bool decimal_is(struct slice text)
{
    struct decimal d;

    return parse(text, &d);
}

/* Compares the absolute values of two nonzero numbers. */
static int compare_magnitudes(const struct decimal *a, const struct decimal *b)
{
    int order;

    if (a->exponent != b->exponent)
        return a->exponent > b->exponent ? 1 : -1;
    order = memcmp(a->digits, b->digits, MIN_OF(a->n, b->n));
    return order ? order : (a->n > b->n) - (a->n < b->n);
}

static int sign(const struct decimal *d)
{
    return !d->n ? 0 : d->minus ? -1 : 1;
}

int decimal_compare(struct slice a, struct slice b)
{
    struct decimal x, y;

    if (!parse(a, &x) || !parse(b, &y))
        assert(!"a text that is no number");
    if (sign(&x) != sign(&y) || !sign(&x))
        return sign(&x) - sign(&y);
    return sign(&x) * compare_magnitudes(&x, &y);
}

unsigned decimal_write(char *at, int64_t v)
{
    uint64_t u = v < 0 ? 0 - (uint64_t)v : (uint64_t)v;
    unsigned size = v < 0 ? 2 : 1;

    for (uint64_t power = 10; power <= u; power *= 10) /* 10^19 fits */
        size++;
    if (v < 0)
        *at = '-';
    at += size;
    do {
        *--at = (char)('0' + u % 10);
        u /= 10;
    } while (u);
    return size;
}
