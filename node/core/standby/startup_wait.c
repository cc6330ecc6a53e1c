/* startup_wait.c - see startup_wait.h. */
#include "node/core/standby/startup_wait.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"

/* A shard that has started with an old map must not end the others' wait. It
 * has the current map after this time. */
enum { CATCH_UP_MS = 5000 };

bool startup_wait_blocks(const struct shard *s)
{
    const struct startup_wait *w = &s->jobs->startup;

    return !w->over && w->applies && map_startup_wait(s->map);
}

void startup_wait_end(struct shard *s, const char *reason)
{
    if (startup_wait_blocks(s))
        log_info("startup_wait_ended", "reason=%s", reason);
    s->gossip_now |= !s->jobs->startup.over && map_startup_wait(s->map);
    s->jobs->startup.over = true;
}

void startup_wait_check(struct shard *s)
{
    struct startup_wait *w = &s->jobs->startup;
    const uint64_t wait_ms = map_startup_wait(s->map);

    for (unsigned i = 0; !w->since.ms && i < s->map->n_groups; i++)
        if (shard_leader_node(s, s->map->groups[i].id))
            w->since = s->now;
    if (w->since.ms &&
        instant_since(s->now, w->since).ms >= (wait_ms ? wait_ms : CATCH_UP_MS))
        startup_wait_end(s, "timeout");
}

/* The reply to the first renewal has a reading that no earlier process can have
 * given out. */
void startup_wait_on_renewal(struct shard *s, struct replica *r,
                             uint64_t from_ms)
{
    uint64_t *first_ms = &r->jobs->first_renewal_ms;

    if (!*first_ms && timekeeper_stamp(s, r, first_ms))
        *first_ms = MAX_OF(*first_ms, r->applied_clock_ms + 1);
    else if (*first_ms && from_ms >= *first_ms)
        startup_wait_end(s, "agent");
}
