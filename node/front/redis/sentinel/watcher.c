/* watcher.c - see watcher.h. */
#include "node/front/redis/sentinel/watcher.h"

#include <limits.h>
#include <stdlib.h>

#include "proto/base/planted.h"

/* ---- other nodes ---- */

static struct sentinel_peer *find(const struct sentinel_watcher *w,
                                  uint32_t node)
{
    for (unsigned i = 0; i < w->n_peers; i++)
        if (w->peers[i].node == node)
            return &w->peers[i];
    return NULL;
}

static struct sentinel_peer *find_or_add(struct sentinel_watcher *w,
                                         uint32_t node)
{
    struct sentinel_peer *p = find(w, node);

    if (p)
        return p;
    w->peers = xrealloc(w->peers, (w->n_peers + 1) * sizeof *p);
    w->peers[w->n_peers] = (struct sentinel_peer){.node = node};
    return &w->peers[w->n_peers++];
}

static bool has_passed(const struct sentinel_watcher *w, instant since,
                       unsigned ms)
{
    return instant_reached(w->stepped, instant_add(since, MS(ms)));
}

static bool is_heard(const struct sentinel_watcher *w,
                     const struct sentinel_peer *p)
{
    return p->heard.ms && !has_passed(w, p->heard, SENTINEL_SILENT_MS);
}

static bool is_drained(const struct cluster_map *map, uint32_t node)
{
    const struct map_node *m = map_node_find(map, node);

    return !m || m->state != NODE_SERVING;
}

static void update_peers(struct sentinel_watcher *w,
                         const struct sentinel_input *in)
{
    for (unsigned i = w->n_peers; i-- > 0;)
        if (!map_node_find(in->map, w->peers[i].node))
            w->peers[i] = w->peers[--w->n_peers];
    for (unsigned i = 0; i < in->n_peers; i++) {
        struct sentinel_peer *p = find_or_add(w, in->peers[i].node);
        if (p->connected && !in->peers[i].up)
            p->heard = (instant){0};
        p->connected = in->peers[i].up;
    }
}

static enum sentinel_state state_of(const struct sentinel_watcher *w,
                                    const struct sentinel_peer *p)
{
    if (is_heard(w, p))
        return p->report.state;
    for (unsigned i = 0; i < w->n_peers; i++) {
        const struct sentinel_report *r = &w->peers[i].report;
        for (unsigned k = 0; k < r->n_heard; k++)
            if (r->heard[k].node == p->node && is_heard(w, &w->peers[i]))
                return r->heard[k].state;
    }
    return SENTINEL_UNREACHABLE;
}

static unsigned count_at_least(const struct sentinel_watcher *w,
                               enum sentinel_state state)
{
    unsigned n = 0;

    for (unsigned i = 0; i < w->n_peers; i++)
        n += state_of(w, &w->peers[i]) >= state;
    return n;
}

/* Returns true if `p` is reachable. A node without a Sentinel port sends no
 * reports, so for it an open connection suffices. */
static bool reaches(const struct sentinel_watcher *w,
                    const struct sentinel_peer *p)
{
    return state_of(w, p) != SENTINEL_UNREACHABLE ||
           (p->connected && (!p->heard.ms || !p->report.address.host[0]));
}

/* Like reaches(), but requires a fresh report from `p` itself. */
static bool confirms(const struct sentinel_watcher *w,
                     const struct sentinel_peer *p)
{
    if (!p->report.address.host[0])
        return p->connected;
    return p->heard.ms && !has_passed(w, p->heard, SENTINEL_FRESH_MS);
}

/* Returns true if this node reaches a majority of all nodes, or of the meta
 * group's replicas. The latter suffices because the map may list many dead
 * nodes whose replicas have moved. */
static bool has_quorum(const struct sentinel_watcher *w,
                       const struct sentinel_input *in,
                       bool (*counts)(const struct sentinel_watcher *,
                                      const struct sentinel_peer *))
{
    const struct map_group *meta = &in->map->groups[0];
    unsigned nodes = 1, replicas = map_replica_on(meta, in->self) != NULL;

    for (unsigned i = 0; i < w->n_peers; i++)
        if (counts(w, &w->peers[i])) {
            nodes++;
            replicas += map_replica_on(meta, w->peers[i].node) != NULL;
        }
    return 2 * nodes > w->n_peers + 1 || 2 * replicas > meta->n_replicas;
}

bool sentinel_watcher_receive(struct sentinel_watcher *w, uint32_t node,
                              const struct sentinel_report *r, instant now)
{
    struct sentinel_peer *p = find_or_add(w, node);
    bool news = !is_heard(w, p) || p->report.state != r->state ||
                p->report.n_heard != r->n_heard;

    p->heard = now;
    p->report = *r;
    p->report.assignments = (struct slice){0};
    return news;
}

/* ---- this node ---- */

/* Returns true if this node has no data, so that no leader could follow the
 * clients that a master name brings here. */
static bool is_spare(const struct sentinel_input *in)
{
    for (unsigned i = 1; in->map->on_demand && i < in->map->n_groups; i++)
        if (map_replica_on(&in->map->groups[i], in->self))
            return false;
    return in->map->on_demand;
}

static enum sentinel_state next_state(const struct sentinel_watcher *w,
                                      const struct sentinel_input *in)
{
    if (!in->serving || !w->quorum_since.ms)
        return SENTINEL_DOWN;
    if (is_drained(in->map, in->self) || in->slow)
        return SENTINEL_AVOIDED;
    if (w->state < SENTINEL_RETURNING || is_spare(in))
        return SENTINEL_RETURNING;
    if (w->state == SENTINEL_RETURNING && w->informed &&
        (has_passed(w, w->state_since, SENTINEL_HOLD_MS) ||
         !count_at_least(w, SENTINEL_ESTABLISHED)))
        return SENTINEL_NEW;
    if (w->state == SENTINEL_NEW &&
        has_passed(w, w->state_since, SENTINEL_SETTLE_MS))
        return SENTINEL_ESTABLISHED;
    return w->state;
}

static const struct map_group *only_group(const struct cluster_map *map)
{
    return map->n_groups == 2 ? &map->groups[1] : NULL;
}

static void rank_node(const struct sentinel_input *in, const struct map_node *m,
                      struct sentinel_node *node)
{
    const struct map_group *g = only_group(in->map);
    const struct map_replica *r = g ? map_replica_on(g, m->id) : NULL;
    uint32_t heaviest = 1;

    for (unsigned i = 0; i < in->map->n_nodes; i++)
        heaviest = MAX_OF(heaviest, in->map->nodes[i].weight);
    node->handicap = 1000 - 1000 * m->weight / heaviest;
    if (r && r == g->replicas && r->state == REPLICA_ACTIVE)
        node->rank = UINT_MAX;
    else if (m->id == in->leader)
        node->rank = UINT_MAX - 1;
    else if (r) /* the heavier node, and then the earlier row */
        node->rank =
            (m->weight + 1) * REPLICA_ROWS_MAX - (unsigned)(r - g->replicas);
}

static void update_attraction(struct sentinel_watcher *w,
                              const struct sentinel_input *in)
{
    const struct map_group *g = only_group(in->map);

    if (!g || in->leader != in->self ||
        (g->leader_reason == LEADER_FOR_CLIENTS && !in->map->ignores_clients &&
         g->replicas[0].node == in->self))
        w->led_since = (instant){0};
    else if (!w->led_since.ms)
        w->led_since = in->now;
    w->attracts = w->led_since.ms && w->view.confirmed &&
                  w->state == SENTINEL_ESTABLISHED &&
                  sentinel_view_keeper(&w->view, in->self) &&
                  has_passed(w, w->led_since, SENTINEL_HOLD_MS);
}

static void update_view(struct sentinel_watcher *w,
                        const struct sentinel_input *in)
{
    struct sentinel_view *v = &w->view;
    char error[ADDRESS_ERROR_SIZE];

    v->nodes = xrealloc(v->nodes, in->map->n_nodes * sizeof *v->nodes);
    v->n = 0;
    v->leader = in->leader;
    /* The first reports after an outage may have been queued for long. */
    v->confirmed = w->informed &&
                   has_passed(w, w->quorum_since, SENTINEL_REPORT_MS) &&
                   has_quorum(w, in, confirms);
    for (unsigned i = 0; w->informed && i < in->map->n_nodes; i++) {
        const struct map_node *m = &in->map->nodes[i];
        const struct sentinel_peer *p = find(w, m->id);
        struct sentinel_node node = {.id = m->id,
                                     .state = p ? state_of(w, p) : w->state};
        memcpy(node.directory, m->directory, ID_BYTES);
        rank_node(in, m, &node);
        node.replica_port = m->id == in->self ? in->replica_port
                                              : m->redis_replica_port;
        if (p)
            node.sentinel = p->report.address;
        if (address_parse(slice_str(m->redis_address), 0, &node.redis, error) ==
            STATUS_OK)
            v->nodes[v->n++] = node;
    }
}

static void update_outage(struct sentinel_watcher *w)
{
    if (w->quorum_since.ms || !w->had_quorum.ms)
        w->had_quorum = w->stepped;
    if (w->state != SENTINEL_DOWN || !w->was_up.ms)
        w->was_up = w->stepped;
    w->cut_off |= has_passed(w, w->had_quorum, SENTINEL_EVICT_MS);
    w->cut_off &= !w->informed && !PLANTED(CUT_OFF_SENTINEL_OPEN);
    w->out_of_service = has_passed(w, w->was_up, SENTINEL_EVICT_MS) &&
                        !PLANTED(CUT_OFF_SAYS_MASTER);
}

bool sentinel_watcher_step(struct sentinel_watcher *w,
                           const struct sentinel_input *in)
{
    /* Detect a long pause of this process. It is treated below as a loss of
     * quorum, because other nodes may have declared this node down
     * meanwhile. */
    bool paused = w->stepped.ms && instant_since(in->now, w->stepped).ms >=
                                       SENTINEL_SILENT_MS - SENTINEL_REPORT_MS;
    enum sentinel_state next;
    bool evict;

    w->stepped = in->now;
    if (paused) /* it may prove harmless at the next step */
        w->had_quorum = in->now;
    if (paused && w->state != SENTINEL_DOWN)
        w->was_up = in->now;
    update_peers(w, in);
    if ((paused && w->n_peers) || !has_quorum(w, in, reaches))
        w->quorum_since = (instant){0};
    else if (!w->quorum_since.ms)
        w->quorum_since = in->now;
    w->informed = w->quorum_since.ms &&
                  (w->informed ||
                   count_at_least(w, SENTINEL_AVOIDED) == w->n_peers ||
                   has_passed(w, w->quorum_since, SENTINEL_LISTEN_MS));
    next = next_state(w, in);
    /* Restart the state's timer on a change. While this node is DOWN, the timer
     * leads to disconnecting its clients, so also restart it if there is a
     * quorum but no other node serves: they would have nowhere to go. */
    if (next != w->state || (next == SENTINEL_DOWN && w->quorum_since.ms &&
                             !count_at_least(w, SENTINEL_AVOIDED)))
        w->state_since = in->now;
    w->state = next;
    update_view(w, in);
    update_attraction(w, in);
    update_outage(w);
    evict = w->has_served && next == SENTINEL_DOWN &&
            has_passed(w, w->state_since, SENTINEL_EVICT_MS);
    w->has_served = !evict && (w->has_served || next != SENTINEL_DOWN);
    return evict;
}

void sentinel_watcher_report(const struct sentinel_watcher *w,
                             struct sentinel_report *out)
{
    out->state = w->state;
    out->n_heard = 0;
    for (unsigned i = 0; i < w->n_peers; i++)
        if (is_heard(w, &w->peers[i]))
            out->heard[out->n_heard++] = (struct sentinel_heard){
                w->peers[i].node, w->peers[i].report.state};
}

void sentinel_watcher_release(struct sentinel_watcher *w)
{
    free(w->peers);
    sentinel_view_release(&w->view);
    *w = (struct sentinel_watcher){0};
}
