/* recover.c - see recover.h. */
#include "node/core/jobs/recover.h"

#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "proto/map/map_move.h"
#include "proto/map/map_recover.h"

enum {
    AGAIN_MS = 1000,
    /* Number of collection IDs that a recovery skips, so that none that the
     * lost log entries may have assigned is reused. */
    TREES_BEYOND = 1 << 28,
};

static void restart_as_survivor(struct shard *s, struct replica *r,
                                struct effects *fx)
{
    bool damaged = r->remains.last_term &&
                   (r->mode == REPLICA_QUARANTINED || r->mode == REPLICA_LOST);

    if (r->raft || damaged)
        replica_stop(s, r, REPLICA_FAILED, "it restarts from its disk as the "
                                           "only replica, for recovery", fx);
    if (damaged) {
        r->reopen = r->remains.store_damaged; /* clears a compaction's error */
        r->remains = (struct remains){0};
    }
    if (r->mode != REPLICA_FAILED)
        return;
    r->restarts = 0;
    r->restart_at = s->now;
    shard_wake_by(&s->next_stall, s->now);
}

void recover_map(struct shard *s, struct effects *fx)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        const struct map_group *g = map_group_find(s->map, r->group);
        const struct map_replica *row =
            g ? map_replica_on(g, s->o.node) : NULL;
        replica_follow_map(s, r);
        if (row && row->was == r->id)
            restart_as_survivor(s, r, fx);
    }
}

/* Returns true if the group was frozen for recovery (sealed) or was recovered
 * between its map entries `old` and `g`. The shard may have skipped maps in
 * between. */
static bool was_recovered(const struct map_group *g,
                          const struct map_group *old)
{
    bool back = g->sealed || old->sealed;

    for (unsigned i = 0; i < g->n_replicas; i++)
        back |= g->replicas[i].was && !map_replica_find(old, g->replicas[i].id);
    return back;
}

void recover_forget(struct shard *s, const struct cluster_map *before)
{
    for (unsigned i = 0; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];
        const struct map_group *old = map_group_find(before, g->id);
        if (!old || !was_recovered(g, old))
            continue;
        s->hints[i].node = 0;
        s->hints[i].term = 0;
        controller_forget_group(s, g->id);
        quotas_rewind_group(&s->jobs->tenancy.quotas, g->id);
    }
}

bool recover_waits(const struct shard *s, const struct replica *r)
{
    return r->group ? r->settle > r->machine.move.last
                    : r->machine.map &&
                          s->map->epoch >=
                              r->machine.map->epoch + MAP_LEAP / 2;
}

static void add_slots(const struct cluster_map *map, uint32_t group,
                      struct buf *out)
{
    const struct map_group *g = map_group_find(map, group);
    uint8_t *bits = buf_grow(out, SLOT_TABLE_BYTES);

    memset(bits, 0, SLOT_TABLE_BYTES);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (map->owner[s] == group)
            bits[s / 8] |= (uint8_t)(1u << (s % 8));
    buf_u64(out, g ? g->floor : 0);
    buf_u64(out, TREES_BEYOND);
}

/* Returns the last log index that counts as evidence of slot ownership. Entries
 * that the survivor has written during recovery do not count. */
static uint64_t claim_index(const struct shard *s, const struct replica *r)
{
    const struct map_group *g = map_group_find(s->map, r->group);
    uint64_t applied = r->raft ? r->applied : r->remains.applied;

    return g && g->settle == UINT64_MAX && g->floor ? MIN_OF(g->floor, applied)
                                                    : applied;
}

bool recover_claim(const struct shard *s, const struct replica *r,
                   struct claim *out)
{
    const struct move *m = &r->machine.move;
    bool leads = r->raft && !r->sealed && mover_leads(r);

    if (!r->group || !(r->raft || r->remains.last_term))
        return false;
    *out = (struct claim){
        .group = r->group,
        .final = leads && !r->jobs->mover.proposed,
        .open = r->raft ? !leads && group_last(r->raft) > r->applied
                        : r->remains.last_index > r->remains.applied,
        .version = (claim_index(s, r) + r->machine.version_offset) << 10,
        .move = m->phase == MOVE_NONE ? 0 : m->id,
        .other = m->phase == MOVE_NONE ? 0 : m->other,
        .frozen = m->phase == MOVE_FROZEN ? m->version : 0,
        .sent = m->phase == MOVE_IN,
        .sent_all = m->phase == MOVE_IN && m->done,
    };
    memcpy(out->owned.bits, r->slots, SLOT_TABLE_BYTES);
    if (out->move)
        memcpy(out->moving.bits, m->slots, SLOT_TABLE_BYTES);
    return true;
}

/* Returns true if `r` has leftover keys of a move that is no longer in the map.
 * No target group drives their cleanup. */
static bool has_lone_leftovers(const struct shard *s, const struct replica *r)
{
    const struct move *m = &r->machine.move;

    return move_has_leftovers(m) && mover_leads(r) &&
           !map_move_find(s->map, m->id);
}

/* Proposes the settings of the keyspaces that a move has imported keys into.
 * OP_RECOVER starts counting those keys, so the settings must precede it. */
static bool propose_keyspaces(struct shard *s, struct replica *r,
                              struct effects *fx)
{
    for (unsigned i = 0; i < r->machine.move.n_held; i++) {
        const struct map_keyspace *k =
            map_keyspace_find(s->map, r->machine.move.held[i].keyspace);
        if (k && k->state == KEYSPACE_ACTIVE && tenancy_tell(s, r, k, fx))
            return false;
    }
    return true;
}

void recover_turn(struct shard *s, struct replica *r, struct effects *fx)
{
    struct operation o = {.op = OP_RECOVER, .argument = r->settle};
    struct buf value = {0};

    if (has_lone_leftovers(s, r))
        mover_wake_by(s, s->now);
    if (!recover_waits(s, r) || r->settle == UINT64_MAX || !mover_leads(r) ||
        !instant_reached(s->now, r->jobs->recover_again) ||
        group_promised(r->raft, s->now) || /* an old lease may still hold */
        !propose_keyspaces(s, r, fx))
        return;
    if (r->group)
        add_slots(s->map, r->group, &value);
    else
        map_encode(s->map, &value);
    o.value = buf_slice(&value);
    if (propose_own(s, r, &o, RECEIVER_NONE, fx))
        r->jobs->recover_again = instant_add(s->now, MS(AGAIN_MS));
    buf_release(&value);
}
