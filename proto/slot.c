/* slot.c - see slot.h. */
#include "proto/slot.h"

#include "proto/base/crc.h"

/* Its hash tag, or all of it. */
static struct slice hashed_part(struct slice key)
{
    const uint8_t *end = key.data + key.size;
    const uint8_t *open = key.size ? memchr(key.data, '{', key.size) : NULL;

    if (open) {
        const uint8_t *tag = open + 1;
        const uint8_t *close = memchr(tag, '}', (size_t)(end - tag));
        if (close && close > tag)
            key = slice_of(tag, (size_t)(close - tag));
    }
    return key;
}

uint16_t slot_of(struct slice key)
{
    key = hashed_part(key);
    return crc16(key.data, key.size) % SLOT_COUNT;
}

/* The CRC of two bytes is reversible, and four CRCs share each slot. */
void slot_tag(uint16_t slot, uint8_t tag[2])
{
    enum { POLYNOMIAL = 0x11021 };
    unsigned first = UINT16_MAX;

    for (unsigned crc = slot; crc <= UINT16_MAX; crc += SLOT_COUNT) {
        unsigned bits = crc;
        for (unsigned i = 0; i < 16; i++)
            bits = (bits & 1 ? bits ^ POLYNOMIAL : bits) >> 1;
        tag[0] = (uint8_t)(bits >> 8);
        tag[1] = (uint8_t)bits;
        if (!memchr(tag, '}', 2) && get_u16(tag) < first)
            first = get_u16(tag);
    }
    put_u16(tag, (uint16_t)first);
}

bool slot_is_decided(uint32_t keyspace, struct slice prefix)
{
    return keyspace_is_together(keyspace) ||
           (prefix.size && hashed_part(prefix).size < prefix.size);
}

uint16_t slot_in(uint32_t keyspace, struct slice key)
{
    uint8_t id[4];

    if (!keyspace_is_together(keyspace))
        return slot_of(key);
    put_be32(id, keyspace);
    return crc16(id, sizeof id) % SLOT_COUNT;
}
