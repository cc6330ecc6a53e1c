/* test_keyspace_rows.c - how keyspaces stand in a dump. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "client/cli/dump/keyspace_rows.h"
#include "tests/unit/client/cli/read_text.h"

/* Broken: a keyspace would come back with other limits, or none. */
static void settings_read_back(void **state)
{
    static const struct coat_keyspace some[] = {
        {0},
        {.set = COAT_KEYSPACE_KEYS | COAT_KEYSPACE_BYTES},
        {.set = COAT_KEYSPACE_KEYS | COAT_KEYSPACE_BYTES, .keys_max = 5,
         .bytes_max = UINT64_C(1) << 60},
        {.set = COAT_KEYSPACE_TOGETHER, .default_ttl = 90000},
    };

    (void)state;
    for (unsigned i = 0; i < sizeof some / sizeof *some; i++) {
        char name[KEYSPACE_NAME_MAX + 1], *text;
        struct coat_keyspace got;
        struct rows rows;
        size_t size;
        FILE *f = open_memstream(&text, &size);
        keyspace_row_write(f, "carts.v2", &some[i]);
        fclose(f);
        rows_of_text(&rows, text, size);
        assert_true(rows_next(&rows));
        assert_true(keyspace_row_is(&rows.fields));
        assert_null(keyspace_row_read(&rows.fields, name, &got));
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
        got = keyspace_row_read(&rows.fields, name, &k);
        assert_int_equal(!got, !why);
        if (why)
            assert_non_null(strstr(got, why));
    }
    rows_close(&rows);
}

/* Broken: a row of a key would be taken for a keyspace, and the key lost. */
static void other_rows_are_none(void **state)
{
    (void)state;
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
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(settings_read_back),
        cmocka_unit_test(other_rows_are_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
