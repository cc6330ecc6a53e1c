/* verify.h - the disk I/O for comparing the data of replicas. */
#ifndef NODE_SHELL_STORE_VERIFY_H
#define NODE_SHELL_STORE_VERIFY_H

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"

struct digest;
struct effect;
struct loop;
struct store_view;

/* Starts checksumming a range of a store. EVENT_DIGEST reports the result. */
void verify_begin(struct loop *l, const struct effect *e);

/* Records on disk that a replica has a bad block (EFFECT_NOTE_DAMAGE) or
 * differs from the others (EFFECT_SET_ASIDE). EVENT_SET_ASIDE follows the
 * latter. */
void verify_carry_out(struct loop *l, const struct effect *e);

/* Adds the view's records to `d`, starting at key `from`. May block on the
 * disk. Fails with CORRUPT or IO_ERROR, or with STALLED if resources are
 * short. */
enum status verify_walk(struct store_view *view, struct slice from,
                        struct digest *d);

#endif
