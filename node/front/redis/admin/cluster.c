/* cluster.c - CLUSTER: slots, nodes and leaders, as far as this node
 * knows, so that clients of Redis Cluster go straight to the leaders.
 *
 * Every node is told as a master of the slots whose groups it leads, without
 * replicas: any node takes any command, so there is nothing a client could do
 * with them, and a node is a leader and a follower at the same time. Neighbours
 * with one leader are one range. A group without a known leader is told at its
 * preferred node, which passes on.
 *
 * A node that is away is told in Redis' words, but only once it is told without
 * slots: clients drop such a node, and refuse a map with gaps. */
#include "node/front/redis/admin/cluster.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/admin/share.h"
#include "proto/base/planted.h"
#include "proto/slot.h"

const char redis_no_cluster[] =
    "ERR This instance has cluster support disabled";

void redis_format_node_id(const uint8_t *directory, uint32_t node, char *text)
{
    for (unsigned i = 0; i < ID_BYTES; i++)
        snprintf(text + 2 * i, 3, "%02x", directory[i]);
    snprintf(text + 2 * ID_BYTES, 9, "%08x", node);
}

static void redis_node_id(const struct map_node *m, char *text)
{
    redis_format_node_id(m->directory, m->id, text);
}

/* One range of slots and the node that serves it. */
struct range {
    uint32_t first, last;
    const struct map_node *node;
};

struct view {
    const struct cluster_map *map;
    struct range *ranges;
    unsigned n;
    unsigned led;      /* slots whose group has a known leader */
    unsigned masters;  /* nodes that have slots */
    uint32_t linked[NODE_COUNT_MAX]; /* nodes to which this one has a link */
    unsigned n_linked;
};

static const struct map_node *node_of_group(const struct loop *l,
                                            const struct map_group *g,
                                            bool *led)
{
    uint32_t node = shard_leader_node(l->shard, g->id);
    const struct map_node *m = node ? map_node_find(shard_map(l->shard), node)
                                    : NULL;

    *led = m && m->redis_address[0];
    if (*led)
        return m;
    for (unsigned i = 0; i < g->n_replicas; i++) {
        m = map_node_find(shard_map(l->shard), g->replicas[i].node);
        if (m && m->redis_address[0])
            return m;
    }
    return NULL;
}

static void look(const struct loop *l, struct view *v)
{
    const struct map_node **of;
    bool *led;

    *v = (struct view){.map = shard_map(l->shard)};
    v->n_linked = shard_peers_up(l->shard, v->linked, NODE_COUNT_MAX);
    of = xcalloc(v->map->n_groups, sizeof *of);
    led = xcalloc(v->map->n_groups, sizeof *led);
    v->ranges = xmalloc(SLOT_COUNT * sizeof *v->ranges);
    for (unsigned i = 0; i < v->map->n_groups; i++)
        of[i] = node_of_group(l, &v->map->groups[i], &led[i]);
    for (uint32_t s = 0; s < SLOT_COUNT; s++) {
        size_t g = (size_t)(map_group_find(v->map, v->map->owner[s]) -
                            v->map->groups);
        struct range *last = v->n ? &v->ranges[v->n - 1] : NULL;
        v->led += led[g];
        if (!of[g])
            continue;
        if (last && last->node == of[g] && last->last + 1 == s)
            last->last = s;
        else
            v->ranges[v->n++] = (struct range){s, s, of[g]};
    }
    for (unsigned i = 0; i < v->map->n_nodes; i++)
        for (unsigned k = 0; k < v->n; k++)
            if (v->ranges[k].node == &v->map->nodes[i]) {
                v->masters++;
                break;
            }
    free(of);
    free(led);
}

/* Where Redis Cluster clients shall connect. */
static void address_of(const struct map_node *m, struct address *a)
{
    const char *text = m->redis_cluster_address[0] ? m->redis_cluster_address
                                                   : m->redis_address;
    char error[ADDRESS_ERROR_SIZE];

    if (address_parse(slice_str(text), 0, a, error) != STATUS_OK)
        *a = (struct address){.host = ""};
}

static const struct map_node *self_of(const struct redis_client *c)
{
    return map_node_find(shard_map(c->door->l->shard),
                         c->door->l->node->id);
}

struct health {
    bool unlinked; /* from this node */
    bool failed;   /* by the cluster's word, in the map */
};

static struct health health_of(const struct redis_client *c,
                               const struct view *v, const struct map_node *m)
{
    struct health h = {.unlinked = true, .failed = m->silent_since || m->lost};
    bool needed = m == self_of(c);

    for (unsigned i = 0; i < v->n; i++)
        needed |= v->ranges[i].node == m;
    for (unsigned i = 0; i < v->n_linked; i++)
        h.unlinked &= v->linked[i] != m->id;
    return needed ? (struct health){0} : h;
}

bool redis_sees_all_nodes(const struct redis_client *c)
{
    const struct loop *l = c->door->l;

    return c->port == REDIS_PORT_ORDINARY &&
           (l->node->o.redis_cluster_advertise[0] || redis_is_standalone(c)) &&
           l->shard && shard_map(l->shard)->level >= LEVEL_OF_CLUSTER_PORT;
}

bool redis_is_clustered(const struct redis_client *c)
{
    static const char word[] = "cluster";

    if (redis_is_standalone(c) ||
        (redis_sees_all_nodes(c) && !PLANTED(READONLY_LISTS_SHARE)))
        return false;
    return c->port == REDIS_PORT_CLUSTER || c->clustered ||
           (c->name && !strncmp(c->name, word, sizeof word - 1));
}

uint32_t redis_master_of(const struct loop *l, const struct map_group *g)
{
    bool led;
    const struct map_node *m = node_of_group(l, g, &led);

    return m ? m->id : 0;
}

bool redis_sees_group(const struct redis_client *c, const struct map_group *g)
{
    const struct loop *l = c->door->l;
    uint32_t master;

    if (!redis_is_clustered(c))
        return true;
    master = redis_master_of(l, g);
    if (PLANTED(SHARE_ONLY_LED))
        return !master || master == l->node->id;
    return !master || master == l->node->id ||
           redis_share_home(shard_map(l->shard), g) == l->node->id;
}

static void reply_master(const struct redis_client *c, const struct map_node *m,
                         struct buf *out)
{
    char id[REDIS_NODE_ID_SIZE];
    struct address at;

    address_of(m, &at);
    redis_node_id(m, id);
    resp_array(out, 4);
    resp_bulk_text(out, at.host);
    resp_integer(out, at.port);
    resp_bulk_text(out, id);
    resp_map(out, c->protocol, 0);
}

static void cluster_slots(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    /* Formatted once, as a scattered map repeats them thousands of times. */
    struct buf masters[NODE_COUNT_MAX] = {0};
    struct view v;

    (void)a;
    c->clustered = c->door->cluster_clients.map_read = true;
    look(c->door->l, &v);
    resp_array(out, v.n);
    for (unsigned i = 0; i < v.n; i++) {
        const struct range *r = &v.ranges[i];
        struct buf *master = &masters[r->node - v.map->nodes];

        if (!master->size)
            reply_master(c, r->node, master);
        resp_array(out, 3);
        resp_integer(out, r->first);
        resp_integer(out, r->last);
        buf_append(out, master->data, master->size);
    }
    for (unsigned i = 0; i < v.map->n_nodes; i++)
        buf_release(&masters[i]);
    free(v.ranges);
}

static void reply_shard(struct redis_client *c, const struct view *v,
                        const struct map_node *m, struct buf *out)
{
    char id[REDIS_NODE_ID_SIZE];
    struct address at;
    unsigned n = 0, p = c->protocol;

    for (unsigned i = 0; i < v->n; i++)
        n += v->ranges[i].node == m;
    address_of(m, &at);
    redis_node_id(m, id);
    resp_map(out, p, 2);
    resp_bulk_text(out, "slots");
    resp_array(out, 2 * (size_t)n);
    for (unsigned i = 0; i < v->n; i++)
        if (v->ranges[i].node == m) {
            resp_integer(out, v->ranges[i].first);
            resp_integer(out, v->ranges[i].last);
        }
    resp_bulk_text(out, "nodes");
    resp_array(out, 1);
    resp_map(out, p, 7);
    resp_bulk_text(out, "id");
    resp_bulk_text(out, id);
    resp_bulk_text(out, "port");
    resp_integer(out, at.port);
    resp_bulk_text(out, "ip");
    resp_bulk_text(out, at.host);
    resp_bulk_text(out, "endpoint");
    resp_bulk_text(out, at.host);
    resp_bulk_text(out, "role");
    resp_bulk_text(out, "master");
    resp_bulk_text(out, "replication-offset");
    resp_integer(out, 0);
    resp_bulk_text(out, "health");
    resp_bulk_text(out, health_of(c, v, m).failed ? "fail" : "online");
}

static void cluster_shards(struct redis_client *c, const struct redis_args *a,
                           struct buf *out)
{
    struct view v;
    unsigned n = 0;

    (void)a;
    c->clustered = c->door->cluster_clients.map_read = true;
    look(c->door->l, &v);
    for (unsigned i = 0; i < v.map->n_nodes; i++)
        n += v.map->nodes[i].redis_address[0] != 0;
    resp_array(out, n);
    for (unsigned i = 0; i < v.map->n_nodes; i++)
        if (v.map->nodes[i].redis_address[0])
            reply_shard(c, &v, &v.map->nodes[i], out);
    free(v.ranges);
}

static void append_node(struct redis_client *c, const struct view *v,
                        const struct map_node *m, struct buf *b)
{
    bool self = m == self_of(c);
    struct health h = health_of(c, v, m);
    char id[REDIS_NODE_ID_SIZE], text[ADDRESS_MAX + 130];
    struct address at, peer;
    char error[ADDRESS_ERROR_SIZE];
    int n;

    if (address_parse(slice_str(m->peer_address), 0, &peer, error) !=
        STATUS_OK)
        peer.port = 0;
    redis_node_id(m, id);
    address_of(m, &at); /* an IPv6 address stands here without brackets */
    n = snprintf(text, sizeof text,
                 "%s %s:%u@%u %smaster%s - 0 0 %" PRIu64 " %sconnected", id,
                 at.host, at.port, peer.port, self ? "myself," : "",
                 h.failed ? ",fail" : h.unlinked ? ",fail?" : "",
                 v->map->epoch, h.unlinked ? "dis" : "");
    buf_append(b, text, (size_t)n);
    for (unsigned i = 0; i < v->n; i++) {
        const struct range *r = &v->ranges[i];
        if (r->node != m)
            continue;
        n = r->first == r->last
                ? snprintf(text, sizeof text, " %u", r->first)
                : snprintf(text, sizeof text, " %u-%u", r->first, r->last);
        buf_append(b, text, (size_t)n);
    }
    buf_u8(b, '\n');
}

static void cluster_nodes(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    struct buf b = {0};
    struct view v;

    (void)a;
    c->clustered = c->door->cluster_clients.map_read = true;
    look(c->door->l, &v);
    for (unsigned i = 0; i < v.map->n_nodes; i++)
        if (v.map->nodes[i].redis_address[0])
            append_node(c, &v, &v.map->nodes[i], &b);
    resp_verbatim(out, c->protocol, buf_slice(&b));
    buf_release(&b);
    free(v.ranges);
}

static void cluster_info(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    char text[500];
    struct view v;
    int n;

    (void)a;
    look(c->door->l, &v);
    n = snprintf(text, sizeof text,
                 "cluster_state:%s\r\n"
                 "cluster_slots_assigned:%u\r\n"
                 "cluster_slots_ok:%u\r\n"
                 "cluster_slots_pfail:%u\r\n"
                 "cluster_slots_fail:0\r\n"
                 "cluster_known_nodes:%u\r\n"
                 "cluster_size:%u\r\n"
                 "cluster_current_epoch:%" PRIu64 "\r\n"
                 "cluster_my_epoch:%" PRIu64 "\r\n",
                 v.led == SLOT_COUNT ? "ok" : "fail", (unsigned)SLOT_COUNT,
                 v.led, SLOT_COUNT - v.led, v.map->n_nodes, v.masters,
                 v.map->epoch, v.map->epoch);
    resp_verbatim(out, c->protocol, slice_of(text, (size_t)n));
    free(v.ranges);
}

static void cluster_myid(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    const struct map_node *self = self_of(c);
    char id[REDIS_NODE_ID_SIZE];

    (void)a;
    if (!self) {
        redis_error(out, "ERR this node is not in the cluster map");
        return;
    }
    redis_node_id(self, id);
    resp_bulk_text(out, id);
}

static void cluster_keyslot(struct redis_client *c, const struct redis_args *a,
                            struct buf *out)
{
    (void)c;
    resp_integer(out, slot_of(redis_arg(a, 2)));
}

void redis_cluster(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    static const struct redis_sub subs[] = {
        {"slots", cluster_slots},
        {"shards", cluster_shards},
        {"nodes", cluster_nodes},
        {"info", cluster_info},
        {"myid", cluster_myid},
        {"myshardid", cluster_myid}, /* each node is a shard */
        {"keyslot", cluster_keyslot},
    };
    bool needs_cluster = !redis_arg_is(a, 1, "KEYSLOT"); /* as in Valkey */

    if (needs_cluster && redis_is_standalone(c))
        redis_error(out, redis_no_cluster);
    else if (needs_cluster && !c->door->l->shard)
        redis_status_error(out, STATUS_NOT_INITIALISED);
    else
        redis_sub(subs, ARRAY_LEN(subs), "cluster", c, a, out);
}
