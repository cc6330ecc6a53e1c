/* inbox.c - see inbox.h. */
#include "node/core/peer/inbox.h"

#include "node/core/control/controller.h"
#include "node/core/history/cut_driver.h"
#include "node/core/jobs/fitness/fitness.h"
#include "node/core/jobs/fitness/slowdown.h"
#include "node/core/jobs/map_sync.h"
#include "node/core/jobs/spread.h"
#include "node/core/jobs/tenancy.h"
#include "node/core/jobs/users.h"
#include "node/core/jobs/verify.h"
#include "node/core/move/mover.h"
#include "node/core/peer/failover.h"
#include "node/core/peer/lease.h"
#include "node/core/peer/quiesce.h"
#include "node/core/replica/prefetch.h"
#include "node/core/request/forward/forwarding.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/standby/startup_wait.h"
#include "node/core/txn/progress.h"
#include "proto/base/log.h"

static bool on_gossip(struct shard *s, struct peer *p, struct slice body)
{
    struct reader in = reader_of(body);
    uint64_t wall_ms;
    uint32_t n;

    p->map_epoch = reader_u64(&in);
    wall_ms = reader_u64(&in);
    n = reader_u32(&in);
    if (in.failed || reader_left(&in) != (size_t)n * 12)
        return false;
    p->heard = s->now;
    p->pulses.gossiped = true;
    spread_node(s);
    startup_wait_on_gossip(s, p, wall_ms, in);
    timekeeper_on_clock(s, p, wall_ms, fitness_max_delay(s, p->node));
    p->nearly_full = p->short_of_space = false;
    p->history_limit = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t group = reader_u32(&in);
        uint64_t term = reader_u64(&in);
        p->nearly_full |= group == GOSSIP_DISK_FULL;
        p->short_of_space |=
            group == GOSSIP_DISK_FULL || group == GOSSIP_DISK_SHORT;
        if (group == GOSSIP_HISTORY)
            p->history_limit = term;
        shard_hint(s, group, p->node, term);
        quiesce_on_leads(s, p, group);
    }
    map_sync_on_gossip(s, p);
    return true;
}

static bool on_fitness(struct shard *s, const struct peer *p, struct slice body)
{
    bool had_resigned = fitness_has_resigned(s, p->node);

    if (!fitness_on_report(s, p, body))
        return false;
    if (fitness_has_resigned(s, p->node) != had_resigned)
        failover_review(s);
    return true;
}

/* Handles an item of a FANOUT as if `p` had sent it in a frame. */
static bool on_relayed(struct shard *s, struct peer *p, enum item_type type,
                       struct slice body)
{
    const struct event frame = {.type = EVENT_PEER_FRAME,
                                .frame.node = p->node};

    rejoin_before(s, &frame);
    detector_heard(s, p);
    if (type == ITEM_GOSSIP)
        return on_gossip(s, p, body);
    if (type == ITEM_USE)
        return tenancy_on_use(s, body);
    return type == ITEM_FITNESS && on_fitness(s, p, body);
}

static bool on_raft(struct shard *s, struct peer *p, struct slice body,
                    struct effects *fx)
{
    struct message_header h;
    struct replica *r;
    struct message *m;

    if (!message_peek(body, &h))
        return false;
    r = shard_find(s, h.group);
    if (!r || r->id != h.to || !replica_takes_part(s, r))
        return true; /* the replica is absent or inactive */
    if (shard_node_of(s, h.group, h.from) != p->node) {
        log_warn("raft_sender_refused", "group=%u replica=%lu node=%u",
                 h.group, (unsigned long)h.from, p->node);
        return true;
    }
    if (message_decode(body, &m) != STATUS_OK)
        return false;
    quiesce_vouch(s, r);
    lease_enforce(s, r);
    if (group_receive(r->raft, s->now, m, &s->raft_fx) == STATUS_BAD_MESSAGE)
        log_warn("raft_message_refused", "group=%u node=%u type=%d", h.group,
                 p->node, (int)h.type);
    replica_carry(s, r, fx);
    quiesce_received(s, r, p, m);
    vitals_received(r, m);
    message_free(m);
    return true;
}

static bool on_item(struct shard *s, struct peer *p, enum item_type type,
                    struct slice body, struct effects *fx)
{
    struct forward f;

    switch (type) {
    case ITEM_RAFT:
        return on_raft(s, p, body, fx);
    case ITEM_READ_ROUND:
        return readpath_answer_round(s, p, body);
    case ITEM_READ_ACK:
        return readpath_on_ack(s, p, body, fx);
    case ITEM_FORWARD:
        if (!forward_decode(body, &f))
            return false;
        requests_forwarded(s, p, &f, fx);
        return true;
    case ITEM_FORWARD_REPLY:
        return forwarding_on_reply(s, p, body, fx);
    case ITEM_FORGET:
        return forwarding_on_forget(s, p, body);
    case ITEM_GOSSIP:
        return on_gossip(s, p, body);
    case ITEM_FANOUT:
        return fanout_receive(s, p, body, on_relayed);
    case ITEM_MAP_ASK:
        map_sync_on_ask(s, p);
        return true;
    case ITEM_MAP_DATA:
        return map_sync_on_data(s, p, body, fx);
    case ITEM_SNAPSHOT_ASK:
        return snapshots_on_ask(s, p, body, fx);
    case ITEM_SNAPSHOT_CHUNK:
        return snapshots_on_chunk(s, p, body, fx);
    case ITEM_USE:
        return tenancy_on_use(s, body);
    case ITEM_FACTS:
        return controller_on_facts(s, p, body);
    case ITEM_DIGEST:
        return verify_on_digest(s, p, body);
    case ITEM_DIFFERS:
        return verify_on_differs(s, p, body, fx);
    case ITEM_MOVE:
        return mover_on_item(s, p, body, fx);
    case ITEM_PULSE:
        return quiesce_on_pulse(s, p, body);
    case ITEM_BIND:
        return lease_on_bind(s, p, body);
    case ITEM_BOUND:
        return lease_on_bound(s, p, body);
    case ITEM_PROGRESS:
        return progress_on_report(s, p, body);
    case ITEM_FITNESS:
        return on_fitness(s, p, body);
    case ITEM_PRESSURE:
        return slowdown_on_report(s, p, body);
    case ITEM_CUT:
        return cut_driver_on_item(s, p, body, fx);
    case ITEM_SERVED_ASK:
    case ITEM_SERVED:
        return startup_wait_on_item(s, p, type, body);
    case ITEM_SLOT_MAP_READ:
        return !body.size;
    case ITEM_ACCESS_ASK:
        return users_on_ask(s, p, body);
    case ITEM_ACCESS_DATA:
        return users_on_data(s, body, fx);
    }
    return false;
}

/* Disconnects after a protocol error, so that the peers exchange new hellos. */
static void disconnect(const struct peer *p, struct effects *fx)
{
    struct effect *e = effects_add(fx, EFFECT_BREAK, 0);

    e->cut.node = p->node;
    e->cut.number[CHANNEL_CONTROL] = p->number[CHANNEL_CONTROL];
    e->cut.number[CHANNEL_BULK] = p->number[CHANNEL_BULK];
}

void inbox_on_frame(struct shard *s, const struct event *e,
                    struct effects *fx)
{
    struct peer *p = peers_find(s, e->frame.node, e->frame.shard);
    struct reader in = reader_of(e->frame.items);
    enum item_type type;
    struct slice body;

    if (!p)
        return;
    prefetch_messages(s, e->frame.items);
    while (item_next(&in, &type, &body)) {
        if (on_item(s, p, type, body, fx))
            continue;
        log_warn("item_refused", "node=%u type=%d size=%zu", p->node,
                 (int)type, body.size);
        disconnect(p, fx);
        return;
    }
    detector_heard(s, p);
    if (!in.failed)
        return;
    log_warn("items_cut", "node=%u size=%zu", p->node, e->frame.items.size);
    disconnect(p, fx);
}
