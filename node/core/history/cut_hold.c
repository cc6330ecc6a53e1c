/* cut_hold.c - see cut_hold.h. */
#include "node/core/history/cut_hold.h"

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/request/propose.h"
#include "node/core/request/read/readpath.h"
#include "node/core/shard_state.h"

enum { CONFIRM_MS = 10000, IDLE_MS = 10000 };

/* Identifies the group and the cut in a reply to this shard. */
static uint64_t request_id(uint32_t group, uint64_t cut_id)
{
    return cut_id << 32 | group;
}

static bool leads(const struct replica *r)
{
    return r && r->raft && r->role == GROUP_LEADER;
}

static void send_failure(struct shard *s, uint32_t node, uint32_t group,
                         uint64_t id, enum archive_blocker blocker)
{
    const struct replica *r = shard_find(s, group);
    const struct cut_message m = {
        .type = CUT_FAILED, .blocker = blocker, .group = group, .id = id,
        .number = r ? MAX_OF(r->machine.images.cut, r->jobs->cut.number) : 0};

    cut_message_send(s, node, &m);
}

static void send_success(struct shard *s, const struct replica *r,
                         enum cut_message_type type)
{
    const struct cut_hold *h = &r->jobs->cut;
    const struct gate *g = &r->machine.gate;
    const uint64_t active_ms = r->machine.imaged_ms + IDLE_MS;
    const struct cut_message m = {
        .type = type, .group = r->group, .id = h->id,
        .closed_epoch = g->mode == GATE_CLOSED ? g->epoch : 0,
        .idle = r->applied_clock_ms > active_ms &&
                instant_since(s->now, r->led_since).ms > IDLE_MS};

    cut_message_send(s, h->driver, &m);
}

static enum archive_blocker hold(struct shard *s, struct replica *r,
                                 uint32_t node, const struct cut_message *m,
                                 struct effects *fx)
{
    uint8_t value[IMAGES_CUT_BYTES];
    struct operation o =
        images_cut_operation(value, m->number, m->id, m->archived);
    struct cut_hold *h = &r->jobs->cut;
    uint64_t index;

    if (r->sealed || recover_waits(s, r))
        return BLOCKER_RECOVERING;
    if (!s->map->archive_interval_ms || m->number <= h->number)
        return BLOCKER_REFUSED;
    index = propose_own_now(s, r, &o, RECEIVER_CUT_HOLD,
                            request_id(r->group, m->id), fx);
    if (!index)
        return BLOCKER_REFUSED;
    if (h->id)
        send_failure(s, h->driver, r->group, h->id, BLOCKER_UNCONFIRMED);
    *h = (struct cut_hold){.id = m->id, .number = m->number, .term = r->term,
                           .driver = node};
    apply_hold(s, r, index, MS(MIN_OF(m->hold_ms, CUT_HOLD_MAX_MS)), fx);
    send_success(s, r, CUT_HELD);
    return BLOCKER_NONE;
}

static enum archive_blocker release(struct shard *s, struct replica *r,
                                    const struct cut_message *m,
                                    struct effects *fx)
{
    const struct cut_hold *h = &r->jobs->cut;
    const struct request confirm = {
        .from = {.conn = ORIGIN_SELF, .tag = RECEIVER_CUT_HOLD,
                 .id = request_id(r->group, m->id)},
        .deadline = instant_add(s->now, MS(CONFIRM_MS))};

    if (h->id != m->id || h->term != r->term)
        return BLOCKER_UNCONFIRMED;
    if (!apply_resume(s, r, fx) && !PLANTED(CUT_EXPIRY_IGNORED))
        return BLOCKER_SLOW;
    if (!leads(r)) /* applying may have stopped the replica */
        return BLOCKER_NO_LEADER;
    if (PLANTED(CUT_TERM_UNCONFIRMED))
        cut_hold_on_reply(s, confirm.from, OP_BACKUP, STATUS_OK);
    else
        readpath_confirm(s, r, &confirm, false, fx);
    return BLOCKER_NONE;
}

void cut_hold_on_message(struct shard *s, uint32_t node,
                         const struct cut_message *m, struct effects *fx)
{
    struct replica *r = shard_find(s, m->group);
    enum archive_blocker blocker = BLOCKER_NO_LEADER;

    if (m->type == CUT_CANCEL) {
        if (r && r->jobs->cut.id == m->id)
            apply_resume(s, r, fx);
        return;
    }
    if (leads(r))
        blocker = m->type == CUT_HOLD ? hold(s, r, node, m, fx)
                                      : release(s, r, m, fx);
    if (blocker != BLOCKER_NONE)
        send_failure(s, node, m->group, m->id, blocker);
}

void cut_hold_on_reply(struct shard *s, struct origin to, enum op op,
                       enum status status)
{
    struct replica *r = shard_find(s, (uint32_t)to.id);
    struct cut_hold *h = r ? &r->jobs->cut : NULL;

    if (!h || !h->id || to.id != request_id(r->group, h->id))
        return;
    if (status != STATUS_OK) {
        send_failure(s, h->driver, r->group, h->id, BLOCKER_UNCONFIRMED);
        return;
    }
    h->applied |= op == OP_CUT;
    h->term_confirmed |= op != OP_CUT;
    if (!h->applied || !h->term_confirmed)
        return;
    send_success(s, r, CUT_CONFIRMED);
    h->id = 0;
}
