/* rounds.h - runs rounds (batches of cross-group transactions) over three
 * groups' state machines, with the test as coordinator. A fourth state machine
 * has all keys, for comparison.
 *
 * The keys b, c and a are in groups 0, 1 and 2. */
#ifndef TESTS_UNIT_NODE_MACHINE_TXN_ROUNDS_H
#define TESTS_UNIT_NODE_MACHINE_TXN_ROUNDS_H

#include "tests/unit/node/machine/calling.h"

#include "node/machine/txn/lock_read.h"
#include "node/machine/txn/remote.h"
#include "node/machine/txn/transfer.h"
#include "node/machine/txn/txn_run.h"
#include "proto/call/eval.h"
#include "proto/op/staging.h"
#include "tests/sim/cluster/cluster.h"

enum { GROUPS = 3, TAKES = 8, NOW = 1000 };

static struct {
    struct rig groups[GROUPS], one;
    struct round_id id;
    struct lock_grant grant; /* every group's reply to a lock request */
    unsigned lost;           /* bit set of unreachable groups */
    struct script_run run;   /* the last run; a test may set its limits */
    bool peeks;              /* if set, records are fetched without locks */
    unsigned passes, n;
    unsigned staged;         /* trees that were staged */
    size_t asked_bytes;      /* of the LOCKs that fetched their pages */
    /* A fake clock, which advances by `step_ms` whenever it is read. */
    uint64_t now_ms, step_ms;
    struct operation asked[TAKES];
    struct buf values[TAKES];
    struct script_task tasks[TAKES];
    uint64_t senders[TAKES];
    void (*script)(void *arg, struct script_context *c, /* NULL: run_script */
                   const struct eval *script, struct buf *answer);
} w;

static inline unsigned group_of_slot(unsigned slot)
{
    return slot * GROUPS / SLOT_COUNT;
}

static inline struct rig *rig_of(const char *key)
{
    return &w.groups[group_of_slot(slot_of(slice_str(key)))];
}

static inline int rounds_setup(void **state UNUSED)
{
    memset(&w, 0, sizeof w);
    rig_init(&w.one, 1);
    for (unsigned g = 0; g < GROUPS; g++) {
        rig_init(&w.groups[g], 1);
        w.groups[g].m.group = 1 + g;
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            if (group_of_slot(slot) != g)
                w.groups[g].m.slots[slot / 8] &= (uint8_t)~(1 << slot % 8);
    }
    w.grant.keys_left = w.grant.bytes_left = INT64_MAX;
    w.run.bytes_max = ENTRY_BYTES_MAX;
    w.run.writes_max = TRANSACTION_BYTES_MAX;
    return 0;
}

static inline int rounds_teardown(void **state UNUSED)
{
    rig_release(&w.one);
    for (unsigned g = 0; g < GROUPS; g++)
        rig_release(&w.groups[g]);
    for (unsigned i = 0; i < TAKES; i++)
        buf_release(&w.values[i]);
    script_run_release(&w.run);
    remote_free(w.run.remote);
    return 0;
}

#define ROUNDS_TEST(f) TEST_WITH(f, rounds_setup, rounds_teardown)

/* ---- a participant ---- */

static inline enum status read_stored(void *store, struct slice key,
                                      uint32_t want UNUSED,
                                      struct slice *record, size_t *size)
{
    return mem_table_value(store, key, record, size) ? STATUS_OK
                                                     : STATUS_NOT_FOUND;
}

static inline const struct slot_set *lock_slots(struct rig *r,
                                                const struct slot_set *slots)
{
    struct buf value = {0};

    prepare_encode(w.id, slots, &value);
    rig_do(r, NOW, (struct operation){.op = OP_PREPARE, .key = slice_str(""),
                                      .value = buf_slice(&value)});
    buf_release(&value);
    return &locks_held(&r->m.locks, 0, TXN_LANE_QUICK)->slots;
}

static inline void fetch_row(struct remote_row *row, unsigned number)
{
    struct remote_group *g = remote_group(w.run.remote, number);
    const struct lock_item item = remote_ask(row, number);
    struct rig *r = &w.groups[g->id];
    struct buf request = {0}, reply = {0};
    struct read_call l = {.slots = r->m.slots};
    struct slot_set slots = {0};
    struct lock_record record;
    struct reader in;
    struct slice key;

    g->lost = w.lost >> g->id & 1;
    if (g->lost)
        return;
    if (!w.peeks && lock_item_key(&item, &key))
        slot_set_add(&slots, slot_of(key));
    l.locked = lock_slots(r, &slots);
    g->grant = w.grant;
    g->grant.slots = slot_set_count(l.locked);
    lock_request_begin(w.id, w.peeks ? LOCK_PEEK : LOCK_NAMED, &request);
    lock_item_encode(&item, &request);
    l.operation.value = buf_slice(&request);
    assert_int_equal(lock_read_run(&l, READ_CALL_ON_WORKER, read_stored,
                                   look_walk, &r->store, &reply),
                     STATUS_OK);
    in = reader_of(buf_slice(&reply));
    assert_true(lock_record_read(&in, &record));
    assert_true(remote_fill(w.run.remote, row, &record));
    buf_release(&request);
    buf_release(&reply);
}

static inline void fetch_wanted_rows(void)
{
    struct remote *t = w.run.remote;
    struct remote_wanted x;
    struct slot_set all;

    memset(&all, UINT8_MAX, sizeof all);
    while (remote_next(t, &x)) {
        if (x.whom == REMOTE_OF_SLOT || x.whom == REMOTE_LIST_SLOT)
            x.number = remote_add_group(t, group_of_slot(x.slot));
        if (x.whom == REMOTE_LIST_SLOT)
            remote_list_at(t, x.row, x.number);
        else if (x.whom != REMOTE_OF_ALL)
            fetch_row(x.row, x.number);
        for (unsigned g = 0; x.whom == REMOTE_OF_ALL && g < GROUPS; g++) {
            if (!x.hints)
                lock_slots(&w.groups[g], &all);
            remote_list_at(t, x.row, remote_add_group(t, g));
        }
    }
}

/* ---- a stand-in for Lua ---- */

static inline uint64_t spent_ms(void *arg UNUSED)
{
    return w.now_ms += w.step_ms;
}

static inline bool not_killed(void *arg UNUSED)
{
    return false;
}

/* Runs a fake script, which is one command with one argument. A GET follows
 * each value as the next key, and returns the last key. */
static inline void run_script(void *arg UNUSED, struct script_context *c,
                              const struct eval *script, struct buf *answer)
{
    struct reader r = reader_of(script->words);
    struct slice words[2];
    struct answer_item item;
    struct buf got = {0};
    char key[32];

    words[0] = eval_word(&r);
    words[1] = eval_word(&r);
    if (!call_word_is(words[0], "get")) {
        script_context_command(c, words, 2, false, answer);
        return;
    }
    while (script_context_command(c, words, 2, false, &got) &&
           (r = reader_of(buf_slice(&got)), !answer_read(&r, &item)) &&
           item.kind == ANSWER_BYTES) {
        words[1] = slice_of(memcpy(key, item.bytes.data, item.bytes.size),
                            item.bytes.size);
        buf_clear(&got);
    }
    answer_bytes(answer, words[1]);
    buf_release(&got);
}

/* ---- rounds ---- */

/* Adds a transaction to the coordinator's next batch. `o` may borrow from
 * w.values[w.n]. */
static inline void add(struct operation o)
{
    o.flags |= OPERATION_ANY_GROUP;
    assert_int_equal(operation_check(&o, NULL), STATUS_OK);
    w.asked[w.n++] = o;
}

/* Adds one command, or a MULTI of ';'-separated commands. */
static inline void add_line(const char *line)
{
    add(strchr(line, ';') ? typed_exec((struct exec){0}, line, &w.values[w.n])
                          : typed_call(line, &w.values[w.n]));
}

static inline void add_script(const char *command, const char *argument)
{
    const struct slice words[] = {slice_str(command), slice_str("0"),
                                  slice_str(argument)};
    struct operation o;

    buf_clear(&w.values[w.n]);
    assert_null(eval_encode(words, 3, false, &w.values[w.n], &o));
    add(o);
}

static inline void round_begin(void)
{
    remote_free(w.run.remote);
    w.run.remote = remote_new(0, 1, 64 << 20);
    w.id.number++;
    w.passes = 0;
}

/* Fetches records and runs the transactions. Returns true if no record was
 * missing. */
static inline bool round_pass(void)
{
    const struct script_context_tools tools = {
        .spent_ms = spent_ms, .killed = not_killed,
        .run = w.script ? w.script : run_script};

    fetch_wanted_rows();
    script_run_release(&w.run);
    w.run = (struct script_run){
        .clock_ms = NOW, .seed = w.id.number, .bytes_max = w.run.bytes_max,
        .slow = w.run.slow, .remote = w.run.remote, .tasks = w.tasks, .n = w.n,
        .writes_max = w.run.writes_max, .default_ttl_ms = w.run.default_ttl_ms,
        .level = w.run.level};
    for (unsigned i = 0; i < w.n; i++)
        w.tasks[i] = (struct script_task){.operation = &w.asked[i],
                                          .sender = w.senders[i]};
    txn_run(&w.run, &tools);
    assert_true(++w.passes < 100);
    return !w.run.lacks;
}

static inline const struct result *tell_commit(struct rig *r,
                                               const struct commit *c)
{
    struct buf value = {0};

    commit_encode(c, &value);
    rig_do(r, NOW, (struct operation){.op = OP_COMMIT, .key = slice_str(""),
                                      .value = buf_slice(&value)});
    buf_release(&value);
    return &r->results[0];
}

static inline const struct result *stage(struct rig *r, enum staging_step step,
                                         struct slice operations)
{
    return tell_commit(
        r, &(struct commit){w.id, 0, step, STAGING_CHUNKS, operations});
}

static inline void fill_batch(const struct transfer *t)
{
    struct rig *r = &w.groups[remote_group(w.run.remote, t->source)->id];
    struct buf request = {0}, reply = {0};
    struct read_call l = {.slots = r->m.slots};

    lock_request_begin(w.id, LOCK_NAMED, &request);
    if (t->base)
        transfer_ask(&w.run, &request);
    l.operation.value = buf_slice(&request);
    w.asked_bytes += request.size;
    assert_int_equal(lock_read_run(&l, READ_CALL_ON_WORKER, read_stored,
                                   look_walk, &r->store, &reply),
                     STATUS_OK);
    assert_true(transfer_fill(&w.run, buf_slice(&reply)));
    buf_release(&request);
    buf_release(&reply);
}

/* Carries out the run's transfers. Each batch's first request is repeated
 * after the others, as if it were late. */
static inline void round_stage(void)
{
    for (struct transfer *t; (t = w.run.transfers); w.staged++) {
        struct rig *r = &w.groups[remote_group(w.run.remote, t->target)->id];
        struct slice calls;
        uint16_t place;
        transfer_new_tree(&w.run, &t->batch);
        t->tree = stage(r, STAGING_NEW_TREE, buf_slice(&t->batch))->argument;
        for (buf_clear(&t->batch); t->done < t->pages; buf_clear(&t->batch)) {
            struct reader in, late;
            fill_batch(t);
            in = late = reader_of(buf_slice(&t->batch));
            while (segment_read(&in, &place, &calls))
                assert_true(stage(r, STAGING_PAGES, calls)->argument);
            if (segment_read(&late, &place, &calls))
                stage(r, STAGING_PAGES, calls);
        }
        transfer_finish(&w.run);
    }
}

static inline void round_commit(void)
{
    round_stage();
    for (unsigned i = 0; i < w.run.n_writes; i++) {
        struct buf value = {0};
        const bool level_11 = !w.run.level || w.run.level >= SINCE_11;
        commit_encode(&(struct commit){w.id, NOW, 0, 1, .level_11 = level_11},
                      &value);
        segments_join(buf_slice(&w.run.writes[i]), TAKES, &value);
        rig_do(&w.groups[remote_group(w.run.remote, i)->id], NOW,
               (struct operation){.op = OP_COMMIT, .key = slice_str(""),
                                  .value = buf_slice(&value)});
        buf_release(&value);
    }
    w.n = 0;
}

static inline void round_run(void)
{
    round_begin();
    while (!round_pass())
        continue;
    round_commit();
}

static inline struct operation_reply reply_of(unsigned task)
{
    struct operation_reply reply;

    assert_true(task < w.run.done && w.tasks[task].verdict == TASK_DECIDED);
    assert_int_equal(
        operation_reply_decode(buf_slice(&w.tasks[task].exec), &reply), 0);
    return reply;
}

/* Returns a transaction's reply in caller.h's notation. */
static inline const char *said(unsigned task)
{
    static char text[512];
    const struct operation_reply reply = reply_of(task);
    struct buf b = {0};

    snprintf(text, sizeof text, "!%s", status_name(reply.status));
    if (reply.status != STATUS_OK)
        return text;
    caller_text(reply.value, &b);
    snprintf(text, sizeof text, "%.*s", (int)b.size, (const char *)b.data);
    buf_release(&b);
    return text;
}

/* Runs `line` alone as a cross-group transaction, and returns the reply. */
static inline const char *across(const char *line)
{
    add_line(line);
    round_run();
    return said(0);
}

#endif
