/* catalog.c - see catalog.h. */
#include "node/machine/standby/catalog.h"

#include "node/machine/machine_state.h"
#include "proto/auth/access.h"
#include "proto/levels.h"
#include "proto/map/map_recover.h"
#include "proto/old_levels.h"
#include "proto/op/keyspace.h"

/* ---- keyspaces and settings ---- */

static bool lists(const struct backup_manifest *catalog, uint32_t keyspace)
{
    for (unsigned i = 0; i < catalog->n_keyspaces; i++)
        if (catalog->keyspaces[i].id == keyspace)
            return true;
    return false;
}

static enum status drop_unlisted(struct cluster_map *map,
                                 const struct backup_manifest *catalog)
{
    const struct keyspace_change drop = {.action = KEYSPACE_DROP};
    unsigned unlisted = 0;
    enum status st = STATUS_OK;
    uint32_t id;

    for (unsigned i = 0; i < map->n_keyspaces && st == STATUS_OK; i++) {
        const struct map_keyspace *k = &map->keyspaces[i];
        if (lists(catalog, k->id))
            continue;
        unlisted++;
        if (k->state == KEYSPACE_ACTIVE)
            st = keyspace_apply(map, slice_str(k->name), &drop, &id);
    }
    if (st == STATUS_OK && unlisted + catalog->n_keyspaces > KEYSPACE_COUNT_MAX)
        return STATUS_BUSY;
    return st;
}

static enum status put_keyspace(struct cluster_map *map, struct map_keyspace k)
{
    const struct map_keyspace *own = map_keyspace_find(map, k.id);
    bool same;
    enum status st;

    /* Pages may reach a group before it knows that it must count their keys. */
    k.counted_late = own && own->counted ? own->counted_late : k.counted;
    k.counted |= own && own->counted;
    st = keyspace_restore(map, &k, &same);
    map->epoch += !same;
    return st;
}

static void put_settings(struct cluster_map *map,
                         const struct backup_manifest *catalog)
{
    const struct archive_settings settings = archive_catalog_settings(catalog);
    const uint64_t forced = settings.forced;

    if (map->level >= LEVEL_OF_ROLE_RECOVERY) {
        map->epoch += map->startup_wait_ms != settings.startup_wait_ms;
        map->startup_wait_ms = settings.startup_wait_ms;
    }
    map->epoch += map->notify != catalog->notify ||
                  map->next_keyspace < catalog->next_keyspace ||
                  map->next_together < catalog->next_together ||
                  map->role.forced < forced;
    map->notify = catalog->notify;
    map->next_keyspace = MAX_OF(map->next_keyspace, catalog->next_keyspace);
    map->next_together = MAX_OF(map->next_together, catalog->next_together);
    map->role.forced = MAX_OF(map->role.forced, forced);
}

/* ---- users ---- */

/* A user's `created` is an epoch of the primary's map, and tells it from a
 * later user of the same name. This map must not reach that epoch later. One
 * that lies beyond a recovery's leap is out of reach anyway. */
static void skip_used_epochs(struct cluster_map *map, const struct access *a)
{
    const uint64_t limit = map->epoch + MAP_LEAP / 4;

    for (unsigned i = 0; i < a->n_users; i++)
        if (a->users[i].created < limit)
            map->epoch = MAX_OF(map->epoch, a->users[i].created);
}

/* Writes the new document to `out`, unless it would equal `own_bytes`. */
static void put_users(struct cluster_map *map, struct slice own_bytes,
                      struct access *primary, struct buf *out)
{
    struct access own;
    bool same;

    if (access_decode(own_bytes, &own, NULL) != STATUS_OK)
        return; /* cannot fail: the machine stores only valid documents */
    primary->epoch = own.epoch;
    primary->n_tickets = own.n_tickets;
    memcpy(primary->tickets, own.tickets, sizeof own.tickets);
    access_encode(primary, out);
    if (out->size > ACCESS_BYTES_MAX)
        primary->n_tickets = 0;
    same = own_bytes.size ? slice_equal(buf_slice(out), own_bytes)
                          : !primary->guarded && !primary->n_roles;
    buf_clear(out);
    /* After its founding, a cluster may have yet to log its initial admin. */
    own.guarded |= own.epoch != map->access_epoch;
    /* A primary with only `requirepass` has no login to replace ours with. */
    same |= map->level >= LEVEL_OF_REQUIRED_LOGINS && own.n_users &&
            !primary->n_users;
    if (!same && (primary->guarded || !own.guarded)) {
        skip_used_epochs(map, primary);
        primary->epoch = map->access_epoch = ++map->epoch;
        access_encode(primary, out);
    }
    access_release(&own);
}

/* ---- the whole catalog ---- */

static enum status change_map(struct cluster_map *map, struct slice own_users,
                              const struct backup_manifest *catalog,
                              struct buf *users)
{
    struct access primary;
    enum status st = access_decode(buf_slice(&catalog->access), &primary, NULL);

    if (st == STATUS_OK)
        st = drop_unlisted(map, catalog);
    for (unsigned i = 0; i < catalog->n_keyspaces && st == STATUS_OK; i++)
        st = put_keyspace(map, catalog->keyspaces[i]);
    if (st == STATUS_OK) {
        put_settings(map, catalog);
        put_users(map, own_users, &primary, users);
        st = map_check(map, NULL);
    }
    access_release(&primary);
    return st == STATUS_OK || st == STATUS_BUSY || st == STATUS_TOO_LARGE ||
                   st == STATUS_WRONG_VERSION
               ? st
               : STATUS_CORRUPT;
}

/* Takes `map`. */
static void install(struct doing *d, struct cluster_map *map,
                    struct slice users)
{
    struct machine *m = d->m;
    const struct cluster_map old = *m->map;

    /* A pending EFFECT_MAP_SAVE may borrow m->map, so keep its address. */
    *m->map = *map;
    *map = old;
    map_free(map);
    machine_map_changed(m, d->s);
    if (!users.size)
        return;
    buf_clear(&m->access);
    buf_append(&m->access, users.data, users.size);
    write_set_put(&d->s->set, layout_single_key(LAYOUT_ACCESS), users);
}

enum status catalog_apply(struct doing *d, struct slice bytes,
                          struct archive_settings *settings)
{
    struct backup_manifest catalog;
    struct buf users = {0};
    struct cluster_map *map;
    enum status st = archive_catalog_decode(bytes, &catalog);

    if (st != STATUS_OK)
        return st == STATUS_WRONG_VERSION ? st : STATUS_CORRUPT;
    if (catalog.level > d->m->map->level) { /* as replicas of that level do */
        backup_manifest_release(&catalog);
        return STATUS_WRONG_VERSION;
    }
    *settings = archive_catalog_settings(&catalog);
    map = map_copy(d->m->map);
    st = change_map(map, buf_slice(&d->m->access), &catalog, &users);
    if ((st == STATUS_OK || st == STATUS_BUSY) &&
        map->epoch != d->m->map->epoch)
        install(d, map, buf_slice(&users));
    else
        map_free(map);
    buf_release(&users);
    backup_manifest_release(&catalog);
    return st;
}
