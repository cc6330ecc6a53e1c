/* founding.c - see founding.h. Its message is in proto/codec/envelope.c. */
#include "proto/map/founding.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/codec/codec.h"
#include "proto/codec/join.h"

#define IS_TOO_OLD " runs a release before 0.5.0: restart it with this release"

/* ---- the survey ---- */

void founder_clear(struct founder *f)
{
    struct founder empty = {0};

    memcpy(empty.address, f->address, sizeof empty.address);
    map_free(f->map);
    *f = empty;
}

/* `to` must be zeroed. Returns false if the text does not fit. */
static bool copy_text(struct slice from, char *to, size_t size)
{
    if (from.size && from.size < size)
        memcpy(to, from.data, from.size);
    return from.size < size;
}
#define COPY(from, to) copy_text(from, to, sizeof(to))

static enum status read_node(struct founder *f, const struct node_status *s)
{
    struct map_node *row = &f->row;
    struct founding_status x;

    if (slice_equal(s->state, slice_str("stopping")))
        return STATUS_UNAVAILABLE;
    if (founding_status_decode(s->founding, &x) != STATUS_OK ||
        !s->client_address.size || !s->peer_address.size ||
        !COPY(s->client_address, row->client_address) ||
        !COPY(s->peer_address, row->peer_address) ||
        !COPY(s->redis_address, row->redis_address) ||
        !COPY(s->redis_cluster_address, row->redis_cluster_address) ||
        !COPY(s->name, row->name) || !COPY(x.plan, f->plan) ||
        !zone_name_fits(x.zone) || !COPY(x.zone, row->zone) ||
        x.weight > MAP_WEIGHT_MAX ||
        (x.map.size && map_decode(x.map, &f->map) != STATUS_OK))
        return STATUS_BAD_MESSAGE;
    memcpy(row->directory, s->directory.data, ID_BYTES);
    row->weight = x.weight;
    f->answered = true;
    f->level = s->level;
    f->threads = x.threads;
    f->uptime_ms = s->uptime_ms;
    f->has_admin = x.has_admin;
    f->ready = x.ready;
    f->standalone = x.standalone;
    if (s->cluster.size != ID_BYTES)
        return f->map ? STATUS_BAD_MESSAGE : STATUS_OK;
    memcpy(f->cluster, s->cluster.data, ID_BYTES);
    f->state =
        slice_equal(s->state, slice_str("accepted"))  ? INIT_STATE_ACCEPTED
        : slice_equal(s->state, slice_str("created")) ? INIT_STATE_CREATED
                                                      : INIT_STATE_ACTIVE;
    return STATUS_OK;
}

enum status founder_read(struct founder *f, struct slice reply)
{
    enum status st = STATUS_BAD_MESSAGE;
    struct status_reply m;
    struct arena arena;

    founder_clear(f);
    arena_init(&arena, NULL, 0, ARENA_STATUS_MAX);
    if (status_reply_decode(reply, &arena, &m) == STATUS_OK && !m.status &&
        m.has_node)
        st = read_node(f, &m.node);
    arena_release(&arena);
    if (st != STATUS_OK)
        founder_clear(f);
    return st;
}

/* ---- the next step ----
 *
 * Each rule returns true if it has decided. */

struct decision {
    const struct founder *v, *end;
    bool declared;
    struct founding_action action;
};

static PRINTF(3, 4) bool stop(struct decision *d, enum founding_verdict verdict,
                              const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(d->action.why, sizeof d->action.why, fmt, ap);
    va_end(ap);
    d->action.verdict = verdict;
    return true;
}

static void assign(struct decision *d, const struct founder *f,
                   enum init_step step)
{
    d->action.verdict = FOUNDING_STEP;
    d->action.step = step;
    d->action.targets[f - d->v] = true;
}

static bool same_cluster(const struct founder *a, const struct founder *b)
{
    return !memcmp(a->cluster, b->cluster, ID_BYTES);
}

static bool is_midway(const struct founder *f)
{
    return f->state == INIT_STATE_ACCEPTED || f->state == INIT_STATE_CREATED;
}

static bool cluster_is_active(const struct decision *d, const struct founder *f)
{
    for (const struct founder *x = d->v; x < d->end; x++)
        if (x->state == INIT_STATE_ACTIVE && same_cluster(x, f))
            return true;
    return false;
}

static const struct founder *find(const struct decision *d,
                                  const struct map_node *row)
{
    for (const struct founder *f = d->v; f < d->end; f++)
        if (!memcmp(f->row.directory, row->directory, ID_BYTES))
            return f;
    return NULL;
}

/* Activates the remaining founders once any is active, which proves that all
 * have created their replicas. */
static bool follow_active(struct decision *d)
{
    for (const struct founder *f = d->v; f < d->end; f++)
        if (f->state == INIT_STATE_CREATED && f->map && cluster_is_active(d, f))
            assign(d, f, INIT_ACTIVATE);
    return d->action.verdict == FOUNDING_STEP;
}

static bool check_answers(struct decision *d)
{
    for (const struct founder *f = d->v; f < d->end; f++) {
        const struct founder *twin = find(d, &f->row);
        if (!f->answered)
            return stop(d, FOUNDING_BLOCKED, "%s does not answer", f->address);
        if (f->level < SERVING_LEVEL_MIN)
            return stop(d, FOUNDING_BLOCKED, "%s" IS_TOO_OLD, f->address);
        if (is_midway(f) && !f->map)
            return stop(d, FOUNDING_BLOCKED, "%s did not report which cluster "
                        "map it has accepted", f->address);
        if (twin == f)
            continue;
        if (!strcmp(twin->row.peer_address, f->row.peer_address))
            return stop(d, FOUNDING_BAD_LIST,
                        "%s and %s are the same node: list each node once",
                        twin->address, f->address);
        return stop(d, FOUNDING_BLOCKED,
                    "the data directory of %s is a copy of that of %s: restart "
                    "one of them with an empty directory",
                    f->address, twin->address);
    }
    return false;
}

/* Returns true if `map` lists nodes whose data directory none of the polled
 * founders has, and each of those nodes is back with a new directory. */
static bool lost_a_founder(const struct decision *d,
                           const struct cluster_map *map)
{
    bool lost = false;

    for (unsigned i = 0; i < map->n_nodes; i++) {
        bool wiped = d->declared && d->v + map->n_nodes == d->end;
        if (find(d, &map->nodes[i]))
            continue;
        for (const struct founder *f = d->v; f < d->end; f++)
            wiped |= !strcmp(f->row.client_address,
                             map->nodes[i].client_address);
        if (!wiped)
            return false;
        lost = true;
    }
    return lost;
}

/* Returns true if a node listed in f's map is founding another cluster, and has
 * reached at least the same initialization state as `f`. */
static bool lost_a_race(const struct decision *d, const struct founder *f)
{
    for (const struct founder *x = d->v; x < d->end; x++)
        if (x->state >= f->state && !same_cluster(x, f) &&
            map_node_of_directory(f->map, x->row.directory))
            return true;
    return false;
}

/* Assigns `step` to each node in `state` whose map can no longer be completed,
 * so that it gives that map up. */
static bool roll_back(struct decision *d, enum init_state state,
                      enum init_step step)
{
    for (const struct founder *f = d->v; f < d->end; f++)
        if (f->state == state && !cluster_is_active(d, f) &&
            (lost_a_founder(d, f->map) || lost_a_race(d, f)))
            assign(d, f, step);
    return d->action.verdict == FOUNDING_STEP;
}

static bool check_clusters(struct decision *d)
{
    const struct founder *first = NULL;

    for (const struct founder *f = d->v; f < d->end; f++) {
        if (f->state == INIT_STATE_BLANK)
            continue;
        first = first ? first : f;
        if (!same_cluster(first, f))
            return stop(d, FOUNDING_BLOCKED, "%s and %s belong to different "
                        "clusters: clusters cannot be merged",
                        first->address, f->address);
    }
    return false;
}

/* Stops with an error, and returns true, unless the map that the nodes have
 * accepted consists of exactly the listed nodes. */
static bool check_members(struct decision *d)
{
    const char *list = d->declared ? "`founders`" : "-e";
    const struct cluster_map *map = NULL;

    for (const struct founder *f = d->v; f < d->end; f++)
        if (f->map && (!map || f->map->epoch < map->epoch))
            map = f->map;
    d->action.map = map;
    for (const struct founder *f = d->v; map && f < d->end; f++)
        if (!map_node_of_directory(map, f->row.directory))
            return stop(d, FOUNDING_BLOCKED,
                        "%s is not part of the cluster that the other nodes "
                        "began to form: remove it from %s", f->address, list);
    for (unsigned i = 0; map && i < map->n_nodes; i++)
        if (!find(d, &map->nodes[i]))
            return stop(d, FOUNDING_BAD_LIST,
                        "%s also belongs to this cluster: add it to %s",
                        map->nodes[i].client_address, list);
    return false;
}

/* The founders that are furthest behind take their next step. */
static void advance(struct decision *d)
{
    const struct founder *last = d->v;
    bool active = d->action.map && d->action.map->epoch > 1;

    for (const struct founder *f = d->v; f < d->end; f++) {
        active |= f->state == INIT_STATE_ACTIVE;
        if (f->state < last->state ||
            (f->state == last->state &&
             memcmp(f->row.directory, last->row.directory, ID_BYTES) < 0))
            last = f;
    }
    if (last->state != INIT_STATE_BLANK) {
        for (const struct founder *f = d->v; f < d->end; f++)
            if (is_midway(f) && f->state == last->state)
                assign(d, f, f->state == INIT_STATE_ACCEPTED ? INIT_CREATE
                                                             : INIT_ACTIVATE);
    } else if (active) {
        stop(d, FOUNDING_BLOCKED, "%s is uninitialized, but the other nodes "
             "already form a cluster%s", last->address,
             d->declared ? "" : ": remove it from -e");
    } else {
        assign(d, last, INIT_ACCEPT);
        if (!d->action.map)
            d->action.verdict = FOUNDING_NEW;
    }
}

struct founding_action founding_next(const struct founder *v, unsigned n,
                                     bool declared)
{
    struct decision d = {.v = v, .end = v + n, .declared = declared};

    if (!follow_active(&d) && !check_answers(&d) &&
        !roll_back(&d, INIT_STATE_ACCEPTED, INIT_WITHDRAW) &&
        !roll_back(&d, INIT_STATE_CREATED, INIT_DISCARD) &&
        !check_clusters(&d) && !check_members(&d))
        advance(&d);
    return d.action;
}

enum status founding_advance(enum init_state *state, enum init_step step)
{
    enum init_state from = step == INIT_ACCEPT ? INIT_STATE_BLANK
                           : step == INIT_CREATE || step == INIT_WITHDRAW
                               ? INIT_STATE_ACCEPTED
                               : INIT_STATE_CREATED;

    if (step == INIT_CHECK || step == INIT_RECOVER || *state > from)
        return STATUS_OK;
    if (step == INIT_WITHDRAW || step == INIT_DISCARD)
        *state = INIT_STATE_BLANK;
    else if (*state == from)
        *state = (enum init_state)(from + 1);
    else
        return *state ? STATUS_INVALID : STATUS_NOT_INITIALISED;
    return STATUS_OK;
}

/* ---- the first map ---- */

static uint64_t threads_of(const struct founder *v, unsigned n)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < n; i++)
        sum += MAX_OF(v[i].threads, 1u);
    return sum;
}

unsigned founding_groups(unsigned nodes, uint64_t threads)
{
    const uint64_t groups = MIN_OF(threads, (uint64_t)GROUP_COUNT_MAX);

    return MAX_OF((unsigned)groups, 2 * nodes);
}

static bool is_on_demand(const struct map_plan *plan, const struct founder *v,
                         unsigned n)
{
    bool by_default = !plan->data_groups;

    for (unsigned i = 0; i < n; i++)
        by_default &= v[i].standalone;
    return plan->on_demand || by_default;
}

static unsigned groups_of(const struct map_plan *plan, const struct founder *v,
                          unsigned n)
{
    /* These cannot move slots while they load, and may need every disk. */
    const bool spreads =
        (plan->restoring || plan->standby) && n > (plan->replicas ?: 3);

    if (plan->data_groups)
        return plan->data_groups;
    if (is_on_demand(plan, v, n) && !spreads)
        return 1;
    return founding_groups(n, threads_of(v, n));
}

static int compare_leaders(const void *x, const void *y)
{
    const struct map_group *a = x, *b = y;

    if (a->replicas[0].node != b->replicas[0].node)
        return a->replicas[0].node < b->replicas[0].node ? -1 : 1;
    return a->id < b->id ? -1 : a->id > b->id;
}

/* Gives the groups that a node leads consecutive IDs. A group runs on event
 * loop ID % loops, so this spreads leaders evenly over any number of loops. */
static void number_groups_by_leader(struct cluster_map *m)
{
    qsort(m->groups + 1, m->n_groups - 1, sizeof *m->groups, compare_leaders);
    for (unsigned g = 1; g < m->n_groups; g++)
        m->groups[g].id = g;
}

enum status founding_map(const struct founder *v, unsigned n,
                         struct map_plan plan, struct cluster_map **out,
                         const char **why)
{
    struct map_node *rows = xcalloc(n, sizeof *rows);
    enum status st = STATUS_INVALID;
    bool has_admin = false;

    plan.nodes = rows;
    plan.n_nodes = n;
    plan.on_demand = is_on_demand(&plan, v, n);
    plan.auto_groups = !plan.data_groups || plan.on_demand;
    plan.data_groups = groups_of(&plan, v, n);
    plan.level = FEATURE_LEVEL;
    for (unsigned i = 0; i < n; i++) {
        rows[i] = v[i].row;
        rows[i].id = i + 1;
        plan.level = MIN_OF(plan.level, v[i].level);
        has_admin |= v[i].has_admin;
    }
    *out = NULL;
    if (plan.level < SERVING_LEVEL_MIN)
        *why = "a founder" IS_TOO_OLD;
    else
        st = map_initial(&plan, out, why);
    if (st == STATUS_OK && threads_of(v, n) > n)
        number_groups_by_leader(*out);
    if (st == STATUS_OK && has_admin)
        (*out)->access_epoch = INITIAL_ACCESS_EPOCH;
    free(rows);
    return st;
}

void founding_describe(const struct founder *v, unsigned n,
                       const struct map_plan *plan, bool has_admin,
                       char text[FOUNDING_PLAN_SIZE])
{
    uint64_t set = 0; /* XOR of the random directory IDs, in any order */

    for (unsigned i = 0; i < n; i++)
        set ^= get_u64(v[i].row.directory);
    snprintf(text, FOUNDING_PLAN_SIZE,
             "%u founders (set %016" PRIx64 "), %u groups%s, %u replicas, %s "
             "initial admin", n, set, groups_of(plan, v, n),
             is_on_demand(plan, v, n) ? " on demand" : "",
             plan->replicas ? plan->replicas : 3, has_admin ? "an" : "no");
}

bool founding_agreed(const struct founder *v, unsigned n, const char *plan,
                     char why[FOUNDING_WHY_SIZE])
{
    why[0] = 0;
    for (const struct founder *f = v; f < v + n && !why[0]; f++)
        if (!f->plan[0])
            snprintf(why, FOUNDING_WHY_SIZE, "%s has not reached all founders "
                     "yet, or is not in its own `founders` list", f->address);
        else if (strcmp(f->plan, plan) != 0)
            snprintf(why, FOUNDING_WHY_SIZE, "the settings differ: %s has %s; "
                     "this node has %s", f->address, f->plan, plan);
    for (const struct founder *f = v; f < v + n && !why[0]; f++)
        if (!f->ready)
            snprintf(why, FOUNDING_WHY_SIZE,
                     "%s is not ready yet: its log says why", f->address);
    return !why[0];
}
