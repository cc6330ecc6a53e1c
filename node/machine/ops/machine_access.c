/* machine_access.c - ACCESS: changes users and roles. See machine_state.h.
 *
 * They are stored as one document (proto/auth/access.h). Each change raises the
 * map's epoch and records it in the map, which notifies all nodes. The
 * frontends check the sender's rights; this code does not. */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "proto/auth/access_change.h"
#include "proto/map/map_change.h"
#include "proto/old_levels.h"

enum status machine_access_known(const struct machine *m,
                                 const struct operation *o)
{
    struct access_change c;

    (void)m;
    return access_change_decode(o->value, &c) == STATUS_OK
               ? STATUS_OK
               : STATUS_WRONG_VERSION;
}

static enum status end_restore(struct cluster_map *map, struct slice body)
{
    const struct map_change c = {.kind = MAP_RESTORED,
                                 .value = get_u32(body.data),
                                 .replica = get_u32(body.data + 4)};

    return map->restoring ? map_change_apply(map, &c, NULL, NULL)
                          : STATUS_INVALID;
}

/* The map's level changes in this same log, so all replicas agree on it. An
 * outdated change passes, to be refused as BUSY like in earlier releases. */
static enum status check_level(const struct machine *m,
                               const struct access_change *c)
{
    if (m->map->level < LEVEL_OF_ACCESS)
        return STATUS_WRONG_VERSION;
    return c->epoch == access_epoch(buf_slice(&m->access))
               ? access_change_check_level(c, m->map->level)
               : STATUS_OK;
}

/* Only a primary changes users, but nodes must be able to join, to repair the
 * document and to require logins in any role. A new standby may protect itself
 * until it has loaded the primary's users. */
static bool role_allows(const struct cluster_map *map,
                        enum access_change_kind kind)
{
    return map->role.kind == CLUSTER_PRIMARY || map->restoring ||
           kind == ACCESS_TICKET || kind == ACCESS_REPLACE ||
           kind == ACCESS_LOGINS;
}

void machine_access(struct doing *d, const struct operation *o,
                    struct result *r)
{
    struct machine *m = d->m;
    uint64_t epoch = m->map->epoch + 1;
    struct access_change c;
    struct buf after = {0};

    if (access_change_decode(o->value, &c) != STATUS_OK)
        assert(!"a change that machine_needs() did not let pass");
    r->status =
        role_allows(m->map, c.kind) ? check_level(m, &c) : STATUS_READONLY;
    if (r->status == STATUS_OK)
        r->status =
            access_change_apply(buf_slice(&m->access), &c, epoch, &after, NULL);
    if (r->status == STATUS_OK && c.kind == ACCESS_RESTORED)
        r->status = end_restore(m->map, c.body);
    if (r->status == STATUS_OK && after.size) {
        buf_clear(&m->access);
        buf_append(&m->access, after.data, after.size);
        write_set_put(&d->s->set, layout_single_key(LAYOUT_ACCESS),
                      buf_slice(&after));
        m->map->epoch = m->map->access_epoch = epoch;
        machine_map_changed(m, d->s);
    }
    r->version = access_epoch(buf_slice(&m->access));
    buf_release(&after);
}

enum status machine_access_load(struct machine *m, struct slice value)
{
    struct access a;
    enum status st = access_decode(value, &a, NULL);

    access_release(&a);
    if (st != STATUS_OK || !value.size)
        return st == STATUS_WRONG_VERSION ? st : STATUS_CORRUPT;
    buf_append(&m->access, value.data, value.size);
    return STATUS_OK;
}
