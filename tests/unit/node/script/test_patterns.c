/* test_patterns.c - Lua's patterns. A system test compares random patterns
 * against Redis. */
#include "tests/unit/node/script/script_test.h"

LUA_RIG_TEST(patterns_find_and_capture)
{
    SAYS("return {('a.b'):find('.', 1, true)}", "[2 2]");
    SAYS("return {('key:12'):find('(%a+):()(%d*)$')}", "[1 6 'key' 5 '12']");
    SAYS("return {('f(a(b))c'):match('%b()')}", "['(a(b))']");
    SAYS("return {('x <a> <b>'):match('<(.-)>', -4)}", "['b']");
    SAYS("return {('a \"q\" b'):match('([\"])(.-)%1')}", "['\"' 'q']");
    SAYS("return {('the cat'):find('%f[%w]c[^%s-z]?')}", "[5 6]");
    SAYS("return {not ('abc'):find('^b'), ('abc'):find('', 9)}", "[1 4 3]");
    SAYS("local a = {} for k, v in ('a=1,b=2'):gmatch('(%w)=(%w)') do "
         "a[#a + 1] = k .. v end return a", "['a1' 'b2']");
}

LUA_RIG_TEST(matches_are_replaced)
{
    SAYS("return {('ab'):gsub('', '-')}", "['-a-b-' 3]");
    SAYS("return {('a b c'):gsub('(%w)', '%0%1%%', 2)}", "['aa% bb% c' 2]");
    SAYS("return {('aab'):gsub('^a', string.upper)}", "['Aab' 1]");
    SAYS("return {('a b'):gsub('%w', {a = 1})}", "['1 b' 2]");
    fails("return ('a'):gsub('a', '%2')", "invalid capture index");
    fails("return ('a'):gsub('a', {a = {}})", "invalid replacement value");
}

LUA_RIG_TEST(faults_of_a_pattern_are_named)
{
    fails("return ('a'):find('[a')", "missing ']'");
    fails("return ('a'):find('a%')", "ends with '%'");
    fails("return ('a'):find('(a')", "unfinished capture");
    fails("return ('a'):match('a)')", "invalid pattern capture");
    fails("return ('a'):find(('()'):rep(33))", "too many captures");
}

/* Would break: a pattern blocks a thread forever or overflows the stack. */
LUA_RIG_TEST(no_pattern_outlasts_the_limits)
{
    times_out("return ('a'):rep(99):find(('a*'):rep(20) .. 'b')");
    times_out("return ('('):rep(1e6):find('%b()')");
    times_out("return ('a'):rep(1e5):gsub('()', ('%0'):rep(1e5))");
    fails("return ('a'):rep(3e5):find(('.?'):rep(3e5))", "too complex");
}
