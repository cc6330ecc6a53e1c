/* command_table.c - the commands that rules can name, and their categories.
 *
 * The positions of the rows are never stored or sent. */
#include "proto/auth/command_rules.h"
#include "proto/call/table/trait_letters.h"

enum {
#define X(constant, name) constant = CATEGORY_##constant,
    COMMAND_CATEGORY_LIST(X)
#undef X
};

const char *const command_categories[COMMAND_CATEGORIES] = {
#define X(constant, name) name,
    COMMAND_CATEGORY_LIST(X)
#undef X
};

#define ROW(name, arity, categories)                                           \
    {name, (categories) | ((categories) & FAST ? 0 : SLOW), arity},
#define OF_TRAITS(t)                                                           \
    (((t) & W ? WRITE : READ) | ((t) & F ? FAST : 0) | ((t) & B ? BLOCKING : 0))

const struct command_row command_table[] = {
#define CALL(constant, number, name, function, family, arity, traits, first,   \
             last, step, counted, level, categories, ...)                      \
    ROW(name, arity, (categories) != 0 ? (categories) | OF_TRAITS(traits) : 0)
#define COMMAND(name, arity, first, last, step, handler, categories, ...)      \
    ROW(name, arity, categories)
#define SUBCOMMAND(name, arity, categories, ...) ROW(name, arity, categories)
#define UNSUPPORTED(name, categories) ROW(name, 0, categories)
#include "proto/call/table/commands.def"
};

const unsigned command_table_rows = ARRAY_LEN(command_table);
_Static_assert(ARRAY_LEN(command_table) <= COMMAND_ROWS_MAX, "a bit per row");
