/* hash_table.c - see hash_table.h. */
#include "proto/base/hash_table.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/bytes.h"

enum { BUCKETS_MIN = 16 };

static struct hashed_item **bucket_of(const struct hashed *h, uint64_t hash)
{
    return &h->buckets[hash & (h->n_buckets - 1)];
}

static void put(struct hashed *h, struct hashed_item *item)
{
    struct hashed_item **head = bucket_of(h, item->hash);

    item->next = *head;
    *head = item;
}

static void resize(struct hashed *h, size_t n_buckets)
{
    const struct hashed old = *h;

    h->buckets = xcalloc(n_buckets, sizeof(struct hashed_item *));
    h->n_buckets = n_buckets;
    for (size_t i = 0; i < old.n_buckets; i++)
        for (struct hashed_item *x = old.buckets[i], *next; x; x = next) {
            next = x->next;
            put(h, x);
        }
    free(old.buckets);
}

void hashed_add(struct hashed *h, struct hashed_item *item, uint64_t hash)
{
    if (h->count == h->n_buckets)
        resize(h, h->n_buckets ? 2 * h->n_buckets : BUCKETS_MIN);
    item->hash = hash;
    put(h, item);
    h->count++;
}

void hashed_remove(struct hashed *h, struct hashed_item *item)
{
    struct hashed_item **at = bucket_of(h, item->hash);

    for (; *at != item; at = &(*at)->next)
        assert(*at);
    *at = item->next;
    if (!--h->count) {
        free(h->buckets);
        *h = (struct hashed){0};
    } else if (h->n_buckets > BUCKETS_MIN && h->count < h->n_buckets / 8) {
        resize(h, h->n_buckets / 2);
    }
}

static struct hashed_item *from(struct hashed_item *x, uint64_t hash)
{
    while (x && x->hash != hash)
        x = x->next;
    return x;
}

struct hashed_item *hashed_first(const struct hashed *h, uint64_t hash)
{
    return h->count ? from(*bucket_of(h, hash), hash) : NULL;
}

struct hashed_item *hashed_next(const struct hashed_item *item)
{
    return from(item->next, item->hash);
}
