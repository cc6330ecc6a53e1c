/* assignments.c - see assignments.h. */
#include "node/front/redis/sentinel/assignments.h"

#include <assert.h>

#include "proto/base/planted.h"
#include "proto/base/sorted.h"

static void drop_unlisted(struct sentinel_assignments *a)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < a->n; i++)
        if (a->v[i].listed)
            a->v[kept++] = a->v[i];
    a->n = kept;
}

/* Stores `entry`, unless the existing one wins or there is no room. */
static void put(struct sentinel_assignments *a,
                struct sentinel_assignment entry)
{
    unsigned at = SORTED_PLACE(a->v, a->n, hash, entry.hash);
    struct sentinel_assignment *old = a->v + at;

    if (at < a->n && old->hash == entry.hash) {
        if (entry.version != old->version ? entry.version < old->version
                                          : entry.node <= old->node)
            return;
        entry.listed |= old->listed;
    } else if (a->n < SENTINEL_ASSIGNMENTS_MAX) {
        memmove(old + 1, old, (a->n++ - at) * sizeof *old);
    } else {
        return;
    }
    *old = entry;
    a->changes++;
}

/* Marks the name as listed, and assigns it to `node` unless that is NULL. */
static void assign(struct sentinel_assignments *a, struct slice name,
                   const struct sentinel_node *node)
{
    uint32_t hash = sentinel_view_hash(name);
    struct sentinel_assignment *old = SORTED_FIND(a->v, a->n, hash, hash);
    uint32_t lowest = a->has_merged ? 1 : 0;

    if (old)
        old->listed = true;
    if (node && (!old || old->node != node->id || old->version < lowest))
        put(a, (struct sentinel_assignment){
                   hash, node->id, old ? old->version + 1 : lowest, true});
}

const struct sentinel_node *
sentinel_assignments_master(const struct sentinel_assignments *a,
                            const struct sentinel_view *v, struct slice name)
{
    const struct sentinel_assignment *entry =
        SORTED_FIND(a->v, a->n, hash, sentinel_view_hash(name));
    const struct sentinel_node *node =
        entry ? sentinel_view_keeper(v, entry->node) : NULL;

    return node && !PLANTED(MASTER_NAME_RETURNS)
               ? node
               : sentinel_view_choose(v, name);
}

void sentinel_assignments_unlist(struct sentinel_assignments *a)
{
    if (a->n > SENTINEL_ASSIGNMENTS_MAX - SENTINEL_NAMES_MAX)
        drop_unlisted(a);
    for (unsigned i = 0; i < a->n; i++)
        a->v[i].listed = false;
}

void sentinel_assignments_update(struct sentinel_assignments *a,
                                 const struct sentinel_view *v,
                                 struct slice name)
{
    assign(a, name,
           v->confirmed ? sentinel_assignments_master(a, v, name) : NULL);
}

bool sentinel_assignments_rebalance(struct sentinel_assignments *a,
                                    const struct sentinel_view *v,
                                    struct slice name)
{
    const struct sentinel_node *from = sentinel_assignments_master(a, v, name);

    assert(v->confirmed);
    assign(a, name, sentinel_view_home(v, name));
    return sentinel_assignments_master(a, v, name) != from;
}

void sentinel_assignments_encode(const struct sentinel_assignments *a,
                                 struct buf *out)
{
    for (unsigned i = 0; i < a->n; i++) {
        if (!a->v[i].listed)
            continue;
        buf_u32(out, a->v[i].hash);
        buf_u32(out, a->v[i].node);
        buf_u32(out, a->v[i].version);
    }
}

void sentinel_assignments_merge(struct sentinel_assignments *a,
                                struct slice encoded)
{
    struct reader r = reader_of(encoded);

    a->has_merged = true;
    while (reader_left(&r) >= SENTINEL_ASSIGNMENT_BYTES) {
        struct sentinel_assignment entry = {.hash = reader_u32(&r)};
        entry.node = reader_u32(&r);
        entry.version = reader_u32(&r);
        put(a, entry);
    }
}
