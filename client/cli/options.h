/* options.h - describes each option of a command in one row.
 *
 *     static const struct option_row rows[] = {
 *         {"force", NULL, OPTION_FLAG(job, force), "Overwrite existing files"},
 *         {0},
 *     };
 *     OPTIONS_FOR_ARGP(options, rows)
 *
 * The command's argp parser passes the keys that it does not know to
 * options_take(). */
#ifndef CLIENT_CLI_OPTIONS_H
#define CLIENT_CLI_OPTIONS_H

#include <argp.h>
#include <stddef.h>

#include "client/cli/parse.h"
#include "proto/base/macros.h"

struct option_value {
    enum { STORE_NOTHING, STORE_FLAG, STORE_TEXT, STORE_BITS, STORE_U32,
           STORE_U64 } kind;
    size_t offset;
    bool (*parse)(const char *text, uint64_t *out);
    uint64_t min, max;
    unsigned bits;
    int key;
};

/* Each stores into `field` of `struct type`; a field of the wrong type does not
 * compile. Texts are borrowed from argv. `max` must fit into the field. */
#define OPTION_FLAG(type, field) {OPTION_FIELD(type, field, bool: STORE_FLAG)}
#define OPTION_TEXT(type, field)                                               \
    {OPTION_FIELD(type, field, const char *: STORE_TEXT)}
#define OPTION_BITS(type, field, mask)                                         \
    {OPTION_FIELD(type, field, unsigned: STORE_BITS), .bits = (mask)}
#define OPTION_NUMBER(type, field, parse, min, max)                            \
    {OPTION_FIELD(type, field, uint32_t: STORE_U32, uint64_t: STORE_U64),      \
     parse, min, max}
#define OPTION_FIELD(type, field, ...)                                         \
    _Generic(((struct type *)0)->field, __VA_ARGS__),                          \
        offsetof(struct type, field)
/* The command's parser handles this argp key itself. */
#define OPTION_CASE(argp_key) {.key = (argp_key)}

struct option_row {
    const char *name, *arg; /* "rate", "SIZE" */
    struct option_value value;
    const char *help;
    const char *error; /* for a bad number, with at most one %s for its text;
                          NULL: a message with the range */
    int letter;        /* the short form, if any */
    int flags, group;  /* as in struct argp_option */
};

/* Defines `name`, argp's table for `rows`. It is filled before main(), so that
 * a constant `struct argp` can point to it. */
#define OPTIONS_FOR_ARGP(name, rows)                                           \
    static struct argp_option name[ARRAY_LEN(rows)];                           \
    __attribute__((constructor)) static void fill_##name(void)                 \
    {                                                                          \
        options_fill(rows, name);                                              \
    }
void options_fill(const struct option_row *rows, struct argp_option *out);

/* Stores the option `key` in `args`, the struct that the rows name. Calls
 * argp_error() for a bad number. ARGP_ERR_UNKNOWN: no row stores this key. */
error_t options_take(const struct option_row *rows, void *args, int key,
                     const char *arg, const struct argp_state *state);

#endif
