/* command_docs.c - see command_docs.h. */
#include "proto/call/table/command_docs.h"

#include <stdlib.h>

#include "proto/call/calls.h"

const struct command_doc command_docs[] = {
#define CALL(constant, number, name, function, family, arity, traits, first,   \
             last, step, counted, level, categories, front, ...)               \
    {name, __VA_ARGS__},
#define COMMAND(name, arity, first, last, step, handler, categories, need,     \
                flags, contexts, in_script, ...)                               \
    {name, __VA_ARGS__},
#define SUBCOMMAND(name, arity, categories, front, ...) {name, __VA_ARGS__},
#include "proto/call/table/commands.def"
};

const unsigned command_docs_count = ARRAY_LEN(command_docs);

static int by_name(const void *name, const void *doc)
{
    return call_word_compare(*(const struct slice *)name,
                             ((const struct command_doc *)doc)->name);
}

const struct command_doc *command_doc_find(struct slice name)
{
    return bsearch(&name, command_docs, command_docs_count,
                   sizeof *command_docs, by_name);
}
