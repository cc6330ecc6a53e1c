/* admit.c - see admit.h. */
#include "node/core/control/admit.h"

#include <stdarg.h>
#include <stdio.h>

#include "node/core/control/auto_groups.h"
#include "node/core/control/controller.h"
#include "node/core/control/plan/planner.h"
#include "node/core/control/safety_check.h"
#include "node/core/control/space.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "proto/map/map_group.h"

static PRINTF(3, 4) enum status refuse(struct shard *s, enum status why,
                                       const char *fmt, ...)
{
    enum { REASON_MAX = 1024 };
    struct buf *text = controller_text(s);
    char *at = (char *)buf_reserve(text, REASON_MAX);
    int n;
    va_list ap;

    va_start(ap, fmt);
    n = vsnprintf(at, REASON_MAX, fmt, ap);
    va_end(ap);
    text->size = n < 0 ? 0 : MIN_OF((size_t)n, (size_t)REASON_MAX - 1);
    return why;
}

/* ---- levels ---- */

/* Returns the first node that is not known to support the feature level that
 * `c` requests, or NULL if there is none. */
static const struct map_node *first_outdated_node(struct shard *s,
                                                  const struct cluster_map *map,
                                                  const struct map_change *c,
                                                  bool *answers)
{
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        const struct peer *p = peers_with(s, n->id, 0);
        *answers = p && p->up[CHANNEL_CONTROL];
        if (n->id != s->o.node && (*answers ? p->level < c->value : !c->forced))
            return n;
    }
    return NULL;
}

static enum status admit_level(struct shard *s, const struct cluster_map *map,
                               const struct map_change *c)
{
    const struct map_node *n;
    bool answers;

    if (c->value > FEATURE_LEVEL)
        return refuse(s, STATUS_WRONG_VERSION,
                      "node %u supports feature levels only up to %d: upgrade "
                      "it", s->o.node, (int)FEATURE_LEVEL);
    n = first_outdated_node(s, map, c, &answers);
    if (!n)
        return STATUS_OK;
    return answers
               ? refuse(s, STATUS_DENIED,
                        "node %u (%s) runs a release that is too old: restart "
                        "it with this release", n->id, n->client_address)
               : refuse(s, STATUS_DENIED,
                        "node %u (%s) does not answer, so its release may be "
                        "too old: start it, or use --force and upgrade it "
                        "before it takes part again", n->id, n->client_address);
}

/* ---- the value limit ---- */

enum status admit_value_limit(struct shard *s, const struct cluster_map *map,
                              uint64_t bytes)
{
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        const struct peer *p = peers_with(s, n->id, 0);
        struct value_limit most = {s->o.value_steps_max, 0};

        if (n->lost || bytes <= value_limit_bytes(map->value_limit))
            continue;
        if (n->id != s->o.node && !(p && p->up[CHANNEL_CONTROL]))
            return refuse(s, STATUS_DENIED,
                          "node %u (%s) does not answer, so its memory is "
                          "unknown: start it", n->id, n->client_address);
        if (n->id != s->o.node)
            most.steps = p->value_steps_max;
        if (bytes > value_limit_bytes(most))
            return refuse(s, STATUS_DENIED,
                          "node %u (%s) has memory for values of only %zu MiB: "
                          "raise its memory limit, or give it fewer threads",
                          n->id, n->client_address,
                          value_limit_bytes(most) >> 20);
    }
    return STATUS_OK;
}

/* ---- nodes and replicas ---- */

static enum status refuse_for_space(struct shard *s,
                                    const struct plan_shortage *why)
{
    unsigned long mib = (unsigned long)(why->bytes >> 20) + 1;
    bool large = mib >= 10240;

    return refuse(s, STATUS_DENIED,
                  "group %u has %lu %s, and no other node has space for %s: "
                  "twice that amount must be free. Add a node or disk space",
                  why->group, large ? mib >> 10 : mib, large ? "GiB" : "MiB",
                  why->groups == 1 ? "it" : "all the groups that would move");
}

static enum status admit_leaving(struct shard *s, const struct cluster_map *map,
                                 uint32_t node)
{
    struct facts facts = controller_facts(s, 0);
    struct plan_shortage why;
    enum status st = planner_can_spare(map, &facts, node, &why);

    controller_facts_free(&facts);
    if (st == STATUS_OK)
        return STATUS_OK;
    if (why.bytes)
        return refuse_for_space(s, &why);
    if (why.wanted <= why.nodes)
        return refuse(s, STATUS_DENIED,
                      "group %u was created with one replica, which cannot "
                      "move: run `coatcheck group replicas %u 3` first",
                      why.group, why.group);
    return refuse(s, STATUS_DENIED,
                  "%u group%s need%s %u replicas, but only %u node%s would "
                  "remain%s; add a node first",
                  why.groups, why.groups == 1 ? "" : "s",
                  why.groups == 1 ? "s" : "", why.wanted, why.nodes,
                  why.nodes == 1 ? "" : "s",
                  why.silent ? ", not counting those that do not answer" : "");
}

/* Returns true if the log may hold a change that the map does not show yet. */
static bool has_pending(const struct replica *r)
{
    return r->applied < r->lead_floor || proposals_in_flight(&r->proposals) ||
           !proposals_open_empty(&r->proposals);
}

/* Refuses to drain or undrain a node that is being removed. Only MAP_NODE_KEEP
 * may cancel a removal, although map_change_apply() lets MAP_NODE_STATE do so
 * too, for the logs of earlier releases.
 *
 * A removal that is only proposed is not in the map yet, so `c` gets BUSY while
 * any proposal is pending. That is unnecessary if `c` names an epoch, because
 * the removal then makes it fail. */
static enum status admit_staying(struct shard *s, const struct replica *r,
                                 const struct map_change *c)
{
    if (map_node_find(r->machine.map, c->node)->state == NODE_LEAVING)
        return refuse(s, STATUS_DENIED,
                      "node %u is being removed: run `coatcheck node remove "
                      "%u --cancel` to keep it", c->node, c->node);
    if (!c->epoch && has_pending(r))
        return refuse(s, STATUS_BUSY, "another change is in progress");
    return STATUS_OK;
}

static enum status admit_by_facts(struct shard *s,
                                  const struct cluster_map *map,
                                  const struct map_change *c)
{
    uint64_t clock_ms;
    struct facts facts = controller_facts_now(s, &clock_ms);
    struct safety_check o = safety_check_change(c, map, &facts, clock_ms);

    controller_facts_free(&facts);
    if (o.status && !clock_ms)
        return refuse(s, STATUS_BUSY,
                      "the meta group has only just elected a leader");
    return o.status ? refuse(s, o.status, "%s", o.text) : STATUS_OK;
}

/* Checks the removal of the node that a joining node replaces. This runs only
 * in a dry run, because the join request itself cannot carry `forced`. */
static enum status admit_replacement(struct shard *s,
                                     const struct cluster_map *map,
                                     const struct map_change *c)
{
    const struct map_change removal = {.kind = MAP_NODE_STATE, .node = c->node,
                                       .value = NODE_LEAVING,
                                       .forced = c->forced};

    return map_node_find(map, c->node) ? admit_by_facts(s, map, &removal)
                                       : STATUS_OK;
}

/* Refuses a joining node whose data directory ID is already in the map under
 * another address. The two would otherwise become the same node. */
static enum status admit_directory(struct shard *s,
                                   const struct cluster_map *map,
                                   const struct map_node *row)
{
    const struct map_node *n = map_node_of_directory(map, row->directory);

    return n && strcmp(n->peer_address, row->peer_address) != 0
               ? refuse(s, STATUS_DENIED,
                        "its data directory is a copy of that of node %u (%s): "
                        "start it with an empty one", n->id, n->client_address)
               : STATUS_OK;
}

static bool moves_slots(const struct map_change *c)
{
    return c->kind == MAP_GROUP_ADD || c->kind == MAP_GROUP_WEIGHT ||
           c->kind == MAP_GROUP_LEAVE || c->kind == MAP_GROUP_KEEP ||
           c->kind == MAP_MOVE_BEGIN || c->kind == MAP_COMPACT ||
           c->kind == MAP_GROUP_MERGE;
}

static enum status admit_space(struct shard *s, const struct cluster_map *map,
                               const struct map_change *c)
{
    struct facts facts = controller_facts(s, 0);
    struct space_shortage lack = space_for(c, map, &facts);
    const bool undone = c->kind == MAP_GROUP_MERGE &&
                        c->value < map_groups_staying(map) &&
                        auto_groups_would_split(map, &facts, c->value);

    controller_facts_free(&facts);
    if (undone && !lack.node)
        return refuse(s, STATUS_DENIED,
                      "the data or the load would soon need more groups again: "
                      "keep more of them, or run `coatcheck auto-groups off` "
                      "first");
    return !lack.node
               ? STATUS_OK
               : refuse(s, STATUS_DENIED,
                        "node %u would receive %lu MiB more, and has no space "
                        "for it: twice that amount must be free. Add a node or "
                        "disk space", lack.node,
                        (unsigned long)(lack.bytes >> 20) + 1);
}

/* Returns true for changes that only the cluster itself may make. */
static bool is_internal_change(const struct map_change *c)
{
    return c->kind == MAP_NODE_SILENT || c->kind == MAP_NODE_REMOVE ||
           c->kind == MAP_REPLICA_ACTIVE || c->kind == MAP_REPLICA_REMOVE ||
           c->kind == MAP_MOVE_TAKEN || c->kind == MAP_MOVE_END ||
           c->kind == MAP_GROUP_SERVES || c->kind == MAP_GROUP_PLACED ||
           c->kind == MAP_GROUP_REMOVE ||
           (c->kind == MAP_REPLICA_FIRST && c->value) ||
           (c->kind == MAP_REPLICA_LEAVE && c->value);
}

/* Applies `c` to a copy of the map, so that an illegal change is refused with a
 * reason and is never proposed. */
static enum status check_legal(struct shard *s, const struct cluster_map *map,
                               const struct map_change *c)
{
    struct cluster_map *copy = map_copy(map);
    const char *why = NULL;
    enum status st = map_change_apply(copy, c, NULL, &why);

    map_free(copy);
    return st ? refuse(s, st, "%s", why ? why : status_text(st)) : STATUS_OK;
}

static enum status admit(struct shard *s, const struct replica *r,
                         struct slice value, bool dry_run)
{
    const struct cluster_map *map = r->machine.map;
    struct map_change c;
    enum status st;

    if (map_change_decode(value, &c) != STATUS_OK)
        return refuse(s, STATUS_INVALID, "node %u runs a release that does not "
                      "support this change: upgrade it", s->o.node);
    if (is_internal_change(&c))
        return refuse(s, STATUS_DENIED,
                      "only the cluster itself can make this change");
    if (map->role.kind == CLUSTER_STANDBY && (unsigned)c.kind >= MAP_NODE_LOST)
        return refuse(s, STATUS_DENIED,
                      "a recovered standby could lack changes: create a new "
                      "standby instead");
    if (map->restoring && (unsigned)c.kind >= MAP_NODE_LOST)
        return refuse(s, STATUS_DENIED,
                      "its groups may hold only part of the backup: create a "
                      "new cluster and restore again");
    if (dry_run) /* it changes nothing, so it cannot conflict */
        c.epoch = map->epoch;
    else if (c.epoch)
        controller_on_request(s, c.epoch != map->epoch || has_pending(r));
    if (!dry_run && c.kind == MAP_REPLICA_FIRST)
        controller_on_transfer(s, c.group);
    st = c.kind == MAP_LEVEL      ? admit_level(s, map, &c)
         : c.kind == MAP_NODE_ADD ? admit_directory(s, map, &c.row)
                                  : STATUS_OK;
    if (st == STATUS_OK)
        st = check_legal(s, map, &c);
    if (st == STATUS_OK && c.kind == MAP_NODE_STATE && c.value != NODE_LEAVING)
        st = admit_staying(s, r, &c);
    if (st == STATUS_OK &&
        (c.kind == MAP_NODE_STATE || c.kind == MAP_REPLICA_LEAVE ||
         c.kind == MAP_REPLICA_FIRST))
        st = admit_by_facts(s, map, &c);
    if (st == STATUS_OK && c.kind == MAP_NODE_STATE && c.value == NODE_LEAVING)
        st = admit_leaving(s, map, c.node);
    if (st == STATUS_OK && c.kind == MAP_NODE_ADD && c.value)
        st = admit_by_facts(s, map, &c);
    if (st == STATUS_OK && c.kind == MAP_NODE_ADD && dry_run)
        st = admit_replacement(s, map, &c);
    if (st == STATUS_OK && c.kind == MAP_VALUE_LIMIT)
        st = admit_value_limit(s, map, c.value);
    if (st == STATUS_OK && moves_slots(&c))
        st = admit_space(s, map, &c);
    return st;
}

bool admit_refuses(struct shard *s, const struct replica *r,
                   const struct routed *q, struct effects *fx)
{
    struct reply reply = {.status = admit(s, r, q->operation->value,
                                          routed_op(q) == OP_PLAN)};

    if (reply.status == STATUS_OK)
        return false;
    reply.has_value = true;
    reply.value = controller_text_slice(s);
    replies_send(s, q->from, routed_op(q), &reply, fx);
    return true;
}
