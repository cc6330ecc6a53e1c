/* controller.c - see controller.h. */
#include "node/core/control/controller.h"

#include <stdlib.h>

#include "node/core/control/admit.h"
#include "node/core/control/leaders/leader_chain.h"
#include "node/core/control/leaders/leader_holds.h"
#include "node/core/control/plan/plan_text.h"
#include "node/core/control/reports.h"
#include "node/core/control/stalls.h"
#include "node/core/jobs/fitness/fitness.h"
#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/machine/standby/role_log.h"
#include "proto/base/log.h"
#include "proto/base/sorted.h"
#include "proto/map/map_group.h"

enum {
    DECIDED_MS = 5000, /* timeout for a proposal */
    LISTEN_MS = 2000,  /* a new leader collects reports for this long */
    OWN_TURN_MS = 1000, /* follows a vain wait for a request's retry */
};

/* The latest reports. Their times are on this node's monotonic clock, so that a
 * jump of the group clock cannot make a node appear silent. */
struct heard_node {
    uint32_t node;
    instant at;
    uint64_t before_ms; /* the node was last heard this long before `at` */
    uint64_t free_bytes;
    uint32_t *hears; /* the nodes that this node hears from */
    unsigned n_hears;
    instant reported_at;    /* when `hears` was reported */
    unsigned cpu_percent, cpu_shard; /* of its busiest shard */
    instant cpu_at;
};
struct heard_group {
    uint32_t group;
    instant at;
    struct group_facts facts;
};
struct heard_broken {
    uint32_t node;
    unsigned shard;
    instant at;
    struct broken_replica what;
};

struct controller {
    struct heard_node *nodes;    /* sorted by node */
    struct heard_group *groups;  /* sorted by group */
    struct heard_broken *broken;
    unsigned n_nodes, n_groups, n_broken;
    bool leads;
    instant since;               /* when this node became leader */
    uint32_t newest_node;        /* the highest node ID that it has seen */
    instant joined_at;           /* when it first saw that ID */
    bool proposed;               /* a map change is in flight */
    instant proposed_at;
    instant balanced_at;         /* PLAN_LOAD has been pending since then */
    instant yields_until;        /* see controller_on_request() */
    uint32_t transferred;        /* the group of controller_on_transfer() */
    instant transferred_until;
    struct leader_holds holds;
    struct stalls stalls;
    struct buf text;
};

struct controller *controller_new(void)
{
    return xcalloc(1, sizeof(struct controller));
}

/* Drops the reports of nodes that are not in `map`, or all if it is NULL. */
static void forget_nodes(struct controller *c, const struct cluster_map *map)
{
    unsigned left = 0;

    for (unsigned i = 0; i < c->n_nodes; i++)
        if (map && map_node_find(map, c->nodes[i].node))
            c->nodes[left++] = c->nodes[i];
        else
            free(c->nodes[i].hears);
    c->n_nodes = left;
}

void controller_free(struct controller *c)
{
    forget_nodes(c, NULL);
    free(c->nodes);
    free(c->groups);
    free(c->broken);
    leader_holds_release(&c->holds);
    stalls_release(&c->stalls);
    buf_release(&c->text);
    free(c);
}

struct buf *controller_text(struct shard *s)
{
    buf_clear(&s->jobs->controller->text);
    return &s->jobs->controller->text;
}

struct slice controller_text_slice(const struct shard *s)
{
    return buf_slice(&s->jobs->controller->text);
}

/* ---- receiving reports ---- */

static bool is_recent(const struct shard *s, instant at)
{
    return instant_since(s->now, at).ms < FACTS_OLD_MS;
}

bool controller_is_broken(const struct shard *s, uint64_t replica)
{
    const struct controller *c = s->jobs->controller;

    for (unsigned i = 0; i < c->n_broken; i++)
        if (c->broken[i].what.replica == replica &&
            is_recent(s, c->broken[i].at))
            return true;
    return false;
}

static struct heard_node *heard_node(struct shard *s, uint32_t node,
                                     uint64_t free_bytes)
{
    struct controller *c = s->jobs->controller;
    unsigned at = SORTED_PLACE(c->nodes, c->n_nodes, node, node);

    if (at == c->n_nodes || c->nodes[at].node != node) {
        c->nodes = xrealloc(c->nodes, (c->n_nodes + 1) * sizeof *c->nodes);
        memmove(&c->nodes[at + 1], &c->nodes[at],
                (c->n_nodes++ - at) * sizeof *c->nodes);
        c->nodes[at] = (struct heard_node){.node = node,
                                           .free_bytes = UINT64_MAX};
    }
    c->nodes[at].at = s->now;
    c->nodes[at].before_ms = 0;
    if (free_bytes != UINT64_MAX)
        c->nodes[at].free_bytes = free_bytes;
    return &c->nodes[at];
}

/* Records which peers `node` hears from. Only its shard 0 reports that. */
static void record_peers(struct shard *s, uint32_t node,
                         const struct node_report *t)
{
    struct heard_node *n = heard_node(s, node, t->free_bytes);

    n->hears = xrealloc(n->hears, (t->n_hears + 1) * sizeof *n->hears);
    memcpy(n->hears, t->hears, t->n_hears * sizeof *n->hears);
    n->n_hears = t->n_hears;
    n->reported_at = s->now;
}

static void record_cpu(const struct shard *s, struct heard_node *n,
                       unsigned shard, unsigned percent)
{
    if (shard != n->cpu_shard && percent < n->cpu_percent &&
        is_recent(s, n->cpu_at))
        return;
    n->cpu_percent = percent;
    n->cpu_shard = shard;
    n->cpu_at = s->now;
}

static void heard_group(struct shard *s, uint32_t node,
                        const struct group_facts *f)
{
    struct controller *c = s->jobs->controller;
    unsigned at = SORTED_PLACE(c->groups, c->n_groups, group, f->group);

    if (at == c->n_groups || c->groups[at].group != f->group) {
        c->groups = xrealloc(c->groups, (c->n_groups + 1) * sizeof *c->groups);
        memmove(&c->groups[at + 1], &c->groups[at],
                (c->n_groups++ - at) * sizeof *c->groups);
        c->groups[at] = (struct heard_group){.group = f->group};
    }
    if (f->term < c->groups[at].facts.term)
        return; /* the report is from a deposed leader */
    c->groups[at].at = s->now;
    c->groups[at].facts = *f;
    c->groups[at].facts.leader = node;
}

void controller_forget_group(struct shard *s, uint32_t group)
{
    struct controller *c = s->jobs->controller;
    unsigned at = SORTED_PLACE(c->groups, c->n_groups, group, group);

    if (at == c->n_groups || c->groups[at].group != group)
        return;
    memmove(&c->groups[at], &c->groups[at + 1],
            (--c->n_groups - at) * sizeof *c->groups);
}

/* Stores the broken replicas in report `t`, replacing those that the same shard
 * reported before. */
static void heard_broken(struct shard *s, uint32_t node, unsigned shard,
                         const struct node_report *t)
{
    struct controller *c = s->jobs->controller;
    unsigned left = 0;

    for (unsigned i = 0; i < c->n_broken; i++)
        if ((c->broken[i].node != node || c->broken[i].shard != shard) &&
            is_recent(s, c->broken[i].at))
            c->broken[left++] = c->broken[i];
    c->n_broken = left + t->n_broken;
    c->broken = xrealloc(c->broken, (c->n_broken + 1) * sizeof *c->broken);
    for (unsigned i = 0; i < t->n_broken; i++)
        c->broken[left + i] =
            (struct heard_broken){node, shard, s->now, t->broken[i]};
}

static void heard(struct shard *s, uint32_t node, unsigned shard,
                  const struct node_report *t)
{
    heard_broken(s, node, shard, t);
    if (!s->jobs->controller->leads)
        return;
    record_cpu(s, heard_node(s, node, t->free_bytes), shard, t->cpu_percent);
    if (!shard)
        record_peers(s, node, t);
    for (unsigned i = 0; i < t->n_hears; i++)
        if (map_node_find(s->map, t->hears[i]))
            heard_node(s, t->hears[i], UINT64_MAX);
    for (unsigned i = 0; i < t->n_groups; i++)
        if (map_group_find(s->map, t->groups[i].group))
            heard_group(s, node, &t->groups[i]);
}

bool controller_on_facts(struct shard *s, const struct peer *p,
                         struct slice body)
{
    struct node_report t;

    if (!node_report_decode(body, &t))
        return false;
    heard(s, p->node, p->shard, &t);
    node_report_release(&t);
    return true;
}

/* ---- sending reports ---- */

static void send_report_to(struct shard *s, uint32_t node, uint32_t group,
                           struct slice body)
{
    struct peer *p = node ? peers_with(s, node, group) : NULL;

    if (p)
        peers_tell(p, ITEM_FACTS, body);
}

static void send_reports(struct shard *s)
{
    struct buf body = {0};
    struct node_report t;

    node_report_collect(s, &t);
    heard(s, s->o.node, s->o.shard, &t);
    node_report_encode(&t, &body);
    send_report_to(s, shard_leader_node(s, 0), 0, buf_slice(&body));
    for (unsigned i = 0; i < t.n_broken; i++)
        send_report_to(s, shard_leader_node(s, t.broken[i].group),
                       t.broken[i].group, buf_slice(&body));
    buf_release(&body);
    node_report_release(&t);
}

/* ---- planning ---- */

/* Converts the local time `at` to the group clock, now at `clock_ms`. */
static uint64_t to_group_clock(const struct shard *s, uint64_t clock_ms,
                               instant at)
{
    return clock_ms - MIN_OF(clock_ms, instant_since(s->now, at).ms);
}

/* Marks as hidden the nodes that fewer than half of the reporting nodes
 * hear. */
static void find_hidden(const struct shard *s, struct node_facts *nodes)
{
    const struct controller *c = s->jobs->controller;
    unsigned *hear = xcalloc(c->n_nodes + 1, sizeof *hear), tell = 0;

    for (unsigned i = 0; i < c->n_nodes; i++) {
        const struct heard_node *n = &c->nodes[i];
        if (!n->reported_at.ms || !is_recent(s, n->reported_at))
            continue;
        tell++;
        hear[i]++; /* a node hears itself */
        for (unsigned k = 0; k < n->n_hears; k++) {
            unsigned at =
                SORTED_PLACE(c->nodes, c->n_nodes, node, n->hears[k]);
            hear[at] += at < c->n_nodes && c->nodes[at].node == n->hears[k];
        }
    }
    for (unsigned i = 0; i < c->n_nodes; i++) {
        bool tells =
            c->nodes[i].reported_at.ms && is_recent(s, c->nodes[i].reported_at);
        nodes[i].hidden = 2 * hear[i] < tell;
        nodes[i].alone = hear[i] <= tells;
    }
    free(hear);
}

/* Adds facts for new groups whose first replica could not be created. Such a
 * group has no leader to report on it, so its node's report is used. */
static unsigned add_failed_new_groups(const struct shard *s, uint64_t clock_ms,
                                      struct group_facts *groups, unsigned n)
{
    const struct controller *c = s->jobs->controller;

    for (unsigned i = 0; i < c->n_broken; i++) {
        uint32_t id = c->broken[i].what.group;
        const struct map_group *g = map_group_find(s->map, id);
        unsigned at = SORTED_PLACE(groups, n, group, id);
        if (!g || map_group_is_created(g) || !is_recent(s, c->broken[i].at) ||
            (at < n && groups[at].group == id))
            continue;
        memmove(&groups[at + 1], &groups[at], (n++ - at) * sizeof *groups);
        groups[at] = (struct group_facts){
            .group = id,
            .reported_ms = to_group_clock(s, clock_ms, c->broken[i].at),
            .n = 1,
            .replicas = {
                {.replica = c->broken[i].what.replica, .broken = true}}};
    }
    return n;
}

/* Returns the node's number of event loops, or 0 if it is not connected. Only
 * the current connection's hello counts, as a restart may change the number. */
static unsigned loops_of(const struct shard *s, uint32_t node)
{
    const struct peer *p = peers_with(s, node, 0);

    if (node == s->o.node)
        return s->o.shards;
    return p && p->up[CHANNEL_CONTROL] ? p->shards : 0;
}

struct facts controller_facts(const struct shard *s, uint64_t clock_ms)
{
    const struct controller *c = s->jobs->controller;
    const struct replica *meta = shard_find(s, 0);
    const bool archives = meta && s->map->archive_interval_ms;
    struct node_facts *nodes = xcalloc(c->n_nodes + 1, sizeof *nodes);
    struct group_facts *groups =
        xcalloc(c->n_groups + c->n_broken + 1, sizeof *groups);

    for (unsigned i = 0; i < c->n_nodes; i++)
        nodes[i] = (struct node_facts){
            .node = c->nodes[i].node,
            .heard_ms = to_group_clock(
                s, clock_ms - MIN_OF(clock_ms, c->nodes[i].before_ms),
                c->nodes[i].at),
            .free_bytes = c->nodes[i].free_bytes,
            .cpu_percent = c->nodes[i].cpu_percent,
            .slow = fitness_of(s, c->nodes[i].node) == FITNESS_SLOW,
            .hung = fitness_of(s, c->nodes[i].node) == FITNESS_HUNG,
            .loops = loops_of(s, c->nodes[i].node)};
    find_hidden(s, nodes);
    for (unsigned i = 0; i < c->n_groups; i++) {
        groups[i] = c->groups[i].facts;
        groups[i].reported_ms = to_group_clock(s, clock_ms, c->groups[i].at);
        groups[i].backs_off =
            leader_holds_backs_off(&c->holds, groups[i].group, s->now.ms);
        groups[i].held =
            leader_holds_has(&c->holds, groups[i].group, s->now.ms);
    }
    return (struct facts){.nodes = nodes, .groups = groups,
                          .n_nodes = c->n_nodes,
                          .cuts = archives ? &meta->machine.cuts : NULL,
                          .switching = meta && role_log_holds_moves(
                                                   &meta->machine, clock_ms),
                          .n_groups = add_failed_new_groups(s, clock_ms, groups,
                                                            c->n_groups),
                          .since_ms = to_group_clock(s, clock_ms, c->since),
                          .joined_ms =
                              to_group_clock(s, clock_ms, c->joined_at)};
}

void controller_facts_free(struct facts *f)
{
    free((void *)(uintptr_t)f->nodes);
    free((void *)(uintptr_t)f->groups);
}

static void propose(struct shard *s, struct replica *r, const struct plan *p,
                    struct effects *fx)
{
    struct controller *c = s->jobs->controller;
    struct buf value = {0};
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};

    map_change_encode(&p->change, &value);
    o.value = buf_slice(&value);
    c->proposed = propose_own(s, r, &o, RECEIVER_CONTROLLER, fx);
    c->proposed_at = s->now;
    buf_release(&value);
    if (c->proposed && p->why == PLAN_LEADERS)
        leader_holds_exempt(&c->holds, p->group, p->replica);
    if (c->proposed && p->why == PLAN_LOAD)
        log_info("leader_load", "group=%u busy_node=%u percent_of_share=%u",
                 p->group, p->node, p->load_percent);
    if (c->proposed)
        log_info("map_change", "kind=%d why=%d node=%u group=%u replica=%lu",
                 (int)p->change.kind, (int)p->why, p->node, p->group,
                 (unsigned long)p->replica);
}

static void note_joins(struct shard *s, const struct cluster_map *map)
{
    struct controller *c = s->jobs->controller;
    uint32_t newest = map->nodes[map->n_nodes - 1].id;

    if (newest > c->newest_node) {
        c->newest_node = newest;
        c->joined_at = s->now;
    }
}

/* Returns true if `r` leads the meta group and has caught up on applying. Then
 * sets `*clock_ms` to the group clock. */
static bool leads(struct shard *s, struct replica *r, uint64_t *clock_ms)
{
    struct controller *c = s->jobs->controller;
    bool now = r && r->raft && r->machine.map &&
               timekeeper_stamp(s, r, clock_ms);

    if (now && !c->leads) {
        c->since = c->balanced_at = s->now;
        forget_nodes(c, NULL);
        stalls_release(&c->stalls);
        c->n_groups = 0;
        c->proposed = false;
    }
    if (now)
        note_joins(s, r->machine.map);
    c->leads = now;
    return now;
}

/* Converts the `silent_since` times that earlier leaders put in the map to the
 * local clock. A silence cannot predate our own last contact with the node. */
static void take_over_silences(struct shard *s, const struct cluster_map *map,
                               uint64_t clock_ms)
{
    const struct controller *c = s->jobs->controller;

    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        const struct peer *p;
        uint64_t ms = clock_ms - MIN_OF(clock_ms, n->silent_since);
        if (!n->silent_since || SORTED_FIND(c->nodes, c->n_nodes, node, n->id))
            continue;
        p = peers_with(s, n->id, 0);
        if (p && p->heard.ms)
            ms = MIN_OF(ms, instant_since(s->now, p->heard).ms);
        heard_node(s, n->id, UINT64_MAX)->before_ms = ms;
    }
}

struct facts controller_facts_now(struct shard *s, uint64_t *clock_ms)
{
    struct node_report t;

    if (!leads(s, shard_find(s, 0), clock_ms)) {
        *clock_ms = 0;
        return (struct facts){0};
    }
    node_report_collect(s, &t);
    heard(s, s->o.node, s->o.shard, &t);
    node_report_release(&t);
    return controller_facts(s, *clock_ms);
}

void controller_on_request(struct shard *s, bool may_lose)
{
    struct controller *c = s->jobs->controller;

    /* A requester that always has a stale map must not stop repairs. */
    if (!may_lose)
        c->yields_until = (instant){0};
    else if (instant_since(s->now, c->yields_until).ms >= OWN_TURN_MS)
        c->yields_until = instant_add(s->now, MS(CONTROLLER_YIELD_MS));
}

bool controller_yields(const struct shard *s)
{
    return !instant_reached(s->now, s->jobs->controller->yields_until);
}

void controller_on_transfer(struct shard *s, uint32_t group)
{
    struct controller *c = s->jobs->controller;

    c->transferred = group;
    c->transferred_until = instant_add(s->now, MS(CONTROLLER_YIELD_MS));
}

static bool undoes_transfer(const struct shard *s, const struct plan *p)
{
    const struct controller *c = s->jobs->controller;
    bool same_group = p->change.group == c->transferred;

    for (unsigned i = 0; i < p->n_chain; i++)
        same_group |= p->chain[i].group == c->transferred;
    return same_group && p->change.kind == MAP_REPLICA_FIRST &&
           !instant_reached(s->now, c->transferred_until);
}

static void plan(struct shard *s, struct replica *r, uint64_t clock_ms,
                 struct effects *fx)
{
    struct controller *c = s->jobs->controller;
    struct facts facts;
    struct plan p;

    if (instant_since(s->now, c->since).ms < LISTEN_MS ||
        (c->proposed && instant_since(s->now, c->proposed_at).ms < DECIDED_MS))
        return;
    forget_nodes(c, r->machine.map);
    take_over_silences(s, r->machine.map, clock_ms);
    facts = controller_facts(s, clock_ms);
    p = planner_next(r->machine.map, &facts, clock_ms);
    stalls_observe(&c->stalls, r->machine.map, &facts, p.why, s->now);
    controller_facts_free(&facts);
    if (p.why == PLAN_LOAD &&
        instant_since(s->now, c->balanced_at).ms < LOAD_NOTICE_MS)
        return;
    c->balanced_at = s->now;
    if (p.verdict != PLAN_CHANGE || controller_yields(s) ||
        undoes_transfer(s, &p))
        return;
    /* If only a part of a chain commits, later steps even out the counts. */
    do
        propose(s, r, &p, fx);
    while (c->proposed && plan_advance(&p));
}

void controller_set_value_limit(struct shard *s, struct replica *r,
                                struct effects *fx)
{
    const struct cluster_map *map = r->machine.map;
    const struct value_limit wanted = {s->o.value_steps, 0};
    struct plan p = {.change = {.kind = MAP_VALUE_LIMIT,
                                .value = value_limit_bytes(wanted)}};
    uint64_t clock_ms;

    if (!wanted.steps || r->group || s->stopping || !leads(s, r, &clock_ms))
        return;
    p.change.epoch = map->epoch;
    if (!map->value_limit.peak_steps && !s->jobs->controller->proposed &&
        admit_value_limit(s, map, p.change.value) == STATUS_OK)
        propose(s, r, &p, fx);
}

void controller_turn(struct shard *s, struct effects *fx)
{
    struct replica *r = shard_find(s, 0);
    uint64_t clock_ms;
    bool now = leads(s, r, &clock_ms);

    if (s->o.no_controller || !shard_level_serves(s))
        return;
    if (!s->o.shard)
        leader_holds_observe(&s->jobs->controller->holds,
                             now ? r->machine.map : s->map, s->now.ms);
    send_reports(s);
    if (now)
        controller_set_value_limit(s, r, fx);
    if (now && !s->stopping)
        plan(s, r, clock_ms, fx);
}

void controller_decided(struct shard *s, const struct reply *r)
{
    s->jobs->controller->proposed = false;
    if (r->status && status_retry(r->status) == RETRY_NO)
        log_warn("map_change_refused", "status=%s", status_name(r->status));
}

void controller_describe_stall(const struct shard *s, char *text, size_t size)
{
    if (s->jobs->controller->leads)
        stalls_describe(&s->jobs->controller->stalls, s->now, text, size);
}

/* ---- OP_PLAN ---- */

void controller_answer(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx)
{
    struct reply reply = {.status = STATUS_OK, .has_value = true};
    struct plan_reply m = {0};
    struct map_change change;
    struct facts facts;
    uint64_t clock_ms;
    bool asks = q->operation->value.size;

    if (!leads(s, r, &clock_ms)) {
        replies_refuse(s, q->from, OP_PLAN, 0, STATUS_UNAVAILABLE, fx);
        return;
    }
    if (asks && admit_refuses(s, r, q, fx))
        return;
    if (asks && map_change_decode(q->operation->value, &change))
        abort(); /* admit_refuses() has decoded it already */
    change.epoch = 0;
    facts = controller_facts(s, clock_ms);
    plan_text(r->machine.map, &facts, clock_ms, asks ? &change : NULL, &m);
    controller_facts_free(&facts);
    plan_reply_encode(&m, controller_text(s));
    plan_reply_release(&m);
    reply.value = buf_slice(&s->jobs->controller->text);
    reply.version = r->machine.map->epoch;
    replies_send(s, q->from, OP_PLAN, &reply, fx);
}
