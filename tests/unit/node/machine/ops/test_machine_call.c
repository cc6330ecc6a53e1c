/* test_machine_call.c - applying Redis commands and transactions: fetches,
 * sessions and checks. Results must not depend on what is cached or on which
 * entries are applied together. */
#include "tests/unit/node/machine/calling.h"

#include "proto/base/crc.h"

#define says(line, text) assert_string_equal(rig_says(r, line), text)

/* Breaks if an old entry, or a script that ran before the upgrade, gets the new
 * arithmetic. */
RIG_TEST(incrbyfloat_adds_as_it_first_did)
{
    struct rig *r = *state;
    struct buf room = {0};

    says("MSET {k}a 0.1 {k}b 0.1 {k}c 0.1", "+OK");
    r->level = 8;
    says("INCRBYFLOAT {k}a 0.2", "'0.30000000000000004'");
    r->level = 9;
    says("INCRBYFLOAT {k}b 0.2", "'0.3'");
    says("INCRBYFLOAT {k}b x", "-ERR value is not a valid float");
    rig_do(r, 1, typed_exec((struct exec){.clock_ms = 1},
                            "INCRBYFLOAT {k}c 0.2", &room));
    says("GET {k}c", "'0.30000000000000004'");
    buf_release(&room);
}

RIG_TEST(cached_records_need_no_fetch)
{
    struct rig *r = *state;

    r->step.peek = (struct peek){peek_all, r, 1, NULL};
    assert_string_equal(rig_many(r, "SADD s", 5000, 8), "5000");
    says("SADD s x", "1");
    assert_int_equal(r->results[0].version, rig_version(r, 0));
    says("SADD s x", "0");
    assert_int_equal(r->results[0].version, 0);
    assert_int_equal(r->rounds, 0);
}

/* The commands of an entry fetch their uncached pages together, not in one
 * fetch per command. */
RIG_TEST(calls_of_an_entry_share_their_rounds)
{
    struct rig *r = *state;
    char line[32];

    rig_many(r, "SADD s", 5000, 8);
    r->rounds = 0;
    for (unsigned i = 0; i < 50; i++) {
        snprintf(line, sizeof line, "SREM s %08u", i * 97);
        rig_call(r, line);
    }
    rig_ends(r);
    for (unsigned i = 0; i < 50; i++)
        assert_string_equal(rig_said(r, i), "1");
    assert_in_range(r->rounds, 2, 6);
}

/* Breaks if a watch that wants previous values makes a command fetch them one
 * by one, and run again each time. */
RIG_TEST(the_old_values_of_a_call_share_a_fetch)
{
    struct rig *r = *state;

    rig_do(r, 1000, (struct operation){.op = OP_REMEMBER, .argument = 500});
    for (unsigned i = 0; i < 3; i++) {
        r->rounds = 0;
        assert_string_equal(rig_many(r, i < 2 ? "MSET" : "DEL", 200, 8),
                            i < 2 ? "+OK" : "100");
        assert_true(r->step.content & CONTENT_PREVIOUS);
        assert_in_range(r->rounds, 1, 2);
    }
}

/* Applies one entry with `times` copies of the command `line`. Returns true if
 * that was so much work that no further entry may be applied in the same
 * batch. */
static bool fill_a_step(struct rig *r, const char *line, unsigned times)
{
    struct slice entry;
    bool full;

    while (times--)
        rig_call(r, line);
    rig_close(r, 1000);
    entry = buf_slice(&r->entries[0]);
    machine_step_begin(&r->step, &r->m, r->clock);
    assert_int_equal(machine_needs(&r->m, &r->step, r->index + 1, entry),
                     STATUS_OK);
    rig_fetch(r, VIEW_BYTES_MAX);
    rig_execute(r, entry, VIEW_BYTES_MAX);
    full = machine_step_full(&r->step);
    while (!machine_step_end(&r->step))
        r->pauses++;
    mem_table_apply(&r->store, &r->step.set);
    r->n = 0;
    assert_int_equal(r->results[0].status, STATUS_OK);
    return full;
}

/* Would break: a follower that catches up applies all entries in one step,
 * blocking its event loop or exhausting memory. The size of the writes reveals
 * neither cost. */
RIG_TEST(a_step_ends_when_its_calls_have_done_enough)
{
    struct rig *r = *state;

    /* Each LCS is charged as much work as 1,024 pages. */
    assert_false(fill_a_step(r, "LCS k k", 15));
    assert_true(fill_a_step(r, "LCS k k", 17));
    r->step.peek = (struct peek){peek_all, r, 1};
    rig_many(r, "RPUSH l", 2000, 100);
    r->step.bytes_max = 100000;
    assert_false(fill_a_step(r, "LPOS l none MAXLEN 10", 1));
    assert_true(fill_a_step(r, "LPOS l none", 1));
}

RIG_TEST(a_call_that_waits_is_executed_once)
{
    struct rig *r = *state;
    struct buf room = {0};
    struct command c = {.operation = typed_call("LPOP k", &room),
                        .session = {.client = {1}, .sequence = 1,
                                    .not_after = 9000}};

    rig_many(r, "RPUSH k", 1000, 8);
    c.slot = slot_of(c.operation.key);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(entry_writer_add(&r->entry, &c));
        assert_string_equal(rig_ends(r), "'00000000'");
    }
    says("LLEN k", "999");
    buf_release(&room);
}

RIG_TEST(a_list_goes_on_behind_an_error)
{
    struct rig *r = *state;

    rig_exec(r, (struct exec){0}, "SET k 1; LPOP k; INCR k; RPUSH l a; GET k");
    assert_string_equal(rig_ends(r),
                        "[+OK -WRONGTYPE Operation against a key holding the "
                        "wrong kind of value 2 1 '2']");
    assert_int_equal(r->results[0].version, rig_version(r, 0));
}

/* Would break: a large MULTI blocks heartbeats, or a pause repeats or skips a
 * call. */
RIG_TEST(a_long_list_pauses_anywhere)
{
    struct rig *r = *state;
    struct buf lines = {0};

    r->step.peek = (struct peek){peek_all, r, 1};
    r->step.pause.interval = 1;
    for (unsigned i = 0; i < 40; i++)
        buf_append(&lines, "INCR k; LCS k k; ", 17);
    buf_append(&lines, "INCR k", 7);
    rig_exec(r, (struct exec){0}, (const char *)lines.data);
    assert_non_null(strstr(rig_ends(r), "16 '16' 17 '17'"));
    assert_true(r->pauses > 2 * 81); /* so also within the calls */
    says("GET k", "'41'");
    buf_release(&lines);
}

RIG_TEST(a_key_of_another_group_leaves_nothing)
{
    struct rig *r = *state;
    uint16_t slot = slot_of(slice_str("far"));

    r->m.slots[slot / 8] &= (uint8_t)~(1u << slot % 8);
    says("RPUSH k a", "1");
    /* The key of another group fails the command, although the pop would stop
     * at "k". */
    says("BLPOP k far 0", "!CROSS_GROUP");
    rig_exec(r, (struct exec){0}, "RPUSH k b; SET far 1");
    assert_string_equal(rig_ends(r), "!CROSS_GROUP");
    assert_string_equal(rig_key_events(r), "");
    says("LLEN k", "1");
}

static void exec_if(struct rig *r, struct exec e, struct exec_check c,
                    const char *lines)
{
    struct buf checks = {0};

    exec_check_encode(&c, &checks);
    e.n_checks = 1;
    e.checks = buf_slice(&checks);
    rig_exec(r, e, lines);
    buf_release(&checks);
}

RIG_TEST(checks_go_by_version_deadline_and_clock)
{
    struct rig *r = *state;
    struct exec_check c = {.key = slice_str("k"), .deadline = 1500};

    says("SET k v PX 500", "+OK");
    c.version = r->results[0].version;
    exec_if(r, (struct exec){0}, c, "INCR n");
    assert_string_equal(rig_ends(r), "[1]");
    r->clock = 1500;
    exec_if(r, (struct exec){0}, c, "INCR n");
    assert_string_equal(rig_ends(r), "!NOT_MET");
    assert_false(r->results[0].open);
    exec_if(r, (struct exec){.clock_ms = 1200}, c, "INCR n");
    assert_string_equal(rig_ends(r), "!NOT_MET");
    assert_true(r->results[0].open); /* not final: the script may run again */
    exec_if(r, (struct exec){.clock_ms = 1200}, (struct exec_check){c.key},
            "GET k; SET t 1 PX 10; PTTL t");
    assert_string_equal(rig_ends(r), "[null +OK 10]");
    says("EXISTS t", "0");
}

RIG_TEST(a_chained_exec_needs_its_predecessor)
{
    struct rig *r = *state;
    const struct exec follows = {.flags = EXEC_FOLLOWS,
                                 .answer = slice_of("\0", 1)};

    rig_exec(r, follows, "INCR k");
    rig_exec(r, (struct exec){0}, "INCR k");
    rig_exec(r, follows, "INCR k; GET cold");
    exec_if(r, follows, (struct exec_check){slice_str("k")}, "INCR k");
    rig_exec(r, follows, "INCR k");
    assert_string_equal(rig_ends(r), "!NOT_MET");
    assert_string_equal(rig_said(r, 1), "[1]");
    /* This EXEC returns its precomputed reply, `follows.answer`. */
    assert_string_equal(rig_said(r, 2), "null");
    assert_string_equal(rig_said(r, 3), "!NOT_MET");
    assert_string_equal(rig_said(r, 4), "!NOT_MET");
    assert_true(rig_holds(r, "k", "2"));
}

/* ---- determinism ---- */

static void some_call(struct rng *g, char *line, size_t size)
{
    static const char *const lines[] = {
        "RPUSH A V V V", "RPUSH A V V V", "LPOP A 2", "LMOVE A B LEFT RIGHT",
        "SADD A V N", "SPOP A", "ZADD A N V", "HSET A N V", "SET A V PX N",
        "APPEND A V", "SETRANGE A 9000 x", "PEXPIRE A N", "PERSIST A", "DEL A",
        "RENAME A B", "COPY A B REPLACE", "STRLEN A", "GETRANGE A 8990 9010",
        "SORT A BY k* ALPHA STORE B", "SUNIONSTORE A A B", "PTTL A", "INCR A"};
    size_t at = 0;

    for (const char *c = lines[rng_below(g, ARRAY_LEN(lines))]; *c; c++) {
        bool alone = at && c[-1] == ' ' && (!c[1] || c[1] == ' ');
        unsigned n = (unsigned)rng_below(g, 60);
        if (!alone)
            line[at++] = *c;
        else if (*c == 'V')
            at += (size_t)snprintf(line + at, size - at, "%0*u", (int)n * 20,
                                   n);
        else if (*c == 'N')
            at += (size_t)snprintf(line + at, size - at, "%u", n + 1);
        else
            at += (size_t)snprintf(line + at, size - at, "k%u", n % 5);
    }
    line[at] = 0;
}

static void some_command(struct rig *r, struct rng g)
{
    static const enum op ops[] = {OP_SET,    OP_SET,    OP_DELETE, OP_EXPIRE,
                                  OP_APPEND, OP_RENAME, OP_COPY};
    char line[16384], key[] = "k0", other[] = "k5";
    struct operation o;

    key[1] = (char)('0' + rng_below(&g, 5));
    switch (rng_below(&g, 10)) {
    case 0:
        o = rig_op(ops[rng_below(&g, ARRAY_LEN(ops))], key, other, 0);
        o.value.size = operation_is(o.op, KIND_VALUE) ? 2 : 0;
        o.flags = o.op == OP_EXPIRE ? OPERATION_TTL : 0;
        o.expire = o.flags ? 40 : 0;
        rig_add(r, &o);
        break;
    case 1:
        for (size_t i = 0, at = 0; i < 4; i++, at = strlen(line)) {
            if (i)
                line[at++] = ';';
            some_call(&g, line + at, sizeof line - at);
        }
        rig_exec(r, (struct exec){0}, line);
        break;
    default:
        some_call(&g, line, sizeof line);
        rig_call(r, line);
    }
}

static void peek_some(void *arg, uint32_t group, struct slice key,
                      uint32_t want, peek_found *found, void *with)
{
    static struct rng chance;

    if (rng_below(&chance, 2))
        peek_all(arg, group, key, want, found, with);
}

/* Applies the pending entries and returns a digest of their watch events. */
static uint64_t apply(struct rig *r)
{
    const struct change *c;
    uint64_t sum = 0;
    unsigned n;

    rig_apply(r);
    for (c = machine_changes(&r->step, &n); n--; c++) {
        uint8_t what[] = {(uint8_t)c->kind, (uint8_t)c->flags, c->key_event,
                          c->then, c->type};
        uint32_t crc = crc32c((uint32_t)c->version, what, sizeof what);
        crc = crc32c(crc, c->key.data, c->key.size);
        crc = crc32c(crc, c->value.data, c->value.size);
        sum += crc32c(crc, c->previous.data, c->previous.size);
    }
    return sum;
}

/* Enables previous values for watches, or at step 300 sets a keyspace limit. */
static void change_rules(struct rig *r, unsigned step)
{
    struct operation o = {.op = OP_REMEMBER, .argument = 500};
    struct buf value = {0};

    if (step == 300) {
        keyspace_limits_encode(
            &(struct keyspace_limits){.changed = 1, .bytes_max = 20000},
            &value);
        o = (struct operation){.op = OP_KEYSPACE, .value = buf_slice(&value)};
    }
    rig_add(r, &o);
    buf_release(&value);
}

static void assert_same(struct rig *a, struct rig *b, unsigned results)
{
    for (unsigned i = 0; i < results; i++) {
        assert_int_equal(a->results[i].status, b->results[i].status);
        assert_int_equal(a->results[i].version, b->results[i].version);
        assert_true(slice_equal(rig_value(a, i), rig_value(b, i)));
    }
    assert_int_equal(a->store.n, b->store.n);
    assert_int_equal(a->store.digest, b->store.digest);
}

TEST(replicas_agree_whatever_they_have_in_memory)
{
    enum { COMMANDS = 6 };
    struct rig *v = xcalloc(3, sizeof *v);
    struct rng g = {42};
    uint64_t clock = 1000;

    for (unsigned i = 0; i < 3; i++)
        rig_init(&v[i], i);
    v[1].step.peek = (struct peek){peek_all, &v[1], 1, NULL};
    v[2].step.peek = (struct peek){peek_some, &v[2], 1, NULL};
    for (unsigned step = 0; step < 400; step++) {
        uint64_t told = 0;
        for (unsigned i = 0; i < 3 && (step == 200 || step == 300); i++)
            change_rules(&v[i], step);
        for (unsigned entry = 0; entry < 4; entry++) {
            clock += rng_below(&g, 6);
            for (unsigned k = 0; k < COMMANDS; k++) {
                struct rng one = {rng_next(&g)};
                for (unsigned i = 0; i < 3; i++)
                    some_command(&v[i], one);
            }
            for (unsigned i = 0; i < 3; i++)
                rig_close(&v[i], clock);
            told += apply(&v[0]);
        }
        for (unsigned i = 1; i < 3; i++) {
            assert_int_equal(apply(&v[i]), told);
            assert_same(&v[0], &v[i], COMMANDS);
        }
        if (step % 8 == 0) /* as a scan of the deadline index would */
            for (unsigned i = 0; i < 3; i++)
                v[i].m.expiry.next_due = rig_next_due(&v[i]);
    }
    assert_in_range(v[0].m.trees, 20, UINT32_MAX);
    assert_in_range(v[0].rounds, 1000, UINT32_MAX);
    assert_int_equal(v[1].rounds, 0);
    for (unsigned i = 0; i < 3; i++)
        rig_release(&v[i]);
    free(v);
}
