/* fence_keeper.c - see fence_keeper.h. */
#include "node/core/standby/fence_keeper.h"

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/machine/standby/write_fence.h"
#include "proto/archive/archive.h"

bool fence_keeper_has_slots(const struct replica *r)
{
    static const uint8_t none[SLOT_TABLE_BYTES];

    return memcmp(r->machine.slots, none, sizeof none) != 0;
}

static void check_group(struct shard *s, struct replica *r, struct effects *fx)
{
    const struct gate *g = &r->machine.gate;
    uint8_t value[WRITE_FENCE_BYTES];
    uint64_t clock_ms, until_ms;
    struct operation o;

    if (r->sealed || recover_waits(s, r) || !timekeeper_stamp(s, r, &clock_ms))
        return;
    until_ms = write_fence_limit(g, s->map->archive_fence_ms, clock_ms,
                                 fence_keeper_has_slots(r));
    if (until_ms == g->writable_until_ms)
        return;
    /* The next check repeats it, until one has been applied. */
    o = write_fence_operation(value, WRITE_FENCE_LIMIT, until_ms);
    if (!propose_own_now(s, r, &o, RECEIVER_NONE, 0, fx))
        propose_own(s, r, &o, RECEIVER_NONE, fx);
}

void fence_keeper_check(struct shard *s, struct effects *fx)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];

        if (r->group && r->raft && r->role == GROUP_LEADER &&
            (s->map->archive_fence_ms || r->machine.gate.writable_until_ms))
            check_group(s, r, fx);
    }
}

bool fence_keeper_before_role(struct shard *s, struct replica *r,
                              struct effects *fx)
{
    const uint64_t fence_ms = s->map->archive_fence_ms;
    uint8_t value[WRITE_FENCE_BYTES];
    const struct operation o = write_fence_operation(
        value, WRITE_FENCE_LIMIT, s->map->role.clock_ms + fence_ms);

    return !fence_ms || r->machine.gate.mode != GATE_STANDBY ||
           r->machine.gate.writable_until_ms ||
           propose_own_now(s, r, &o, RECEIVER_NONE, 0, fx);
}

bool fence_keeper_renew(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx)
{
    static const struct session none;
    const struct gate_command close = {
        .mode = GATE_CLOSED, .epoch = role_driver_closing_epoch(s->map)};
    uint8_t value[GATE_COMMAND_BYTES];
    struct archive_request request;
    struct routed write = *q;
    struct operation o;

    if (archive_request_decode(q->operation->value, &request) != STATUS_OK ||
        request.kind != ARCHIVE_RENEW)
        return false;
    o = write_fence_operation(
        value, WRITE_FENCE_EXTEND,
        request.from ? request.from + s->map->archive_fence_ms : 0);
    if (request.to == s->map->role.epoch + 1 &&
        s->map->role.kind == CLUSTER_PRIMARY)
        o = gate_operation(value, close);
    startup_wait_on_renewal(s, r, request.from);
    write.operation = &o;
    write.session = &none;
    write.asked = OP_ARCHIVE;
    if (s->stopping)
        replies_refuse(s, q->from, OP_ARCHIVE, r->group, STATUS_NOT_LEADER, fx);
    else
        propose_write(s, r, &write, fx);
    return true;
}

bool fence_keeper_awaits_agent(const struct shard *s, const struct replica *r)
{
    const struct gate *g = &r->machine.gate;

    return s->map->archive_fence_ms && g->mode == GATE_OPEN &&
           g->writable_until_ms <= r->applied_clock_ms;
}

bool fence_keeper_refuses(const struct shard *s, const struct replica *r)
{
    const struct gate *g = &r->machine.gate;
    const bool closed = g->mode == GATE_CLOSED &&
                        s->map->role.kind == CLUSTER_PRIMARY &&
                        g->epoch == role_driver_closing_epoch(s->map);

    return (closed ||
            (g->writable_until_ms && fence_keeper_awaits_agent(s, r))) &&
           fence_keeper_has_slots(r);
}
