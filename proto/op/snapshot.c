/* snapshot.c - see snapshot.h. */
#include "proto/op/snapshot.h"

#include "proto/op/scan.h"

void snapshot_attach(struct operation *o, const struct snapshot_ref *ref,
                     uint8_t room[SNAPSHOT_REF_BYTES])
{
    put_u32(room, ref->step);
    put_u32(room + 4, ref->group);
    put_u32(room + 8, ref->node);
    put_u64(room + 12, ref->id);
    put_u64(room + 20, ref->user);
    put_u64(room + 28, ref->version);
    put_u64(room + 36, ref->clock);
    o->flags |= OPERATION_SNAPSHOT;
    o->if_value = slice_of(room, SNAPSHOT_REF_BYTES);
}

struct snapshot_ref snapshot_of(const struct operation *o)
{
    const uint8_t *at = o->if_value.data;

    if (!(o->flags & OPERATION_SNAPSHOT) ||
        o->if_value.size != SNAPSHOT_REF_BYTES)
        return (struct snapshot_ref){0};
    return (struct snapshot_ref){
        get_u32(at),      get_u32(at + 4),  get_u32(at + 8), get_u64(at + 12),
        get_u64(at + 20), get_u64(at + 28), get_u64(at + 36)};
}

bool snapshot_is_valid(const struct operation *o)
{
    const struct snapshot_ref ref = snapshot_of(o);
    struct scan scan;

    if (!ref.step || ref.step > SNAPSHOT_RELEASE ||
        ref.clock > OPERATION_EXPIRE_MAX || (ref.node && !ref.group) ||
        (ref.step != SNAPSHOT_DROP &&
         !ref.node != (ref.step > SNAPSHOT_DROP)) ||
        o->flags & (OPERATION_STALE | OPERATION_ANY_GROUP | OPERATION_ABSENCE))
        return false;
    if (o->op != OP_SCAN)
        return ref.step == SNAPSHOT_USE &&
               (o->op == OP_GET || o->op == OP_LOOK);
    return scan_decode(o->value, &scan) == STATUS_OK &&
           !(scan.flags & (SCAN_STALE | SCAN_SAMPLE));
}
