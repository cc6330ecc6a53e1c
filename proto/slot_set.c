/* slot_set.c - see slot_set.h. */
#include "proto/slot_set.h"

enum { RUN_BYTES = 4 };

static uint64_t word_at(const struct slot_set *s, unsigned slot)
{
    return get_u64(s->bits + (size_t)slot / 64 * 8);
}

void slot_set_unite(struct slot_set *restrict s, const uint8_t *restrict bits)
{
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        s->bits[i] |= bits[i];
}

void slot_set_intersect(struct slot_set *restrict s,
                        const uint8_t *restrict bits)
{
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        s->bits[i] &= bits[i];
}

void slot_set_subtract(struct slot_set *restrict s,
                       const uint8_t *restrict bits)
{
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        s->bits[i] &= (uint8_t)~bits[i];
}

unsigned slot_set_count(const struct slot_set *s)
{
    unsigned n = 0;

    for (unsigned slot = 0; slot < SLOT_COUNT; slot += 64)
        if (word_at(s, slot))
            n += (unsigned)__builtin_popcountll(word_at(s, slot));
    return n;
}

bool slot_set_overlaps(const struct slot_set *a, const struct slot_set *b)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot += 64)
        if (word_at(a, slot) & word_at(b, slot))
            return true;
    return false;
}

bool slot_set_run(const struct slot_set *s, unsigned slot, unsigned *first,
                  unsigned *last)
{
    while (slot < SLOT_COUNT && !(word_at(s, slot) >> slot % 64))
        slot += 64 - slot % 64;
    if (slot < SLOT_COUNT)
        slot += (unsigned)__builtin_ctzll(word_at(s, slot) >> slot % 64);
    *first = slot;
    while (slot < SLOT_COUNT && slot_set_has(s, slot))
        slot++;
    *last = slot - 1;
    return slot > *first;
}

void slot_set_encode(const struct slot_set *s, struct buf *out)
{
    const size_t begin = out->size;
    unsigned first, last;

    for (unsigned at = 0; slot_set_run(s, at, &first, &last); at = last + 1) {
        buf_u16(out, (uint16_t)first);
        buf_u16(out, (uint16_t)last);
        if (out->size - begin == SLOT_SET_BYTES) {
            memcpy(out->data + begin, s->bits, SLOT_SET_BYTES);
            return;
        }
    }
}

enum status slot_set_decode(struct slice bytes, struct slot_set *out)
{
    struct reader in = reader_of(bytes);
    unsigned next = 0;

    *out = (struct slot_set){0};
    if (bytes.size == SLOT_SET_BYTES) {
        memcpy(out->bits, bytes.data, SLOT_SET_BYTES);
        return STATUS_OK;
    }
    if (bytes.size > SLOT_SET_BYTES || bytes.size % RUN_BYTES)
        return STATUS_BAD_MESSAGE;
    while (reader_left(&in)) {
        unsigned first = reader_u16(&in), last = reader_u16(&in);
        if (first < next || last < first || last >= SLOT_COUNT)
            return STATUS_BAD_MESSAGE;
        for (next = first; next <= last; next++)
            slot_set_add(out, next);
    }
    return STATUS_OK;
}
