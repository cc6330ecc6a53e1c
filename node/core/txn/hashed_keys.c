/* hashed_keys.c - see hashed_keys.h. */
#include "node/core/txn/hashed_keys.h"

#include <stdlib.h>
#include <xxhash.h>

void hashed_keys_release(struct hashed_keys *f)
{
    free(f->hashes);
    *f = (struct hashed_keys){0};
}

static uint32_t hash_of(const struct hashed_keys *f, struct slice key)
{
    uint32_t hash = (uint32_t)XXH3_64bits_withSeed(key.data, key.size, f->seed);

    return hash + !hash;
}

/* Returns the hash's place, or the free one where it belongs. Places follow the
 * order of the hashes, so growing reads and writes sequentially. */
static uint32_t *place_of(const struct hashed_keys *f, uint32_t hash)
{
    uint32_t i = (uint32_t)((uint64_t)hash * f->size >> 32);

    while (f->hashes[i] && f->hashes[i] != hash)
        i = (i + 1) & (f->size - 1);
    return &f->hashes[i];
}

static void grow(struct hashed_keys *f)
{
    const struct hashed_keys old = *f;

    f->size = MAX_OF(2 * old.size, 16u);
    f->hashes = xcalloc(f->size, sizeof *f->hashes);
    for (uint32_t i = 0; i < old.size; i++)
        if (old.hashes[i])
            *place_of(f, old.hashes[i]) = old.hashes[i];
    free(old.hashes);
}

void hashed_keys_add(struct hashed_keys *f, struct slice key)
{
    const uint32_t hash = hash_of(f, key);

    if (hashed_keys_has(f, key) || (f->all = f->n == HASHED_KEYS_MAX))
        return;
    if (2 * ++f->n > f->size)
        grow(f);
    *place_of(f, hash) = hash;
}

bool hashed_keys_has(const struct hashed_keys *f, struct slice key)
{
    return f->all || (f->n && *place_of(f, hash_of(f, key)));
}
