/* test_rdb_io.c - lengths, strings and footers of the RDB format. */
#include "tests/unit/test.h"

#include "proto/rdb/rdb_io.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)

static struct buf scratch;

static struct slice next_byte(void *arg)
{
    return reader_bytes(arg, 1);
}

/* Reads a string from one slice, and then from chunks of one byte. */
static void must_read(struct slice bytes, const char *text, const char *error)
{
    for (int chunks = 0; chunks < 2; chunks++) {
        struct reader source = reader_of(bytes);
        struct rdb_in in = rdb_in_of(chunks ? slice_str("") : bytes);

        in.next_chunk = chunks ? next_byte : NULL;
        in.arg = &source;
        assert_true(
            slice_equal(rdb_read_string(&in, &scratch, 20), slice_str(text)));
        if (error) {
            assert_non_null(strstr(in.error, error));
            continue;
        }
        assert_null(in.error);
        assert_true(rdb_at_end(&in));
        assert_int_equal(rdb_offset(&in), bytes.size);
        assert_int_equal(rdb_checksum(&in),
                         rdb_crc64(0, bytes.data, bytes.size));
    }
    buf_release(&scratch);
}

TEST(every_encoding_of_a_string_is_read)
{
    must_read(BYTES("\0"), "", NULL);
    must_read(BYTES("\2hi"), "hi", NULL);
    must_read(BYTES("\xc0\xff"), "-1", NULL);
    must_read(BYTES("\xc1\x39\x30"), "12345", NULL);
    must_read(BYTES("\xc2\0\0\0\x80"), "-2147483648", NULL);
    must_read(BYTES("\xc3\6\14\1xy\xe0\1\1"), "xyxyxyxyxyxy", NULL);
}

/* Breaks if a forged length allocates memory, or reads outside the input. */
TEST(a_damaged_string_is_refused)
{
    must_read(BYTES("\3hi"), "", "ends");
    must_read(BYTES("\x81\x7f\0\0\0\0\0\0\0x"), "", "ends");
    must_read(BYTES("\xc4"), "", "unknown encoding");
    must_read(BYTES("\25abcdefghijklmnopqrstu"), "", "too large");
    must_read(BYTES("\xc3\6\14\1xy\xe0\1\2"), "", "damaged");
    must_read(BYTES("\xc3\6\13\1xy\xe0\1\1"), "", "damaged");
    must_read(BYTES("\xc3\6\15\1xy\xe0\1\1"), "", "damaged");
}

TEST(compressed_strings_share_one_budget)
{
    struct rdb_in in =
        rdb_in_of(BYTES("\xc3\6\14\1xy\xe0\1\1\xc3\6\14\1xy\xe0\1\1"));

    in.expand_budget = 23;
    assert_int_equal(rdb_read_string(&in, &scratch, 20).size, 12);
    assert_int_equal(rdb_read_string(&in, &scratch, 20).size, 0);
    assert_ptr_equal(in.error, rdb_too_large);
    buf_release(&scratch);
}

TEST(lengths_are_read_back)
{
    struct buf out = {0};
    struct rdb_in in;

    for (unsigned bit = 0; bit < 64; bit++) {
        rdb_write_length(&out, (1ull << bit) - 1);
        rdb_write_length(&out, 1ull << bit);
    }
    in = rdb_in_of(buf_slice(&out));
    for (unsigned bit = 0; bit < 64; bit++) {
        assert_int_equal(rdb_read_length(&in), (1ull << bit) - 1);
        assert_int_equal(rdb_read_length(&in), 1ull << bit);
    }
    assert_true(rdb_at_end(&in) && !in.error);
    buf_release(&out);
}

TEST(a_payload_has_a_version_and_a_checksum)
{
    struct buf out = {0};
    struct slice body;
    unsigned version;

    assert_int_equal(rdb_crc64(0, "123456789", 9), 0xe9c6d914c4b8d9caull);
    buf_append(&out, "abc", 3);
    rdb_payload_finish(&out, 0, RDB_VERSION_REDIS_5);
    assert_true(rdb_payload_open(buf_slice(&out), &body, &version));
    assert_true(slice_equal(body, slice_str("abc")) && version == 9);
    assert_false(rdb_payload_open(slice_of(out.data, 9), &body, &version));
    out.data[0] ^= 1;
    assert_false(rdb_payload_open(buf_slice(&out), &body, &version));
    out.size = 3;
    rdb_payload_finish(&out, 0, 79);
    assert_false(rdb_payload_open(buf_slice(&out), &body, &version));
    buf_release(&out);
}
