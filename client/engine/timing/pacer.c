/* pacer.c - see pacer.h. */
#include "client/engine/timing/pacer.h"

#include "client/engine/engine.h"
#include "proto/auth/over_limit.h"
#include "proto/codec/report.h"

static bool is_over_rate(const struct outcome *o)
{
    struct slice prefix = slice_str(OVER_RATE_PREFIX);

    return o->status == STATUS_BUSY && o->detail.size >= prefix.size &&
           !memcmp(o->detail.data, prefix.data, prefix.size);
}

static void postpone(void *time, uint64_t id UNUSED, void *request)
{
    struct request *r = request;

    r->deadline = instant_add(r->deadline, *(const duration *)time);
    r->began = instant_add(r->began, *(const duration *)time);
}

/* Gives all requests back the time that the answered request `r` has taken. */
static void credit(struct coat_client *c, const struct request *r)
{
    instant from = {MAX_OF(c->pacer.credited_at.ms, r->since.ms)};
    duration time = instant_since(engine_now(c), from);

    c->pacer.credited_at = engine_now(c);
    if (time.ms)
        calls_postpone(&c->calls, time, postpone, &time);
}

bool pacer_takes(struct coat_client *c, struct request *r,
                 const struct outcome *o)
{
    struct pacer *p = &c->pacer;

    if (p->active && !report_is_error(o->status)) {
        credit(c, r);
        if (p->window && ++p->served >= p->window) {
            p->window++;
            p->served = 0;
        }
    }
    if (!p->enabled || !is_over_rate(o))
        return false;
    /* The node is not silent, and resending would put writes in doubt. */
    if (p->credited_at.ms != engine_now(c).ms)
        for (struct request *next = r->next; next; next = next->next)
            next->moved_at = engine_now(c);
    credit(c, r);
    p->active = true;
    p->window = p->served = 0;
    r->attempts -= r->attempts > 1; /* it remains a retry for the metrics */
    engine_ready(c, r);
    if (request_is_write(r) && r->by && !r->order.doubtful)
        settle_renew(c, r, NULL); /* its ID could expire while it is held */
    return true;
}

static bool has_room(struct coat_client *c)
{
    unsigned sent = 0;

    for (const struct peer *p = c->peers; p; p = p->next)
        for (unsigned i = 0; i < p->n_links; i++)
            sent += p->links[i] ? p->links[i]->sent.count : 0;
    if (!sent && !c->pacer.window)
        c->pacer.window = 1;
    return sent < c->pacer.window;
}

bool pacer_holds(struct coat_client *c, struct request *r)
{
    struct pacer *p = &c->pacer;
    bool is_next = r == p->released || (!p->doubtful.first && !p->held.first);

    p->released = NULL;
    if (!p->active || r->op == REQUEST_MAP || (is_next && has_room(c)))
        return false;
    request_move(r, REQUEST_PARKED,
                 r->order.doubtful ? &p->doubtful : &p->held);
    return true;
}

bool pacer_releases(struct coat_client *c)
{
    struct pacer *p = &c->pacer;
    struct request *r = p->doubtful.first ? p->doubtful.first : p->held.first;

    if (!r || !has_room(c))
        return false;
    p->released = r;
    request_move(r, REQUEST_READY, &c->ready);
    return true;
}
