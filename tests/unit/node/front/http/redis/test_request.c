/* test_request.c - requests in Upstash's format become RESP. */
#include "tests/unit/test.h"

#include "node/front/http/json_text.h"
#include "node/front/http/redis/commands.h"
#include "node/front/http/redis/request.h"
#include "rpc/text/resp.h"

static struct upstash_request q;

static bool parse(const char *target, const char *body)
{
    size_t n = strcspn(target, "?");
    const struct http_request r = {
        .method = HTTP_POST, .raw_path = slice_of(target, n),
        .query = slice_str(target + n + !!target[n]), .body = slice_str(body)};

    return upstash_request_parse(&r, &q);
}

/* In `wanted`, "|" separates arguments, and ";" ends a command. */
static void gives(const char *target, const char *body, const char *wanted)
{
    struct resp_parser p = {0};
    struct buf text = {0};
    size_t size;

    assert_true(parse(target, body));
    while (q.resp.size) {
        assert_int_equal(resp_parse(&p, buf_slice(&q.resp), &size),
                         RESP_COMMAND);
        for (uint32_t i = 0; i < p.n_args; i++) {
            buf_append(&text, resp_argument(&p, i).data, p.args[i].size);
            buf_u8(&text, i + 1 < p.n_args ? '|' : ';');
        }
        buf_consume(&q.resp, size);
    }
    buf_u8(&text, 0);
    assert_string_equal((char *)text.data, wanted);
    resp_parser_release(&p);
    buf_release(&text);
    buf_release(&q.resp);
}

static void refused(const char *target, const char *body, const char *words)
{
    assert_false(parse(target, body));
    assert_int_equal(q.code, 400);
    assert_non_null(strstr(q.error, words));
}

TEST(arguments_keep_their_text)
{
    gives("/redis", " [0.10, -1e+21,\n99999999999999999999,true,false,\"\"] ",
          "0.10|-1e+21|99999999999999999999|true|false|;");
    gives("/redis/", "[\"\\\"\\\\\\/\\r\\n\\u00E9\\ud83d\\ude00\"]",
          "\"\\/\r\n\xc3\xa9\xf0\x9f\x98\x80;");
    gives("/redis", "[\"\\ud83d\\u0078\",{ \"base64\": \"\\/w==\" }]",
          "\xef\xbf\xbdx|\xff;");
    gives("/redis/pipeline", "[[1,2],[3]]", "1|2;3;");
    gives("/redis/multi-exec?db=3", "[[1],[2]]", "MULTI;1;2;EXEC;");
    assert_int_equal(q.format.commands, 2);
    assert_string_equal(q.keyspace, "db3");
}

TEST(a_url_is_a_command)
{
    gives("/redis/set/a%2Fb+?EX=1&keyspace=k&NX", "v", "set|a/b+|v|EX|1|NX;");
    assert_string_equal(q.keyspace, "k");
    gives("/redis/set/a/", "", "set|a|;");
    gives("/redis/subscribe/a", "[]", "subscribe|a;");
    assert_int_equal(q.format.kind, UPSTASH_EVENTS);
}

/* Breaks if a client that appends to its URL ends up in another keyspace. */
TEST(the_path_may_select_a_keyspace)
{
    gives("/redis/keyspace/pipeline", "[1]", "1;");
    assert_string_equal(q.keyspace, "pipeline");
    gives("/redis/keyspace/%61/", "[1]", "1;");
    assert_string_equal(q.keyspace, "a");
    gives("/redis/db/3/multi-exec", "[[1]]", "MULTI;1;EXEC;");
    assert_string_equal(q.keyspace, "db3");
    gives("/redis/keyspace/a/pipeline", "[[1],[2]]", "1;2;");
    gives("/redis/keyspace/a/set/db/1?NX", "", "set|db|1|NX;");
    refused("/redis/keyspace", "[1]", "invalid");
    refused("/redis/keyspace//pipeline", "[[1]]", "invalid");
    refused("/redis/db/", "[1]", "0 to 15");
    refused("/redis/keyspace/a?keyspace=b", "[1]", "only one");
    refused("/redis?keyspace=a/pipeline", "[[1]]", "/redis/keyspace/NAME");
}

TEST(mistakes_are_named)
{
    static const char *const bodies[][2] = {
        {"", "JSON array"}, {"[]", "empty"}, {"[1,null]", "at byte 3"},
        {"[1,]", "a string"}, {"[[1]]", "a string"}, {"[1.]", "a number"},
        {"[01]", "comma"}, {"[1]x", "after"}, {"[\"a", "not end"},
        {"[\"\\", "escape"}, {"[\"\\u12g4\"]", "escape"},
        {"[\"\xff\"]", "UTF-8"}, {"[{\"base64\":\"*\"}]", "invalid base64"}};

    for (size_t i = 0; i < ARRAY_LEN(bodies); i++)
        refused("/redis", bodies[i][0], bodies[i][1]);
    refused("/redis/pipeline", "[1]", "JSON array");
    refused("/redis?db=16", "[1]", "0 to 15");
    refused("/redis?db=0&keyspace=a", "[1]", "only one");
    refused("/redis?keyspace=a%00", "[1]", "invalid");
    refused("/redis?keyspac=a", "[1]", "unknown parameter");
    refused("/redis/rpush/a?_token=b", "", "Authorization");
    refused("/redis/get?%g", "", "hexadecimal");
}

static void too_many(const char *target, const char *element, unsigned most)
{
    struct buf body = {0};

    for (unsigned i = 0; i <= most; i++) {
        buf_u8(&body, i ? ',' : '[');
        json_text_raw(&body, element);
    }
    buf_append(&body, "]", 2);
    refused(target, (char *)body.data, "at most");
    buf_release(&body);
}

TEST(requests_are_bounded)
{
    too_many("/redis", "1", UPSTASH_ARGUMENTS_MAX);
    too_many("/redis/pipeline", "[1]", UPSTASH_COMMANDS_MAX);
}
