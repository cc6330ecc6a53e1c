/* mover.c - the target group's side of a slot move. See mover.h. */
#include "node/core/move/mover.h"

#include "node/core/control/plan/planner.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/move/move_message.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "node/core/standby/fence_keeper.h"
#include "node/machine/move/copy_page.h"
#include "node/machine/move/move_next.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "proto/map/map_move.h"

enum {
    AGAIN_MS = 200,       /* retry and polling interval */
    /* The minimum timeout for a page (move_pages.h). While slots are frozen,
     * AGAIN_MS applies instead. */
    PAGE_AGAIN_MS = 1000,
    UNHEARD_MS = 3000,    /* time before the source's silence is reported */
    CLEANUP_MS = 300000,  /* the same, while it deletes the moved keys */
    BUSY_MS = 20,
    CREDIT_MS = 50,
    BARRIER_MS = 20,      /* polling interval while a new leader catches up */
    /* Each copy pass sends what changed during the one before. Once that is at
     * most LAST_KEYS and LAST_BYTES, the slots are frozen for a last pass, for
     * at most FROZEN_MS. Each pass beyond LATE_PASS doubles all three, up to
     * LATE_MAX times, so that a move ends even if clients write faster than it
     * copies. */
    LAST_KEYS = 2000,
    LAST_BYTES = 1 << 20,
    FROZEN_MS = 300,
    LATE_PASS = 6,
    LATE_MAX = 5,
};

void group_mover_release(struct group_mover *g)
{
    move_release(&g->source);
    move_pages_release(&g->pages);
    buf_release(&g->from);
    buf_release(&g->freeze);
    *g = (struct group_mover){0};
}

bool mover_leads(const struct replica *r)
{
    return r->raft && r->role == GROUP_LEADER && r->applied >= r->lead_floor;
}

static void pause_for(struct shard *s, struct group_mover *g, uint64_t ms)
{
    g->until = instant_add(s->now, MS(ms));
    mover_wake_by(s, g->until);
}

/* ---- choosing the next step ---- */

static unsigned lateness(const struct move *own)
{
    return own->pass > LATE_PASS
               ? MIN_OF(own->pass - LATE_PASS, (uint32_t)LATE_MAX)
               : 0;
}

/* Returns true if the next copy pass should be the last: few keys changed
 * during the previous one, or there have been too many passes. */
static bool is_last(const struct group_mover *g, const struct move *own)
{
    unsigned late = lateness(own);
    uint32_t keys = (uint32_t)LAST_KEYS << late;
    uint32_t bytes = (uint32_t)LAST_BYTES << late;

    return g->ended && g->ended + 1 == own->pass &&
           (late == LATE_MAX ||
            (g->marked_keys <= keys && g->marked_bytes <= bytes));
}

static bool freeze_timed_out(const struct shard *s, const struct group_mover *g,
                             const struct move *own)
{
    return g->source.phase == MOVE_FROZEN &&
           instant_since(s->now, g->frozen_at).ms >
               (uint64_t)FROZEN_MS << lateness(own);
}

/* ---- executing steps ---- */

static void ask(struct shard *s, struct replica *r, uint32_t source,
                enum move_about about, struct slice body)
{
    struct group_mover *g = &r->jobs->mover;
    struct move_way way;

    if (mover_find_leader(s, source, &way))
        mover_send(s, way, &(struct move_message){.about = about, .to = source,
                                                  .from = r->group,
                                                  .body = body});
    if (!g->unheard)
        g->asked_at = s->now;
    g->unheard = true;
    if (about == MOVE_ABOUT_PAGE)
        return; /* the caller sets a page's timeout */
    g->out = MOVE_OUT_REQUEST;
    pause_for(s, g, AGAIN_MS);
}

static void propose_step(struct shard *s, struct replica *r, struct slice step,
                         struct effects *fx)
{
    const struct operation o = {.op = OP_MOVE, .value = step};
    struct group_mover *g = &r->jobs->mover;

    g->proposed = propose_own(s, r, &o, RECEIVER_MOVER, fx);
    if (!g->proposed)
        pause_for(s, g, BUSY_MS);
}

/* Returns false if the log has no room for the page yet. */
static bool propose_page(struct shard *s, struct replica *r, struct slice page,
                         struct effects *fx)
{
    const struct operation o = {.op = OP_IMPORT, .value = page};
    struct group_mover *g = &r->jobs->mover;
    struct copy_head head = copy_reader_of(page).head;

    if (!propose_own_page(s, r, &o, fx)) {
        pause_for(s, g, BUSY_MS);
        return false;
    }
    move_pages_proposed(&g->pages, &r->machine.move, page);
    if (head.flags & COPY_END) {
        g->ended = head.pass;
        g->marked_keys = head.marked_keys;
        g->marked_bytes = head.marked_bytes;
    }
    return true;
}

static void take_step(struct shard *s, struct replica *r,
                      const struct map_move *m, const struct move_next *next,
                      struct effects *fx)
{
    struct group_mover *g = &r->jobs->mover;
    struct buf value = {0};

    if (next->kind == MOVE_NEXT_DISCARD && next->group == r->group &&
        !g->clean) {
        pause_for(s, g, AGAIN_MS);
        return;
    }
    if (next->kind == MOVE_NEXT_STEP)
        log_info("move_step", "move=%lu group=%u step=%s pass=%u",
                 (unsigned long)m->id, next->group,
                 move_step_name(next->step.kind), next->step.pass);
    move_step_encode(&next->step, &value);
    if (next->group == r->group)
        propose_step(s, r, buf_slice(&value), fx);
    else
        ask(s, r, m->from, MOVE_ABOUT_STEP, buf_slice(&value));
    buf_release(&value);
}

static struct move_leader_id leader_id_of(struct shard *s, uint32_t source)
{
    struct move_leader_id w = {.node = shard_leader_node(s, source)};
    const struct peer *p =
        w.node && w.node != s->o.node ? peers_with(s, w.node, source) : NULL;
    int place = shard_place_of(s, source);

    if (w.node != s->o.node &&
        !(p && p->up[CHANNEL_CONTROL] && p->up[CHANNEL_BULK]))
        return (struct move_leader_id){0};
    if (p)
        memcpy(w.connections, p->number, sizeof w.connections);
    w.term = place == NO_PLACE ? 0 : s->hints[place].term;
    return w;
}

/* Returns true if copying must pause for lack of disk space. It stops well
 * before any node of the group would refuse clients. Only the last copy pass,
 * which blocks clients, may use that margin. */
static bool lacks_space(const struct shard *s, const struct replica *r)
{
    const struct map_group *g = map_group_find(s->map, r->group);
    bool lacks = s->short_of_space;

    if (r->jobs->mover.source.phase == MOVE_FROZEN || PLANTED(COPY_FILLS_DISK))
        return s->nearly_full;
    for (unsigned i = 0; g && i < g->n_replicas; i++) {
        const struct peer *p = peers_with(s, g->replicas[i].node, r->group);
        lacks |= p && p->up[CHANNEL_CONTROL] && p->short_of_space;
    }
    return lacks;
}

/* Requests the next page. Even when retries have backed off, the mover wakes at
 * its usual interval to notice a new leader, a cancellation or a long
 * freeze. */
static void ask_page(struct shard *s, struct replica *r,
                     const struct map_move *m)
{
    const struct move *own = &r->machine.move;
    const struct copy_request a = {.move = m->id, .pass = own->pass,
                                   .bytes = MOVE_PAGE_BYTES,
                                   .at = move_pages_at(&r->jobs->mover.pages,
                                                       own)};
    const struct move_leader_id leader_id = leader_id_of(s, m->from);
    struct group_mover *g = &r->jobs->mover;
    uint64_t again = g->source.phase == MOVE_FROZEN ? AGAIN_MS : PAGE_AGAIN_MS;
    struct buf value = {0};

    if (lacks_space(s, r)) {
        pause_for(s, g, AGAIN_MS);
        return;
    }
    if (g->source.phase != MOVE_FROZEN &&
        !instant_reached(s->now, g->page_at)) {
        g->until = g->page_at;
        mover_wake_by(s, g->until);
        return;
    }
    g->out = MOVE_OUT_PAGE;
    pause_for(s, g, again);
    if (!move_request_try(&g->page_request, &leader_id, &a, MS(again), s->now))
        return;
    copy_request_encode(&a, &value);
    ask(s, r, m->from, MOVE_ABOUT_PAGE, buf_slice(&value));
    buf_release(&value);
}

/* Reports a move's progress to the meta group. Repeated until the map has
 * it. */
static void report_to_meta(struct shard *s, const struct replica *r,
                           const struct map_move *m, enum map_change_kind kind)
{
    const struct map_change c = {.kind = kind, .value = m->id};
    struct buf value = {0};
    struct move_way way;

    map_change_encode(&c, &value);
    if (mover_find_leader(s, 0, &way))
        mover_send(s, way, &(struct move_message){.about = MOVE_ABOUT_MAP,
                                                  .from = r->group,
                                                  .body = buf_slice(&value)});
    buf_release(&value);
}

static void carry_out(struct shard *s, struct replica *r,
                      const struct map_move *m, struct effects *fx)
{
    struct group_mover *g = &r->jobs->mover;
    const struct move *own = &r->machine.move;
    const struct move_spec w = {m->id, m->from, m->to, m->slots.bits,
                                m->cancelled, m->taken};
    const struct move_next next = move_next(
        &w, &g->source, own, is_last(g, own), freeze_timed_out(s, g, own));

    if (g->pages.out && next.kind != MOVE_NEXT_PAGE)
        return; /* wait for the pages in flight */
    if (r->apply.state != APPLY_IDLE && applying_step(&r->apply)->moved) {
        pause_for(s, g, BUSY_MS); /* the slot change is not stored yet */
        return;
    }
    if (own->last < m->id && !own->id && !m->cancelled &&
        fence_keeper_awaits_agent(s, r)) {
        pause_for(s, g, AGAIN_MS);
        return;
    }
    /* Report that this group now owns the slots, without waiting for the
     * source, because clients route by the map. */
    if (own->id == m->id && own->phase == MOVE_TAKEN && !m->taken)
        report_to_meta(s, r, m, MAP_MOVE_TAKEN);
    switch (next.kind) {
    case MOVE_NEXT_STEP:
    case MOVE_NEXT_DISCARD:
        take_step(s, r, m, &next, fx);
        break;
    case MOVE_NEXT_PAGE:
        ask_page(s, r, m);
        break;
    case MOVE_NEXT_REPORT:
        pause_for(s, g, AGAIN_MS);
        break;
    case MOVE_NEXT_OVER:
        report_to_meta(s, r, m, MAP_MOVE_END);
        pause_for(s, g, AGAIN_MS);
        break;
    case MOVE_NEXT_WAIT:
        g->knows = false;
        pause_for(s, g, AGAIN_MS);
        break;
    }
}

/* Proposes the page that was waiting for room in the log, if any. Returns false
 * if the log is still full. */
static bool propose_kept(struct shard *s, struct replica *r, struct effects *fx)
{
    struct move_pages *p = &r->jobs->mover.pages;
    struct slice page = buf_slice(&p->kept);
    struct copy_head head;

    if (!page.size)
        return true;
    head = copy_reader_of(page).head;
    if (move_pages_fits(p, &r->machine.move, &head) &&
        !propose_page(s, r, page, fx))
        return false;
    buf_clear(&p->kept);
    return true;
}

static void drive(struct shard *s, struct replica *r, struct effects *fx)
{
    const struct map_move *m = map_move_of(s->map, r->group);
    struct group_mover *g = &r->jobs->mover;

    if (!m || m->to != r->group || g->proposed)
        return;
    if (g->id != m->id) {
        g->id = m->id;
        g->knows = g->unheard = g->skewed = false;
        g->source_offset = INT64_MIN;
        move_release(&g->source);
        g->out = MOVE_OUT_NOTHING;
        g->page_request = (struct move_request){0};
        g->until = s->now;
        g->ended = g->frozen_pass = 0;
        buf_clear(&g->pages.kept);
    }
    if (!instant_reached(s->now, g->until)) {
        mover_wake_by(s, g->until);
        return;
    }
    g->out = MOVE_OUT_NOTHING;
    if (!propose_kept(s, r, fx) || move_pages_wait(&g->pages))
        return;
    if (g->knows)
        carry_out(s, r, m, fx);
    else
        ask(s, r, m->from, MOVE_ABOUT_HALF, slice_of(NULL, 0));
}

/* ---- replies ---- */

static bool on_half(struct shard *s, struct replica *r,
                    const struct move_message *m)
{
    struct group_mover *g = &r->jobs->mover;

    if (move_decode(m->body, &g->source) != STATUS_OK)
        return false;
    g->knows = true;
    if (g->source.phase == MOVE_FROZEN && g->source.pass != g->frozen_pass) {
        g->frozen_pass = g->source.pass;
        g->frozen_at = s->now;
    }
    if (g->out == MOVE_OUT_PAGE)
        return true;
    if (m->status == STATUS_OK)
        g->until = s->now;
    else
        pause_for(s, g, AGAIN_MS);
    mover_wake_by(s, s->now);
    return true;
}

/* Schedules the next page under the rate limit. Up to CREDIT_MS of the time
 * spent fetching this page counts toward the delay. */
static void pace(const struct shard *s, struct replica *r, size_t bytes)
{
    struct group_mover *g = &r->jobs->mover;
    uint64_t rate = MAX_OF(s->map->move_rate, MOVE_RATE_MIN);

    if (r->jobs->slowdown.rate)
        rate = MIN_OF(rate, (uint64_t)r->jobs->slowdown.rate);
    if (instant_since(s->now, g->page_at).ms > CREDIT_MS)
        g->page_at.ms = s->now.ms - CREDIT_MS;
    g->unpaced += bytes * 1000;
    g->page_at = instant_add(g->page_at, MS(g->unpaced / rate));
    g->unpaced %= rate;
}

/* Returns true if the two group clocks are too far apart. If the source's is
 * ahead, the target would adopt it and expire its own keys early. If the
 * target's is ahead, the moved keys would expire. An idle source reports an old
 * time, so in that case the target must also be ahead of the nodes' clocks. */
static bool clocks_differ(struct shard *s, struct replica *r, uint64_t page_ms)
{
    struct group_mover *g = &r->jobs->mover;
    uint64_t own_ms, source_ms;

    if (!timekeeper_stamp(s, r, &own_ms))
        return true;
    g->source_offset = MAX_OF(g->source_offset, (int64_t)(page_ms - s->now.ms));
    source_ms = s->now.ms + (uint64_t)g->source_offset;
    return page_ms > own_ms + GROUP_SKEW_MAX_MS ||
           own_ms > MAX_OF(source_ms, shard_clock(s)) + GROUP_SKEW_MAX_MS;
}

static bool on_page(struct shard *s, struct replica *r,
                    const struct move_message *m, struct effects *fx)
{
    struct group_mover *g = &r->jobs->mover;
    const struct move *own = &r->machine.move;
    struct copy_head head;
    bool fits;

    if (g->out != MOVE_OUT_PAGE || g->pages.kept.size) {
        g->page_request.open = false;
        return true; /* no page is expected now */
    }
    if (m->status != STATUS_OK) {
        g->page_request.open = false;
        /* Keep expecting the page after BUSY, which may be the reply to a
         * duplicate request. */
        if (m->status != STATUS_BUSY) {
            g->out = MOVE_OUT_NOTHING;
            g->knows = false; /* fetch the source's state again */
        }
        pause_for(s, g, BUSY_MS);
        return true;
    }
    /* Reject a page that is malformed or too large for the log. */
    if (m->body.size > COPY_PAGE_BYTES_MAX +
                           value_limit_room(s->map->value_limit.peak_steps) ||
        copy_check(m->body, &head) != STATUS_OK)
        return false;
    fits = move_pages_fits(&g->pages, own, &head);
    if (!fits && !move_request_is_for(&g->page_request, &head))
        return true; /* a reply to an earlier request or leader */
    move_request_answered(&g->page_request, s->now);
    g->out = MOVE_OUT_NOTHING;
    g->until = s->now;
    mover_wake_by(s, s->now);
    if (!fits)
        return true; /* the previous page was refused meanwhile */
    pace(s, r, m->body.size);
    g->skewed = clocks_differ(s, r, head.clock);
    if (g->skewed) {
        pause_for(s, g,
                  g->source.phase == MOVE_FROZEN ? AGAIN_MS : PAGE_AGAIN_MS);
        return true;
    }
    if (!propose_page(s, r, m->body, fx))
        buf_append(&g->pages.kept, m->body.data, m->body.size);
    return true;
}

/* On the meta group's leader, proposes the map change that a target reports. */
static bool on_map_report(struct shard *s, struct replica *r,
                          struct slice value, struct effects *fx)
{
    const struct operation o = {.op = OP_MAP, .key = slice_str("-"),
                                .value = value};
    const struct map_move *m;
    struct map_change c;

    if (map_change_decode(value, &c) != STATUS_OK ||
        (c.kind != MAP_MOVE_TAKEN && c.kind != MAP_MOVE_END))
        return false;
    m = r->machine.map ? map_move_find(r->machine.map, c.value) : NULL;
    /* A new owner is never held back, because clients route by the map. */
    if (m && (c.kind == MAP_MOVE_END ? !controller_yields(s) : !m->taken))
        propose_own(s, r, &o, RECEIVER_CONTROLLER, fx);
    return true;
}

static bool on_message(struct shard *s, struct move_way from, struct slice body,
                       struct effects *fx)
{
    struct move_message m;
    struct replica *r;

    if (!move_message_decode(body, &m))
        return false;
    r = shard_find(s, m.to);
    if (!r || !mover_leads(r) || s->stopping || recover_waits(s, r))
        return true; /* the sender will retry */
    if (m.about == MOVE_ABOUT_MAP)
        return r->group || on_map_report(s, r, m.body, fx);
    if (!m.answers)
        return move_source_serve(s, r, from, &m, fx);
    if (r->jobs->mover.id == 0 || !map_move_of(s->map, r->group) ||
        map_move_of(s->map, r->group)->from != m.from)
        return true;
    r->jobs->mover.unheard = false;
    return m.about == MOVE_ABOUT_PAGE ? on_page(s, r, &m, fx)
                                      : on_half(s, r, &m);
}

bool mover_on_item(struct shard *s, const struct peer *p, struct slice body,
                   struct effects *fx)
{
    return on_message(s, (struct move_way){p->node, p->shard}, body, fx);
}

/* ---- periodic work ---- */

/* Delivers the messages between groups of this shard. Messages sent during
 * delivery wait for the next call. */
static void deliver(struct shard *s, struct effects *fx)
{
    struct buf loopback = s->jobs->mover.loopback;
    struct reader in = reader_of(buf_slice(&loopback));

    s->jobs->mover.loopback = (struct buf){0};
    while (reader_left(&in))
        on_message(s, (struct move_way){s->o.node, s->o.shard},
                   reader_bytes(&in, reader_u32(&in)), fx);
    buf_release(&loopback);
}

/* A deliberate bug for the simulator: the source unfreezes its slots after a
 * timeout, although the target may already own them. */
static void thaw_by_timeout(struct shard *s, struct replica *r,
                            struct effects *fx)
{
    const struct move *own = &r->machine.move;
    const struct move_step step = {.kind = MOVE_STEP_THAW, .id = own->id,
                                   .pass = own->pass};
    struct buf value = {0};
    struct operation o = {.op = OP_MOVE};

    if (own->phase != MOVE_FROZEN)
        return;
    mover_wake_by(s, instant_add(s->now, MS(FROZEN_MS)));
    if (shard_clock(s) < own->clock + FROZEN_MS)
        return;
    move_step_encode(&step, &value);
    o.value = buf_slice(&value);
    propose_own(s, r, &o, RECEIVER_MOVER, fx);
    buf_release(&value);
}

void mover_turn(struct shard *s, struct effects *fx)
{
    struct mover *j = &s->jobs->mover;

    if (!instant_reached(s->now, j->next))
        return;
    j->next = INSTANT_NEVER;
    deliver(s, fx);
    mover_copy_next(s, fx);
    for (unsigned i = 0; i < s->n_replicas && !s->stopping; i++) {
        struct replica *r = s->replicas[i];
        if (!r->group || !r->raft || r->role != GROUP_LEADER)
            continue;
        /* Moves and cleanup wait until a recovery has settled slot ownership. A
         * new move would raise the group's last move ID, and recover_waits()
         * would mistake that for the end of the recovery. */
        if (!mover_leads(r) || recover_waits(s, r)) {
            mover_wake_by(s, instant_add(s->now, MS(BARRIER_MS)));
            continue;
        }
        drive(s, r, fx);
        move_cleanup_turn(s, r, fx);
        if (PLANTED(THAW_BY_TIMEOUT))
            thaw_by_timeout(s, r, fx);
    }
}

/* ---- status reports ---- */

static bool is_in_another(const struct move *half, uint64_t id)
{
    return half->phase != MOVE_NONE && half->id < id;
}

void mover_facts(const struct shard *s, const struct replica *r,
                 struct move_facts *out)
{
    const struct map_move *m = map_move_of(s->map, r->group);
    const struct group_mover *g = &r->jobs->mover;
    const struct move *own = &r->machine.move;

    *out = (struct move_facts){0};
    if (!m || m->to != r->group || g->id != m->id)
        return;
    out->id = m->id;
    if (own->id == m->id && own->phase == MOVE_IN) {
        out->pass = own->pass;
        for (unsigned i = 0; i < own->n_held; i++)
            out->copied += own->held[i].bytes;
    }
    if (out->pass && lacks_space(s, r))
        out->why = MOVE_FULL;
    else if (g->unheard &&
             instant_since(s->now, g->asked_at).ms >
                 (g->source.phase == MOVE_GIVEN ? CLEANUP_MS : UNHEARD_MS))
        out->why = MOVE_UNHEARD;
    else if (is_in_another(own, m->id) || is_in_another(&g->source, m->id))
        out->why = MOVE_EARLIER;
    else if (g->skewed)
        out->why = MOVE_SKEWED;
}

/* ---- event hooks ---- */

void mover_map(struct shard *s)
{
    if (!s->map->n_moves)
        return;
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i]->jobs->mover.out == MOVE_OUT_NOTHING)
            s->replicas[i]->jobs->mover.until = s->now;
    mover_wake_by(s, s->now);
}

void mover_role(struct shard *s, struct replica *r)
{
    group_mover_release(&r->jobs->mover);
    if (s->map->n_moves)
        mover_wake_by(s, s->now);
}

static void page_decided(const struct shard *s, struct group_mover *g,
                         bool taken)
{
    move_pages_decided(&g->pages, taken);
    g->progress += taken;
    if (g->pages.kept.size)
        g->until = s->now; /* the log may have room now */
}

void mover_decided(struct shard *s, uint32_t group, enum op op,
                   const struct reply *reply)
{
    struct replica *r = shard_find(s, group);

    if (!r)
        return;
    if (op == OP_DISCARD && reply->status != STATUS_OK)
        buf_clear(&r->jobs->mover.from); /* rescan for the undeleted keys */
    if (op == OP_DISCARD)
        r->jobs->mover.discarding = false;
    else if (op == OP_IMPORT)
        page_decided(s, &r->jobs->mover, reply->status == STATUS_OK);
    else
        r->jobs->mover.proposed = false;
    if (op == OP_MOVE)
        move_source_decided(s, r, reply->status);
    mover_wake_by(s, s->now);
}
