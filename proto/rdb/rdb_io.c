/* rdb_io.c - lengths, strings and checksums of Redis' RDB format. */
#include "proto/rdb/rdb_io.h"

#include <inttypes.h>
#include <stdio.h>

#include <isa-l/crc64.h>

/* The first byte of a length. Below LENGTH_14, it is the length. */
enum {
    LENGTH_14 = 0x40,
    LENGTH_32 = 0x80,
    LENGTH_64 = 0x81,
    STRING_INT8 = 0xc0,
    STRING_INT16,
    STRING_INT32,
    STRING_LZF,
};

/* Three bytes of LZF expand to at most 264 bytes. */
enum { LZF_RATIO_MAX = 88, LZF_DISTANCE_MAX = 8192 };

const char rdb_truncated[] = "the data ends too early";
const char rdb_too_large[] = "a string is too large";
static const char bad_lzf[] = "a compressed string is damaged";

uint64_t rdb_crc64(uint64_t crc, const void *data, size_t size)
{
    /* Undo the inversions that the ISA-L library applies before and after the
     * CRC; Redis has none. */
    return size ? ~crc64_jones_refl(~crc, data, size) : crc;
}

bool rdb_version_is_known(unsigned version)
{
    return (version >= 1 && version <= RDB_VERSION_REDIS_MAX) ||
           version == RDB_VERSION_VALKEY_9;
}

struct rdb_in rdb_in_of(struct slice bytes)
{
    return (struct rdb_in){.chunk = reader_of(bytes),
                           .chunk_start = bytes.data,
                           .expand_budget = UINT64_MAX};
}

bool rdb_fail(struct rdb_in *in, const char *error)
{
    if (!in->error)
        in->error = error;
    return false;
}

static size_t consumed(const struct rdb_in *in)
{
    return (size_t)(in->chunk.at - in->chunk_start);
}

uint64_t rdb_offset(const struct rdb_in *in)
{
    return in->chunk_offset + consumed(in);
}

uint64_t rdb_checksum(const struct rdb_in *in)
{
    return rdb_crc64(in->chunk_crc, in->chunk_start, consumed(in));
}

bool rdb_at_end(struct rdb_in *in)
{
    if (!reader_left(&in->chunk) && in->next_chunk) {
        in->chunk_crc = rdb_checksum(in);
        in->chunk_offset = rdb_offset(in);
        in->chunk = reader_of(in->next_chunk(in->arg));
        in->chunk_start = in->chunk.at;
    }
    return !reader_left(&in->chunk);
}

/* Reads between one and `size` bytes, or none after an error. */
static struct slice read_some(struct rdb_in *in, uint64_t size)
{
    if (in->error || rdb_at_end(in)) {
        rdb_fail(in, rdb_truncated);
        return slice_str("");
    }
    return reader_bytes(&in->chunk, MIN_OF(size, reader_left(&in->chunk)));
}

void rdb_read(struct rdb_in *in, void *to, size_t size)
{
    for (size_t done = 0; done < size && !in->error;) {
        struct slice part = read_some(in, size - done);

        memcpy((uint8_t *)to + done, part.data, part.size);
        done += part.size;
    }
    if (in->error)
        memset(to, 0, size);
}

uint8_t rdb_read_u8(struct rdb_in *in)
{
    struct slice byte = read_some(in, 1);

    return byte.size ? byte.data[0] : 0;
}

uint64_t rdb_read_u64(struct rdb_in *in)
{
    uint8_t bytes[8];

    rdb_read(in, bytes, sizeof bytes);
    return get_u64(bytes);
}

static uint64_t length_after(struct rdb_in *in, uint8_t first)
{
    uint8_t bytes[4];

    if (first < LENGTH_14)
        return first;
    if (first < LENGTH_32)
        return (uint64_t)(first - LENGTH_14) << 8 | rdb_read_u8(in);
    if (first == LENGTH_64)
        return __builtin_bswap64(rdb_read_u64(in));
    if (first != LENGTH_32)
        rdb_fail(in, "a length has an unknown encoding");
    rdb_read(in, bytes, sizeof bytes);
    return get_be32(bytes);
}

uint64_t rdb_read_length(struct rdb_in *in)
{
    return length_after(in, rdb_read_u8(in));
}

/* Appends the next `size` bytes to `to`, or skips them if it is NULL. */
static void read_bytes(struct rdb_in *in, uint64_t size, struct buf *to)
{
    while (size && !in->error) {
        struct slice part = read_some(in, size);

        if (to)
            buf_append(to, part.data, part.size);
        size -= part.size;
    }
}

struct pieces {
    rdb_on_piece *visit;
    void *arg;
};

/* Removes the first piece from `from`, and returns its size. */
static size_t pass_piece(const struct pieces *to, struct buf *from)
{
    size_t size = MIN_OF(from->size, (size_t)RDB_PIECE_BYTES);

    to->visit(to->arg, slice_of(from->data, size));
    from->size -= size;
    memmove(from->data, from->data + size, from->size);
    return size;
}

/* Decompresses `packed` bytes of LZF into `size` bytes. LZF is a sequence of
 * literal runs and of copies of earlier output. With `pieces`, only the end of
 * the output stays in `out`. */
static void expand(struct rdb_in *in, uint64_t packed, size_t size,
                   struct buf *out, const struct pieces *pieces)
{
    uint64_t start = rdb_offset(in);

    while (rdb_offset(in) - start < packed && out->size < size && !in->error) {
        unsigned control = rdb_read_u8(in);
        size_t count = control >> 5, distance;
        uint8_t *to;

        if (pieces && out->size >= RDB_PIECE_BYTES + LZF_DISTANCE_MAX)
            size -= pass_piece(pieces, out);
        if (!count) {
            read_bytes(in, control + 1, out);
            continue;
        }
        count += 2 + (count == 7 ? rdb_read_u8(in) : 0u);
        distance = ((control & 31) << 8 | rdb_read_u8(in)) + 1;
        if (distance > out->size) {
            rdb_fail(in, bad_lzf);
            return;
        }
        to = buf_grow(out, count);
        for (const uint8_t *from = to - distance; count; count--)
            *to++ = *from++; /* not memcpy(): the ranges may overlap */
    }
    if (rdb_offset(in) - start != packed || out->size != size)
        rdb_fail(in, bad_lzf);
}

static struct slice read_compressed(struct rdb_in *in, struct buf *scratch,
                                    size_t max, const struct pieces *pieces)
{
    uint64_t packed = rdb_read_length(in), size = rdb_read_length(in);

    in->string_bytes = size;
    if (!size || size / LZF_RATIO_MAX > packed)
        rdb_fail(in, bad_lzf);
    if (size > max) {
        read_bytes(in, packed, NULL);
        return slice_of(NULL, size);
    }
    if (size > in->expand_budget)
        rdb_fail(in, rdb_too_large);
    else
        in->expand_budget -= size;
    expand(in, packed, size, scratch, pieces);
    return buf_slice(scratch);
}

static struct slice read_integer(struct rdb_in *in, uint8_t first,
                                 struct buf *scratch)
{
    enum { TEXT_MAX = 12 };
    uint8_t bytes[4] = {0};
    int32_t n;

    rdb_read(in, bytes, (size_t)1 << (first - STRING_INT8));
    n = first == STRING_INT8    ? (int8_t)bytes[0]
        : first == STRING_INT16 ? (int16_t)get_u16(bytes)
                                : (int32_t)get_u32(bytes);
    scratch->size = (size_t)snprintf((char *)buf_reserve(scratch, TEXT_MAX),
                                     TEXT_MAX, "%" PRId32, n);
    return buf_slice(scratch);
}

static struct slice read_plain(struct rdb_in *in, uint64_t size,
                               struct buf *scratch, size_t max)
{
    if (!size)
        return slice_str("");
    if (size <= max && !in->next_chunk && size <= reader_left(&in->chunk))
        return read_some(in, size);
    read_bytes(in, size, size <= max ? scratch : NULL);
    return size <= max ? buf_slice(scratch) : slice_of(NULL, size);
}

struct slice rdb_read_string_or_skip(struct rdb_in *in, struct buf *scratch,
                                     size_t max)
{
    uint8_t first = rdb_read_u8(in);
    struct slice text;

    buf_clear(scratch);
    if (first == STRING_LZF)
        text = read_compressed(in, scratch, max, NULL);
    else if (first >= STRING_INT8 && first <= STRING_INT32)
        text = read_integer(in, first, scratch);
    else
        text = read_plain(in, length_after(in, first), scratch, max);
    if (text.size > max)
        text.data = NULL;
    return in->error ? slice_str("") : text;
}

struct slice rdb_read_string(struct rdb_in *in, struct buf *scratch, size_t max)
{
    struct slice text = rdb_read_string_or_skip(in, scratch, max);

    if (text.data)
        return text;
    rdb_fail(in, rdb_too_large);
    return slice_str("");
}

void rdb_read_pieces(struct rdb_in *in, struct buf *scratch,
                     rdb_on_piece *visit, void *arg)
{
    const struct pieces pieces = {visit, arg};
    uint8_t first = rdb_read_u8(in);
    uint64_t unread = 0;

    buf_clear(scratch);
    if (first == STRING_LZF)
        read_compressed(in, scratch, SIZE_MAX, &pieces);
    else if (first >= STRING_INT8 && first <= STRING_INT32)
        in->string_bytes = read_integer(in, first, scratch).size;
    else
        in->string_bytes = unread = length_after(in, first);
    while (unread || scratch->size) {
        uint64_t size = MIN_OF(unread, (uint64_t)RDB_PIECE_BYTES);

        read_bytes(in, size, scratch);
        if (in->error)
            return;
        unread -= size;
        pass_piece(&pieces, scratch);
    }
}

void rdb_write_length(struct buf *out, uint64_t length)
{
    if (length < LENGTH_14) {
        buf_u8(out, (uint8_t)length);
    } else if (length < 1 << 14) {
        buf_u8(out, (uint8_t)(LENGTH_14 | length >> 8));
        buf_u8(out, (uint8_t)length);
    } else if (length <= UINT32_MAX) {
        buf_u8(out, LENGTH_32);
        put_be32(buf_grow(out, 4), (uint32_t)length);
    } else {
        buf_u8(out, LENGTH_64);
        put_be64(buf_grow(out, 8), length);
    }
}

void rdb_write_string(struct buf *out, struct slice text)
{
    rdb_write_length(out, text.size);
    buf_append(out, text.data, text.size);
}

void rdb_payload_finish(struct buf *out, size_t start, unsigned version)
{
    buf_u16(out, (uint16_t)version);
    buf_u64(out, rdb_crc64(0, out->data + start, out->size - start));
}

/* Returns the payload's RDB version, or 0 if it is too short for a footer. */
static unsigned version_of(struct slice payload)
{
    return payload.size < RDB_FOOTER_BYTES
               ? 0
               : get_u16(payload.data + payload.size - RDB_FOOTER_BYTES);
}

static uint64_t checksum_of(struct slice payload)
{
    return get_u64(payload.data + payload.size - 8);
}

static bool is_intact(struct slice payload)
{
    return !checksum_of(payload) ||
           checksum_of(payload) == rdb_crc64(0, payload.data, payload.size - 8);
}

bool rdb_payload_open(struct slice payload, struct slice *body,
                      unsigned *version)
{
    *version = version_of(payload);
    if (!rdb_version_is_known(*version))
        return false;
    *body = slice_of(payload.data, payload.size - RDB_FOOTER_BYTES);
    return is_intact(payload);
}

bool rdb_payload_is_too_new(struct slice payload)
{
    unsigned version = version_of(payload);

    return version && !rdb_version_is_known(version) && is_intact(payload);
}

bool rdb_payload_needs_level_7(struct slice payload)
{
    unsigned version = version_of(payload);

    return version == RDB_VERSION_REDIS_8_10 ||
           (rdb_version_is_known(version) && !checksum_of(payload) &&
            rdb_crc64(0, payload.data, payload.size - 8));
}
