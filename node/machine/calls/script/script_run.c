/* script_run.c - see script_run.h. */
#include "node/machine/calls/script/script_run.h"

#include <stdlib.h>

#include "node/machine/calls/script/library_store.h"
#include "node/machine/calls/script/script_guard.h"
#include "node/machine/calls/script/script_store.h"
#include "node/machine/standby/replay_state.h"
#include "node/machine/txn/transfer.h"
#include "node/machine/txn/txn_run.h"
#include "proto/base/planted.h"
#include "proto/op/round.h"
#include "proto/slot.h"

enum {
    COMMAND_BYTES = 128, /* maximum log overhead of a script's result */
    LOOP_BYTES = 1 << 20, /* scratch memory for a run on the event loop */
    LOOP_PAGES = 256,
};

struct running {
    struct script_run *r;
    const struct script_context_tools *tools;
    struct scratch_host *scratch;
    struct open_slot open;
    size_t bytes; /* size of the entry so far */
    bool acts;    /* a task has written or published */
    /* State of the current task: */
    struct script_context context;
    struct buf checks, answer, key;
    uint32_t n_checks;
    bool ahead;   /* saw an expiry that the group clock has not reached */
};

/* ---- records ---- */

static scratch_host_owns owns;

static enum status read_record(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size)
{
    struct running *x = arg;
    enum status st = STATUS_OK;
    struct layout_value v;
    uint64_t due;

    if (key.data[0] == LAYOUT_FENCE)
        st = owns(x, slice_of(key.data + LAYOUT_DATA_PREFIX_BYTES,
                              key.size - LAYOUT_DATA_PREFIX_BYTES));
    if (st == STATUS_OK)
        st = x->tools->read(x->tools->arg, key, want, record, size);
    if (st != STATUS_OK || key.data[0] != LAYOUT_DATA ||
        layout_value_parse(*record, &v) != STATUS_OK)
        return st;
    due = layout_fields_due(v.flags, v.bytes);
    x->ahead |= v.expire_at_ms > x->r->applied_clock_ms &&
                v.expire_at_ms <= x->r->clock_ms;
    x->ahead |= due && due <= x->r->clock_ms &&
                x->r->applied_clock_ms < x->r->clock_ms;
    return st;
}

struct range_walk {
    struct key_range *range;
    uint32_t visits; /* left */
    scratch_host_record *visit;
    void *arg;
};

static bool visit_range(void *arg, struct slice key, struct slice record)
{
    struct range_walk *w = arg;
    struct key_range *range = w->range;

    if (range->end.size)
        return false;
    if (range->found < range->keys && w->visits--)
        return w->visit(w->arg, key, record);
    buf_append(&range->end, key.data + LAYOUT_DATA_PREFIX_BYTES,
               key.size - LAYOUT_DATA_PREFIX_BYTES);
    return false;
}

static enum status walk(void *arg, struct slice lower, struct slice upper,
                        scratch_host_record *visit, void *visit_arg)
{
    const struct running *x = arg;
    struct range_walk w = {x->context.range, 0, visit, visit_arg};
    struct buf from = {0};
    enum status st = STATUS_OK;

    if (!w.range)
        return x->tools->walk(x->tools->arg, lower, upper, visit, visit_arg);
    w.visits = MAX_OF(w.range->keys, (uint32_t)LOCK_RANGE_VISITS);
    layout_data_key_append(&from, x->r->keyspace, w.range->from);
    if (slice_compare(buf_slice(&from), lower) > 0)
        lower = buf_slice(&from);
    if (slice_compare(lower, upper) < 0)
        st = x->tools->walk(x->tools->arg, lower, upper, visit_range, &w);
    buf_release(&from);
    return st;
}

static bool is_own(void *arg, struct slice key)
{
    const struct running *x = arg;
    uint16_t slot = slot_in(x->r->keyspace, key);

    return x->r->slots[slot / 8] >> (slot % 8) & 1;
}

static bool is_hidden(const struct running *x, struct slice key)
{
    return x->open.now &&
           open_slot_hides(x->open, x->r->keyspace,
                           x->r->tasks[x->r->done].operation->key, key);
}

static enum status owns(void *arg, struct slice key)
{
    struct running *x = arg;

    if (!key.size)
        return STATUS_OK;
    if (is_hidden(x, key))
        return STATUS_BUSY;
    if (is_own(x, key))
        return x->r->has_locks &&
                       slot_set_has(&x->r->locked, slot_in(x->r->keyspace, key))
                   ? STATUS_BUSY
                   : STATUS_OK;
    if (!x->key.size)
        buf_append(&x->key, key.data, key.size);
    return STATUS_CROSS_GROUP;
}

static void seen(void *arg, struct slice key, uint64_t version,
                 uint64_t deadline)
{
    struct running *x = arg;

    if (!key.size || key.size > KEY_BYTES_MAX || PLANTED(READ_NOT_COMPARED))
        return; /* an invalid key cannot exist */
    exec_check_encode(&(struct exec_check){key, version, deadline}, &x->checks);
    x->n_checks++;
}

/* ---- MULTI ---- */

/* Returns true if a watched key is unchanged. Must run before any write. */
static bool is_unchanged(struct running *x, const struct exec_check *check)
{
    struct buf key = {0};
    struct layout_value v = {0};
    struct slice record;
    enum status st = STATUS_DENIED;
    size_t size;

    layout_data_key_append(&key, x->r->keyspace, check->key);
    if (eval_may(x->context.eval, USE_READ, check->key))
        st = owns(x, check->key);
    if (st == STATUS_OK)
        st = read_record(x, buf_slice(&key), LAYOUT_EXPIRY_BYTES, &record,
                         &size);
    if (st == STATUS_OK)
        st = layout_value_parse(record, &v);
    buf_release(&key);
    if (exec_check_has_token(check)) /* absence tokens need the coordinator */
        st = STATUS_CROSS_GROUP;
    if (st != STATUS_OK && st != STATUS_NOT_FOUND)
        script_context_stop(&x->context, st, NULL);
    if (layout_value_expired(&v, x->r->clock_ms))
        v = (struct layout_value){0};
    seen(x, check->key, v.version, v.expire_at_ms);
    return v.version == check->version && v.expire_at_ms == check->deadline;
}

static void run_multi(struct running *x, const struct eval *e)
{
    struct reader r = reader_of(e->checks);
    const bool is_known = script_guard_is_known(&x->context, e);
    struct exec_check check;

    while (!is_known && exec_check_decode(&r, &check) == STATUS_OK)
        if (!is_unchanged(x, &check)) {
            answer_no_array(&x->answer);
            return;
        }
    script_context_steps(&x->context, e, &x->answer);
}

/* ---- one task ---- */

static void execute_task(struct running *x, const struct script_task *t,
                         const struct eval *e)
{
    struct script_context *c = &x->context;

    if (!is_own(x, t->operation->key))
        script_context_stop(c, STATUS_MOVED, NULL);
    else if (!operation_keys(t->operation, is_own, x) ||
             (t->outdated && c->may_cross))
        script_context_stop(c, STATUS_CROSS_GROUP, NULL);
    else if (is_hidden(x, t->operation->key))
        script_context_stop(c, STATUS_BUSY, NULL);
    else if (e->kind == EVAL_SCRIPT)
        script_context_step(c, t->operation, &x->answer);
    else if (e->kind == EVAL_MULTI)
        run_multi(x, e);
    else if (eval_is_of_libraries(t->operation))
        library_store_serve(c, &x->answer);
    else
        script_store_serve(c, &x->answer);
    if (x->n_checks > EXEC_ITEMS_MAX ||
        x->checks.size + c->calls.size + c->guards.items.size + x->answer.size +
                COMMAND_BYTES >
            VALUE_BYTES_MAX)
        script_context_too_large(c);
    if (c->adds && x->r->disk_full)
        script_context_stop(c, STATUS_DISK_FULL, NULL);
}

/* Handles a task whose script was aborted (context.stop). Returns false if this
 * run produces no reply for it. */
static bool handle_stop(struct running *x, struct script_task *t)
{
    struct script_context *c = &x->context;
    bool foreign = c->stop == STATUS_CROSS_GROUP && x->key.size;
    bool gives_up = c->stop == STATUS_BUSY && t->impatient;
    const char *error = c->stop == STATUS_INVALID ? c->error : NULL;

    if (foreign && c->eval->flags & EVAL_ANYWHERE && !t->logged) {
        buf_append(&x->r->elsewhere, x->key.data, x->key.size);
    } else if ((c->stop == STATUS_CROSS_GROUP || gives_up) && c->may_cross) {
        t->refusal = STATUS_CROSS_GROUP;
        error = "";
    } else if (c->stop == STATUS_READONLY) {
        t->refusal = STATUS_READONLY;
        error = "";
    } else if (foreign) {
        error = "CROSSSLOT Script attempted to access a key of another group: "
                "nothing was written";
    }
    if (!error) {
        bool unread = c->stop == STATUS_CORRUPT || c->stop == STATUS_IO_ERROR ||
                      c->stop == STATUS_STALLED;
        x->r->next = unread ? STATUS_UNAVAILABLE : c->stop;
        return false;
    }
    buf_clear(&x->answer);
    answer_text(&x->answer, ANSWER_ERROR, slice_str(error));
    buf_clear(&x->checks);
    buf_clear(&c->calls);
    buf_clear(&c->guards.items);
    buf_clear(&t->messages);
    x->n_checks = c->n_calls = 0;
    c->lists = false;
    return true;
}

/* Rejects a task that has a refusal, and returns true. Returns false for other
 * tasks, and if the request may already be in the log: its rejection must then
 * be written to the log too. */
static bool rejects_without_entry(struct running *x,
                                  const struct script_task *t)
{
    if (t->refusal && !t->logged)
        x->r->next = t->refusal;
    return t->refusal && !t->logged;
}

/* Encodes the task's read checks, writes and reply for the log. Returns false
 * if they do not fit in this entry. */
static bool encode_result(struct running *x, struct script_task *t)
{
    const struct script_context *c = &x->context;
    const struct exec e = {
        .n_checks = x->n_checks, .n_calls = c->n_calls,
        .flags = (x->r->done ? EXEC_FOLLOWS : 0) |
                 (!c->level || c->level >= SINCE_11 ? EXEC_LEVEL_11 : 0),
        .clock_ms = c->clock_ms, .checks = buf_slice(&x->checks),
        .calls = buf_slice(&c->calls), .guards = buf_slice(&c->guards.items),
        .answer = buf_slice(&x->answer)};

    if (t->refusal)
        operation_reply_encode(&(struct operation_reply){.status = t->refusal},
                               &t->exec);
    else
        exec_encode(&e, &t->exec);
    t->answer = x->answer.size;
    t->denied = c->denied;
    if (c->eval->kind == EVAL_MULTI && t->messages.size)
        t->denied |= EXEC_PUBLISHED;
    t->lasts = scratch_host_relied(x->scratch);
    x->ahead |= c->expired_ms > x->r->applied_clock_ms;
    x->acts |= c->n_calls || c->guards.items.size || t->messages.size;
    /* A script that listed keys must run again if another entry is applied
     * first. Exempt it if it has no effects: the list was correct when read. */
    t->lists = c->lists && (x->acts || x->ahead) && !PLANTED(LIST_NOT_KEPT);
    x->bytes += COMMAND_BYTES + t->operation->key.size + t->exec.size +
                t->messages.size;
    if (x->r->done && x->bytes > x->r->bytes_max)
        return false;
    /* Writes, messages and observed expiries must be made durable. */
    x->r->logged |= t->logged || x->acts || x->ahead;
    x->r->needs_read_round |= c->tried_write || c->eval->kind != EVAL_SCRIPT;
    x->r->done++;
    return true;
}

/* Runs a task. Returns true if another task may follow it. */
static bool run_task(struct running *x, struct script_task *t)
{
    struct script_context *c = &x->context;
    struct eval e;

    x->r->next = eval_decode(t->operation, &e);
    if (x->r->next != STATUS_OK || (e.n_checks && x->r->done))
        return false;
    buf_clear(&x->checks);
    buf_clear(&x->answer);
    buf_clear(&c->calls);
    x->n_checks = c->n_calls = 0;
    c->adds = c->lists = false;
    c->denied = 0;
    c->may_cross = e.flags & EVAL_MAY_CROSS;
    c->eval = &e;
    c->messages = &t->messages;
    c->begun_ms = x->tools->spent_ms(x->tools->arg);
    if (x->r->done &&
        (c->begun_ms >= SCRIPT_RUN_BATCH_MS ||
         scratch_host_bytes(x->scratch) > SCRIPT_RUN_QUICK_BYTES / 2))
        return false;
    scratch_host_begin_script(x->scratch);
    script_guard_reset(c, t->operation);
    execute_task(x, t, &e);
    t->spent_ms = x->tools->spent_ms(x->tools->arg) - c->begun_ms;
    /* No task may follow an aborted script, because it would see that script's
     * discarded writes. */
    return (!c->stop || (handle_stop(x, t) && !rejects_without_entry(x, t))) &&
           encode_result(x, t) && !c->stop;
}

/* Returns false, with the run's status set, if the record cannot be read. */
static bool read_open_slot(struct running *x)
{
    struct slice record;
    size_t size;
    enum status st =
        x->tools->read(x->tools->arg, layout_single_key(LAYOUT_SLOTS),
                       OPEN_SLOT_RECORD_BYTES, &record, &size);

    if (st == STATUS_OK)
        x->open = open_slot_stored(record);
    else
        x->r->next = st == STATUS_INCOMPLETE ? st : STATUS_UNAVAILABLE;
    return st == STATUS_OK;
}

void script_run_run(struct script_run *r,
                    const struct script_context_tools *tools)
{
    struct running x = {.r = r, .tools = tools};
    size_t quick_bytes = tools->on_loop ? LOOP_BYTES : SCRIPT_RUN_QUICK_BYTES;
    size_t slow_bytes =
        tools->scratch_max ? tools->scratch_max : SCRIPT_RUN_SLOW_BYTES;

    if (r->remote) {
        txn_run(r, tools);
        return;
    }
    if (r->replays && !read_open_slot(&x))
        return;
    x.scratch = scratch_host_new(&(struct scratch_host_setup){
        .read = read_record, .walk = walk, .owns = owns, .seen = seen,
        .arg = &x,
        .keyspace = r->keyspace, .default_ttl_ms = r->default_ttl_ms,
        .seed = r->seed, .level = r->level, .limit = r->limit,
        .pages_max = tools->on_loop ? LOOP_PAGES : CALL_PAGES_MAX,
        .bytes_max = r->slow ? slow_bytes : quick_bytes});
    x.context = (struct script_context){.tools = tools,
                                        .scratch = x.scratch,
                                        .slow = r->slow,
                                        .read_only = r->read_only,
                                        .level = r->level,
                                        .keyspace = r->keyspace,
                                        .database = r->database,
                                        .time_us = r->time_us,
                                        .clock_ms = r->clock_ms};
    x.context.slots = r->has_locks || x.open.now ? NULL : r->slots;
    rng_init(&x.context.rng, r->seed);
    while (r->done < r->n && run_task(&x, &r->tasks[r->done]))
        continue;
    r->next_us = x.context.next_us;
    scratch_host_free(x.scratch);
    script_guard_release(&x.context);
    buf_release(&x.context.calls);
    buf_release(&x.context.value);
    buf_release(&x.checks);
    buf_release(&x.answer);
    buf_release(&x.key);
}

void script_run_release(struct script_run *r)
{
    for (unsigned i = 0; i < r->n; i++) {
        buf_release(&r->tasks[i].exec);
        buf_release(&r->tasks[i].messages);
        buf_release(&r->tasks[i].long_answer);
    }
    buf_release(&r->elsewhere);
    for (unsigned i = 0; i < r->n_writes; i++)
        buf_release(&r->writes[i]);
    free(r->writes);
    transfers_free(r);
}

void script_run_reset(struct script_run *r)
{
    for (unsigned i = 0; i < r->n; i++) {
        buf_clear(&r->tasks[i].exec);
        buf_clear(&r->tasks[i].messages);
        r->tasks[i].refusal = STATUS_OK; /* encode_result() sets the rest */
    }
    buf_clear(&r->elsewhere);
    r->done = 0;
    r->logged = r->needs_read_round = false;
    r->next = STATUS_OK;
}
