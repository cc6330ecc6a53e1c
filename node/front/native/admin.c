/* admin.c - the map and cluster init, answered by the node itself.
 *
 * Any loop answers for the map; the steps of cluster init change the data
 * directory, so they are carried out on the main loop. */
#include <stdlib.h>

#include "node/front/native/native.h"
#include "node/shell/bootstrap/init_step.h"
#include "node/shell/post.h"
#include "proto/codec/codec.h"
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

struct hint native_hint(struct loop *l, const struct reply *r)
{
    struct hint h = {.behind = r->behind};
    const struct map_node *m;

    if (l->shard)
        h.role = shard_map(l->shard)->role.kind;
    if (!h.role && !r->hint_node && r->status != STATUS_NOT_LEADER &&
        r->status != STATUS_MOVED && r->status != STATUS_UNAVAILABLE)
        return h;
    h.group = r->hint_group;
    h.node = r->hint_node;
    if (!l->shard)
        return h;
    h.epoch = shard_map(l->shard)->epoch;
    m = r->hint_node ? map_node_find(shard_map(l->shard), r->hint_node)
                     : NULL;
    if (m)
        h.address = slice_str(m->client_address);
    return h;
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
        m.raises = map->level < SERVING_LEVEL_MIN;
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
    st = init_step_run(n, q.step, map, error);
    init_answer(x, st, error, st == STATUS_WRONG_CLUSTER ? n->dir.map : NULL);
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
    post_to(l, main_loop(l->node), &x->post);
}
