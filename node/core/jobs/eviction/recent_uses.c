/* recent_uses.c - see recent_uses.h. */
#include "node/core/jobs/eviction/recent_uses.h"

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "proto/base/macros.h"

enum {
    WAYS = 16,
    BUCKET_BYTES = WAYS * sizeof(uint16_t),
    YOUNG = 4, /* so many of the newest cells are never dropped */
    REUSED = 3, /* the mask of a cell's count, and its highest value */
};

void recent_uses_release(struct recent_uses *u)
{
    free(u->cells);
    *u = (struct recent_uses){0};
}

/* Interleaves the newer halves of each two buckets that become one. */
static void halve(struct recent_uses *u)
{
    const size_t n = u->bytes / 2 / sizeof *u->cells;

    for (uint16_t *b = u->cells; b < u->cells + n; b += WAYS)
        for (unsigned i = WAYS; i-- > 0;)
            b[i] = b[i % 2 * n + i / 2];
    u->bytes /= 2;
    u->cells = xrealloc(u->cells, u->bytes);
}

void recent_uses_fit(struct recent_uses *u, size_t bytes_max)
{
    size_t bytes;

    while (u->bytes > MAX_OF(bytes_max, (size_t)BUCKET_BYTES))
        halve(u);
    bytes = MAX_OF(u->bytes, (size_t)BUCKET_BYTES);
    while (bytes / 2 * 5 <= bytes_max)
        bytes *= 2;
    if (bytes == u->bytes)
        return;
    u->cells = u->bytes ? xrealloc(u->cells, bytes) : xcalloc(1, bytes);
    for (size_t at = u->bytes; at && at < bytes; at *= 2)
        memcpy((uint8_t *)u->cells + at, u->cells, at);
    u->bytes = bytes;
}

struct place {
    uint16_t *bucket;
    uint16_t fingerprint; /* never 0, which is an empty cell */
    unsigned at;          /* WAYS if the key is absent */
};

static struct place find(const struct recent_uses *u, struct slice key)
{
    const uint64_t hash = XXH3_64bits_withSeed(key.data, key.size, u->seed);
    struct place p = {u->cells + (hash & (u->bytes / BUCKET_BYTES - 1)) * WAYS,
                      (uint16_t)(MAX_OF(hash >> 50, 1u) << 2), 0};

    while (p.at < WAYS && (p.bucket[p.at] & ~REUSED) != p.fingerprint)
        p.at++;
    return p;
}

static bool is_reused(uint16_t cell)
{
    return (cell & REUSED) == REUSED;
}

static unsigned cell_to_drop(const uint16_t *bucket)
{
    for (unsigned i = WAYS - 1; i >= YOUNG; i--)
        if (!is_reused(bucket[i]))
            return i;
    return WAYS - 1;
}

void recent_uses_note(struct recent_uses *u, struct slice key)
{
    const struct place p = find(u, key);
    const bool known = p.at < WAYS;

    if (!p.at) {
        p.bucket[0] += !is_reused(p.bucket[0]);
        return;
    }
    memmove(p.bucket + 1, p.bucket,
            (known ? p.at : cell_to_drop(p.bucket)) * sizeof *p.bucket);
    p.bucket[0] = p.fingerprint | (known ? REUSED : 0);
}

bool recent_uses_spare(struct recent_uses *u, struct slice key)
{
    const struct place p = find(u, key);

    if (!p.at)
        return true;
    if (p.at == WAYS || !is_reused(p.bucket[p.at]))
        return false;
    p.bucket[p.at] = p.fingerprint;
    return true;
}

void recent_uses_age(struct recent_uses *u, struct slice key)
{
    const struct place p = find(u, key);

    if (p.at)
        return;
    memmove(p.bucket + 1, p.bucket, cell_to_drop(p.bucket) * sizeof *p.bucket);
    p.bucket[0] = 0;
}
