/* meter.c - see meter.h. */
#include "node/shell/resources/meter.h"

#define X(name, wire, retry, text)                                             \
    _Static_assert((wire) < METER_STATUSES, "a status has no counter");
STATUS_LIST(X)
#undef X

static struct meter_frontend *frontend_of(struct meter *m, struct origin o)
{
    return &m->frontends[o.conn & (FRONTENDS_MAX - 1)];
}

static void count(struct meter_frontend *d, enum op op)
{
    if ((unsigned)op < OP_NEXT) /* a refused request's op may be invalid */
        d->requests[op]++;
}

/* Counts a failed request. A status that this release does not know, as from a
 * newer node, counts as INTERNAL. */
static void count_end(struct meter *m, enum status status)
{
    if (meter_is_error(status))
        m->errors[status_known(status) ? status : STATUS_INTERNAL]++;
}

/* Counts a request and starts timing it. Watches and long polls (OP_AWAIT) last
 * as long as the client wants, so they are neither timed nor counted as in
 * flight. */
void meter_request(struct meter *m, struct request *q, uint32_t us)
{
    count(frontend_of(m, q->from), q->operation.op);
    if (q->operation.op == OP_WATCH || q->operation.op == OP_AWAIT)
        return;
    q->from.at = us ? us : UINT32_MAX;
    m->in_flight++;
}

/* Returns true if another node answered the request. Such a reply names that
 * node in `hint_node`, so that the client goes there next time. Redirects set
 * the hint too, and must not count. */
static bool is_forwarded(const struct reply *r, uint32_t self)
{
    return r->hint_node && r->hint_node != self &&
           r->status != STATUS_NOT_LEADER && r->status != STATUS_MOVED &&
           r->status != STATUS_UNAVAILABLE;
}

void meter_reply(struct meter *m, const struct effect *e, uint32_t self,
                 uint32_t us)
{
    const struct reply *r = &e->reply.reply;
    enum op op = e->reply.op;
    uint32_t took = us - e->reply.to.at;

    /* Count errors, except those of canceled watches and of polls: an open web
     * console polls with OP_PLAN even without a leader. */
    if (op != OP_AWAIT && op != OP_PLAN &&
        (op != OP_WATCH || r->status != STATUS_CANCELLED))
        count_end(m, r->status);
    if (!e->reply.to.at)
        return;
    m->in_flight--;
    frontend_of(m, e->reply.to)->forwarded += is_forwarded(r, self);
    if (op == OP_GET || op == OP_LOOK)
        latency_buckets_add(&m->requests[METER_READ], took);
    else if (op == OP_SCAN)
        latency_buckets_add(&m->requests[METER_SCAN], took);
    else if (operation_is_write(op))
        latency_buckets_add(&m->requests[METER_WRITE], took);
}

void meter_cancelled(struct meter *m)
{
    m->in_flight--;
}

void meter_refused(struct meter *m, unsigned frontend, enum op op,
                   enum status why)
{
    count(&m->frontends[frontend], op);
    count_end(m, why);
}

static void merge_frontend(struct meter_frontend *to,
                           const struct meter_frontend *from)
{
    for (unsigned op = 0; op < OP_NEXT; op++)
        to->requests[op] += from->requests[op];
    for (unsigned kind = 0; kind <= METER_OTHER; kind++)
        for (unsigned i = 0; i < METER_OUTCOMES; i++)
            to->outcomes[kind][i] += from->outcomes[kind][i];
    to->forwarded += from->forwarded;
    to->slow += from->slow;
    to->traffic.opened += from->traffic.opened;
    to->traffic.closed += from->traffic.closed;
    to->traffic.malformed += from->traffic.malformed;
    to->traffic.received += from->traffic.received;
    to->traffic.sent += from->traffic.sent;
}

void meter_merge(struct meter *to, const struct meter *from)
{
    to->in_flight += from->in_flight;
    for (unsigned i = 0; i < FRONTENDS_MAX; i++)
        merge_frontend(&to->frontends[i], &from->frontends[i]);
    for (unsigned i = 0; i < METER_STATUSES; i++)
        to->errors[i] += from->errors[i];
    for (unsigned i = 0; i < METER_LOGINS; i++)
        to->logins[i] += from->logins[i];
    to->denied += from->denied;
    to->limit_delayed += from->limit_delayed;
    to->limit_delay_us += from->limit_delay_us;
    to->limit_refused += from->limit_refused;
    to->scripts_on_loop += from->scripts_on_loop;
    to->scripts_on_threads += from->scripts_on_threads;
    to->script_fallbacks += from->script_fallbacks;
    to->notifications_missing += from->notifications_missing;
    for (unsigned i = 0; i < METER_KINDS; i++) {
        latency_buckets_merge(&to->requests[i], &from->requests[i]);
        latency_buckets_merge(&to->clients[i], &from->clients[i]);
    }
    latency_buckets_merge(&to->apply, &from->apply);
    latency_buckets_merge(&to->sync, &from->sync);
}

void meter_synced(struct recent_syncs *r, instant now, uint64_t us)
{
    uint64_t number = now.ms / METER_SPAN_MS;
    unsigned i = number % 2;

    if (r->spans[i].number != number)
        r->spans[i].all = r->spans[i].slow = 0;
    r->spans[i].number = number;
    r->spans[i].all++;
    r->spans[i].slow += us > METER_SLOW_SYNC_US;
}

void meter_recent(const struct recent_syncs *r, instant now, unsigned *all,
                  unsigned *slow)
{
    *all = *slow = 0;
    for (unsigned i = 0; i < 2; i++) {
        if (r->spans[i].number + 1 < now.ms / METER_SPAN_MS)
            continue;
        *all += r->spans[i].all;
        *slow += r->spans[i].slow;
    }
}
