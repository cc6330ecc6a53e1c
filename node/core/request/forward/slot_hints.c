/* slot_hints.c - see slot_hints.h. */
#include "node/core/request/forward/slot_hints.h"

#include <stdlib.h>

#include "node/core/order/wait_slot.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "proto/base/planted.h"
#include "proto/map/map_move.h"

enum { FORMER_ANY = UINT32_MAX };

void slot_hints_release(struct slot_hints *o)
{
    free(o->now);
    free(o->former);
}

uint32_t slot_hints_group(const struct shard *s, uint16_t slot)
{
    return s->owners.now ? s->owners.now[slot] : s->map->owner[slot];
}

/* ---- changes ---- */

/* Returns true if a write sent before the last change of slot ownership is
 * still in flight. */
static bool is_settling(const struct shard *s)
{
    bool settling = s->owners.former_out;

    for (unsigned i = 0; i < s->n_replicas && !settling; i++)
        settling = s->replicas[i]->done_seq < s->replicas[i]->moved_seq;
    return settling;
}

static void note_former(struct slot_hints *o, unsigned slot, uint32_t group,
                        bool settling)
{
    if (!o->former)
        o->former = xcalloc(SLOT_COUNT, sizeof *o->former);
    o->former[slot] = settling && o->former[slot] && o->former[slot] != group
                          ? FORMER_ANY
                          : group;
}

static void note_detours(struct shard *s)
{
    for (uint32_t at = 0; s->forwards.count && at < s->forwards.n; at++) {
        struct forwarded *w = &s->forwards.v[at];
        if (!w->used || !w->in_order || !w->group || w->detours ||
            slot_hints_group(s, w->slot) == w->group)
            continue;
        w->detours = true;
        s->owners.detours[w->from.conn % SLOT_HINTS_BUCKETS]++;
    }
}

/* Records a change of slot ownership, and which requests are in flight now.
 * Only those can reach a moved slot at its former owner. */
static void changed(struct shard *s)
{
    note_detours(s);
    s->owners.changes++;
    s->owners.former_out = s->owners.writes_out;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        r->moved_seq =
            r->proposals.open.seq - proposals_open_empty(&r->proposals);
    }
}

static void begin_table(struct shard *s)
{
    if (s->owners.now)
        return;
    s->owners.now = xmalloc(sizeof s->map->owner);
    memcpy(s->owners.now, s->map->owner, sizeof s->map->owner);
}

void slot_hints_set_owner(struct shard *s, uint16_t slot, uint32_t group)
{
    struct slot_hints *o = &s->owners;
    uint32_t from = slot_hints_group(s, slot);
    const struct map_move *m = NULL;
    bool settling;

    if (from == group || !map_group_find(s->map, group))
        return;
    settling = is_settling(s);
    begin_table(s);
    for (unsigned i = 0; i < s->map->n_moves && !m; i++)
        if (s->map->moves[i].to == group &&
            slot_set_has(&s->map->moves[i].slots, slot))
            m = &s->map->moves[i];
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        if (i != slot &&
            !(m && o->now[i] == from && slot_set_has(&m->slots, i)))
            continue;
        note_former(o, i, from, settling);
        o->now[i] = group;
    }
    changed(s);
}

/* Returns the move whose handover `r` has applied but the map does not show
 * yet, or NULL. A lagging replica may apply moves that the map has dropped. */
static const struct map_move *ended(const struct shard *s,
                                    const struct replica *r)
{
    const struct move *own = &r->machine.move;
    const struct map_move *m =
        own->phase == MOVE_TAKEN || own->phase == MOVE_GIVEN
            ? map_move_find(s->map, own->id)
            : NULL;

    return m && !m->taken ? m : NULL;
}

/* Drops the hints that name the leader `r` for slots that it lacks. Any other
 * group would correct them by its reply. Those of a move stay if its end will
 * change the map. */
static void drop_refuted(struct shard *s, const struct replica *r)
{
    const struct move *m = &r->machine.move;
    struct slot_hints *o = &s->owners;
    bool any = false, moving, settling;

    if (!o->now || r->role != GROUP_LEADER)
        return;
    moving = m->phase != MOVE_NONE &&
             (m->id >= s->map->next_move || map_move_find(s->map, m->id));
    settling = is_settling(s);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (o->now[slot] != r->group || s->map->owner[slot] == r->group ||
            slots_own(r->slots, slot) || (moving && move_has(m->slots, slot)))
            continue;
        note_former(o, slot, r->group, settling);
        o->now[slot] = s->map->owner[slot];
        any = true;
    }
    if (any)
        changed(s);
}

void slot_hints_moved(struct shard *s, const struct replica *r)
{
    const struct map_move *m = ended(s, r);
    uint16_t slot = 0;

    drop_refuted(s, r);
    if (!m)
        return;
    while (!slot_set_has(&m->slots, slot))
        slot++;
    slot_hints_set_owner(s, slot, m->to);
}

/* Resets the hints, but keeps the handovers that local replicas have applied,
 * which even a newer map may not show yet. */
static void reset_hints(struct shard *s)
{
    s->owners.now = NULL;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct map_move *m = ended(s, s->replicas[i]);
        if (!m)
            continue;
        begin_table(s);
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            if (slot_set_has(&m->slots, slot))
                s->owners.now[slot] = m->to;
    }
}

void slot_hints_map(struct shard *s, const struct cluster_map *before)
{
    uint32_t *hints = s->owners.now;
    const uint32_t *had = hints ? hints : before->owner;
    bool any = false, settling = is_settling(s);

    reset_hints(s);
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        if (had[i] == slot_hints_group(s, (uint16_t)i))
            continue;
        note_former(&s->owners, i, had[i], settling);
        any = true;
    }
    free(hints);
    if (any)
        changed(s);
}

/* ---- request ordering ---- */

static bool has_write_in_flight(struct shard *s, uint64_t conn, uint32_t group)
{
    const struct replica *r = shard_find(s, group);

    return (s->owners.former_out && chains_node(&s->chains, conn, group)) ||
           (r && r->done_seq < r->moved_seq &&
            proposed_writes_last(s, conn, r) > r->done_seq);
}

static bool follows_detour(const struct slot_hints *o, const struct routed *q)
{
    const struct operation *read = q->operation;

    return o->former && o->detours[q->from.conn % SLOT_HINTS_BUCKETS] &&
           (read->op == OP_GET || read->op == OP_LOOK) && read->key.size &&
           !(q->from.conn & (ORIGIN_PEER | ORIGIN_SELF)) &&
           !PLANTED(READ_FOLLOWS_LATE);
}

/* Checks only for writes that were sent before the slot moved. Later writes to
 * its former group are for other slots, and waiting for them could starve `q`
 * on a busy connection. */
bool slot_hints_overtakes(struct shard *s, const struct routed *q)
{
    const struct slot_hints *o = &s->owners;
    uint32_t former = o->former && q->group ? o->former[q->slot] : 0;
    bool out = false;

    if (follows_detour(o, q))
        return true;
    /* A closed connection is not looked up, because another may have reused its
     * index. */
    if (!former || former == q->group ||
        q->from.conn & (ORIGIN_PEER | ORIGIN_SELF) ||
        proposed_writes_is_gone(s, q->from.conn))
        return false;
    if (former != FORMER_ANY)
        return has_write_in_flight(s, q->from.conn, former);
    if (!is_settling(s)) { /* avoid the loop below from now on */
        o->former[q->slot] = 0;
        return false;
    }
    for (unsigned i = 0; i < s->map->n_groups && !out; i++)
        out = s->map->groups[i].id != q->group &&
              has_write_in_flight(s, q->from.conn, s->map->groups[i].id);
    return out;
}

void slot_hints_read_ended(struct shard *s, const struct forwarded *w)
{
    if (w->detours && !--s->owners.detours[w->from.conn % SLOT_HINTS_BUCKETS])
        wait_slot_wake(s);
}

void slot_hints_heard(struct shard *s, const struct forwarded *w,
                      uint32_t group)
{
    const struct replica *r;

    if (!group || group == w->group || w->changes != s->owners.changes)
        return;
    slot_hints_set_owner(s, w->slot, group);
    if ((r = shard_find(s, group)))
        drop_refuted(s, r);
}

void slot_hints_answered(struct shard *s, const struct forwarded *w)
{
    s->owners.writes_out--;
    if (w->changes != s->owners.changes)
        s->owners.former_out--;
    wait_slot_wake(s);
}
