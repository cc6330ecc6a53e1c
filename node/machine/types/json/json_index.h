/* json_index.h - the indexed form of a document (feature level 9), of which a
 * command reads and writes only the chunks that it needs.
 *
 * The list's elements are
 *
 *   root | group | its chunks | group | its chunks ...
 *
 * The root has a summary (json_summary.h) of each group, and a group has one of
 * each chunk. A chunk is 2 to 4 KiB of text. The collection's note is
 *
 *   u32 size | u32 checksum of the root
 *
 * Once the call has stopped, the functions return false or an empty slice. */
#ifndef NODE_MACHINE_TYPES_JSON_JSON_INDEX_H
#define NODE_MACHINE_TYPES_JSON_JSON_INDEX_H

#include "node/machine/calls/call.h"
#include "node/machine/types/json/json_summary.h"

enum { JSON_CHUNK_MIN = 2048, JSON_CHUNK_MAX = 4096 };
/* copy_items_level() recognizes the form by this size too. */
enum { JSON_INDEX_NOTE_BYTES = 8 };

/* A group or a chunk. */
struct json_piece {
    size_t entry;         /* offset of its summary */
    size_t start, place;  /* in the text, and in the list */
    struct slice content; /* empty until it is loaded */
};

struct json_pieces {
    struct slice summaries;
    struct json_piece first, current;
};

struct json_index {
    struct call *c;
    struct doc_budget *budget;
    struct collection *k; /* NULL if the document has no index */
    size_t size, groups_loaded, chunks_loaded;
    struct json_pieces groups, chunks; /* the chunks of the current group */
};

/* Replaces `size` bytes at offset `at`. It must not change the nesting of the
 * text after it. */
struct json_edit {
    size_t at, size;
    struct slice with;
};

/* Hashes of names (json_summary_hash()). With none, any name will do. */
struct json_names {
    size_t n;
    uint16_t hashes[16];
};

/* Reads the root. `x` must have its call, budget and collection. */
bool json_index_open(struct json_index *x);
/* Returns a part of the text, which is valid until the key is written. */
struct slice json_index_read(struct json_index *x, size_t at, size_t size);
/* Moves the cursor past `n` commas at its depth, and returns true, or else past
 * the end of that level. `units` counts from 0. With `names`, `n` must be 1,
 * and commas before other names may be passed without being counted. */
bool json_index_advance(struct json_index *x, struct json_cursor *cursor,
                        uint32_t n, const struct json_names *names);
/* Requests all pages, for a call that will run again. */
void json_index_prefetch(struct json_index *x);

/* Appends the text from `start` to `end`, with `n` edits that lie within it.
 * Edits are always sorted, and do not overlap. */
void json_index_render(struct json_index *x, size_t start, size_t end,
                       const struct json_edit *edits, size_t n,
                       struct buf *out);
/* Both leave collection_end() to the caller, and `x` unusable. */
void json_index_edit(struct json_index *x, const struct json_edit *edits,
                     size_t n);
void json_index_build(struct call *c, struct collection *empty,
                      struct slice text);

#endif
