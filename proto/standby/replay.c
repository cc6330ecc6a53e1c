/* replay.c - see replay.h. */
#include "proto/standby/replay.h"

#include "proto/backup/copy_item.h"
#include "proto/backup/restore.h"

static int order(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

int replay_position_compare(struct replay_position a, struct replay_position b)
{
    if (a.generation != b.generation)
        return order(a.generation, b.generation);
    if (a.sequence != b.sequence)
        return order(a.sequence, b.sequence);
    return a.part != b.part ? order(a.part, b.part) : order(a.item, b.item);
}

void replay_position_encode(struct replay_position p, struct buf *out)
{
    buf_u32(out, p.generation);
    buf_u64(out, p.sequence);
    buf_u32(out, p.part);
    buf_u32(out, p.item);
}

struct replay_position replay_position_read(struct reader *in)
{
    struct replay_position p;

    p.generation = reader_u32(in);
    p.sequence = reader_u64(in);
    p.part = reader_u32(in);
    p.item = reader_u32(in);
    return p;
}

void replay_query_encode(uint32_t group, struct buf *out)
{
    restore_request_encode(
        &(struct restore_request){.what = RESTORE_POSITION, .group = group},
        out);
}

enum status replay_position_decode(struct slice bytes,
                                   struct replay_position *out)
{
    struct reader in = reader_of(bytes);

    *out = replay_position_read(&in);
    return in.failed || reader_left(&in) ? STATUS_BAD_MESSAGE : STATUS_OK;
}

void replay_span_encode(const struct replay_span *s, struct buf *out)
{
    buf_u64(out, s->epoch);
    replay_position_encode(s->from, out);
    replay_position_encode(s->to, out);
    buf_u16(out, s->open_slot);
    if (s->hold)
        buf_u8(out, (uint8_t)s->hold);
}

enum status replay_span_decode(struct slice bytes, struct replay_span *out)
{
    struct reader in = reader_of(bytes);

    out->epoch = reader_u64(&in);
    out->from = replay_position_read(&in);
    out->to = replay_position_read(&in);
    out->open_slot = reader_u16(&in);
    out->hold = reader_left(&in) ? reader_u8(&in) : REPLAY_PLAIN;
    return in.failed || reader_left(&in) || out->open_slot > REPLAY_NO_SLOT ||
                   out->hold > REPLAY_EASE ||
                   replay_position_compare(out->to, out->from) !=
                       (out->hold < REPLAY_SHOW)
               ? STATUS_CORRUPT
               : STATUS_OK;
}

void replay_request_encode(uint32_t group, uint64_t version,
                           const struct replay_span *span, struct slice items,
                           struct buf *out)
{
    const struct restore_request head = {
        .what = RESTORE_CHANGES, .group = group, .version = version};
    struct buf key = {0};

    replay_span_encode(span, &key);
    restore_request_encode(&head, out);
    copy_item_append(&(struct copy_item){COPY_HERE, REPLAY_NO_SLOT,
                                         buf_slice(&key), slice_str("")}, out);
    buf_append(out, items.data, items.size);
    buf_release(&key);
}
