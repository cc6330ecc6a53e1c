/* test_query.c - parameters and conditions of the REST API for keys. */
#include "tests/unit/test.h"

#include "node/front/http/kv/query.h"

static bool parse(enum kv_operation operation, const char *path,
                  const char *query, struct kv_query *q)
{
    struct http_request r = {.raw_path = slice_str(path),
                             .query = slice_str(query)};

    return kv_query_parse(&r, operation, q);
}

TEST(a_plus_is_a_space_only_in_the_query)
{
    struct kv_query q;

    assert_true(parse(KV_POST, "/v1/kv//a+%00", "&incr=-5&", &q));
    assert_true(slice_equal(q.text[KV_KEY], slice_of("/a+\0", 4)));
    assert_true(q.number[KV_INCR] == -5);
    buf_release(&q.storage);
    assert_true(parse(KV_SCAN, "/v1/kv", "prefix=a+=%2B&reverse=true", &q));
    assert_string_equal(kv_query_string(&q, KV_PREFIX), "a =+");
    assert_int_equal(q.number[KV_REVERSE], 1);
    buf_release(&q.storage);
}

TEST(errors_name_the_parameter)
{
    static const char *const cases[][2] = {
        {"ttl=1", "'ttl'"},
        {"limit=1", "'limit'"},
        {"=", "''"},
        {"ttl_ms=0", "ttl_ms must"},
        {"ttl_ms=1s", "ttl_ms must"},
        {"ttl_ms=99999999999999999999", "ttl_ms must"},
        {"ttl_ms=1&ttl_ms=1", "ttl_ms is given twice"},
        {"ttl_ms=1&keep_ttl=1", "not both"},
        {"keep_ttl", "keep_ttl must"},
        {"key=b", "key is given twice"},
        {"keyspace=", "keyspace is empty"},
        {"keyspace=a%00b", "NUL"},
        {"keyspace=a%2", "keyspace has a %"},
        {"keyspace=a/b", "keyspace must"},
    };
    struct kv_query q;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_false(parse(KV_PUT, "/v1/kv/a", cases[i][0], &q));
        assert_non_null(strstr(q.error, cases[i][1]));
        buf_release(&q.storage);
    }
}

/* Returns 1 if the header matches version 7, 0 if not, and -1 if it is
 * invalid. */
static int match(const char *value)
{
    struct http_request r = {
        .fields = {{slice_str("If-Match"), slice_str(value)}}, .n_fields = 1};
    struct kv_tags tags;

    return kv_tags_parse(&r, "if-match", &tags) ? kv_tags_match(&tags, 7) : -1;
}

TEST(tags_are_compared_as_text)
{
    assert_int_equal(match("*"), 1);
    assert_int_equal(match("\"a,b\", \"7\""), 1);
    assert_int_equal(match("W/\"7\""), 1);
    assert_int_equal(match("\"7-gzip\""), 1);
    assert_int_equal(match("W/\"7-br\""), 1);
    assert_int_equal(match("\"8-gzip\""), 0);
    assert_int_equal(match("\"7-1\""), 0);
    assert_int_equal(match("\"07\""), 0);
    assert_int_equal(match("\"18446744073709551623\""), 0);
    assert_int_equal(match(""), -1);
    assert_int_equal(match("7"), -1);
    assert_int_equal(match("\"7"), -1);
    assert_int_equal(match("*, \"7\""), -1);
}
