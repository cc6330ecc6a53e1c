/* split.c - turns a transaction's calls into calls for its participants.
 *
 * A call whose keys share a slot is replayed as it is, unless it is too large
 * for one step. Any other is replaced:
 *
 *   a move of one element       by a removal and an insertion
 *   a pop from one of n keys    by the pop from that key
 *   an XREADGROUP of n streams  by one for each stream
 *   a push that is too large    by several pushes
 *   a large BF.LOADCHUNK        by several smaller chunks
 *   all else                    by an ASSIGN of each key that it wrote
 *
 * The order of a set depends on how it was made, and later calls must find what
 * the replicas will. So the replicas get the scratch host's pages
 * (split_pages.c), or the replacements run on the scratch host too. */
#include "node/machine/txn/txn_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/assign.h"
#include "node/machine/calls/script/script_guard.h"
#include "node/machine/host/apply_host.h"
#include "node/machine/txn/transfer.h"
#include "proto/base/path_count.h"
#include "proto/base/planted.h"
#include "proto/call/call_check.h"
#include "proto/levels.h"
#include "proto/op/flushdb.h"
#include "proto/slot.h"

enum {
    SEGMENT_BYTES = 128 << 10,
    SEGMENT_WORK = 4096,
    /* The largest Redis command that can be sent to a participant. Leaves room
     * for a mark, a step, and the 160 bytes that staging adds. */
    CALL_BYTES_MAX = VALUE_BYTES_MAX - 256,
    NOTHING_BYTES = 4 << 20,
    POP_WORDS_MAX = 8,
    /* The most that a command touches in one group, with a large removal. */
    GROUP_PAGES_MAX = 3 * APPLY_HOST_WORK_MAX,
};

/* ---- recording writes ---- */

/* Returns true if the command may add data, and so must fail on a full disk.
 * The internal command ASSIGN replaces a key's whole value, but is also used
 * for deletes, which add nothing. */
static bool may_add(const struct call_words *w)
{
    struct assign_head head;

    if (w->kind->number == CALL_ASSIGN &&
        assign_head_decode(w->words[2], &head))
        return head.type != ASSIGN_ABSENT;
    return w->kind->traits & CALL_ADDS;
}

bool txn_segment_adds(struct slice operations)
{
    struct reader r = reader_of(operations);
    struct buf room = {0};
    struct call_words w;
    struct operation o;
    bool adds = false;

    while (!adds && operation_decode(&r, &o) == STATUS_OK)
        adds = operation_adds(&o) &&
               (call_decode(&o, &room, &w) != STATUS_OK || may_add(&w));
    buf_release(&room);
    return adds;
}

static void append(struct buf *out, const struct segment *s,
                   const struct operation *o)
{
    operation_encode(o, out);
    put_u32(out->data + s->at + 2,
            (uint32_t)(out->size - s->at - SEGMENT_HEADER_BYTES));
}

static bool has_segment(const struct pass *x, unsigned to)
{
    return x->segments[to].task == x->task + 1 &&
           x->r->writes[to].size > x->segments[to].began;
}

/* Begins a segment for participant `to`, which has `key`. */
static void open_segment(struct pass *x, unsigned to, struct slice key)
{
    struct segment *s = &x->segments[to];
    struct buf *out = &x->r->writes[to];
    struct version_mark m = version_mark_decode(s->mark);
    struct operation o = {.op = OP_GET, .key = slice_str("")};

    m.segment++;
    if (!has_segment(x, to)) {
        s->began = out->size;
        s->task = x->task + 1;
        m.segment = 0;
    }
    s->at = out->size;
    s->work = 0;
    buf_u16(out, (uint16_t)x->place);
    buf_u32(out, 0);
    if (!x->marks)
        return;
    m.slot = s->mark ? m.slot : slot_in(x->r->keyspace, key);
    m.place = PLANTED(ROUND_SHARES_VERSION) ? 0 : (uint16_t)x->place;
    o.argument = s->mark = version_mark_encode(m);
    x->bytes += operation_bytes(&o);
    append(out, s, &o);
}

uint64_t split_mark(struct pass *x, struct slice key)
{
    unsigned to;

    if (x->r->lacks || x->context.stop ||
        !remote_group_of(x->r->remote, key, &to))
        return 0;
    if (!has_segment(x, to))
        open_segment(x, to, key);
    return x->segments[to].mark;
}

/* Makes the participant's next write part of the transaction's latest step. */
static void continue_step(struct pass *x, unsigned to)
{
    struct segment *s = &x->segments[to];
    uint8_t number[8] = {0};
    const struct operation o = {.op = OP_GET, .value = slice_of(number, 8)};

    if (!txn_run_has_level(x->r, LEVEL_OF_WHOLE_TRANSACTIONS) ||
        (s->step && s->step == x->steps))
        return;
    s->step = ++x->steps;
    if (!s->first_step) {
        s->first_step = s->step;
        return;
    }
    put_u64(number, (uint64_t)x->place << 32 | s->step);
    x->bytes += operation_bytes(&o);
    append(&x->r->writes[to], s, &o);
}

/* The step has a segment of its own, because a flush may follow. */
static void insert_first_step(struct pass *x, unsigned to, struct buf *value)
{
    const struct segment *s = &x->segments[to];
    const struct operation o = {.op = OP_GET, .value = buf_slice(value)};
    const size_t size = SEGMENT_HEADER_BYTES + operation_bytes(&o);
    struct buf *out = &x->r->writes[to];
    uint8_t *at;

    put_u64(value->data, (uint64_t)x->place << 32 | s->first_step);
    buf_grow(out, size);
    at = out->data + s->began;
    memmove(at + size, at, out->size - size - s->began);
    put_u16(at, (uint16_t)x->place);
    put_u32(at + 2, (uint32_t)operation_bytes(&o));
    operation_write(&o, at + SEGMENT_HEADER_BYTES);
    x->bytes += size;
    for (struct transfer *t = x->r->transfers; t; t = t->next) {
        t->piece_at += t->target == to ? size : 0;
        t->piece_end += t->target == to ? size : 0;
    }
}

void split_finish(struct pass *x)
{
    struct buf *value = &x->value;
    bool is_needed;

    buf_clear(value);
    buf_u64(value, 0);
    for (unsigned i = 0; i < x->r->n_writes; i++)
        if (has_segment(x, i))
            buf_u32(value, remote_group(x->r->remote, i)->id);
    /* Within one group, a step only ends an earlier transaction's. */
    x->spans |= value->size > 8 + 4;
    is_needed = txn_run_has_level(x->r, LEVEL_OF_WHOLE_TRANSACTIONS) &&
                x->spans && !x->r->lacks && !x->context.stop;
    for (unsigned i = 0; i < x->r->n_writes; i++) {
        if (is_needed && has_segment(x, i))
            insert_first_step(x, i, value);
        x->segments[i].first_step = x->segments[i].step = 0;
    }
    x->steps = 0;
}

void split_record(struct pass *x, const struct operation *o, uint64_t work)
{
    struct script_run *r = x->r;
    size_t size = operation_bytes(o);
    struct segment *s;
    struct buf *out;
    unsigned to;

    if (r->lacks && !PLANTED(GUESS_COUNTS))
        return;
    x->bytes += size;
    x->work += work;
    if (size > CALL_BYTES_MAX || x->bytes > pass_bytes_max(x) ||
        (!r->slow && x->bytes > SCRIPT_RUN_QUICK_BYTES))
        script_context_too_large(&x->context);
    if (x->context.stop || !remote_group_of(r->remote, o->key, &to))
        return;
    if (x->adds && remote_group(r->remote, to)->grant.disk_full)
        script_context_stop(&x->context, STATUS_DISK_FULL, NULL);
    s = &x->segments[to];
    out = &r->writes[to];
    if (!has_segment(x, to) || s->work > SEGMENT_WORK ||
        out->size - s->at + size > MIN_OF(r->bytes_max, (size_t)SEGMENT_BYTES))
        open_segment(x, to, o->key);
    continue_step(x, to);
    s->work += work;
    append(out, s, o);
}

void split_guards(struct pass *x, struct slice answer)
{
    struct reader r = reader_of(buf_slice(&x->context.guards.items));
    struct operation item;

    while (!x->context.stop && operation_decode(&r, &item) == STATUS_OK) {
        x->adds = (uint32_t)item.argument > GUARD_FREE_BYTES;
        exec_expand_item(&item, answer, &x->value);
        split_record(x, &item, 1);
    }
}

void split_rollback(struct pass *x)
{
    transfers_free(x->r); /* an earlier task with one would have been last */
    for (unsigned i = 0; i < x->r->n_writes; i++)
        if (x->segments[i].task == x->task + 1)
            x->r->writes[i].size = x->segments[i].began;
}

void split_flush(struct pass *x)
{
    const struct operation o = flushdb_operation(FLUSHDB_THIS);

    split_rollback(x);
    for (unsigned i = 0; i < x->r->n_writes; i++) {
        const struct remote_group *g = remote_group(x->r->remote, i);
        struct buf *out = &x->r->writes[i];
        if (g->lost || !g->grant.slots)
            continue;
        /* The segment counts as full, so that the flush is a chunk of its
         * own. */
        x->segments[i] = (struct segment){out->size, out->size, x->task + 1,
                                          SEGMENT_WORK + 1};
        continue_step(x, i);
        buf_u16(out, (uint16_t)x->place);
        buf_u32(out, (uint32_t)operation_bytes(&o));
        operation_encode(&o, out);
    }
}

static void record_call(struct pass *x, const struct call_words *w,
                        uint32_t chance, uint64_t work)
{
    struct operation o;

    buf_clear(&x->value);
    call_encode(w, chance, &x->value, &o);
    split_record(x, &o, work);
}

/* ---- running ---- */

static enum status read_nothing(void *arg, struct slice key, uint32_t want,
                                struct slice *record, size_t *size)
{
    (void)arg, (void)key, (void)want;
    *record = slice_str("");
    *size = 0;
    return STATUS_NOT_FOUND;
}

/* Guesses the reply of a command whose data has not been fetched yet, by
 * running it as if its keys were absent. */
static enum status run_on_nothing(struct pass *x, const struct call_words *w,
                                  struct buf *answer)
{
    const struct scratch_host_setup setup = {
        .read = read_nothing, .seed = x->r->seed, .bytes_max = NOTHING_BYTES,
        .pages_max = CALL_PAGES_MAX};
    enum status st;

    if (x->nothing)
        scratch_host_reset(x->nothing, &setup);
    else
        x->nothing = scratch_host_new(&setup);
    st = scratch_host_run(x->nothing, w, 0, x->r->clock_ms, answer);
    if (st != STATUS_OK && st != STATUS_NOT_MET)
        answer_null(answer);
    return STATUS_NOT_MET;
}

/* Runs a single-key command that stands in for part of a larger one, and adds
 * it to the writes for the key's group. */
static enum status replay(struct pass *x, unsigned number,
                          const struct slice *words, uint32_t n)
{
    const struct call_words w = {call_kind(number), words, n};
    struct script_context *c = &x->context;
    uint32_t chance = (uint32_t)rng_next(&c->rng);
    enum status st;

    buf_clear(&x->discarded);
    st = scratch_host_run(c->scratch, &w, chance, c->clock_ms, &x->discarded);
    if (st == STATUS_OK)
        record_call(x, &w, chance, scratch_host_work(c->scratch));
    return st == STATUS_NOT_MET ? STATUS_INTERNAL : st;
}

/* ---- whole values ---- */

static enum status assign_pieces(struct pass *x,
                                 const struct scratch_host_change *change,
                                 struct slice extracted)
{
    struct reader r = reader_of(extracted);
    struct answer_item all, item;
    struct assign_head head;
    struct buf bytes = {0};
    enum status st = STATUS_OK;

    if (answer_read(&r, &all) || answer_read(&r, &item) ||
        !assign_head_decode(item.bytes, &head))
        return STATUS_INTERNAL;
    head.first = true;
    while (st == STATUS_OK && !x->context.stop && reader_left(&r) &&
           (st = answer_read(&r, &item)) == STATUS_OK) {
        struct slice words[] = {slice_str("assign"), change->key, {0},
                                item.bytes};
        if (!reader_left(&r))
            memcpy(head.events, change->events, sizeof head.events);
        buf_clear(&bytes);
        assign_head_encode(&head, &bytes);
        words[2] = buf_slice(&bytes);
        /* Also rebuild a collection on the scratch host, so that later commands
         * see its elements in the same order as on the replicas. Strings and
         * deletes need only be recorded for the participant. */
        if (head.type == LAYOUT_TYPE_BYTES || head.type == ASSIGN_ABSENT ||
            PLANTED(SPLIT_NOT_REPLAYED))
            record_call(x,
                        &(struct call_words){call_kind(CALL_ASSIGN), words, 4},
                        (uint32_t)rng_next(&x->context.rng), 1);
        else
            st = replay(x, CALL_ASSIGN, words, 4);
        COUNT_PATH(assign_elements, layout_public_type(head.type));
        head.first = false;
    }
    buf_release(&bytes);
    return st;
}

static enum status assign_all(struct pass *x, const struct buf *changes)
{
    const struct scratch_host_change *v = (const void *)changes->data;
    struct script_context *c = &x->context;
    enum status st = STATUS_OK;
    struct buf extracted = {0};

    for (size_t i = 0; i < changes->size / sizeof *v && !st && !c->stop; i++) {
        const struct slice words[] = {slice_str("extract"), v[i].key};
        st = split_pages(x, &v[i]);
        if (st != STATUS_NOT_MET)
            continue;
        buf_clear(&extracted);
        st = scratch_host_run(
            c->scratch, &(struct call_words){call_kind(CALL_EXTRACT), words, 2},
            0, c->clock_ms, &extracted);
        if (st == STATUS_OK && !x->r->lacks)
            st = assign_pieces(x, &v[i], buf_slice(&extracted));
    }
    buf_release(&extracted);
    return st;
}

enum status split_assign(struct pass *x, struct slice key)
{
    struct scratch_host_change change = {key};

    scratch_host_limit(x->context.scratch, SCRATCH_HOST_ASSIGNED);
    return assign_all(
        x, &(struct buf){.data = (void *)&change, .size = sizeof change});
}

/* ---- single elements ---- */

static enum status move_element(struct pass *x, const struct call_words *w,
                                struct slice answer)
{
    bool set = w->kind->number == CALL_SMOVE, sided = w->n > 4;
    bool from_left = sided && call_word_is(w->words[3], "LEFT");
    bool to_left = !sided || call_word_is(w->words[4], "LEFT");
    struct slice from[] = {w->words[0], w->words[1], w->words[w->n - 1]};
    struct slice to[] = {w->words[0], w->words[2], from[2]};
    struct reader r = reader_of(answer);
    struct answer_item moved;
    enum status st = answer_read(&r, &moved);

    if (!set)
        to[2] = moved.bytes;
    if (st == STATUS_OK)
        st = replay(x, set ? CALL_SADD : to_left ? CALL_LPUSH : CALL_RPUSH, to,
                    3);
    return st ? st
              : replay(x, set ? CALL_SREM : from_left ? CALL_LPOP : CALL_RPOP,
                       from, set ? 3 : 2);
}

static enum status pop_one(struct pass *x, const struct call_words *w,
                           struct slice key)
{
    uint32_t n = (uint32_t)w->kind->counted, rest = w->n - 1;
    struct slice words[POP_WORDS_MAX];
    int64_t keys;

    memcpy(words, w->words, MAX_OF(n, 1u) * sizeof *words);
    if (n && call_word_integer(w->words[n], &keys)) {
        rest = n + 1 + (uint32_t)keys;
        words[n] = slice_str("1");
    }
    words[++n] = key;
    while (rest < w->n && n + 1 < POP_WORDS_MAX)
        words[++n] = w->words[rest++];
    return replay(x, w->kind->number, words, n + 1);
}

/* Returns the entry count of the next stream in an XREADGROUP's reply, or 0. */
static uint32_t next_batch(struct reader *r)
{
    struct answer_item entries;
    struct reader head;

    if (answer_skip(r) != STATUS_OK)
        return 0;
    head = *r;
    return answer_skip(r) || answer_read(&head, &entries) ? 0 : entries.n;
}

/* Replays an XREADGROUP stream by stream, each with the COUNT that it got in
 * the shared reply. A stream that is not in the reply returns nothing for any
 * COUNT. */
static enum status read_each(struct pass *x, const struct call_words *w,
                             struct slice answer)
{
    uint32_t at = call_stream_option(w, "STREAMS"), n = (w->n - at - 1) / 2;
    struct slice *words = xcalloc(at + 5, sizeof *words);
    struct reader r = reader_of(answer);
    struct answer_item all;
    enum status st = answer_read(&r, &all);
    uint32_t batch = next_batch(&r);
    char count[16];

    memcpy(words, w->words, at * sizeof *words);
    words[at] = slice_str("COUNT");
    words[at + 2] = w->words[at];
    for (uint32_t i = 1; i <= n && !st && !x->context.stop; i++) {
        snprintf(count, sizeof count, "%" PRIu32, batch);
        words[at + 1] = slice_str(count);
        words[at + 3] = w->words[at + i];
        words[at + 4] = w->words[at + n + i];
        st = replay(x, CALL_XREADGROUP, words, at + 5);
        if (st == STATUS_OK && x->discarded.data[0] == ANSWER_KEYED)
            batch = next_batch(&r);
    }
    free(words);
    return st;
}

/* Replays a valid BF.LOADCHUNK in parts. An iterator is where a chunk ends. */
static enum status load_in_parts(struct pass *x, const struct call_words *w)
{
    struct slice words[4] = {w->words[0], w->words[1]};
    struct reader r = reader_of(w->words[3]);
    enum status st = STATUS_OK;
    char iterator[24];
    int64_t end;

    if (!call_word_integer(w->words[2], &end))
        return STATUS_INTERNAL;
    while (reader_left(&r) && !st && !x->context.stop) {
        words[3] =
            reader_bytes(&r, MIN_OF(reader_left(&r), (size_t)SEGMENT_BYTES));
        snprintf(iterator, sizeof iterator, "%" PRId64,
                 end - (int64_t)reader_left(&r));
        words[2] = slice_str(iterator);
        st = replay(x, CALL_BF_LOADCHUNK, words, 4);
    }
    return st;
}

/* Returns true if a replica would fail the call for its reply's size, and so
 * lose the write. XREADGROUP is exempt, because it is replayed stream by
 * stream. */
static bool is_too_long(const struct call_words *w, size_t answer_size)
{
    return answer_size > CALL_ANSWER_MAX && w->kind->number != CALL_XREADGROUP;
}

/* The scratch host renames in the opposite order of a replica, and of Redis'
 * notifications. */
static void put_source_first(const struct call_words *w, struct buf *changes)
{
    struct scratch_host_change *v = (void *)changes->data, target = v[0];

    if (changes->size == 2 * sizeof *v && slice_equal(v[1].key, w->words[1])) {
        v[0] = v[1];
        v[1] = target;
    }
}

/* Replaces a writing call that has just run with calls on single keys. */
static enum status replace(struct pass *x, const struct call_words *w,
                           struct slice answer)
{
    struct scratch_host *scratch = x->context.scratch;
    struct buf changes = {0};
    enum status st;

    scratch_host_changes(scratch, &changes);
    scratch_host_limit(scratch, SCRATCH_HOST_ASSIGNED);
    switch (is_too_long(w, answer.size) ? CALL_ASSIGN : w->kind->number) {
    case CALL_SMOVE:
    case CALL_LMOVE:
    case CALL_BLMOVE:
    case CALL_RPOPLPUSH:
    case CALL_BRPOPLPUSH:
        scratch_host_rollback(scratch);
        st = move_element(x, w, answer);
        break;
    case CALL_LMPOP:
    case CALL_BLMPOP:
    case CALL_BLPOP:
    case CALL_BRPOP:
    case CALL_ZMPOP:
    case CALL_BZMPOP:
    case CALL_BZPOPMIN:
    case CALL_BZPOPMAX:
        scratch_host_rollback(scratch);
        st = pop_one(
            x, w,
            ((const struct scratch_host_change *)(void *)changes.data)->key);
        break;
    case CALL_RENAME:
    case CALL_RENAMENX:
        put_source_first(w, &changes);
        st = assign_all(x, &changes);
        break;
    case CALL_XREADGROUP:
        scratch_host_rollback(scratch);
        st = read_each(x, w, answer);
        break;
    case CALL_BF_LOADCHUNK:
        scratch_host_rollback(scratch);
        st = load_in_parts(x, w);
        break;
    default:
        st = assign_all(x, &changes);
    }
    COUNT_PATH(rename_across_slots, w->kind->number == CALL_RENAME && !st);
    buf_release(&changes);
    return st;
}

/* ---- a call ---- */

struct slots {
    const struct call_words *w;
    uint32_t keyspace;
    int slot;        /* slot of the first key; -1: none yet */
    size_t key_size; /* size of the first key, which is encoded twice */
};

static bool is_same_slot(void *arg, uint32_t place, unsigned use)
{
    struct slots *s = arg;
    int slot = slot_in(s->keyspace, s->w->words[place]);

    (void)use;
    if (s->slot < 0) {
        s->slot = slot;
        s->key_size = s->w->words[place].size;
    }
    return slot == s->slot;
}

static bool is_replayed(const struct pass *x, const struct call_words *w)
{
    struct slots s = {w, x->r->keyspace, -1};
    bool each_key = (w->kind->last == -1 && !(w->kind->traits & CALL_STORES)) ||
                    w->kind->number == CALL_MSETEX;
    size_t bytes = OPERATION_HEADER_BYTES;

    for (uint32_t i = 1; i < w->n; i++)
        bytes += 4 + w->words[i].size;
    if (each_key && bytes + KEY_BYTES_MAX > SEGMENT_BYTES)
        return false;
    return call_keys(w, is_same_slot, &s) &&
           bytes + s.key_size <= CALL_BYTES_MAX && !call_reads_any(w);
}

/* Returns the page limit of a call that replicas will replay. It is no lower
 * than if the transaction ran in one group. */
static uint64_t replayed_pages_max(const struct pass *x)
{
    return remote_data_max(x->r->remote) &&
                   !eval_has_script(x->r->tasks[x->task].operation)
               ? GROUP_PAGES_MAX
               : CALL_PAGES_MAX;
}

static void record_replayed(struct pass *x, const struct call_words *w,
                            uint32_t chance)
{
    const size_t before = x->bytes;

    record_call(x, w, chance, scratch_host_work(x->context.scratch));
    x->replayed += x->bytes - before;
    if (x->replayed > x->r->writes_max)
        script_context_too_large(&x->context);
}

static enum status run_one(struct script_context *c, const struct call_words *w,
                           uint32_t chance, struct buf *answer)
{
    struct pass *x = CONTAINER_OF(c, struct pass, context);
    bool replayed = w->kind->traits & CALL_WRITES && is_replayed(x, w);
    const bool defers = w->kind->traits & CALL_WRITES &&
                        deferred_prepare(x, w, replayed, &chance);
    size_t at = answer->size;
    enum status st = STATUS_OK;

    if (c->stop)
        return c->stop;
    replayed &= !defers;
    if (replayed) {
        scratch_host_limit(c->scratch, replayed_pages_max(x));
        st = scratch_host_run(c->scratch, w, chance, c->clock_ms, answer);
        /* A large RESTORE, or a COPY of a tree, stops with CROSS_GROUP. */
        replayed = st != STATUS_CROSS_GROUP;
    }
    /* Replicas rebuild a large RESTORE's value piece by piece. Use the hash
     * seed that they will get, so that a set or hash is sent in its final order
     * and each piece touches few pages. */
    if (!replayed && call_is_restore(w->kind))
        chance = (uint32_t)rng_next(&(struct rng){c->rng.state});
    if (!replayed) {
        scratch_host_limit(c->scratch, SCRATCH_HOST_ASSIGNED);
        st = scratch_host_run(c->scratch, w, chance, c->clock_ms, answer);
    }
    if (st == STATUS_INCOMPLETE)
        return run_on_nothing(x, w, answer);
    if (st != STATUS_OK || !script_guard_wrote(c, w, answer->size - at))
        return st;
    if (++x->calls > TRANSACTION_ITEMS_MAX)
        return STATUS_TOO_LARGE;
    c->n_calls++;
    x->adds = may_add(w);
    x->drains += call_drains(w->kind->number);
    if (replayed && !is_too_long(w, answer->size - at))
        record_replayed(x, w, chance);
    else if (!defers || !deferred_record(x, w))
        st = replace(x, w, slice_of(answer->data + at, answer->size - at));
    return st == STATUS_INCOMPLETE ? STATUS_OK : st;
}

/* Splits a large LPUSH or RPUSH into several. Otherwise it would be replicated
 * by value, which fetches and logs the whole list. The last push provides the
 * reply; if one fails, all do. */
static enum status push_in_parts(struct script_context *c,
                                 const struct call_words *w, uint32_t chance,
                                 struct buf *answer)
{
    struct slice *words = xcalloc(w->n, sizeof *words);
    const size_t at = answer->size;
    enum status st = STATUS_OK;

    memcpy(words, w->words, 2 * sizeof *words);
    for (uint32_t i = 2; i < w->n && st == STATUS_OK && !c->stop;) {
        struct call_words part = {w->kind, words, 2};
        size_t bytes = 0;
        do {
            bytes += 4 + w->words[i].size;
            words[part.n++] = w->words[i++];
        } while (i < w->n && bytes + w->words[i].size <= SEGMENT_BYTES);
        answer->size = at;
        st = run_one(c, &part, chance, answer);
    }
    free(words);
    return st;
}

/* Returns true if a write has an argument that only an earlier, higher value
 * limit allowed. Hosts check sizes against the limit's peak. */
static bool exceeds_limit(struct value_limit limit, const struct call_words *w)
{
    if (limit.steps == limit.peak_steps || !(w->kind->traits & CALL_WRITES))
        return false;
    for (uint32_t i = 1; i < w->n; i++)
        if (w->words[i].size > VALUE_BYTES_MAX + value_limit_room(limit.steps))
            return true;
    return false;
}

enum status split_call(struct script_context *c, const struct call_words *w,
                       uint32_t chance, struct buf *answer)
{
    const struct pass *x = CONTAINER_OF(c, struct pass, context);
    unsigned number = w->kind->number;

    if (exceeds_limit(x->r->limit, w))
        return STATUS_VALUE_TOO_LARGE;
    if ((number == CALL_LPUSH || number == CALL_RPUSH) && !is_replayed(x, w))
        return push_in_parts(c, w, chance, answer);
    return run_one(c, w, chance, answer);
}
