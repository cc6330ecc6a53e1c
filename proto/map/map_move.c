/* map_move.c - see map_move.h. */
#include "proto/map/map_move.h"

#include <string.h>

#include "proto/map/map_recover.h"
#include "proto/old_levels.h"

const struct map_move *map_move_find(const struct cluster_map *map,
                                     uint64_t move)
{
    for (unsigned i = 0; i < map->n_moves; i++)
        if (map->moves[i].id == move)
            return &map->moves[i];
    return NULL;
}

static bool has_group(const struct map_move *m, uint32_t group)
{
    return m->from == group || m->to == group;
}

const struct map_move *map_move_of(const struct cluster_map *map,
                                   uint32_t group)
{
    const struct map_move *m = map->moves, *end = m + map->n_moves;
    uint32_t other;

    while (m < end && !has_group(m, group))
        m++;
    if (m == end)
        return NULL;
    other = m->from == group ? m->to : m->from;
    for (const struct map_move *e = map->moves; e < m; e++)
        if (has_group(e, other))
            return NULL;
    return m;
}

/* ---- changes ---- */

static enum status refuse(enum status status, const char *text,
                          const char **why)
{
    *why = text;
    return status;
}

static bool owns(const struct cluster_map *map, uint32_t group,
                 const struct slot_set *slots)
{
    unsigned s = 0, last;

    while (slot_set_run(slots, s, &s, &last))
        while (s <= last)
            if (map->owner[s++] != group)
                return false;
    return true;
}

static enum status begin(struct cluster_map *map, const struct map_change *c,
                         uint64_t *id, bool *same, const char **why)
{
    struct map_move *m;

    for (unsigned i = 0; i < map->n_moves; i++) {
        m = &map->moves[i];
        if (!slot_set_overlaps(&m->slots, &c->slots))
            continue;
        *id = m->id;
        *same = m->from == c->group && m->to == c->to && !m->cancelled &&
                !memcmp(&m->slots, &c->slots, sizeof m->slots);
        return *same ? STATUS_OK
                     : refuse(STATUS_EXISTS,
                              "one of the slots is already moving", why);
    }
    if (!c->group || !c->to || !map_group_find(map, c->group) ||
        !map_group_find(map, c->to))
        return refuse(STATUS_NOT_FOUND, "there is no such data group", why);
    if (c->group == c->to)
        return refuse(STATUS_INVALID, "the slots already belong to that group",
                      why);
    if (map_group_find(map, c->to)->state != GROUP_SERVING)
        return refuse(STATUS_INVALID,
                      "that group is being removed, or is not ready yet", why);
    if (map_is_recovering(map))
        return refuse(STATUS_INVALID, "a group is being recovered", why);
    if (!slot_set_count(&c->slots))
        return refuse(STATUS_INVALID, "no slots were given", why);
    if (!owns(map, c->group, &c->slots))
        return refuse(STATUS_INVALID,
                      "one of the slots belongs to another group", why);
    if (map->n_moves == MOVE_COUNT_MAX)
        return refuse(STATUS_TOO_LARGE, "too many moves are in progress", why);
    map->moves = xrealloc(map->moves, (map->n_moves + 1) * sizeof *map->moves);
    m = &map->moves[map->n_moves++];
    *m = (struct map_move){.id = map->next_move++, .from = c->group,
                           .to = c->to, .slots = c->slots};
    *id = m->id;
    return STATUS_OK;
}

static void remove_row(struct cluster_map *map, struct map_move *m)
{
    memmove(m, m + 1,
            (size_t)(map->moves + map->n_moves - (m + 1)) * sizeof *m);
    map->n_moves--;
}

static enum status cancel(struct cluster_map *map, struct map_move *m,
                          bool *same, const char **why)
{
    if (m->taken)
        return refuse(STATUS_INVALID,
                      "it is too late: the target group has already taken over "
                      "the slots", why);
    *same = m->cancelled;
    m->cancelled = true;
    /* No group has started a move that was still queued, so drop it now. */
    if (map_move_of(map, m->from) != m)
        remove_row(map, m);
    return STATUS_OK;
}

void map_moves_cancel(struct cluster_map *map, uint32_t from, uint32_t to)
{
    const char *why;
    bool same;

    for (unsigned i = map->n_moves; i-- > 0;) {
        struct map_move *m = &map->moves[i];
        if ((!from || m->from == from) && (!to || m->to == to) && !m->taken)
            (void)cancel(map, m, &same, &why);
    }
}

/* Lets the group keep the slots that it has. */
static void stop_placing(struct cluster_map *map, uint32_t group)
{
    struct map_group *g =
        &map->groups[map_group_find(map, group) - map->groups];

    if (!g->placing)
        return;
    g->placing = false;
    g->state = GROUP_SERVING;
    g->linger_ms = 0;
    map_moves_cancel(map, group, 0);
    map_moves_cancel(map, 0, group);
}

/* The level is in the same log, so all replicas decide alike. */
static enum status cancel_for_good(struct cluster_map *map, struct map_move *m,
                                   bool *same, const char **why)
{
    const uint32_t from = m->from, to = m->to;
    const enum status st = cancel(map, m, same, why);

    if (st || *same || map->level < LEVEL_OF_STOPPED_PLACING)
        return st;
    stop_placing(map, from);
    stop_placing(map, to);
    map->compacting = false;
    return STATUS_OK;
}

static void taken(struct cluster_map *map, struct map_move *m, bool *same)
{
    *same = m->taken;
    m->taken = true;
    m->cancelled = false; /* any cancellation came too late */
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slot_set_has(&m->slots, s))
            map->owner[s] = m->to;
}

enum status map_move_change(struct cluster_map *map, const struct map_change *c,
                            uint64_t *id, bool *same, const char **why)
{
    const struct map_move *found = map_move_find(map, c->value);
    struct map_move *m = found ? &map->moves[found - map->moves] : NULL;

    if (c->kind == MAP_MOVE_BEGIN)
        return begin(map, c, id, same, why);
    if (!m)
        return refuse(STATUS_NOT_FOUND, "there is no such move", why);
    *id = m->id;
    if (c->kind == MAP_MOVE_CANCEL)
        return cancel_for_good(map, m, same, why);
    if (c->kind == MAP_MOVE_TAKEN) {
        taken(map, m, same);
        return STATUS_OK;
    }
    if (!m->taken && !m->cancelled)
        return refuse(STATUS_INVALID, "the move is in progress", why);
    remove_row(map, m);
    return STATUS_OK;
}

/* ---- check ---- */

const char *map_moves_check(const struct cluster_map *map)
{
    struct slot_set all = {0};

    if (map->n_moves > MOVE_COUNT_MAX)
        return "the number of moves is out of range";
    for (unsigned i = 0; i < map->n_moves; i++) {
        const struct map_move *m = &map->moves[i];
        if (!m->id || m->id >= map->next_move ||
            (i && m->id <= map->moves[i - 1].id))
            return "a move's id is out of range, duplicated or not sorted";
        if (m->from == m->to || !m->from || !m->to ||
            !map_group_find(map, m->from) || !map_group_find(map, m->to))
            return "a move is not between two data groups";
        if (!slot_set_count(&m->slots) || slot_set_overlaps(&all, &m->slots))
            return "a move has no slots, or shares slots with another move";
        if (!owns(map, m->taken ? m->to : m->from, &m->slots))
            return "a move's slots belong to another group";
        for (unsigned b = 0; b < SLOT_SET_BYTES; b++)
            all.bits[b] |= m->slots.bits[b];
    }
    return NULL;
}
