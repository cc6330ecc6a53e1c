/* move_transport.c - carries messages between the groups of a move, and to the
 * workers that copy for them. See mover.h. */
#include "node/core/budget.h"
#include "node/core/jobs/jobs.h"
#include "node/core/move/move_message.h"
#include "node/core/shard_state.h"

void mover_release(struct mover *m)
{
    for (unsigned i = 0; i < MOVE_COPIES_MAX; i++)
        buf_release(&m->copies[i].at);
    buf_release(&m->loopback);
}

void mover_wake_by(struct shard *s, instant t)
{
    shard_wake_by(&s->jobs->mover.next, t);
}

/* ---- shards ---- */

static bool is_here(const struct shard *s, struct move_way w)
{
    return w.node == s->o.node && w.shard == s->o.shard;
}

bool mover_find_leader(struct shard *s, uint32_t group, struct move_way *out)
{
    uint32_t node = shard_leader_node(s, group);
    const struct peer *p;

    *out = (struct move_way){node, group % s->o.shards};
    if (!node || is_here(s, *out))
        return node;
    p = peers_with(s, node, group);
    if (p)
        out->shard = p->shard;
    return p;
}

static void send_loopback(struct shard *s, const struct move_message *m)
{
    struct buf *loopback = &s->jobs->mover.loopback;
    size_t at = loopback->size;

    buf_u32(loopback, 0);
    move_message_encode(m, loopback);
    put_u32(loopback->data + at, (uint32_t)(loopback->size - at - 4));
    mover_wake_by(s, s->now);
}

/* A flood can keep the connection full, so a move may exceed its limit, and by
 * more than Raft may. The allowance bounds the retries on a stalled link. */
static bool take_room(struct peer *p, size_t size)
{
    const size_t half = budget(BUDGET_PEER_OUTPUT) / 2;

    if (!peers_crowded(p))
        return true;
    if (size > half || p->beyond + size > 3 * half)
        return false;
    p->beyond += size;
    return true;
}

void mover_send(struct shard *s, struct move_way to,
                const struct move_message *m)
{
    enum channel by = m->body.size > MOVE_CONTROL_BYTES ? CHANNEL_BULK
                                                        : CHANNEL_CONTROL;
    struct move_message busy = *m;
    struct peer *p;
    struct buf *out;
    size_t begun;

    if (is_here(s, to)) {
        send_loopback(s, m);
        return;
    }
    p = peers_find(s, to.node, to.shard);
    if (!p || !p->up[by])
        return;
    if (by == CHANNEL_BULK && !take_room(p, m->body.size)) {
        /* BUSY replaces a page. Any other message is dropped, and retried. */
        if (m->about != MOVE_ABOUT_PAGE || !m->answers)
            return;
        busy.status = STATUS_BUSY;
        busy.body = slice_of(NULL, 0);
        m = &busy;
        by = CHANNEL_CONTROL;
    }
    out = peers_out(p, by);
    begun = item_begin(out, ITEM_MOVE);
    move_message_encode(m, out);
    item_end(out, begun);
}

/* ---- workers ---- */

enum {
    /* A client request marks the shard as busy for this long. */
    CLIENTS_MS = 1000,
    /* The pause after copying a page, as a multiple of the time that it
     * took. */
    PAUSE_FACTOR = 2,
    PAUSE_MAX_MS = 100,
    /* Number of the MOVE_COPIES_MAX job slots that low-priority reads cannot
     * use. */
    URGENT_PLACES = 2,
};

static void begin(struct move_copy *c, uint32_t bytes, struct effects *fx)
{
    struct effect *e = effects_add(fx, EFFECT_COPY, c->group);

    c->waits = false;
    e->copy.token = c->token;
    e->copy.waste = c->waste;
    e->copy.move = c->move;
    e->copy.pass = c->pass;
    e->copy.bytes = bytes;
    e->copy.at = buf_slice(&c->at);
}

static bool is_wanted(const struct shard *s, const struct move_copy *c)
{
    const struct replica *r = shard_find(s, c->group);

    return r && r->term == c->term && mover_leads(r);
}

void mover_copy_next(struct shard *s, struct effects *fx)
{
    struct mover *m = &s->jobs->mover;
    struct move_copy *first = NULL;

    for (struct move_copy *c = m->copies; c < m->copies + MOVE_COPIES_MAX; c++)
        if (c->token && c->waits && !is_wanted(s, c))
            c->token = 0;
        else if (c->token && c->waits && (!first || c->token < first->token))
            first = c;
    if (!first || m->yielding)
        return;
    if (!instant_reached(s->now, m->rested)) {
        mover_wake_by(s, m->rested);
        return;
    }
    m->yielding = first->token;
    m->since = s->now;
    begin(first, MOVE_SMALL_BYTES, fx);
}

bool mover_copy(struct shard *s, const struct move_copy *what, uint64_t move,
                uint32_t pass, struct slice at, struct effects *fx)
{
    bool yields = pass <= 1 && s->used_at.ms &&
                  instant_since(s->now, s->used_at).ms < CLIENTS_MS;
    struct move_copy *c = s->jobs->mover.copies;
    struct move_copy *end = c + MOVE_COPIES_MAX - (yields ? URGENT_PLACES : 0);
    struct buf kept;

    while (c < end && c->token)
        c++;
    if (c == end)
        return false;
    kept = c->at;
    *c = *what;
    c->at = kept;
    buf_clear(&c->at);
    buf_append(&c->at, at.data, at.size);
    c->token = ++s->next_token;
    c->term = shard_find(s, what->group)->term;
    c->move = move;
    c->pass = pass;
    c->waits = yields;
    if (yields)
        mover_copy_next(s, fx);
    else
        begin(c, MOVE_PAGE_BYTES, fx);
    return true;
}

static void start_pause(struct shard *s, struct mover *m)
{
    uint64_t ms = instant_since(s->now, m->since).ms * PAUSE_FACTOR;

    m->yielding = 0;
    m->rested = instant_add(s->now, MS(MIN_OF(ms, (uint64_t)PAUSE_MAX_MS)));
    mover_wake_by(s, m->rested);
}

/* Returns true for read failures that another replica might not have. They do
 * not stop this replica, because all may share the damage (see verify.h). */
static bool is_read_failure(enum status st)
{
    return st == STATUS_CORRUPT || st == STATUS_IO_ERROR ||
           st == STATUS_STALLED;
}

void mover_on_copied(struct shard *s, const struct event *e, struct effects *fx)
{
    struct move_copy *c = s->jobs->mover.copies;
    struct move_copy *end = c + MOVE_COPIES_MAX, copy;

    while (c < end && c->token != e->copied.token)
        c++;
    if (c == end)
        return;
    if (c->token == s->jobs->mover.yielding)
        start_pause(s, &s->jobs->mover);
    c->token = 0;
    copy = *c; /* the calls below may reuse `*c` */
    if (!c->waste)
        mover_send(s, c->way,
                   &(struct move_message){.about = MOVE_ABOUT_PAGE,
                                          .answers = true, .to = c->asker,
                                          .from = c->group,
                                          .status = e->copied.status,
                                          .body = e->copied.bytes});
    else if (is_wanted(s, c))
        move_cleanup_found(s, shard_find(s, copy.group), e, fx);
    if (is_read_failure(e->copied.status) && is_wanted(s, &copy))
        apply_read_stalled(s, shard_find(s, copy.group), fx);
}
