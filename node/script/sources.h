/* sources.h - the scripts that a node has seen, by their SHA (sha.h).
 *
 * When it is full those go that were not used for the longest time. Any thread:
 * it has a lock. */
#ifndef NODE_SCRIPT_SOURCES_H
#define NODE_SCRIPT_SOURCES_H

#include "node/script/sha.h"

struct sources;
struct sources *sources_new(size_t bytes_max);
void sources_free(struct sources *s);

/* Copies; not one that would take more than a quarter of all. Gives its SHA. */
void sources_add(struct sources *s, struct slice source,
                 char sha[EVAL_SHA_BYTES]);
/* Append the source to `out`, unless that is NULL. False: there is none. */
bool sources_find(struct sources *s, const char sha[EVAL_SHA_BYTES],
                  struct buf *out);
void sources_remove(struct sources *s, const char sha[EVAL_SHA_BYTES]);
void sources_clear(struct sources *s);
unsigned sources_count(struct sources *s);

#endif
