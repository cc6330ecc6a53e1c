/* json_seek.h - finds nodes in an indexed document (json_index.h), and merges
 * into them, without reading what lies between. Results are arbitrary once the
 * call has stopped. */
#ifndef NODE_MACHINE_TYPES_JSON_JSON_SEEK_H
#define NODE_MACHINE_TYPES_JSON_JSON_SEEK_H

#include "node/machine/types/json/json_index.h"
#include "proto/json/jsonpath.h"

/* Offsets in the text. All zero is the root. */
struct json_node {
    size_t name, start; /* equal unless it is a member */
    unsigned depth;
    /* Set by json_seek_end(): */
    size_t end;
    uint32_t length; /* of an array, object or string; otherwise 0 */
};

/* These replace `*node` with a descendant, or return false if there is none.
 * A singular path is followed up to the segment `until`, or with 0 to its end.
 * A negative index finds nothing. */
bool json_seek_path(struct json_index *x, const struct jsonpath *path,
                    unsigned until, struct json_node *node);
bool json_seek_element(struct json_index *x, int64_t index,
                       struct json_node *node);
void json_seek_end(struct json_index *x, struct json_node *node);

/* Appends the edits (struct json_edit) that merge the object `patch` into the
 * object `node`, with the result of doc_merge(). */
void json_seek_merge(struct json_index *x, const struct json_node *node,
                     struct slice patch, struct buf *edits);

#endif
