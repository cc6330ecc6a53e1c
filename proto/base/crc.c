/* crc.c - CRC32C by ISA-L's accelerated routine; CRC16 by shifts. */
#include "proto/base/crc.h"

#include <assert.h>
#include <limits.h>

#include <isa-l/crc.h>

#include "proto/base/bytes.h"

uint32_t crc32c(uint32_t crc, const void *data, size_t size)
{
    assert(size <= INT_MAX);
    /* The routine reads only, though its parameter is not const. */
    return ~crc32_iscsi((unsigned char *)(uintptr_t)data, (int)size, ~crc);
}

/* The CRC of eight bytes. The polynomial x^16 + x^12 + x^5 + 1 has so few terms
 * that shifts divide by it, without a table. With S(q) = q >> 4 ^ q >> 11 ^
 * q >> 16, the quotient satisfies (1 + S) q = word. S^16 shifts all bits out,
 * so the inverse of 1 + S is (1 + S)(1 + S^2)(1 + S^4)(1 + S^8). */
static inline uint16_t crc16_of_word(uint64_t word)
{
    uint64_t q = word;

    q ^= q >> 4 ^ q >> 11 ^ q >> 16;
    q ^= q >> 8 ^ q >> 22 ^ q >> 32;
    q ^= q >> 16 ^ q >> 44;
    q ^= q >> 32;
    return (uint16_t)(q << 12 ^ q << 5 ^ q);
}

uint16_t crc16(const void *data, size_t size)
{
    const uint8_t *p = data;
    uint64_t first = 0; /* leading zeros do not change this CRC */
    uint16_t crc;
    size_t i;

    for (i = 0; i < size % 8; i++)
        first = first << 8 | p[i];
    crc = first ? crc16_of_word(first) : 0;
    for (; i < size; i += 8)
        crc = crc16_of_word((uint64_t)crc << 48 ^ get_be64(p + i));
    return crc;
}
