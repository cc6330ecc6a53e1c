/* machine_recover.c - RECOVER: a group continues from one replica after the
 * others are permanently lost. See machine_state.h.
 *
 * Lost entries may have issued versions and fencing tokens to clients, so new
 * ones start far higher. So do tree IDs, because trees may have moved to other
 * groups. */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "proto/map/map_recover.h"

/* A recovery skips the versions of this many log entries. Each entry spans 2^10
 * versions. */
#define ENTRIES_BEYOND (VERSION_LEAP >> 10)

enum status machine_recover_known(const struct machine *m,
                                  const struct operation *o)
{
    struct cluster_map *map;
    enum status st;

    if (m->group)
        return o->value.size == SLOT_TABLE_BYTES + 8 ||
                       o->value.size == SLOT_TABLE_BYTES + 16
                   ? STATUS_OK
                   : STATUS_WRONG_VERSION;
    st = map_decode(o->value, &map);
    map_free(map);
    return st == STATUS_OK ? STATUS_OK : STATUS_WRONG_VERSION;
}

static void take_map(struct doing *d, struct slice value, struct result *r)
{
    struct cluster_map *map, before = *d->m->map;

    if (map_decode(value, &map) != STATUS_OK)
        assert(!"a map that machine_needs() did not let pass");
    r->status = map->epoch > before.epoch ? STATUS_OK : STATUS_NOT_MET;
    if (r->status == STATUS_OK) {
        /* Swap in place, because a pending save may still point to the map. */
        *d->m->map = *map;
        *map = before;
        machine_map_changed(d->m, d->s);
    }
    map_free(map);
}

void machine_recover(struct doing *d, const struct operation *o,
                     struct result *r)
{
    struct machine *m = d->m;
    uint64_t above;

    if (!m->group) {
        take_map(d, o->value, r);
        return;
    }
    if (o->argument <= m->move.last) {
        r->status = STATUS_NOT_MET;
        return;
    }
    /* Continue far above both this group's versions and the one in the request,
     * because records may have come from a group with higher ones. */
    above = MAX_OF(get_u64(o->value.data + SLOT_TABLE_BYTES) >> 10,
                   d->s->index + m->version_offset);
    m->version_offset = above + ENTRIES_BEYOND - d->s->index;
    if (o->value.size > SLOT_TABLE_BYTES + 8)
        machine_trees_beyond(
            d, m->trees + get_u64(o->value.data + SLOT_TABLE_BYTES + 8));
    if (!PLANTED(SEAL_SURVIVES_RECOVER))
        images_stop(d); /* the archive may have entries that were lost */
    machine_settle(d, o->value.data, o->argument);
}
