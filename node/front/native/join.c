/* join.c - handles JOIN and INVITE, which add a node (proto/codec/join.h).
 *
 * The loop that receives a JOIN checks it against its map. The main loop then
 * probes the new node's addresses, and the first loop proposes the map change.
 * After the commit, the new node is told to retry, and a retry returns the map
 * once this loop has it. No state is kept between the requests. */
#include <stdio.h>
#include <stdlib.h>

#include "node/core/peer/hello.h"
#include "node/front/audit.h"
#include "node/front/native/native.h"
#include "node/shell/peer/join.h"
#include "node/shell/peer/join_probe.h"
#include "node/shell/post.h"
#include "proto/base/log.h"
#include "proto/map/founding.h"
#include "proto/map/map_change.h"
#include "rpc/types.h"

enum { PROPOSE_MS = 8000, INVITED_MS = 30000 };

/* A JOIN or INVITE that is passed to the main loop and back. */
struct join_post {
    struct post post;
    struct loop *from;
    uint64_t conn, id;
    struct join_request q;  /* the decoded JOIN */
    struct buf invite;      /* the payload of an INVITE */
    instant until;
    enum status st;         /* the outcome */
    uint32_t node;
    char why[JOIN_WHY_SIZE]; /* the error message for `st` */
};

static void send_reply(struct loop *l, uint64_t conn, uint64_t id,
                       uint16_t type, const struct join_reply *m)
{
    struct buf out = {0};

    join_reply_encode(m, &out);
    native_send(l, conn, id, type, buf_slice(&out));
    buf_release(&out);
}

static void refuse(struct loop *l, uint64_t conn, uint64_t id, enum status st,
                   const char *why)
{
    const struct join_reply m = {.status = st, .detail = slice_str(why)};

    send_reply(l, conn, id, MESSAGE_JOIN_REPLY, &m);
}

/* ---- JOIN, received by a member ---- */

static void propose(struct loop *l, const struct join_post *x)
{
    struct map_change change = {.kind = MAP_NODE_ADD, .node = x->q.place_of,
                                .row = x->q.row};
    const struct cluster_map *map = shard_map(l->shard);
    const struct map_node *former = join_former_self(map, &x->q);
    instant now = node_now();
    struct request q = {.from = {x->conn, x->id, MESSAGE_JOIN}};
    struct buf bytes = {0};

    if (former && x->q.replace) {
        change.node = former->id;
        change.value = 1;
        if (!change.row.zone[0])
            memcpy(change.row.zone, former->zone, sizeof former->zone);
        if (change.row.weight == MAP_WEIGHT_USUAL)
            change.row.weight = former->weight;
    }
    /* The node's name was checked against this version of the map only. Make
     * the change conditional on that version, because a later map may have
     * another node of the same name. */
    if (x->q.by_name || x->q.replace)
        change.epoch = map->epoch;
    map_change_encode(&change, &bytes);
    q.operation.op = OP_MAP;
    q.operation.key = slice_str("-"); /* a placeholder; OP_MAP has no key */
    q.operation.value = buf_slice(&bytes);
    q.deadline = instant_add(now, MS(PROPOSE_MS));
    authorize_internal(l, &q, now);
    buf_release(&bytes);
}

void join_decided(struct loop *l, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    struct join_reply m = {.status = r->status, .detail = r->value};

    if (r->status == STATUS_OK)
        /* Reply BUSY even on success, so that the new node retries. The reply
         * to its retry carries the cluster map. */
        m = (struct join_reply){.status = STATUS_BUSY};
    else if (!m.detail.size)
        m.detail = slice_str(r->detail ? r->detail : status_text(r->status));
    send_reply(l, e->reply.to.conn, e->reply.to.id, MESSAGE_JOIN_REPLY, &m);
}

static void run_probed(struct loop *l, struct post *p)
{
    struct join_post *x = CONTAINER_OF(p, struct join_post, post);

    if (x->st != STATUS_OK)
        refuse(l, x->conn, x->id, x->st, x->why);
    else if (l->closing)
        refuse(l, x->conn, x->id, STATUS_UNAVAILABLE,
               "this node is stopping");
    else if (native_client(native_of(l), x->conn))
        propose(l, x);
    free(x);
}

static void on_probed(struct node *n, void *arg, enum status st,
                      const char *why)
{
    struct join_post *x = arg;

    x->st = st;
    snprintf(x->why, sizeof x->why, "%s", why);
    x->post.run = run_probed;
    post_to(main_loop(n), x->from, &x->post);
}

static void run_probe(struct loop *main, struct post *p)
{
    struct join_post *x = CONTAINER_OF(p, struct join_post, post);
    enum status st = join_probe_begin(main->node, &x->q.row, on_probed, x);

    if (st != STATUS_OK)
        on_probed(main->node, x, st,
                  st == STATUS_BUSY ? "too many nodes are joining at once: try "
                                      "again"
                                    : "an address of the node cannot be read");
}

void join_on_request(struct client *c, uint64_t id, struct slice payload)
{
    struct loop *l = c->native->l;
    uint64_t conn = native_number(c);
    const char *denied = "its join request cannot be read";
    const struct cluster_map *map = l->shard ? shard_map(l->shard) : NULL;
    struct join_reply m = {.status = STATUS_OK};
    const struct map_node *known;
    struct join_request q;
    char why[JOIN_WHY_SIZE];
    struct join_post *x;
    struct buf bytes = {0};
    enum status st = join_request_decode(payload, &q);

    if (st == STATUS_OK)
        st = authorize_allows_join(&c->pass, &q.ticket, &denied);
    if (st != STATUS_OK) {
        refuse(l, conn, id, st, denied);
        return;
    }
    if (!map) {
        refuse(l, conn, id, STATUS_NOT_INITIALISED,
               "the node that was contacted does not belong to a cluster");
        return;
    }
    if (!hello_level(q.knows)) {
        log_warn("peer_refused", "address=%s status=%s why=\"%s\"",
                 q.row.peer_address, status_name(STATUS_WRONG_VERSION),
                 HELLO_TOO_OLD);
        refuse(l, conn, id, STATUS_WRONG_VERSION, HELLO_TOO_OLD);
        return;
    }
    st = join_check(map, &q, hello_is_outgrown(q.knows, map), why);
    if (st != STATUS_OK) {
        refuse(l, conn, id, st, why);
        return;
    }
    known = join_known(map, &q);
    if (known) {
        map_encode(map, &bytes);
        m.map = buf_slice(&bytes);
        m.node = known->id;
        send_reply(l, conn, id, MESSAGE_JOIN_REPLY, &m);
        buf_release(&bytes);
        return;
    }
    audit_node_request(login_context_name(&c->pass), c->pass.from, "JOIN");
    x = xcalloc(1, sizeof *x);
    *x = (struct join_post){.post = {.run = run_probe}, .from = l,
                            .conn = conn, .id = id, .q = q};
    post_to(l, main_loop(l->node), &x->post);
}

/* ---- INVITE, received by the new node ---- */

static void run_invited(struct loop *l, struct post *p)
{
    struct join_post *x = CONTAINER_OF(p, struct join_post, post);
    const struct join_reply m = {.status = x->st, .detail = slice_str(x->why),
                                 .node = x->node};

    send_reply(l, x->conn, x->id, MESSAGE_INVITE_REPLY, &m);
    free(x);
}

static void on_joined(struct node *n, void *arg, enum status st,
                      const char *detail)
{
    struct join_post *x = arg;

    x->st = st;
    x->node = n->id;
    snprintf(x->why, sizeof x->why, "%s", detail);
    x->post.run = run_invited;
    post_to(main_loop(n), x->from, &x->post);
}

/* Returns the result of an invitation to a node that is already initialized. */
static enum status check_initialized(const struct node *n,
                                     const struct invite *i, char *error)
{
    if (memcmp(i->cluster, n->dir.cluster, ID_BYTES) != 0) {
        snprintf(error, DATADIR_ERROR_SIZE,
                 "it belongs to another cluster: only a node with an empty "
                 "data directory can join");
        return STATUS_WRONG_CLUSTER;
    }
    if (n->dir.init == INIT_STATE_ACTIVE)
        return STATUS_OK;
    snprintf(error, DATADIR_ERROR_SIZE,
             "it is part of an unfinished `coatcheck cluster init`: finish "
             "that first");
    return STATUS_INVALID;
}

static void run_invite(struct loop *main, struct post *p)
{
    struct join_post *x = CONTAINER_OF(p, struct join_post, post);
    struct node *n = main->node;
    char error[DATADIR_ERROR_SIZE] = "";
    struct buf bytes = x->invite; /* copied, as `x` may be freed below */
    struct invite i;
    enum status st = invite_decode(buf_slice(&bytes), &i);

    if (st != STATUS_OK)
        snprintf(error, sizeof error, "the invitation cannot be read");
    else if (n->dir.init == INIT_STATE_BLANK)
        st = join_invited(n, &i, x->until, on_joined, x, error);
    else
        st = check_initialized(n, &i, error);
    if (st != STATUS_OK || n->dir.init != INIT_STATE_BLANK)
        on_joined(n, x, st, error);
    buf_release(&bytes);
}

void join_on_invite(struct loop *l, uint64_t conn,
                    const struct frame_header *h, struct slice payload)
{
    struct join_post *x = xcalloc(1, sizeof *x);
    uint64_t ms = h->remaining.ms ? h->remaining.ms : INVITED_MS;

    x->post.run = run_invite;
    x->from = l;
    x->conn = conn;
    x->id = h->id;
    /* Give up early enough for the reply to arrive before the client's
     * deadline. */
    x->until = instant_add(node_now(), MS(MIN_OF(ms - ms / 8,
                                                 (uint64_t)INVITED_MS)));
    buf_append(&x->invite, payload.data, payload.size);
    post_to(l, main_loop(l->node), &x->post);
}
