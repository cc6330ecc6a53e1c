/* role_driver.c - see role_driver.h. */
#include "node/core/standby/role_driver.h"

#include <inttypes.h>

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "node/core/standby/fence_keeper.h"
#include "node/machine/standby/role_log.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"

enum { POLL_MS = 100, RETRY_MS = 500 };

/* ---- a data group's leader ---- */

static enum gate_mode mode_of(enum cluster_role role)
{
    return role == CLUSTER_PRIMARY   ? GATE_OPEN
           : role == CLUSTER_STANDBY ? GATE_STANDBY
                                     : GATE_CLOSED;
}

bool role_driver_update_group(struct shard *s, struct replica *r,
                              struct effects *fx)
{
    struct map_role role = s->map->role;
    struct group_role_job *job = &r->jobs->role;
    uint8_t value[GATE_COMMAND_BYTES];
    struct operation o;

    /* A recovered meta group may have lost the change that closed the group. */
    if (r->machine.gate.mode == GATE_CLOSED && role.kind == CLUSTER_PRIMARY)
        role.epoch = MAX_OF(role.epoch, s->map->recovered);
    if (r->machine.gate.epoch >= role.epoch)
        return true;
    if (role.kind == CLUSTER_DEMOTING && job->epoch != role.epoch)
        *job = (struct group_role_job){role.epoch,
                                       instant_add(s->now, MS(ROLE_DRAIN_MS))};
    if (r->sealed || recover_waits(s, r) ||
        (job->epoch == role.epoch && !instant_reached(s->now, job->again)))
        return false;
    o = gate_operation(value, (struct gate_command){.mode = mode_of(role.kind),
                                                    .epoch = role.epoch,
                                                    .version = role.version,
                                                    .clock_ms = role.clock_ms});
    if (fence_keeper_before_role(s, r, fx) &&
        propose_own_now(s, r, &o, RECEIVER_SPREAD, r->group, fx))
        *job = (struct group_role_job){role.epoch,
                                       instant_add(s->now, MS(RETRY_MS))};
    return false;
}

/* ---- the meta group's leader ---- */

uint32_t role_driver_lagging_group(const struct shard *s,
                                   const struct cluster_map *map)
{
    /* A recovery may have rolled back what a group reported before. */
    return map->role.epoch ? spread_lagging_group(
                                 s, MAX_OF(map->role.epoch, map->recovered))
                           : 0;
}

bool role_driver_status(const struct shard *s, struct standby_status *out)
{
    const struct replica *r = shard_find(s, 0);
    struct archive_status archive;
    uint32_t group;

    if (!cut_driver_status(s, &archive))
        return false;
    role_log_status(&r->machine, archive.now_ms, out);
    group = role_driver_lagging_group(s, r->machine.map);
    if (group) {
        archive.blocker_group = group;
        archive.blocker_node = shard_leader_node(s, group);
        archive.blocker =
            archive.blocker_node ? BLOCKER_ROLE : BLOCKER_NO_LEADER;
    }
    out->settled = !group;
    out->archive = archive;
    out->unchecked = out->startup_wait_ms && startup_wait_needs_agent(s);
    out->idle = s->jobs->cuts.idle;
    return true;
}

static bool propose_request(struct shard *s, struct replica *r,
                            const struct standby_request *request,
                            struct effects *fx)
{
    struct operation o = {.op = OP_CUT_LOG, .argument = CUT_LOG_REQUEST};
    struct buf value = {0};
    bool proposed;

    standby_request_encode(request, &value);
    o.value = buf_slice(&value);
    proposed = propose_own_now(s, r, &o, RECEIVER_NONE, 0, fx);
    buf_release(&value);
    return proposed;
}

void role_driver_on_closed_group(struct shard *s, struct replica *r,
                                 uint64_t epoch, struct effects *fx)
{
    const struct cluster_map *map = r->machine.map;
    const struct standby_request depose = {
        .kind = STANDBY_DEPOSE, .epoch = map->role.epoch,
        .generation = map->role.generation + 2}; /* as is usual: lineage.h */

    if (map->role.kind == CLUSTER_PRIMARY &&
        epoch >= role_driver_closing_epoch(map))
        propose_request(s, r, &depose, fx);
}

static void resume_if_due(struct shard *s, const struct standby_status *status,
                          struct effects *fx)
{
    const struct standby_request resume = {.kind = STANDBY_RESUME,
                                           .epoch = status->role.epoch};
    struct role_driver *d = &s->jobs->role;
    struct replica *r = shard_find(s, 0);
    bool recovered = role_log_is_recovered(&r->machine);

    if ((status->archive.now_ms < status->state.deadline_ms && !recovered) ||
        !instant_reached(s->now, d->resume_again) || r->sealed ||
        recover_waits(s, r) || PLANTED(DEMOTION_NEVER_ENDS))
        return;
    if (propose_request(s, r, &resume, fx)) {
        d->resume_again = instant_add(s->now, MS(RETRY_MS));
        log_warn("switch_canceled", "reason=%s",
                 recovered ? "recover" : "timeout");
    }
}

void role_driver_wake(struct shard *s)
{
    if (s->map->role.epoch && !s->o.shard)
        s->jobs->role.next = s->now;
}

void role_driver_turn(struct shard *s, struct effects *fx)
{
    struct role_driver *d = &s->jobs->role;
    struct standby_status status;

    if (!instant_reached(s->now, d->next))
        return;
    d->next = INSTANT_NEVER;
    if (d->logged_epoch != s->map->role.epoch)
        log_info("cluster_role", "role=%s generation=%" PRIu64,
                 cluster_role_name(s->map->role.kind), s->map->role.generation);
    d->logged_epoch = s->map->role.epoch;
    if (s->stopping || !role_driver_status(s, &status))
        return;
    if (!status.settled || status.role.kind == CLUSTER_DEMOTING)
        d->next = instant_add(s->now, MS(POLL_MS));
    if (status.settled)
        cut_driver_wake(s);
    else
        spread_ask(s);
    if (status.role.kind == CLUSTER_DEMOTING)
        resume_if_due(s, &status, fx);
}
