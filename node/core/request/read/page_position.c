/* page_position.c - see page_position.h. */
#include "node/core/request/read/page_position.h"

#include "node/core/jobs/reaper.h"
#include "node/core/request/read/overdue.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/watch/anchors.h"
#include "node/core/watch/remember.h"
#include "proto/base/planted.h"
#include "proto/op/scan.h"

bool page_position_defers(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx)
{
    const struct slice value = q->operation->value;
    const unsigned step = snapshot_of(q->operation).step;
    struct scan scan;

    if (!value.size || !(value.data[0] & SCAN_POSITION) ||
        (step && (step < SNAPSHOT_READ || step > SNAPSHOT_HOLD)) ||
        scan_decode(value, &scan) != STATUS_OK || !scan.documents ||
        s->log_full || !gate_is_open(&r->machine.gate, r->applied_clock_ms))
        return false;
    r->watched->scans_documents = true;
    remember_want(s);
    if (remember_has_documents(s, r))
        return false;
    replies_refuse(s, q->from, OP_SCAN, r->group, STATUS_BUSY, fx);
    return true;
}

/* A watch would report the expiry of a key that the get has found missing. So
 * the get removes that key and reads again, or else its client must retry.
 * Returns true if it has taken `x`. */
static bool awaits_removal(struct shard *s, struct replica *r, struct read *x,
                           uint64_t deadline, struct reply *reply,
                           struct effects *fx)
{
    struct layout_deadline line = {deadline, LAYOUT_DATA, x->keyspace, {0}};
    struct scan scan;

    if (scan_decode(slice_of(x->key, x->key_size), &scan) != STATUS_OK ||
        !scan_is_get(&scan) || PLANTED(POSITION_UNSWEPT))
        return false;
    line.user_key = scan.key;
    if (x->swept || s->log_full || !reaper_sweep_key(s, r, &line, fx)) {
        reply->status = STATUS_BUSY;
        return false;
    }
    x->swept = true;
    x->after = r->proposals.open.seq;
    return overdue_after_read(s, x, true, fx);
}

bool page_position_finish(struct shard *s, struct read *x, struct reply *reply,
                          struct effects *fx)
{
    const struct slice bytes = reply->value;
    struct scan_page page;
    struct scan_position *p = &page.position;
    struct replica *r;

    if (scan_page_decode(bytes, &page) != STATUS_OK ||
        !(page.flags & SCAN_PAGE_POSITION))
        return false;
    r = shard_find(s, x->group);
    /* A pinned view is applied state, which any replica can anchor. */
    if (!r || r->id != x->replica || r->era != x->era ||
        (r->role != GROUP_LEADER && !x->view)) {
        reply->status = x->view ? STATUS_COMPACTED : STATUS_NOT_LEADER;
        return false;
    }
    if (r->machine.gate.mode == GATE_STANDBY) { /* imports have no events */
        reply->status = STATUS_READONLY;
        return false;
    }
    if (p->expired_ms && awaits_removal(s, r, x, p->expired_ms, reply, fx))
        return true;
    if (PLANTED(POSITION_AT_REPLY))
        p->version = machine_version(&r->machine, r->applied);
    p->anchor_id = anchors_id_at(s, r, x->keyspace, p->version);
    scan_position_write((uint8_t *)(uintptr_t)(bytes.data + bytes.size), p);
    return false;
}
