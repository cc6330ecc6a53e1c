/* test_structs.c - the `struct` library of Lua scripts. */
#include "tests/unit/node/script/script_test.h"

LUA_RIG_TEST(fields_are_laid_out_by_the_format)
{
    SAYS("return {struct.pack('>H<Hbxi3', 258, 258, -1, -2):byte(1, -1)}",
         "[1 2 2 1 255 0 254 255 255]");
    SAYS("return {struct.size('bi'), struct.size('!bi'), struct.size('!2bd'), "
         "#struct.pack('!bsc2c0l', 1, 'a', 'bcd', 'ef', 1)}", "[5 8 10 16]");
}

LUA_RIG_TEST(what_is_packed_comes_back)
{
    SAYS("local f = '>bBi3Lfds' return {struct.unpack(f, "
         "struct.pack(f, -1, -1, -5, 2^40, 2, 3, 'ab'))}",
         "[-1 255 -5 1099511627776 2 3 'ab' 29]");
    SAYS("return {struct.unpack('Bc0', 'x\\2abc', 2)}", "['ab' 5]");
}

LUA_RIG_TEST(bad_input_is_named)
{
    fails("struct.pack('q', 1)", "invalid format option 'q'");
    fails("struct.pack('i33', 1)", "larger than limit");
    fails("struct.pack('c99999999999', 'a')", "overflow");
    fails("struct.pack('c2', 'a')", "string too short");
    fails("struct.pack('!3')", "not a power of 2");
    fails("struct.unpack('i', 'abc')", "data string too short");
    fails("struct.unpack('b', 'abc', 2^40)", "data string too short");
    fails("struct.unpack('bc0', '\\255a')", "data string too short");
    fails("struct.unpack('c0', '1')", "needs a previous size");
    fails("struct.unpack('s', 'abc')", "unfinished string");
    fails("struct.size('s')", "no fixed size");
}
