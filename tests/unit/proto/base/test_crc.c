/* test_crc.c - checksums against published vectors. */
#include <string.h>

#include "tests/unit/test.h"

#include "proto/base/crc.h"
#include "proto/base/rng.h"
#include "proto/rdb/rdb_io.h"

/* RFC 3720, B.4. Broken: frames and logs of other builds would be refused. */
TEST(crc32c_gives_the_published_values)
{
    uint8_t bytes[32];

    assert_true(crc32c(0, "123456789", 9) == 0xe3069283u);
    memset(bytes, 0, sizeof bytes);
    assert_true(crc32c(0, bytes, sizeof bytes) == 0x8a9136aau);
    memset(bytes, 0xff, sizeof bytes);
    assert_true(crc32c(0, bytes, sizeof bytes) == 0x62a8ab43u);
    for (unsigned i = 0; i < 32; i++)
        bytes[i] = (uint8_t)i;
    assert_true(crc32c(0, bytes, sizeof bytes) == 0x46dd794eu);
    for (unsigned i = 0; i < 32; i++)
        bytes[i] = (uint8_t)(31 - i);
    assert_true(crc32c(0, bytes, sizeof bytes) == 0x113fdb5cu);
    assert_true(crc32c(0, "", 0) == 0);
}

/* Broken: a checksum over header and payload would differ from one in a go. */
TEST(crc32c_continues_over_any_split)
{
    uint8_t bytes[300];
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)rng_next(&rng);
    for (unsigned i = 0; i <= sizeof bytes; i++)
        assert_true(crc32c(crc32c(0, bytes, i), bytes + i, sizeof bytes - i) ==
                    crc32c(0, bytes, sizeof bytes));
}

/* One byte of a reflected CRC, by the definition. */
static uint64_t add_byte(uint64_t crc, uint64_t polynomial, uint8_t byte)
{
    crc ^= byte;
    for (unsigned bit = 0; bit < 8; bit++)
        crc = crc >> 1 ^ (crc & 1 ? polynomial : 0);
    return crc;
}

/* For long inputs, ISA-L has different code for each kind of processor. */
TEST(long_and_unaligned_inputs_follow_the_definition)
{
    uint8_t bytes[5000];
    struct rng rng = {3};

    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)rng_next(&rng);
    for (size_t offset = 0; offset < 16; offset += 5) {
        const uint8_t *at = bytes + offset;
        uint64_t castagnoli = UINT32_MAX, jones = 0;
        for (size_t n = 0; offset + n < sizeof bytes; n++) {
            assert_int_equal(crc32c(0, at, n), castagnoli ^ UINT32_MAX);
            assert_int_equal(rdb_crc64(0, at, n), jones);
            castagnoli = add_byte(castagnoli, 0x82f63b78, at[n]);
            jones = add_byte(jones, 0x95ac9329ac4bc9b5, at[n]);
        }
    }
}

/* By the definition, bit by bit. */
static uint16_t crc16_slow(const uint8_t *p, size_t n)
{
    uint16_t crc = 0;

    for (size_t i = 0; i < n; i++) {
        crc ^= (uint16_t)(p[i] << 8);
        for (unsigned bit = 0; bit < 8; bit++)
            crc = (uint16_t)(crc & 0x8000 ? crc << 1 ^ 0x1021 : crc << 1);
    }
    return crc;
}

/* Broken: Redis Cluster clients would go to the wrong node. */
TEST(crc16_is_the_one_of_the_redis_cluster_specification)
{
    uint8_t bytes[64];
    struct rng rng;

    assert_int_equal(crc16("123456789", 9), 0x31c3);
    assert_int_equal(crc16("", 0), 0);
    rng_init(&rng, 2);
    for (unsigned n = 0; n < 1000; n++) {
        size_t size = (size_t)rng_below(&rng, sizeof bytes + 1);
        for (size_t i = 0; i < size; i++)
            bytes[i] = (uint8_t)rng_next(&rng);
        assert_int_equal(crc16(bytes, size), crc16_slow(bytes, size));
    }
}
