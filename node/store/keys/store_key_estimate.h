/* store_key_estimate.h - draws from a store's sample of its keys. */
#ifndef NODE_STORE_KEYS_STORE_KEY_ESTIMATE_H
#define NODE_STORE_KEYS_STORE_KEY_ESTIMATE_H

#include "node/store/keys/key_estimate.h"

struct store_view;

/* Picks a random key from the store's sample (key_estimate_draw()). It then
 * moves that sample entry forward through `view`, so that repeated draws also
 * reach unsampled keys. Any thread that may wait for the disk. */
struct key_draw store_draw_key(struct store_view *view, uint32_t keyspace,
                               uint64_t clock_ms, uint32_t chance,
                               struct buf *name);
/* Like store_draw_key(), but changes nothing and includes expired keys, so
 * equal calls draw the same key until the keyspace changes. */
struct key_draw store_peek_key(struct store_view *view, uint32_t keyspace,
                               uint32_t chance, struct buf *name);

#endif
