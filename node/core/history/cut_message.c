/* cut_message.c - see cut_message.h. */
#include "node/core/history/cut_message.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"

void cut_message_encode(const struct cut_message *m,
                        uint8_t out[CUT_MESSAGE_BYTES])
{
    out[0] = (uint8_t)m->type;
    out[1] = (uint8_t)m->blocker;
    put_u16(out + 2, m->hold_ms);
    put_u32(out + 4, m->group);
    put_u64(out + 8, m->id);
    put_u64(out + 16, m->number);
    put_u64(out + 24, m->archived);
    put_u64(out + 32, m->closed_epoch);
    out[40] = m->idle;
}

bool cut_message_decode(struct slice bytes, struct cut_message *out)
{
    struct reader in = reader_of(bytes);

    out->type = (enum cut_message_type)reader_u8(&in);
    out->blocker = (enum archive_blocker)reader_u8(&in);
    out->hold_ms = reader_u16(&in);
    out->group = reader_u32(&in);
    out->id = reader_u64(&in);
    out->number = reader_u64(&in);
    out->archived = reader_u64(&in);
    out->closed_epoch = reader_u64(&in);
    out->idle = reader_u8(&in);
    return !in.failed && out->type >= CUT_HOLD && out->type <= CUT_FAILED &&
           (out->type == CUT_FAILED) == (out->blocker != BLOCKER_NONE) &&
           (out->type != CUT_HOLD || out->number > out->archived) &&
           out->group && out->id;
}

static bool is_local(const struct shard *s, uint32_t node, uint32_t group)
{
    return node == s->o.node && group % s->o.shards == s->o.shard;
}

bool cut_message_can_reach(const struct shard *s, uint32_t node, uint32_t group)
{
    const struct peer *p;

    if (node == s->o.node)
        return true;
    p = peers_with(s, node, group);
    return p && p->up[CHANNEL_CONTROL] && !detector_suspects(p);
}

void cut_message_send(struct shard *s, uint32_t node,
                      const struct cut_message *m)
{
    uint32_t group = cut_message_is_reply(m) ? 0 : m->group;
    uint8_t bytes[CUT_MESSAGE_BYTES];
    struct peer *p;

    if (is_local(s, node, group)) {
        buf_append(&s->jobs->cuts.loopback, m, sizeof *m);
        s->jobs->cuts.next = s->now;
        return;
    }
    cut_message_encode(m, bytes);
    p = peers_with(s, node, group);
    if (p)
        peers_tell(p, ITEM_CUT, slice_of(bytes, sizeof bytes));
}
