/* guard.c - see guard.h. */
#include "proto/op/guard.h"

#define XXH_INLINE_ALL /* the client library does not link libxxhash */
#include <xxhash.h>

#include "proto/slot.h"

void once_place(struct once *once, uint16_t slot)
{
    once->name[0] = '{';
    slot_tag(slot, once->name + 1);
    once->name[3] = '}';
}

/* The hash need not be cryptographic, because a user's requests can collide
 * only with each other. */
void once_describe(struct once *once, struct slice part)
{
    uint8_t *sum = once->fingerprint;
    const XXH128_hash_t h =
        XXH3_128bits_withSeed(part.data, part.size, get_u64(sum));

    put_u64(sum, h.low64);
    put_u64(sum + 8, h.high64 ^ get_u64(sum + 8));
}

struct operation guard_step(const struct once *once, uint64_t token,
                            uint32_t steps)
{
    struct operation step = {.op = OP_GET,
                             .flags = token ? OPERATION_IF_FENCE : 0,
                             .argument = steps,
                             .key = once ? once_name(once) : slice_str(""),
                             .value = slice_str(""),
                             .fence = token};

    if (once)
        once_attach(&step, once);
    return step;
}
