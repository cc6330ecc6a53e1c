/* jsonpath_terms.h - the syntax tree of a path; only for jsonpath*.c.
 *
 * Terms are numbered from 1, and each comes after its children. */
#ifndef PROTO_JSON_JSONPATH_TERMS_H
#define PROTO_JSON_JSONPATH_TERMS_H

#include "proto/json/jsonpath.h"

enum term_kind {
    /* Segments. Their children are selectors. */
    TERM_CHILD, TERM_DESCENDANT,
    /* Selectors. A filter's child is an expression. */
    TERM_NAME, TERM_INDEX, TERM_WILDCARD, TERM_SLICE, TERM_FILTER,
    /* Expressions. The children of `$` and `@` are segments. */
    TERM_OR, TERM_AND, TERM_NOT, TERM_COMPARE, TERM_ROOT, TERM_CURRENT,
    TERM_LITERAL,
};

/* The outcomes of a comparison. An operator is the set that it accepts. */
enum { IS_LESS = 1, IS_EQUAL = 2, IS_GREATER = 4, IS_UNORDERED = 8 };

struct term {
    enum term_kind kind;
    unsigned child, next;     /* the first child, and the next sibling */
    unsigned accepts;         /* COMPARE */
    int64_t start, end, step; /* SLICE; an INDEX has only `start` */
    size_t at, size;          /* NAME, LITERAL: its place in `literals` */
    struct slice found;       /* ROOT: its first node in the current document */
};

static inline struct term *term_at(const struct jsonpath *path, unsigned number)
{
    return (struct term *)(void *)path->terms.data + (number - 1);
}

static inline unsigned term_count(const struct jsonpath *path)
{
    return (unsigned)(path->terms.size / sizeof(struct term));
}

#endif
