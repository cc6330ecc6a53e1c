/* test_level_11.c - results that differ between feature levels 10 and 11, on
 * each path that runs a command. */
#include "tests/unit/node/machine/txn/rounds.h"

enum { TTL = 500, NEVER = -1 };

/* How a command gets into a log. A script's writes and a round's commit may be
 * in an entry of the other level than that at which they ran. */
enum path { ALONE, MULTI, SCRIPT, ACROSS, PATHS };

static void set_default_ttl(struct rig *r)
{
    struct buf value = {0};

    keyspace_limits_encode(&(struct keyspace_limits){
                               .changed = r->index, .default_ttl_ms = TTL,
                               .flags = KEYSPACE_UNCOUNTED},
                           &value);
    rig_do(r, NOW, (struct operation){.op = OP_KEYSPACE,
                                      .value = buf_slice(&value)});
    buf_release(&value);
}

static void begin(enum path path, unsigned level)
{
    const unsigned other = level == SINCE_11 ? SINCE_10 : SINCE_11;

    rounds_teardown(NULL);
    rounds_setup(NULL);
    w.run.level = level;
    w.one.level = path == SCRIPT ? other : level;
    for (unsigned g = 0; g < GROUPS; g++)
        w.groups[g].level = other;
}

static void give_all_the_default(void)
{
    w.run.default_ttl_ms = TTL;
    set_default_ttl(&w.one);
    for (unsigned g = 0; g < GROUPS; g++)
        set_default_ttl(&w.groups[g]);
}

static struct rig *home_of(enum path path, const char *key)
{
    return path == ACROSS ? rig_of(key) : &w.one;
}

static const char *run(enum path path, const char *line)
{
    struct exec e = {0};

    if (path == ALONE)
        return rig_says(&w.one, line);
    if (path == ACROSS)
        return across(line);
    if (path == SCRIPT)
        e = (struct exec){.clock_ms = NOW,
                          .flags = w.run.level >= SINCE_11 ? EXEC_LEVEL_11 : 0};
    rig_exec(&w.one, e, line);
    return rig_ends(&w.one);
}

static void assert_ttl(struct rig *r, long wanted, const char *what)
{
    const char *ttl = rig_says(r, "pttl a");

    if (strtol(ttl, NULL, 10) != wanted)
        fail_msg("level %u: %s: PTTL is %s, not %ld", w.run.level, what, ttl,
                 wanted);
}

/* ---- the default TTL ---- */

enum gets { ALWAYS, FROM_11, NOT };

#define STRING "set b 1"
#define LIST "rpush b 1"
#define SET "sadd b 1"
#define ZSET "zadd b 1 m"
#define GEO "geoadd b 1 1 m"

/* Each creates the key a; `source` makes b, which never expires. */
static const struct creation {
    const char *line;
    enum gets gets;
    const char *source;
} creations[] = {
    {"append a x", FROM_11}, {"bitfield a set u8 0 1", FROM_11},
    {"bitfield a set u8 999999 1", FROM_11}, {"decr a", FROM_11},
    {"decrby a 2", FROM_11}, {"incr a", FROM_11}, {"incrby a 2", FROM_11},
    {"incrbyfloat a 0.5", FROM_11}, {"increx a", FROM_11},
    {"msetex 1 a 1 keepttl", FROM_11}, {"set a 1 keepttl", FROM_11},
    {"setbit a 7 1", FROM_11}, {"setbit a 999999 1", FROM_11},
    {"setbit a 4000000000 1", FROM_11}, {"setrange a 1 x", FROM_11},
    {"setrange a 99999 x", FROM_11},

    {"increx a persist", NOT}, {"copy b a", NOT, STRING},
    {"copy b a", NOT, LIST}, {"copy b a", NOT, "setbit b 999999 1"},
    {"rename b a", NOT, STRING}, {"renamenx b a", NOT, SET},

    {"bf.add a x"}, {"bf.insert a items x"}, {"bf.madd a x"},
    {"bf.reserve a 0.1 9"}, {"geoadd a 1 1 m"}, {"getset a 1"},
    {"hincrby a f 1"}, {"hincrbyfloat a f 1"}, {"hmset a f 1"}, {"hset a f 1"},
    {"hsetex a fields 1 f 1"}, {"hsetnx a f 1"}, {"json.merge a $ 1"},
    {"json.mset a $ 1"}, {"json.set a $ 1"}, {"lpush a 1"}, {"mset a 1 b 1"},
    {"msetex 1 a 1"}, {"msetnx a 1 b 1"}, {"pfadd a x"}, {"rpush a 1"},
    {"sadd a 1"}, {"set a 1"}, {"setnx a 1"}, {"xadd a 1 f v"},
    {"xgroup create a g 0 mkstream"}, {"zadd a 1 m"}, {"zincrby a 1 m"},
    {"bitop not a b", ALWAYS, STRING}, {"pfmerge a b", ALWAYS, "pfadd b x"},
    {"blmove b a left left 0", ALWAYS, LIST},
    {"brpoplpush b a 0", ALWAYS, LIST},
    {"lmove b a left left", ALWAYS, LIST}, {"rpoplpush b a", ALWAYS, LIST},
    {"sort b store a", ALWAYS, LIST}, {"smove b a 1", ALWAYS, SET},
    {"sdiffstore a b", ALWAYS, SET}, {"sinterstore a b", ALWAYS, SET},
    {"sunionstore a b", ALWAYS, SET}, {"zdiffstore a 1 b", ALWAYS, ZSET},
    {"zinterstore a 1 b", ALWAYS, ZSET}, {"zunionstore a 1 b", ALWAYS, ZSET},
    {"zrangestore a b 0 1", ALWAYS, ZSET},
    {"georadius b 1 1 9 km store a", ALWAYS, GEO},
    {"georadiusbymember b m 9 km store a", ALWAYS, GEO},
    {"geosearchstore a b frommember m byradius 9 km", ALWAYS, GEO},
};

/* Would break: a key stays for ever in a keyspace with a default TTL, or a
 * replica of release 0.5.0 gives it another deadline. */
ROUNDS_TEST(each_call_that_creates_a_key_gives_it_the_default_ttl)
{
    for (unsigned i = 0; i < ARRAY_LEN(creations) * PATHS * 2; i++) {
        const struct creation *x = &creations[i / 2 / PATHS];
        const enum path path = i / 2 % PATHS;
        const unsigned level = SINCE_10 + i % 2;

        begin(path, level);
        if (x->source)
            rig_says(home_of(path, "b"), x->source);
        give_all_the_default();
        run(path, x->line);
        assert_ttl(home_of(path, "a"),
                   x->gets == ALWAYS ||
                           (x->gets == FROM_11 && level == SINCE_11)
                       ? TTL
                       : NEVER,
                   x->line);
    }
}

/* Would break: a busy counter never expires, or PERSIST does not last. */
ROUNDS_TEST(a_later_change_keeps_the_expiry)
{
    for (unsigned i = 0; i < ARRAY_LEN(creations) * PATHS; i++) {
        const struct creation *x = &creations[i / PATHS];
        const enum path path = i % PATHS;

        if (x->gets != FROM_11)
            continue;
        begin(path, SINCE_11);
        give_all_the_default();
        run(path, x->line);
        run(path, "pexpire a 70");
        run(path, x->line);
        assert_ttl(home_of(path, "a"), 70, x->line);
        run(path, "persist a");
        run(path, x->line);
        assert_ttl(home_of(path, "a"), NEVER, x->line);
    }
}

/* Would break: a new command escapes the tests above. */
TEST(each_call_that_adds_has_an_example)
{
    /* These need an existing key, a time, or a payload of binary data. */
    static const char others[] =
        " json.arrappend json.arrinsert json.numincrby json.nummultby "
        "json.strappend linsert lpushx lset rpushx xsetid psetex setex "
        "bf.loadchunk restore restore-asking ";

    for (unsigned number = 0; number < CALL_NEXT; number++) {
        const struct call_kind *k = call_kind(number);
        char name[40];
        bool has;

        if (!k || (k->traits & (CALL_ADDS | CALL_INTERNAL)) != CALL_ADDS)
            continue;
        snprintf(name, sizeof name, " %s ", k->name);
        has = strstr(others, name);
        for (unsigned i = 0; i < ARRAY_LEN(creations); i++)
            has |= strstr(creations[i].line, name + 1) == creations[i].line;
        if (!has)
            fail_msg("no example of %s", k->name);
    }
}

/* Runs an operation on the key a: alone, or else in a transaction. */
static void operate(enum path path, struct operation o)
{
    struct buf list = {0};
    const struct result *result;

    if (path != ALONE) {
        transaction_begin(&list, 0, 1, 0);
        operation_encode(&o, &list);
        o = (struct operation){.op = OP_TRANSACT, .key = o.key,
                               .value = buf_slice(&list)};
    }
    if (path == ACROSS) {
        add(o);
        round_run();
        assert_int_equal(reply_of(0).status, STATUS_OK);
    } else {
        result = rig_do(&w.one, NOW, o);
        assert_int_equal(result->status, STATUS_OK);
        if (path == ALONE && result->expire_at)
            assert_ttl(&w.one, (long)result->expire_at - NOW, "the reply");
        else if (path == ALONE)
            assert_ttl(&w.one, NEVER, "the reply");
    }
    buf_release(&list);
}

static void check_operation(enum path path, struct operation o)
{
    const char *name = operation_kind(o.op)->name;

    for (unsigned level = SINCE_10; level <= SINCE_11; level++) {
        struct rig *r = home_of(path, "a");
        struct operation timed = o;

        begin(path, level);
        give_all_the_default();
        operate(path, o);
        assert_ttl(r, level == SINCE_11 ? TTL : NEVER, name);
        rig_says(r, "persist a");
        operate(path, o);
        assert_ttl(r, NEVER, name);
        rig_says(r, "del a");
        timed.flags =
            OPERATION_TTL | (o.op == OP_INCR ? OPERATION_EXPIRE_NX : 0);
        timed.expire = 70;
        operate(path, timed);
        assert_ttl(r, 70, name);
    }
}

ROUNDS_TEST(each_operation_that_creates_a_key_gives_it_the_default_ttl)
{
    static const enum path paths[] = {ALONE, MULTI, ACROSS};
    unsigned n = 0;

    for (enum op op = OP_SET; op <= OP_LAST; op++) {
        struct operation o = {.op = op, .key = slice_str("a")};

        if (!operation_is(op, KIND_ADDS) ||
            !(operation_kind(op)->flags & OPERATION_KEEP_TTL))
            continue;
        n++;
        o.flags = op == OP_SET ? OPERATION_KEEP_TTL : 0;
        o.value = slice_str(operation_is(op, KIND_VALUE) ? "1" : "");
        for (unsigned i = 0; i < 2 * ARRAY_LEN(paths); i++) {
            /* A high offset makes a string of pages. */
            o.argument = operation_is(op, KIND_ARGUMENT) ? i % 2 * 999999 : 0;
            check_operation(paths[i / 2], o);
        }
    }
    assert_true(n >= 6);
}

/* Would break: watchers miss the expiry of a counter, because a plain SET of
 * the same step overwrites it without looking. */
ROUNDS_TEST(a_plain_set_sees_that_a_default_deadline_has_passed)
{
    struct rig *r = &w.one;

    r->level = SINCE_11;
    set_default_ttl(r);
    rig_add(r, &(struct operation){.op = OP_INCR, .key = slice_str("a")});
    rig_close(r, NOW);
    rig_add(r, &(struct operation){.op = OP_SET, .key = slice_str("a"),
                                   .flags = OPERATION_TTL, .expire = 9999});
    rig_close(r, NOW + TTL);
    rig_apply(r);
    assert_non_null(strstr(rig_key_events(r), "X:a:expired"));
}

/* ---- trimming with ~ ---- */

/* Returns the length of a stream of 99 entries of `size` bytes after `trim`. */
static long length_after(enum path path, unsigned level, int size,
                         const char *trim)
{
    struct rig *r = home_of(path, "a");

    begin(path, level);
    for (unsigned i = 0; i < 99; i++)
        rig_many(r, "xadd a * f", 1, size);
    run(path, trim);
    return strtol(rig_says(r, "xlen a"), NULL, 10);
}

/* Would break: a capped stream keeps 99 large entries too many, or replicas
 * trim other entries than the script or coordinator has. */
ROUNDS_TEST(approximate_trimming_goes_by_size)
{
    static const char *const trims[] = {
        "xtrim a maxlen ~ 10", "xtrim a minid ~ 1000-89",
        "xadd a maxlen ~ 11 * f v", "xadd a minid ~ 1000-89 * f v"};

    for (unsigned i = 0; i < ARRAY_LEN(trims) * PATHS; i++) {
        const char *trim = trims[i / PATHS];
        const long added = trim[1] == 'a';

        assert_int_equal(length_after(i % PATHS, SINCE_10, 5000, trim),
                         99 + added);
        assert_int_equal(length_after(i % PATHS, SINCE_11, 5000, trim),
                         10 + added);
        assert_int_equal(length_after(i % PATHS, SINCE_11, 1000, trim),
                         added ? 12 : 15); /* batches of 8 and 7 */
        assert_int_equal(length_after(i % PATHS, SINCE_11, 50, trim),
                         99 + added);
    }
}

/* ---- COPY ---- */

ROUNDS_TEST(copy_across_groups_may_name_its_database)
{
    across("set b 1");
    assert_string_equal(across("copy b a db 0"), "1");
    assert_non_null(strstr(across("copy b c db 1"), "another database"));
    w.run.level = SINCE_10;
    assert_non_null(strstr(across("copy b c db 0"), "another database"));
}
