/* scans.h - reads the pages of scans. */
#ifndef NODE_SHELL_STORE_READ_SCANS_H
#define NODE_SHELL_STORE_READ_SCANS_H

#include <stdint.h>

struct effect;
struct loop;
struct store_view;

/* Starts reading one page of a scan. EVENT_SCANNED reports the result. */
void scans_begin(struct loop *l, const struct effect *e);
/* Performs an EFFECT_VIEW_PIN or EFFECT_VIEW_UNPIN. */
void scans_pin(struct loop *l, const struct effect *e);
/* Borrows the view of an EFFECT_VIEW_PIN. Returns NULL if it is gone. */
struct store_view *scans_pinned(struct loop *l, uint64_t id);
/* Returns a reference to the view that `e` scans, or NULL. */
struct store_view *scans_view(struct loop *l, const struct effect *e);

#endif
