/* key_table.c - see key_table.h. */
#include "node/front/redis/tracking/key_table.h"

#include <stdlib.h>
#include <xxhash.h>

enum { TURN_INTERESTS = 20000 };

void key_table_init(struct key_table *t, uint64_t seed)
{
    *t = (struct key_table){.seed = seed};
    TAILQ_INIT(&t->order);
}

uint64_t key_table_hash(const struct key_table *t, unsigned database,
                        struct slice name)
{
    return XXH3_64bits_withSeed(name.data, name.size, t->seed + database);
}

static uint64_t pair_hash(const struct tracked_key *key,
                          const struct key_reader *reader)
{
    const uintptr_t address = (uintptr_t)reader->set;

    return XXH3_64bits_withSeed(&address, sizeof address, key->by_name.hash);
}

struct tracked_key *key_table_find(const struct key_table *t, unsigned database,
                                   struct slice name)
{
    struct hash_table_item *x =
        hash_table_first(&t->keys, key_table_hash(t, database, name));

    for (; x; x = hash_table_next(x)) {
        struct tracked_key *key = CONTAINER_OF(x, struct tracked_key, by_name);
        if (key->database == database &&
            slice_equal(slice_of(key->name, key->size), name))
            return key;
    }
    return NULL;
}

static struct key_interest *find_pair(const struct key_table *t,
                                      const struct tracked_key *key,
                                      const struct key_reader *reader)
{
    struct hash_table_item *x =
        hash_table_first(&t->interests, pair_hash(key, reader));

    for (; x; x = hash_table_next(x)) {
        struct key_interest *i = CONTAINER_OF(x, struct key_interest, by_pair);
        if (i->key == key && i->set == reader->set)
            return i;
    }
    return NULL;
}

struct key_interest *key_table_interest(const struct key_table *t,
                                        const struct key_reader *reader,
                                        unsigned database, struct slice name)
{
    const struct tracked_key *key = key_table_find(t, database, name);

    return key ? find_pair(t, key, reader) : NULL;
}

void key_table_add(struct key_table *t, struct key_reader *reader,
                   unsigned database, struct slice name)
{
    struct tracked_key *key = key_table_find(t, database, name);
    struct key_interest *i;

    if (key) {
        TAILQ_REMOVE(&t->order, key, in_order);
    } else {
        key = xcalloc(1, sizeof *key + name.size);
        key->database = database;
        key->size = (uint32_t)name.size;
        if (name.size)
            memcpy(key->name, name.data, name.size);
        hash_table_add(&t->keys, &key->by_name,
                       key_table_hash(t, database, name));
        t->bytes += sizeof *key + name.size;
    }
    TAILQ_INSERT_TAIL(&t->order, key, in_order);
    if (find_pair(t, key, reader))
        return;
    if (!reader->set) {
        reader->set = xcalloc(1, sizeof *reader->set);
        reader->set->reader = reader;
    }
    i = xmalloc(sizeof *i);
    *i = (struct key_interest){.key = key, .set = reader->set};
    LIST_INSERT_HEAD(&key->interests, i, in_key);
    LIST_INSERT_HEAD(&reader->set->interests, i, in_reader);
    hash_table_add(&t->interests, &i->by_pair, pair_hash(key, reader));
    t->bytes += sizeof *i;
}

void key_table_remove(struct key_table *t, struct key_interest *interest)
{
    struct tracked_key *key = interest->key;

    LIST_REMOVE(interest, in_key);
    LIST_REMOVE(interest, in_reader);
    hash_table_remove(&t->interests, &interest->by_pair);
    t->bytes -= sizeof *interest;
    free(interest);
    if (!LIST_EMPTY(&key->interests))
        return;
    TAILQ_REMOVE(&t->order, key, in_order);
    hash_table_remove(&t->keys, &key->by_name);
    t->bytes -= sizeof *key + key->size;
    free(key);
}

static void free_dropped(struct key_table *t)
{
    while (t->dropped && t->swept < TURN_INTERESTS) {
        struct key_set *set = t->dropped;

        if (LIST_EMPTY(&set->interests)) {
            t->dropped = set->next_dropped;
            free(set);
        } else {
            key_table_remove(t, LIST_FIRST(&set->interests));
            t->swept++;
        }
    }
}

void key_table_remove_all(struct key_table *t, struct key_reader *reader)
{
    if (!reader->set)
        return;
    reader->set->reader = NULL;
    reader->set->next_dropped = t->dropped;
    t->dropped = reader->set;
    reader->set = NULL;
    free_dropped(t);
}

void key_table_sweep(struct key_table *t)
{
    t->swept = 0;
    free_dropped(t);
}
