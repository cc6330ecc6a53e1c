/* machine_transact.c - TRANSACT: compare, then one of two lists, or nothing.
 *
 * What the lists write goes straight into the step; rows that they change are
 * saved before, so that a list that fails can be taken back whole.
 *
 * One that is over its group's share of a keyspace's limit goes on to its end:
 * so the leader learns how much it wants in all (keyspaces.h), and what the
 * limit has no room for is refused for good. */
#include "node/machine/machine_state.h"
#include "node/machine/ops/machine_assemble.h"
#include "proto/base/planted.h"
#include "proto/levels.h"
#include "proto/old_levels.h"

/* Where the step stood. */
struct mark {
    size_t records, out;
    uint32_t count;
    unsigned n_made;
    uint64_t keys, bytes; /* of a counted keyspace */
    uint64_t wanted_keys, wanted_bytes;
};

static struct mark mark(struct doing *d)
{
    struct machine_step *s = d->s;
    const struct group_keyspace *g =
        keyspaces_counted(&d->m->keyspaces, d->keyspace);

    s->n_saved = 0;
    s->saving = true;
    s->transact_set = s->set.records.size;
    s->assembly.needed_before = s->assembly.needed;
    s->over_share = s->over_room = false;
    return (struct mark){s->set.records.size, s->out.size, s->set.count,
                         s->n_made, g ? g->keys : 0, g ? g->bytes : 0,
                         g ? g->wanted_keys : 0, g ? g->wanted_bytes : 0};
}

static void take_back(struct doing *d, const struct mark *m)
{
    struct machine_step *s = d->s;
    struct group_keyspace *g =
        keyspaces_counted(&d->m->keyspaces, d->keyspace);

    if (g && !PLANTED(COUNTED_ALL_THE_SAME)) {
        g->keys = m->keys;
        g->bytes = m->bytes;
    }
    if (g && s->waits) {
        g->wanted_keys = m->wanted_keys;
        g->wanted_bytes = m->wanted_bytes;
    }
    /* Backwards: a row may have been saved twice. */
    for (unsigned i = 0, n = s->n_saved; i < n; i++) {
        unsigned at = PLANTED(TAKEN_BACK_FORWARDS) ? i : n - 1 - i;
        s->view.rows[s->saved[at].row].now = s->saved[at].state;
    }
    s->n_saved = 0;
    s->set.records.size = m->records;
    s->set.count = m->count;
    s->out.size = m->out;
    s->n_made = m->n_made;
}

/* ---- compares ---- */

static bool relation_holds(enum operation_relation relation, int order)
{
    switch (relation) {
    case RELATION_EQUAL:
        return order == 0;
    case RELATION_NOT_EQUAL:
        return order != 0;
    case RELATION_LESS:
        return order < 0;
    case RELATION_GREATER:
        return order > 0;
    case RELATION_AT_MOST:
        return order <= 0;
    case RELATION_AT_LEAST:
        return order >= 0;
    }
    return false;
}

/* Of the value only as many bytes are known as the other one has. */
static int compare_value(const struct current *c, struct slice with)
{
    size_t n = MIN_OF(MIN_OF(c->v.bytes.size, (size_t)c->size), with.size);
    int order = n ? memcmp(c->v.bytes.data, with.data, n) : 0;

    return order ? order : (c->size > with.size) - (c->size < with.size);
}

/* BUSY: too little of it is known. */
static enum status compare_number(const struct current *c, struct slice with,
                                  int *order)
{
    if (c->size > NUMBER_TEXT_MAX)
        return STATUS_NOT_A_NUMBER;
    if (c->v.bytes.size < c->size) /* cut off */
        return STATUS_BUSY;
    if (!decimal_is(c->v.bytes))
        return STATUS_NOT_A_NUMBER;
    *order = decimal_compare(c->v.bytes, with);
    return STATUS_OK;
}

static enum status compare(struct doing *d, struct slice route,
                           const struct compare *c, bool *holds)
{
    struct current now;
    uint64_t version;
    enum status st = machine_may_use(d, route, c->key);
    int order;

    if (st != STATUS_OK)
        return st;
    machine_current(d, c->key, &now);
    if (c->what == COMPARE_VERSION) {
        version = now.present ? now.v.version : 0;
        *holds = relation_holds(c->relation, (version > c->version) -
                                                 (version < c->version));
        return STATUS_OK;
    }
    if (!now.present) {
        *holds = c->relation == RELATION_NOT_EQUAL;
        return STATUS_OK;
    }
    if (now.v.type)
        st = now.v.type == LAYOUT_TYPE_PAGED
                 ? machine_assemble(d, c->key, c->value.size, &now)
                 : STATUS_WRONG_TYPE;
    if (st != STATUS_OK)
        return st;
    if (c->what == COMPARE_NUMBER) {
        st = compare_number(&now, c->value, &order);
        *holds = st == STATUS_OK && relation_holds(c->relation, order);
        return st;
    }
    if (now.v.bytes.size < MIN_OF((size_t)now.size, c->value.size))
        return STATUS_BUSY; /* cut off */
    *holds = relation_holds(c->relation, compare_value(&now, c->value));
    return STATUS_OK;
}

/* ---- operations ---- */

void machine_get(struct doing *d, const struct operation *o, struct result *r)
{
    struct current c;

    if (!machine_begin(d, o, &c, r))
        return;
    if (!c.present)
        r->status = STATUS_NOT_FOUND;
    else if (o->flags & OPERATION_META)
        r->argument = current_length(&c);
    else
        r->value = c.value;
    if (layout_public_type(c.v.type))
        r->value = (struct piece){.where = PIECE_AT, .size = 1,
                                  .data = layout_type_byte(c.v.type).data};
}

/* Put one operation's reply behind those before it. */
static void reply(struct machine_step *s, const struct result *r)
{
    struct operation_reply m = machine_reply(s, r);

    buf_u32(&s->replies, (uint32_t)operation_reply_bytes(&m));
    operation_reply_encode(&m, &s->replies);
}

/* May the replies grow by `size`? Each transaction's have to fit into a frame,
 * all of an entry's into memory. */
static enum status reply_room(const struct machine_step *s, size_t size)
{
    enum { REPLY_AT_MOST = 128 }; /* without its value */

    if (s->replies.size + size > VALUE_BYTES_MAX)
        return STATUS_TOO_LARGE;
    return machine_reply_room(s, s->replies.size + size + REPLY_AT_MOST)
               ? STATUS_OK
               : STATUS_BUSY;
}

/* Both lists, also the one that is not executed: else it would depend on the
 * data whether the keys are found to be in several groups. */
static enum status one_group(struct doing *d, struct slice route,
                             const struct transaction *t, int64_t *place)
{
    struct reader list = t->operations;
    enum status st;

    for (unsigned i = 0; i < t->n_then + t->n_else; i++) {
        struct operation o;
        *place = i < t->n_then ? i : i - t->n_then;
        if (operation_decode(&list, &o) != STATUS_OK)
            return STATUS_CORRUPT; /* machine_needs() has read it */
        st = machine_may_use(d, route, o.key);
        if (st == STATUS_OK && operation_has_target(o.op))
            st = machine_may_use(d, route, o.value);
        if (st != STATUS_OK)
            return st;
    }
    *place = 0;
    return STATUS_OK;
}

/* `*place`: of the operation that failed. */
static enum status run(struct doing *d, struct reader *list, unsigned n,
                       int64_t *place)
{
    for (*place = 0; *place < n; ++*place) {
        struct operation o;
        struct result r = {.clock = d->s->clock_ms};
        if (operation_decode(list, &o) != STATUS_OK)
            return STATUS_CORRUPT;
        machine_operation(o.op)->run(d, &o, &r);
        if (r.status == STATUS_OK)
            r.status = reply_room(d->s, r.value.size);
        if (r.status != STATUS_OK && r.status != STATUS_NOT_FOUND)
            return r.status;
        reply(d->s, &r);
    }
    return STATUS_OK;
}

/* A client may cancel a write with a lone compare that can never hold, and then
 * expects an exact reply (given_up_modest_won()). */
static bool is_void(const struct transaction *t, const struct compare *c)
{
    return t->n_compares == 1 && !t->n_then && !t->n_else &&
           c->what == COMPARE_VERSION && c->relation == RELATION_LESS &&
           !c->version;
}

/* `*failed`: the compare that the reply names, from 1; or unchanged. */
static enum status decide(struct doing *d, struct slice route,
                          struct transaction *t, bool *holds, uint8_t *failed,
                          int64_t *place)
{
    *holds = true;
    for (unsigned i = 0; i < t->n_compares; i++) {
        struct compare c;
        bool one = false;
        enum status st = transaction_compare(&t->compares, &c);
        if (st == STATUS_OK)
            st = compare(d, route, &c, &one);
        if (st == STATUS_NOT_A_NUMBER || st == STATUS_WRONG_TYPE)
            *place = -1 - (int64_t)i;
        if (st != STATUS_OK)
            return st;
        if (*holds && !one && !is_void(t, &c) &&
            d->s->entry.level >= LEVEL_OF_FAILED_CONDITIONS)
            *failed = (uint8_t)(i + 1);
        *holds &= one;
    }
    return STATUS_OK;
}

static enum status execute(struct doing *d, struct slice route,
                           struct transaction *t, int64_t *place)
{
    struct buf *replies = &d->s->replies;
    bool holds;
    uint8_t failed = 0;
    unsigned n;
    enum status st = decide(d, route, t, &holds, &failed, place);
    struct operation skipped;

    if (st == STATUS_OK)
        st = one_group(d, route, t, place);
    if (st != STATUS_OK)
        return st;
    n = holds ? t->n_then : t->n_else;
    for (unsigned i = 0; !holds && i < t->n_then; i++)
        if (operation_decode(&t->operations, &skipped) != STATUS_OK)
            return STATUS_CORRUPT;
    buf_u8(replies, holds);
    buf_u8(replies, failed);
    buf_u16(replies, (uint16_t)n);
    return run(d, &t->operations, n, place);
}

/* What a transaction ends with that did not succeed, or not within the group's
 * share. What is certain now and was BUSY before nobody remembers: sent again
 * it may find other data. */
static void refuse(struct doing *d, const struct operation *o,
                   const struct mark *m, struct result *r)
{
    struct group_keyspace *g =
        keyspaces_counted(&d->m->keyspaces, d->keyspace);

    if (d->s->over_share && r->status != STATUS_QUOTA)
        r->status = STATUS_BUSY;
    r->open = d->s->over_share;
    if (r->status == STATUS_QUOTA && g) { /* no share would help */
        g->wanted_keys = m->wanted_keys;
        g->wanted_bytes = m->wanted_bytes;
    }
    if (r->status != STATUS_BUSY || d->s->over_share ||
        (!d->s->over_room && !machine_cut_alone(d->m, d->s, d->keyspace, o)))
        return;
    r->status = STATUS_TOO_LARGE;
    r->open = true;
}

/* A cache checks each operation alone, but their sum must fit its limits. */
static enum status check_cache(const struct doing *d, const struct mark *m)
{
    struct group_keyspace *g =
        keyspaces_counted(&d->m->keyspaces, d->keyspace);

    return g && g->evict && d->s->entry.level >= LEVEL_OF_SHARED_LIMITS
               ? keyspaces_room(g, (int64_t)(g->keys - m->keys),
                                (int64_t)(g->bytes - m->bytes))
               : STATUS_OK;
}

void machine_transact(struct doing *d, const struct operation *o,
                      struct result *r)
{
    struct machine_step *s = d->s;
    struct transaction t;
    int64_t place = 0;
    enum status st = transaction_decode(o->value, &t);
    struct mark m = mark(d);

    buf_clear(&s->replies);
    if (st == STATUS_OK)
        st = execute(d, o->key, &t, &place);
    if (st == STATUS_OK)
        st = check_cache(d, &m);
    s->saving = false;
    if (s->waits) { /* for a string's pages; then it starts again */
        take_back(d, &m);
        machine_assemble_rollback(&s->assembly);
        return;
    }
    r->status = st;
    if (st != STATUS_OK || s->over_share) {
        if (!PLANTED(TRANSACTION_BY_HALF))
            take_back(d, &m);
        refuse(d, o, &m, r);
        r->argument = (uint64_t)place;
        return;
    }
    r->version = d->version;
    r->value = (struct piece){.where = PIECE_OUT,
                              .size = (uint32_t)s->replies.size,
                              .offset = s->out.size};
    buf_append(&s->out, s->replies.data, s->replies.size);
}
