/* scans.h - pages of scans, read by workers. */
#ifndef NODE_SHELL_STORE_SCANS_H
#define NODE_SHELL_STORE_SCANS_H

struct effect;
struct loop;

/* EFFECT_SCAN; answered by EVENT_SCANNED. */
void scans_begin(struct loop *l, const struct effect *e);

#endif
