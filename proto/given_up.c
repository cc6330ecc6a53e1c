/* given_up.c - see given_up.h. */
#include "proto/given_up.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/planted.h"
#include "proto/call/answer.h"
#include "proto/call/eval.h"
#include "proto/op/guard.h"
#include "proto/slot.h"

/* LEEWAY: our idea of the cluster's time may be wrong by so much. */
enum { BUCKETS = 1024, ASKED_MAX = 64, LEEWAY_MS = 30000 };

enum { ANY_SLOT = SLOT_COUNT }; /* that of all writes across groups */

/* No key ever has that version. */
struct operation given_up_void(struct slice key)
{
    return (struct operation){.op = OP_DELETE, .key = key,
                              .flags = OPERATION_IF_VERSION,
                              .if_version = UINT64_MAX};
}

static struct operation void_at(struct slice key, bool any_group)
{
    struct operation o = given_up_void(key);

    o.flags |= any_group ? OPERATION_ANY_GROUP : 0;
    return o;
}

struct operation given_up_void_for(const struct given_up *e)
{
    return void_at(buf_slice(&e->key), e->any_group);
}

/* Where the void of `o` fails; 0: it is a plain one. */
static unsigned place_of_void(const struct operation *o)
{
    const uint32_t conditions =
        (TAKES_IF & ~(OPERATION_IF_FENCE | OPERATION_ONCE)) |
        OPERATION_EXPIRE_NX | OPERATION_EXPIRE_XX | OPERATION_EXPIRE_GT |
        OPERATION_EXPIRE_LT;
    const struct operation last = given_up_void(o->key);
    struct transaction t;
    unsigned n;

    if (o->flags & OPERATION_ANY_GROUP)
        return 0; /* what fails at its first operation has changed nothing */
    if (o->op != OP_TRANSACT)
        return o->flags & conditions ? 1 : 0;
    if (transaction_decode(o->value, &t) != STATUS_OK)
        return 0;
    n = MAX_OF(t.n_then, t.n_else);
    return n < TRANSACT_OPERATIONS_MAX &&
                   (n + 2) * operation_bytes(&last) <= TRANSACT_BYTES_MAX
               ? n
               : 0;
}

struct operation given_up_void_of(const struct operation *o, struct buf *room)
{
    const struct operation last = given_up_void(o->key);
    const struct operation look = {.op = OP_GET, .key = o->key,
                                   .flags = OPERATION_META};
    unsigned place = place_of_void(o);

    assert(!operation_is(o->op, KIND_META));
    if (!place)
        return void_at(o->key, o->flags & OPERATION_ANY_GROUP);
    buf_clear(room);
    transaction_begin(room, 0, place + 1, 0);
    for (unsigned i = 0; i < place; i++)
        operation_encode(&look, room);
    operation_encode(&last, room);
    return (struct operation){.op = OP_TRANSACT, .key = o->key,
                              .value = buf_slice(room)};
}

/* A transaction that fails has no version. A rename to its own name that does
 * has one, and its size for an argument. */
bool given_up_void_won(const struct operation *o,
                       const struct operation_reply *r)
{
    unsigned place = place_of_void(o);

    return r->status == STATUS_NOT_MET && r->clock && r->argument == place &&
           (!place || !r->version);
}

/* ---- modest voids ---- */

/* It answers with the name of its sender, which no other script knows. */
static struct operation modest_script(struct slice key,
                                      const struct identity *by,
                                      struct buf *room)
{
    const struct slice words[] = {slice_str("return ARGV[1]"), slice_str("1"),
                                  key, slice_of(by->client, sizeof by->client)};
    struct operation o;

    buf_clear(room);
    if (eval_encode(words, ARRAY_LEN(words), true, room, &o))
        assert(!"a script of our own that is refused");
    return o;
}

/* Whether it holds does not depend on the key. */
static struct operation modest_compare(struct slice key, bool holds,
                                       struct buf *room)
{
    const struct compare c = {
        .what = COMPARE_VERSION, .key = key,
        .relation = holds ? RELATION_AT_LEAST : RELATION_LESS};

    buf_clear(room);
    transaction_begin(room, 1, 0, 0);
    transaction_compare_encode(room, &c);
    return (struct operation){.op = OP_TRANSACT, .key = key,
                              .value = buf_slice(room)};
}

struct operation given_up_modest(const struct given_up *e, uint64_t sequence,
                                 struct buf *room)
{
    unsigned at = 0;

    while (at < e->n && e->writes[at].sequence != sequence)
        at++;
    assert(at < e->n);
    if (e->any_group)
        return given_up_void_for(e);
    return e->writes[at].script
               ? modest_script(buf_slice(&e->key), e->by, room)
               : modest_compare(buf_slice(&e->key), true, room);
}

/* Its lists; none if `o` is something else. */
static struct transaction transaction_of(const struct operation *o)
{
    struct transaction t;

    if (o->op != OP_TRANSACT || transaction_decode(o->value, &t) != STATUS_OK)
        return (struct transaction){0};
    return t;
}

/* The compare answers "this list ran, and is empty": of a list that `o` has.
 * These four bytes are no number and no answer of a call, but a previous value
 * may be anything. */
bool given_up_has_modest(const struct operation *o)
{
    struct transaction t = transaction_of(o);

    if (o->flags & OPERATION_ANY_GROUP)
        return false;
    if (o->op == OP_TRANSACT && o->flags & OPERATION_IF_FENCE)
        return t.n_then + t.n_else;
    return !(o->flags & OPERATION_PREVIOUS);
}

struct operation given_up_modest_of(const struct operation *o,
                                    const struct identity *by, struct buf *room)
{
    assert(given_up_has_modest(o));
    return o->op == OP_EVAL
               ? modest_script(o->key, by, room)
               : modest_compare(o->key, transaction_of(o).n_then, room);
}

bool given_up_modest_won(const struct operation *o, const struct identity *by,
                         const struct operation_reply *r)
{
    struct buf own = {0};
    bool won;

    if (r->status != STATUS_OK || !r->clock || !r->has_value)
        return false;
    if (o->op == OP_EVAL)
        answer_bytes(&own, slice_of(by->client, sizeof by->client));
    else
        buf_u32(&own, transaction_of(o).n_then > 0);
    won = slice_equal(r->value, buf_slice(&own));
    buf_release(&own);
    return won;
}

/* ---- the table ---- */

static struct given_up **bucket_of(const struct given_ups *g, uint16_t slot)
{
    return &g->buckets[slot % BUCKETS];
}

static size_t bytes_of(const struct given_up *e)
{
    return sizeof *e + e->cap * sizeof *e->writes + e->key.cap;
}

static void entry_free(struct given_ups *g, struct given_up *e)
{
    g->count -= e->n;
    g->bytes -= bytes_of(e);
    free(e->writes);
    free(e->waiting);
    buf_release(&e->key);
    free(e);
}

void given_ups_release(struct given_ups *g)
{
    for (unsigned i = 0; g->buckets && i < BUCKETS; i++)
        while (g->buckets[i]) {
            struct given_up *e = g->buckets[i];
            g->buckets[i] = e->next;
            entry_free(g, e);
        }
    free(g->buckets);
    *g = (struct given_ups){0};
}

static struct given_up *entry_of(struct given_ups *g, struct identity *by,
                                 uint16_t slot, bool any_group,
                                 struct slice key)
{
    struct given_up *e = *bucket_of(g, slot);

    while (e && (e->slot != slot || e->by != by || e->any_group != any_group))
        e = e->next;
    if (e)
        return e;
    e = xcalloc(1, sizeof *e);
    e->by = by;
    e->slot = slot;
    e->any_group = any_group;
    buf_append(&e->key, key.data, key.size);
    e->next = *bucket_of(g, slot);
    *bucket_of(g, slot) = e;
    g->bytes += bytes_of(e);
    return e;
}

static struct given_up *add(struct given_ups *g, struct identity *by,
                            const struct request_id *id, uint16_t slot,
                            bool any_group, struct slice key, instant now)
{
    uint64_t clock = now.ms + (uint64_t)by->ahead;
    uint64_t left = id->not_after > clock ? id->not_after - clock : 0;
    struct given_up *e;

    assert(id->sequence && id->not_after);
    if (!g->buckets)
        g->buckets = xcalloc(BUCKETS, sizeof *g->buckets);
    identity_gave_up(by, id);
    e = entry_of(g, by, slot, any_group, key);
    if (e->n && e->writes[e->n - 1].sequence == id->sequence)
        return e; /* by another of its keys */
    if (e->n == e->cap) {
        g->bytes -= bytes_of(e);
        e->cap = e->cap ? e->cap * 2 : 2;
        e->writes = xrealloc(e->writes, e->cap * sizeof *e->writes);
        g->bytes += bytes_of(e);
    }
    e->writes[e->n++] = (struct given_up_write){.sequence = id->sequence};
    e->newest = MAX_OF(e->newest, id->sequence);
    e->tried = false;
    g->count++;
    e->not_after = MAX_OF(e->not_after, id->not_after);
    left = MIN_OF(left, (uint64_t)SESSION_AHEAD_MAX_MS) + LEEWAY_MS;
    if (e->until.ms < now.ms + left)
        e->until = instant_add(now, MS(left));
    return e;
}

struct given_up *given_up_add(struct given_ups *g, struct identity *by,
                              const struct request_id *id, uint16_t slot,
                              struct slice key, instant now)
{
    return add(g, by, id, slot, false, key, now);
}

/* Strike out those with a lower number. */
static void strike_below(struct given_ups *g, struct given_up *e,
                         uint64_t sequence)
{
    unsigned n = 0;

    for (unsigned i = 0; i < e->n; i++)
        if (e->writes[i].sequence >= sequence)
            e->writes[n++] = e->writes[i];
    g->count -= e->n - n;
    e->n = n;
}

/* Strike out what can come no more. */
static void prune(struct given_ups *g, struct given_up *e, instant now)
{
    if (instant_reached(now, e->until))
        strike_below(g, e, UINT64_MAX);
}

struct given_up *given_up_find(struct given_ups *g, uint16_t slot,
                               instant now)
{
    struct given_up *e, *next;

    if (!g->count || PLANTED(GIVEN_UP_FORGOTTEN))
        return NULL;
    for (e = *bucket_of(g, slot); e; e = next) {
        next = e->next;
        if (e->slot != slot)
            continue;
        prune(g, e, now);
        if (e->n)
            return e;
        if (!e->asked && !e->waiting)
            given_up_drop(g, e);
    }
    return NULL;
}

/* ---- of all keys of an operation ---- */

struct looking {
    struct given_ups *g;
    struct identity *by;
    const struct request_id *id;
    instant now;
    bool script, any_group;
    int last;               /* slot; neighbours are mostly of the same one */
    struct given_up *found;
};

static bool add_key(void *arg, struct slice key)
{
    struct looking *x = arg;
    uint16_t slot = slot_of(key);
    struct given_up *e;

    if (slot == x->last)
        return true;
    x->last = slot;
    e = add(x->g, x->by, x->id, slot, x->any_group, key, x->now);
    e->writes[e->n - 1].script = x->script;
    /* A script may have named a key to which its sender has no right. */
    if (!x->script) {
        x->g->bytes -= bytes_of(e);
        buf_clear(&e->key);
        buf_append(&e->key, key.data, key.size);
        x->g->bytes += bytes_of(e);
    }
    return true;
}

/* A fence that is presented is kept with its key. */
static bool may_write_a_key(const struct operation *o)
{
    struct transaction t = transaction_of(o);
    struct operation inside;

    if (once_of(o) && once_of(o)->flags & ONCE_CLAIM)
        return false;
    if (o->op == OP_EVAL)
        return (uint8_t)o->argument != EVAL_SCRIPT ||
               !(o->argument & EVAL_READ_ONLY);
    if (o->op != OP_TRANSACT || o->flags & OPERATION_IF_FENCE)
        return !operation_is(o->op, KIND_META);
    for (unsigned i = 0; i < t.n_then + t.n_else; i++)
        if (operation_decode(&t.operations, &inside) != STATUS_OK ||
            operation_is_write(inside.op))
            return true;
    return false;
}

void given_up_add_operation(struct given_ups *g, struct identity *by,
                            const struct request_id *id,
                            const struct operation *o, instant now)
{
    struct looking x = {.g = g, .by = by, .id = id, .now = now,
                        .script = o->op == OP_EVAL, .last = -1,
                        .any_group = o->flags & OPERATION_ANY_GROUP};

    identity_gave_up(by, id);
    if (!may_write_a_key(o))
        return;
    if (x.any_group)
        add(g, by, id, ANY_SLOT, true, o->key, now);
    (void)operation_written_keys(o, add_key, &x);
}

static bool find_key(void *arg, struct slice key)
{
    struct looking *x = arg;
    uint16_t slot = slot_of(key);

    if (slot != x->last)
        x->found = given_up_find(x->g, slot, x->now);
    x->last = slot;
    return !x->found;
}

struct given_up *given_up_find_operation(struct given_ups *g,
                                         const struct operation *o,
                                         instant now)
{
    struct looking x = {.g = g, .now = now, .last = -1};

    if (o->flags & OPERATION_ANY_GROUP)
        x.found = given_up_find(g, ANY_SLOT, now);
    if (g->count && !x.found)
        (void)operation_written_keys(o, find_key, &x);
    return x.found;
}

/* ---- voids ---- */

/* The highest first: it says most. When that did not do, because an older write
 * has not ended, many at once. */
uint64_t given_up_ask(struct given_up *e, struct request_id *id)
{
    const struct request_id *oldest = e->by->oldest;
    struct given_up_write *w = e->writes;

    if (!e->n ||
        e->asked >= (e->tried ? MIN_OF(e->n, (unsigned)ASKED_MAX) : 1u))
        return 0;
    for (unsigned i = 0; i < e->n; i++) {
        if (e->writes[i].asked)
            continue;
        if (w->asked || e->writes[i].sequence > w->sequence)
            w = &e->writes[i];
        if (e->tried)
            break;
    }
    if (w->asked)
        return 0;
    w->asked = true;
    e->asked++;
    *id = (struct request_id){.sequence = w->sequence,
                              .not_after = e->not_after,
                              .acknowledged = w->sequence};
    if (oldest)
        id->acknowledged = MIN_OF(oldest->sequence, w->sequence);
    w->acknowledged = id->acknowledged;
    return w->sequence;
}

bool given_up_answered(struct given_ups *g, struct given_up *e,
                       uint64_t sequence, bool decided, instant now)
{
    unsigned at = 0;

    assert(e->asked);
    e->asked--;
    while (at < e->n && e->writes[at].sequence != sequence)
        at++;
    if (at < e->n && decided) {
        /* Not by an answer that came too late: identity_answered(). */
        uint64_t heard = MIN_OF(e->writes[at].acknowledged, e->by->heard);
        e->writes[at] = e->writes[--e->n];
        g->count--;
        strike_below(g, e, heard);
    } else if (at < e->n) {
        e->writes[at].asked = false;
    }
    e->tried |= decided;
    prune(g, e, now);
    return !e->n;
}

void given_up_drop(struct given_ups *g, struct given_up *e)
{
    struct given_up **at = bucket_of(g, e->slot);

    assert(!e->asked && !e->waiting);
    while (*at != e)
        at = &(*at)->next;
    *at = e->next;
    entry_free(g, e);
}

void given_ups_walk(struct given_ups *g, instant now, given_up_each *each,
                    void *arg)
{
    for (unsigned i = 0; g->count && i < BUCKETS; i++) {
        struct given_up *e, *next;
        for (e = g->buckets[i]; e; e = next) {
            next = e->next;
            prune(g, e, now);
            if (e->n)
                each(arg, e);
            else if (!e->asked && !e->waiting)
                given_up_drop(g, e);
        }
    }
}
