/* move_marks.c - see move_marks.h. */
#include "node/core/watch/move_marks.h"

#include "node/core/shard_state.h"
#include "proto/slot.h"

uint32_t move_marks_slots_owned(const uint8_t *slots)
{
    uint32_t left = 0;

    for (unsigned i = 0; i < SLOT_TABLE_BYTES; i++)
        left += (uint32_t)__builtin_popcount(slots[i]);
    return left;
}

struct change move_marks_change(const struct replica *r, uint64_t version,
                                struct buf *value)
{
    const enum change_kind kind =
        event_move_mark(&r->machine, &r->apply.steps[r->apply.step], value);

    return (struct change){
        .kind = kind,
        .value = buf_slice(value),
        .version = version,
    };
}

enum mark_for move_marks_for(const struct watch *w, const struct watch_event *e)
{
    if (e->value.size != WATCH_MARK_BYTES + MOVE_SLOT_BYTES)
        /* The history had no room for the event's slot bitmap. */
        return MARK_ENDS;
    if (w->key_slot != WATCH_ANY_SLOT &&
        !move_has(e->value.data + WATCH_MARK_BYTES, (uint16_t)w->key_slot))
        return MARK_OF_OTHERS;
    return w->follows ? MARK_DELIVERED : MARK_ENDS;
}

struct watch_event move_marks_view(const struct watch_event *e)
{
    return (struct watch_event){
        .kind = e->kind,
        .value = slice_of(e->value.data, WATCH_MARK_BYTES),
        .version = e->version,
    };
}

enum status move_marks_refuse(const struct replica *r, uint32_t keyspace,
                              const struct watch_request *m)
{
    bool known = m->kind == WATCH_KEY || keyspace_is_together(keyspace);
    uint16_t slot = slot_in(keyspace, m->begin);

    if (!(m->flags & WATCH_FOLLOWS))
        return m->kind == WATCH_KEY && keyspace_is_together(keyspace) &&
                       !slots_own(r->slots, slot)
                   ? STATUS_WRONG_VERSION
                   : STATUS_OK;
    if (m->slot == WATCH_ANY_SLOT)
        return STATUS_OK;
    if (known && m->slot != slot)
        return STATUS_WRONG_VERSION;
    return m->flags & WATCH_OWNER &&
                   !slots_own(r->slots, (uint16_t)m->slot)
               ? STATUS_MOVED
               : STATUS_OK;
}

uint32_t move_marks_slot(uint32_t keyspace, const struct watch_request *m)
{
    if (m->flags & WATCH_FOLLOWS)
        return m->slot;
    return m->kind == WATCH_KEY || keyspace_is_together(keyspace)
               ? slot_in(keyspace, m->begin)
               : WATCH_ANY_SLOT;
}
