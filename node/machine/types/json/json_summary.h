/* json_summary.h - scans a document in pieces, and describes a piece so that a
 * later scan can skip it.
 *
 * Strings count as a level of nesting. A unit is a comma of an array or object,
 * or a decoded byte of a string. No piece ends inside an escape. Pure. */
#ifndef NODE_MACHINE_TYPES_JSON_JSON_SUMMARY_H
#define NODE_MACHINE_TYPES_JSON_JSON_SUMMARY_H

#include "proto/json/doc.h"

struct json_cursor {
    size_t at;
    int depth;
    bool in_string;
    uint32_t units; /* passed so far */
};

/* Moves towards `end`, and counts the units at depth `level`. Returns true if
 * it has stopped early: after the comma that brings the count to `most`, or
 * after the byte that closes the level. An escape may take it beyond `end`. */
bool json_cursor_scan(struct json_cursor *c, struct slice text, size_t end,
                      int level, uint32_t most);

/* The stored description of a chunk of text, or of a group of chunks. */
struct __attribute__((packed, may_alias)) json_summary {
    uint32_t size;            /* of the text */
    uint32_t units;           /* at depth `low` */
    uint32_t checksum;        /* of the chunk, or of the group's summaries */
    uint8_t depth, in_string; /* before the first byte */
    uint8_t low;              /* the least depth, both ends included */
    uint8_t chunks;           /* 0 for a chunk */
    /* For a chunk, the hashes of the names that follow those units. 0 stands
     * for a name that may continue in the next chunk. */
    uint16_t n_names, names[];
};

static inline size_t json_summary_size(const struct json_summary *s)
{
    return sizeof *s + s->n_names * sizeof *s->names;
}

uint32_t json_summary_checksum(struct slice bytes);
/* Returns the hash of a name with its quotes. */
uint16_t json_summary_hash(struct slice name);

/* Appends the summary of the chunk from the cursor to about `end`, and moves
 * the cursor to the chunk's end. */
void json_summary_of_chunk(struct json_cursor *c, struct slice text, size_t end,
                           struct buf *out);
/* Describes the group with these summaries, of which there is at least one. */
void json_summary_of_group(struct slice summaries, struct json_summary *out);
/* Returns false if the chunk has no comma at depth `low` that is followed by a
 * name with this hash. */
bool json_summary_may_have(const struct json_summary *s, uint16_t hash);

#endif
