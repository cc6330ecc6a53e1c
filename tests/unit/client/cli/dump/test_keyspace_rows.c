/* test_keyspace_rows.c - the rows that describe keyspaces in a dump. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "client/cli/dump/keyspace_rows.h"
#include "proto/op/keyspace.h"
#include "tests/unit/client/cli/read_text.h"
#include "tests/unit/proto/map_sample.h"

/* Breaks if a loaded keyspace has different limits, or none. */
TEST(settings_read_back)
{
    enum { COUNTED = COAT_KEYSPACE_KEYS | COAT_KEYSPACE_BYTES };
    static const struct coat_keyspace some[] = {
        {.set = COAT_KEYSPACE_PER_KEY},
        {.set = COAT_KEYSPACE_PER_KEY | COAT_KEYSPACE_STREAM_DOCUMENTS},
        {.set = COUNTED | COAT_KEYSPACE_ATOMIC},
        {.set = COUNTED | COAT_KEYSPACE_PER_KEY, .keys_max = 5,
         .bytes_max = UINT64_C(1) << 60},
        {.set = COAT_KEYSPACE_TOGETHER, .default_ttl = 90000},
        {.set = COUNTED | COAT_KEYSPACE_ATOMIC | COAT_KEYSPACE_EVICT_TTL,
         .keys_max = 5},
    };

    for (unsigned i = 0; i < sizeof some / sizeof *some; i++) {
        char name[KEYSPACE_NAME_MAX + 1], *text;
        struct coat_keyspace got;
        uint64_t stream_ms;
        struct rows rows;
        size_t size;
        FILE *f = open_memstream(&text, &size);
        keyspace_row_write(f, "carts.v2", &some[i], i * UINT64_C(1000));
        fclose(f);
        rows_of_text(&rows, text, size);
        assert_true(rows_next(&rows));
        assert_true(keyspace_row_is(&rows.fields));
        assert_null(keyspace_row_read(&rows.fields, name, &got, &stream_ms));
        assert_int_equal(stream_ms, i * 1000);
        assert_string_equal(name, "carts.v2");
        assert_int_equal(got.keys_max, some[i].keys_max);
        assert_int_equal(got.bytes_max, some[i].bytes_max);
        assert_int_equal(got.default_ttl, some[i].default_ttl);
        assert_int_equal(got.set & ~COAT_KEYSPACE_TTL, some[i].set);
        assert_int_equal(!!(got.set & COAT_KEYSPACE_TTL),
                         some[i].default_ttl != 0);
        rows_close(&rows);
        free(text);
    }
}

static void must_be(const char *text, bool is, const char *why)
{
    char name[KEYSPACE_NAME_MAX + 1];
    struct coat_keyspace k;
    const char *got;
    struct rows rows;

    rows_of_text(&rows, text, strlen(text));
    assert_true(rows_next(&rows));
    assert_int_equal(keyspace_row_is(&rows.fields), is);
    if (is) {
        got = keyspace_row_read(&rows.fields, name, &k, &(uint64_t){0});
        assert_int_equal(!got, !why);
        if (why)
            assert_non_null(strstr(got, why));
    }
    rows_close(&rows);
}

/* Breaks if a key's row is mistaken for a keyspace row, and the key is lost. */
TEST(key_rows_are_not_keyspaces)
{
    must_be("{\"keyspace\":\"a\",\"key\":\"k\",\"value\":\"v\"}\n", false,
            NULL);
    must_be("{\"keyspace\":\"a\",\"key_base64\":\"aw==\",\"value\":\"v\"}\n",
            false, NULL);
    must_be("{\"key\":\"k\",\"value\":\"v\"}\n", false, NULL);
    must_be("{\"keyspace\":null}\n", false, NULL);
    must_be("{\"keyspace\":\"a\"}\n", true, NULL);
    must_be("{\"keyspace\":\"a b\"}\n", true, "name must be");
    must_be("{\"keyspace\":\"a\",\"keys_max\":\"many\"}\n", true,
            "must be integers");
    must_be("{\"keyspace\":\"a\",\"multi_key\":true}\n", true, "must be");
    must_be("{\"keyspace\":\"a\",\"evict\":\"lfu\"}\n", true, "must be");
    must_be("{\"keyspace\":\"a\",\"evict\":\"ttl\"}\n", true, "needs");
    must_be("{\"keyspace\":\"a\",\"together\":true,\"multi_key\":\"atomic\"}\n",
            true, "does not apply");
}

struct target {
    struct cluster_map *map;
    const char *name, *note;
};

static enum coat_status change_map(void *user, bool alter,
                                   const struct coat_keyspace *k)
{
    const struct keyspace_change c = {
        .action = alter ? KEYSPACE_ALTER : KEYSPACE_CREATE,
        .set = k->set, .default_ttl_ms = k->default_ttl};
    struct target *t = user;
    uint32_t id;

    return (enum coat_status)keyspace_apply(t->map, slice_str(t->name), &c,
                                            &id);
}

static void must_load(struct target *t, const char *name, unsigned set,
                      enum coat_status status, bool atomic)
{
    t->name = name;
    assert_int_equal(keyspace_row_apply(name,
                                        (struct coat_keyspace){.set = set},
                                        change_map, t, &t->note),
                     status);
    assert_int_equal(map_keyspace_named(t->map, slice_str(name))->atomic,
                     atomic);
}

/* Breaks if an older dump cannot be loaded, or its keyspaces become atomic. */
TEST(a_row_without_the_setting_is_per_key)
{
    struct target t = {.map = sample_map(3, 4, 3)};

    must_load(&t, "old", 0, COAT_OK, false);
    must_load(&t, "new", COAT_KEYSPACE_ATOMIC, COAT_OK, true);
    must_load(&t, "new", 0, COAT_OK, true);
    must_load(&t, "new", COAT_KEYSPACE_PER_KEY, COAT_EXISTS, true);
    must_load(&t, "default", COAT_KEYSPACE_ATOMIC, COAT_OK, true);
    assert_null(t.note);
    must_load(&t, "default", 0, COAT_OK, false);
    assert_non_null(strstr(t.note, "is now per-key"));
    map_free(t.map);
}
