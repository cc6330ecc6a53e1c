/* jsonpath.h - JSONPath (RFC 9535) without functions, on compact text (doc.h).
 *
 * As in Redis, a name after a dot may have digits first, or punctuation
 * (`$.1`, `$.gift-note`, `$.a:b`), and a bracket may follow a dot. A legacy
 * path (`.`, `.a`, `a[0]`) lacks the `$`.
 *
 * jsonpath.c parses, and jsonpath_select.c evaluates. Pure; any thread. */
#ifndef PROTO_JSON_JSONPATH_H
#define PROTO_JSON_JSONPATH_H

#include "proto/json/doc.h"

enum { JSONPATH_BYTES_MAX = 4096, JSONPATH_NESTING_MAX = 64 };

/* Zero it before its first use. */
struct jsonpath {
    bool legacy;
    bool singular;       /* only single names and indexes */
    unsigned first, last; /* its segments; 0 if it is the root */
    struct buf terms;    /* jsonpath_terms.h */
    struct buf literals; /* names and values, in compact form */
};

/* Replaces `*path`. Returns NULL, or a static error with its offset in
 * `*at`. */
MUST_CHECK const char *jsonpath_parse(struct slice text, struct jsonpath *path,
                                      size_t *at);
void jsonpath_release(struct jsonpath *path);

struct jsonpath_match {
    struct slice name;  /* as in struct doc_node */
    struct slice value; /* exactly */
    unsigned depth;     /* 0 for the root */
};

/* Appends a struct jsonpath_match for each node that the path selects. */
void jsonpath_select(struct doc_budget *b, struct jsonpath *path,
                     struct slice document, struct buf *matches);
/* Likewise without the last segment of a singular path that is not the root.
 * Returns that segment's name in quotes, or nothing if it is an index. */
struct slice jsonpath_select_parent(struct doc_budget *b, struct jsonpath *path,
                                    struct slice document, struct buf *matches);

/* A segment of a singular path. */
struct jsonpath_step {
    struct slice name; /* in quotes; empty for an index */
    int64_t index;
    unsigned next; /* 0 after the last */
};
struct jsonpath_step jsonpath_step_at(const struct jsonpath *path,
                                      unsigned segment);

#endif
