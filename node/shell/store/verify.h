/* verify.h - replicas compare what they have: the store's part. */
#ifndef NODE_SHELL_STORE_VERIFY_H
#define NODE_SHELL_STORE_VERIFY_H

#include "proto/base/bytes.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"

struct digest;
struct effect;
struct loop;
struct store_view;

/* EFFECT_DIGEST; answered by EVENT_DIGEST. */
void verify_begin(struct loop *l, const struct effect *e);

/* EFFECT_SET_ASIDE, answered by EVENT_SET_ASIDE; and EFFECT_NOTE_DAMAGE. */
void verify_carry_out(struct loop *l, const struct effect *e);

/* The work of DIGEST: digest the view's records from the key `from` on. MAY
 * WAIT for the disk. CORRUPT, IO_ERROR; STALLED in a shortage */
MUST_CHECK enum status verify_walk(struct store_view *view, struct slice from,
                                   struct digest *d);

#endif
