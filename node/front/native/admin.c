/* admin.c - the map and cluster init, answered by the node itself.
 *
 * Any loop answers for the map; the steps of cluster init change the data
 * directory, so they are carried out on the main loop. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/native/native.h"
#include "node/shell/peer/join.h"
#include "node/shell/post.h"
#include "node/shell/start.h"
#include "proto/base/log.h"
#include "proto/codec/codec.h"
#include "proto/map/map_recover.h"
#include "rpc/types.h"

void admin_error(struct loop *l, uint64_t conn, uint64_t id, enum status why,
                 const char *detail)
{
    struct error_reply m = {.status = why, .detail = slice_str(detail)};
    struct buf out = {0};

    error_reply_encode(&m, &out);
    native_send(l, conn, id, MESSAGE_ERROR, buf_slice(&out));
    buf_release(&out);
}

void admin_map(struct loop *l, uint64_t conn, uint64_t id,
               struct slice payload)
{
    const struct cluster_map *map = l->shard ? shard_map(l->shard) : NULL;
    struct group_leader *leaders = NULL;
    struct map_request q;
    struct map_reply m = {.status = STATUS_OK};
    struct buf bytes = {0}, out = {0};

    if (map_request_decode(payload, &q) != STATUS_OK) {
        admin_error(l, conn, id, STATUS_BAD_MESSAGE, "not a map request");
        return;
    }
    m.clock_ms = l->shard ? shard_clock(l->shard) : node_wall_ms();
    if (map) {
        leaders = xcalloc(map->n_groups + 1, sizeof *leaders);
        for (unsigned i = 0; i < map->n_groups; i++)
            leaders[i] = (struct group_leader){
                map->groups[i].id,
                shard_leader_node(l->shard, map->groups[i].id)};
        m.leaders = leaders;
        m.n_leaders = map->n_groups;
        if (map->epoch != q.epoch_known)
            map_encode_for_clients(map, &bytes);
        m.map = buf_slice(&bytes);
    } else {
        m.status = STATUS_NOT_INITIALISED;
    }
    map_reply_encode(&m, &out);
    native_send(l, conn, id, MESSAGE_MAP_REPLY, buf_slice(&out));
    buf_release(&bytes);
    buf_release(&out);
    free(leaders);
}

/* ---- cluster init ---- */

/* A request on its way to the main loop, its answer on the way back. */
struct init_post {
    struct post post;
    struct loop *from;
    uint64_t conn, id;
    struct buf bytes;
};

static void run_answer(struct loop *to, struct post *p)
{
    struct init_post *x = CONTAINER_OF(p, struct init_post, post);

    native_send(to, x->conn, x->id, MESSAGE_INIT_REPLY, buf_slice(&x->bytes));
    buf_release(&x->bytes);
    free(x);
}

static void init_answer(struct init_post *x, enum status st,
                        const char *detail, const struct cluster_map *map)
{
    struct buf bytes = {0};
    struct init_reply m = {.status = st, .detail = slice_str(detail)};

    if (map)
        map_encode(map, &bytes);
    m.map = buf_slice(&bytes);
    buf_clear(&x->bytes);
    init_reply_encode(&m, &x->bytes);
    buf_release(&bytes);
}

static bool same_map(const struct cluster_map *a, const struct cluster_map *b)
{
    struct buf x = {0}, y = {0};
    bool same;

    map_encode(a, &x);
    map_encode(b, &y);
    same = slice_equal(buf_slice(&x), buf_slice(&y));
    buf_release(&x);
    buf_release(&y);
    return same;
}

static enum status accept_map(struct node *n, const struct cluster_map *map,
                              char *error)
{
    enum status st;

    memcpy(n->dir.cluster, map->cluster, ID_BYTES);
    st = datadir_save_map(&n->dir, map);
    if (st == STATUS_OK)
        st = datadir_save_init(&n->dir, INIT_STATE_ACCEPTED);
    if (st != STATUS_OK)
        snprintf(error, DATADIR_ERROR_SIZE, "cannot save the map: %s",
                 status_text(st));
    return st;
}

/* Count the replicas as ACTIVE, durably, before any of them speaks. */
static enum status activate(struct node *n, char *error)
{
    struct cluster_map *map = map_copy(n->dir.map);
    enum status st;

    map_activate(map);
    /* (Files would do: init_step() has looked.) */
    st = join_take_map(n, map, error);
    map_free(map);
    return st;
}

/* The meta group has lost its majority for ever: the map is what an operator's
 * command has made of the youngest one (proto/map/map_recover.h). */
static enum status recover_map_of(struct node *n, const struct cluster_map *map,
                                  char *error)
{
    const struct map_group *meta =
        n->dir.map ? map_group_find(n->dir.map, 0) : NULL;

    if (n->dir.init != INIT_STATE_ACTIVE || !meta)
        return STATUS_NOT_INITIALISED;
    if (map->epoch > n->dir.map->epoch && !meta->sealed &&
        map->epoch < n->dir.map->epoch + MAP_LEAP / 2) {
        snprintf(error, DATADIR_ERROR_SIZE,
                 "the cluster map has changed in the meantime: try again");
        return STATUS_DENIED;
    }
    log_warn("map_recovered", "epoch=%" PRIu64, map->epoch);
    node_save_map(n, map);
    if (!n->map_unsaved)
        return STATUS_OK;
    snprintf(error, DATADIR_ERROR_SIZE, "cannot save the map");
    return STATUS_IO_ERROR;
}

static enum status init_step(struct node *n, enum init_step step,
                             const struct cluster_map *map, char *error)
{
    enum status st;

    if (step == INIT_RECOVER)
        return recover_map_of(n, map, error);
    if (n->dir.init == INIT_STATE_ACTIVE)
        return STATUS_OK; /* done earlier */
    if (n->dir.init == INIT_STATE_BLANK && n->expected_by[0]) {
        snprintf(error, DATADIR_ERROR_SIZE,
                 "a running cluster has contacted it (%.64s). Add it back with "
                 "`coatcheck node replace`; if that cluster no longer exists, "
                 "restart this node without `join`", n->expected_by);
        return STATUS_EXISTS;
    }
    /* Before anything is kept: what cannot be held could not be started. */
    st = start_possible(n, map, error);
    if (st != STATUS_OK || step == INIT_CHECK)
        return st;
    if (n->dir.init == INIT_STATE_BLANK)
        return step == INIT_ACCEPT ? accept_map(n, map, error)
                                   : STATUS_NOT_INITIALISED;
    if (step == INIT_ACCEPT)
        return STATUS_OK;
    if (step == INIT_CREATE && n->dir.init == INIT_STATE_ACCEPTED) {
        st = start_create(n, n->dir.map, error);
        if (st == STATUS_OK)
            st = datadir_save_init(&n->dir, INIT_STATE_CREATED);
        return st;
    }
    if (step == INIT_ACTIVATE && n->dir.init == INIT_STATE_CREATED)
        return activate(n, error);
    if (step == INIT_CREATE)
        return STATUS_OK;
    snprintf(error, DATADIR_ERROR_SIZE, "initialization step out of order: "
             "this node is only %s", init_state_name(n->dir.init));
    return STATUS_INVALID;
}

static void take_step(struct node *n, struct init_post *x)
{
    struct cluster_map *map = NULL;
    struct init_request q;
    char error[DATADIR_ERROR_SIZE] = "";
    enum status st = init_request_decode(buf_slice(&x->bytes), &q);

    if (st == STATUS_OK)
        st = map_decode(q.map, &map);
    if (st != STATUS_OK) {
        init_answer(x, st, "the initial map cannot be read", NULL);
        return;
    }
    if (!map_node_of_directory(map, n->dir.directory)) {
        init_answer(x, STATUS_WRONG_NODE,
                    "this node's data directory is not in that map", NULL);
    } else if (n->dir.init != INIT_STATE_BLANK &&
               (memcmp(map->cluster, n->dir.cluster, ID_BYTES) ||
                (n->dir.init != INIT_STATE_ACTIVE &&
                 !same_map(map, n->dir.map)))) {
        init_answer(x, STATUS_WRONG_CLUSTER,
                    "this node has accepted another cluster's map",
                    n->dir.map);
    } else {
        st = init_step(n, q.step, map, error);
        log_info("cluster_init", "step=%d status=%s state=%s", (int)q.step,
                 status_name(st), init_state_name(n->dir.init));
        init_answer(x, st, error, NULL);
    }
    map_free(map);
}

static void run_step(struct loop *to, struct post *p)
{
    struct init_post *x = CONTAINER_OF(p, struct init_post, post);

    take_step(to->node, x);
    p->run = run_answer;
    post_to(to, x->from, p);
}

void admin_init(struct loop *l, uint64_t conn, uint64_t id,
                struct slice payload)
{
    struct init_post *x;

    if (post_behind(l->node)) {
        admin_error(l, conn, id, STATUS_BUSY,
                    "too many requests are waiting on this node");
        return;
    }
    x = xcalloc(1, sizeof *x);
    x->post.run = run_step;
    x->post.bytes = payload.size;
    x->from = l;
    x->conn = conn;
    x->id = id;
    buf_append(&x->bytes, payload.data, payload.size);
    post_to(l, &l->node->loops[0], &x->post);
}
