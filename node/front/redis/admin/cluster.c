/* cluster.c - CLUSTER: slots, nodes and leaders, as far as this node
 * knows, so that clients of Redis Cluster go straight to the leaders.
 *
 * A node is the master of the slots whose groups it leads. Neighbours with one
 * leader are one range. A group without a known leader is told at its preferred
 * node, which passes on. Every other node is a replica of some master, because
 * many clients forget all nodes that the slot map lacks. A replica port appears
 * as a node of its own.
 *
 * A node that is away is told in Redis' words, but only once it is told without
 * slots: clients drop such a node, and refuse a map with gaps. */
#include "node/front/redis/admin/cluster.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/admin/share.h"
#include "proto/base/planted.h"
#include "proto/levels.h"
#include "proto/slot.h"

const char redis_no_cluster[] =
    "ERR This instance has cluster support disabled";

void redis_format_node_id(const uint8_t *directory, uint32_t node, char *text)
{
    for (unsigned i = 0; i < ID_BYTES; i++, text += 2)
        snprintf(text, 3, "%02x", directory[i]);
    snprintf(text, 9, "%08x", node);
}

/* One range of slots and the node that serves it. */
struct range {
    uint32_t first, last;
    const struct map_node *node;
};

/* What clients take for a node: a cluster port or its replica port. */
struct server {
    const struct map_node *node;
    bool replica_port;
    uint32_t master; /* the ID of its shard's node; 0: it is a master */
    bool unlinked;   /* from this node */
    bool failed;     /* by the cluster's word, in the map */
    bool listed;     /* CLUSTER SLOTS may name it */
};

struct view {
    const struct cluster_map *map;
    bool whole;        /* the servers are the ordinary ports */
    struct range *ranges;
    unsigned n;
    unsigned led;      /* slots whose group has a known leader */
    bool masters[NODE_COUNT_MAX]; /* it has slots; in map order */
    unsigned n_masters;
    struct server servers[2 * NODE_COUNT_MAX];
    unsigned n_servers;
    bool in_doubt;     /* listed servers may be away */
};

#define EACH_SERVER(m, v)                                                      \
    for (const struct server *(m) = (v)->servers;                              \
         (m) < (v)->servers + (v)->n_servers; (m)++)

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

/* Returns the ID of the spare, or 0. All nodes must choose the same one. */
static uint32_t spare_of(const struct cluster_map *map, const bool *masters)
{
    unsigned count = 0;
    uint32_t spare = 0;

    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *m = &map->nodes[i];
        count += masters[i];
        if (!spare && !masters[i] && m->redis_cluster_address[0] &&
            m->state == NODE_SERVING && !m->silent_since && !m->lost)
            spare = m->id;
    }
    return count == 1 ? spare : 0;
}

static bool has_replica_port(const struct map_node *m)
{
    return m->redis_replica_port && m->redis_cluster_address[0];
}

uint32_t redis_replica_of(const struct cluster_map *map, const bool *masters,
                          unsigned i)
{
    const uint32_t spare = spare_of(map, masters);

    if (!has_replica_port(&map->nodes[i]) &&
        (masters[i] || map->nodes[i].id == spare))
        return 0;
    for (unsigned k = 1; k < map->n_nodes; k++)
        if (masters[(i + k) % map->n_nodes])
            return map->nodes[(i + k) % map->n_nodes].id;
    return spare;
}

/* Adds the servers of node `i`, which are like `x`. */
static void add_servers(struct view *v, unsigned i, struct server x)
{
    const bool both = !v->whole && has_replica_port(x.node);

    if (!v->whole)
        x.master = redis_replica_of(v->map, v->masters, i);
    else if (v->n && !v->masters[i])
        x.master = v->ranges[0].node->id;
    v->servers[v->n_servers++] = x;
    if (both && x.master) {
        v->servers[v->n_servers - 1].master = 0;
        x.replica_port = true;
        v->servers[v->n_servers++] = x;
    }
}

/* Clients read from every listed replica, so a node that is away or drained is
 * left out. But a client must know two nodes that work. If this node knows
 * fewer, it also lists the drained ones, and then those that may return. */
static void list_servers(const struct loop *l, struct view *v)
{
    enum fitness { SERVES, DRAINED, AWAY, LOST } fitness[NODE_COUNT_MAX], worst;
    struct server nodes[NODE_COUNT_MAX];
    uint32_t linked[NODE_COUNT_MAX];
    unsigned n_linked = shard_peers_up(l->shard, linked, NODE_COUNT_MAX);
    unsigned count[LOST + 1] = {0};

    for (unsigned i = 0; i < v->map->n_nodes; i++) {
        const struct map_node *m = &v->map->nodes[i];
        struct server *r = &nodes[i];
        bool self = m->id == l->node->id;

        *r = (struct server){.node = m, .unlinked = !self,
                             .failed = !self && (m->silent_since || m->lost)};
        for (unsigned k = 0; k < n_linked; k++)
            r->unlinked &= linked[k] != m->id;
        fitness[i] = m->lost || !m->redis_address[0] ? LOST
                     : r->failed || r->unlinked      ? AWAY
                     : m->state != NODE_SERVING      ? DRAINED
                                                     : SERVES;
        count[fitness[i]]++;
        if (v->masters[i])
            r->failed = r->unlinked = false;
    }
    worst = count[SERVES] >= 2                    ? SERVES
            : count[SERVES] + count[DRAINED] >= 2 ? DRAINED
                                                  : AWAY;
    v->in_doubt = worst == AWAY;
    for (unsigned i = 0; i < v->map->n_nodes; i++) {
        nodes[i].listed = fitness[i] <= worst;
        if (v->map->nodes[i].redis_address[0])
            add_servers(v, i, nodes[i]);
    }
}

/* Nodes of 0.5.0 would list only their share as the single master. */
static bool is_whole(const struct cluster_map *map)
{
    for (const struct map_node *m = map->nodes; m < map->nodes + map->n_nodes;
         m++)
        if (m->redis_address[0] && !m->redis_cluster_address[0] && !m->lost)
            return map->level >= LEVEL_OF_REPLICA_PORTS;
    return false;
}

static void look(const struct loop *l, struct view *v)
{
    const struct map_node **of;
    bool *led;

    *v = (struct view){.map = shard_map(l->shard)};
    v->whole = is_whole(v->map);
    of = xcalloc(v->map->n_groups, sizeof *of);
    led = xcalloc(v->map->n_groups, sizeof *led);
    v->ranges = xmalloc(SLOT_COUNT * sizeof *v->ranges);
    for (unsigned i = 0; i < v->map->n_groups; i++)
        of[i] = node_of_group(l, &v->map->groups[i], &led[i]);
    for (uint32_t s = 0; s < SLOT_COUNT; s++) {
        size_t g = (size_t)(map_group_find(v->map, v->map->owner[s]) -
                            v->map->groups);
        struct range *last = v->n ? &v->ranges[v->n - 1] : NULL;
        const struct map_node *node = v->whole && last ? last->node : of[g];
        v->led += led[g];
        if (!node)
            continue;
        if (last && last->node == node && last->last + 1 == s)
            last->last = s;
        else
            v->ranges[v->n++] = (struct range){s, s, node};
        v->n_masters += !v->masters[node - v->map->nodes];
        v->masters[node - v->map->nodes] = true;
    }
    list_servers(l, v);
    free(of);
    free(led);
}

static void id_of(const struct map_node *m, bool replica_port, char *text)
{
    redis_format_node_id(m->directory,
                         m->id | (replica_port ? REDIS_REPLICA_ID : 0), text);
}

/* Where Redis Cluster clients shall connect. */
static void address_of(const struct view *v, const struct server *x,
                       struct address *a)
{
    const struct map_node *m = x->node;
    const char *text = !v->whole && m->redis_cluster_address[0]
                           ? m->redis_cluster_address : m->redis_address;
    char error[ADDRESS_ERROR_SIZE];

    if (address_parse(slice_str(text), 0, a, error) != STATUS_OK)
        *a = (struct address){.host = ""};
    if (x->replica_port)
        a->port = (uint16_t)(m->redis_replica_port + REDIS_PORT_CLUSTER);
}

/* Returns the server that `c` talks to, or NULL. */
static const struct server *self_of(const struct redis_client *c,
                                    const struct view *v)
{
    const struct server *self = NULL;

    EACH_SERVER(m, v)
        if (m->node->id == c->door->l->node->id && (!self || c->replica))
            self = m;
    return self;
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
    uint32_t master, home, node;

    if (!redis_is_clustered(c))
        return true;
    node = redis_share_node(c);
    master = redis_master_of(l, g);
    home = PLANTED(SHARE_ONLY_LED) ? 0
                                   : redis_share_home(shard_map(l->shard), g);
    return !master || master == node || home == node ||
           (!c->replica && home == l->node->id);
}

static void reply_node(const struct redis_client *c, const struct view *v,
                       const struct server *m, struct buf *out)
{
    char id[REDIS_NODE_ID_SIZE];
    struct address at;

    address_of(v, m, &at);
    id_of(m->node, m->replica_port, id);
    resp_array(out, 4);
    resp_bulk_text(out, at.host);
    resp_integer(out, at.port);
    resp_bulk_text(out, id);
    resp_map(out, c->protocol, 0);
}

/* A shard's nodes in CLUSTER SLOTS. */
struct slot_nodes {
    struct buf bytes;
    unsigned n;
};

/* Formats the master and one replica, because redis-rb adds up the keys of all
 * replicas. The last one is not at the spare's node. */
static void format_nodes(const struct redis_client *c, const struct view *v,
                         const struct map_node *master, struct slot_nodes *out)
{
    reply_node(c, v, &(struct server){.node = master}, &out->bytes);
    out->n = 1;
    for (unsigned i = v->n_servers; i-- && (out->n < 2 || v->in_doubt);)
        if (v->servers[i].master == master->id && v->servers[i].listed) {
            reply_node(c, v, &v->servers[i], &out->bytes);
            out->n++;
        }
}

static void add_spare_range(struct view *v)
{
    const uint32_t spare = v->whole ? 0 : spare_of(v->map, v->masters);
    struct range *last = spare ? &v->ranges[v->n - 1] : NULL;

    if (!last || last->last != REDIS_SPARE_SLOT || last->first == last->last)
        return;
    EACH_SERVER(m, v)
        if (m->node->id == spare && m->listed && !m->master) {
            last->last--;
            v->ranges[v->n++] =
                (struct range){REDIS_SPARE_SLOT, REDIS_SPARE_SLOT, m->node};
        }
}

static void cluster_slots(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    /* Formatted once, as a scattered map repeats them thousands of times. */
    struct slot_nodes shards[NODE_COUNT_MAX] = {0};
    struct view v;

    (void)a;
    look(c->door->l, &v);
    add_spare_range(&v);
    resp_array(out, v.n);
    for (unsigned i = 0; i < v.n; i++) {
        const struct range *r = &v.ranges[i];
        struct slot_nodes *nodes = &shards[r->node - v.map->nodes];

        if (!nodes->n)
            format_nodes(c, &v, r->node, nodes);
        resp_array(out, 2 + nodes->n);
        resp_integer(out, r->first);
        resp_integer(out, r->last);
        buf_append(out, nodes->bytes.data, nodes->bytes.size);
    }
    for (unsigned i = 0; i < v.map->n_nodes; i++)
        buf_release(&shards[i].bytes);
    free(v.ranges);
}

static void reply_shard_node(const struct redis_client *c, const struct view *v,
                             const struct server *m, struct buf *out)
{
    const bool has_slots = !m->master && v->masters[m->node - v->map->nodes];
    char id[REDIS_NODE_ID_SIZE];
    struct address at;

    address_of(v, m, &at);
    id_of(m->node, m->replica_port, id);
    resp_map(out, c->protocol, 7);
    resp_bulk_text(out, "id");
    resp_bulk_text(out, id);
    resp_bulk_text(out, "port");
    resp_integer(out, at.port);
    resp_bulk_text(out, "ip");
    resp_bulk_text(out, at.host);
    resp_bulk_text(out, "endpoint");
    resp_bulk_text(out, at.host);
    resp_bulk_text(out, "role");
    resp_bulk_text(out, m->master ? "replica" : "master");
    resp_bulk_text(out, "replication-offset");
    resp_integer(out, REDIS_REPLICATION_OFFSET);
    resp_bulk_text(out, "health");
    resp_bulk_text(out, m->failed                ? "fail"
                        : m->listed || has_slots ? "online"
                                                 : "loading");
}

static void reply_shard(const struct redis_client *c, const struct view *v,
                        const struct server *master, struct buf *out)
{
    unsigned ranges = 0, nodes = 1;

    for (unsigned i = 0; i < v->n; i++)
        ranges += v->ranges[i].node == master->node;
    EACH_SERVER(m, v)
        nodes += m->master == master->node->id;
    resp_map(out, c->protocol, 2);
    resp_bulk_text(out, "slots");
    resp_array(out, 2 * (size_t)ranges);
    for (unsigned i = 0; i < v->n; i++)
        if (v->ranges[i].node == master->node) {
            resp_integer(out, v->ranges[i].first);
            resp_integer(out, v->ranges[i].last);
        }
    resp_bulk_text(out, "nodes");
    resp_array(out, nodes);
    reply_shard_node(c, v, master, out);
    EACH_SERVER(m, v)
        if (m->master == master->node->id)
            reply_shard_node(c, v, m, out);
}

static void cluster_shards(struct redis_client *c, const struct redis_args *a,
                           struct buf *out)
{
    struct view v;
    unsigned n = 0;

    (void)a;
    look(c->door->l, &v);
    EACH_SERVER(m, &v)
        n += !m->master;
    resp_array(out, n);
    EACH_SERVER(m, &v)
        if (!m->master)
            reply_shard(c, &v, m, out);
    free(v.ranges);
}

static void append_node(const struct view *v, const struct server *m, bool self,
                        struct buf *b)
{
    char id[REDIS_NODE_ID_SIZE], master[REDIS_NODE_ID_SIZE] = "-";
    char text[ADDRESS_MAX + 180];
    struct address at, peer;
    char error[ADDRESS_ERROR_SIZE];
    int n;

    if (address_parse(slice_str(m->node->peer_address), 0, &peer, error) !=
        STATUS_OK)
        peer.port = 0;
    id_of(m->node, m->replica_port, id);
    if (m->master)
        id_of(map_node_find(v->map, m->master), false, master);
    address_of(v, m, &at); /* an IPv6 address stands here without brackets */
    n = snprintf(text, sizeof text,
                 "%s %s:%u@%u %s%s%s %s 0 0 %" PRIu64 " %sconnected", id,
                 at.host, at.port, peer.port, self ? "myself," : "",
                 m->master ? "slave" : "master",
                 m->failed ? ",fail" : m->unlinked ? ",fail?" : "",
                 master, v->map->epoch, m->unlinked ? "dis" : "");
    buf_append(b, text, (size_t)n);
    for (unsigned i = 0; !m->master && i < v->n; i++) {
        const struct range *r = &v->ranges[i];
        if (r->node != m->node)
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
    const struct server *self;
    struct buf b = {0};
    struct view v;

    (void)a;
    look(c->door->l, &v);
    self = self_of(c, &v);
    EACH_SERVER(m, &v)
        append_node(&v, m, m == self, &b);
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
                 v.led, SLOT_COUNT - v.led, v.n_servers, v.n_masters,
                 v.map->epoch, v.map->epoch);
    resp_verbatim(out, c->protocol, slice_of(text, (size_t)n));
    free(v.ranges);
}

/* Also MYSHARDID: a shard has the ID of its master. */
static void cluster_myid(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    const struct loop *l = c->door->l;
    const struct map_node *node = map_node_find(shard_map(l->shard),
                                                l->node->id);
    const struct server *m;
    char id[REDIS_NODE_ID_SIZE];
    struct view v;

    if (!node) {
        redis_error(out, "ERR this node is not in the cluster map");
        return;
    }
    look(l, &v);
    m = self_of(c, &v);
    if (m && m->master && redis_arg_is(a, 1, "MYSHARDID"))
        id_of(map_node_find(v.map, m->master), false, id);
    else
        id_of(node, m && m->replica_port, id);
    resp_bulk_text(out, id);
    free(v.ranges);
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
        {"myshardid", cluster_myid},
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
