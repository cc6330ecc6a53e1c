/* script_guard.c - see script_guard.h. */
#include "node/machine/calls/script/script_guard.h"

#include <stdio.h>

#include "node/machine/state/guard_record.h"
#include "proto/levels.h"

void script_guard_reset(struct script_context *c, const struct operation *task)
{
    struct script_guards *g = &c->guards;

    *g = (struct script_guards){
        .items = g->items, .fenced = g->fenced,
        .ignores_kill =
            c->slow && operation_guards(task) && !eval_has_script(task)};
    g->items.size = g->fenced.size = 0;
    c->guarded = (struct guarded_write){0};
}

void script_guard_release(struct script_context *c)
{
    buf_release(&c->guards.items);
    buf_release(&c->guards.fenced);
}

/* ---- records ---- */

static struct slice name_of(struct script_context *c, struct slice key)
{
    buf_clear(&c->value);
    layout_fence_key_append(&c->value, c->keyspace, key);
    return buf_slice(&c->value);
}

static void check(struct script_context *c, enum status st)
{
    if (st == STATUS_TOO_LARGE)
        script_context_too_large(c);
    else if (st != STATUS_NOT_FOUND && !(st == STATUS_INCOMPLETE && c->guessed))
        script_context_stop(c, st, NULL);
}

/* The record is empty if it is absent, or the context has stopped. */
static struct scratch_host_found find(struct script_context *c,
                                      struct slice key, uint32_t want)
{
    struct scratch_host_found found;

    check(c, scratch_host_find(c->scratch, name_of(c, key), want, &found));
    return found;
}

static void put(struct script_context *c, const struct operation *item,
                struct slice answer)
{
    const struct layout_fence fence = {item->fence, c->clock_ms + 1};
    struct operation_reply reply;
    struct buf record = {0};

    if (exec_kept_reply(item, answer, &reply))
        once_record_write(buf_grow(&record, once_record_bytes(&reply)),
                          once_of(item), &reply, c->clock_ms);
    else
        layout_fence_write(buf_grow(&record, LAYOUT_FENCE_BYTES), &fence);
    check(c, scratch_host_put(c->scratch, name_of(c, item->key),
                              buf_slice(&record)));
    buf_release(&record);
}

static void add(struct script_context *c, const struct operation *item,
                struct slice answer)
{
    put(c, item, answer);
    operation_encode(item, &c->guards.items);
}

/* ---- tokens ---- */

struct fencing {
    struct script_context *c;
    const struct call_words *w;
    bool presents; /* all keys have accepted the token */
};

static bool fence_key(void *arg, uint32_t place, unsigned use)
{
    const struct fencing *x = arg;
    struct script_context *c = x->c;
    const struct operation item = {.op = OP_GET, .flags = OPERATION_IF_FENCE,
                                   .key = x->w->words[place],
                                   .fence = c->guarded.token};
    struct scratch_host_found f;

    if (!(use & USE_WRITE))
        return true;
    f = find(c, item.key, LAYOUT_FENCE_BYTES);
    if (fence_refuses(f.record, item.fence, c->clock_ms))
        script_context_stop(c, STATUS_FENCED, NULL);
    else if (x->presents && /* and this run has not presented it yet */
             !(f.written && fence_refuses(f.record, item.fence - 1, 0)))
        add(c, &item, slice_str(""));
    return !c->stop;
}

bool script_guard_call(struct script_context *c, const struct call_words *w)
{
    return call_keys(w, fence_key, &(struct fencing){c, w, false}) &&
           call_keys(w, fence_key, &(struct fencing){c, w, true});
}

/* ---- one guarded write ---- */

bool script_guard_begin(struct script_context *c, const struct operation *guard,
                        struct operation_reply *reply)
{
    const struct once *once = once_of(guard);
    enum guard_verdict verdict = GUARD_RAN;
    struct slice record = {0};

    if (c->level && c->level < LEVEL_OF_GUARDS)
        script_context_stop(c, STATUS_WRONG_VERSION, NULL);
    if (once && !c->stop) {
        record = find(c, once_name(once), HELD_WHOLE).record;
        verdict = once_verdict(record, once, c->clock_ms);
    }
    if (c->read_only && verdict == GUARD_RAN && !c->stop)
        script_context_stop(c, STATUS_READONLY, NULL);
    *reply = (struct operation_reply){0};
    if (verdict == GUARD_REUSED)
        reply->status = STATUS_REUSED;
    else if (verdict == GUARD_REPEATED && once_record_reply(record, reply))
        script_context_stop(c, STATUS_CORRUPT, NULL);
    if (verdict != GUARD_RAN || c->stop)
        return false;
    c->guarded = (struct guarded_write){
        .runs = true, .n_calls = c->n_calls, .denied = c->denied,
        .messages = c->messages->size,
        .polls = once && once->flags & ONCE_IF_CHANGED,
        .token = guard->flags & OPERATION_IF_FENCE ? guard->fence : 0};
    c->denied = 0;
    return true;
}

void script_guard_end(struct script_context *c, const struct operation *guard,
                      struct operation_reply *reply, struct buf *answer,
                      size_t at)
{
    const struct guarded_write g = c->guarded;
    const struct once *once = once_of(guard);
    struct operation item = guard_step(once, 0, 0);
    struct buf head = {0};
    bool changed, may_pass;

    if (c->stop == STATUS_FENCED && g.token) {
        c->stop = STATUS_OK;
        c->messages->size = g.messages;
        answer->size = at;
        *reply = (struct operation_reply){.status = STATUS_FENCED};
    }
    changed = c->n_calls != g.n_calls || c->messages->size != g.messages;
    may_pass = !changed && (g.lacks_script || c->denied);
    c->denied |= g.denied;
    c->guarded = (struct guarded_write){0};
    if (answer->size > CALL_ANSWER_MAX)
        script_context_too_large(c);
    if (!once || c->stop || may_pass ||
        !once_keeps(once, reply->status, changed))
        return;
    c->adds |= answer->size - at > GUARD_FREE_BYTES;
    operation_reply_encode(reply, &head);
    item.value = buf_slice(&head);
    item.argument = (uint64_t)at << 32 | (answer->size - at);
    add(c, &item, buf_slice(answer));
    buf_release(&head);
}

/* ---- guard steps ---- */

static bool has_answers(struct slice value, uint32_t n)
{
    struct reader r = reader_of(value);

    while (n && answer_skip(&r) == STATUS_OK)
        n--;
    return !n && !reader_left(&r);
}

/* Appends the verdict, and the answers of `n` steps that have not run. */
static void answer_instead(struct script_context *c,
                           const struct operation_reply *reply, uint32_t n,
                           struct buf *answer)
{
    const enum status st = reply->status || has_answers(reply->value, n)
                               ? reply->status
                               : STATUS_REUSED;
    const enum guard_verdict verdict = st == STATUS_REUSED   ? GUARD_REUSED
                                       : st == STATUS_FENCED ? GUARD_FENCED
                                                             : GUARD_REPEATED;
    char text[256];

    answer_integer(answer, verdict);
    if (st == STATUS_OK) {
        c->guards.repeated = true;
        buf_append(answer, reply->value.data, reply->value.size);
        return;
    }
    snprintf(text, sizeof text, "%s %s",
             verdict == GUARD_REPEATED ? "ERR" : status_name(st),
             status_text(st));
    while (n--)
        answer_text(answer, ANSWER_ERROR, slice_str(text));
}

/* A guard step is known by the size of the steps from its first one on. */
static bool was_fenced(const struct script_guards *g, size_t place)
{
    for (size_t at = 0; at < g->fenced.size; at += 8)
        if (get_u64(g->fenced.data + at) == place)
            return true;
    return false;
}

void script_guard_step(struct script_context *c, const struct operation *guard,
                       struct reader *steps, struct buf *answer)
{
    struct script_guards *g = &c->guards;
    const uint32_t n = (uint32_t)guard->argument;
    const size_t begun = answer->size, items = g->items.size;
    const size_t place = reader_left(steps);
    struct reader covered = *steps, r = reader_of(buf_slice(&g->items));
    struct operation_reply reply;
    struct operation o;
    size_t at;

    for (uint32_t i = 0; i < n && operation_decode(steps, &o) == STATUS_OK;)
        i++;
    while (g->forgotten && operation_decode(&r, &o) == STATUS_OK)
        put(c, &o, buf_slice(answer));
    g->forgotten = false;
    if (script_guard_begin(c, guard, &reply)) {
        answer_integer(answer, GUARD_RAN);
        at = answer->size;
        if (was_fenced(g, place))
            script_context_stop(c, STATUS_FENCED, NULL);
        script_context_run_steps(c, &covered, n, answer);
        if (c->stop == STATUS_FENCED &&
            (g->items.size != items || c->n_calls != c->guarded.n_calls)) {
            buf_u64(&g->fenced, place);
            return;
        }
        reply.has_value = true;
        script_guard_end(c, guard, &reply, answer, at);
        if (reply.status == STATUS_OK)
            return;
        answer->size = begun;
    }
    if (!c->stop)
        answer_instead(c, &reply, n, answer);
}

bool script_guard_restart(struct script_context *c)
{
    if (c->stop != STATUS_FENCED)
        return false;
    if (c->flushed) { /* which cannot be undone on the scratch host */
        c->stop = STATUS_INVALID;
        c->error = "FENCED a higher token was presented: nothing was written";
        return false;
    }
    if (c->forget_calls)
        c->forget_calls(c);
    scratch_host_undo_script(c->scratch);
    c->calls.size = c->messages->size = c->guards.items.size = 0;
    c->guarded = (struct guarded_write){0};
    c->n_calls = 0;
    c->adds = false;
    c->stop = STATUS_OK;
    return true;
}

bool script_guard_is_known(struct script_context *c, const struct eval *multi)
{
    struct reader r = reader_of(multi->steps);
    struct operation first;

    return multi->n_checks && operation_decode(&r, &first) == STATUS_OK &&
           once_of(&first) && first.argument + 1 == multi->n_steps &&
           once_verdict(find(c, first.key, HELD_WHOLE).record, once_of(&first),
                        c->clock_ms) != GUARD_RAN;
}
