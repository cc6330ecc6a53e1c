/* store_key_estimate.h - draws from a store's sample of its keys. */
#ifndef NODE_STORE_STORE_KEY_ESTIMATE_H
#define NODE_STORE_STORE_KEY_ESTIMATE_H

#include "node/store/key_estimate.h"

struct store;

/* key_estimate_draw() on the store's latest state. Any thread. */
struct key_draw store_draw_key(struct store *s, uint32_t keyspace,
                               uint64_t clock_ms, uint32_t chance,
                               struct buf *name);

#endif
