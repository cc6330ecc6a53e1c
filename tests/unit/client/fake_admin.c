/* fake_admin.c - STATUS, INIT and INVITE of the fake nodes; their thread. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "proto/codec/join.h"
#include "proto/map/claims.h"
#include "tests/unit/client/fake_cluster.h"

static struct slice claim_of(const struct cluster_map *map, uint32_t group,
                             struct buf *out)
{
    struct claim c = {.group = group, .final = true, .version = 12};

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (map->owner[s] == group)
            slot_set_add(&c.owned, s);
    claim_encode(&c, out);
    return buf_slice(out);
}

void fake_status(struct fake_node *n, struct conn *c,
                 const struct frame_header *h)
{
    struct fake_cluster *f = n->cluster;
    const struct map_node *self = map_node_find(f->map, n->id);
    struct replica_status replicas[64] = {0};
    struct status_reply m = {.has_node = true};
    struct cluster_map *accepted = NULL;
    struct buf b = {0}, claims[ARRAY_LEN(replicas)] = {0};

    m.node.node = n->not_initialised ? 0 : n->id;
    m.node.directory = slice_of(self->directory, ID_BYTES);
    if (!n->not_initialised)
        m.node.cluster = slice_of(f->map->cluster, ID_BYTES);
    m.node.version = slice_str("9.9");
    m.node.client_address = slice_str(self->client_address);
    m.node.peer_address = slice_str(self->peer_address);
    m.node.state = slice_str(n->not_initialised ? "blank"
                             : n->stopping      ? "stopping" : "serving");
    if (n->accepted.size && !map_decode(buf_slice(&n->accepted), &accepted))
        m.node.cluster = slice_of(accepted->cluster, ID_BYTES);
    if (accepted && n->not_initialised)
        m.node.state = slice_str(n->created ? "created" : "accepted");
    m.node.uptime_ms = 90061000;
    m.node.level = FEATURE_LEVEL;
    if (n->map_changes) {
        n->map_changes--;
        f->map->epoch++;
    }
    m.node.map_epoch = n->not_initialised ? 0 : f->map->epoch;
    m.node.resident_bytes = n->resident_bytes;
    m.node.has_memory = n->memory != NULL;
    if (n->memory)
        m.node.memory = *n->memory;
    m.node.has_health = n->health != NULL;
    if (n->health)
        m.node.health = *n->health;
    m.node.locks = n->locks;
    m.node.n_locks = n->n_locks;
    m.node.replicas = replicas;
    for (unsigned i = 0; !n->not_initialised && i < f->map->n_groups; i++) {
        const struct map_group *g = &f->map->groups[i];
        const struct map_replica *p = map_replica_on(g, n->id);
        bool leads = f->leaders[i] == n->id;
        if (!p)
            continue;
        replicas[m.node.n_replicas++] = (struct replica_status){
            .group = g->id, .replica = p->id, .term = 3,
            .role = slice_str(n->install_of ? "installing"
                              : leads       ? "leader" : "follower"),
            .leader = n->follows_nobody && !leads ? 0 : f->leaders[i],
            .last_index = 12 + n->unapplied,
            .commit_index = 11,
            .applied_index = 10, .lag_known = leads && !n->hears_nobody,
            .lag_max = 2 + n->lag,
            .install_bytes = n->install_of / 10 * MIN_OF(n->looks, 10u),
            .install_of = n->install_of,
            .inspection = n->looks < n->inspecting ? INSPECTION_PENDING
                                                   : n->inspection,
            .last_term = 3, .clock_ms = FAKE_CLOCK};
        for (unsigned k = 0; k < g->n_replicas; k++)
            replicas[m.node.n_replicas - 1].voters[k] = g->replicas[k].id;
        replicas[m.node.n_replicas - 1].n_voters = g->n_replicas;
        if (f->claims && g->id)
            replicas[m.node.n_replicas - 1].claim =
                claim_of(f->map, g->id, &claims[i]);
    }
    n->looks++;
    status_reply_encode(&m, &b);
    map_free(accepted);
    fake_send(c, h, MESSAGE_STATUS_REPLY, &b);
    for (unsigned i = 0; i < ARRAY_LEN(claims); i++)
        buf_release(&claims[i]);
    buf_release(&b);
}

/* As a node does it: the accepted map decides until it is activated, then only
 * the cluster's id. */
void fake_init(struct fake_node *n, struct conn *c,
               const struct frame_header *h, struct slice payload)
{
    struct init_request q;
    struct init_reply m = {.status = STATUS_OK};
    struct buf b = {0};

    assert_int_equal(init_request_decode(payload, &q), STATUS_OK);
    assert_true(n->n_steps < ARRAY_LEN(n->steps));
    if (!n->not_initialised && !n->accepted.size)
        map_encode(n->cluster->map, &n->accepted);
    if (!n->accepted.size && q.step == INIT_ACCEPT)
        buf_append(&n->accepted, q.map.data, q.map.size);
    if (q.step == INIT_CHECK && !n->accepted.size) {
        if (n->has_no_room) {
            m.status = STATUS_DENIED;
            m.detail = slice_str("the limit of open files is 5");
        }
    } else if (!slice_equal(buf_slice(&n->accepted), q.map)) {
        m.status = STATUS_WRONG_CLUSTER;
        m.map = buf_slice(&n->accepted);
    } else if (q.step == INIT_CREATE && n->init_fails) {
        m.status = STATUS_IO_ERROR;
        m.detail = slice_str("the disk is broken");
    } else if (q.step == INIT_CREATE) {
        n->created = true;
    } else if (q.step == INIT_ACTIVATE) {
        struct cluster_map *map;
        assert_int_equal(map_decode(q.map, &map), STATUS_OK);
        n->active = true;
        n->not_initialised = false;
        if (n->id == n->cluster->n_nodes) { /* all serve the new map */
            map_free(n->cluster->map);
            map_activate(map);
            n->cluster->map = map;
            for (unsigned g = 0; g < map->n_groups; g++)
                n->cluster->leaders[g] = map->groups[g].replicas[0].node;
        } else {
            map_free(map);
        }
    }
    if (m.status != STATUS_WRONG_CLUSTER)
        n->steps[n->n_steps++] = (int)q.step;
    init_reply_encode(&m, &b);
    fake_send(c, h, MESSAGE_INIT_REPLY, &b);
    buf_release(&b);
}

/* As one does that the map has already. */
void fake_invite(struct fake_node *n, struct conn *c,
                 const struct frame_header *h)
{
    const struct join_reply m = {.node = n->id};
    struct buf b = {0};

    n->invitations++;
    n->not_initialised = false;
    join_reply_encode(&m, &b);
    fake_send(c, h, MESSAGE_INVITE_REPLY, &b);
    buf_release(&b);
}

/* ---- thread ---- */

static void on_stop(uv_async_t *async)
{
    struct fake_cluster *f = async->data;

    if (f->pausing)
        uv_stop(f->loop);
    else
        fake_cluster_close(f);
    uv_close((uv_handle_t *)async, NULL);
}

static void *run(void *arg)
{
    struct fake_cluster *f = arg;

    while (uv_run(f->loop, UV_RUN_DEFAULT) && !f->pausing)
        ;
    return NULL;
}

void fake_thread_start(struct fake_cluster *f)
{
    f->pausing = false;
    f->stop.data = f;
    assert_int_equal(uv_async_init(f->loop, &f->stop, on_stop), 0);
    assert_int_equal(pthread_create(&f->thread, NULL, run, f), 0);
}

void fake_thread_stop(struct fake_cluster *f)
{
    if (f->pausing)
        fake_thread_start(f);
    uv_async_send(&f->stop);
    pthread_join(f->thread, NULL);
}

void fake_thread_pause(struct fake_cluster *f)
{
    f->pausing = true;
    uv_async_send(&f->stop);
    pthread_join(f->thread, NULL);
}
