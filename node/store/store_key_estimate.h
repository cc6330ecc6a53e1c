/* store_key_estimate.h - draws from a store's sample of its keys. */
#ifndef NODE_STORE_STORE_KEY_ESTIMATE_H
#define NODE_STORE_STORE_KEY_ESTIMATE_H

#include "node/store/key_estimate.h"

struct store_view;

/* key_estimate_draw() on the store's latest state. It advances the drawn key's
 * cursor through `view`, so that repeated draws cover the gaps of the sample.
 * Any thread that may wait for the disk. */
struct key_draw store_draw_key(struct store_view *view, uint32_t keyspace,
                               uint64_t clock_ms, uint32_t chance,
                               struct buf *name);

#endif
