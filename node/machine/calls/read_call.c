/* read_call.c - see read_call.h. */
#include "node/machine/calls/read_call.h"

#include "node/machine/calls/piece.h"
#include "node/machine/txn/lock_read.h"
#include "proto/call/call_check.h"
#include "proto/call/call_level.h"
#include "proto/call/lookups.h"
#include "proto/slot.h"

enum {
    LOOP_PAGES = 256,
    LOOP_BYTES = 1 << 20,
    LOOP_WORDS_BYTES = 64 << 10,
    WORKER_PAGES = 1 << 18,
    WORKER_BYTES = 256 << 20,
    KEEP_BYTES = 64 << 10,
};

struct read_state {
    const struct read_call *l;
    const struct call_words *w;
    scratch_host_read *read;
    scratch_host_share *share;
    void *arg;
    uint64_t version, deadline; /* of the last key read */
    uint64_t *lookups;
    enum status owned;
};

void read_call_context_release(struct read_call_context *k)
{
    scratch_host_free(k->scratch);
    buf_release(&k->words);
    buf_release(&k->answer);
    k->scratch = NULL;
}

void read_call_context_trim(struct read_call_context *k)
{
    if (k->answer.cap > KEEP_BYTES || k->words.cap > KEEP_BYTES ||
        (k->scratch && scratch_host_bytes(k->scratch) > KEEP_BYTES))
        read_call_context_release(k);
}

static bool has(const uint8_t *slots, uint16_t slot)
{
    return slots && slots[slot / 8] >> (slot % 8) & 1;
}

static enum status owns(void *arg, struct slice key)
{
    const struct read_call *l = ((struct read_state *)arg)->l;
    uint16_t slot;

    if (!l->locked && !open_slot_any(l->open) &&
        slice_equal(key, l->operation.key))
        return STATUS_OK;
    slot = slot_in(l->keyspace, key);
    if ((l->locked && slot_set_has(l->locked, slot)) ||
        (open_slot_any(l->open) &&
         open_slot_hides(l->open, l->keyspace, l->operation.key, key)))
        return STATUS_BUSY;
    return has(l->slots, slot)    ? STATUS_OK
           : has(l->frozen, slot) ? STATUS_BUSY
                                  : STATUS_CROSS_GROUP;
}

static bool owns_place(void *arg, uint32_t place, unsigned use)
{
    struct read_state *x = arg;

    (void)use;
    x->owned = owns(x, x->w->words[place]);
    return x->owned == STATUS_OK;
}

/* Returns true if the key is live but it, or one of its hash fields, expires by
 * `l->due_ms`. The record has only the fields' earliest deadline. */
static bool is_overdue(const struct read_call *l, struct slice record)
{
    struct layout_value v;
    uint64_t field;

    if (layout_value_parse(record, &v) != STATUS_OK ||
        layout_value_expired(&v, l->clock_ms))
        return false;
    field = layout_fields_due(v.flags, v.bytes);
    return layout_value_expired(&v, l->due_ms) || (field && field <= l->due_ms);
}

static enum status read_record(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size)
{
    const struct read_state *x = arg;
    enum status st = x->read(x->arg, key, want, record, size);

    if (st == STATUS_OK && x->l->due_ms > x->l->clock_ms &&
        key.data[0] == LAYOUT_DATA && is_overdue(x->l, *record))
        return STATUS_EXPIRED;
    return st;
}

static struct blob *share_page(void *arg, struct slice key)
{
    const struct read_state *x = arg;

    return x->share ? x->share(x->arg, key) : NULL;
}

static void seen(void *arg, struct slice key, uint64_t version,
                 uint64_t deadline)
{
    struct read_state *x = arg;

    (void)key;
    x->version = version;
    x->deadline = deadline;
    *x->lookups = lookups_add(*x->lookups, version != 0);
}

static enum status run(struct read_call_context *k, const struct read_state *x,
                       uint64_t clock_ms)
{
    struct call_piece *piece = x->l->piece;
    enum status st;

    buf_clear(&k->answer);
    st = scratch_host_run(k->scratch, x->w, call_seed_of(&x->l->operation),
                          clock_ms, &k->answer);
    if (piece && st == STATUS_OK)
        piece_trim(piece, &k->answer);
    else if (piece)
        piece->next = 0;
    return st == STATUS_NOT_MET ? STATUS_OK : st;
}

/* Runs a command that reports idle times as of `now_ms`, because they must grow
 * even while the group clock does not advance. The group clock still decides
 * whether the key has expired. */
static enum status run_now(struct read_call_context *k,
                           const struct read_state *x)
{
    const struct read_call *l = x->l;
    enum status st = run(k, x, l->clock_ms);

    if (st != STATUS_OK || l->now_ms <= l->clock_ms)
        return st;
    return run(k, x, x->deadline > l->clock_ms
                         ? MIN_OF(l->now_ms, x->deadline - 1)
                         : l->now_ms);
}

enum status read_call_run(struct read_call_context *k,
                          const struct read_call *l, enum read_call_where where,
                          scratch_host_read *read, void *arg)
{
    const struct operation *o = &l->operation;
    bool loop = where == READ_CALL_ON_LOOP;
    size_t worker_bytes = k->bytes_max ? k->bytes_max : WORKER_BYTES;
    struct call_words w;
    struct read_state x = {.l = l, .w = &w, .read = read, .share = k->share,
                           .arg = arg, .lookups = &k->lookups};
    const struct scratch_host_setup setup = {
        .read = read_record, .share = share_page, .owns = owns, .seen = seen,
        .arg = &x, .keyspace = l->keyspace, .seed = k->seed, .piece = l->piece,
        .limit = l->limit,
        .bytes_max = loop ? LOOP_BYTES : worker_bytes,
        .pages_max = loop ? LOOP_PAGES : WORKER_PAGES};
    enum status st;

    k->lookups = 0;
    if (o->op == OP_LOCK) {
        buf_clear(&k->answer);
        return lock_read_run(l, where, read, k->walk, arg, &k->answer);
    }
    if (!has(l->slots, slot_in(l->keyspace, o->key)))
        return STATUS_MOVED;
    if (loop && (o->value.size > LOOP_WORDS_BYTES || call_may_be_long(o)))
        return STATUS_INCOMPLETE;
    st = call_decode(o, &k->words, &w);
    if (st != STATUS_OK || !call_keys(&w, owns_place, &x))
        return st != STATUS_OK ? st : x.owned;
    w.kind = call_at_level(w.kind, SERVING_LEVEL_MIN); /* a write's trial */
    if (k->scratch)
        scratch_host_reset(k->scratch, &setup);
    else
        k->scratch = scratch_host_new(&setup);
    st = read_call_reports_idle(w.kind) ? run_now(k, &x)
                                      : run(k, &x, l->clock_ms);
    /* The group clock advances only with writes, so run the command again to
     * report TTLs as of `now_ms`, but before anything that it read expires. */
    if (st == STATUS_OK && l->now_ms > l->clock_ms &&
        read_call_reports_ttl(w.kind)) {
        uint64_t end = MIN_OF(x.deadline ? x.deadline : UINT64_MAX,
                              scratch_host_relied(k->scratch));
        if (end < UINT64_MAX)
            st = run(k, &x, MIN_OF(l->now_ms, end - 1));
    }
    if (st == STATUS_OK && o->flags & OPERATION_META) { /* call_flags.h */
        buf_u64(&k->answer, x.version);
        buf_u64(&k->answer, x.deadline);
        buf_u64(&k->answer, MAX_OF(l->now_ms, l->clock_ms));
    }
    return loop && st == STATUS_TOO_LARGE ? STATUS_INCOMPLETE : st;
}
