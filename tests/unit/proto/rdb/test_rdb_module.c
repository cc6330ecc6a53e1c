/* test_rdb_module.c - documents and filters in the RDB format. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "proto/rdb/bloom.h"
#include "proto/rdb/rdb_file.h"
#include "proto/rdb/rdb_module.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
/* A value's code and ID, without the last byte: the encoding. */
#define JSON "\7\x81\x45\xe2\x52\x38\xdf\x91\x2c"
#define BLOOM "\7\x81\x30\x16\xe5\xa2\x89\xbe\xf8"

static char seen[512];

static bool note(void *arg UNUSED, const struct rdb_item *item)
{
    if (item->kind == RDB_ITEM_ELEMENT)
        snprintf(seen, sizeof seen, "%.*s", (int)item->value.size,
                 (const char *)item->value.data);
    return true;
}

/* Returns the last element, or why the value is refused. */
static const char *value(struct slice bytes)
{
    struct rdb_parser p = {.in = rdb_in_of(bytes), .version = 9,
                           .work_max = 20000};

    if (rdb_value_read(&p, rdb_read_u8(&p.in), note, NULL))
        assert_true(rdb_at_end(&p.in));
    if (p.unsupported)
        snprintf(seen, sizeof seen, "%s", p.unsupported);
    rdb_parser_release(&p);
    return p.in.error ? p.in.error : seen;
}

/* Converts CBOR that is given in hexadecimal, repeated `n` times. */
static const char *cbor(const char *hex, size_t n)
{
    static const char digits[] = "0123456789abcdef";
    struct buf b = {0};
    const char *text;

    buf_append(&b, JSON "\4\5", sizeof JSON + 1);
    rdb_write_length(&b, n * strlen(hex) / 2);
    while (n--)
        for (const char *at = hex; *at; at += 2)
            buf_u8(&b, (uint8_t)((strchr(digits, at[0]) - digits) * 16 +
                                 (strchr(digits, at[1]) - digits)));
    buf_u8(&b, 0);
    text = value(buf_slice(&b));
    buf_release(&b);
    return text;
}

TEST(cbor_becomes_json)
{
    static const char *const cases[][2] = {
        {"1bffffffffffffffff", "18446744073709551615"},
        {"3bffffffffffffffff", "-18446744073709551616"},
        {"8417181819010020", "[23,24,256,-1]"},
        {"83f98000f97bfff90001", "[-0.0,65504.0,5.960464477539063e-8]"},
        {"82fa47c35000fbc010666666666666", "[100000.0,-4.1]"},
        {"a2616283f4f5f66161a0", "{\"b\":[false,true,null],\"a\":{}}"},
        {"826064220ac3bc", "[\"\",\"\\\"\\n\xc3\xbc\"]"},
        {"82d8404201ffd848420180", "[[1,255],[1,-128]]"},
        {"82d84542feffd84d42feff", "[[65534],[-2]]"},
        {"82d84644feffffffd84e44feffffff", "[[4294967294],[-2]]"},
        {"d847480000000000000080", "[9223372036854775808]"},
        {"d84f480000000000000080", "[-9223372036854775808]"},
        {"83d85442003ed855440000c0bfd85640", "[[1.5],[-1.5],[]]"},
        {"d856489a9999999999f13f", "[1.1]"}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(cbor(cases[i][0], 1), cases[i][1]);
}

TEST(other_cbor_is_refused)
{
    static const char *const damaged[] = {
        "", "0000", "f97e00", "f7", "4100", "9fff", "6261", "d8454100",
        "9bffffffffffffffff", "7bffffffffffffffff", "d8405bffffffffffffffff"};

    for (size_t i = 0; i < ARRAY_LEN(damaged); i++)
        assert_non_null(strstr(cbor(damaged[i], 1), "damaged"));
    assert_non_null(strstr(cbor("d841420001", 1), "CBOR tag 65"));
    assert_non_null(strstr(cbor("81", 500), "128 levels"));
    assert_non_null(strstr(cbor("a1", 500), "128 levels"));
    assert_non_null(strstr(cbor("82fa7f7fffff", 9), "too much work"));
}

TEST(other_variants_are_named)
{
    struct buf header = {0}, out = {0};
    struct bloom b;

    assert_string_equal(value(BYTES(JSON "\3\5\xc0\7\0")), "7");
    assert_string_equal(
        value(BYTES(JSON "\2\5\1x\2\0\0")),
        "it is module data (ReJSON-RL) in the unsupported encoding 2");
    assert_non_null(strstr(value(BYTES(BLOOM "\3\0")), "(MBbloom--) in"));
    assert_non_null(strstr(value(BYTES(JSON "\3\2\0\0")), "damaged"));
    assert_null(bloom_init(&b, 0.1, 1, 2, true));
    bloom_encode(&b, &header);
    rdb_module_write_filter(buf_slice(&header), slice_str("its bits"), &out);
    assert_string_equal(value(buf_slice(&out)), "its bits");
    out.data[15] = 0; /* the options */
    assert_non_null(strstr(value(buf_slice(&out)), "32-bit hashes"));
    buf_release(&header);
    buf_release(&out);
}

/* Would break: an unused module's counters make `load` refuse a file. */
TEST(empty_module_data_is_ignored)
{
    struct rdb_file f = {.parser.in = rdb_in_of(BYTES(
                             "REDIS0004\xf7\1\2\2\2\0\0\xf7\1\2\2\2\1\0\xff"))};

    assert_true(rdb_file_next(&f));
    assert_int_equal(f.offset, 16);
    assert_non_null(f.unsupported);
    rdb_file_release(&f);
}

static void collect(void *arg, struct slice piece)
{
    assert_in_range(piece.size, 1, RDB_PIECE_BYTES);
    buf_append(arg, piece.data, piece.size);
}

/* Would break: a copy reaches back into a piece that was already dropped. */
TEST(compressed_strings_are_read_in_pieces)
{
    enum { WINDOW = 8192, COPIES = 4000, SIZE = WINDOW + COPIES * 264 };
    struct buf lzf = {0}, scratch = {0}, all = {0};
    struct rdb_in in;

    buf_u8(&lzf, 0xc3);
    rdb_write_length(&lzf, WINDOW * 2 + COPIES * 3);
    rdb_write_length(&lzf, SIZE);
    for (unsigned i = 0; i < WINDOW; i++)
        buf_u16(&lzf, (uint16_t)(i % 251 << 8));
    for (unsigned i = 0; i < COPIES; i++)
        buf_append(&lzf, "\xff\xff\xff", 3);
    in = rdb_in_of(buf_slice(&lzf));
    rdb_read_pieces(&in, &scratch, collect, &all);
    assert_null(in.error);
    assert_int_equal(all.size, SIZE);
    for (unsigned i = 0; i < SIZE; i++)
        assert_int_equal(all.data[i], i % WINDOW % 251);
    buf_release(&lzf);
    buf_release(&scratch);
    buf_release(&all);
}
