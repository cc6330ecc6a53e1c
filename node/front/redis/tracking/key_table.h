/* key_table.h - the tracking table: which clients may have which keys in their
 * caches.
 *
 * A key is in the table while a reader has an INTEREST in it. Keys are ordered
 * by their last read, so that the caller can bound the table. Pure. */
#ifndef NODE_FRONT_REDIS_TRACKING_KEY_TABLE_H
#define NODE_FRONT_REDIS_TRACKING_KEY_TABLE_H

#include <sys/queue.h>

#include "proto/base/bytes.h"
#include "proto/base/hash_table.h"

struct key_interest {
    struct hash_table_item by_pair;
    LIST_ENTRY(key_interest) in_key, in_reader;
    struct tracked_key *key;
    struct key_set *set;
};

struct tracked_key {
    struct hash_table_item by_name;
    TAILQ_ENTRY(tracked_key) in_order;
    LIST_HEAD(, key_interest) interests; /* never empty */
    uint32_t database, size;
    uint8_t name[];
};

struct key_set {
    LIST_HEAD(, key_interest) interests;
    struct key_reader *reader; /* NULL: the set waits for key_table_sweep() */
    struct key_set *next_dropped;
};

/* A client's tracked keys. A zeroed struct has none. */
struct key_reader {
    struct key_set *set;
};

struct key_table {
    struct hash_table keys, interests;
    TAILQ_HEAD(, tracked_key) order; /* least recently read first */
    struct key_set *dropped;
    unsigned swept; /* interests freed in this turn; at its limit if any wait */
    size_t bytes;
    uint64_t seed;
};

void key_table_init(struct key_table *t, uint64_t seed);
uint64_t key_table_hash(const struct key_table *t, unsigned database,
                        struct slice name);

/* Records that `reader` may cache this key, and copies the name. `reader` must
 * not move in memory while it tracks keys. */
void key_table_add(struct key_table *t, struct key_reader *reader,
                   unsigned database, struct slice name);
/* Stops tracking a key for one client, and frees the key if no other client
 * tracks it. */
void key_table_remove(struct key_table *t, struct key_interest *interest);
/* Stops tracking all keys of `reader`. Those beyond the turn's budget stay in
 * the table, without a reader. */
void key_table_remove_all(struct key_table *t, struct key_reader *reader);
/* Begins a turn by freeing some of those. */
void key_table_sweep(struct key_table *t);

/* These look up a tracked key, and one client's entry for it. Both return NULL
 * if there is none. */
struct tracked_key *key_table_find(const struct key_table *t, unsigned database,
                                   struct slice name);
struct key_interest *key_table_interest(const struct key_table *t,
                                        const struct key_reader *reader,
                                        unsigned database, struct slice name);

#endif
