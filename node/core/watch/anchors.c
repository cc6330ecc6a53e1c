/* anchors.c - see anchors.h. */
#include "node/core/watch/anchors.h"

#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/machine/history/leader_ids.h"

/* Before the first leader id, the cluster's id at least detects a restore. The
 * keyspace's id tells it from a dropped one of the same name. */
uint32_t anchors_id_at(const struct shard *s, const struct replica *r,
                       uint32_t keyspace, uint64_t version)
{
    const uint32_t initial = leader_ids_mix(get_u64(s->map->cluster), r->group);
    const uint32_t id = leader_ids_at(r->machine.leader_ids, version, initial);

    return id ? leader_ids_mix(id, keyspace) : 0;
}

/* Any entry carries the id, and an empty sweep changes nothing. */
static void want_id(struct shard *s, struct replica *r, struct effects *fx)
{
    struct operation o = {.op = OP_SWEEP, .argument = r->applied};
    struct buf value = {0};

    if (r->machine.leader_ids || !proposals_open_empty(&r->proposals) ||
        r->proposals.count)
        return;
    sweep_begin(&value);
    o.value = buf_slice(&value);
    (void)propose_own(s, r, &o, RECEIVER_NONE, fx);
    buf_release(&value);
}

bool anchors_admit(struct shard *s, struct replica *r, struct origin from,
                   uint32_t keyspace, const struct watch_request *m,
                   struct effects *fx)
{
    struct reply reply = {.status = STATUS_COMPACTED};
    uint32_t id;

    if (m->flags & WATCH_ANCHORED)
        want_id(s, r, fx);
    if (!m->anchor.id || PLANTED(CURSOR_ID_IGNORED))
        return true;
    id = anchors_id_at(s, r, keyspace, m->anchor.version);
    if (id == m->anchor.id && m->anchor.version <= r->watched->recent.through)
        return true;
    reply.detail = id ? WATCH_FORKED_TEXT
                      : "the group has had too many leaders since this cursor";
    replies_send(s, from, OP_WATCH, &reply, fx);
    return false;
}

void anchors_stamp(struct shard *s, struct watch *w)
{
    const uint64_t head = w->replica->watched->recent.through;
    const uint32_t id = anchors_id_at(s, w->replica, w->range.keyspace, head);
    const size_t before = w->sending.cap;

    if (w->anchored)
        watch_part_anchor(&w->sending, (struct watch_anchor){head, id});
    else if (w->greeted && w->follows)
        watch_part_owned(&w->sending, 0, WATCH_OFFERS_ANCHORS);
    s->watches->bytes += w->sending.cap - before;
}
