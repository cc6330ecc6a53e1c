/* machine_call.c - CALL and EXEC: commands that discover what to read as they
 * run. Their host is apply_host.h.
 *
 * Records in the store's memory are read immediately. A call that needs any
 * other record is rolled back, and its command waits: the records are fetched,
 * and the entry resumes at this call. The following calls get a dry run (trial)
 * first, so that the same fetch covers their records too. */
#include <assert.h>
#include <stdlib.h>

#include "node/machine/host/apply_host.h"
#include "node/machine/ops/machine_assemble.h"
#include "node/machine/ops/machine_once.h"
#include "node/machine/host/page_prefetch.h"
#include "proto/call/call_check.h"
#include "proto/call/call_level.h"
#include "proto/call/call_flags.h"
#include "proto/call/call_keys.h"
#include "proto/call/exec.h"
#include "proto/old_levels.h"
#include "proto/op/flushdb.h"
#include "proto/slot.h"

enum {
    /* Most calls to dry-run before their missing records are fetched. */
    TRIALS_MAX = 64,
    /* Calls with more argument bytes get no dry run. */
    TRIAL_BYTES_MAX = 4096,
    /* Work units after which an apply batch takes no more entries. */
    STEP_WORK = 16384,
    CALL_STEPS = 32, /* of any call, for pause_point() */
    /* With so many lookups, a step's end may be long enough to pause. */
    LONG_END_LOOKUPS = 1024,
};

/* State for running Redis commands during one apply step (batch of entries). */
struct calling {
    struct apply_host host;
    struct buf words;        /* buffer for call_decode() */
    struct buf answer;       /* the command's reply */
    struct buf messages;     /* to publish; see struct script_task */
    struct buf discarded;      /* discarded replies of dry runs */
    uint64_t entry_work, entry_bytes, step_work, step_lookups;
    /* Dry runs still allowed before the missing records are fetched. */
    unsigned trials;
    /* A command has run, and waits for the values that its watch events
     * need. */
    bool listing;
    /* The call's first entry in the step's list of key changes. */
    unsigned first_change;
    bool open;               /* a command is in progress, since `began` */
    bool met;                /* its conditions have been checked, and hold */
    struct apply_host_mark began;
    struct exec exec;        /* its `calls` are those not yet run */
    uint16_t place;          /* of a COMMIT's latest mark, or 0 */
    struct page_prefetch prefetch;
};

void machine_calls_free(struct calling *x)
{
    if (!x)
        return;
    overlay_free(x->host.overlay);
    buf_release(&x->host.key);
    buf_release(&x->host.charges);
    buf_release(&x->words);
    buf_release(&x->answer);
    buf_release(&x->messages);
    buf_release(&x->discarded);
    page_prefetch_release(&x->prefetch);
    free(x);
}

static struct calling *calling_in(struct machine_step *s)
{
    if (!s->calling) {
        s->calling = xcalloc(1, sizeof *s->calling);
        s->calling->host.overlay = overlay_new(s->view.seed, &s->peek);
    }
    return s->calling;
}

static void release_if_large(struct buf *b)
{
    if (b->cap > VIEW_KEEP_BYTES / 16)
        buf_release(b);
}

void machine_calls_clear(struct calling *x)
{
    overlay_clear(x->host.overlay);
    page_prefetch_clear(&x->prefetch);
    x->step_work = x->step_lookups = 0;
    x->open = x->listing = false;
}

void machine_calls_entry(struct calling *x)
{
    x->entry_work = x->entry_bytes = x->host.sum.previous = 0;
}

uint64_t machine_step_cost(const struct machine_step *s)
{
    return s->calling ? s->calling->step_work + s->calling->step_lookups : 0;
}

bool machine_calls_full(const struct machine_step *s)
{
    return s->calling->step_work > STEP_WORK ||
           overlay_bytes(s->calling->host.overlay) +
                   view_fetched_bytes(&s->view) + write_set_bytes(&s->set) +
                   s->out.size + s->assembly.bytes >
               s->bytes_max;
}

/* Flushes the Redis commands' buffered writes to the write set. These bytes do
 * not count toward the entry's limit, because the time of the flush depends on
 * how a replica batches entries. */
void machine_calls_write(struct machine_step *s, bool all)
{
    size_t before = write_set_bytes(&s->set);

    if (s->calling->open) /* already flushed; machine_as_call() is resuming */
        return;
    overlay_write_out(s->calling->host.overlay, &s->set, &s->view, all);
    s->uncounted += write_set_bytes(&s->set) - before;
    s->unwritten = !all;
}

struct overlay *machine_calls_flushed(const struct machine_step *s)
{
    return s->calling->host.overlay;
}

struct overlay *machine_calls_overlay(struct machine_step *s)
{
    struct calling *x = calling_in(s);
    const size_t size = s->set.records.size;

    assert(!x->open);
    x->trials = 0;
    if (s->saving) /* hide writes that may still be rolled back */
        s->set.records.size = s->transact_set;
    overlay_begin(x->host.overlay, &s->set);
    s->set.records.size = size;
    return x->host.overlay;
}

static void end_step(void *step)
{
    struct machine_step *s = step;
    struct calling *x = s->calling;

    assert(!s->waits);
    if (s->unwritten)
        machine_calls_write(s, true);
    overlay_free_records(x->host.overlay);
    page_prefetch_clear(&x->prefetch);
    release_if_large(&x->host.charges);
    release_if_large(&x->words);
    release_if_large(&x->answer);
    release_if_large(&x->messages);
    release_if_large(&x->discarded);
}

bool machine_step_end(struct machine_step *s)
{
    if (s->calling &&
        (machine_is_paused(s) ||
         s->calling->step_lookups >= LONG_END_LOOKUPS ||
         overlay_bytes(s->calling->host.overlay) > FETCH_COPY_BYTES))
        return pause_run(&s->pause, end_step, s);
    if (s->calling)
        end_step(s);
    return true;
}

/* ---- before applying ---- */

struct noting {
    struct machine *m;
    struct machine_step *s;
    uint32_t keyspace;
};

static bool note_written(void *arg, struct slice key)
{
    struct noting *n = arg;

    written_note(&n->m->written, machine_data_key(n->s, n->keyspace, key),
                 n->s->needs_index);
    return true;
}

static void call_need(struct noting *n, const struct operation *o)
{
    if (n->s->peek.expect)
        page_prefetch_note(&calling_in(n->s)->prefetch, n->keyspace, o);
    if (n->m->written.slots)
        operation_named_keys(o, note_written, n);
}

static void commit_need(struct noting *n, struct slice value)
{
    struct operation o;
    struct commit c;
    struct reader r;

    if (commit_decode(value, &c) != STATUS_OK)
        assert(!"a commit that was not checked");
    r = reader_of(c.operations);
    while (operation_decode(&r, &o) == STATUS_OK)
        if (o.op == OP_CALL)
            call_need(n, &o);
        else if (flushdb_kind_of(&o) == FLUSHDB_RANGE)
            (void)machine_purge_need(n->m, n->s, n->keyspace, &o);
        else if (!once_of(&o))
            machine_fence_need(n->s, n->keyspace, &o);
}

static void guards_need(struct machine_step *s, uint32_t keyspace,
                        struct slice value)
{
    struct operation item;
    struct exec e;

    if (exec_decode(value, &e) != STATUS_OK)
        assert(!"calls that were not checked");
    for (struct reader r = reader_of(e.guards); !operation_decode(&r, &item);)
        machine_fence_need(s, keyspace, &item);
}

/* Plans the store reads of a Redis command before its batch is applied. Only
 * guard records are requested in advance.
 * Otherwise it just notes the command's possible writes and deadlines, for
 * later commands of the batch. */
enum status machine_call_need(struct machine *m, struct machine_step *s,
                              uint32_t keyspace, const struct operation *o)
{
    if (s->needs_late)
        return STATUS_OK;
    s->needs_calls++;
    s->needs_commit |= o->op == OP_COMMIT;
    if (o->op == OP_COMMIT)
        commit_need(&(struct noting){m, s, keyspace}, o->value);
    else
        call_need(&(struct noting){m, s, keyspace}, o);
    if (exec_is_guarded(o))
        guards_need(s, keyspace, o->value);
    /* Lower the earliest time at which a key may expire in this batch, because
     * a later plain SET may hit a deadline that this command sets. A script's
     * deadline may already have passed. */
    if (o->op != OP_CALL)
        s->needs_due = MIN_OF(s->needs_due, s->needs_clock_ms);
    else if (call_kind_of(o)->family <= FAMILY_STRING ||
             (call_kind_of(o)->family == FAMILY_HASH &&
              call_kind_level(call_kind_of(o)) > LEVEL_OF_CALLS) ||
             o->flags & OPERATION_TTL || machine_default_ttl(m, keyspace))
        s->needs_due = MIN_OF(s->needs_due, s->needs_clock_ms + 1);
    return STATUS_OK;
}

/* ---- running and fetching ---- */

/* Runs one step of removing many elements from a collection (removal.h). Each
 * step has its own limits on pages and work, but shares the limit on bytes with
 * its command. */
static enum status remove_some(struct calling *x, const struct call_words *w,
                               uint64_t clock_ms)
{
    struct apply_host *h = &x->host;
    const uint64_t work = h->sum.work;
    const unsigned n_made = h->doing->s->n_made;
    const struct host_charge *charges;
    enum status st;

    h->sum.work = 0;
    st = apply_host_run(h, w, 0, clock_ms, NULL);
    h->doing->s->n_made = n_made; /* the command already reported this change */
    charges = (const void *)h->charges.data;
    for (size_t i = 0; i < h->charges.size / sizeof *charges; i++)
        overlay_free_original(h->overlay, charges[i].row);
    h->sum.work = work;
    return st;
}

/* Like apply_host_run(), but also adds the values of paged strings to the
 * changes that are reported to watches. */
static enum status run_words(struct calling *x, const struct call_words *w,
                             uint32_t chance, uint64_t clock_ms,
                             struct buf *out)
{
    struct apply_host *h = &x->host;
    struct doing *d = h->doing;
    enum status st = STATUS_OK;

    if (h->trial)
        return apply_host_run(h, w, chance, clock_ms, out);
    if (!x->listing) {
        if (machine_content(d) & CONTENT_PREVIOUS &&
            !machine_assemble_before(d, h->overlay, w))
            return STATUS_INCOMPLETE;
        x->first_change = d->s->n_made;
        st = apply_host_run(h, w, chance, clock_ms, out);
        if (st == STATUS_INCOMPLETE)
            return st;
    }
    x->listing = !machine_assemble_after(d, h->overlay, x->first_change);
    return x->listing ? STATUS_INCOMPLETE : st;
}

/* Runs one call. After INCOMPLETE, call it again with the same `o` and
 * `out`. If a script or a coordinator has already run the call, `ran_ms` is
 * the time of that run, else 0. */
static enum status run(struct calling *x, const struct operation *o,
                       uint64_t ran_ms, struct buf *out)
{
    struct apply_host *h = &x->host;
    const struct machine_step *s = h->doing->s;
    const bool replays = ran_ms || h->doing->commit;
    const uint64_t clock_ms =
        replays ? MIN_OF(ran_ms, s->clock_ms) : s->clock_ms;
    struct call_words w;
    enum status st;

    pause_point(CALL_STEPS + o->value.size / 16);
    h->replays = replays;
    h->ran_at_11 = h->doing->commit ? h->doing->commit->level_11
                                    : x->exec.flags & EXEC_LEVEL_11;
    st = call_decode(o, &x->words, &w);
    if (st == STATUS_OK && !replays)
        w.kind = call_at_level(w.kind, s->entry.level);
    if (st == STATUS_OK && !removal_is_pending(&h->removal))
        st = run_words(x, &w, call_seed_of(o), clock_ms, out);
    while (st == STATUS_OK && removal_is_pending(&h->removal))
        st = remove_some(x, &w, clock_ms);
    h->replays = false;
    return st;
}

/* Dry-runs a call, only to add to the overlay's list of missing records. */
static void dry_run(struct calling *x, struct doing *d, struct slice route,
                    const struct operation *o)
{
    struct apply_host *h = &x->host;
    const struct apply_host_sum sum = h->sum;
    const struct slice own = h->route;
    const struct call_kind *kind = call_kind_of(o);

    x->trials--;
    if (!kind || o->op == OP_GET || o->value.size > TRIAL_BYTES_MAX ||
        call_may_be_long(o))
        return;
    h->doing = d;
    h->route = route;
    h->sum = (struct apply_host_sum){0};
    h->trial = true;
    buf_clear(&x->discarded);
    (void)run(x, o, d->commit ? d->s->clock_ms : 0, &x->discarded);
    h->trial = false;
    h->sum = sum;
    h->route = own;
}

static void try_list(struct calling *x, struct doing *d, struct slice route,
                     struct reader calls)
{
    struct operation o;

    while (x->trials && operation_decode(&calls, &o) == STATUS_OK)
        dry_run(x, d, route, &o);
}

static bool try_commands(struct machine *m, struct machine_step *s,
                         struct entry_reader r)
{
    struct calling *x = s->calling;
    struct command c;
    struct exec e;

    while (x->trials && entry_next(&r, &c)) {
        struct doing d = {.m = m, .s = s, .keyspace = c.keyspace};
        const struct operation *o = &c.operation;
        if (o->op == OP_CALL)
            dry_run(x, &d, o->key, o);
        else if (o->op == OP_EXEC && exec_decode(o->value, &e) == STATUS_OK)
            try_list(x, &d, o->key, reader_of(e.calls));
    }
    return x->trials;
}

bool machine_try(struct machine *m, struct machine_step *s, struct slice entry)
{
    assert(s->waits);
    return try_commands(m, s, entry_reader_of(entry));
}

/* Suspends applying until the missing records are fetched, and dry-runs later
 * Redis commands, starting with `rest`, so that the fetch covers theirs too. */
static void wait_for_fetch(struct doing *d, struct reader rest)
{
    struct calling *x = d->s->calling;

    d->s->waits = true;
    x->trials = removal_is_pending(&x->host.removal) ? 0 : TRIALS_MAX;
    try_list(x, d, x->host.route, rest);
    try_commands(d->m, d->s, d->s->entry);
}

unsigned machine_missing(struct machine_step *s, const struct slice **keys,
                         const uint32_t **wants)
{
    assert(s->waits);
    return overlay_missing(s->calling->host.overlay, keys, wants);
}

enum status machine_found(struct machine_step *s, const struct fetched *records)
{
    assert(s->waits);
    return overlay_fill(s->calling->host.overlay, records);
}

/* ---- commands ---- */

static struct calling *calling_of(struct doing *d)
{
    struct calling *x = calling_in(d->s);

    x->host.doing = d;
    return x;
}

/* Starts or resumes a command. Returns false, with BUSY in `r`, if its log
 * entry has already used up its limit on work or bytes. */
static bool begin(struct calling *x, struct slice route, struct result *r)
{
    struct apply_host *h = &x->host;

    if (x->open)
        return true;
    if ((x->entry_work > APPLY_HOST_ENTRY_WORK ||
         x->entry_bytes > APPLY_HOST_ENTRY_BYTES ||
         h->doing->s->assembly.agreed > ASSEMBLY_ENTRY_BYTES) &&
        !h->doing->commit) {
        r->status = STATUS_BUSY;
        return false;
    }
    if (!h->doing->commit) /* a cross-group commit prefetches for each write */
        page_prefetch_next(&x->prefetch, &h->doing->s->peek);
    overlay_begin(h->overlay, &h->doing->s->set);
    h->command++;
    h->route = route;
    h->removal = (struct removal){0};
    h->sum = (struct apply_host_sum){.previous = h->sum.previous};
    buf_clear(&x->answer);
    buf_clear(&x->messages);
    x->began = apply_host_mark(h);
    x->open = true;
    x->met = false;
    return true;
}

/* Checks the quota and adds the command's growth to the keyspace. A cross-group
 * commit is never refused, because its coordinator has checked each of its
 * transactions. */
static enum status count(const struct doing *d,
                         const struct apply_host_sum *sum)
{
    struct group_keyspace *g = keyspaces_counted(&d->m->keyspaces, d->keyspace);
    bool checked = d->commit && !PLANTED(COMMIT_REFUSED);
    enum status st;

    if (!g || (!sum->keys && !sum->weight))
        return STATUS_OK;
    st = checked && !sum->drains ? STATUS_OK
                                 : keyspaces_room(g, sum->keys, sum->weight);
    if (st != STATUS_OK &&
        (checked || (st == STATUS_QUOTA && sum->drains && !sum->fills &&
                     !keyspaces_is_overdrawn(g)))) {
        g->overdraft += (uint64_t)MAX_OF(sum->weight, 0);
        st = STATUS_OK;
    }
    /* The coordinator has paid for the growth, except for a consumer's. */
    if (d->commit && !(sum->drains && sum->weight > 0) &&
        !PLANTED(COMMIT_LEAVES_SHARE))
        keyspaces_shift(g, sum->keys, sum->weight);
    if (st == STATUS_OK)
        keyspaces_count(&d->m->keyspaces, g, sum->keys, sum->weight);
    return st;
}

/* Finishes the command with status `st`, keeping all of its writes or none. */
static void end(struct calling *x, enum status st, struct slice answer,
                struct result *r)
{
    struct apply_host *h = &x->host;
    struct machine_step *s = h->doing->s;

    x->entry_work += h->sum.work + h->sum.freed;
    x->entry_bytes += h->sum.bytes + answer.size;
    x->step_work += h->sum.work + h->sum.freed;
    x->step_lookups += h->sum.lookups;
    if (st == STATUS_OK)
        apply_host_discard_dead(h, &x->began);
    x->open = false;
    r->status = st == STATUS_OK ? count(h->doing, &h->sum) : st;
    if (r->status != STATUS_OK) {
        apply_host_rollback(h, &x->began);
    } else {
        r->version = h->sum.wrote ? h->doing->version : 0;
        r->value = (struct piece){.where = PIECE_OUT, .offset = s->out.size,
                                  .size = (uint32_t)answer.size};
        pause_append(&s->out, answer);
        r->messages = (struct piece){.where = PIECE_OUT, .offset = s->out.size,
                                     .size = (uint32_t)x->messages.size};
        buf_append(&s->out, x->messages.data, x->messages.size);
        s->unwritten |= h->sum.wrote;
    }
    overlay_end(h->overlay);
}

/* Checks a call's conditions only once, because it may resume after a write. */
static enum status check_conditions(struct calling *x,
                                    const struct operation *o)
{
    struct current now = {0};
    bool stored;
    enum status st;

    if (x->met || !(o->flags & CALL_CONDITIONS))
        return STATUS_OK;
    st = apply_host_header(&x->host, o->key, &now.v.version,
                           &now.v.expire_at_ms, &stored);
    now.present = now.v.version;
    if (st == STATUS_OK)
        st = machine_conditions(o, &now);
    x->met = st == STATUS_OK;
    return st;
}

void machine_call(struct doing *d, const struct operation *o, struct result *r)
{
    struct calling *x = calling_of(d);
    enum status st;

    if (!begin(x, o->key, r))
        return;
    st = check_conditions(x, o);
    if (st == STATUS_OK) {
        x->host.expiry = o->flags & CALL_EXPIRY ? o : NULL;
        st = run(x, o, 0, &x->answer);
        x->host.expiry = NULL;
        st = st == STATUS_NOT_MET ? STATUS_OK : st; /* the answer is an error */
    }
    if (st == STATUS_INCOMPLETE)
        wait_for_fetch(d, reader_of(slice_str("")));
    else
        end(x, st, buf_slice(&x->answer), r);
}

/* Checks that the keys which a script read or a MULTI watched are unchanged.
 * Returns OK, NOT_MET, or a status that stops a call. It continues after a
 * mismatch, so that one fetch suffices and a key of another group is always
 * detected. */
static enum status check(struct calling *x)
{
    const struct doing *d = x->host.doing;
    struct reader r = reader_of(x->exec.checks);
    bool hold = true, known = true;
    struct exec_check c;

    while (reader_left(&r) && exec_check_decode(&r, &c) == STATUS_OK) {
        uint64_t version, deadline;
        bool stored;
        enum status st =
            apply_host_header(&x->host, c.key, &version, &deadline, &stored);
        if (st == STATUS_BUSY && x->exec.clock_ms &&
            machine_is_locked(d->m, d->keyspace, c.key))
            return STATUS_NOT_MET; /* the script reruns and awaits the lock */
        if (st != STATUS_OK && st != STATUS_INCOMPLETE)
            return st;
        if (exec_check_has_token(&c) && d->s->command.operation.op == OP_JOIN)
            /* Send the EXEC to the transaction coordinator. Only a leader can
             * check a WATCH on an absent key, and none has, because this large
             * EXEC was logged in parts. */
            return STATUS_CROSS_GROUP;
        known &= st == STATUS_OK;
        hold &= exec_check_has_token(&c)
                    ? !stored
                    : version == c.version && deadline == c.deadline;
    }
    if (!known)
        return STATUS_INCOMPLETE;
    x->exec.checks = slice_str("");
    return hold ? STATUS_OK : STATUS_NOT_MET;
}

/* Like check(), for a script's guard items. */
static enum status check_guards(struct calling *x)
{
    struct doing *d = x->host.doing;
    struct reader r = reader_of(x->exec.guards);
    struct operation item;

    while (!x->met && reader_left(&r) && !operation_decode(&r, &item)) {
        const enum status st = machine_may_use(d, x->host.route, item.key);
        const struct slice record =
            machine_bytes(d->s, machine_guard(d, item.key)->record);
        if (st != STATUS_OK)
            return machine_is_locked(d->m, d->keyspace, item.key)
                       ? STATUS_NOT_MET
                       : st;
        if (once_of(&item)
                ? once_verdict(record, once_of(&item), d->s->clock_ms)
                : fence_refuses(record, item.fence, d->s->clock_ms))
            return STATUS_NOT_MET;
    }
    x->met = true;
    return STATUS_OK;
}

/* Stores the guard items among `operations`. Those of an EXEC refer to its
 * `answer`, and those of a COMMIT to nothing. */
static void store_guards(struct calling *x, struct slice operations,
                         const struct slice *answer)
{
    struct doing *d = x->host.doing;
    struct reader r = reader_of(operations);
    struct operation o;

    while (reader_left(&r) && operation_decode(&r, &o) == STATUS_OK) {
        if (answer)
            exec_expand_item(&o, *answer, &x->discarded);
        (void)machine_fence(d, &o);
        /* A recovery may have removed the slot of a COMMIT. */
        if (once_of(&o) && machine_owns(d->m, slot_in(d->keyspace, o.key)))
            machine_once_item(d, &o);
    }
}

/* Runs the remaining calls, leaving `*rest` after the last one that ran. */
static enum status run_list(struct calling *x, struct reader *rest)
{
    struct exec *e = &x->exec;
    struct operation o;

    while (reader_left(rest) && operation_decode(rest, &o) == STATUS_OK) {
        enum status st = run(x, &o, e->clock_ms, &x->answer);
        if (st != STATUS_OK && st != STATUS_NOT_MET)
            return st;
        if (call_kind_of(&o)->number == CALL_MESSAGE)
            exec_message_append((const void *)x->words.data, &x->messages);
        if (e->answer.size)
            buf_clear(&x->answer);
        if (x->answer.size >
            CALL_ANSWER_MAX +
                value_limit_room(x->host.doing->s->entry.limit.peak_steps))
            return STATUS_TOO_LARGE;
        e->calls = slice_of(rest->at, reader_left(rest));
    }
    return STATUS_OK;
}

void machine_exec(struct doing *d, const struct operation *o, struct result *r)
{
    struct calling *x = calling_of(d);
    struct exec *e = &x->exec;
    bool first = !x->open;
    enum status st = STATUS_OK;
    struct reader rest;

    if (!begin(x, o->key, r))
        return;
    if (first) {
        if (exec_decode(o->value, e) != STATUS_OK)
            assert(!"calls that machine_needs() did not let pass");
        answer_begin(&x->answer, ANSWER_ARRAY, e->n_calls);
        if (e->flags & EXEC_FOLLOWS && d->s->executed != d->version - 1 &&
            !PLANTED(FOLLOWS_ANYWAY))
            st = STATUS_NOT_MET;
    }
    rest = reader_of(e->calls);
    if (st == STATUS_OK)
        st = check_guards(x);
    if (st == STATUS_OK)
        st = check(x);
    if (st == STATUS_OK)
        st = run_list(x, &rest);
    if (st == STATUS_INCOMPLETE) {
        wait_for_fetch(d, rest);
        return;
    }
    end(x, st, e->answer.size ? e->answer : buf_slice(&x->answer), r);
    if (r->status == STATUS_OK) {
        d->s->executed = r->version = d->version;
        store_guards(x, e->guards, &e->answer);
    }
    /* A cancelled write also has the status NOT_MET. Set `argument` to show
     * that here a key which was read or watched has changed. */
    r->argument = r->status == STATUS_NOT_MET;
    r->open = r->status == STATUS_NOT_MET && e->clock_ms;
}

/* Applies this group's writes of a cross-group commit. One of them is aborted
 * only if the store is corrupt or a recovery has removed its slot; the
 * remaining ones still run. */
void machine_commit_calls(struct doing *d, const struct commit *c)
{
    struct calling *x = calling_of(d);
    struct reader rest = reader_of(x->open ? x->exec.calls : c->operations);
    const uint64_t version = d->version;
    bool first = !x->open, lacks_step = first && c->level_11;
    struct operation o;
    struct result unused;

    if (first) {
        /* The commit's images may belong to an earlier cut. */
        images_record(d->m, d->s, d->m->images.cut);
        store_guards(x, c->operations, NULL);
        x->place = 0;
    }
    d->commit = c;
    begin(x, slice_str(""), &unused);
    while (reader_left(&rest)) {
        x->exec.calls = slice_of(rest.at, reader_left(&rest));
        buf_clear(&x->answer);
        if (operation_decode(&rest, &o) != STATUS_OK)
            continue;
        if (commit_has_step(&o) || (lacks_step && o.op == OP_CALL)) {
            machine_list_step(d, c, o.op == OP_CALL ? slice_str("") : o.value);
            lacks_step = false;
        }
        if (commit_mark_of(&o))
            x->place = version_mark_decode(o.argument).place;
        if (o.op != OP_CALL)
            continue;
        d->version = version + x->place;
        page_prefetch_next(&x->prefetch, &d->s->peek);
        if (run(x, &o, c->clock_ms, &x->answer) == STATUS_INCOMPLETE) {
            wait_for_fetch(d, rest);
            break;
        }
    }
    if (!d->s->waits)
        end(x, STATUS_OK, slice_str(""), &unused);
    d->commit = NULL;
    d->version = version;
}

void machine_as_call(struct doing *d, const struct call_words *w,
                     struct result *r)
{
    struct calling *x = calling_of(d);
    struct answer_item item;
    struct reader answer;
    enum status st;

    if (!begin(x, w->words[1], r))
        return;
    st = run_words(x, w, 0, d->s->clock_ms, &x->answer);
    if (st == STATUS_INCOMPLETE) {
        wait_for_fetch(d, reader_of(slice_str("")));
        return;
    }
    end(x, st, slice_str(""), r);
    r->value = (struct piece){0};
    answer = reader_of(buf_slice(&x->answer));
    if (r->status == STATUS_OK && answer_read(&answer, &item) == STATUS_OK)
        r->argument = (uint64_t)item.integer;
}
