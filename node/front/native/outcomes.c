/* outcomes.c - counts each native request once, from its reply or from the
 * client's report (proto/codec/report.h). */
#include "node/front/native/native.h"

#include "node/front/limits/limiter.h"
#include "proto/codec/report.h"

/* Watches, polls and the library's goodbye are not counted. The HTTP frontend
 * counts its own requests. */
static bool is_counted(const struct client *c, enum op op)
{
    return !c->in_process && op != OP_WATCH && op != OP_AWAIT &&
           op != OP_PLAN && op != OP_LEAVE;
}

/* A request that its user's limits held back is not the cluster's failure. */
static enum meter_outcome outcome_of(const struct client *c, enum status st)
{
    bool held_back = st == STATUS_BUSY || st == STATUS_TIMEOUT ||
                     st == STATUS_UNKNOWN || st == STATUS_EXPIRED ||
                     st == STATUS_STALE_REQUEST;

    return held_back && c->pass.limiter && limiter_is_active(c->pass.limiter)
               ? METER_REJECTED
               : meter_outcome_of(st);
}

void native_on_report(struct client *c, uint64_t id, struct slice payload)
{
    struct client_report m;

    /* Without a login, a client must not be able to raise alerts. */
    if (!c->pass.who || !report_decode(payload, &m))
        return;
    if (m.event == REPORT_ERRORS) {
        c->reports = true;
        c->takes_large |= m.op & REPORT_TAKES_LARGE;
        c->takes_progress |= m.op & REPORT_TAKES_PROGRESS;
    } else if (m.event == REPORT_DRAINED) {
        c->drains = true;
        c->over_rate = false;
    } else if (m.event == REPORT_LATE || m.event == REPORT_RETRY) {
        c->announced = m.event;
        c->announced_id = id;
    } else if (m.event == REPORT_ENDED && is_counted(c, m.op)) {
        meter_client(&c->native->l->meter, FRONTEND_NATIVE, meter_kind_of(m.op),
                     outcome_of(c, m.status),
                     MIN_OF(m.elapsed_ms, UINT32_MAX / 1000) * 1000);
    }
}

void native_outcome_begin(struct client *c, struct request *q)
{
    uint8_t event = c->announced_id == q->from.id ? c->announced : 0;

    c->announced = 0;
    c->is_retry = event == REPORT_RETRY;
    if (event)
        q->from.tag |= NATIVE_TAG_REPORTED;
}

void native_outcome_end(struct client *c, const struct effect *e)
{
    enum status status = e->reply.reply.status;
    uint32_t us =
        e->reply.to.at ? node_last_us() - e->reply.to.at : METER_UNTIMED;

    if (e->reply.to.tag & NATIVE_TAG_REPORTED || !is_counted(c, e->reply.op))
        return;
    if (meter_is_error(status)) {
        if ((c->reports && c->pass.who) || status == STATUS_MOVED ||
            (status == STATUS_NOT_LEADER && e->reply.reply.hint_node))
            return;
        /* The client probably retries, so its latency is unknown. */
        if (status_retry(status) == RETRY_SAFE && status != STATUS_TIMEOUT)
            us = METER_UNTIMED;
    }
    meter_client(&c->native->l->meter, FRONTEND_NATIVE,
                 meter_kind_of(e->reply.op), outcome_of(c, status), us);
}
