/* doc_edit.h - changes a document in compact form (doc.h). Pure; any thread. */
#ifndef PROTO_JSON_DOC_EDIT_H
#define PROTO_JSON_DOC_EDIT_H

#include "proto/json/doc.h"

/* Replaces `range`, a part of the document. An empty range inserts. An empty
 * `with` removes whole nodes, and the comma that separated them. */
struct doc_splice {
    struct slice range, with;
};

/* The order of splices. The next two functions require it, and report their
 * progress to the budget without spending it. */
int doc_splice_compare(const struct doc_splice *x, const struct doc_splice *y);
/* Drops splices that repeat another or lie inside one. Returns how many remain.
 * `*size` is the document's size, and becomes the result's, plus at most one
 * byte per removal. */
size_t doc_splices_prune(struct doc_budget *b, struct doc_splice *splices,
                         size_t n, size_t *size);
/* Copies the document to `room` with pruned splices, and returns the result. */
struct slice doc_splices_apply(struct doc_budget *b,
                               const struct doc_splice *splices, size_t n,
                               struct slice document, uint8_t *room);

/* Appends `target` with a merge patch applied (RFC 7396). `target` is empty if
 * there is none. `patch` must come from doc_parse(). */
void doc_merge(struct doc_budget *b, struct slice target, struct slice patch,
               struct buf *out);

#endif
