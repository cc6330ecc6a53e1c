/* pacing.c - see pacing.h. */
#include "node/front/limits/pacing.h"

/* A user gets at most 10,000 refusals, 2,000 control requests or 20 MB of
 * either a second. */
enum {
    REFUSAL_NS = 100000,
    CONTROL_NS = 500000,
    NOTICE_NS = 2000,
    OVERHEAD_BYTE_NS = 50,
    OVERHEAD_BURST_NS = 5000000,
};

/* This much input may have filled the socket's receive buffer. */
enum { FULL_INPUT_BYTES = 48 << 10 };

static uint64_t excess(uint64_t value, uint64_t bound)
{
    return value > bound ? value - bound : 0;
}

/* ---- allowances ---- */

static uint64_t cost_of(uint64_t amount, uint64_t rate)
{
    double ns = rate ? (double)amount * PACING_SECOND / (double)rate : 0;

    return ns < PACING_DEBT_MAX ? (uint64_t)ns : PACING_DEBT_MAX;
}

static void spend(uint64_t *until, uint64_t cost, uint64_t now)
{
    *until = MAX_OF(*until, now) + cost;
}

void allowance_set(struct allowance *a, struct access_limits limits)
{
    if (limits.requests != a->limits.requests)
        a->requests_until = 0;
    if (limits.bytes != a->limits.bytes)
        a->bytes_until = a->overhead_until = 0;
    a->limits = limits;
}

void allowance_charge(struct allowance *a, uint64_t bytes, uint64_t now)
{
    uint64_t room = excess(now + PACING_DEBT_MAX, a->bytes_until);

    spend(&a->bytes_until, MIN_OF(cost_of(bytes, a->limits.bytes), room), now);
}

void allowance_charge_exempt(struct allowance *a, uint64_t bytes, uint64_t now)
{
    spend(&a->overhead_until, bytes * OVERHEAD_BYTE_NS, now);
}

uint64_t allowance_wait(const struct allowance *a, uint64_t now)
{
    return excess(MAX_OF(a->requests_until, a->bytes_until),
                  now + PACING_BURST);
}

static uint64_t spare_of(uint64_t until, uint64_t rate, uint64_t now)
{
    uint64_t ms = excess(now + PACING_BURST, MAX_OF(until, now)) / PACING_MS;

    return rate ? ms * rate / 1000 : UINT64_MAX;
}

struct access_limits allowance_spare(const struct allowance *a, uint64_t now)
{
    return (struct access_limits){
        .requests = spare_of(a->requests_until, a->limits.requests, now),
        .bytes = spare_of(a->bytes_until, a->limits.bytes, now)};
}

/* ---- connections ---- */

void pacing_leave(struct pacing *p, struct allowance *a)
{
    a->connections -= p->counted;
    p->counted = false;
}

bool pacing_join(struct pacing *p, struct allowance *a)
{
    if (p->internal)
        return true;
    pacing_leave(p, a);
    p->counted =
        !a->limits.connections || a->connections < a->limits.connections;
    a->connections += p->counted;
    return p->counted;
}

/* ---- requests ---- */

static void reserve(struct pacing *p, struct allowance *a, uint64_t wait,
                    uint64_t now)
{
    p->verdict = PACING_START;
    p->until = now + wait;
    p->reserved = true;
    p->started++;
    spend(&a->requests_until, cost_of(1, a->limits.requests), now);
    spend(&a->bytes_until, cost_of(p->bytes, a->limits.bytes), now);
}

static void reserve_overhead(struct pacing *p, struct allowance *a,
                             enum pacing_verdict verdict, uint64_t cost,
                             uint64_t now)
{
    p->verdict = verdict;
    p->until = excess(a->overhead_until, OVERHEAD_BURST_NS);
    spend(&a->overhead_until, cost + p->bytes * OVERHEAD_BYTE_NS, now);
}

/* Replies are charged only once they exist. Returns true if those still to
 * come may exceed the burst, or if too few have come to estimate their size. */
static bool awaits_replies(const struct pacing *p, const struct allowance *a,
                           const struct pacing_request *r)
{
    return a->limits.bytes &&
           (2 * r->in_flight > p->started ||
            cost_of(r->in_flight * r->reply_bytes, a->limits.bytes) >
                PACING_BURST);
}

/* The library resends a write after 1 s without its reply, or 200 ms without
 * any. A later refusal no longer proves that the write was not executed, so
 * refuse before then. Input can wait for two delays before it is refused. */
#define NATIVE_DELAY_MAX (300 * PACING_MS)
#define NATIVE_HOLD_MAX (100 * PACING_MS)

/* Returns when the request is refused, unless it can begin by then. */
static uint64_t deadline_of(const struct pacing *p,
                            const struct pacing_request *r, uint64_t arrived,
                            uint64_t start)
{
    uint64_t last = arrived + MIN_OF(r->timeout / 4, NATIVE_DELAY_MAX);

    if (!r->timeout)
        return arrived + PACING_DELAY_MAX;
    return start <= last ? last : MIN_OF(last, p->since + NATIVE_HOLD_MAX);
}

static void decide_limited(struct pacing *p, struct allowance *a,
                           const struct pacing_request *r, uint64_t now)
{
    bool queued = r->kind == PACING_REFUSABLE && p->backlog;
    bool patient = r->kind == PACING_PATIENT ||
                   (r->kind == PACING_REFUSABLE_IF_LAST && p->input > p->bytes);
    uint64_t arrived = queued ? MIN_OF(p->since, p->backlog_since) : p->since;
    uint64_t wait = allowance_wait(a, now), waited = now - p->since;
    bool joined = pacing_join(p, a);
    uint64_t deadline =
        deadline_of(p, r, arrived, joined ? now + wait : UINT64_MAX);

    if (queued && p->backlog_refusal) {
        reserve_overhead(p, a, p->backlog_refusal, REFUSAL_NS, now);
    } else if (r->follows_refusal) {
        reserve_overhead(p, a, PACING_OVER_RATE, REFUSAL_NS, now);
    } else if (waited < PACING_BURST && awaits_replies(p, a, r)) {
        p->until = now + MAX_OF(waited, PACING_MS);
    } else if (joined && (patient || wait <= excess(deadline, now))) {
        reserve(p, a, wait, now);
    } else if (now < deadline || !p->input) {
        /* Poll for a free connection. Wait at least once before a refusal,
         * because pacing_resume() reports the input after the request. */
        p->until = joined ? deadline : MIN_OF(deadline, now + PACING_BURST);
        p->until = MAX_OF(p->until, now + 1);
    } else {
        p->backlog = p->input;
        p->overflowed |= p->input >= FULL_INPUT_BYTES;
        p->backlog_refusal =
            joined ? PACING_OVER_RATE : PACING_OVER_CONNECTIONS;
        reserve_overhead(p, a, p->backlog_refusal, REFUSAL_NS, now);
    }
}

enum pacing_verdict pacing_decide(struct pacing *p, struct allowance *a,
                                  const struct pacing_request *r, uint64_t now)
{
    if (!p->since) {
        p->since = now;
        p->bytes = r->bytes;
    }
    if (p->verdict == PACING_WAIT && now >= p->until) {
        if (r->kind == PACING_EXECUTED)
            reserve(p, a, 0, now);
        else if (r->kind == PACING_CONTROL)
            reserve_overhead(p, a, PACING_START, CONTROL_NS, now);
        else if (r->kind == PACING_NOTICE)
            reserve_overhead(p, a, PACING_START, NOTICE_NS, now);
        else
            decide_limited(p, a, r, now);
    }
    return now < p->until ? PACING_WAIT : p->verdict;
}

void pacing_resume(struct pacing *p, uint64_t input, uint64_t now)
{
    p->input = input;
    if (p->backlog)
        return;
    p->backlog = input;
    /* What follows a full buffer has waited too, so it gets no new delay. */
    p->overflowed &= now < p->backlog_since + PACING_DELAY_MAX;
    if (!p->overflowed)
        p->backlog_since = now;
    p->backlog_refusal = PACING_WAIT;
}

void pacing_reconsider(struct pacing *p)
{
    p->verdict = PACING_WAIT;
    p->until = 0;
    p->reserved = false;
}

void pacing_abandon(struct pacing *p, struct allowance *a)
{
    if (p->reserved) {
        a->requests_until =
            excess(a->requests_until, cost_of(1, a->limits.requests));
        a->bytes_until =
            excess(a->bytes_until, cost_of(p->bytes, a->limits.bytes));
    }
    pacing_reconsider(p);
}

void pacing_next(struct pacing *p)
{
    p->backlog = excess(p->backlog, p->bytes);
    p->since = p->bytes = p->input = 0;
    pacing_reconsider(p);
}
