/* test_script_scan.c - KEYS and SCAN in scripts. */
#include "tests/unit/node/script/script_test.h"

#include "proto/slot.h"

#define KEYS                                                                   \
    "local c = redis.call local function keys(p) "                             \
    "local k = c('keys', p) table.sort(k) return table.concat(k, ' ') end "

static void together(void)
{
    lua_rig_use(t, KEYSPACE_TOGETHER);
    SAYS("return redis.call('mset', 'a', 1, 'b1', 1, 'b2', 1, 'c', 1)", "+OK");
}

LUA_RIG_TEST(keys_are_counted_and_drawn)
{
    lua_rig_use(t, KEYSPACE_TOGETHER);
    SAYS("return {redis.call('dbsize'), redis.call('randomkey')}", "[0 null]");
    SAYS("for i = 1, 20 do redis.call('set', i, 1) end", "null");
    SAYS("redis.call('del', 1, 2) redis.call('set', 21, 1) "
         "return redis.call('dbsize')", "19");
    assert_true(t->tasks[0].lists);
    SAYS("local seen, sum = {}, 0 "
         "for i = 1, 500 do seen[redis.call('randomkey')] = true end "
         "for k in pairs(seen) do sum = sum + k end return sum", "228");
}

LUA_RIG_TEST(keys_are_as_scripts_have_left_them)
{
    together();
    SAYS(KEYS "return {keys('*'), keys('b*'), keys('?'), keys('b'), keys('')}",
         "['a b1 b2 c' 'b1 b2' 'a c' '' '']");
    assert_false(t->script_run.logged);
    SAYS(KEYS "return keys(('a'):rep(1e5))", "''");
    lua_rig_clear(t);
    lua_rig_script(t, "redis.call('del', 'b1') redis.call('get', 'b4') "
                      "return redis.call('mset', 'b2', 2, 'd', 1)", "0");
    lua_rig_script(t, KEYS "for i = 1, 500 do c('sadd', 'b3', i) end "
                           "return keys('b*')", "0");
    lua_rig_script(t, "return 1", "0");
    assert_string_equal(lua_rig_run(t), "+OK 'b2 b3' 1");
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(t->tasks[i].lists, i == 1);
}

/* Would break: a read-only script that lists keys blocks writes needlessly; or
 * it sees its batch's writes but misses concurrent ones. */
LUA_RIG_TEST(a_listing_conflicts_only_after_a_write)
{
    together();
    lua_rig_clear(t);
    lua_rig_script(t, KEYS "return keys('d')", "0");
    t->tasks[0].logged = true;
    lua_rig_script(t, "return redis.call('incr', 'd')", "0");
    lua_rig_script(t, KEYS "return keys('d')", "0");
    assert_string_equal(lua_rig_run(t), "'' 1 'd'");
    assert_false(t->tasks[0].lists);
    assert_true(t->tasks[2].lists);
}

/* Would break: a GET finds a key that a script has already seen as expired. */
LUA_RIG_TEST(the_first_listing_after_an_expiry_is_logged)
{
    together();
    SAYS("return redis.call('pexpire', 'b1', 10)", "1");
    for (unsigned later = 9; later <= 11; later++) {
        lua_rig_clear(t);
        t->script_run.clock_ms += later;
        t->script_run.applied_clock_ms += later == 11 ? 10 : 0;
        lua_rig_script(t, KEYS "return keys('b*')", "0");
        assert_string_equal(lua_rig_run(t), later == 9 ? "'b1 b2'" : "'b2'");
        assert_int_equal(t->script_run.logged, later == 10);
        assert_int_equal(t->tasks[0].lists, later == 10);
    }
}

/* Would break: a script mistakes one group's keys for the whole keyspace. */
LUA_RIG_TEST(where_keys_are_spread_a_pattern_needs_a_tag)
{
    uint16_t slot = slot_of(slice_str("b"));

    SAYS(KEYS "c('mset', 'x{a}1', 1, 'x{a}2', 1) return keys('x{a}*')",
         "'x{a}1 x{a}2'");
    fails("redis.call('keys', '*')", "a hash tag");
    fails("redis.call('keys', 'x{a*}')", "a hash tag");
    fails("redis.call('keys', '{}{a}*')", "a hash tag");
    fails("redis.call('scan', 0)", "a hash tag");
    lua_rig_clear(t);
    t->script_run.slots[slot / 8] ^= (uint8_t)(1u << slot % 8);
    lua_rig_script(t, "redis.pcall('keys', '{b}*')", "1 a");
    assert_has(lua_rig_run(t), "-CROSSSLOT");
}

/* Would break: a script that deletes page by page skips keys, or gets more keys
 * than unpack() accepts. */
LUA_RIG_TEST(scan_returns_keys_once_despite_deletes)
{
    together();
    SAYS("for i = 1, 3500 do redis.call('set', 'k' .. i, 1) end", "null");
    SAYS("local at, sizes = 0, {} repeat "
         "local page = redis.call('scan', at, 'MATCH', 'k*', 'count', 10) "
         "at = tonumber(page[1]) "
         "sizes[#sizes + 1] = redis.call('del', unpack(page[2])) "
         "until at == 0 return sizes",
         "[1000 1000 1000 500]");
    SAYS(KEYS "return keys('*')", "'a b1 b2 c'");
}

/* Would break: deleting by prefix takes quadratic time. */
LUA_RIG_TEST(a_whole_scan_walks_the_keys_twice)
{
    together();
    SAYS("for i = 1, 6500 do redis.call('set', 'k' .. i, 1) end", "null");
    SAYS("local at, n = 0, 0 repeat "
         "local page = redis.call('scan', at, 'match', 'k*') at = page[1] "
         "n = n + redis.call('del', unpack(page[2])) until at == '0' return n",
         "6500");
    assert_int_equal(t->walks, 2);
}

/* Would break: keys that were read ahead are listed although they are gone, or
 * for another pattern. */
LUA_RIG_TEST(later_pages_see_the_writes_of_the_script)
{
    together();
    SAYS("for i = 1, 2500 do redis.call('set', 'k' .. i, 1) end", "null");
    SAYS("local c = redis.call local function page(at, p) "
         "return c('scan', at, 'match', p, 'type', 'string') end "
         "local at = page(page(0, 'k*')[1], 'k*')[1] "
         "local rest = c('scan', at, 'match', 'k*')[2] "
         "c('del', rest[1], rest[2]) c('sadd', rest[2], 1) "
         "c('set', rest[3], 2) "
         "return {#rest, #page(at, 'z*')[2], #page(at, 'k*')[2]}",
         "[500 0 498]");
}

/* Would break: a cursor means something else after an upgrade. */
LUA_RIG_TEST(a_cursor_is_good_in_another_script)
{
    together();
    SAYS("for i = 1, 1496 do redis.call('set', 'k' .. i, 1) end "
         "local page = redis.call('scan', 0, 'count', 1200) "
         "return {page[1], #page[2]}",
         "['3423509602' 1200]");
    SAYS("local page = redis.call('scan', '3423509602') "
         "return {page[1], #page[2]}",
         "['0' 300]");
}

LUA_RIG_TEST(scan_takes_the_arguments_of_redis)
{
    together();
    SAYS("redis.call('rpush', 'l', 1) "
         "return redis.call('scan', 0, 'type', 'LIST')", "['0' ['l']]");
    SAYS("return redis.call('scan', 0, 'type', 'nothing')", "['0' []]");
    fails("redis.call('scan')", "Wrong number");
    fails("redis.call('keys', 'a', 'b')", "Wrong number");
    fails("redis.call('scan', 'x')", "invalid cursor");
    fails("redis.call('scan', -1)", "invalid cursor");
    fails("redis.call('scan', 2^32)", "invalid cursor");
    fails("redis.call('scan', 0, 'match')", "syntax error");
    fails("redis.call('scan', 0, 'count', 0)", "syntax error");
    fails("redis.call('scan', 0, 'count', 'x')", "not an integer");
    fails("redis.call('scan', 0, 'x', 1)", "syntax error");
}

/* Would break: a script treats a listing that ended at a damaged block as
 * complete. */
LUA_RIG_TEST(a_walk_that_fails_ends_the_script)
{
    together();
    t->walk_ends = STATUS_CORRUPT;
    SAYS("redis.pcall('keys', '*') return 1", "!UNAVAILABLE");
}

LUA_RIG_TEST(time_and_memory_are_bounded)
{
    together();
    SAYS("return redis.call('set', ('a'):rep(60000), 1)", "+OK");
    times_out("redis.call('keys', '*' .. ('a'):rep(30000) .. 'b')");
    for (unsigned i = 0; i < 5; i++)
        SAYS("local n = redis.call('incr', 'c') for i = 1, 60 do "
             "redis.call('set', ('b'):rep(60000) .. n .. i, 1) end", "null");
    fails("redis.pcall('keys', 'b*')", "too much at once");
    SAYS("local at, n = 0, 0 repeat "
         "local page = redis.call('scan', at, 'match', 'b*') "
         "at = page[1] n = n + #page[2] until at == '0' return n", "302");
}
