/* machine_number.c - INCR and INCR_FLOAT.
 *
 * An integer is what a counter's own text looks like: an optional minus, no
 * leading zeroes, within 64 bits. Floats: types/number.h. */
#include "node/machine/machine_state.h"

#include <assert.h>
#include <math.h>
#include <stdckdint.h>
#include <stdio.h>

#include "node/machine/types/float80.h"
#include "node/machine/types/number.h"
#include "proto/call/calls.h"
#include "proto/old_levels.h"

void machine_number_locale(void)
{
    char text[8];

    snprintf(text, sizeof text, "%.1f", 0.5);
    assert(!strcmp(text, "0.5"));
}

/* ---- the operations ---- */

/* Is the whole text there that the number would be? A longer one is none. */
static bool readable(const struct current *c, struct result *r)
{
    if (c->size > NUMBER_TEXT_MAX) {
        r->status = STATUS_NOT_A_NUMBER;
        return false;
    }
    if (c->v.bytes.size < c->size) { /* cut off */
        r->status = STATUS_BUSY;
        return false;
    }
    return true;
}

/* With EXPIRE_NX a key that has a deadline keeps it: the first hit of a counter
 * sets when it ends, the others only count. */
static struct operation timed(const struct operation *o,
                              const struct current *c)
{
    struct operation out = *o;

    if (o->flags & OPERATION_EXPIRE_NX && c->present && c->v.expire_at_ms)
        out.flags &= ~(uint32_t)(OPERATION_TTL | OPERATION_DEADLINE);
    return out;
}

static void store_text(struct doing *d, const struct operation *o,
                       const struct current *c, const char *text,
                       unsigned size, struct result *r)
{
    const struct operation to_store = timed(o, c);
    uint8_t *at = machine_store(d, &to_store, c, size, r);

    if (r->status != STATUS_OK)
        return;
    if (at)
        memcpy(at, text, size);
    r->value = (struct piece){.where = PIECE_OUT, .size = size,
                              .offset = d->s->out.size};
    buf_append(&d->s->out, text, size);
}

void machine_incr(struct doing *d, const struct operation *o,
                  struct result *r)
{
    struct current c;
    int64_t number = 0;
    char text[24];

    if (!machine_begin(d, o, &c, r) || (c.present && !readable(&c, r)))
        return;
    if (c.present && !call_word_integer(c.v.bytes, &number)) {
        r->status = STATUS_NOT_A_NUMBER;
        return;
    }
    if (ckd_add(&number, number, (int64_t)o->argument)) {
        r->status = STATUS_OVERFLOW;
        return;
    }
    store_text(d, o, &c, text, decimal_write(text, number), r);
    if (r->status == STATUS_OK)
        r->argument = (uint64_t)number;
}

/* Adds like INCRBYFLOAT, taking `delta` as its shortest decimal text. Returns
 * the size of the sum in `text`, or 0 if the operands need an exponent: 17
 * decimal places would lose small numbers, and make large ones too long. */
static unsigned add_decimal(const struct current *c, double number,
                            double delta, char text[NUMBER_TEXT_MAX])
{
    const double magnitude = MAX_OF(fabs(number), fabs(delta));
    char room[FLOAT80_TEXT_SIZE];
    struct float80 was = {0}, by;
    struct slice sum;

    if (magnitude < 1e-7 || magnitude >= 1e21 ||
        (c->present && !float80_parse(c->v.bytes, &was)) ||
        !float80_parse(slice_of(text, number_print(delta, text)), &by))
        return 0;
    sum = float80_text(float80_sum(was, by), room);
    assert(sum.size <= NUMBER_TEXT_MAX);
    memcpy(text, sum.data, sum.size);
    return (unsigned)sum.size;
}

void machine_incr_float(struct doing *d, const struct operation *o,
                        struct result *r)
{
    struct current c;
    double number = 0, delta;
    char text[NUMBER_TEXT_MAX];
    unsigned size = 0;

    if (!machine_begin(d, o, &c, r) || (c.present && !readable(&c, r)))
        return;
    memcpy(&delta, &o->argument, sizeof delta);
    if (c.present && !number_parse(c.v.bytes, &number)) {
        r->status = STATUS_NOT_A_NUMBER;
        return;
    }
    if (!isfinite(number + delta)) {
        r->status = STATUS_OVERFLOW;
        return;
    }
    if (d->s->entry.level >= LEVEL_OF_DECIMAL_FLOATS)
        size = add_decimal(&c, number, delta, text);
    if (!size)
        size = number_print(number + delta, text);
    store_text(d, o, &c, text, size, r);
}
