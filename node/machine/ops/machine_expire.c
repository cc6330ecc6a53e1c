/* machine_expire.c - deadlines: what an operation makes of them, EXPIRE, keys
 * whose deadline has come, the index of deadlines.
 *
 * The index has an entry for each record with a deadline. A blind set leaves
 * the entry of what it overwrites behind: whoever comes by it finds that the
 * record has another deadline, and that it is nothing. */
#include "node/machine/machine_state.h"
#include "proto/base/planted.h"
#include "proto/old_levels.h"

#include <assert.h>

enum { EXPIRE_IF = OPERATION_EXPIRE_NX | OPERATION_EXPIRE_XX |
                   OPERATION_EXPIRE_GT | OPERATION_EXPIRE_LT };

uint64_t machine_deadline(const struct operation *o, uint64_t clock_ms,
                          uint64_t kept)
{
    if (o->flags & OPERATION_TTL)
        return clock_ms + o->expire;
    if (o->flags & OPERATION_DEADLINE)
        return o->expire;
    return o->flags & OPERATION_PERSIST ? 0 : kept;
}

bool machine_due(const struct operation *o, uint64_t clock_ms)
{
    return (o->flags & OPERATION_TTL && !o->expire) ||
           (o->flags & OPERATION_DEADLINE && o->expire <= clock_ms);
}

/* ---- the index ---- */

static struct slice due_key(struct machine_step *s, uint32_t keyspace,
                            uint8_t kind, struct slice key, uint64_t deadline)
{
    struct layout_deadline line = {deadline, kind, keyspace, key};

    buf_clear(&s->key);
    layout_deadline_key_append(&s->key, &line);
    return buf_slice(&s->key);
}

void machine_due_add(struct doing *d, uint8_t kind, struct slice key,
                     uint64_t deadline)
{
    write_set_put(&d->s->set,
                  due_key(d->s, d->keyspace, kind, key, deadline),
                  slice_of("", 0));
    expiry_add(&d->m->expiry, deadline);
    due_filter_add(&d->m->expiry.soon,
                   &(struct layout_deadline){deadline, kind, d->keyspace, key});
    d->m->expiry.stale += kind != LAYOUT_DATA; /* these are not sampled */
    d->s->due_min = MIN_OF(d->s->due_min, deadline);
}

void machine_due_drop(struct doing *d, uint8_t kind, struct slice key,
                      uint64_t deadline)
{
    write_set_delete(&d->s->set,
                     due_key(d->s, d->keyspace, kind, key, deadline));
}

void machine_due_move(struct doing *d, struct slice key, uint64_t from,
                      uint64_t to)
{
    if (from == to)
        return;
    if (from)
        machine_due_drop(d, LAYOUT_DATA, key, from);
    if (to)
        machine_due_add(d, LAYOUT_DATA, key, to);
}

static void record_cleanup(struct doing *d, uint64_t index)
{
    d->m->expiry.recorded = index;
    put_u64(write_set_put_reserve(&d->s->set, layout_single_key(LAYOUT_CLEANUP),
                                  sizeof index),
            index);
}

void machine_due_abandon(struct doing *d)
{
    d->m->expiry.removed = d->s->index;
    if (d->s->entry.level >= LEVEL_OF_CLEANUP)
        record_cleanup(d, d->s->index);
}

void machine_due_cleaned(struct doing *d, uint64_t began)
{
    struct expiry *x = &d->m->expiry;

    if (x->removed <= began)
        x->removed = 0;
    if (x->recorded <= began)
        record_cleanup(d, 0);
}

bool machine_ends_by_fields(uint16_t flags, struct slice body,
                            uint64_t deadline)
{
    uint64_t end = layout_fields_end(flags, body);

    return end && (!deadline || end < deadline);
}

void machine_tell_expiry(struct made_change *c, bool by_fields,
                         uint64_t elements)
{
    c->expired_fields = by_fields ? (uint32_t)elements : 0;
    c->key_event = by_fields ? KEY_EVENT_HEXPIRED : KEY_EVENT_EXPIRED;
    c->then = by_fields ? KEY_EVENT_DEL : KEY_EVENT_NONE;
}

void machine_expired(struct doing *d, struct slice key,
                     const struct current *c)
{
    bool by_fields =
        machine_ends_by_fields(c->v.flags, c->v.bytes, c->v.expire_at_ms);

    machine_discard_value(d, key, c);
    machine_remove(d, key, c->row, c->v.expire_at_ms);
    if (!PLANTED(EXPIRY_UNTOLD))
        machine_tell_expiry(
            machine_change(d, CHANGE_EXPIRE, key, (struct piece){0}, c),
            by_fields, c->holds.count);
}

/* ---- EXPIRE ---- */

/* Nothing is later than having no deadline. */
static bool later(uint64_t a, uint64_t b)
{
    return b && (!a || a > b);
}

bool machine_may_expire(uint32_t flags, uint64_t now, uint64_t then)
{
    if (flags & OPERATION_EXPIRE_NX && now)
        return false;
    if (flags & OPERATION_EXPIRE_XX && !now)
        return false;
    if (flags & OPERATION_EXPIRE_GT && !later(then, now))
        return false;
    return !(flags & OPERATION_EXPIRE_LT) || later(now, then);
}

void machine_move_deadline(struct doing *d, struct slice key,
                           const struct current *c, uint64_t deadline)
{
    struct layout_value v = c->v;
    uint8_t header[LAYOUT_VALUE_HEADER_BYTES];

    v.expire_at_ms = deadline;
    layout_value_header(header, &v);
    machine_due_move(d, key, c->v.expire_at_ms, deadline);
    machine_count(d, key, c->row, (long)current_weight(c), v.version, deadline);
    write_set_patch(&d->s->set, machine_data_key(d->s, d->keyspace, key),
                    slice_of(header, sizeof header));
    machine_touch(d->s, c->row);
    c->row->now.moved = true;
    c->row->now.deadline = deadline;
}

/* A small record is written again as a whole, which spares the store to put it
 * together; of a larger one not even that much is known. */
static void move_deadline(struct doing *d, const struct operation *o,
                          const struct current *c, uint64_t deadline,
                          struct result *r)
{
    struct piece value;

    r->expire_at = deadline;
    if (c->cut || c->size + LAYOUT_VALUE_HEADER_BYTES > FETCH_SMALL_BYTES) {
        machine_move_deadline(d, o->key, c, deadline);
        return;
    }
    if (!machine_room(d->s, c->size)) {
        *r = (struct result){.status = STATUS_BUSY};
        return;
    }
    machine_put_same(d, o->key, c->row, c->v.expire_at_ms, c->v.version,
                     deadline, c, &value);
}

void machine_expire(struct doing *d, const struct operation *o,
                    struct result *r)
{
    struct current c;
    uint64_t deadline;

    if (!machine_begin(d, o, &c, r))
        return;
    if (!c.present) {
        r->status = STATUS_NOT_FOUND;
        return;
    }
    deadline = machine_deadline(o, d->s->clock_ms, 0);
    if (o->flags & EXPIRE_IF &&
        !machine_may_expire(o->flags, c.v.expire_at_ms, deadline)) {
        r->status = STATUS_NOT_MET;
        return;
    }
    if (machine_due(o, d->s->clock_ms)) {
        r->version = d->version;
        r->expire_at = 0;
        machine_discard_value(d, o->key, &c);
        machine_remove(d, o->key, c.row, c.v.expire_at_ms);
        machine_change(d, CHANGE_EXPIRE, o->key, (struct piece){0}, &c)
            ->key_event = KEY_EVENT_DEL;
        return;
    }
    if (deadline != c.v.expire_at_ms)
        move_deadline(d, o, &c, deadline, r);
    if (r->status == STATUS_OK && (deadline || c.v.expire_at_ms))
        machine_key_event(d, o->key, c.v.type,
                     deadline ? KEY_EVENT_EXPIRE : KEY_EVENT_PERSIST);
}
