/* test_large_operands.c - the transaction size does not limit what a command
 * reads and stores across groups. */
#include "tests/unit/node/machine/txn/rounds.h"

enum { TRANSACTION_SIZE = 8 << 10, VALUE_BYTES = 40000, SMALL_ENTRY = 2048 };

enum source { STRING, BITMAP, SKETCH, DOCUMENT, LIST, SET, ZSET, STREAM };

/* One row for each command that can have several keys. The sources are a and c.
 * `reads_all`: it needs more than the transaction size allows. */
static const struct row {
    enum source source;
    bool reads_all;
    const char *line;
} rows[] = {
    {STRING, true, "bitop xor b a c"},
    {BITMAP, true, "bitop or b a c"},
    {STRING, true, "copy a b"},
    {BITMAP, true, "copy a b"},
    {LIST, false, "copy a b"},
    {STRING, false, "del a c"},
    {STRING, false, "exists a c"},
    {STRING, true, "lcs a c len"},
    {STRING, true, "mget a c"},
    {STRING, false, "mset a 1 c 2"},
    {STRING, false, "msetex 2 a 1 c 2 px 5000"},
    {STRING, false, "msetnx a 1 b 2"},
    {STRING, true, "rename a b"},
    {BITMAP, true, "rename a b"},
    {ZSET, false, "rename a b"},
    {STRING, true, "renamenx a b"},
    {STRING, false, "touch a c"},
    {STRING, false, "unlink a c"},
    {SKETCH, true, "pfcount a c"},
    {SKETCH, true, "pfmerge b a c"},
    {DOCUMENT, true, "json.mget a c $"},
    {DOCUMENT, true, "json.mset a $.n 1 c $.n 2"},
    {LIST, false, "blmove a c left right 0"},
    {LIST, true, "blmpop 0 2 b a left count 50"},
    {LIST, false, "blpop b a 0"},
    {LIST, false, "brpop b a 0"},
    {LIST, false, "brpoplpush a c 0"},
    {LIST, false, "lmove a c left right"},
    {LIST, true, "lmpop 2 b a left count 50"},
    {LIST, false, "rpoplpush a c"},
    {LIST, true, "sort a alpha desc store b"},
    {LIST, true, "sort_ro a by none* get #"},
    {SET, true, "sdiff a c"},
    {SET, true, "sdiffstore b a c"},
    {SET, true, "sinter a c"},
    {SET, true, "sintercard 2 a c"},
    {SET, true, "sinterstore b a c"},
    {SET, false, "smove a c short"},
    {SET, true, "sunion a c"},
    {SET, true, "sunionstore b a c"},
    {ZSET, true, "bzmpop 0 2 b a min count 50"},
    {ZSET, false, "bzpopmax b a 0"},
    {ZSET, false, "bzpopmin b a 0"},
    {ZSET, true, "georadius a 0 0 30000 km store b"},
    {ZSET, true, "georadiusbymember a short 30000 km storedist b"},
    {ZSET, true, "geosearchstore b a frommember short byradius 30000 km"},
    {ZSET, true, "zdiff 2 a c"},
    {ZSET, true, "zdiffstore b 2 a c"},
    {ZSET, true, "zinter 2 a c withscores"},
    {ZSET, true, "zintercard 2 a c"},
    {ZSET, true, "zinterstore b 2 a c"},
    {ZSET, true, "zmpop 2 b a min count 50"},
    {ZSET, true, "zrangestore b a 0 -1"},
    {ZSET, true, "zunion 2 a c withscores"},
    {ZSET, true, "zunionstore b 2 a c"},
    {STREAM, true, "xread streams a c 0 0"},
    {STREAM, true, "xreadgroup group g x streams a c > >"},
};

static bool has_row(const char *name)
{
    const size_t n = strlen(name);

    for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
        if (!strncmp(rows[i].line, name, n) && rows[i].line[n] == ' ')
            return true;
    return false;
}

TEST(every_command_with_several_keys_has_a_row)
{
    for (unsigned i = 0; i < CALL_NEXT; i++) {
        const struct call_kind *k = call_kind(i);
        if (k && !(k->traits & CALL_INTERNAL) &&
            (k->first != k->last || !k->first || k->counted ||
             call_stores_by_option(k)) &&
            !has_row(k->name))
            fail_msg("%s needs a row", k->name);
    }
}

/* ---- the sources ---- */

static void use_newest_level(void)
{
    w.one.level = FEATURE_LEVEL;
    for (unsigned g = 0; g < GROUPS; g++)
        w.groups[g].level = FEATURE_LEVEL;
}

/* Runs a command in the key's group, and in the one that has all keys. */
static PRINTF(2, 3) void both(const char *key, const char *format, ...)
{
    va_list list;
    char *line;

    va_start(list, format);
    assert_true(vasprintf(&line, format, list) > 0);
    va_end(list);
    rig_says(rig_of(key), line);
    if (strchr("-!", rig_says(&w.one, line)[0]))
        fail_msg("%.40s: %s", line, rig_said(&w.one, 0));
    free(line);
}

static void add_element(enum source source, const char *k, unsigned i)
{
    if (source == LIST)
        both(k, "rpush %s %0900u", k, i);
    else if (source == SET)
        both(k, "sadd %s short %0900u", k, i);
    else if (source == ZSET)
        both(k, "zadd %s 0 short %u %0900u", k, i + 1, i);
    else if (source == STREAM)
        both(k, "xadd %s 1-%u f %0900u", k, i, i);
}

/* The collections of a and c share half of their elements. */
static void fill(enum source source, const char *k)
{
    const unsigned first = k[0] == 'a' ? 0 : 30;
    char begin[32];

    for (unsigned i = first; source >= LIST && i < first + 60; i++)
        add_element(source, k, i);
    if (source == STRING || source == BITMAP)
        both(k, "set %s %0*u", k, first ? 100 : VALUE_BYTES, first);
    if (source == BITMAP) /* an edit converts it to pages; this leaves holes */
        both(k, "setrange %s %u x", k, 2 * VALUE_BYTES + first);
    if (source == DOCUMENT)
        both(k, "json.set %s $ {\"s\":\"%0*u\"}", k, VALUE_BYTES, first);
    if (source == STREAM)
        both(k, "xgroup create %s g 0", k);
    if (source == SKETCH) {
        snprintf(begin, sizeof begin, "pfadd %s", k);
        rig_many(rig_of(k), begin, 3000 + first, 4);
        rig_many(&w.one, begin, 3000 + first, 4);
    }
}

/* ---- running ---- */

static const char *script_line;

static void run_line(void *arg UNUSED, struct script_context *c,
                     const struct eval *script UNUSED, struct buf *answer)
{
    struct slice words[16];
    uint32_t n = 0;

    for (const char *at = script_line; *at; at += *at == ' ') {
        words[n] = slice_of(at, strcspn(at, " "));
        at += words[n++].size;
    }
    script_context_command(c, words, n, false, answer);
}

/* Runs the added transaction in a slow round. Returns false if it is too
 * large. */
static bool run_within(size_t data_max)
{
    round_begin();
    remote_free(w.run.remote);
    w.run.remote = remote_new(0, 1, txn_records_max(TRANSACTION_SIZE));
    remote_enlarge(w.run.remote, data_max);
    w.run.slow = true;
    w.run.writes_max = TRANSACTION_SIZE;
    w.run.bytes_max = SMALL_ENTRY;
    while (!round_pass() && !remote_is_full(w.run.remote))
        continue;
    if (!w.run.lacks && reply_of(0).status != STATUS_TOO_LARGE) {
        round_commit();
        return true;
    }
    for (unsigned g = 0; g < GROUPS; g++)
        tell_commit(&w.groups[g], &(struct commit){.round = w.id}); /* abort */
    return false;
}

static bool are_keys_same(void)
{
    static const char *const looks[][2] = {
        {"type", ""},          {"get", ""},
        {"pexpiretime", ""},   {"json.get", ""},
        {"lrange", " 0 -1"},   {"sort_ro", " alpha"},
        {"xpending", " g"},    {"zrange", " 0 -1 withscores"}};
    char look[64];

    for (char key[] = "a"; key[0] <= 'c'; key[0]++)
        for (unsigned i = 0; i < ARRAY_LEN(looks); i++) {
            snprintf(look, sizeof look, "%s %s%s", looks[i][0], key,
                     looks[i][1]);
            rig_says(rig_of(key), look);
            rig_says(&w.one, look);
            if (!slice_equal(rig_value(rig_of(key), 0), rig_value(&w.one, 0)))
                return false;
        }
    return true;
}

enum form { ALONE, IN_MULTI, IN_SCRIPT, FORMS };

/* Returns what is wrong, or NULL. */
static const char *fault_of(const struct row *row, enum form form)
{
    char multi[96];

    snprintf(multi, sizeof multi, "%s; type b", row->line);
    use_newest_level();
    fill(row->source, "a");
    fill(row->source, "c");
    w.script = run_line;
    script_line = row->line;
    if (form == IN_SCRIPT)
        add_script("any", "any");
    else
        add_line(form == ALONE ? row->line : multi);
    if (form == ALONE && row->reads_all && run_within(0))
        return "its operands are too small for this test";
    if (!run_within(TXN_RUN_DATA_BYTES))
        return "refused";
    if (form == IN_MULTI)
        rig_exec(&w.one, (struct exec){0}, multi);
    else
        rig_call(&w.one, row->line);
    if (strchr("-!", rig_ends(&w.one)[0]) ||
        !slice_equal(reply_of(0).value, rig_value(&w.one, 0)))
        return said(0);
    return are_keys_same() ? NULL : "the keys differ";
}

TEST(every_command_works_as_in_one_group)
{
    unsigned faults = 0;

    for (unsigned i = 0; i < ARRAY_LEN(rows) * FORMS; i++) {
        const struct row *row = &rows[i / FORMS];
        const char *fault;
        rounds_setup(NULL);
        fault = fault_of(row, i % FORMS);
        if (fault)
            print_error("%s, form %u: %.80s\n", row->line, i % FORMS, fault);
        faults += fault != NULL;
        rounds_teardown(NULL);
    }
    assert_int_equal(faults, 0);
}

/* Would break: a transaction takes memory and disk space without bound. */
ROUNDS_TEST(reads_results_and_plain_writes_have_limits)
{
    char line[2 * TRANSACTION_SIZE];

    fill(STRING, "a");
    add_line("bitop not b a");
    assert_false(run_within(VALUE_BYTES));
    w.n = 0;
    add_line("bitop not b a; bitop not b a; bitop not b a; bitop not b a;"
             "bitop not b a; bitop not b a");
    assert_false(run_within((size_t)5 * VALUE_BYTES));
    assert_true(run_within((size_t)7 * VALUE_BYTES));
    snprintf(line, sizeof line, "set b %0*d; set c %0*d", TRANSACTION_SIZE / 2,
             0, TRANSACTION_SIZE / 2, 0);
    add_line(line);
    assert_false(run_within(TXN_RUN_DATA_BYTES));
}

/* Would break: a MULTI that rotates many keys reads each, although one group
 * reads none. */
ROUNDS_TEST(many_renames_do_not_add_up)
{
    enum { KEYS = 24 };
    char line[KEYS * 32], key[8];
    int size = 0;

    use_newest_level();
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "{a}%u", i);
        both(key, "setrange %s %u %0*u", key, VALUE_BYTES / 2, VALUE_BYTES / 2,
             i);
        size += sprintf(line + size, "rename %s {b}%u;", key, i);
    }
    strcpy(line + size, "type c");
    add_line(line);
    assert_true(run_within((size_t)KEYS * VALUE_BYTES / 4));
    assert_in_range(w.staged, KEYS - 2, KEYS);
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(line, sizeof line, "get {b}%u", i);
        rig_says(rig_of("b"), line);
        line[5] = 'a';
        rig_says(&w.one, line);
        assert_true(
            slice_equal(rig_value(rig_of("b"), 0), rig_value(&w.one, 0)));
        assert_string_equal(rig_says(rig_of("a"), line), "null");
    }
}
