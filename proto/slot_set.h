/* slot_set.h - a set of slots, a bit each. Pure. */
#ifndef PROTO_SLOT_SET_H
#define PROTO_SLOT_SET_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/limits.h"

enum { SLOT_SET_BYTES = SLOT_COUNT / 8 };

struct slot_set {
    uint8_t bits[SLOT_SET_BYTES];
};

static inline bool slot_set_has(const struct slot_set *s, unsigned slot)
{
    return s->bits[slot / 8] >> (slot % 8) & 1;
}

static inline void slot_set_add(struct slot_set *s, unsigned slot)
{
    s->bits[slot / 8] |= (uint8_t)(1u << (slot % 8));
}

unsigned slot_set_count(const struct slot_set *s);
/* Returns true if the sets have a slot in common. */
bool slot_set_overlaps(const struct slot_set *a, const struct slot_set *b);
/* Finds the next run of consecutive slots from `slot` on. Returns false if
 * there is none. */
bool slot_set_run(const struct slot_set *s, unsigned slot, unsigned *first,
                  unsigned *last);

/* Appends at most SLOT_SET_BYTES: sorted runs (u16 first | u16 last) if they
 * are shorter, otherwise the bitmap. Equal sets have equal encodings. */
void slot_set_encode(const struct slot_set *s, struct buf *out);
/* Fails with BAD_MESSAGE. */
enum status slot_set_decode(struct slice bytes, struct slot_set *out);

/* Combine `s` with a bitmap of the same layout. Without `restrict`, the
 * compiler would go byte by byte. */
void slot_set_unite(struct slot_set *restrict s, const uint8_t *restrict bits);
void slot_set_intersect(struct slot_set *restrict s,
                        const uint8_t *restrict bits);
void slot_set_subtract(struct slot_set *restrict s,
                       const uint8_t *restrict bits);

#endif
