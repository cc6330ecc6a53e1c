/* test_msgpack.c - cmsgpack. */
#include "tests/unit/node/script/script_test.h"

#define HEX(values)                                                            \
    "return (cmsgpack.pack(" values "):gsub('.', function(c) "                 \
    "return ('%02x'):format(c:byte()) end))"

LUA_RIG_TEST(values_take_their_shortest_form)
{
    SAYS(HEX("0, 127, 128, 256, 65536, 2^32"),
         "'007fcc80cd0100ce00010000cf0000000100000000'");
    SAYS(HEX("-1, -32, -33, -128, -129, -32769, -2^31 - 1"),
         "'ffe0d0dfd080d1ff7fd2ffff7fffd3ffffffff7fffffff'");
    SAYS(HEX("1.5, 0.1, 1/0"), "'ca3fc00000cb3fb999999999999aca7f800000'");
    SAYS(HEX("nil, true, false, 'a', {}, {1}, {a = 1}, {[2] = 1}, type"),
         "'c0c3c2a16190910181a16101810201c0'");
}

LUA_RIG_TEST(what_is_packed_comes_back)
{
    SAYS("for _, n in ipairs{0, 15, 16, 31, 32, 255, 256, 65535, 65536} do "
         "local a, m = {}, {} for i = 1, n do a[i] = -i; m[-i] = i / 4 end "
         "local s, b, k = cmsgpack.unpack(cmsgpack.pack(('x'):rep(n), a, m)) "
         "assert(#s == n and #b == n and b[n] == a[n] and k[-n] == m[-n]) end",
         "null");
    SAYS("return {cmsgpack.unpack_one('\\1\\2', 0)}", "[1 1]");
    SAYS("return {cmsgpack.unpack_limit('\\1\\2\\3', 5, 1)}", "[-1 2 3]");
}

LUA_RIG_TEST(bad_input_is_named)
{
    fails("cmsgpack.pack()", "needs input");
    fails("cmsgpack.unpack('\\221\\255\\255\\255\\255')", "Missing bytes");
    fails("cmsgpack.unpack('\\193')", "Bad data format");
    fails("cmsgpack.unpack(('\\145'):rep(1e5))", "Too many nested");
    fails("cmsgpack.unpack(('\\1'):rep(1e4))", "too many return values");
    fails("cmsgpack.unpack_one('a', 2)", "greater than input length");
    times_out("local a = {} for i = 1, 9 do a[i] = a end cmsgpack.pack(a)");
}
