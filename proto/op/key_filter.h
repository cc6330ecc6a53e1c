/* key_filter.h - a small set of key prefixes, by which a leader selects the
 * changes for client-side caching (await.h).
 *
 *   entry  u32 keyspace, or KEY_FILTER_ANY | u8 size | prefix
 *
 * A filter only grows at its end. To stay small, it may match more keys than
 * were added, but never fewer. Pure. */
#ifndef PROTO_OP_KEY_FILTER_H
#define PROTO_OP_KEY_FILTER_H

#include "proto/base/bytes.h"

enum { KEY_FILTER_BYTES_MAX = 640 };
#define KEY_FILTER_ANY UINT32_MAX

void key_filter_add(struct buf *filter, uint32_t keyspace, struct slice prefix);
bool key_filter_matches(struct slice filter, uint32_t keyspace,
                        struct slice key);
/* Reads the next entry. Returns false at the end, or if it is cut short. */
bool key_filter_next(struct reader *r, uint32_t *keyspace,
                     struct slice *prefix);
bool key_filter_is_valid(struct slice filter);

#endif
