/* test_json.c - the JSON commands, and how documents are stored. */
#include "tests/unit/test.h"

#include "proto/base/crc.h"
#include "tests/unit/node/machine/calls/mock_host.h"

#define says(line, reply) assert_string_equal(mock_reply(s, "%s", line), reply)

/* Sets a node to three parts, of which the first and last occur `n` times. */
static enum status set_repeated(struct mock_host *s, const char *path, size_t n,
                                const char *const parts[3])
{
    struct slice words[4] = {slice_str("json.set"), slice_str("k"),
                             slice_str(path)};
    struct buf text = {0};
    enum status st;

    for (size_t i = 0; i <= 2 * n; i++) {
        const char *part = parts[(i >= n) + (i > n)];

        buf_append(&text, part, strlen(part));
    }
    words[3] = buf_slice(&text);
    st = mock_run(s, &(struct call_words){call_kind(CALL_JSON_SET), words, 4});
    buf_release(&text);
    return st;
}

MOCK_TEST(set_adds_only_the_last_name)
{
    struct mock_host *s = *state;

    says("json.set k $.a 1", "-ERR new objects must be created at the root");
    says("json.set k $ {} xx", "null");
    says("json.set k $ {} nx", "+OK");
    says("json.set k $.a.b 1", "null");
    says("json.set k a [1] nx", "+OK");
    says("json.set k a 2 nx", "null");
    says("json.set k a[1] 2", "-ERR array index out of range");
    says("json.set k a 2 nx xx", "-ERR syntax error");
    says("json.set k a 2 nx fpha x", "-ERR the FPHA option is not supported");
    says("json.get k format x", "-ERR the FORMAT option is not supported");
    says("json.mset k b 2 k c.d 3", "-ERR Path 'c.d' does not exist");
    says("json.mset k b 2 k c [",
         "-ERR invalid JSON at offset 1: expected a value");
    says("json.get k", "'{\"a\":[1]}'");
    says("json.mset k b {} k b.c 3", "+OK");
    says("json.merge k a null", "+OK");
    says("json.get k b.c . b.c", "'{\"b.c\":3,\".\":{\"b\":{\"c\":3}}}'");
    says("json.get k b.c space _ $.x", "'{\"b.c\":_[3],\"$.x\":_[]}'");
}

MOCK_TEST(legacy_paths_get_one_reply)
{
    struct mock_host *s = *state;

    says("json.arrlen k", "null");
    says("json.set k . [[],[1.50,true],\"é\\n\"]", "+OK");
    says("json.arrlen k *", "0");
    says("json.arrappend k * 7", "3");
    says("json.strlen k $.*", "[null null 3]");
    says("json.strlen k",
         "-WRONGTYPE expected string but found array at path '.'");
    says("json.objlen k none", "null");
    says("json.toggle k ..*", "'false'");
    says("json.resp k [1]", "[+[ ,1.50 +false 7]");
    says("json.debug memory k [0]", "3");
    says("rpush l x", "1");
    says("json.mget k l none [0]", "['[7]' null null]");
}

MOCK_TEST(integer_arithmetic_is_exact)
{
    struct mock_host *s = *state;

    says("json.set k $ [2.5,9007199254740993,\"1\"]", "+OK");
    says("json.nummultby k $.* 2", "'[5.0,18014398509481986,null]'");
    says("json.nummultby k $.* 512",
         "-ERR overflow of a signed 64-bit integer");
    says("json.numincrby k [1] 18446744073709551615",
         "-ERR overflow of a signed 64-bit integer");
    says("json.nummultby k $.* 1e308",
         "-ERR the result would not be a finite number");
    says("json.numincrby k $ []", "-ERR expected a JSON number but got array");
    says("json.numincrby k $[0,0] 1", "'[6.0,6.0]'");
    says("json.get k [0]", "'6.0'");
}

/* Would break: an edit rewrites or fetches a large document page by page, or
 * shrinking leaves tiny chunks or pages behind. */
MOCK_TEST(an_edit_writes_few_pages)
{
    struct mock_host *s = *state;

    says("json.set k $ []", "+OK");
    mock_fill(s, "json.arrappend k $", "[#,\"0123456789012345678901\"]", 0,
              6000);
    s->uncached = 100;
    for (unsigned i = 0; i < 6000; i += 499) {
        assert_string_equal(mock_reply(s, "json.arrappend k [%u] 1", i), "3");
        assert_in_range(s->written, 1, 6);
        assert_in_range(s->rounds, 2, 5);
    }
    s->uncached = 0;
    for (unsigned n = 6000; n; n -= 50) {
        assert_string_equal(mock_reply(s, "json.del k $[%u:%u]", (n - 50) / 3,
                                       (n - 50) / 3 + 50),
                            "50");
        mock_check(s);
    }
    says("json.get k", "'[]'");
    assert_int_equal(s->pages, 0);
}

MOCK_TEST(limits_hold_after_an_edit)
{
    static const char *const nested[] = {"[", "1", "]"};
    static const char *const digits[] = {"", "1.0", "0"};
    struct mock_host *s = *state;

    assert_int_equal(set_repeated(s, "$", 128, nested), STATUS_OK);
    says("json.set k $..[?@==1] []",
         "-ERR a JSON document has at most 128 levels");
    says("json.arrappend k $..* {}",
         "-ERR a JSON document has at most 128 levels");
    says("json.resp k",
         "-ERR JSON.RESP returns at most 120 levels; use JSON.GET");
    says("json.del k $..*..*..*..*..*..*..none", "!TOO_LARGE");
    says("json.clear k", "1");
    mock_fill(s, "json.arrappend k $", "0", 0, 17000);
    assert_int_equal(set_repeated(s, "$.*", 1000, digits), STATUS_NOT_MET);
    assert_int_equal(set_repeated(s, "$[0]", 1000, digits), STATUS_OK);
}

MOCK_TEST(damage_is_detected)
{
    struct mock_host *s = *state;
    struct mock_value *v;

    says("json.set k $ [12345]", "+OK");
    v = &mock_key(s, slice_str("k"))->now;
    assert_int_equal(crc32c(0, v->data, v->size), 0x19bcbfcf); /* the format */
    *(char *)memmem(v->data, v->size, "12345", 5) = '2';
    says("json.get k", "!CORRUPT");
    says("json.set k $ 1", "+OK");
}
