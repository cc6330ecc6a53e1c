/* recent.h - the last changes of a group, in order, for watches.
 *
 * Every replica keeps them, so that a watch goes on where it was when the
 * leader changes. A ring of chunks in memory: bounded in bytes, allocated as
 * changes come, the oldest chunk dropped first. A chunk holds events as
 * proto/op/watch.h writes them, each behind its keyspace.
 *
 * What is known: every change with a version above `begin` and up to
 * `through`. Changes come whole steps at a time, so `through` never cuts a
 * transaction in two. Of one larger than a quarter of the budget only its key
 * and version are kept: who is behind and watches that key is compacted, all
 * others keep their history.
 *
 * Pure. */
#ifndef NODE_CORE_WATCH_RECENT_H
#define NODE_CORE_WATCH_RECENT_H

#include "node/machine/change.h"

enum {
    RECENT_CHUNK_BYTES = 128 * 1024, /* a larger event has one of its own */
    RECENT_BYTES_MAX = 16 << 20,     /* of a group */
    RECENT_BYTES_MIN = 1 << 20,
};

struct recent_chunk {
    uint64_t first, last; /* versions */
    uint32_t size, cap;
    uint8_t *bytes;
};

struct recent {
    struct recent_chunk *chunks; /* a deque: v[at .. at+n-1] modulo cap */
    unsigned at, n, cap;
    uint64_t number;   /* of chunks[at]; grows by one with each dropped */
    uint64_t begin, through;
    bool whole;        /* the group had no keys at `begin` */
    size_t bytes;      /* of all chunks' memory */
};

/* A place between two events. Stays good while its chunk is there. */
struct recent_place {
    uint64_t chunk;
    uint32_t offset;
};

void recent_release(struct recent *h);
/* Forget everything; from now on changes above `version` are kept. */
void recent_reset(struct recent *h, uint64_t version);

/* Drops the oldest chunks, but keeps at least `bytes`. */
void recent_trim(struct recent *h, size_t bytes);

/* The change as it is kept, and told: what was before is left out where the
 * event is too large with it (WATCH_HAD_LARGE). Borrows `c`'s bytes. */
struct watch_event recent_event(const struct change *c, size_t bytes_max);
/* Returns true if the history cannot keep all of `e`. */
bool recent_is_too_large(const struct watch_event *e, size_t bytes_max);
/* One more change; versions never decrease. Nothing is kept beyond `bytes_max`.
 * Gives the place before it. */
struct recent_place recent_add(struct recent *h, const struct change *c,
                                 size_t bytes_max);
/* Every change up to `version` has been added. */
void recent_reached(struct recent *h, uint64_t version);

/* The place behind all changes up to `after`. False: some behind it are not
 * kept any more. */
bool recent_find(const struct recent *h, uint64_t after,
                  struct recent_place *out);

/* Returns the size of the chunks that hold changes above `after`. */
size_t recent_bytes_after(const struct recent *h, uint64_t after);

/* Reads what watch_event_encode() wrote on this node. Nothing is checked. */
void recent_decode(const uint8_t *at, struct watch_event *e);

enum recent_read {
    RECENT_EVENT,
    RECENT_LARGE, /* its value was too large, or not listed (change.h) */
    RECENT_END,
    RECENT_GONE,
};
/* The event at `*at`, which moves behind it. Borrowed until the next add. */
enum recent_read recent_next(const struct recent *h,
                               struct recent_place *at, uint32_t *keyspace,
                               struct watch_event *e);

#endif
