/* number.c - see number.h. */
#include "node/machine/types/number.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

bool number_parse(struct slice text, double *out)
{
    char copy[NUMBER_TEXT_MAX + 1];

    if (!decimal_is(text))
        return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    *out = strtod(copy, NULL);
    return isfinite(*out);
}

/* The fewest digits that read back as `v`: d.ddde[+-]xx. */
static void shortest(double v, char *text, size_t size)
{
    for (int precision = 0; precision <= 16; precision++) {
        snprintf(text, size, "%.*e", precision, v);
        if (precision == 16 || strtod(text, NULL) == v)
            return;
    }
}

unsigned number_print(double v, char out[NUMBER_TEXT_MAX])
{
    const size_t size = NUMBER_TEXT_MAX;
    char text[40], all[20];
    unsigned n = 0;
    int exponent, length;
    const char *sign = v < 0 ? "-" : "";

    if (v == 0)
        return (unsigned)snprintf(out, size, "0"); /* -0 too */
    shortest(fabs(v), text, sizeof text);
    for (const char *at = text; *at != 'e'; at++)
        if (*at != '.')
            all[n++] = *at;
    exponent = (int)strtol(strchr(text, 'e') + 1, NULL, 10);
    while (n > 1 && all[n - 1] == '0')
        n--;
    all[n] = 0;
    if (exponent < -7 || exponent >= 21)
        length = snprintf(out, size, "%s%c%s%se%+d", sign, all[0],
                          n > 1 ? "." : "", all + 1, exponent);
    else if (exponent < 0)
        length = snprintf(out, size, "%s0.%.*s%s", sign, -exponent - 1,
                          "0000000", all);
    else if ((int)n > exponent + 1)
        length = snprintf(out, size, "%s%.*s.%s", sign, exponent + 1, all,
                          all + exponent + 1);
    else
        length = snprintf(out, size, "%s%s%.*s", sign, all,
                          exponent + 1 - (int)n, "000000000000000000000");
    assert(length > 0 && (size_t)length < size);
    return (unsigned)length;
}
