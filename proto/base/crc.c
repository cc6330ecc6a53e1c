/* crc.c - CRC32C by ISA-L's accelerated routine; CRC16 by shifts. */
#include "proto/base/crc.h"

#include <assert.h>
#include <limits.h>

#include <isa-l/crc.h>

uint32_t crc32c(uint32_t crc, const void *data, size_t size)
{
    assert(size <= INT_MAX);
    /* The routine reads only, though its parameter is not const. */
    return ~crc32_iscsi((unsigned char *)(uintptr_t)data, (int)size, ~crc);
}

/* The polynomial x^16 + x^12 + x^5 + 1 has so few terms that shifts divide a
 * whole byte by it, without a table. */
uint16_t crc16(const void *data, size_t size)
{
    const uint8_t *p = data;
    uint16_t crc = 0;

    for (size_t i = 0; i < size; i++) {
        unsigned quotient = (unsigned)(crc >> 8) ^ p[i];
        quotient ^= quotient >> 4;
        crc = (uint16_t)((unsigned)crc << 8 ^ quotient << 12 ^ quotient << 5 ^
                         quotient);
    }
    return crc;
}
