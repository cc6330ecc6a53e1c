/* txn_run.c - see txn_run.h. */
#include "node/machine/txn/txn_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/head_calls.h"
#include "node/machine/calls/script/script_guard.h"
#include "node/machine/host/spill.h"
#include "node/machine/standby/read_only.h"
#include "proto/base/planted.h"
#include "proto/call/call_names.h"
#include "proto/call/pieces.h"
#include "proto/op/download_id.h"
#include "proto/op/flushdb.h"
#include "proto/slot.h"

enum {
    ROUND_WORK = 16384,   /* pages that the calls of one entry may touch */
    GUESS_SLOW_MS = 750,  /* extra script time after a missing record */
    COMMANDS_MS = 20000,  /* time limit of a transaction without scripts */
    /* A task in the quick lane may read 8,192 keys, 512 pages or 4 MiB, which
     * takes it some tens of milliseconds at most. */
    QUICK_COST = 4 << 20,
    KEY_COST = 512,
    PAGE_COST = 8192,
};

/* ---- records ---- */

/* Notes that the script continues on a guess, because a record is not fetched
 * yet. A wrong guess may make it loop forever, so it gets about three times its
 * run time so far: enough that a long script needs few reruns. */
static void guess(struct pass *x)
{
    struct script_context *c = &x->context;
    uint64_t spent;

    if (x->r->lacks)
        return;
    x->r->lacks = c->guessed = true;
    spent = c->tools->spent_ms(c->tools->arg) - c->begun_ms;
    if (c->slow && eval_has_script(x->r->tasks[x->task].operation))
        c->limit_ms = MIN_OF(4 * spent + GUESS_SLOW_MS,
                             (uint64_t)SCRIPT_CONTEXT_SLOW_MS);
}

/* Stops the task, which must start again in the slow lane. */
static enum status outgrow(struct pass *x)
{
    x->r->outgrown = true;
    script_context_stop(&x->context, STATUS_INCOMPLETE, NULL);
    return STATUS_TOO_LARGE;
}

static enum status read_record(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size)
{
    struct pass *x = arg;
    /* A flushed key is still fetched, to learn its group. */
    bool gone = x->context.flushed && key.data[0] == LAYOUT_DATA;
    enum status st =
        remote_read(x->r->remote, key, gone ? 0 : want, record, size);

    x->cost += MAX_OF(MIN_OF(*size, (size_t)want),
                      (size_t)(layout_is_page_key(key) ? PAGE_COST : KEY_COST));
    if (st == STATUS_INCOMPLETE)
        guess(x);
    if (x->r->quick_lane && x->cost > QUICK_COST)
        return outgrow(x);
    if (gone && (st == STATUS_OK || st == STATUS_INCOMPLETE)) {
        *size = 0;
        return STATUS_NOT_FOUND;
    }
    if (st != STATUS_INCOMPLETE)
        return st;
    if (remote_hint(x->r->remote, key, record, size))
        return STATUS_OK;
    return *size || layout_is_page_key(key) ? st : STATUS_NOT_FOUND;
}

static enum status walk(void *arg, struct slice lower, struct slice upper,
                        scratch_host_record *visit, void *visit_arg)
{
    struct pass *x = arg;
    const uint32_t keys_max = x->r->quick_lane ? QUICK_COST / KEY_COST : 0;
    const struct slice pattern = x->context.pattern;
    enum status st;

    (void)upper;
    if (x->context.flushed)
        return STATUS_OK;
    if (x->context.range)
        st = remote_walk_range(x->r->remote, lower, pattern, x->context.range,
                               keys_max, visit, visit_arg);
    else
        st = remote_walk(x->r->remote, lower, pattern, keys_max, visit,
                         visit_arg);
    if (st == STATUS_TOO_LARGE)
        return outgrow(x);
    if (st != STATUS_INCOMPLETE)
        return st;
    guess(x);
    return STATUS_OK;
}

struct counting {
    struct pass *x;
    uint64_t stored_ms; /* the time at which the participants counted */
    uint64_t keys;
    struct slot_set outside;
};

static bool is_live(struct slice record, uint64_t clock_ms)
{
    struct layout_value v;

    return layout_value_parse(record, &v) == STATUS_OK &&
           !layout_value_expired(&v, clock_ms);
}

/* A written key was read first, so it is fetched unless the pass is a guess. */
static void count_written(void *arg, struct slice key, const struct slice *now)
{
    struct counting *n = arg;
    struct slice stored;
    size_t size;

    if (key.data[0] != LAYOUT_DATA ||
        slot_set_has(&n->outside,
                     slot_in(n->x->r->keyspace,
                             slice_of(key.data + LAYOUT_DATA_PREFIX_BYTES,
                                      key.size - LAYOUT_DATA_PREFIX_BYTES))))
        return;
    n->keys += now && is_live(*now, n->x->r->clock_ms);
    if (remote_read(n->x->r->remote, key, 0, &stored, &size) == STATUS_OK)
        n->keys -= is_live(stored, n->stored_ms);
}

static int64_t count(struct script_context *c, struct slice outside)
{
    struct pass *x = CONTAINER_OF(c, struct pass, context);
    struct counting n = {x, c->clock_ms};
    enum status st = slot_set_decode(outside, &n.outside);

    if (st == STATUS_OK)
        st = remote_count(x->r->remote, outside, &n.stored_ms, &n.keys);
    if (st == STATUS_OK)
        scratch_host_each_written(c->scratch, count_written, &n);
    else if (st == STATUS_INCOMPLETE)
        guess(x);
    else
        script_context_stop(c, st, NULL);
    return (int64_t)n.keys;
}

bool pass_record(struct pass *x, struct slice key, uint32_t want,
                 struct scratch_host_found *out)
{
    enum status st = scratch_host_find(x->context.scratch, key, want, out);

    if (st == STATUS_TOO_LARGE)
        script_context_too_large(&x->context);
    else if (st != STATUS_NOT_FOUND && st != STATUS_INCOMPLETE)
        script_context_stop(&x->context, st, NULL);
    return st == STATUS_OK;
}

static struct scratch_host_setup scratch_setup(struct pass *x)
{
    const struct script_run *r = x->r;
    size_t most = r->slow ? r->writes_max : SCRIPT_RUN_QUICK_BYTES;

    return (struct scratch_host_setup){
        .read = read_record, .walk = walk, .arg = x, .recycles = true,
        .keyspace = r->keyspace, .default_ttl_ms = r->default_ttl_ms,
        .seed = r->seed, .answer_max = most, .level = r->level,
        .limit = r->limit, .clones = pass_moves_pages(x),
        .bytes_max = r->slow ? MAX_OF(3 * most, pass_bytes_max(x)) : most};
}

/* ---- FLUSHDB ---- */

static bool visit_none(void *arg UNUSED, struct slice key UNUSED,
                       struct slice record UNUSED)
{
    return false;
}

/* Locks all slots, by listing a prefix that has no hash tag and no keys. */
static enum status lock_all(struct pass *x)
{
    char prefix[24];
    enum status st;

    snprintf(prefix, sizeof prefix, "\xff%016" PRIx64, x->r->seed);
    buf_clear(&x->name);
    layout_data_key_append(&x->name, x->r->keyspace, slice_str(prefix));
    st = remote_walk(x->r->remote, buf_slice(&x->name), slice_str(""), 0,
                     visit_none, NULL);
    if (st != STATUS_INCOMPLETE)
        return st;
    guess(x);
    return STATUS_OK;
}

/* Discards all that the pass has read and written, so no task may follow. */
static void flush(struct script_context *c)
{
    struct pass *x = CONTAINER_OF(c, struct pass, context);
    const struct scratch_host_setup setup = scratch_setup(x);

    script_context_stop(c, x->r->quick_lane ? outgrow(x) : lock_all(x), NULL);
    scratch_host_reset(c->scratch, &setup);
    scratch_host_begin_script(c->scratch);
    deferred_send_all(x); /* only forgets its keys, which are now absent */
    x->calls = x->drains = 0;
    split_flush(x);
}

/* ---- MULTI ---- */

static void forget_calls(struct script_context *c)
{
    struct pass *x = CONTAINER_OF(c, struct pass, context);

    deferred_send_all(x);
    split_rollback(x);
    split_finish(x);
    x->bytes = x->bytes_before;
    x->work = x->work_before;
    x->replayed = x->calls = x->drains = 0;
}

static bool was_always_absent(struct pass *x, const struct exec_check *check)
{
    struct scratch_host_found found;

    buf_clear(&x->name);
    buf_u8(&x->name, LOCK_ABSENCE);
    buf_u64(&x->name, check->deadline);
    layout_data_key_append(&x->name, x->r->keyspace, check->key);
    return !pass_record(x, buf_slice(&x->name), 0, &found);
}

/* Returns true if a watched key is unchanged. Writes by earlier transactions of
 * this run count as changes. */
static bool is_unchanged(struct pass *x, const struct exec_check *check)
{
    bool absent = !exec_check_has_token(check) || was_always_absent(x, check);
    struct scratch_host_found found;
    struct layout_value v = {0};

    if (!eval_may(x->context.eval, USE_READ, check->key))
        script_context_stop(&x->context, STATUS_DENIED, NULL);
    buf_clear(&x->name);
    layout_data_key_append(&x->name, x->r->keyspace, check->key);
    if (pass_record(x, buf_slice(&x->name), LAYOUT_EXPIRY_BYTES, &found))
        script_context_stop(&x->context, layout_value_parse(found.record, &v),
                            NULL);
    if (layout_value_expired(&v, x->r->clock_ms))
        v = (struct layout_value){0};
    return absent && !found.written && v.version == check->version &&
           (!v.version || v.expire_at_ms == check->deadline);
}

/* Returns false if a watched key has changed. */
static bool run_multi(struct pass *x, const struct eval *e, struct buf *answer)
{
    struct reader r = reader_of(e->checks);
    struct exec_check check;
    const bool is_known = script_guard_is_known(&x->context, e);
    bool hold = true;

    while (!is_known && exec_check_decode(&r, &check) == STATUS_OK)
        hold &= is_unchanged(x, &check);
    if (hold || x->r->lacks)
        script_context_steps(&x->context, e, answer);
    return hold;
}

/* ---- long replies ---- */

static size_t long_answer_max(const struct script_run *r, const struct eval *e)
{
    bool wanted = e->kind == EVAL_SCRIPT && e->flags & EVAL_LONG_REPLY &&
                  !(e->flags & EVAL_TRACKED);

    return wanted && r->slow ? r->writes_max : 0;
}

size_t txn_piece_end(struct slice answer, size_t offset)
{
    const size_t most = MIN_OF(answer.size - offset, (size_t)CALL_ANSWER_MAX);
    struct reader r = reader_of(slice_of(answer.data + offset, most));
    struct answer_item item;
    size_t size = 0;

    while (size < PIECE_BYTES && answer_read_in_piece(&r, &item) == STATUS_OK &&
           (!item.resp3.size || answer_skip_children(&r, &item) == STATUS_OK))
        size = most - reader_left(&r);
    return offset + size;
}

/* Moves an oversized `answer` to `t->long_answer`, from which the client
 * downloads it. The logged reply holds only the download ID and an error, which
 * the client sees if it cannot download. Returns false if the answer is too
 * large even for that. */
static bool save_long_answer(const struct pass *x, struct script_task *t,
                             struct buf *answer, struct operation_reply *reply)
{
    if (x->context.stop || answer->size > x->context.long_answer_max)
        return false;
    for (size_t at = 0, end; at < answer->size; at = end) {
        end = txn_piece_end(buf_slice(answer), at);
        if (end == at)
            return false;
    }
    t->long_answer = *answer;
    *answer = (struct buf){0};
    answer_text(answer, ANSWER_ERROR,
                slice_str("UNKNOWN the script was executed, but its reply of "
                          "more than 16 MiB is no longer available"));
    reply->version = download_id(x->r->keyspace, x->r->seed);
    return true;
}

/* ---- one task ---- */

struct declaring {
    struct remote *remote;
    struct eval task; /* has the sender's rights */
    unsigned keys, script_keys;
    const struct operation *step; /* NULL for watched keys */
    uint64_t fenced;              /* steps that a token still covers */
};

static bool want_key(void *arg, struct slice key)
{
    struct declaring *d = arg;
    const struct operation *o = d->step;
    const struct call_kind *k =
        o && (o->op == OP_CALL || o->op == OP_LOOK) ? call_kind_of(o) : NULL;
    bool only_head = !o || (k && call_needs_only_heads(k));

    if (o && o->op == OP_EVAL)
        only_head = d->script_keys++ >= HEAD_CALLS_SPECULATED;
    if (name_is_key(key) && (eval_may(&d->task, USE_READ, key) ||
                             eval_may(&d->task, USE_WRITE, key))) {
        remote_want(d->remote, key, only_head);
        if (d->fenced)
            remote_want_guard(d->remote, key);
    }
    d->keys++;
    return true;
}

static void want_step(struct declaring *d, const struct operation *step)
{
    d->step = step;
    if (step->flags & OPERATION_IF_FENCE && step->op != OP_TRANSACT)
        d->fenced = 1 + (guard_is_step(step) ? step->argument : 0);
    if (!flushdb_is_step(step) && !guard_is_step(step))
        operation_user_keys(step, want_key, d);
    d->fenced -= d->fenced > 0;
    if (once_of(step)) {
        remote_want_guard(d->remote, once_name(once_of(step)));
        d->keys++;
    }
}

unsigned txn_want_declared(struct remote *t, const struct operation *o)
{
    struct declaring d = {.remote = t};
    struct exec_check check;
    struct operation step;
    struct reader r;

    if (eval_decode_multi(o, &d.task) != STATUS_OK)
        return 0;
    if (o->op != OP_EXEC && (o->op != OP_EVAL || d.task.kind != EVAL_MULTI)) {
        want_step(&d, o);
        return d.keys;
    }
    for (r = reader_of(d.task.checks); !exec_check_decode(&r, &check);)
        want_key(&d, check.key);
    for (r = reader_of(d.task.steps); !operation_decode(&r, &step);)
        want_step(&d, &step);
    return d.keys;
}

/* Executes a task. Returns false if it must wait for the next transaction
 * round. */
static bool execute_task(struct pass *x, const struct operation *o,
                         const struct eval *e, struct buf *answer,
                         struct operation_reply *reply)
{
    if (o->op == OP_TRANSACT && x->r->read_only && !read_only_transaction(o)) {
        script_context_stop(&x->context, STATUS_READONLY, NULL);
        return true;
    }
    if (o->op == OP_TRANSACT)
        return transact_run(x, o, answer, reply);
    reply->has_value = true;
    if (o->op == OP_CALL || o->op == OP_LOOK ||
        (o->op == OP_EVAL && e->kind != EVAL_MULTI)) {
        script_context_step(&x->context, o, answer);
    } else if (run_multi(x, e, answer)) {
        reply->argument = x->context.messages->size ? EXEC_PUBLISHED : 0;
    } else if (o->op == OP_EVAL) {
        answer_no_array(answer);
    } else {
        *reply = (struct operation_reply){.status = STATUS_NOT_MET,
                                          .argument = 1};
    }
    return true;
}

/* Like execute_task(), and applies the task's own guards. A TRANSACT presents
 * its token itself. */
static bool execute_guarded(struct pass *x, const struct operation *o,
                            const struct eval *e, struct buf *answer,
                            struct operation_reply *reply)
{
    struct operation guard = *o, plain = *o;
    bool decided;

    guard.flags &= o->op == OP_TRANSACT ? OPERATION_ONCE
                                        : OPERATION_ONCE | OPERATION_IF_FENCE;
    plain.flags &= ~guard.flags;
    if (!guard.flags)
        return execute_task(x, o, e, answer, reply);
    if (!script_guard_begin(&x->context, &guard, reply)) {
        buf_append(answer, reply->value.data, reply->value.size);
        return true;
    }
    decided = execute_task(x, &plain, e, answer, reply);
    reply->value = slice_str("");
    script_guard_end(&x->context, &guard, reply, answer, 0);
    return decided;
}

/* Charges a task to the coordinator's reserve, or postpones it. */
static void charge(struct pass *x, int64_t keys, int64_t weight,
                   struct amount gross)
{
    struct round_room *room = &x->r->room;
    const bool flushed = x->context.flushed;
    const struct amount net = {
        (uint64_t)MAX_OF(x->keys + keys, (int64_t)room->net.keys),
        (uint64_t)MAX_OF(x->weight + weight, (int64_t)room->net.bytes)};

    if (amount_is_zero(gross))
        return;
    gross = amount_plus(gross, room->gross);
    if (flushed ? !room->is_exclusive
                : amount_exceeds(room->is_exclusive ? net : gross,
                                 room->reserve)) {
        room->needs = room->lacks || flushed ? room->needs : net;
        room->lacks = true;
        script_context_stop(&x->context, STATUS_UNAVAILABLE, NULL);
    } else if (flushed) {
        room->refills = true;
    } else {
        room->net = net;
        room->gross = gross;
    }
}

/* Checks the task's growth against the quotas. Deletes are never refused. */
static void check_limits(struct pass *x)
{
    const struct remote *t = x->r->remote;
    bool drains = x->drains && x->drains == x->calls;
    bool overdraws = drains && !x->context.flushed;
    int64_t keys, weight;
    const struct amount gross =
        scratch_host_growth(x->context.scratch, &keys, &weight);

    if ((x->context.flushed || !drains) &&
        ((x->r->quota_keys && keys > (int64_t)x->r->quota_keys) ||
         (x->r->quota_bytes && weight > (int64_t)x->r->quota_bytes)))
        script_context_stop(&x->context, STATUS_QUOTA, NULL);
    for (unsigned i = 0; !x->context.flushed && i < remote_groups(t); i++) {
        struct remote_group *g = remote_group(t, i);
        const bool over =
            (keys > 0 && x->keys + keys > (int64_t)g->grant.keys_left) ||
            (weight > 0 && x->weight + weight > (int64_t)g->grant.bytes_left);
        overdraws &= !g->grant.overdrawn;
        if (!over || g->lost || (drains && !g->grant.overdrawn) ||
            x->context.stop)
            continue;
        g->lacked_room = true;
        script_context_stop(&x->context, STATUS_QUOTA, NULL);
    }
    if (!x->context.stop && x->r->room.is_reserved && !overdraws)
        charge(x, keys, weight, gross);
    if (x->context.stop)
        return;
    x->keys += keys;
    x->weight += weight;
}

/* Builds the error reply of a task whose context has stopped. */
static void fail(const struct pass *x, const struct script_task *t,
                 struct buf *answer, struct operation_reply *reply)
{
    const struct script_context *c = &x->context;
    const bool at_limit = t->fault || c->error == script_context_too_slow;

    buf_clear(answer);
    *reply = (struct operation_reply){.status = c->stop};
    if (c->stop != STATUS_INVALID)
        return;
    /* The texts for those limits speak of scripts. */
    if (at_limit ? eval_has_script(t->operation)
                 : t->operation->op == OP_EVAL) {
        answer_text(answer, ANSWER_ERROR, slice_str(c->error));
        *reply = (struct operation_reply){.has_value = true};
    } else {
        reply->status = STATUS_TOO_LARGE;
    }
}

/* Returns DEFERRED if an earlier transaction of the same sender must wait, so
 * that a sender's transactions stay in order; otherwise DECIDED. */
static enum task_verdict verdict_before(const struct pass *x)
{
    const struct script_task *tasks = x->r->tasks;

    for (unsigned i = 0; x->place < x->task && i < x->task; i++)
        if (tasks[i].verdict != TASK_DECIDED &&
            tasks[i].sender == tasks[x->task].sender)
            return TASK_DEFERRED;
    return TASK_DECIDED;
}

static void begin(struct pass *x, struct script_task *t, const struct eval *e)
{
    struct script_context *c = &x->context;

    scratch_host_begin_script(c->scratch);
    /* Seed per task, so that each rerun draws the same numbers, however far
     * earlier tasks ran. */
    rng_init(&c->rng, x->r->seed + x->task);
    c->stop = STATUS_OK;
    c->denied = 0;
    c->eval = e;
    c->messages = &t->messages;
    if (!x->r->lacks || !c->slow)
        c->begun_ms = c->tools->spent_ms(c->tools->arg);
    /* Give plain commands more time than scripts: they cannot loop forever, and
     * the largest need several seconds. */
    if (c->slow && !eval_has_script(t->operation))
        c->limit_ms = COMMANDS_MS;
    x->calls = x->drains = 0;
    x->cost = x->replayed = 0;
    x->bytes_before = x->bytes;
    x->work_before = x->work;
    script_guard_reset(c, t->operation);
}

/* Runs one transaction. Returns false if no more may follow it in this run. */
static bool run_task(struct pass *x, struct script_task *t, struct buf *answer)
{
    struct script_context *c = &x->context;
    struct script_run *r = x->r;
    struct operation_reply reply = {0};
    struct eval e = {0};

    begin(x, t, &e);
    if (x->task && c->begun_ms >= SCRIPT_RUN_BATCH_MS)
        return false;
    script_context_stop(c, eval_decode_multi(t->operation, &e), NULL);
    c->long_answer_max = long_answer_max(r, &e);
    if (t->fault)
        script_context_stop(c, STATUS_INVALID, t->fault);
    t->verdict = verdict_before(x);
    if (!c->stop && t->verdict == TASK_DECIDED &&
        !execute_guarded(x, t->operation, &e, answer, &reply))
        t->verdict = TASK_DEFERRED;
    deferred_send_all(x);
    split_guards(x, buf_slice(answer));
    split_finish(x);
    t->spent_ms = c->tools->spent_ms(c->tools->arg) - c->begun_ms;
    r->killed = r->lacks && r->slow && !c->guards.ignores_kill &&
                c->tools->killed(c->tools->arg);
    if (r->lacks && !PLANTED(GUESS_COUNTS)) {
        split_rollback(x); /* a record was missing, so it will run again */
        return c->stop != STATUS_INCOMPLETE;
    }
    if (answer->size > CALL_ANSWER_MAX &&
        !save_long_answer(x, t, answer, &reply))
        script_context_too_large(c);
    if (!c->stop && t->verdict == TASK_DECIDED)
        check_limits(x);
    if (c->stop == STATUS_UNAVAILABLE)
        t->verdict = TASK_POSTPONED;
    r->large = x->bytes > r->bytes_max || x->work > ROUND_WORK || c->flushed;
    if (c->flushed)
        reply.expire_at = c->flushed == FLUSHDB_ALL ||
                                  c->flushed == FLUSHDB_HOLD
                              ? c->flushed
                              : (uint64_t)r->keyspace << 32 | FLUSHDB_THIS;
    x->bytes += TXN_RUN_OUTCOME_BYTES + answer->size;
    r->large |= x->bytes > TXN_RUN_DECISION_BYTES;
    if (r->large && r->quick_lane && !x->place)
        (void)outgrow(x);
    if (c->stop == STATUS_INCOMPLETE ||
        (x->place && (r->large || x->bytes > r->bytes_max))) {
        r->next = x->place || !c->stop ? STATUS_OK : STATUS_INCOMPLETE;
        r->large = false;
        split_rollback(x);
        return false;
    }
    if (c->stop || t->verdict != TASK_DECIDED) {
        scratch_host_undo_script(c->scratch);
        split_rollback(x);
        buf_clear(&t->messages);
        buf_release(&t->long_answer);
        fail(x, t, answer, &reply);
        x->bytes = x->bytes_before + TXN_RUN_OUTCOME_BYTES + answer->size;
        x->work = x->work_before;
        r->large = false;
    }
    r->done = x->task + 1;
    if (t->verdict != TASK_DECIDED)
        return true;
    t->denied = c->denied | (unsigned)(reply.status ? 0 : reply.argument);
    reply.argument = reply.status ? reply.argument : 0;
    reply.value = buf_slice(answer);
    operation_reply_encode(&reply, &t->exec);
    x->place++;
    x->messages += t->messages.size;
    return !r->large && x->messages < ENTRY_BYTES_MAX;
}

void txn_run(struct script_run *r, const struct script_context_tools *tools)
{
    size_t most = r->slow ? r->writes_max : SCRIPT_RUN_QUICK_BYTES;
    struct pass x = {.r = r};
    const struct scratch_host_setup setup = scratch_setup(&x);
    struct buf answer = {0};
    struct spill spill = {0};

    if (r->slow)
        spill_enter(&spill);
    r->n_writes = remote_groups(r->remote);
    r->writes = xcalloc(r->n_writes + 1, sizeof *r->writes);
    x.segments = xcalloc(r->n_writes + 1, sizeof *x.segments);
    x.context = (struct script_context){
        .tools = tools,
        .slow = r->slow,
        .keyspace = r->keyspace,
        .database = r->database,
        .clock_ms = r->clock_ms,
        .run_call = predict_call,
        .forget_calls = forget_calls,
        .lists_any = true,
        .read_only = r->read_only,
        .time_us = r->time_us,
        .level = r->level,
        .memory_max =
            r->slow ? MAX_OF(2 * most, script_context_slow_memory(tools)) : 0,
        .flush = flush,
        .count = count,
        .scratch = scratch_host_new(&setup)};
    remote_pass(r->remote);
    while (x.task < r->n && run_task(&x, &r->tasks[x.task], &answer) &&
           !x.context.flushed) {
        buf_clear(&answer);
        x.task++;
    }
    r->next_us = x.context.next_us;
    scratch_host_free(x.context.scratch);
    scratch_host_free(x.nothing);
    predict_free(x.predictor);
    script_guard_release(&x.context);
    buf_release(&x.context.value);
    buf_release(&x.name);
    buf_release(&x.value);
    buf_release(&x.discarded);
    buf_release(&answer);
    free(x.segments);
    spill_end(&spill);
}
