/* cluster.c - CLUSTER: slots, nodes and leaders, as far as this node
 * knows, so that clients of Redis Cluster go straight to the leaders.
 *
 * A node is the master of the slots whose groups it leads. Neighbours with one
 * leader are one range. A group without a known leader is told at its preferred
 * node, which passes on. A node that leads nothing is a replica of one of the
 * masters, because many clients forget all nodes that the slot map lacks.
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

/* How a node of the map is presented. */
struct role {
    const struct map_node *master; /* itself, if it has slots; NULL: hidden */
    bool unlinked;                 /* from this node */
    bool failed;                   /* by the cluster's word, in the map */
    bool listed;                   /* CLUSTER SLOTS has it as a replica */
};

struct view {
    const struct cluster_map *map;
    struct range *ranges;
    unsigned n;
    unsigned led;      /* slots whose group has a known leader */
    unsigned masters;  /* nodes that have slots */
    struct role roles[NODE_COUNT_MAX]; /* in map order */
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

static bool is_master(const struct view *v, unsigned i)
{
    return v->roles[i].master == &v->map->nodes[i];
}

/* Divides the nodes that lead nothing among the masters. */
static void assign_roles(struct view *v)
{
    const struct map_node *masters[NODE_COUNT_MAX];

    for (unsigned i = 0; i < v->n; i++)
        v->roles[v->ranges[i].node - v->map->nodes].master = v->ranges[i].node;
    for (unsigned i = 0; i < v->map->n_nodes; i++)
        if (is_master(v, i))
            masters[v->masters++] = &v->map->nodes[i];
    for (unsigned i = 0, next = 0; i < v->map->n_nodes; i++) {
        const struct map_node *m = &v->map->nodes[i];
        if (m->redis_address[0] && !is_master(v, i))
            v->roles[i].master = v->masters ? masters[next++ % v->masters] : m;
    }
}

/* Clients read from every listed replica, so a node that is away or drained is
 * left out. But a client must know two nodes that work. If this node knows
 * fewer, it also lists the drained ones, and then those that may return. */
static void list_replicas(const struct loop *l, struct view *v)
{
    enum fitness { SERVES, DRAINED, AWAY, LOST } fitness[NODE_COUNT_MAX], worst;
    uint32_t linked[NODE_COUNT_MAX];
    unsigned n_linked = shard_peers_up(l->shard, linked, NODE_COUNT_MAX);
    unsigned count[LOST + 1] = {0};

    for (unsigned i = 0; i < v->map->n_nodes; i++) {
        const struct map_node *m = &v->map->nodes[i];
        struct role *r = &v->roles[i];
        bool self = m->id == l->node->id;

        r->failed = !self && (m->silent_since || m->lost);
        r->unlinked = !self;
        for (unsigned k = 0; k < n_linked; k++)
            r->unlinked &= linked[k] != m->id;
        fitness[i] = m->lost || !r->master      ? LOST
                     : r->failed || r->unlinked ? AWAY
                     : m->state != NODE_SERVING ? DRAINED
                                                : SERVES;
        count[fitness[i]]++;
        if (is_master(v, i))
            r->failed = r->unlinked = false;
    }
    worst = count[SERVES] >= 2                    ? SERVES
            : count[SERVES] + count[DRAINED] >= 2 ? DRAINED
                                                  : AWAY;
    for (unsigned i = 0; i < v->map->n_nodes; i++)
        v->roles[i].listed = !is_master(v, i) && fitness[i] <= worst;
}

static void look(const struct loop *l, struct view *v)
{
    const struct map_node **of;
    bool *led;

    *v = (struct view){.map = shard_map(l->shard)};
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
    assign_roles(v);
    list_replicas(l, v);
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

bool redis_sees_all_nodes(const struct redis_client *c)
{
    const struct loop *l = c->door->l;

    return c->port == REDIS_PORT_ORDINARY &&
           (l->node->o.redis_cluster_advertise[0] || redis_is_standalone(c)) &&
           l->shard;
}

/* Returns true if `c` has shown more of a cluster client than READONLY. */
static bool is_surely_clustered(const struct redis_client *c)
{
    static const char word[] = "cluster";

    return c->port == REDIS_PORT_CLUSTER || c->read_map ||
           (c->name && !strncmp(c->name, word, sizeof word - 1));
}

bool redis_is_clustered(const struct redis_client *c)
{
    if (redis_is_standalone(c) ||
        (redis_sees_all_nodes(c) && !PLANTED(READONLY_LISTS_SHARE)))
        return false;
    return c->clustered || is_surely_clustered(c);
}

bool redis_lists_share(const struct redis_client *c)
{
    return redis_is_clustered(c) &&
           (is_surely_clustered(c) || !redis_home(c->door->l, c->database));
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

    if (!redis_lists_share(c))
        return true;
    master = redis_master_of(l, g);
    if (PLANTED(SHARE_ONLY_LED))
        return !master || master == l->node->id;
    return !master || master == l->node->id ||
           redis_share_home(shard_map(l->shard), g) == l->node->id;
}

static void reply_node(const struct redis_client *c, const struct map_node *m,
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

/* A shard's nodes in CLUSTER SLOTS. */
struct slot_nodes {
    struct buf bytes;
    unsigned n;
};

/* Formats `first`, and then the other listed nodes of the master's shard. */
static void format_nodes(const struct redis_client *c, const struct view *v,
                         const struct map_node *master,
                         const struct map_node *first, struct slot_nodes *out)
{
    reply_node(c, first, &out->bytes);
    out->n = 1;
    for (unsigned i = 0; i < v->map->n_nodes; i++)
        if (v->roles[i].master == master && &v->map->nodes[i] != first &&
            (v->roles[i].listed || is_master(v, i))) {
            reply_node(c, &v->map->nodes[i], &out->bytes);
            out->n++;
        }
}

/* Gives REDIS_SPARE_SLOT to a replica if there is only one master. */
static void add_spare_range(struct view *v)
{
    struct range *last = v->masters == 1 ? &v->ranges[v->n - 1] : NULL;

    if (!last || last->last != REDIS_SPARE_SLOT || last->first == last->last)
        return;
    for (unsigned i = 0; i < v->map->n_nodes; i++)
        if (v->roles[i].listed) {
            last->last--;
            v->ranges[v->n++] = (struct range){
                REDIS_SPARE_SLOT, REDIS_SPARE_SLOT, &v->map->nodes[i]};
            return;
        }
}

static void cluster_slots(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    /* Formatted once, as a scattered map repeats them thousands of times. */
    struct slot_nodes shards[NODE_COUNT_MAX] = {0};
    struct view v;

    (void)a;
    c->clustered = c->read_map = c->door->cluster_clients.map_read = true;
    look(c->door->l, &v);
    add_spare_range(&v);
    resp_array(out, v.n);
    for (unsigned i = 0; i < v.n; i++) {
        const struct range *r = &v.ranges[i];
        size_t at = (size_t)(r->node - v.map->nodes);
        struct slot_nodes *nodes = &shards[at];

        if (!nodes->n)
            format_nodes(c, &v, v.roles[at].master, r->node, nodes);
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
                             unsigned i, struct buf *out)
{
    const struct role *r = &v->roles[i];
    char id[REDIS_NODE_ID_SIZE];
    struct address at;

    address_of(&v->map->nodes[i], &at);
    redis_node_id(&v->map->nodes[i], id);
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
    resp_bulk_text(out, is_master(v, i) ? "master" : "replica");
    resp_bulk_text(out, "replication-offset");
    resp_integer(out, REDIS_REPLICATION_OFFSET);
    resp_bulk_text(out, "health");
    resp_bulk_text(out, r->failed                      ? "fail"
                        : r->listed || is_master(v, i) ? "online"
                                                       : "loading");
}

static void reply_shard(const struct redis_client *c, const struct view *v,
                        unsigned master, struct buf *out)
{
    const struct map_node *m = &v->map->nodes[master];
    unsigned ranges = 0, nodes = 0;

    for (unsigned i = 0; i < v->n; i++)
        ranges += v->ranges[i].node == m;
    for (unsigned i = 0; i < v->map->n_nodes; i++)
        nodes += v->roles[i].master == m;
    resp_map(out, c->protocol, 2);
    resp_bulk_text(out, "slots");
    resp_array(out, 2 * (size_t)ranges);
    for (unsigned i = 0; i < v->n; i++)
        if (v->ranges[i].node == m) {
            resp_integer(out, v->ranges[i].first);
            resp_integer(out, v->ranges[i].last);
        }
    resp_bulk_text(out, "nodes");
    resp_array(out, nodes);
    reply_shard_node(c, v, master, out);
    for (unsigned i = 0; i < v->map->n_nodes; i++)
        if (i != master && v->roles[i].master == m)
            reply_shard_node(c, v, i, out);
}

static void cluster_shards(struct redis_client *c, const struct redis_args *a,
                           struct buf *out)
{
    struct view v;
    unsigned n = 0;

    (void)a;
    c->clustered = c->read_map = c->door->cluster_clients.map_read = true;
    look(c->door->l, &v);
    for (unsigned i = 0; i < v.map->n_nodes; i++)
        n += is_master(&v, i);
    resp_array(out, n);
    for (unsigned i = 0; i < v.map->n_nodes; i++)
        if (is_master(&v, i))
            reply_shard(c, &v, i, out);
    free(v.ranges);
}

static void append_node(struct redis_client *c, const struct view *v,
                        const struct map_node *m, struct buf *b)
{
    bool self = m == self_of(c);
    const struct role *role = &v->roles[m - v->map->nodes];
    char id[REDIS_NODE_ID_SIZE], master[REDIS_NODE_ID_SIZE] = "-";
    char text[ADDRESS_MAX + 180];
    struct address at, peer;
    char error[ADDRESS_ERROR_SIZE];
    int n;

    if (address_parse(slice_str(m->peer_address), 0, &peer, error) !=
        STATUS_OK)
        peer.port = 0;
    redis_node_id(m, id);
    if (role->master != m)
        redis_node_id(role->master, master);
    address_of(m, &at); /* an IPv6 address stands here without brackets */
    n = snprintf(text, sizeof text,
                 "%s %s:%u@%u %s%s%s %s 0 0 %" PRIu64 " %sconnected", id,
                 at.host, at.port, peer.port, self ? "myself," : "",
                 role->master == m ? "master" : "slave",
                 role->failed ? ",fail" : role->unlinked ? ",fail?" : "",
                 master, v->map->epoch, role->unlinked ? "dis" : "");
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
    c->clustered = c->read_map = c->door->cluster_clients.map_read = true;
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

/* Also MYSHARDID: a shard has the ID of its master. */
static void cluster_myid(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    const struct map_node *m = self_of(c);
    char id[REDIS_NODE_ID_SIZE];
    struct view v;

    if (!m) {
        redis_error(out, "ERR this node is not in the cluster map");
        return;
    }
    if (redis_arg_is(a, 1, "MYSHARDID") && m->redis_address[0]) {
        look(c->door->l, &v);
        m = v.roles[m - v.map->nodes].master;
        free(v.ranges);
    }
    redis_node_id(m, id);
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
