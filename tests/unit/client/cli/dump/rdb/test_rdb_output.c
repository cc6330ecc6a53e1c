/* test_rdb_output.c - the files of `dump --rdb`, as our own parser reads them.
 * Real servers read them in tests/system/backups/test_rdb_export.py. */
#include "tests/unit/test.h"

#include <errno.h>
#include <stdlib.h>

#include "client/cli/dump/rdb/rdb_output.h"
#include "proto/rdb/rdb_file.h"

#define ADD(state, ...)                                                        \
    add(state, (const char *const[]){__VA_ARGS__, NULL})

static struct rdb_output out;
static FILE *file;
static char *bytes;
static size_t size;

static void begin(const char *server, enum rdb_type type)
{
    struct rdb_target target;

    assert_true(rdb_target_parse(server, &target));
    file = open_memstream(&bytes, &size);
    rdb_output_open(&out, file, &target);
    rdb_output_start(&out, type);
}

/* Adds a page with one member, field or record of state. */
static void add(bool state, const char *const *words)
{
    struct coat_answer texts[6] = {0}, one = {.items = texts};

    for (; words[one.n]; one.n++)
        texts[one.n].bytes = COAT_STR(words[one.n]);
    rdb_output_add(&out, out.type == RDB_SET
                             ? &one
                             : &(struct coat_answer){.n = 1, .items = &one},
                   state);
}

struct seen {
    uint64_t items[RDB_ITEM_FILTER + 1], times;
};

static bool count(void *arg, const struct rdb_item *item)
{
    struct seen *s = arg;

    s->items[item->kind]++;
    s->times += item->time;
    return true;
}

static struct seen read_back(void)
{
    struct rdb_file f = {0};
    struct seen s = {0};

    assert_true(rdb_output_finish(&out, slice_str("k"), 77));
    rdb_output_close(&out, true);
    assert_int_equal(fclose(file), 0);
    f.parser.in = rdb_in_of(slice_of(bytes, size));
    assert_true(rdb_file_next(&f) && rdb_file_value(&f, count, &s));
    assert_int_equal(f.deadline, 77);
    assert_false(rdb_file_next(&f));
    assert_true(!f.parser.in.error && f.has_checksum);
    rdb_file_release(&f);
    free(bytes);
    return s;
}

static void add_members(unsigned n, unsigned distinct)
{
    char name[16];

    for (unsigned i = 0; i < n; i++) {
        snprintf(name, sizeof name, "%u", i % distinct);
        ADD(false, name);
    }
}

TEST(repeated_members_are_written_once_also_beyond_memory)
{
    begin("redis-7.0", RDB_SET);
    add_members(5, 3);
    assert_int_equal(read_back().items[RDB_ITEM_ELEMENT], 3);
    begin("redis-7.0", RDB_SET);
    add_members(2 * SORTER_ENTRIES + 9, SORTER_ENTRIES + 5);
    assert_true(out.body.file && !out.body.memory.data);
    assert_int_equal(read_back().items[RDB_ITEM_ELEMENT], SORTER_ENTRIES + 5);
}

TEST(a_full_disk_writes_no_part_of_a_value)
{
    begin("redis-7.0", RDB_SET);
    setenv("TMPDIR", "/dev/null", 1);
    add_members(SORTER_ENTRIES, SORTER_ENTRIES);
    unsetenv("TMPDIR");
    assert_false(rdb_output_finish(&out, slice_str("k"), 0));
    assert_int_equal(out.error, ENOTDIR);
    rdb_output_close(&out, false);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(size, RDB_MAGIC_BYTES);
    free(bytes);
}

TEST(field_ttls_have_the_format_of_the_target)
{
    static const char *const servers[] = {"valkey-8.1", "redis-7.4",
                                          "valkey-9.0"};

    for (size_t i = 0; i < ARRAY_LEN(servers); i++) {
        struct seen s;

        begin(servers[i], RDB_HASH);
        out.now_ms = 100;
        ADD(false, "late", "v", "9000");
        ADD(false, "lasting", "v");
        ADD(false, "expired", "v", "100");
        ADD(false, "early", "v", "200");
        s = read_back();
        assert_int_equal(s.items[RDB_ITEM_ELEMENT], 3);
        assert_int_equal(s.times, i ? 9200 : 0);
    }
}

TEST(a_pending_entry_brings_a_consumer_that_was_created_meanwhile)
{
    struct seen s;

    begin("redis-7.2", RDB_STREAM);
    ADD(true, "stream", "9-0", "0-0", "9");
    ADD(true, "group", "g", "9-0", "-1");
    ADD(true, "consumer", "g", "ann", "1000", "-1");
    ADD(true, "consumer", "g", "idle", "2000", "-1");
    ADD(true, "pending", "g", "1-0", "ann", "1", "1");
    ADD(true, "pending", "g", "2-0", "new", "2", "1");
    ADD(true, "pending", "g", "3-0", "ann", "3", "1");
    ADD(true, "group", "h", "0-0", "0");
    s = read_back();
    assert_int_equal(s.items[RDB_ITEM_GROUP], 2);
    assert_int_equal(s.items[RDB_ITEM_CONSUMER], 3);
    assert_int_equal(s.items[RDB_ITEM_PENDING], 3);
    assert_int_equal(s.times, 3002 + 6);
}

TEST(a_target_is_a_server_with_its_version_and_modules)
{
    static const char *const wrong[] = {
        "", "redis", "redis-8", "redis-6.2", "keydb-7.0", "redis-7.0x",
        "redis-7.0+", "redis-7.0+jsonx", "valkey-9.0+bloom"};
    struct rdb_target t;

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(rdb_target_parse(wrong[i], &t));
    assert_true(rdb_target_parse("redis-7.2.4+bloom+json", &t));
    assert_true(t.version == 11 && t.documents && t.filters);
    assert_true(rdb_target_parse("redis-8.10", &t) && t.short_trailers);
    assert_true(rdb_target_parse("redis-8.6", &t) && !t.short_trailers);
}
