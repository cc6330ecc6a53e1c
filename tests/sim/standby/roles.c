/* roles.c - tracks the roles, and checks who takes writes; see world.h.
 *
 * Without a forced promotion, the open groups all belong to one cluster, and
 * only that cluster acknowledges writes. With a fence, the latter also holds
 * across a forced promotion. A key's versions grow across all promotions. */
#include <inttypes.h>

#include "tests/sim/standby/world.h"

enum { PROBE_MS = 100, CRASH_MS = 400 };

static struct slice kept_row(const struct mem_table *t, uint8_t letter)
{
    const uint8_t key[] = {LAYOUT_HISTORY, HISTORY_KEPT, letter};
    const struct mem_row *row = mem_table_get(t, slice_of(key, sizeof key));

    return row ? mem_row_value(row) : slice_str("");
}

/* Returns true if any group that owns slots is open, or any is not. */
static bool has_group(const struct region *g, bool open)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (g->groups[g->map->owner[slot]].open == open)
            return true;
    return false;
}

bool roles_is_writable(const struct region *g)
{
    return g->map->role.kind == CLUSTER_PRIMARY && !has_group(g, false);
}

void roles_redirect(struct world *w, struct region *g)
{
    w->serving = g;
    rows_redirect(w->rows, &g->t->homes, has_group(g, false));
}

/* ---- applied entries ---- */

static void on_promotion(struct region *g)
{
    struct world *w = g->w;
    bool forced = g->map->role.forced == g->map->role.generation;

    w->counts[forced ? COUNT_FORCED : COUNT_SWITCHES]++;
    w->promoted = g;
    if (w->drained &&
        !cuts_descends(cuts_find(g, g->state.parent.cut.id), w->drained))
        cluster_fail(g->c, "the promotion has lost archived cut %" PRIu64,
                     w->drained->state.log.sequence);
}

static void restart_leader(struct cluster *c, struct sim_loop *none UNUSED,
                           void *arg, bool dropped)
{
    struct region *g = arg;
    struct sim_node *n;

    if (dropped || !g->w->storm)
        return;
    n = trial_leader(g->t,
                     g->map->groups[world_below(g->w, g->map->n_groups)].id);
    if (!n || n->outside || n->paused_until > c->now)
        return;
    start_crash(c, n);
    start_node(c, n);
}

static void on_role(struct region *g, enum cluster_role was)
{
    enum cluster_role role = g->map->role.kind;
    struct world *w = g->w;

    cluster_say(g->c, "role: %s, generation %" PRIu64, cluster_role_name(role),
                g->map->role.generation);
    w->counts[COUNT_RESUMED] +=
        was == CLUSTER_DEMOTING && role == CLUSTER_PRIMARY;
    w->counts[COUNT_DEPOSED] += role == CLUSTER_DEPOSED;
    if (role == CLUSTER_DEPOSED && !w->forced)
        cluster_fail(g->c, "deposed without a forced promotion");
    if (!world_below(w, 3))
        cluster_later(g->c, NULL, world_below(w, 1 + world_below(w, CRASH_MS)),
                      restart_leader, g);
    w->counts[COUNT_RETURNED] += was == CLUSTER_DEPOSED;
    if (was == CLUSTER_STANDBY || was == CLUSTER_DEPOSED)
        on_promotion(g);
    if (g == w->serving && role == CLUSTER_STANDBY && !w->forced)
        roles_redirect(w, world_find(w, g->state.successor.cluster));
}

static void on_meta(struct region *g, const struct mem_table *t)
{
    const struct mem_row *map = mem_table_get(t, layout_single_key(LAYOUT_MAP));
    const struct slice row = kept_row(t, HISTORY_ROLE);
    const struct map_role was = g->map->role;

    if (row.size)
        region_must(g, standby_state_decode(row, &g->state));
    if (map->hash == g->map_hash)
        return;
    g->map_hash = map->hash;
    map_free(g->map);
    region_must(g, map_decode(mem_row_value(map), &g->map));
    /* Slots may have moved to or from a fenced group. */
    if (g == g->w->serving && has_group(g, false) != g->w->rows->read_only)
        roles_redirect(g->w, g);
    if (g->map->role.epoch != was.epoch)
        on_role(g, was.kind);
}

static void on_data(struct region *g, struct region_group *group,
                    const struct mem_table *t)
{
    uint64_t clock_ms = mem_table_record(t).clock_ms;
    struct slice row = kept_row(t, HISTORY_GATE);
    const struct region_group was = *group;
    struct world *w = g->w;

    if (row.size)
        region_must(g, gate_load(&group->gate, row));
    group->open = gate_is_open(&group->gate, clock_ms);
    /* It may also have closed and reopened within this step. */
    if (group->open == was.open && group->gate.epoch == was.gate.epoch &&
        was.open == gate_is_open(&was.gate, clock_ms))
        return;
    if (g == w->serving)
        roles_redirect(w, g);
    for (unsigned i = 0; i < w->n && !w->forced; i++)
        if (&w->regions[i] != g && has_group(g, true) &&
            has_group(&w->regions[i], true))
            cluster_fail(g->c, "writable together with region %u", i);
}

void roles_applied(struct region *g, uint32_t group, const struct mem_table *t)
{
    if (group)
        on_data(g, &g->groups[group], t);
    else
        on_meta(g, t);
}

/* ---- probes ---- */

static struct archive_marker marker_of(const struct region *g)
{
    struct archive_marker own = {.generation = g->map->role.generation};

    memcpy(own.cluster, g->map->cluster, ID_BYTES);
    return own;
}

static void on_written(struct region *g, struct probe *p)
{
    struct world *w = g->w;
    const struct archive_marker own = marker_of(g);

    p->written_at = p->sent_at;
    p->version = p->x.version;
    w->probe_version = MAX_OF(w->probe_version, p->x.version);
    if (archive_marker_compare(&own, &w->writer) > 0)
        w->writer = own;
    if (w->fence_ms && p->superseded && p->epoch == g->map->role.epoch)
        cluster_fail(g->c, "writes after its successor, despite the fence");
    if (w->forced && (!w->drained || g != w->promoted))
        return;
    if (!p->was_primary && p->epoch == g->map->role.epoch)
        cluster_fail(g->c, "accepts a write, but is not the primary");
    if (p->x.version <= p->floor)
        cluster_fail(g->c, "writes version %" PRIu64 " after version %" PRIu64,
                     p->x.version, p->floor);
}

void roles_probe(struct region *g)
{
    const struct operation set = {.op = OP_SET, .key = slice_str("probe")};
    const struct archive_marker own = marker_of(g);
    struct probe *p = &g->probe;
    struct world *w = g->w;

    if (exchange_done(&p->x, g) && p->x.status == STATUS_OK)
        on_written(g, p);
    if (p->x.id || w->idle || !w->cuts || g->c->now < p->sent_at + PROBE_MS)
        return;
    p->sent_at = g->c->now;
    p->floor = w->probe_version;
    p->epoch = g->map->role.epoch;
    p->was_primary = g == w->promoted && g->map->role.kind != CLUSTER_STANDBY;
    p->superseded = archive_marker_compare(&own, &w->writer) < 0;
    exchange_send_to(&p->x, g, &g->c->nodes[world_below(w, g->c->o.nodes)],
                     &set);
}
