/* backup.c - see backup.h. */
#include "tests/sim/faults/backup.h"

#include <assert.h>
#include <stdlib.h>

struct backup {
    uint8_t directory[ID_BYTES];
    struct lineage lineage;
    struct buf boots;
    struct cluster_map *map;
    struct disk disk;
    struct sim_replica replicas[CLUSTER_GROUPS_MAX]; /* what is on disk */
    unsigned n_replicas;
};

static struct mem_store *flushed(const struct mem_store *from)
{
    struct mem_store *s = xcalloc(1, sizeof *s);

    mem_table_copy(&s->flushed, &from->flushed);
    mem_table_copy(&s->live, &from->flushed);
    return s;
}

struct backup *backup_take(const struct sim_node *n)
{
    struct backup *b = xcalloc(1, sizeof *b);

    memcpy(b->directory, n->directory, ID_BYTES);
    b->lineage = n->lineage;
    boots_encode(&n->boots, &b->boots);
    b->map = map_copy(n->map);
    disk_copy(&b->disk, &n->disk);
    b->n_replicas = n->n_replicas;
    for (unsigned i = 0; i < n->n_replicas; i++) {
        const struct sim_replica *r = &n->replicas[i];
        b->replicas[i] = (struct sim_replica){
            .group = r->group, .id = r->id, .epoch = r->epoch,
            .aside = r->aside,
            .current = flushed(r->current), .unreadable = r->unreadable};
        memcpy(b->replicas[i].install_id, r->install_id,
               WAL_INSTALL_ID_BYTES);
    }
    return b;
}

void backup_free(struct backup *b)
{
    if (!b)
        return;
    for (unsigned i = 0; i < b->n_replicas; i++)
        mem_store_free(b->replicas[i].current);
    disk_release(&b->disk);
    map_free(b->map);
    buf_release(&b->boots);
    free(b);
}

void backup_restore(struct cluster *c, struct sim_node *n, struct backup *b)
{
    bool full = n->disk.full, decoded;

    assert(!n->up && n->victim);
    for (unsigned i = 0; i < n->n_replicas; i++) {
        mem_store_free(n->replicas[i].current);
        snapshot_wipe(&n->replicas[i]);
        wal_salvage_free(n->replicas[i].salvage);
    }
    memcpy(n->replicas, b->replicas, sizeof n->replicas);
    n->n_replicas = b->n_replicas;
    b->n_replicas = 0;
    disk_release(&n->disk);
    n->disk = b->disk;
    n->disk.full = full;
    b->disk = (struct disk){0};
    map_free(n->map);
    n->map = b->map;
    b->map = NULL;
    boots_release(&n->boots);
    decoded = boots_decode(&n->boots, buf_slice(&b->boots));
    assert(decoded);
    memcpy(n->directory, b->directory, ID_BYTES);
    n->lineage = b->lineage;
    backup_free(b);
    if (c->judge.forgot)
        c->judge.forgot(c->judge.arg, n);
}

bool backup_outlived(const struct cluster *c, const struct sim_node *n,
                     const struct backup *b)
{
    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct boot met = boots_last(&c->nodes[i].boots, n->id);
        if (!c->nodes[i].victim && lineage_knows(&b->lineage, &met))
            return false;
    }
    return true;
}
