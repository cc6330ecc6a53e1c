/* command_docs.h - the documentation columns of commands.def.
 *
 * They are in their own library, which clients do not link. */
#ifndef PROTO_CALL_TABLE_COMMAND_DOCS_H
#define PROTO_CALL_TABLE_COMMAND_DOCS_H

#include "proto/base/bytes.h"

struct command_doc {
    const char *name;   /* "get" or "config|get" */
    const char *syntax; /* of the arguments after the name: syntax.h */
    const char *summary;
    const char *group;              /* NULL for a subcommand */
    const char *since, *complexity; /* may be NULL */
};

/* The supported commands and subcommands, sorted by name. */
extern const struct command_doc command_docs[];
extern const unsigned command_docs_count;

/* Returns NULL for an unknown name. Ignores case. */
const struct command_doc *command_doc_find(struct slice name);

#endif
