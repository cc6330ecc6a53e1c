/* options.c - see options.h. */
#include "client/cli/options.h"

#include <inttypes.h>

enum { KEY_FIRST_ROW = 4096 }; /* above the keys of OPTION_CASE */

static int key_of(const struct option_row *rows, const struct option_row *row)
{
    if (row->value.kind == STORE_NOTHING)
        return row->value.key;
    return row->letter ? row->letter : KEY_FIRST_ROW + (int)(row - rows);
}

void options_fill(const struct option_row *rows, struct argp_option *out)
{
    for (const struct option_row *r = rows; r->name; r++)
        *out++ = (struct argp_option){r->name,  key_of(rows, r), r->arg,
                                      r->flags, r->help,         r->group};
}

static uint64_t number(const struct option_row *row, const char *arg,
                       const struct argp_state *state)
{
    const struct option_value *v = &row->value;
    uint64_t n;

    if (v->parse(arg, &n) && n >= v->min && n <= v->max)
        return n;
    if (row->error)
        argp_error(state, row->error, arg);
    else
        argp_error(state, "--%s takes a number from %" PRIu64 " to %" PRIu64
                          ", not '%s'", row->name, v->min, v->max, arg);
    return 0;
}

error_t options_take(const struct option_row *rows, void *args, int key,
                     const char *arg, const struct argp_state *state)
{
    const struct option_row *row = rows;
    void *field;

    while (row->name && key_of(rows, row) != key)
        row++;
    field = (char *)args + row->value.offset;
    switch (row->value.kind) {
    case STORE_NOTHING:
        return ARGP_ERR_UNKNOWN;
    case STORE_FLAG:
        *(bool *)field = true;
        break;
    case STORE_TEXT:
        *(const char **)field = arg;
        break;
    case STORE_BITS:
        *(unsigned *)field |= row->value.bits;
        break;
    case STORE_U32:
        *(uint32_t *)field = (uint32_t)number(row, arg, state);
        break;
    case STORE_U64:
        *(uint64_t *)field = number(row, arg, state);
        break;
    }
    return 0;
}
