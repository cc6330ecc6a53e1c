/* move_message.c - see move_message.h. */
#include "node/core/move/move_message.h"

void move_message_encode(const struct move_message *m, struct buf *out)
{
    buf_u32(out, m->to);
    buf_u32(out, m->from);
    buf_u8(out, (uint8_t)m->about);
    buf_u8(out, m->answers);
    buf_u16(out, 0);
    buf_u32(out, (uint32_t)m->status);
    buf_append(out, m->body.data, m->body.size);
}

bool move_message_decode(struct slice bytes, struct move_message *out)
{
    struct reader in = reader_of(bytes);
    uint32_t status;

    out->to = reader_u32(&in);
    out->from = reader_u32(&in);
    out->about = (enum move_about)reader_u8(&in);
    out->answers = reader_u8(&in);
    reader_u16(&in);
    status = reader_u32(&in);
    out->status = status_known(status) ? (enum status)status : STATUS_INTERNAL;
    out->body = reader_bytes(&in, reader_left(&in));
    return !in.failed && out->about >= MOVE_ABOUT_HALF &&
           out->about <= MOVE_ABOUT_LAST;
}
