/* test_shebang.c - a script's first line. */
#include "tests/unit/node/script/script_test.h"

#include "node/script/shebang.h"

LUA_RIG_TEST(flags_are_known)
{
    struct shebang s;

    assert_true(shebang_parse(slice_str("return 1"), &s));
    assert_int_equal(s.size, 0);
    assert_true(shebang_parse(slice_str("#!lua flags=\r\nreturn"), &s));
    assert_int_equal(s.size, 13);
    assert_false(s.no_writes);
    assert_true(
        shebang_parse(slice_str("#!lua  flags=allow-oom,no-writes\n"), &s));
    assert_true(s.no_writes);
}

LUA_RIG_TEST(faults_are_named)
{
    SAYS("#!lua", "-ERR Invalid script shebang");
    SAYS("#!js\n", "-ERR Unexpected engine in script shebang: #!js");
    SAYS("#!lua a=b\n", "-ERR Unknown lua shebang option: a=b");
    SAYS("#!lua flags=no-cluster,x\n",
         "-ERR Unexpected flag in script shebang: x");
}
