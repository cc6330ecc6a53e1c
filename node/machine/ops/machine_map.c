/* machine_map.c - MAP: one change of the cluster map; NODE_UPDATE: a node's
 * addresses; MEMBERS: which map the group's members follow. See
 * machine_state.h.
 *
 * The record of MEMBERS: u8 format | 7 x 0 | u64 epoch. */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "proto/base/planted.h"
#include "proto/levels.h"
#include "proto/map/map_change.h"

enum { RECORD_FORMAT = 1, RECORD_BYTES = 16 };

enum status machine_map_known(const struct machine *m,
                              const struct operation *o)
{
    struct map_change c;

    (void)m;
    if (map_change_decode(o->value, &c) != STATUS_OK)
        return STATUS_WRONG_VERSION;
    /* Stop this replica at a feature level that it does not know. Newer
     * replicas apply the change, so rejecting it would make them diverge. */
    return c.kind == MAP_LEVEL && c.value > FEATURE_LEVEL
               ? STATUS_WRONG_VERSION
               : STATUS_OK;
}

void machine_map(struct doing *d, const struct operation *o, struct result *r)
{
    struct cluster_map *map = d->m->map;
    uint64_t before = map->epoch;
    const bool had_guards = map->level >= LEVEL_OF_GUARDS;
    struct map_change c;

    if (map_change_decode(o->value, &c) != STATUS_OK)
        assert(!"a change that machine_needs() did not let pass");
    if (PLANTED(EPOCH_UNCHECKED))
        c.epoch = 0;
    r->status = map_change_apply(map, &c, &r->argument, NULL);
    r->version = map->epoch;
    if (!had_guards && map->level >= LEVEL_OF_GUARDS)
        map->guards_since_ms = d->s->clock_ms;
    if (map->epoch != before)
        machine_map_changed(d->m, d->s);
}

void machine_node_update(struct doing *d, const struct operation *o,
                         struct result *r)
{
    struct cluster_map *map = d->m->map;
    uint64_t before = map->epoch;
    struct map_node node;

    r->status = map_node_decode(o->value, &node);
    if (r->status == STATUS_OK)
        r->status = map_node_move(map, &node);
    if (r->status == STATUS_OK && map->epoch != before)
        machine_map_changed(d->m, d->s);
}

void machine_members(struct doing *d, const struct operation *o,
                     struct result *r)
{
    uint8_t *at;

    (void)r;
    if (o->argument <= d->m->members_epoch)
        return;
    d->m->members_epoch = o->argument;
    at = write_set_put_reserve(&d->s->set, layout_single_key(LAYOUT_MEMBERS),
                               RECORD_BYTES);
    memset(at, 0, 8);
    at[0] = RECORD_FORMAT;
    put_u64(at + 8, o->argument);
}

enum status machine_members_load(struct machine *m, struct slice value)
{
    if (!value.size)
        return STATUS_CORRUPT;
    if (value.data[0] != RECORD_FORMAT)
        return STATUS_WRONG_VERSION;
    if (value.size != RECORD_BYTES)
        return STATUS_CORRUPT;
    m->members_epoch = get_u64(value.data + 8);
    return STATUS_OK;
}
