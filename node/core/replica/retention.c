/* retention.c - see retention.h. */
#include "node/core/replica/retention.h"

#include "node/core/shard_state.h"
#include "raft/group_retain.h"

enum {
    /* Log worth retaining even for the smallest store. */
    BYTES_MIN = 64 << 20,
    /* Log retained during a snapshot, even on the smallest disk. */
    SNAPSHOT_BYTES_MIN = 1 << 30,
    /* Log retained during a snapshot, as a multiple of the store's size. It is
     * generous because restarting a snapshot is costly. */
    SNAPSHOT_STORES = 4,
    MEMORY_SHARE = 8,
    /* Memory per entry in the group's tail and the WAL's index. Both arrays may
     * be half empty. */
    ENTRY_MEMORY_BYTES = 128,
    REWRITE_ENTRIES_MAX = 8192,
    REWRITE_BYTES_MAX = 8 << 20,
    /* The assumed cost of a snapshot: a fixed part, and its rate. */
    SNAPSHOT_MS = 2000,
    SNAPSHOT_BYTES_PER_MS = 32 << 10,
};

struct group_retention retention_limits(const struct cluster_map *map,
                                        uint64_t store_bytes,
                                        uint64_t free_bytes)
{
    uint64_t worthwhile = MAX_OF(store_bytes, (uint64_t)BYTES_MIN);
    uint64_t snapshot = MIN_OF(SNAPSHOT_STORES * store_bytes, free_bytes);

    return (struct group_retention){
        .time = MS(map->replace_after_ms),
        .bytes_max = MIN_OF(worthwhile, free_bytes / 3),
        .snapshot_bytes_max = MAX_OF(snapshot, (uint64_t)SNAPSHOT_BYTES_MIN),
    };
}

duration retention_replay_max(uint64_t store_bytes)
{
    return MS(SNAPSHOT_MS + store_bytes / SNAPSHOT_BYTES_PER_MS);
}

uint64_t retention_entries_max(uint64_t memory_bytes)
{
    return memory_bytes / MEMORY_SHARE / ENTRY_MEMORY_BYTES;
}

/* `free_bytes` does not include the space that the excess occupies. So a limit
 * of free_bytes / 3 gives the excess a quarter of the two combined. */
enum log_keep retention_keep(uint64_t excess_bytes, uint64_t free_bytes)
{
    if (excess_bytes > MAX_OF(free_bytes, (uint64_t)SNAPSHOT_BYTES_MIN))
        return KEEP_NOTHING;
    return excess_bytes > free_bytes / 3 ? KEEP_SNAPSHOTS : KEEP_TRAILING;
}

struct group_retention retention_of(const struct shard *s,
                                    const struct replica *r)
{
    if (s->o.retention)
        return *s->o.retention;
    return s->o.retained_entries_max
               ? retention_limits(s->map, r->store_bytes, s->free_bytes)
               : (struct group_retention){0};
}

bool retention_is_large(const struct shard *s, const struct replica *r)
{
    uint64_t bytes = group_retained_bytes(r->raft);

    return bytes && retention_of(s, r).time.ms &&
           (bytes > REWRITE_BYTES_MAX || bytes > s->o.group_flush_bytes / 4 ||
            bytes * s->map->n_groups > s->o.node_flush_bytes ||
            r->flushed > group_first(r->raft) + REWRITE_ENTRIES_MAX);
}

uint64_t retention_release(const struct replica *r, uint64_t index,
                           struct effects *fx)
{
    index = MIN_OF(index, r->flushed);
    effects_add(fx, EFFECT_RELEASE, r->group)->release.index = index;
    return index;
}

uint64_t retention_release_replicated(const struct shard *s, struct replica *r,
                                      struct effects *fx)
{
    const struct group_retention limits = retention_of(s, r);
    uint64_t index;

    if (r->mode != REPLICA_SERVING || !limits.time.ms)
        return 0;
    /* The last flushed entry stays, because a snapshot's log begins there. */
    index = MIN_OF(group_first_needed(r->raft), group_spare(r->raft));
    if (index <= group_first(r->raft))
        return 0;
    index = retention_release(r, index - 1, fx);
    group_abandon(r->raft, index);
    return index;
}

void retention_tick(struct shard *s, struct replica *r, struct effects *fx)
{
    struct group_retention limits = retention_of(s, r);
    uint64_t first;

    if (!r->raft || r->mode != REPLICA_SERVING || !limits.time.ms)
        return;
    first = group_first(r->raft);
    group_retain(r->raft, s->now, &limits, &s->raft_fx);
    if (s->raft_fx.n)
        replica_carry(s, r, fx);
    if (r->raft && group_first(r->raft) > first)
        retention_release(r, group_first(r->raft) - 1, fx);
}
