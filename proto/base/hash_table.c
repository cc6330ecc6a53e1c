/* hash_table.c - see hash_table.h. */
#include "proto/base/hash_table.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/bytes.h"

enum { BUCKETS_MIN = 16 };

static struct hash_table_item **bucket_of(const struct hash_table *h,
                                          uint64_t hash)
{
    return &h->buckets[hash & (h->n_buckets - 1)];
}

static void put(struct hash_table *h, struct hash_table_item *item)
{
    struct hash_table_item **head = bucket_of(h, item->hash);

    item->next = *head;
    *head = item;
}

static void resize(struct hash_table *h, size_t n_buckets)
{
    const struct hash_table old = *h;

    h->buckets = xcalloc(n_buckets, sizeof(struct hash_table_item *));
    h->n_buckets = n_buckets;
    for (size_t i = 0; i < old.n_buckets; i++)
        for (struct hash_table_item *x = old.buckets[i], *next; x; x = next) {
            next = x->next;
            put(h, x);
        }
    free(old.buckets);
}

void hash_table_release(struct hash_table *h)
{
    free(h->buckets);
    *h = (struct hash_table){0};
}

void hash_table_add(struct hash_table *h, struct hash_table_item *item,
                    uint64_t hash)
{
    if (h->count == h->n_buckets)
        resize(h, h->n_buckets ? 2 * h->n_buckets : BUCKETS_MIN);
    item->hash = hash;
    put(h, item);
    h->count++;
}

void hash_table_remove(struct hash_table *h, struct hash_table_item *item)
{
    struct hash_table_item **at = bucket_of(h, item->hash);

    for (; *at != item; at = &(*at)->next)
        assert(*at);
    *at = item->next;
    if (!--h->count) {
        free(h->buckets);
        *h = (struct hash_table){0};
    } else if (h->n_buckets > BUCKETS_MIN && h->count < h->n_buckets / 8) {
        resize(h, h->n_buckets / 2);
    }
}

static struct hash_table_item *from(struct hash_table_item *x, uint64_t hash)
{
    while (x && x->hash != hash)
        x = x->next;
    return x;
}

struct hash_table_item *hash_table_first(const struct hash_table *h,
                                         uint64_t hash)
{
    return h->count ? from(*bucket_of(h, hash), hash) : NULL;
}

struct hash_table_item *hash_table_next(const struct hash_table_item *item)
{
    return from(item->next, item->hash);
}
