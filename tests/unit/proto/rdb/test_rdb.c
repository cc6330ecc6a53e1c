/* test_rdb.c - values, files and payloads. What current servers write is tested
 * with those servers, in tests/system/backups/test_rdb.py. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "proto/rdb/rdb_file.h"
#include "proto/rdb/rdb_pack.h"
#include "proto/rdb/rdb_writer.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define ZEROS "\0\0\0\0\0\0\0\0"

static char seen[512];

static bool note(void *arg UNUSED, const struct rdb_item *item)
{
    size_t n = strlen(seen);

    snprintf(seen + n, sizeof seen - n, "%.*s=%.*s/%g@%u ",
             (int)item->name.size,
             item->name.size ? (const char *)item->name.data : "",
             (int)item->value.size,
             item->value.size ? (const char *)item->value.data : "",
             item->score, (unsigned)item->time);
    return true;
}

/* Parses a value, and returns its items as text, or the error. */
static const char *value(unsigned version, struct slice bytes)
{
    struct rdb_parser p = {.in = rdb_in_of(bytes), .version = version};
    bool ok;

    seen[0] = 0;
    ok = rdb_value_read(&p, rdb_read_u8(&p.in), note, NULL);
    assert_true(!ok || rdb_at_end(&p.in));
    rdb_parser_release(&p);
    return ok ? seen : p.in.error;
}

TEST(encodings_of_old_servers_are_read)
{
    /* A zipmap, whose value has two unused bytes. */
    assert_string_equal(value(3, BYTES("\11\12\1\1f\2\2vw..\xff")),
                        "f=vw/0@0 ");
    /* A ziplist: text, and integers of 4, 8 and 24 bits. */
    assert_string_equal(
        value(6, BYTES("\12\30\30\0\0\0\22\0\0\0\4\0\0\1a\3\xf8\2\xfe\x80"
                       "\3\xf0\0\0\x80\xff")),
        "=a/0@0 =7/0@0 =-128/0@0 =-8388608/0@0 ");
    assert_string_equal(value(6, BYTES("\3\2\1a\0031.5\1b\xff")),
                        "a=/1.5@0 b=/-inf@0 ");
}

/* Breaks if type 22 from Redis is parsed in Valkey's format, or the reverse. */
TEST(redis_and_valkey_differ_in_field_deadlines)
{
    assert_string_equal(value(12, BYTES("\26\1\11\1f\1v")), "f=v/0@9 ");
    assert_string_equal(value(80, BYTES("\26\1\1f\1v\11\0\0\0\0\0\0\0")),
                        "f=v/0@9 ");
    assert_string_equal(value(12, BYTES("\30\11\0\0\0\0\0\0\0\1\2\1f\1v")),
                        "f=v/0@10 ");
    assert_non_null(strstr(value(80, BYTES("\30" ZEROS "\0")), "unknown"));
}

TEST(damaged_values_are_refused)
{
    assert_non_null(strstr(value(9, BYTES("\3\1\1a\xfd")), "not a number"));
    assert_non_null(strstr(value(9, BYTES("\3\1\1a\0021x")), "not a number"));
    assert_ptr_equal(value(9, BYTES("\1\x81\x7f\0\0\0\0\0\0\0\1a")),
                     rdb_truncated);
    /* A field without a value; a wrong count; an intset of 3-byte numbers. */
    assert_ptr_equal(value(11, BYTES("\20\11\11\0\0\0\1\0\5\1\xff")),
                     rdb_damaged_pack);
    assert_ptr_equal(value(11, BYTES("\24\11\11\0\0\0\2\0\5\1\xff")),
                     rdb_damaged_pack);
    assert_ptr_equal(value(9, BYTES("\13\13\3\0\0\0\1\0\0\0abc")),
                     rdb_damaged_pack);
}

/* Round-trips listpack items of many sizes. At 16,383 bytes, an item's trailing
 * length has two possible encodings, and both must be read. */
TEST(listpack_items_of_any_size_are_read_back)
{
    static uint8_t text[16390];
    struct buf items = {0}, out = {0}, scratch = {0};

    for (size_t size = 0; size < sizeof text; size += size < 130 ? 1 : 8124) {
        for (int shorten = 0; shorten <= (size == 16378); shorten++) {
            struct rdb_atom atom;
            struct rdb_pack pack;
            struct rdb_in in;

            items.size = out.size = 0;
            rdb_listpack_add_text(&items, slice_of(text, size));
            if (shorten)
                memcpy(items.data + --items.size - 2, "\x7f\xff", 2);
            rdb_listpack_add_integer(&items, -(int64_t)size * 1000000);
            rdb_listpack_finish(buf_slice(&items), 2, &out);
            in = rdb_in_of(buf_slice(&out));
            pack = rdb_pack_open(rdb_read_string(&in, &scratch, SIZE_MAX),
                                 RDB_LISTPACK);
            assert_int_equal(rdb_pack_text(&pack, &atom).size, size);
            assert_int_equal(rdb_pack_integer(&pack), -(int64_t)size * 1000000);
            assert_false(rdb_pack_more(&pack) || pack.r.failed);
        }
    }
    buf_release(&items);
    buf_release(&out);
}

/* The version of a stream's payload, or 0 if it cannot be read. */
static unsigned stream_version(const struct rdb_item *items, size_t n)
{
    struct rdb_writer w = {0};
    struct buf payload = {0};
    struct slice body;
    unsigned version;

    rdb_writer_start(&w, RDB_STREAM);
    for (size_t i = 0; i < n; i++)
        rdb_writer_add(&w, &items[i]);
    rdb_writer_finish(&w, &payload);
    assert_true(rdb_payload_open(buf_slice(&payload), &body, &version));
    if (value(version, body) != seen)
        version = 0;
    rdb_writer_release(&w);
    buf_release(&payload);
    return version;
}

TEST(a_stream_gets_the_oldest_format_that_holds_it)
{
    const struct slice fields = BYTES("\1\0\0\0f\1\0\0\0v");
    struct rdb_item items[] = {
        {.id = 1, .value = fields},
        {.id = 2, .value = fields},
        {RDB_ITEM_STREAM, .id = 2, .count = 2},
        {RDB_ITEM_GROUP, .id = 2, .count = 2},
        {RDB_ITEM_CONSUMER, .time = 5, .active_time = 5},
        {RDB_ITEM_PENDING, .id = 2},
        {RDB_ITEM_PENDING, .id = 1}};

    assert_int_equal(stream_version(items, 7), RDB_VERSION_REDIS_5);
    items[3].count = UINT64_MAX;
    assert_int_equal(stream_version(items, 7), RDB_VERSION_REDIS_7);
    items[4].active_time = 4;
    assert_int_equal(stream_version(items, 7), RDB_VERSION_REDIS_7_2);
    items[6].id = 2; /* invalid: the same entry is pending twice */
    assert_int_equal(stream_version(items, 7), 0);
    items[2].id = 1; /* the last ID is below an entry's */
    assert_int_equal(stream_version(items, 3), 0);
    items[2].id = items[0].id = 2; /* invalid: entry IDs do not increase */
    assert_int_equal(stream_version(items, 3), 0);
}

/* Parses a file, and returns its keys as text, or the error. */
static const char *file(struct slice bytes)
{
    static struct rdb_file f; /* the returned error may point into `f` */
    size_t n = 0;

    f = (struct rdb_file){.parser.in = rdb_in_of(bytes)};
    seen[0] = 0;
    while (rdb_file_next(&f) &&
           (f.kind != RDB_RECORD_KEY || rdb_file_value(&f, NULL, NULL)))
        n += (size_t)snprintf(seen + n, sizeof seen - n, "%u:%.*s@%u%s ",
                              (unsigned)f.database, (int)f.text.size,
                              f.text.size ? (char *)f.text.data : "",
                              (unsigned)f.deadline, f.unsupported ? "!" : "");
    rdb_file_release(&f);
    return f.parser.in.error ? f.parser.in.error : seen;
}

TEST(a_file_has_hints_and_deadlines_between_keys)
{
    assert_string_equal(
        file(BYTES("REDIS0003\xfe\2\xfd\7\0\0\0\0\1a\1v\0\1b\1v\xff")),
        "2:a@7000 2:b@0 ");
    assert_string_equal(
        file(BYTES("VALKEY080\xf3\1j\1\2\3\xf4\1\1\1\xf8\5\xf9\5\0\1a\1v"
                   "\xff" ZEROS)),
        "0:a@0 ");
    /* A module's global data, and module data attached to a key. */
    assert_string_equal(
        file(BYTES("REDIS0013\xf7\1\2\2\5\1x\0\xf3\1name\2\5\0\0\1a\1v"
                   "\0\1b\1v\xff" ZEROS)),
        "0:@0! 0:a@0! 0:b@0 ");
}

TEST(the_end_of_a_file_is_verified)
{
    assert_ptr_equal(file(BYTES("REDIS0009\0\1a\1v")), rdb_truncated);
    assert_non_null(strstr(file(BYTES("REDIS0009\xff" "12345678")), "checks"));
    assert_non_null(strstr(file(BYTES("REDIS0009\xff" ZEROS "*2")), "append"));
    assert_string_equal(file(BYTES("REDIS0009\xff" ZEROS ZEROS)), "");
    assert_non_null(
        strstr(file(BYTES("REDIS0009\xff" ZEROS ZEROS "*2")), "append"));
    assert_non_null(strstr(file(BYTES("REDIS0050\xff" ZEROS)), "version"));
    assert_string_equal(file(BYTES("REDIS0009\xff" ZEROS "0123456789abcdef0123"
                                   "0123456789abcdef0123")), "");
}

#define PACK_A_B "\15\15\0\0\0\2\0\201a\2\201b\2\xff"
#define PACK_7_X_5 "\16\16\0\0\0\3\0\7\1\201x\2\5\1\xff"

TEST(hashes_take_their_fields_from_templates)
{
    const char *const hash = "a=x/0@0 b=5/0@0 ";

    assert_string_equal(value(15, BYTES("\35\0" PACK_A_B PACK_7_X_5)), hash);
    assert_string_equal(value(15, BYTES("\37\1\2\1a\1b\1x\xc0\5")), hash);
    assert_string_equal(
        file(BYTES("REDIS0015\xf2\11\1\1f\xf2\7\2\1a\1b\36\1p" PACK_7_X_5
                   "\37\1q\1\1\1f\1v\40\1r\11\1v\xff" ZEROS)),
        "0:p@0 0:q@0 0:r@0 ");
    assert_non_null(strstr(value(15, BYTES("\36" PACK_7_X_5)), "missing"));
    assert_non_null(strstr(value(15, BYTES("\35\1\1\1a" PACK_7_X_5)), "match"));
    assert_non_null(
        strstr(value(15, BYTES("\35\1\3\1a\1b\1c" PACK_7_X_5)), "match"));
    assert_non_null(strstr(
        file(BYTES("REDIS0015\xf2\7\1\1f\xf2\7\1\1g\40\1r\7\1v")), "same ID"));
}

TEST(what_is_unknown_is_named)
{
    assert_non_null(strstr(file(BYTES("REDIS0016")), "version 16 "));
    assert_non_null(strstr(file(BYTES("REDIS0015\xf1")), "opcode 241 "));
    assert_non_null(strstr(file(BYTES("VALKEY080\xf2")), "opcode 242 "));
    assert_non_null(strstr(file(BYTES("REDIS0014\35\1k")), "type 29 "));
    /* The hint opcodes that Redis Enterprise writes are skipped, not
     * rejected. */
    assert_string_equal(file(BYTES("REDIS0012\171\1\153\1\0\1a\1v\xff" ZEROS)),
                        "0:a@0 ");
}
