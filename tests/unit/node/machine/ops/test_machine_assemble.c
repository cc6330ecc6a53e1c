/* test_machine_assemble.c - operations and watches see no difference between a
 * string stored in pages and one stored in a single ("flat") record. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/paged_string.h"
#include "proto/base/rng.h"

enum { LENGTH_MAX = 3 * STRING_FLAT_MAX };

/* The state machines under comparison. FLAT is below feature level 7, so it
 * stores each string in one record. The others use pages. COLD fetches every
 * page and reports values to watches. WARM has everything cached and reports no
 * values. MIXED decides both at random, and applies several entries at a
 * time. */
enum { FLAT, COLD, WARM, MIXED, RIGS };

static struct rig rigs[RIGS];
static struct rng rng;

static bool wants(void *rig, uint32_t keyspace UNUSED, struct slice key UNUSED,
                  size_t size UNUSED)
{
    return rig == &rigs[COLD] || (rig == &rigs[MIXED] && rng_below(&rng, 2));
}

static void peek_some(void *arg, uint32_t group, struct slice key,
                      uint32_t want, peek_found *found, void *with)
{
    if (rng_below(&rng, 2))
        peek_all(arg, group, key, want, found, with);
}

static const char *any_key(void)
{
    static const char *const keys[] = {"a", "b", "c"};

    return keys[rng_below(&rng, ARRAY_LEN(keys))];
}

static struct slice value_of(struct slice key)
{
    struct layout_value v = {.bytes = slice_str("")};

    rig_record(&rigs[FLAT], (const char *)key.data, &v);
    return v.bytes;
}

static struct operation any_operation(void)
{
    static const enum op ops[] = {
        OP_SET,     OP_DELETE,  OP_INCR,      OP_APPEND, OP_APPEND, OP_EXPIRE,
        OP_SET_BIT, OP_SET_BIT, OP_SET_RANGE, OP_COPY,   OP_RENAME};
    static const uint32_t flags[] = {OPERATION_PREVIOUS, OPERATION_IF_VALUE,
                                     OPERATION_IF_PRESENT, OPERATION_TTL};
    struct operation o;

    do {
        o = rig_op(ops[rng_below(&rng, ARRAY_LEN(ops))], any_key(), "", 0);
        for (unsigned i = 0; i < ARRAY_LEN(flags); i++)
            o.flags |= rng_below(&rng, 4) ? 0 : flags[i];
        if (rng_below(&rng, 2))
            o.value = slice_str(any_key());
        if (o.op == OP_SET_BIT || o.op == OP_SET_RANGE)
            o.argument =
                rng_below(&rng, LENGTH_MAX << (o.op == OP_SET_BIT ? 4 : 0));
        if (o.flags & OPERATION_TTL)
            o.expire = rng_below(&rng, 4);
        if (o.flags & OPERATION_IF_VALUE)
            o.if_value = value_of(o.key);
    } while (operation_check(&o, NULL) != STATUS_OK);
    return o;
}

static struct operation any_transaction(struct buf *room)
{
    const struct slice key = slice_str(any_key());
    const struct compare c = {COMPARE_VALUE, RELATION_EQUAL, key, 0,
                              value_of(key)};

    transaction_begin(room, 1, 3, 1);
    transaction_compare_encode(room, &c);
    for (unsigned i = 0; i < 4; i++) {
        const struct operation o =
            rng_below(&rng, 2)
                ? any_operation()
                : rig_op(OP_GET, any_key(), "", i % 2 ? 0 : OPERATION_META);
        operation_encode(&o, room);
    }
    return (struct operation){
        .op = OP_TRANSACT, .key = key, .value = buf_slice(room)};
}

/* Adds `o` to the open entry of every state machine. It has a session, so its
 * reply is stored too, and equal stores imply equal replies. */
static void add_to_all(const struct operation *o)
{
    static uint64_t sequence = 100;
    const struct command c = {
        .slot = slot_of(o->key), .operation = *o,
        .session = {{1}, sequence, sequence - 40, SESSION_AHEAD_MAX_MS}};

    sequence++;
    for (unsigned i = 0; i < RIGS; i++)
        assert_true(entry_writer_add(&rigs[i].entry, &c));
}

static void add_command(void)
{
    static const char *const calls[] = {
        "append a x;append a y;setbit b 300000 1", "setrange c 20000 z;del c",
        "rename a b;append b w", "copy b c replace;set b 1"};
    const uint64_t kind = rng_below(&rng, 5);
    struct buf room = {0};
    struct operation o = any_operation();

    if (kind == 0)
        o = any_transaction(&room);
    if (kind == 1)
        o = typed_exec((struct exec){0},
                       calls[rng_below(&rng, ARRAY_LEN(calls))], &room);
    if (operation_check(&o, NULL) != STATUS_OK)
        o = any_operation();
    add_to_all(&o);
    buf_release(&room);
}

static void assert_same_result(const struct rig *r, unsigned at)
{
    const struct result *flat = &rigs[FLAT].results[at], *x = &r->results[at];

    assert_int_equal(x->status, flat->status);
    assert_int_equal(x->version, flat->version);
    assert_int_equal(x->expire_at, flat->expire_at);
    assert_int_equal(x->argument, flat->argument);
    assert_int_equal(!x->value.where, !flat->value.where);
    assert_true(slice_equal(rig_value(r, at), rig_value(&rigs[FLAT], at)));
}

static void assert_same_changes(void)
{
    unsigned n, n_flat;
    const struct change *flat = machine_changes(&rigs[FLAT].step, &n_flat);
    const struct change *c = machine_changes(&rigs[COLD].step, &n);

    assert_int_equal(n, n_flat);
    for (; n--; c++, flat++) {
        assert_int_equal(c->kind, flat->kind);
        assert_int_equal(c->type, flat->type);
        assert_int_equal(c->flags, flat->flags);
        assert_int_equal(c->key_event, flat->key_event);
        assert_int_equal(c->then, flat->then);
        assert_true(slice_equal(c->value, flat->value));
        assert_true(slice_equal(c->previous, flat->previous));
    }
}

static void assert_same_stores(const struct mem_table *a,
                               const struct mem_table *b)
{
    assert_int_equal(a->n, b->n);
    for (unsigned i = 0; i < a->n; i++)
        assert_true(
            slice_equal(blob_slice(a->v[i].bytes), blob_slice(b->v[i].bytes)));
}

static void assert_same_index(uint8_t kind)
{
    const struct mem_table *flat = &rigs[FLAT].store;

    assert_int_equal(rig_rows(&rigs[COLD], kind), rig_rows(&rigs[FLAT], kind));
    for (unsigned i = 0; i < flat->n; i++) {
        const struct slice key = mem_row_key(&flat->v[i]);
        const struct mem_row *row = mem_table_get(&rigs[COLD].store, key);

        if (key.data[0] == kind)
            assert_true(row && slice_equal(mem_row_value(row),
                                           mem_row_value(&flat->v[i])));
    }
}

static void init_rigs(const struct keyspace_limits *limits, size_t bytes_max)
{
    for (unsigned i = 0; i < RIGS; i++) {
        rig_init(&rigs[i], i);
        rigs[i].level = i == FLAT ? 0 : 7;
        rigs[i].step.bytes_max = bytes_max;
        rigs[i].step.wants_value = wants;
        rigs[i].step.wants_arg = &rigs[i];
        if (limits)
            keyspaces_limit(&rigs[i].m.keyspaces, limits);
    }
    rigs[WARM].step.peek = (struct peek){peek_all, &rigs[WARM]};
    rigs[MIXED].step.peek = (struct peek){peek_some, &rigs[MIXED]};
}

/* Applies the same random commands to all state machines and compares them.
 * With a small `bytes_max`, only those that store strings in pages must agree,
 * since FLAT gets BUSY at other times. Returns the number of BUSY commands. */
static unsigned compare(const struct keyspace_limits *limits, size_t bytes_max)
{
    enum { STEPS = 600, COMMANDS = 4 };
    const struct operation remember = {.op = OP_REMEMBER, .argument = STEPS};
    const bool is_tight = bytes_max < VIEW_BYTES_MAX;
    unsigned busy = 0;

    init_rigs(limits, bytes_max);
    for (unsigned step = 1; step <= STEPS; step++) {
        for (unsigned k = 0; k < COMMANDS; k++)
            add_command();
        for (unsigned i = 0; i < RIGS; i++) {
            if (step == STEPS / 2)
                rig_add(&rigs[i], &remember);
            rig_close(&rigs[i], step);
            if (i == MIXED && !is_tight && step % 3)
                continue;
            rig_apply_within(&rigs[i], bytes_max);
            for (unsigned k = 0; k < COMMANDS && !is_tight; k++)
                assert_same_result(&rigs[i], k);
            if (i > COLD && step % 6 == 0)
                assert_same_stores(&rigs[COLD].store, &rigs[i].store);
        }
        busy += rigs[COLD].results[COMMANDS - 1].status == STATUS_BUSY;
        if (is_tight)
            continue;
        assert_same_changes();
        assert_same_index(LAYOUT_DEADLINE);
        assert_same_index(LAYOUT_EVICTION);
        assert_same_index(LAYOUT_KEYSPACE);
    }
    assert_int_equal(rig_rows(&rigs[FLAT], LAYOUT_PAGE), 0);
    assert_true(rig_rows(&rigs[COLD], LAYOUT_OWNER) > STEPS / 10);
    for (unsigned i = 0; i < RIGS; i++)
        rig_release(&rigs[i]);
    return busy;
}

TEST(random_commands_do_the_same_to_both_forms)
{
    static const struct keyspace_limits limits[] = {
        {.changed = 1, .bytes_max = 80000},
        {.changed = 1, .bytes_max = 40000, .evict = EVICT_OLDEST},
        {.changed = 1, .bytes_max = 80000, .evict = EVICT_TTL,
         .default_ttl_ms = 3}};

    rng_init(&rng, 1);
    compare(NULL, VIEW_BYTES_MAX);
    for (unsigned i = 0; i < ARRAY_LEN(limits); i++)
        compare(&limits[i], VIEW_BYTES_MAX);
}

TEST(listing_values_counts_towards_no_limit)
{
    rng_init(&rng, 2);
    assert_true(compare(NULL, 20000) > 10);
}

RIG_TEST(a_small_change_writes_one_page_and_assembles_nothing)
{
    struct operation ops[] = {rig_op(OP_APPEND, "k", "x", OPERATION_TTL),
                              rig_op(OP_SET_RANGE, "k", "x", 0),
                              rig_op(OP_SET_BIT, "k", "", 0)};
    struct rig *r = *state;

    r->level = 7;
    ops[0].expire = 50;
    rig_do(r, 1000, (struct operation){.op = OP_REMEMBER, .argument = 99});
    rig_says(r, "setrange k 1000000 x");
    for (unsigned i = 0; i < ARRAY_LEN(ops); i++) {
        assert_int_equal(rig_do(r, 1000, ops[i])->expire_at, 1050);
        assert_true(write_set_bytes(&r->step.set) / STRING_PAGE_BYTES < 2);
        assert_int_equal(r->step.assembly.bytes, 0);
    }
    assert_int_equal(rig_next_due(r), 1050);
}

/* An entry may reassemble only so many bytes of strings from their pages. A
 * transaction that exceeds this limit by itself must not get a retryable
 * error. */
RIG_TEST(an_entry_assembles_a_bounded_amount)
{
    const struct operation get = rig_op(OP_GET, "k", "", 0);
    const struct operation previous =
        rig_op(OP_SET, "k", "", OPERATION_IF_ABSENT | OPERATION_PREVIOUS);
    struct operation transaction = rig_op(OP_TRANSACT, "k", "", 0);
    struct rig *r = *state;
    struct buf list = {0};

    r->level = 7;
    rig_says(r, "setrange k 100000 x");
    r->step.bytes_max = 100000;
    rig_add(r, &previous);
    assert_int_equal(rig_do(r, 1000, previous)->value.size, 100001);
    assert_int_equal(r->results[1].status, STATUS_BUSY);
    transaction_begin(&list, 0, 2, 0);
    operation_encode(&get, &list);
    operation_encode(&get, &list);
    transaction.value = buf_slice(&list);
    assert_int_equal(rig_do(r, 1000, transaction)->status, STATUS_TOO_LARGE);
    buf_release(&list);
}
