/* reporter.c - see reporter.h. */
#include "client/engine/outcome/reporter.h"

#include "proto/auth/over_limit.h"
#include "proto/codec/report.h"

/* A shorter wait before the first attempt is not worth two more frames. */
enum { LATE_MS = 100 };
/* Covers a backoff pause and the delay before the next refusal. */
enum { BUSY_MS = 2500 };
enum { UNSENT_MAX = 4096 * sizeof(struct client_report) };

static bool is_reportable(const struct coat_client *c, const struct request *r)
{
    return r->op != REQUEST_MAP && r->op != REQUEST_WATCH &&
           r->op != REQUEST_AWAIT && c->routes.map;
}

static bool send_report(const struct link *l, uint64_t id,
                        struct client_report m)
{
    const struct frame_header header = {
        .id = id, .type = MESSAGE_REPORT, .kind = FRAME_ONEWAY};
    struct conn *conn = dialer_conn(l->dialer);
    uint8_t bytes[REPORT_BYTES];
    struct slice part = report_encode(m, bytes);

    return conn && conn_send(conn, &header, &part, 1, CONN_NORMAL) == STATUS_OK;
}

/* Sends the reports of requests that ended while no connection was up. */
static void send_unsent(const struct link *l)
{
    struct buf *unsent = &l->client->unsent_reports;
    struct client_report m;

    for (; unsent->size; unsent->size -= sizeof m) {
        memcpy(&m, unsent->data + unsent->size - sizeof m, sizeof m);
        if (!send_report(l, UINT64_MAX, m))
            return;
    }
}

void reporter_sending(struct link *l, struct request *r, instant now)
{
    struct client_report m = {.event = REPORT_ERRORS,
                              .op = REPORT_TAKES_LARGE | REPORT_TAKES_PROGRESS};

    if (!is_reportable(l->client, r))
        return;
    if (!l->reports)
        l->reports = send_report(l, UINT64_MAX, m);
    m.op = 0;
    send_unsent(l);
    if (l->client->pacer.enabled && !l->sent.count)
        (void)send_report(l, UINT64_MAX,
                          (struct client_report){.event = REPORT_DRAINED});
    if (r->attempts || r->op == REQUEST_VOID)
        m.event = REPORT_RETRY;
    else if (instant_since(now, r->began).ms >= LATE_MS)
        m.event = REPORT_LATE;
    else
        return;
    r->announced = send_report(l, r->id, m);
}

void reporter_heard(struct link *l, enum status status)
{
    if (status == STATUS_BUSY)
        l->busy_until = instant_add(engine_now(l->client), MS(BUSY_MS));
}

void reporter_replied(struct request *r, enum status status)
{
    r->counted |= !r->announced && !report_is_error(status);
}

static bool is_usable(const struct link *l)
{
    return l && l->up && !l->peer->foreign && !link_is_foreign(l);
}

/* Returns a connection that has recently replied BUSY, or NULL. Only its node
 * knows whether the user's limits caused an error, and it seems silent while it
 * delays requests. */
static const struct link *busy_link(const struct coat_client *c)
{
    for (const struct peer *p = c->peers; p; p = p->next)
        for (unsigned i = 0; i < p->n_links; i++)
            if (is_usable(p->links[i]) &&
                !instant_reached(engine_now(c), p->links[i]->busy_until))
                return p->links[i];
    return NULL;
}

/* Returns the connection that is most likely to deliver a report, or NULL. */
static const struct link *link_for(const struct coat_client *c,
                                   const struct request *r)
{
    const struct link *best = is_usable(r->link) ? r->link : NULL;

    for (const struct peer *p = c->peers; p; p = p->next) {
        const struct link *l = peer_up_link(p);
        if (is_usable(l) &&
            (!best || p->liveness.heard_tick > best->peer->liveness.heard_tick))
            best = l;
    }
    return best;
}

void reporter_ended(struct coat_client *c, const struct request *r,
                    enum status status)
{
    const struct link *l;
    struct client_report m;
    uint64_t ms;

    /* The HTTP frontend counts the requests of an embedded client. */
    if (r->counted || !is_reportable(c, r) || c->open || c->closing ||
        c->cancelled)
        return;
    l = report_is_error(status) ? busy_link(c) : NULL;
    if (!l)
        l = link_for(c, r);
    ms = MAX_OF(instant_since(engine_now(c), r->began).ms, 1);
    m = (struct client_report){
        .event = REPORT_ENDED,
        .op = (uint8_t)(r->op == REQUEST_SCAN ? OP_SCAN : r->operation),
        .status = (uint8_t)status,
        .elapsed_ms = (uint32_t)MIN_OF(ms, UINT32_MAX)};
    if (l && send_report(l, UINT64_MAX, m))
        c->reported = true;
    else if (c->unsent_reports.size < UNSENT_MAX)
        buf_append(&c->unsent_reports, &m, sizeof m);
}
