/* replay_torn.c - see replay_torn.h.
 *
 * An abandoned position keeps the group's reach, for a repeated report. Its
 * `part` is 0 between files, or else the slot plus 1. `item` counts pages. */
#include "proto/standby/replay_torn.h"

#include "proto/backup/copy_item.h"

void replay_torn_encode(const struct replay_torn *t, struct buf *out)
{
    replay_position_encode(t->position, out);
    buf_u16(out, t->open_slot);
    buf_u32(out, (uint32_t)t->counter.size);
    buf_append(out, t->counter.data, t->counter.size);
    buf_u32(out, (uint32_t)t->deletions.size);
    buf_append(out, t->deletions.data, t->deletions.size);
    buf_append(out, t->next.data, t->next.size);
}

enum status replay_torn_decode(struct slice bytes, struct replay_torn *out)
{
    struct reader in = reader_of(bytes);
    struct copy_item i;

    out->position = replay_position_read(&in);
    out->open_slot = reader_u16(&in);
    out->counter = reader_bytes(&in, reader_u32(&in));
    out->deletions = reader_bytes(&in, reader_u32(&in));
    out->next = reader_bytes(&in, reader_left(&in));
    if (in.failed || out->open_slot > REPLAY_NO_SLOT)
        return STATUS_BAD_MESSAGE;
    for (in = reader_of(out->deletions); reader_left(&in);)
        if (copy_item_read(&in, &i) != STATUS_OK || i.kind != COPY_GONE ||
            i.key.size <= 1 + sizeof(uint32_t))
            return STATUS_BAD_MESSAGE;
    return STATUS_OK;
}

struct replay_reach replay_torn_reach(const struct replay_torn *t)
{
    const struct replay_position p = t->position;

    if (!replay_is_abandoned(p))
        return (struct replay_reach){p.sequence, p.part || p.item,
                                     t->open_slot};
    return (struct replay_reach){
        p.sequence, p.part, p.part ? (uint16_t)(p.part - 1) : REPLAY_NO_SLOT};
}

struct replay_span replay_torn_span(const struct replay_torn *t, uint64_t epoch)
{
    const struct replay_reach r = replay_torn_reach(t);
    const struct replay_position to = {
        UINT32_MAX, r.sequence, r.within ? r.slot + 1U : 0,
        replay_is_abandoned(t->position) ? t->position.item + 1 : 0};

    return (struct replay_span){epoch, t->position, to, t->open_slot};
}
