/* syntax.h - parses the syntax column of commands.def into a tree.
 *
 *   name        an argument, in lowercase
 *   name:type   the same with a type: key, int, float, time or pattern. Common
 *               names such as key and count imply theirs (syntax.c)
 *   WORD        a token: any other word, which is sent as it is
 *   a | b       alternatives, inside of brackets
 *   [a b]       optional
 *   (a b)       required
 *   a...        one or more times; also after a closing bracket
 *
 * The tree has the form of the arguments in COMMAND DOCS. A token at the start
 * of brackets or of an alternative becomes the `token` of what follows it.
 *
 * Pure; any thread. */
#ifndef PROTO_CALL_TABLE_SYNTAX_H
#define PROTO_CALL_TABLE_SYNTAX_H

#include "proto/base/bytes.h"
#include "proto/base/macros.h"

enum { SYNTAX_ARGS_MAX = 128 };

enum syntax_type {
    SYNTAX_STRING,
    SYNTAX_KEY,
    SYNTAX_INTEGER,
    SYNTAX_DOUBLE,
    SYNTAX_TIME,
    SYNTAX_PATTERN,
    SYNTAX_TOKEN,
    SYNTAX_ONE_OF, /* one of its children */
    SYNTAX_BLOCK,  /* all of its children */
};

struct syntax_arg {
    enum syntax_type type;
    struct slice name;  /* empty for the last three types */
    struct slice token; /* precedes the argument; may be empty */
    bool optional, multiple;
    bool multiple_token; /* the token is repeated too */
    struct syntax_arg *children, *next;
};

struct syntax {
    const struct syntax_arg *first; /* NULL if there are no arguments */
    /* private */
    struct syntax_arg args[SYNTAX_ARGS_MAX];
    unsigned n;
    const char *at;
    bool failed;
};

/* Returns false if `text` is malformed or too long. `out` points into `text`
 * and into itself. */
MUST_CHECK bool syntax_parse(const char *text, struct syntax *out);

#endif
