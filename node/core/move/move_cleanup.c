/* move_cleanup.c - deletes the keys that a move has left in a group that does
 * not own their slots. See mover.h and node/machine/move/move_cleanup.h. */
#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "proto/map/map_move.h"

enum { REST_MS = 10, REFUSED_MS = 200 };

static void restart_scan(struct group_mover *g)
{
    buf_clear(&g->from);
    g->found = false;
}

/* Proposes the final step of a move that a recovery has removed from the map
 * (recover.h), because no target group will request it. */
static void end_orphaned_move(struct shard *s, struct replica *r, uint64_t id,
                              struct effects *fx)
{
    const struct move_step clean = {.kind = MOVE_STEP_CLEAN, .id = id};
    struct operation o = {.op = OP_MOVE};
    struct buf value = {0};

    if (r->jobs->mover.proposed)
        return;
    move_step_encode(&clean, &value);
    o.value = buf_slice(&value);
    r->jobs->mover.proposed = propose_own(s, r, &o, RECEIVER_MOVER, fx);
    buf_release(&value);
}

void move_cleanup_turn(struct shard *s, struct replica *r, struct effects *fx)
{
    const struct move_copy what = {.group = r->group, .waste = true};
    struct group_mover *g = &r->jobs->mover;
    const struct move *m = &r->machine.move;

    if (!move_has_leftovers(m)) {
        g->waste = 0;
        g->clean = false;
        return;
    }
    if (g->waste != m->id) {
        g->waste = m->id;
        g->clean = false;
        restart_scan(g);
    }
    if (g->clean && m->id < s->map->next_move && !map_move_find(s->map, m->id))
        end_orphaned_move(s, r, m->id, fx);
    if (g->clean || g->looking || g->discarding)
        return;
    if (!instant_reached(s->now, g->look_at)) {
        mover_wake_by(s, g->look_at);
        return;
    }
    g->looking = mover_copy(s, &what, m->id, 0, buf_slice(&g->from), fx);
    g->look_at = instant_add(s->now, MS(g->looking ? REST_MS : REFUSED_MS));
    if (!g->looking)
        mover_wake_by(s, g->look_at);
}

void move_cleanup_found(struct shard *s, struct replica *r,
                        const struct event *e, struct effects *fx)
{
    struct group_mover *g = &r->jobs->mover;
    struct operation o = {.op = OP_DISCARD, .argument = g->waste,
                          .value = e->copied.bytes};

    g->looking = false;
    mover_wake_by(s, s->now);
    if (e->copied.status != STATUS_OK || r->role != GROUP_LEADER) {
        g->look_at = instant_add(s->now, MS(REFUSED_MS));
        return;
    }
    if (o.value.size) {
        g->found = true;
        g->discarding = propose_own(s, r, &o, RECEIVER_MOVER, fx);
        if (!g->discarding)
            return; /* retry the same range */
    }
    g->progress++;
    buf_clear(&g->from);
    buf_append(&g->from, e->copied.next.data, e->copied.next.size);
    if (g->from.size)
        return;
    g->clean = !g->found;
    restart_scan(g);
}
