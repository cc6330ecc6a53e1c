/* test_columns.c - which field is what, and what is refused by name. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "client/cli/file/columns.h"

static struct fields f;
static struct record got;

static bool read_row(struct columns *c, const char *text)
{
    assert_null(fields_of_object(&f, slice_str(text)));
    return columns_read(c, &f, &got);
}

#define EXPECT_RECORD(c, text, k, v)                                           \
    do {                                                                       \
        if (!read_row(c, text))                                                \
            fail_msg("%s", (c)->why);                                          \
        assert_true(slice_equal(buf_slice(&got.key), slice_str(k)));           \
        assert_true(slice_equal(buf_slice(&got.value), slice_str(v)));         \
    } while (0)

#define EXPECT_REFUSED(c, text, part)                                          \
    do {                                                                       \
        assert_false(read_row(c, text));                                       \
        if (!strstr((c)->why, part))                                           \
            fail_msg("%s", (c)->why);                                          \
    } while (0)

/* Broken: numbers and true would be refused, or lose digits. */
TEST(values_are_stored_as_they_were_typed)
{
    struct columns c = {0};

    EXPECT_RECORD(&c, "{\"key\":\"k\",\"value\":\"v\"}", "k", "v");
    EXPECT_RECORD(&c, "{\"KEY\":17,\"Value\":1.10}", "17", "1.10");
    EXPECT_RECORD(&c, "{\"key\":\"k\",\"value\":true}", "k", "true");
    EXPECT_RECORD(&c, "{\"key\":\"k\",\"value\":{\"a\": 1}}", "k",
                  "{\"a\": 1}");
    EXPECT_RECORD(&c, "{\"key_base64\":\"w7w=\",\"value\":\"\","
                      "\"ttl_ms\":\"5\"}", "\xc3\xbc", "");
    assert_int_equal(got.ttl, 5);
    EXPECT_RECORD(&c, "{\"key\":1,\"value\":2,\"ttl_ms\":1500.0}", "1", "2");
    assert_int_equal(got.ttl, 1500);
    columns_release(&c);
}

/* Broken: a key would live for ever, or not at all, because of one letter. */
TEST(a_time_that_is_not_ours_is_refused)
{
    static const char *const names[] = {"ttl", "TTL_MS", "deadline",
                                        "expires_at", "Expiry"};
    struct columns c = {0};
    char text[100];

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        snprintf(text, sizeof text, "{\"key\":\"k\",\"value\":\"v\",\"%s\":5}",
                 names[i]);
        EXPECT_REFUSED(&c, text, names[i]);
    }
    EXPECT_REFUSED(&c, "{\"key\":\"k\",\"value\":1,\"ttl_ms\":-1}", "ttl_ms");
    EXPECT_REFUSED(&c, "{\"key\":\"k\",\"value\":1,\"ttl_ms\":1,"
                       "\"deadline_ms\":2}", "not both");
    EXPECT_REFUSED(&c, "{\"key\":\"k\",\"value\":1,\"ttl_ms\":1,"
                       "\"persist\":true}", "persist");
    columns_release(&c);
}

TEST(what_is_missing_is_named)
{
    struct columns c = {0};

    EXPECT_REFUSED(&c, "{\"value\":\"v\"}", "\"key\"");
    EXPECT_REFUSED(&c, "{\"key\":\"k\"}", "\"value\"");
    EXPECT_REFUSED(&c, "{\"id\":1,\"name\":2}", "others: \"id\", \"name\"");
    EXPECT_REFUSED(&c, "{\"key\":1,\"value\":2,\"ttl_ms\":1.5}", "ttl_ms");
    EXPECT_REFUSED(&c, "{\"key\":\"k\",\"value\":null}", "null");
    EXPECT_REFUSED(&c, "{\"key_base64\":\"abc\",\"value\":1}", "base64");
    EXPECT_REFUSED(&c, "{\"key_base64\":\"a=bc\",\"value\":1}", "base64");
    EXPECT_REFUSED(&c, "{\"key_base64\":\"ab!=\",\"value\":1}", "base64");
    EXPECT_REFUSED(&c, "{\"key\":\"k\",\"key_base64\":\"abcd\",\"value\":1}",
                   "base64");
}

/* Broken: tables that are no dump could not be loaded. */
TEST(other_fields_are_keys_and_values_when_asked_for)
{
    static const char text[] =
        "{\"id\":7,\"name\":\"Ann\",\"deadline\":\"May\",\"ttl_ms\":9}";
    struct columns row = {.key = "id"}, field = {.key = "id", .value = "name"};

    EXPECT_RECORD(&row, text, "7", text);
    assert_int_equal(got.ttl, 0);
    assert_null(columns_unused(&row, &f));
    EXPECT_RECORD(&field, text, "7", "Ann");
    assert_int_equal(got.ttl, 9);
    assert_string_equal(columns_unused(&field, &f), "deadline");
    assert_null(columns_unused(&field, &f));
    EXPECT_REFUSED(&field, "{\"name\":1}", "\"id\"");
    columns_release(&field);
}

static int release_all(void **state UNUSED)
{
    fields_release(&f);
    record_release(&got);
    return 0;
}

TEST_GROUP(NULL, release_all)
