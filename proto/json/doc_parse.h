/* doc_parse.h - converts JSON text (RFC 8259) to compact form (doc.h), and
 * back to indented text. Pure; any thread. */
#ifndef PROTO_JSON_DOC_PARSE_H
#define PROTO_JSON_DOC_PARSE_H

#include "proto/json/doc.h"

struct doc_parsed {
    struct slice value; /* in compact form */
    unsigned depth;     /* 0 for a scalar */
    const char *error;  /* static; NULL on success */
    size_t at;          /* offset of the error in the input */
};

/* `room` receives the value, and needs `text.size` bytes. A repeated name keeps
 * its first position and its last value. Unpaired surrogates, and numbers that
 * overflow a double, are errors. */
MUST_CHECK struct doc_parsed doc_parse(struct doc_budget *b, struct slice text,
                                       uint8_t *room);

struct doc_style {
    struct slice indent;  /* once per level, at the start of a line */
    struct slice newline;
    struct slice space;   /* after a colon */
};

/* Appends a compact value in this style. Stops early, and returns false, once
 * it has appended more than `most` bytes. */
MUST_CHECK bool doc_format(struct doc_budget *b, struct slice value,
                           const struct doc_style *style, size_t most,
                           struct buf *out);

#endif
