/* replica_create.c - see replica_create.h. */
#include "node/shell/datadir/replica_create.h"

#include <stdlib.h>

#include "node/machine/change.h"
#include "node/shell/node.h"
#include "node/shell/post.h"
#include "node/shell/start.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"
#include "proto/base/log.h"

struct create_job {
    uv_work_t work;
    struct post post;
    struct node *n;
    uint32_t group;
    uint64_t replica;
    struct write_set first; /* the store's initial records */
    struct store *store;
    enum status status;
    char error[DATADIR_ERROR_SIZE];
    void (*done)(struct node *n, uint32_t group, bool made);
};

static void release(struct create_job *b)
{
    write_set_release(&b->first);
    free(b);
}

static void make(uv_work_t *w)
{
    struct create_job *b = w->data;
    uint8_t install_id[WAL_INSTALL_ID_BYTES];

    b->status = stores_create(b->n, b->group, &b->first, b->error);
    if (b->status == STATUS_OK)
        b->status = stores_open_apart(b->n, b->group, false, install_id,
                                      &b->store, b->error);
}

static void run_begin(struct loop *to, struct post *p)
{
    struct create_job *b = CONTAINER_OF(p, struct create_job, post);

    start_born(to, b->group, b->replica, b->store);
    release(b);
}

static void made(uv_work_t *w, int canceled)
{
    struct create_job *b = w->data;
    struct node *n = b->n;
    uint32_t group = b->group;
    void (*done)(struct node *, uint32_t, bool) = b->done;
    bool ok = b->status == STATUS_OK;

    (void)canceled;
    if (ok) {
        b->post.run = run_begin;
        post_to(main_loop(n), loop_of(n, group), &b->post);
    } else {
        log_error("group_not_made", "group=%u why=\"%s\"", group, b->error);
        release(b);
    }
    done(n, group, ok);
}

void replica_create_begin(struct node *n, uint32_t group,
                          void (*done)(struct node *n, uint32_t group,
                                       bool made_it))
{
    const struct cluster_map *map = n->dir.map;
    const struct map_group *g = map_group_find(map, group);
    struct create_job *b = xcalloc(1, sizeof *b);

    b->work.data = b;
    b->n = n;
    b->group = group;
    b->replica = g->replicas[0].id;
    b->done = done;
    start_first_records(map, g, &b->first);
    if (uv_queue_work(main_loop(n)->uv, &b->work, make, made))
        node_die("worker", "cannot queue");
}
