/* hyperloglog.c - PFADD, PFCOUNT and PFMERGE, on strings in Redis' format:
 *
 *   "HYLL" | u8 encoding | 3 unused bytes | u64 cached count | registers
 *
 * The top bit of the count says that it is stale. DENSE has 16,384 registers of
 * 6 bits, low bits first. SPARSE has runs of equal registers:
 *
 *   00nnnnnn            n + 1 zeroes
 *   01nnnnnn nnnnnnnn   n + 1 zeroes
 *   1vvvvvnn            n + 1 times v + 1
 *
 * The hash is Austin Appleby's MurmurHash64A. The estimator is from Otmar Ertl,
 * "New cardinality estimation algorithms for HyperLogLog sketches". */
#include "node/machine/calls/functions.h"

#include <math.h>

#include "node/machine/types/type_string.h"
#include "proto/base/murmur.h"

enum {
    INDEX_BITS = 14,
    REGISTERS = 1 << INDEX_BITS,
    RANK_MAX = 64 - INDEX_BITS + 1,
    REGISTER_MASK = 63,

    ENCODING_AT = 4, CACHE_AT = 8, HEADER_BYTES = 16,
    STALE = 0x80, /* flag in the last header byte: cached count is invalid */
    DENSE = 0, SPARSE = 1,
    DENSE_BYTES = HEADER_BYTES + REGISTERS / 4 * 3,
    SPARSE_BYTES_MAX = 3000, /* Redis' default of hll-sparse-max-bytes */

    LONG_ZEROES = 0x40, VALUES = 0x80,
    SHORT_ZEROES_MAX = 64, VALUES_MAX = 4, SPARSE_RANK_MAX = 32,
};

/* The union of one or more HyperLogLogs, with one byte per register. */
struct sketch {
    uint8_t registers[REGISTERS];
    bool dense; /* at least one input was dense */
};

/* ---- elements ---- */

/* Returns the register value for an element (its hash's trailing zeroes plus
 * one), and sets `*index` to its register. */
static uint8_t rank_of(struct slice element, size_t *index)
{
    uint64_t hash = murmur64a(element, 0xadc83b19);

    call_pause_bytes(element.size);
    *index = hash % REGISTERS;
    return (uint8_t)(1 + __builtin_ctzll(hash >> INDEX_BITS |
                                         1ULL << (RANK_MAX - 1)));
}

/* Raises `*to` to at least `rank`. Returns true if it changed. */
static bool lift(uint8_t *to, uint8_t rank)
{
    bool lower = *to < rank;

    *to = MAX_OF(*to, rank);
    return lower;
}

/* ---- the dense encoding: three bytes hold four registers ---- */

static void unpack_four(const uint8_t *bytes, uint8_t *registers)
{
    uint32_t bits = get_u16(bytes) | (uint32_t)bytes[2] << 16;

    for (unsigned i = 0; i < 4; i++)
        lift(&registers[i], bits >> 6 * i & REGISTER_MASK);
}

static void pack_four(const uint8_t *registers, uint8_t *bytes)
{
    uint32_t bits = 0;

    for (unsigned i = 0; i < 4; i++)
        bits |= (uint32_t)registers[i] << 6 * i;
    put_u16(bytes, (uint16_t)bits);
    bytes[2] = (uint8_t)(bits >> 16);
}

static size_t four_at(size_t index)
{
    return HEADER_BYTES + index / 4 * 3;
}

/* ---- the sparse encoding ---- */

/* Merges a sparse value into `registers`. Returns false unless its runs cover
 * exactly all registers. */
static bool unpack_sparse(struct slice value, uint8_t *registers)
{
    size_t index = 0;

    for (size_t at = HEADER_BYTES; at < value.size; at++) {
        unsigned code = value.data[at];
        size_t run = code & (code & VALUES ? 3 : 63);
        if ((code & (VALUES | LONG_ZEROES)) == LONG_ZEROES) {
            if (++at == value.size)
                return false;
            run = run << 8 | value.data[at];
        }
        if (++run > REGISTERS - index)
            return false;
        for (size_t i = 0; code & VALUES && i < run; i++)
            lift(&registers[index + i], (uint8_t)((code >> 2 & 31) + 1));
        index += run;
    }
    return index == REGISTERS;
}

/* The length of the run that starts at `from`. */
static size_t run_at(const uint8_t *registers, size_t from)
{
    uint8_t rank = registers[from];
    size_t to = from, end = REGISTERS;

    if (rank)
        end = MIN_OF(end, from + VALUES_MAX);
    while (!rank && to + 8 <= end && !get_u64(registers + to))
        to += 8;
    while (to < end && registers[to] == rank)
        to++;
    return to - from;
}

/* Encodes the registers sparsely in `value`. Returns its size, or 0 if they
 * need the dense encoding. */
static size_t pack_sparse(const uint8_t *registers, uint8_t *value)
{
    size_t size = HEADER_BYTES;

    for (size_t index = 0; index < REGISTERS; index++) {
        size_t rank = registers[index], more = run_at(registers, index) - 1;
        if (more >= SHORT_ZEROES_MAX)
            value[size++] = (uint8_t)(LONG_ZEROES | more >> 8);
        value[size++] =
            (uint8_t)(rank ? VALUES | (rank - 1) << 2 | more : more);
        if (rank > SPARSE_RANK_MAX || size > SPARSE_BYTES_MAX)
            return 0;
        index += more;
    }
    return size;
}

/* ---- keys ---- */

/* Reads and validates a key, which may be absent. Returns false on failure. */
static bool read_value(struct call *c, struct slice key, struct held *h)
{
    if (!string_read(c, key, HELD_WHOLE, h))
        return false;
    if (h->present &&
        (h->body.size < HEADER_BYTES || memcmp(h->body.data, "HYLL", 4) != 0 ||
         h->body.data[ENCODING_AT] > SPARSE ||
         (h->body.data[ENCODING_AT] == DENSE && h->body.size != DENSE_BYTES)))
        call_error(c, "WRONGTYPE Key is not a valid HyperLogLog string value.");
    return !c->failed;
}

static bool is_dense(const struct held *h)
{
    return h->present && h->body.data[ENCODING_AT] == DENSE;
}

/* Merges a key's registers into `s`. Returns false if the call has failed. */
static bool merge(struct call *c, const struct held *h, struct sketch *s)
{
    pause_point(h->present ? REGISTERS / 4 : 1);
    if (is_dense(h)) {
        s->dense = true;
        for (size_t i = 0; i < REGISTERS; i += 4)
            unpack_four(h->body.data + four_at(i), s->registers + i);
    } else if (h->present && !unpack_sparse(h->body, s->registers)) {
        call_error(c, "INVALIDOBJ Corrupted HLL object detected");
    }
    return !c->failed;
}

/* Merges all keys of the call into `s`. `*first` gets the first key's value. */
static bool merge_all(struct call *c, struct held *first, struct sketch *s)
{
    for (uint32_t i = 1; i < c->n; i++) {
        struct held other, *h = i == 1 ? first : &other;
        if (!read_value(c, c->words[i], h) || !merge(c, h, s))
            return false;
    }
    return !call_over(c);
}

static void write_value(struct call *c, const struct held *old, uint8_t *value,
                        size_t size)
{
    value[HEADER_BYTES - 1] |= STALE;
    string_write(c, c->words[1], slice_of(value, size), old->deadline,
                 KEY_EVENT_PFADD);
}

static void write_sketch(struct call *c, const struct held *old,
                         const struct sketch *s)
{
    uint8_t value[DENSE_BYTES] = "HYLL";
    size_t size = s->dense ? 0 : pack_sparse(s->registers, value);

    if (old->present)
        memcpy(value, old->body.data, HEADER_BYTES);
    value[ENCODING_AT] = size ? SPARSE : DENSE;
    for (size_t i = 0; !size && i < REGISTERS; i += 4)
        pack_four(s->registers + i, value + four_at(i));
    write_value(c, old, value, size ? size : DENSE_BYTES);
}

/* ---- the estimate ---- */

/* sigma() and tau() are the series of Ertl's estimator, summed until they stop
 * changing; x is from 0 to 1. */
static double sigma(double x)
{
    double sum = x, weight = 1, before = -1;

    while (sum != before) {
        before = sum;
        x *= x;
        sum += x * weight;
        weight *= 2;
    }
    return sum;
}

static double tau(double x)
{
    double sum = 1 - x, weight = 1, before = -1;

    if (x == 0)
        return 0;
    while (sum != before) {
        before = sum;
        x = sqrt(x);
        weight /= 2;
        sum -= (1 - x) * (1 - x) * weight;
    }
    return sum / 3;
}

static int64_t estimate(const struct sketch *s)
{
    const double m = REGISTERS, alpha = 0.5 / M_LN2;
    unsigned histogram[REGISTER_MASK + 1] = {0};
    double sum, count;

    for (size_t i = 0; i < REGISTERS; i++)
        histogram[s->registers[i]]++;
    if (histogram[0] == REGISTERS)
        return 0;
    sum = m * tau((m - histogram[RANK_MAX]) / m);
    for (unsigned rank = RANK_MAX - 1; rank; rank--)
        sum = (sum + histogram[rank]) / 2;
    sum += m * sigma(histogram[0] / m);
    count = sum > 0 ? alpha * m * m / sum : INFINITY;
    return count < 0x1p63 ? (int64_t)(count + 0.5) : INT64_MAX;
}

/* ---- the calls ---- */

/* Both add_to functions return true if the value has changed. */
static bool add_to_dense(struct call *c, const struct held *h)
{
    uint8_t value[DENSE_BYTES];
    bool changed = false;

    memcpy(value, h->body.data, sizeof value);
    for (uint32_t i = 2; i < c->n; i++) {
        size_t index;
        uint8_t rank = rank_of(c->words[i], &index), four[4] = {0};
        unpack_four(value + four_at(index), four);
        changed |= lift(&four[index % 4], rank);
        pack_four(four, value + four_at(index));
    }
    if (changed)
        write_value(c, h, value, sizeof value);
    return changed;
}

static bool add_to_sparse(struct call *c, const struct held *h)
{
    struct sketch s = {0};
    bool changed = !h->present;

    if (!merge(c, h, &s))
        return false;
    for (uint32_t i = 2; i < c->n; i++) {
        size_t index;
        uint8_t rank = rank_of(c->words[i], &index);
        changed |= lift(&s.registers[index], rank);
    }
    if (changed)
        write_sketch(c, h, &s);
    return changed;
}

void call_pfadd(struct call *c)
{
    struct held h;

    if (read_value(c, c->words[1], &h))
        answer_integer(c->out, is_dense(&h) ? add_to_dense(c, &h)
                                            : add_to_sparse(c, &h));
}

/* PFCOUNT uses a valid cached count in the header, but never writes one. */
void call_pfcount(struct call *c)
{
    struct sketch s = {0};
    struct held h;

    if (c->n == 2 && read_value(c, c->words[1], &h) && h.present &&
        !(h.body.data[HEADER_BYTES - 1] & STALE))
        answer_integer(c->out, (int64_t)get_u64(h.body.data + CACHE_AT));
    else if (merge_all(c, &h, &s))
        answer_integer(c->out, estimate(&s));
}

void call_pfmerge(struct call *c)
{
    struct sketch s = {0};
    struct held h = {0};

    if (!merge_all(c, &h, &s))
        return;
    write_sketch(c, &h, &s);
    answer_ok(c->out);
}
