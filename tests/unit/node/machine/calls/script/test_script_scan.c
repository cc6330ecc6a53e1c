/* test_script_scan.c - KEYS and SCAN in scripts. */
#include "tests/unit/node/script/script_test.h"

#include <stdio.h>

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
LUA_RIG_TEST(a_whole_scan_needs_few_walks)
{
    together();
    SAYS("for i = 1, 6500 do redis.call('set', 'k' .. i, 1) end", "null");
    SAYS("local at, n = 0, 0 repeat "
         "local page = redis.call('scan', at, 'match', 'k*') at = page[1] "
         "n = n + redis.call('del', unpack(page[2])) until at == '0' return n",
         "6500");
    assert_int_equal(t->walks, 3);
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
}

/* ---- ranges of keys ---- */

/* A node's cursors, for the keys k0 to k99999: a cursor is its key's number. */
#define FIRST_CURSOR (UINT64_C(1) << 42)

static struct {
    bool forgets, searches;
    char search[16];
} table;

static uint64_t put(const struct script_cursors *s UNUSED, struct slice key)
{
    uint64_t number = 0;

    for (size_t i = 1; i < MIN_OF(key.size, sizeof "00000"); i++)
        number = 10 * number + (uint8_t)(key.data[i] - '0');
    return FIRST_CURSOR + number;
}

static enum script_place find(const struct script_cursors *s UNUSED,
                              uint64_t cursor, struct buf *place)
{
    char key[32];

    snprintf(key, sizeof key, "k%05u", (unsigned)(cursor - FIRST_CURSOR));
    if (table.forgets)
        snprintf(key, sizeof key, "%s", table.searches ? table.search : "z");
    buf_append(place, key, strlen(key));
    return !table.forgets   ? SCRIPT_PLACE_KNOWN
           : table.searches ? SCRIPT_PLACE_SEARCH
                            : SCRIPT_PLACE_NEAR;
}

static bool is(const struct script_cursors *s, uint64_t cursor,
               struct slice key)
{
    return put(s, key) == cursor;
}

static void searched(const struct script_cursors *s UNUSED,
                     uint64_t cursor UNUSED, struct slice place)
{
    table.searches = true;
    snprintf(table.search, sizeof table.search, "%.*s", (int)place.size,
             place.size ? (const char *)place.data : "");
}

static void store_keys(unsigned n)
{
    uint8_t record[LAYOUT_VALUE_HEADER_BYTES];
    struct buf key = {0};
    char name[16];

    memset(&table, 0, sizeof table);
    t->cursors = (struct script_cursors){&table, 0, put, find, is, searched};
    layout_value_header(record, &(struct layout_value){.version = 1});
    for (unsigned i = 0; i < n; i++) {
        snprintf(name, sizeof name, "k%05u", i);
        buf_clear(&key);
        layout_data_key_append(&key, 0, slice_str(name));
        assert_int_equal(scratch_host_put(t->records, buf_slice(&key),
                                          slice_of(record, sizeof record)),
                         STATUS_OK);
    }
    buf_release(&key);
}

/* Returns the number in the next cursor, the page's size and its first key. */
#define PAGE(cursor, options)                                                  \
    "local p = redis.call('scan', " cursor options ") "                        \
    "return {p[1] % 2^42, #p[2], p[2][1]}"

/* Would break: a page costs as much as the whole database. */
LUA_RIG_TEST(a_page_reads_only_its_keys)
{
    store_keys(60000);
    SAYS(PAGE("0", ""), "[1000 1000 'k00000']");
    SAYS(PAGE("2^42 + 7000", ", 'count', 1500"), "[8500 1500 'k07000']");
    assert_int_equal(t->visited, 1001 + 1501);
    SAYS(PAGE("0", ", 'match', '*x'"), "[49152 0]");
    SAYS(PAGE("2^42 + 59990", ""), "[0 10 'k59990']");
    /* A cluster client's cursor covers only its node's share. */
    SAYS(PAGE("2^43 + 2^42 + 5", ""), "[1000 1000 'k00000']");
}

/* Would break: a page misses the script's writes, or lists them twice. */
LUA_RIG_TEST(ranges_have_the_writes_of_the_script)
{
    store_keys(2500);
    SAYS("local c, at, all = redis.call, 0, {} "
         "c('del', 'k01000') c('mset', 'k00999+', 1, 'k02000', 1, 'l', 1) "
         "repeat local p = c('scan', at) at = p[1] "
         "for _, k in ipairs(p[2]) do all[#all + 1] = k end "
         "c('del', 'k02400') until at == '0' "
         "return {#all, all[1001], all[1002], all[#all], c('dbsize')}",
         "[2500 'k00999+' 'k01001' 'l' 2500]");
}

/* Would break: after a leader change, one call walks the whole database, or the
 * scan skips keys or never continues. */
LUA_RIG_TEST(an_unknown_cursor_is_searched_in_steps)
{
    store_keys(7000);
    table.forgets = true;
    for (unsigned i = 0; i < 3; i++)
        SAYS(PAGE("2^42 + 6500", ""), "[6500 0]");
    assert_int_equal(t->visited, 2 * 3001);
    SAYS(PAGE("2^42 + 6500", ""), "[0 500 'k06500']");
    /* Its key is gone, so the scan starts again. */
    SAYS(PAGE("2^42 + 9999", ""), "[1000 1000 'k00000']");
    assert_string_equal(table.search, "");
}

/* Would break: a scan that began in the order of hashes fails or skips keys. */
LUA_RIG_TEST(a_cursor_of_an_old_release_starts_again)
{
    store_keys(1100);
    SAYS(PAGE("3423509602", ""), "[1000 1000 'k00000']");
}

/* Would break: a group lists a database while it lacks some of its keys. */
LUA_RIG_TEST(only_a_group_with_all_slots_lists_ranges_itself)
{
    store_keys(10);
    for (unsigned i = 0; i < 3; i++) {
        lua_rig_clear(t);
        t->script_run.has_locks = i == 1;
        t->script_run.slots[700] ^= i == 2;
        lua_rig_script(t, "return redis.call('dbsize')", "0");
        assert_has(lua_rig_run(t), i ? "need one of the databases" : "10");
    }
}

static uint32_t draw(void *arg UNUSED, uint32_t keyspace UNUSED,
                     uint32_t chance, struct buf *name)
{
    buf_append(name, chance % 2 ? "k04000" : "z", chance % 2 ? 6 : 1);
    return 1;
}

/* Would break: RANDOMKEY walks a large database, stays at its first keys, or
 * finds nothing after the sampled key. */
LUA_RIG_TEST(randomkey_draws_near_a_sampled_key)
{
    store_keys(5000);
    t->draw = draw;
    SAYS("local n = {0, 0} for i = 1, 20 do "
         "local k = redis.call('randomkey'):sub(2) + 0 "
         "local near = k >= 4000 and k < 4016 and 1 or k < 1000 and 2 "
         "n[near] = 1 end return n",
         "[1 1]");
    assert_in_range(t->visited, 20 * 1001, 20 * (1001 + 17));
}

/* Would break: a page of long names exceeds the limit of a reply. */
LUA_RIG_TEST(a_range_of_long_keys_is_split)
{
    store_keys(0);
    for (unsigned i = 0; i < 5; i++)
        SAYS("local n = redis.call('incr', 'c') for i = 1, 60 do "
             "redis.call('set', ('b'):rep(60000) .. n .. i, 1) end",
             "null");
    SAYS("local at, n = 0, 0 repeat "
         "local page = redis.call('scan', at, 'match', 'b*') "
         "at = page[1] n = n + #page[2] until at == '0' return n",
         "300");
}
