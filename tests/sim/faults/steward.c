/* steward.c - see steward.h. */
#include "tests/sim/faults/steward.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/core/control/plan/planner.h"
#include "tests/sim/net/addresses.h"

enum { EVERY_MS = 100, AGAIN_MS = 1000, PATIENCE_MS = 2000 };

/* A connection id that no simulated client uses. */
#define STEWARD_CONN (UINT64_C(1) << 32 | 62)

struct steward {
    struct rng rng;
    uint64_t asked;       /* number of requests sent */
    uint64_t upgrade_at;  /* next attempt to raise the feature level */
    uint64_t done_epoch;     /* last map epoch with nothing to plan */
    uint64_t logged_epoch;     /* last map epoch whose plan was logged */
    struct joining {
        bool wants;       /* the machine is waiting to join */
        uint32_t instead;
        uint64_t ask_at;
    } joining[CLUSTER_NODES_MAX];
};

static bool is_running(const struct cluster *c, const struct sim_node *n)
{
    return n->up && !cluster_is_out(n) && n->paused_until <= c->now;
}

const struct cluster_map *steward_map(const struct cluster *c)
{
    const struct cluster_map *newest = NULL;

    for (unsigned i = 0; i < c->o.nodes; i++) {
        const struct sim_node *n = &c->nodes[i];
        if (is_running(c, n) && (!newest || n->map->epoch > newest->epoch))
            newest = n->map;
    }
    return newest;
}

/* ---- requests ---- */

void steward_ask(struct cluster *c, const struct map_change *change)
{
    struct steward *s = c->steward;
    unsigned first = (unsigned)rng_below(&s->rng, c->o.nodes);
    struct request q = {.from = {.conn = STEWARD_CONN, .id = ++s->asked},
                        .operation = {.op = OP_MAP, .key = slice_str("-")}};
    struct buf value = {0};

    map_change_encode(change, &value);
    q.operation.value = buf_slice(&value);
    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[(first + i) % c->o.nodes];
        if (!is_running(c, n))
            continue;
        q.deadline = instant_add(cluster_clock(c, n), MS(PATIENCE_MS));
        loop_request(c, &n->loops[0], &q);
        break;
    }
    buf_release(&value);
}

bool steward_replied(struct cluster *c, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;

    if (!c->steward || e->reply.to.conn != STEWARD_CONN)
        return false;
    cluster_say(c, "change of the map %u: %s %.*s", (unsigned)e->reply.to.id,
                status_name(r->status), (int)r->value.size,
                (const char *)r->value.data);
    return true;
}

/* ---- joining ---- */

void steward_join(struct cluster *c, struct sim_node *n, uint32_t instead)
{
    node_empty(c, n);
    c->steward->joining[n->place] = (struct joining){true, instead, c->now};
}

bool steward_is_joining(const struct cluster *c, const struct sim_node *n)
{
    return c->steward->joining[n->place].wants;
}

static void ask_to_join(struct cluster *c, const struct sim_node *n,
                        uint32_t instead)
{
    struct map_change change = {.kind = MAP_NODE_ADD, .node = instead};
    struct map_node *row = &change.row;

    memcpy(row->directory, n->directory, ID_BYTES);
    snprintf(row->client_address, sizeof row->client_address, "machine%u:7410",
             n->place);
    snprintf(row->peer_address, sizeof row->peer_address, "machine%u:7411",
             n->place);
    if (c->o.zones)
        row->zone[0] = (char)('a' + n->place % c->o.zones);
    addresses_advertised(c, n, row);
    steward_ask(c, &change);
}

static void advance_join(struct cluster *c, struct sim_node *n)
{
    struct joining *j = &c->steward->joining[n->place];
    const struct cluster_map *map = steward_map(c);

    if (!map)
        return;
    if (map_node_of_directory(map, n->directory)) {
        j->wants = false;
        node_join(c, n, map);
    } else if (j->ask_at <= c->now) {
        j->ask_at = c->now + AGAIN_MS;
        /* The node to replace may have been removed in the meantime. */
        ask_to_join(c, n, map_node_find(map, j->instead) ? j->instead : 0);
    }
}

/* ---- other manual steps ---- */

static void upgrade(struct cluster *c)
{
    const struct map_change change = {.kind = MAP_LEVEL,
                                      .value = FEATURE_LEVEL};
    const struct cluster_map *map = steward_map(c);

    if (!map || map->level == FEATURE_LEVEL || c->now < c->steward->upgrade_at)
        return;
    c->steward->upgrade_at = c->now + AGAIN_MS;
    steward_ask(c, &change);
}

/* Returns true if `n` is up and has no quarantined replica. */
static bool is_repaired(const struct sim_node *n)
{
    for (unsigned i = 0; i < n->n_replicas; i++)
        if (n->replicas[i].aside)
            return false;
    return n->up;
}

static void tick(struct cluster *c, struct sim_loop *none UNUSED,
                 void *arg UNUSED, bool dropped)
{
    if (dropped)
        return;
    cluster_later(c, NULL, EVERY_MS, tick, NULL);
    upgrade(c);
    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[i];
        if (c->steward->joining[i].wants)
            advance_join(c, n);
        if (n->damaged && !n->victim && is_repaired(n))
            n->damaged = false;
    }
}

void steward_begin(struct cluster *c)
{
    enum { UPGRADED_MS = 12000 };
    struct steward *s = xcalloc(1, sizeof *s);

    rng_init(&s->rng, c->o.seed * 0xd1342543de82ef95u + 222);
    s->upgrade_at = c->now + rng_below(&s->rng, UPGRADED_MS);
    c->steward = s;
    cluster_later(c, NULL, EVERY_MS, tick, NULL);
}

void steward_end(struct cluster *c)
{
    free(c->steward);
    c->steward = NULL;
}

/* ---- the state of groups ---- */

/* Returns the group's leader with the highest term among the running nodes. */
static struct replica *leader_of(struct cluster *c, uint32_t group)
{
    struct replica *found = NULL;

    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[i];
        struct replica *r = is_running(c, n)
                                ? shard_find(loop_of(n, group)->shard, group)
                                : NULL;
        if (r && r->raft && r->role == GROUP_LEADER &&
            (!found || r->term > found->term))
            found = r;
    }
    return found;
}

/* Returns the group's members if its leader has caught up with the map and has
 * no membership change in progress. Otherwise returns NULL. */
static const struct members *settled(struct cluster *c,
                                     const struct map_group *g)
{
    struct replica *r = leader_of(c, g->id);
    const struct members *list;
    uint64_t index;

    if (!r || r->applied < r->lead_floor ||
        r->machine.members_epoch < g->changed)
        return NULL;
    list = group_members_committed(r->raft, &index);
    return members_equal(list, group_members(r->raft)) ? list : NULL;
}

static unsigned staying_replicas(const struct map_group *g)
{
    unsigned n = 0;

    for (unsigned i = 0; i < g->n_replicas; i++)
        n += g->replicas[i].state != REPLICA_LEAVING;
    return n;
}

bool steward_can_lose(struct cluster *c, const struct sim_node *n)
{
    const struct cluster_map *map = steward_map(c);

    if (!map || map->level < FEATURE_LEVEL || cluster_is_out(n))
        return false;
    for (unsigned i = 0; i < c->o.nodes; i++)
        if (c->nodes[i].damaged)
            return false;
    for (unsigned i = 0; i < map->n_nodes; i++)
        if (!cluster_node((struct cluster *)c, map->nodes[i].id))
            return false; /* an earlier loss is not repaired yet */
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct members *list = settled(c, &map->groups[i]);
        if (!list || members_voters(list) < 3)
            return false;
        /* Its leader may go down to two voters before it notices the loss.
         * Single clusters take that risk, to keep the meaning of seeds. */
        if (c->peer != c && staying_replicas(&map->groups[i]) < 3)
            return false;
    }
    return true;
}

/* ---- waiting for completion ---- */

/* Returns true if the group's members are exactly its replicas in the map, and
 * all are voters. */
static bool group_is_done(struct cluster *c, const struct map_group *g)
{
    const struct members *list = settled(c, g);

    for (unsigned i = 0; list && i < g->n_replicas; i++)
        if (!members_is_voter(list, g->replicas[i].id))
            return false;
    return list && list->n == g->n_replicas;
}

/* Returns true if the planner has nothing to do, assuming healthy nodes. Fails
 * the trial if the planner does not terminate (J6). */
static bool is_planned(struct cluster *c, const struct cluster_map *map)
{
    enum { STEPS_MAX = 2000, CLOCK_MS = 1000000 };
    struct node_facts nodes[2 * CLUSTER_NODES_MAX];
    const struct facts facts = {.nodes = nodes, .n_nodes = map->n_nodes};
    struct plan *steps;
    unsigned n;

    if (map->epoch == c->steward->done_epoch)
        return true;
    if (map->n_nodes > ARRAY_LEN(nodes))
        return false;
    for (unsigned i = 0; i < map->n_nodes; i++)
        nodes[i] = (struct node_facts){map->nodes[i].id, CLOCK_MS, UINT64_MAX};
    steps = xmalloc(STEPS_MAX * sizeof *steps);
    n = planner_run(map, &facts, CLOCK_MS, steps, STEPS_MAX, NULL);
    if (n && map->epoch != c->steward->logged_epoch)
        cluster_say(c, "%u changes of the map to come: kind %d, why %d, node "
                    "%u, group %u, replica %u", n, (int)steps->change.kind,
                    (int)steps->why, steps->node, steps->group,
                    (unsigned)steps->replica);
    c->steward->logged_epoch = map->epoch;
    free(steps);
    if (n == STEPS_MAX)
        cluster_fail(c, "the planner does not come to an end");
    if (!n)
        c->steward->done_epoch = map->epoch;
    return !n;
}

/* Describes what machine `n` still has to do, or returns NULL. */
static const char *node_waits(const struct cluster *c, const struct sim_node *n)
{
    if (steward_is_joining(c, n))
        return "a machine joins";
    if (n->outside)
        return n->up ? "a removed node ends" : NULL;
    if (n->damaged && !n->victim)
        return "a damaged replica is made anew";
    for (unsigned i = 0; i < n->n_replicas; i++)
        if (n->replicas[i].step != STEP_NONE || n->replicas[i].rests)
            return "a replica comes or goes";
    return NULL;
}

const char *steward_waits(struct cluster *c)
{
    const struct cluster_map *map;
    const char *why;
    bool held;

    if (!c->steward)
        return NULL;
    map = steward_map(c);
    if (!map || map->level < FEATURE_LEVEL)
        return "the cluster is upgraded";
    for (unsigned i = 0; i < c->o.nodes; i++) {
        why = node_waits(c, &c->nodes[i]);
        if (why)
            return why;
    }
    /* Moves that a switch has suspended resume only on a primary. */
    held = map->role.kind == CLUSTER_STANDBY;
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        if (g->placing ? !held : g->state != GROUP_SERVING)
            return "a group comes or goes";
        if (!group_is_done(c, g))
            return "a group has other members than the map";
    }
    if (map->n_moves || (map->compacting && !held))
        return "slots are on their way";
    return is_planned(c, map) ? NULL : "the map is to change";
}
