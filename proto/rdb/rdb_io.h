/* rdb_io.h - the building blocks of Redis' RDB format: lengths, strings,
 * checksums, and the footer of a DUMP payload.
 *
 * Pure; any thread. */
#ifndef PROTO_RDB_RDB_IO_H
#define PROTO_RDB_RDB_IO_H

#include "proto/base/bytes.h"

/* Versions of the format. Redis counts on from 12 and Valkey from 80. */
enum {
    RDB_VERSION_REDIS_2 = 6,
    RDB_VERSION_REDIS_5 = 9,
    RDB_VERSION_REDIS_7 = 10,
    RDB_VERSION_REDIS_7_2 = 11, /* also Valkey 7 and 8 */
    RDB_VERSION_REDIS_7_4 = 12,
    RDB_VERSION_REDIS_8_10 = 15,
    RDB_VERSION_REDIS_MAX = RDB_VERSION_REDIS_8_10,
    RDB_VERSION_VALKEY_9 = 80,
};

enum {
    RDB_OPCODE_FUNCTION = 245,        /* followed by a library's source */
    RDB_OPCODE_FUNCTION_PRE_GA = 246, /* used by Redis 7.0 release candidates */
    RDB_OPCODE_DEADLINE_MS = 252,
    RDB_OPCODE_DATABASE = 254,
    RDB_OPCODE_END = 255,
};

/* CRC-64 with the Jones polynomial, as Redis uses it: "123456789" gives
 * 0xe9c6d914c4b8d9ca. `crc` continues an earlier call's result; 0 starts. */
uint64_t rdb_crc64(uint64_t crc, const void *data, size_t size);

bool rdb_version_is_known(unsigned version);

/* ---- reading ---- */

/* Input from one slice, or in chunks. After the first error every read returns
 * zero or an empty string, so one check at the end is enough. */
struct rdb_in {
    struct reader chunk;
    const uint8_t *chunk_start;
    /* Returns the next chunk, which replaces the previous one; an empty one at
     * the end. NULL: there is only one chunk. */
    struct slice (*next_chunk)(void *arg);
    void *arg;
    uint64_t chunk_offset; /* the number of bytes before this chunk */
    uint64_t chunk_crc;    /* checksum of the bytes before this chunk */
    /* Compressed strings may still expand to this many bytes, in total. */
    uint64_t expand_budget;
    uint64_t string_bytes; /* of the string that rdb_read_pieces() is reading */
    const char *error; /* the first error, or NULL */
};

/* Callers recognize these errors by comparing pointers. */
extern const char rdb_truncated[], rdb_too_large[];

/* Returns an input that reads `bytes`, with no limit on decompression. */
struct rdb_in rdb_in_of(struct slice bytes);
/* Keeps the first error. Returns false. */
bool rdb_fail(struct rdb_in *in, const char *error);
uint64_t rdb_offset(const struct rdb_in *in);
/* The checksum of all bytes before rdb_offset(). */
uint64_t rdb_checksum(const struct rdb_in *in);
bool rdb_at_end(struct rdb_in *in);

void rdb_read(struct rdb_in *in, void *to, size_t size);
uint8_t rdb_read_u8(struct rdb_in *in);
uint64_t rdb_read_u64(struct rdb_in *in); /* little-endian */
uint64_t rdb_read_length(struct rdb_in *in);
/* Reads a plain, integer or LZF-compressed string. The result points into
 * `scratch`, which is cleared first, or into the input if that is one slice.
 * Memory grows only with the bytes that are really there. A string of more than
 * `max` bytes is skipped: then the result has its size, but no `data`. */
struct slice rdb_read_string_or_skip(struct rdb_in *in, struct buf *scratch,
                                     size_t max);
/* Like rdb_read_string_or_skip(), but fails with rdb_too_large above `max`. */
struct slice rdb_read_string(struct rdb_in *in, struct buf *scratch,
                             size_t max);

enum { RDB_PIECE_BYTES = 128 << 10 };
typedef void rdb_on_piece(void *arg, struct slice piece);
/* Reads a string of any size, in pieces of RDB_PIECE_BYTES and a last one. */
void rdb_read_pieces(struct rdb_in *in, struct buf *scratch,
                     rdb_on_piece *visit, void *arg);

/* ---- writing ---- */

void rdb_write_length(struct buf *out, uint64_t length);
/* Writes a string without compression. */
void rdb_write_string(struct buf *out, struct slice text);

/* ---- the payload of DUMP: a body, its version and a checksum ---- */

enum { RDB_FOOTER_BYTES = 10 };

/* Appends the footer for the body that starts at `start` in `out`. */
void rdb_payload_finish(struct buf *out, size_t start, unsigned version);
/* Fails if the version is unknown or the checksum is wrong. As in Redis 8.8, a
 * checksum of zero is not verified. */
MUST_CHECK bool rdb_payload_open(struct slice payload, struct slice *body,
                                 unsigned *version);
/* Returns true if the payload is intact, but has an unknown version. */
bool rdb_payload_is_too_new(struct slice payload);
/* Returns true if the payload's footer is refused below feature level 7. */
bool rdb_payload_needs_level_7(struct slice payload);

#endif
