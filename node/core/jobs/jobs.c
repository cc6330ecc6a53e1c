/* jobs.c - see jobs.h. */
#include "node/core/jobs/jobs.h"

#include <stdlib.h>

#include "node/core/jobs/fitness/fitness.h"
#include "node/core/jobs/leader_transfer.h"
#include "node/core/shard_state.h"
#include "proto/base/planted.h"

struct jobs *jobs_new(void)
{
    struct jobs *j = xcalloc(1, sizeof *j);

    j->reaper.next_look = INSTANT_NEVER;
    j->reclaimer.next = INSTANT_NEVER;
    j->tenancy.next = INSTANT_NEVER;
    j->evictor.next = INSTANT_NEVER;
    j->spread.next = INSTANT_NEVER;
    j->tenancy.next_recount = INSTANT_NEVER;
    j->leaving.next = INSTANT_NEVER;
    j->members.next = INSTANT_NEVER;
    j->controller = controller_new();
    j->verify.next = INSTANT_NEVER;
    j->mover.next = INSTANT_NEVER;
    j->users.next = INSTANT_NEVER;
    j->map_sync.next = INSTANT_NEVER;
    j->cuts.next = INSTANT_NEVER;
    j->role.next = INSTANT_NEVER;
    j->pacing.next = INSTANT_NEVER;
    j->fitness = fitness_new();
    return j;
}

void jobs_free(struct jobs *j)
{
    quotas_release(&j->tenancy.quotas);
    buf_release(&j->tenancy.questions);
    evictor_release(&j->evictor);
    spread_release(&j->spread);
    controller_free(j->controller);
    mover_release(&j->mover);
    cut_driver_release(&j->cuts);
    archive_replies_release(&j->archive_replies);
    reclaimer_release(&j->reclaimer);
    buf_release(&j->users.document);
    buf_release(&j->users.told);
    free(j->fitness);
    free(j);
}

struct group_jobs *group_jobs_new(void)
{
    return xcalloc(1, sizeof(struct group_jobs));
}

void group_jobs_free(struct group_jobs *j)
{
    keyspaces_release(&j->told);
    buf_release(&j->leaving);
    group_verify_release(&j->verify);
    group_mover_release(&j->mover);
    group_reclaimer_release(&j->reclaimer);
    buf_release(&j->restore);
    free(j);
}

/* The drivers read the meta replica's map. A new leader may apply a map that
 * its shard already has from a peer, and no jobs_map() follows then. */
static void wake_drivers(struct shard *s, const struct replica *r)
{
    const struct cluster_map *map = r->machine.map;

    if (r->group || r->role != GROUP_LEADER || !map ||
        map->epoch == s->jobs->meta_epoch)
        return;
    s->jobs->meta_epoch = map->epoch;
    if (map->epoch > s->map->epoch)
        return;
    cut_driver_wake(s);
    role_driver_wake(s);
}

void jobs_applied(struct shard *s, struct replica *r)
{
    wake_drivers(s, r);
    reaper_applied(s, r);
    reclaimer_applied(s, r);
    leaving_applied(s, r);
    tenancy_applied(s, r);
    evictor_wake(s);
}

void jobs_role(struct shard *s, struct replica *r)
{
    /* Propose the keyspace settings again, as proposals of an earlier term may
     * have been lost. */
    if (r->role == GROUP_LEADER && !PLANTED(TOLD_BEFORE))
        tenancy_tell_again(r);
    reaper_role(s, r);
    reclaimer_role(s, r);
    evictor_review(s, r);
    members_role(s, r);
    verify_role(s, r);
    mover_role(s, r);
    slowdown_role(s);
    cut_driver_wake(s);
    role_driver_wake(s);
    spread_again(s);
}

void jobs_map(struct shard *s)
{
    leader_transfer_map(s);
    tenancy_map(s);
    evictor_review(s, NULL);
    reaper_map(s);
    members_map(s);
    verify_map(s);
    mover_map(s);
    cut_driver_wake(s);
    role_driver_wake(s);
    spread_again(s);
}
