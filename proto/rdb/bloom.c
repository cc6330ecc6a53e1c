/* bloom.c - see bloom.h. */
#include "proto/rdb/bloom.h"

#include <float.h>

/* Rounded to 15 digits, which gives the numbers in Redis' files. */
#define LN2 0.693147180559945
#define LN2_SQUARED 0.480453013918201
#define ERROR_MAX 0.25 /* Redis lowers a higher rate to this */

static const char too_large[] = "a Bloom filter has at most 4 GiB";
static const char too_deep[] = "a Bloom filter has at most 1075 layers";
static const char invalid[] = "invalid Bloom filter header";
static const char variant[] = "Bloom filters with 32-bit hashes or "
                              "power-of-two sizes are not supported";

/* Returns -ln(x) for DBL_MIN <= x <= 1/2. With x = m / 2^k, that is k ln 2 -
 * 2 atanh((m - 1) / (m + 1)). The series is summed in units of 2^-64. */
static double minus_ln(double x)
{
    const uint64_t one = UINT64_C(1) << 52, ln2 = 0xb17217f7d1cf79ac;
    uint64_t bits = get_u64(&x), fraction = bits % one;
    __uint128_t power = ((__uint128_t)fraction << 64) / (2 * one + fraction);
    __uint128_t square = power * power >> 64;
    __uint128_t sum = (__uint128_t)(1023 - bits / one) * ln2;

    for (unsigned n = 1; power; n += 2, power = power * square >> 64)
        sum -= 2 * (uint64_t)power / n;
    /* Both parts are exact, so the result is rounded once. */
    return (double)(uint64_t)(sum >> 32) * 0x1p-32 + (uint32_t)sum * 0x1p-64;
}

static const char *add_layer(struct bloom *b, double error, double capacity)
{
    uint64_t room = (BLOOM_BYTES_MAX - bloom_offset(b, b->n_layers)) / 8 * 64;
    struct bloom_layer l = {.error = error};
    double bits, hashes;

    if (b->n_layers == BLOOM_LAYERS_MAX)
        return too_deep;
    if (error < DBL_MIN)
        return "the error rate of the Bloom filter is too small";
    l.bits_per_item = minus_ln(error) / LN2_SQUARED;
    bits = capacity * l.bits_per_item;
    hashes = LN2 * l.bits_per_item;
    if (bits > (double)room)
        return too_large;
    l.capacity = (uint64_t)capacity;
    l.bits = ((uint64_t)bits + 63) / 64 * 64;
    l.bytes = l.bits / 8;
    l.hashes = (uint64_t)hashes;
    l.hashes += (double)l.hashes < hashes;
    b->layers[b->n_layers++] = l;
    return NULL;
}

const char *bloom_init(struct bloom *b, double error, uint64_t capacity,
                       uint32_t expansion, bool scaling)
{
    b->items = b->n_layers = 0;
    b->options = BLOOM_STANDARD | (scaling ? 0 : BLOOM_NONSCALING);
    b->expansion = expansion;
    return add_layer(b, MIN_OF(error, ERROR_MAX) / (scaling ? 2 : 1),
                     (double)capacity);
}

const char *bloom_grow(struct bloom *b)
{
    const struct bloom_layer *last = &b->layers[b->n_layers - 1];

    if (!bloom_scales(b))
        return "non scaling filter is full";
    return add_layer(b, last->error / 2,
                     (double)last->capacity * (double)b->expansion);
}

/* The limits on capacities keep their sum within 64 bits. */
static bool layer_is_valid(const struct bloom_layer *l, uint64_t number)
{
    return l->bits && l->bits <= l->bytes * 8 && l->hashes &&
           l->hashes <= BLOOM_HASHES_MAX && l->capacity &&
           l->capacity <= (number < BLOOM_FEW_LAYERS
                               ? INT64_MAX / BLOOM_FEW_LAYERS
                               : 8 * BLOOM_BYTES_MAX) &&
           l->items <= l->capacity && l->error > 0 && l->error < 1 &&
           l->bits_per_item > 0 && l->bits_per_item <= DBL_MAX;
}

const char *bloom_check(const struct bloom *b)
{
    uint64_t bytes = 0, items = 0;

    if (b->n_layers > BLOOM_LAYERS_MAX)
        return too_deep;
    if ((b->options & ~(uint64_t)BLOOM_NONSCALING) != BLOOM_STANDARD)
        return variant;
    for (uint64_t i = 0; i < b->n_layers; i++) {
        const struct bloom_layer *l = &b->layers[i];

        if (l->exponent)
            return variant;
        if (l->bytes > BLOOM_BYTES_MAX - bytes)
            return too_large;
        if (!layer_is_valid(l, i))
            return invalid;
        bytes += l->bytes;
        items += l->items;
    }
    return bytes && items == b->items && b->expansion <= UINT32_MAX ? NULL
                                                                    : invalid;
}

const char *bloom_decode(struct slice header, struct bloom *out)
{
    enum { LAYER_BYTES = 53 };
    struct reader r = reader_of(header);

    out->items = reader_u64(&r);
    out->n_layers = reader_u32(&r);
    out->options = reader_u32(&r);
    out->expansion = reader_u32(&r);
    if (r.failed || reader_left(&r) != out->n_layers * LAYER_BYTES) {
        out->n_layers = 0;
        return invalid;
    }
    for (uint64_t i = 0; i < out->n_layers && i < BLOOM_LAYERS_MAX; i++) {
        struct bloom_layer *l = &out->layers[i];

        l->bytes = reader_u64(&r);
        l->bits = reader_u64(&r);
        l->items = reader_u64(&r);
        put_u64(&l->error, reader_u64(&r));
        put_u64(&l->bits_per_item, reader_u64(&r));
        l->hashes = reader_u32(&r);
        l->capacity = reader_u64(&r);
        l->exponent = reader_u8(&r);
    }
    return bloom_check(out);
}

void bloom_encode(const struct bloom *b, struct buf *out)
{
    buf_u64(out, b->items);
    buf_u32(out, (uint32_t)b->n_layers);
    buf_u32(out, (uint32_t)b->options);
    buf_u32(out, (uint32_t)b->expansion);
    for (uint64_t i = 0; i < b->n_layers; i++) {
        const struct bloom_layer *l = &b->layers[i];

        buf_u64(out, l->bytes);
        buf_u64(out, l->bits);
        buf_u64(out, l->items);
        buf_u64(out, get_u64(&l->error));
        buf_u64(out, get_u64(&l->bits_per_item));
        buf_u32(out, (uint32_t)l->hashes);
        buf_u64(out, l->capacity);
        buf_u8(out, (uint8_t)l->exponent);
    }
}

uint64_t bloom_offset(const struct bloom *b, uint64_t layer)
{
    uint64_t offset = 0;

    for (uint64_t i = 0; i < layer; i++)
        offset += b->layers[i].bytes;
    return offset;
}

uint64_t bloom_layer_end(const struct bloom *b, uint64_t offset)
{
    uint64_t end = 0;

    for (uint64_t i = 0; i < b->n_layers && end <= offset; i++)
        end += b->layers[i].bytes;
    return end > offset ? end : 0;
}

bool bloom_chunk_offset(const struct bloom *b, int64_t iterator, size_t size,
                        uint64_t *out)
{
    uint64_t end = (uint64_t)iterator - BLOOM_HEADER_ITERATOR;

    *out = end - size;
    return size <= end && end <= bloom_layer_end(b, *out);
}
