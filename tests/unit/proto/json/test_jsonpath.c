/* test_jsonpath.c - parsing and evaluating paths. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "proto/json/jsonpath.h"

static const char document[] =
    "{\"n\":[0,1,2,3,4],\"o\":[{\"p\":9.5,\"t\":\"a\"},{\"p\":20},{\"t\":null}]"
    ",\"p\":20.0,\"a-b:1\":5,\"it's\":6,\"$ref\":7}";

/* Returns each match with a space after it, or the error after its offset. */
static const char *selected(const char *text)
{
    static char out[1024];
    struct doc_budget budget = {1 << 20};
    struct jsonpath path = {0};
    struct buf found = {0};
    size_t at;
    const char *error = jsonpath_parse(slice_str(text), &path, &at);

    out[0] = 0;
    if (error)
        snprintf(out, sizeof out, "%zu: %s", at, error);
    else
        jsonpath_select(&budget, &path, slice_str(document), &found);
    for (at = 0; at < found.size; at += sizeof(struct jsonpath_match)) {
        const struct jsonpath_match *m = (void *)(found.data + at);

        snprintf(out + strlen(out), sizeof out - strlen(out), "%.*s ",
                 (int)m->value.size, m->value.data);
    }
    jsonpath_release(&path);
    buf_release(&found);
    return out;
}

#define assert_selects(path, text) assert_string_equal(selected(path), text)

TEST(selectors_keep_their_order)
{
    assert_selects("$.n[ -1, 0,0, 5, -6 ]", "4 0 0 ");
    assert_selects("$.n[1:-1]", "1 2 3 ");
    assert_selects("$.n[::-2]", "4 2 0 ");
    assert_selects("$.n[9:2:-1,-9::3,::0]", "4 3 0 3 ");
    assert_selects("$..p", "20.0 9.5 20 ");
    assert_selects("$.o.*.*", "9.5 \"a\" 20 null ");
    assert_selects("$['it\\'s',\"\\u0070\",0]", "6 20.0 ");
}

TEST(paths_of_redis_work)
{
    assert_selects("$.a-b:1", "5 ");
    assert_selects("$.n.[1]", "1 ");
    assert_selects("o[1].p", "20 ");
    assert_selects("['p']", "20.0 ");
    assert_selects("..t", "\"a\" null ");
    assert_selects("$ref", "7 ");
}

TEST(filters_distinguish_null_from_absent)
{
    assert_selects("$.o[?@.t==null]", "{\"t\":null} ");
    assert_selects("$.o[?!@.t].p", "20 ");
    assert_selects("$.o[?@.t==@.none].p", "20 ");
    assert_selects("$.o[?(@.p==$.p)].p", "20 ");
    assert_selects("$.o[?@.t<'b'].p", "9.5 ");
    assert_selects("$.n[?@==0 || @>=2 && !(@>3) && @!='x']", "0 2 3 ");
    assert_selects("$[?@[?@.p<=1e1]][1].p", "20 ");
}

TEST(errors_have_a_position)
{
    char text[JSONPATH_BYTES_MAX + 2] = "$[?";

    assert_selects("", "0: expected a name, '*' or '['");
    assert_selects("$.n[1", "5: expected ',' or ']'");
    assert_selects("$.a b", "3: expected '.' or '['");
    assert_selects("$[01]", "4: invalid index");
    assert_selects("$[?@=~'a']", "6: regular expressions are not supported");
    assert_selects("$[?length(@)]", "3: functions are not supported");
    assert_selects("$.n.length()", "10: functions are not supported");
    assert_selects("$[?@.p+1!=6]", "6: arithmetic is not supported");
    assert_selects("$[?1]", "4: expected a comparison");
    assert_selects("$[?@.*==1]", "9: a compared path may have only single "
                                 "names and indexes");
    memset(text + 3, '(', JSONPATH_BYTES_MAX - 3);
    assert_selects(text, "67: nested more than 64 levels deep");
    text[JSONPATH_BYTES_MAX] = '(';
    assert_selects(text, "4096: a path has at most 4096 bytes");
}
