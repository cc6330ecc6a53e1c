/* role_log.c - see role_log.h. */
#include "node/machine/standby/role_log.h"

#include "node/machine/machine_state.h"
#include "node/machine/standby/catalog.h"
#include "proto/backup/restore.h"
#include "proto/map/map_move.h"
#include "proto/old_levels.h"

/* How far the archive may have lagged behind a rival's versions. */
enum { UNOBSERVED_MS = 60000 };

/* ---- the row ---- */

const struct standby_state *role_log_state(const struct machine *m)
{
    static const struct standby_state none;

    return m->standby ? m->standby : &none;
}

static void keep(struct machine *m, const struct standby_state *state)
{
    m->standby = xrealloc(m->standby, sizeof *state);
    *m->standby = *state;
}

static void store(struct doing *d, const struct standby_state *state)
{
    static const uint8_t key[] = {LAYOUT_HISTORY, HISTORY_KEPT, HISTORY_ROLE};
    struct buf row = {0};

    standby_state_encode(state, d->m->map->level, &row);
    write_set_put(&d->s->set, slice_of(key, sizeof key), buf_slice(&row));
    buf_release(&row);
    keep(d->m, state);
}

enum status role_log_load(struct machine *m, struct slice value)
{
    struct standby_state state;
    const enum status st = standby_state_decode(value, &state);

    if (st == STATUS_OK)
        keep(m, &state);
    return st;
}

/* ---- queries ---- */

bool role_log_holds_moves(const struct machine *m, uint64_t now_ms)
{
    return now_ms < role_log_state(m)->moves_held_until_ms;
}

static bool slots_are_moving(const struct cluster_map *map, bool held)
{
    for (unsigned i = 1; i < map->n_groups; i++)
        if ((map->groups[i].placing && !held) ||
            map->groups[i].state == GROUP_BORN)
            return true;
    return map->n_moves;
}

/* Automatic groups and compaction yield to a switch, as they can take hours. */
static bool needs_hold(const struct machine *m, uint64_t now_ms)
{
    return (m->map->compacting ||
            (m->map->group_bytes && slots_are_moving(m->map, false))) &&
           !role_log_holds_moves(m, now_ms + STANDBY_HOLD_MS / 2);
}

void role_log_status(const struct machine *m, uint64_t now_ms,
                     struct standby_status *out)
{
    const bool held = role_log_holds_moves(m, now_ms);

    *out = (struct standby_status){.role = m->map->role,
                                   .level = m->map->level,
                                   .loading = m->map->restoring,
                                   .moving = slots_are_moving(m->map, held),
                                   .needs_hold = needs_hold(m, now_ms),
                                   .state = *role_log_state(m),
                                   .startup_wait_ms = map_startup_wait(m->map),
                                   .has_standby = m->map->has_standby};
    memcpy(out->cluster, m->map->cluster, ID_BYTES);
    memcpy(out->role.lineage, map_lineage(m->map), ID_BYTES);
    cut_log_status(m, now_ms, &out->archive);
}

bool role_log_awaits_cut(const struct machine *m)
{
    enum cluster_role role = m->map->role.kind;

    if (role == CLUSTER_DEMOTING || role == CLUSTER_DEPOSED)
        return !role_log_state(m)->final_cut.id;
    return role == CLUSTER_PROMOTING;
}

bool role_log_is_recovered(const struct machine *m)
{
    return m->map->recovered > m->map->role.epoch;
}

/* ---- role changes ---- */

static void store_map(struct doing *d)
{
    d->m->map->epoch++;
    machine_map_changed(d->m, d->s);
}

/* Call this last: it stores the map. */
static void set_role(struct doing *d, struct standby_state *state,
                     enum cluster_role role)
{
    struct cluster_map *map = d->m->map;

    memmove(map->role.lineage, map_lineage(map), ID_BYTES);
    map->role.kind = role;
    map->role.catching_up = false;
    map->role.epoch = ++map->epoch;
    state->changed_ms = d->s->clock_ms;
    machine_map_changed(d->m, d->s);
}

static void set_successor(struct standby_state *state, uint64_t generation,
                          const uint8_t *cluster)
{
    state->successor.generation = generation;
    memcpy(state->successor.cluster, cluster, ID_BYTES);
    state->known_generation = MAX_OF(state->known_generation, generation);
    state->deadline_ms = 0;
}

static void demote(struct doing *d, struct standby_state *state,
                   const struct standby_request *r)
{
    if (d->m->map->role.kind != CLUSTER_DEMOTING) {
        set_successor(state, 0, r->cluster);
        state->final_cut = (struct archive_point){0};
        set_role(d, state, CLUSTER_DEMOTING);
    }
    state->deadline_ms = d->s->clock_ms + r->timeout_ms;
}

static void resume(struct doing *d, struct standby_state *state)
{
    static const uint8_t nobody[ID_BYTES];

    set_successor(state, 0, nobody);
    state->final_cut = (struct archive_point){0};
    set_role(d, state, CLUSTER_PRIMARY);
}

static void depose(struct doing *d, struct standby_state *state,
                   const struct standby_request *r)
{
    set_successor(state, r->generation, r->cluster);
    state->final_cut = (struct archive_point){0};
    state->unmarked = false;
    if (d->m->map->level >= LEVEL_OF_ROLE_RECOVERY)
        state->fork = r->position;
    set_role(d, state, CLUSTER_DEPOSED);
}

static void yield(struct doing *d, struct standby_state *state,
                  const struct standby_request *r)
{
    struct cluster_map *map = d->m->map;

    *state = (struct standby_state){.known_generation = state->known_generation,
                                    .interval_ms = map->archive_interval_ms,
                                    .fence_ms = map->archive_fence_ms,
                                    .final_cut = state->final_cut,
                                    .position = r->position,
                                    .advanced_ms = d->s->clock_ms};
    set_successor(state, r->generation, r->cluster);
    cut_log_restart(d, r->position.cut.sequence);
    map->archive_interval_ms = map->archive_fence_ms = 0;
    map->has_standby = false;
    set_role(d, state, CLUSTER_STANDBY);
}

/* `from` has the floors of versions and clocks, and numbers the first cut. It
 * is the parent if it names a timeline. Generation 0: without the archive. */
static void promote(struct doing *d, struct standby_state *state,
                    struct standby_position from, uint64_t generation,
                    bool forced)
{
    struct cluster_map *map = d->m->map;
    const uint64_t fence_ms = MAX_OF(map->archive_fence_ms, state->fence_ms);

    if (map->role.kind == CLUSTER_STANDBY) {
        map->archive_interval_ms = state->interval_ms;
        map->archive_fence_ms = state->fence_ms;
    }
    map->archive_interval_ms = cut_log_default_interval(map);
    map->role.generation =
        generation ? generation : state->known_generation + 1;
    map->role.clock_ms = from.clock;
    map->role.version = from.version;
    if (forced) { /* the old primary may have issued more versions */
        map->role.forced = map->role.generation;
        map->role.version =
            restore_version(from.version, from.clock, d->s->clock_ms);
    }
    *state = (struct standby_state){
        .known_generation = map->role.generation,
        .unmarked = !generation && map->level >= LEVEL_OF_ROLE_RECOVERY};
    if (from.timeline[0])
        state->parent = from;
    /* The first cut repeats the parent's number, and is not dated earlier. */
    cut_log_restart(d, from.cut.sequence - 1);
    d->s->next_clock_ms = MAX_OF(d->s->next_clock_ms, from.cut.time_ms);
    if (forced && fence_ms)
        state->deadline_ms =
            MAX_OF(d->s->clock_ms, d->s->next_clock_ms) + 2 * fence_ms;
    set_role(d, state, CLUSTER_PROMOTING);
}

/* The data is that of no cut, so there is no parent. */
static void promote_torn(struct doing *d, struct standby_state *state)
{
    const struct standby_position from = {
        .cut = state->file.cut,
        .version = MAX_OF(state->file.version, state->position.version),
        .clock = MAX_OF(state->file.clock, state->position.clock)};

    promote(d, state, from, 0, true);
}

/* The rival's clock is no floor: if it is ahead, keys would expire early. */
static void promote_deposed(struct doing *d, struct standby_state *state,
                            const struct standby_request *r)
{
    struct standby_position from = {.cut.sequence = d->m->cuts.state.last + 1};

    if (state->final_cut.id && !role_log_is_recovered(d->m) &&
        standby_same_cut(r->position.cut, state->final_cut))
        from = r->position;
    from.version = MAX_OF(state->rival_version, d->m->map->role.version);
    from.clock = state->heard_ms ? state->heard_ms : state->changed_ms;
    from.clock -= MIN_OF(from.clock, (uint64_t)UNOBSERVED_MS);
    promote(d, state, from, r->generation, true);
}

void role_log_on_cut(struct doing *d, const struct archive_cut *cut)
{
    const struct archive_point point = {cut->sequence, cut->id, cut->time_ms};
    struct standby_state state = *role_log_state(d->m);

    if (!role_log_awaits_cut(d->m))
        return;
    if (!state.first_cut.id && role_log_is_recovered(d->m))
        state.parent = (struct standby_position){0}; /* the data may differ */
    if (!state.first_cut.id && state.parent.cut.id)
        state.first_cut = point;
    if (d->m->map->role.kind == CLUSTER_PROMOTING) {
        state.deadline_ms = 0;
        set_role(d, &state, CLUSTER_PRIMARY);
    } else {
        state.final_cut = point;
    }
    store(d, &state);
}

/* ---- following ---- */

static void advance(struct doing *d, struct standby_state *state,
                    struct standby_position to)
{
    to.version = MAX_OF(to.version, state->position.version);
    to.clock = MAX_OF(to.clock, state->position.clock);
    state->position = to;
    state->file = (struct standby_position){0};
    state->advanced_ms = d->s->clock_ms;
}

static void note_trouble(struct standby_state *state,
                         const struct standby_request *r)
{
    state->can_write = r->can_write;
    state->trouble = r->trouble;
    memcpy(state->text, r->text, sizeof state->text);
    /* After a repair, the command must check for a live primary again. */
    if (!r->can_write)
        state->prepared_until_ms = 0;
}

static void note_report(struct doing *d, struct standby_state *state,
                        const struct standby_request *r)
{
    static const uint8_t none[ID_BYTES];
    struct cluster_map *map = d->m->map;

    d->m->cuts.state.agent = r->agent;
    d->m->cuts.state.reported_ms = d->s->clock_ms;
    state->known_generation = MAX_OF(state->known_generation, r->generation);
    note_trouble(state, r);
    if (!memcmp(r->cluster, none, ID_BYTES) ||
        !memcmp(r->cluster, map->role.lineage, ID_BYTES))
        return;
    memcpy(map->role.lineage, r->cluster, ID_BYTES);
    store_map(d);
}

static enum status take_catalog(struct doing *d, struct standby_state *state,
                                struct slice catalog)
{
    const uint64_t access_epoch = d->m->map->access_epoch;
    struct archive_settings settings = {0};
    enum status st = catalog_apply(d, catalog, &settings);

    if (d->m->map->access_epoch != access_epoch)
        state->users_ms = d->s->clock_ms;
    state->catalog_pending = st == STATUS_BUSY;
    state->interval_ms = settings.interval_ms;
    state->fence_ms = settings.fence_ms;
    return st;
}

static void set_loaded(struct doing *d, bool catching_up)
{
    d->m->map->restoring = false;
    d->m->map->role.catching_up = catching_up;
    store_map(d);
}

/* ---- requests ---- */

static void observe(struct doing *d, struct standby_state *state,
                    const struct standby_request *r)
{
    state->observer = r->agent;
    state->observed_ms = d->s->clock_ms;
    if (r->alive_ms && r->alive_ms != state->alive_ms) {
        state->alive_ms = r->alive_ms;
        state->heard_ms = d->s->clock_ms;
    }
    if (d->m->map->role.kind != CLUSTER_DEPOSED)
        return;
    if (r->generation && !state->draining &&
        (r->generation >= state->successor.generation ||
         !standby_id_is_known(state->successor.cluster)))
        set_successor(state, r->generation, r->cluster);
    if (r->interval_ms) {
        state->interval_ms = r->interval_ms;
        state->fence_ms = r->fence_ms;
    }
    state->rival_version = MAX_OF(state->rival_version, r->position.version);
    note_trouble(state, r);
}

/* The planner starts these moves again. The new epoch voids a pending plan. */
static void hold_moves(struct doing *d, struct standby_state *state)
{
    struct cluster_map *map = d->m->map;

    for (unsigned i = 1; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];

        if (!g->placing && !map->compacting)
            continue;
        map_moves_cancel(map, g->id, 0);
        map_moves_cancel(map, 0, g->id);
    }
    state->moves_held_until_ms = d->s->clock_ms + STANDBY_HOLD_MS;
    store_map(d);
}

/* The requests from STANDBY_OBSERVE on. */
static void carry_out_recovery(struct doing *d, struct standby_state *state,
                               const struct standby_request *r)
{
    struct cluster_map *map = d->m->map;

    switch (r->kind) {
    case STANDBY_OBSERVE:
        observe(d, state, r);
        break;
    case STANDBY_PREPARE:
        state->prepared_until_ms = d->s->clock_ms + r->timeout_ms;
        break;
    case STANDBY_CANCEL:
        state->prepared_until_ms = 0;
        state->cancels++;
        break;
    case STANDBY_RETURN:
        promote_deposed(d, state, r);
        break;
    case STANDBY_CLAIM:
        state->unmarked = false;
        state->known_generation = map->role.generation = r->generation;
        map->role.forced = r->generation;
        store_map(d);
        break;
    case STANDBY_ABANDON:
        state->prepared_until_ms = 0;
        state->abandoned = true;
        break;
    case STANDBY_FORCE_TORN:
        promote_torn(d, state);
        break;
    case STANDBY_SET_PRESENCE:
        map->has_standby = r->has_standby;
        store_map(d);
        break;
    case STANDBY_HOLD_MOVES:
        hold_moves(d, state);
        break;
    case STANDBY_SET_WAIT:
        map->startup_wait_ms = r->timeout_ms;
        store_map(d);
        break;
    default:
        break;
    }
}

static void carry_out(struct doing *d, struct standby_state *state,
                      const struct standby_request *r)
{
    switch (r->kind) {
    case STANDBY_STATUS:
    case STANDBY_REPORT:
        break;
    case STANDBY_OPEN:
        advance(d, state, r->position);
        set_loaded(d, r->behind);
        break;
    case STANDBY_BEGIN:
        if (!standby_same_cut(r->previous, state->position.cut))
            advance(d, state, state->file);
        state->file = r->position;
        break;
    case STANDBY_END:
        if (state->file.cut.id)
            advance(d, state, state->file);
        break;
    case STANDBY_JUMP:
        advance(d, state, r->position);
        break;
    case STANDBY_DEPOSE:
        depose(d, state, r);
        break;
    case STANDBY_DEMOTE:
        demote(d, state, r);
        break;
    case STANDBY_RESUME:
        if (!state->draining)
            resume(d, state);
        state->draining = false;
        break;
    case STANDBY_YIELD:
        yield(d, state, r);
        break;
    case STANDBY_CONFIRM:
    case STANDBY_FORCE:
        state->prepared_until_ms = 0;
        if (!state->draining)
            state->changed_ms = d->s->clock_ms;
        state->draining = true;
        break;
    case STANDBY_PROMOTE:
    case STANDBY_DRAINED:
        promote(d, state, state->position, r->generation,
                r->kind == STANDBY_DRAINED);
        break;
    case STANDBY_FORCE_NOW:
        promote(d, state, state->position, 0, true);
        break;
    default:
        carry_out_recovery(d, state, r);
    }
}

enum status role_log_apply(struct doing *d, const struct standby_request *r)
{
    struct standby_status status;
    enum status st = STATUS_OK;

    role_log_status(d->m, d->s->clock_ms, &status);
    /* A recovered cluster may not have the data of its final cut. Its driver
     * cancels the switch. */
    if (standby_refusal(&status, r) ||
        (r->kind == STANDBY_YIELD && role_log_is_recovered(d->m)))
        return STATUS_NOT_MET;
    if ((r->kind == STANDBY_OPEN || r->kind == STANDBY_BEGIN) &&
        r->catalog.size)
        st = take_catalog(d, &status.state, r->catalog);
    /* After BUSY, keyspaces are gone that the old position had. */
    if (st != STATUS_OK && (st != STATUS_BUSY || r->kind != STANDBY_BEGIN))
        return st;
    if (standby_kind_takes_lease(r->kind)) {
        note_report(d, &status.state, r);
        if (status.role.catching_up && !r->behind)
            set_loaded(d, false);
    }
    carry_out(d, &status.state, r);
    store(d, &status.state);
    return st;
}
