/* load_repeats.c - see load_repeats.h. */
#include "client/cli/dump/loader/load_repeats.h"

#include <inttypes.h>
#include <stdlib.h>
#include <xxhash.h>

#include "client/cli/words.h"

/* Returns the place of `hash`, or the free place where it belongs. */
static uint64_t *place_of(const struct load_repeats *r, uint64_t hash)
{
    size_t i = hash & (r->size - 1);

    while (r->hashes[i] && r->hashes[i] != hash)
        i = (i + 1) & (r->size - 1);
    return &r->hashes[i];
}

static void grow(struct load_repeats *r)
{
    uint64_t *old = r->hashes;
    const size_t size = r->size;

    r->size = size ? 2 * size : 1024;
    r->hashes = xcalloc(r->size, sizeof *old);
    for (size_t i = 0; i < size; i++)
        if (old[i])
            *place_of(r, old[i]) = old[i];
    free(old);
}

void load_repeats_add(struct load_repeats *r, const char *keyspace,
                      struct slice key, uint64_t line)
{
    const uint64_t seed = XXH3_64bits(keyspace, strlen(keyspace));
    const uint64_t hash =
        XXH3_64bits_withSeed(key.data, key.size, seed) | UINT64_C(1) << 63;
    const bool has_room = r->keys < LOAD_REPEATS_KEYS_MAX;
    uint64_t *place;

    if (has_room && r->keys >= r->size / 4 * 3)
        grow(r);
    place = place_of(r, hash);
    if (!*place && has_room) {
        *place = hash;
        r->keys++;
    } else if (*place && !r->rows++) {
        r->first_line = line;
        buf_append(&r->first_key, key.data, key.size);
    }
}

void load_repeats_report(const struct load_repeats *r, FILE *out)
{
    if (!r->rows)
        return;
    fprintf(out, "coatcheck: load: line %" PRIu64 " repeats the key \"",
            r->first_line);
    text_escape(buf_slice(&r->first_key), out);
    fprintf(out, "\", and the later row wins; repeated keys in all: %s%" PRIu64
                 "\n",
            r->keys < LOAD_REPEATS_KEYS_MAX ? "" : "at least ", r->rows);
}

void load_repeats_release(struct load_repeats *r)
{
    free(r->hashes);
    buf_release(&r->first_key);
}
