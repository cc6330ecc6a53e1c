/* start_init.c - creates a node's first stores and its log, during `cluster
 * init` (step CREATE) or a join. See start.h. */
#include "node/shell/start.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/machine/machine.h"
#include "node/shell/failpoint.h"
#include "node/shell/node.h"
#include "node/shell/store/stores.h"
#include "node/shell/wal/disk.h"
#include "node/shell/wal/walfiles.h"

static enum status ignore_log(void *arg UNUSED,
                              const struct wal_recovered *log UNUSED)
{
    return STATUS_OK;
}

void start_first_records(const struct cluster_map *map,
                         const struct map_group *g, struct write_set *set)
{
    struct machine machine;
    struct members members = {0};
    struct buf encoded = {0};
    struct group_record record = {
        .applied_index = 1,
        .applied_term = 1,
        .change_index = 1,
        .format_level = COMMAND_LEVEL,
    };
    size_t size;

    for (unsigned i = 0; i < g->n_replicas; i++)
        if (!members_add(&members, g->replicas[i].id, MEMBER_VOTER))
            abort(); /* map_check() rules this out */
    members_encode(&members, &encoded);
    record.members = buf_slice(&encoded);
    machine_init(&machine, g->id);
    machine_create(&machine, map, set);
    size = group_record_bytes(&record);
    group_record_write(write_set_put_reserve(set,
                                             layout_single_key(LAYOUT_GROUP),
                                             size),
                       &record);
    machine_release(&machine);
    buf_release(&encoded);
}

static enum status create_one(struct node *n, const struct cluster_map *map,
                              const struct map_group *g, char *error)
{
    struct write_set set = {0};
    enum status st;

    start_first_records(map, g, &set);
    st = stores_create(n, g->id, &set, error);
    write_set_release(&set);
    return st;
}

/* Creates the log, with the initial state of each group that `node` hosts. */
static enum status make_log(struct node *n, const struct cluster_map *map,
                            uint32_t node, char *error)
{
    static const uint8_t none[WAL_INSTALL_ID_BYTES];
    enum status st = walfiles_open(n, ignore_log, NULL, error);

    if (st != STATUS_OK)
        return st;
    for (unsigned i = 0; i < map->n_groups; i++) {
        uint32_t group = map->groups[i].id;
        struct wal_group_info info;
        if (!map_replica_on(&map->groups[i], node) ||
            wal_group(n->journal.wal, group, &info))
            continue; /* not ours, or left by an interrupted attempt */
        wal_reset(n->journal.wal, group, 1, 1, none, node_now_us());
        wal_vote(n->journal.wal, group, 1, 0, node_now_us());
    }
    st = disk_settle(n, false);
    if (st == STATUS_OK && FAILPOINT(CREATE_LOG_WRITTEN))
        st = STATUS_IO_ERROR;
    if (st != STATUS_OK)
        snprintf(error, DATADIR_ERROR_SIZE, "cannot write the log: %s",
                 status_text(st));
    /* Close the log; start_replicas() reopens it, as on any startup. */
    journal_release(&n->journal);
    return st;
}

enum status start_create_log(struct node *n, const struct cluster_map *map,
                             char *error)
{
    return make_log(n, map, 0, error);
}

enum status start_create(struct node *n, const struct cluster_map *map,
                         char *error)
{
    const struct map_node *self =
        map_node_of_directory(map, n->dir.directory);
    struct cluster_map *active = map_copy(map);
    enum status st = STATUS_OK;

    /* The meta group starts with the final map, in which all replicas exist. */
    map_activate(active);
    for (unsigned i = 0; i < map->n_groups && st == STATUS_OK; i++)
        if (map_replica_on(&map->groups[i], self->id))
            st = create_one(n, active, &map->groups[i], error);
    map_free(active);
    if (st == STATUS_OK && FAILPOINT(CREATE_STORES_MADE))
        st = STATUS_IO_ERROR;
    if (st != STATUS_OK)
        return st;
    return make_log(n, map, self->id, error);
}
