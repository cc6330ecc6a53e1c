/* test_json.c - cjson within the limits of a script. */
#include "tests/unit/node/script/script_test.h"

LUA_RIG_TEST(instances_have_their_own_settings)
{
    SAYS("local j = cjson.new().new() j.encode_number_precision(2) "
         "return {j.encode(1.234), cjson.encode(1.234), j.decode('7'), "
         "j.encode_keep_buffer(true)}", "['1.2' '1.234' 7 null]");
    fails("local j = cjson.new() j.encode_sparse_array(false, 0) "
          "cjson.encode_sparse_array(false, 2) j.encode({[1e9] = 1})",
          "at 64 MiB");
    fails("cjson.new().encode({[1e9] = 1})", "excessively sparse");
}

LUA_RIG_TEST(json_is_made_and_read)
{
    SAYS("return cjson.encode({1, 'a\\n', {b = true}, cjson.null})",
         "'[1,\"a\\n\",{\"b\":true},null]'");
    SAYS("return cjson.decode('{\"a\": [1.5, \"\\\\\"[\"]}').a", "[1 '\"[']");
    fails("cjson.decode('[')", "user_script:1: Expected value");
    fails("cjson.encode({[1e9] = 1})", "excessively sparse");
}

LUA_RIG_TEST(settings_end_with_their_script)
{
    SAYS("cjson.encode_sparse_array(true) cjson.encode_number_precision(2) "
         "return cjson.encode({[1e9] = 1.234})", "'{\"1e+09\":1.2}'");
    SAYS("return cjson.encode(1.234)", "'1.234'");
}

/* Would break: cjson exhausts the node's memory and aborts the process. */
LUA_RIG_TEST(what_would_be_too_large_is_not_begun)
{
    fails("local a = ('x'):rep(1e4) for i = 1, 60 do a = {a, a} end "
          "cjson.encode(a)", "at 64 MiB");
    fails("cjson.encode_sparse_array(false, 0) cjson.encode({[1e9] = 1})",
          "at 64 MiB");
    fails("cjson.decode('[' .. ('[],'):rep(2e6) .. '1]')", "at 64 MiB");
    fails("local a = {} a[1] = a cjson.encode(a)", "excessive nesting");
    fails("cjson.decode(('['):rep(1e4))", "too many nested");
}
