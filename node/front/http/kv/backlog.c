/* backlog.c - see backlog.h. */
#include "node/front/http/kv/backlog.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/front/http/authenticate.h"
#include "node/front/http/server.h"

struct kv_waiter {
    TAILQ_ENTRY(kv_waiter) link;
    struct kv_backlog *backlog;
    struct kv_queue *queue;
    struct exchange *x;
    instant deadline;
    bool patient;
    size_t size;                 /* bytes counted in the backlog */
    struct http_request request; /* its slices point into `text` */
    uint8_t text[];
};

static size_t text_size(const struct http_request *r)
{
    size_t size = r->raw_path.size + r->query.size + r->authority.size +
                  r->host.size + r->body.size;

    for (unsigned i = 0; i < r->n_fields; i++)
        size += r->fields[i].name.size + r->fields[i].value.size;
    return size;
}

/* Copies the bytes of `s` to `to` and points `s` there. Returns their end. */
static uint8_t *relocate(struct slice *s, uint8_t *to)
{
    if (s->size)
        memcpy(to, s->data, s->size);
    s->data = to;
    return to + s->size;
}

static void relocate_request(struct http_request *r, uint8_t *to)
{
    to = relocate(&r->raw_path, to);
    to = relocate(&r->query, to);
    to = relocate(&r->authority, to);
    to = relocate(&r->host, to);
    to = relocate(&r->body, to);
    for (unsigned i = 0; i < r->n_fields; i++) {
        to = relocate(&r->fields[i].name, to);
        to = relocate(&r->fields[i].value, to);
    }
}

static void dequeue(struct kv_waiter *w)
{
    TAILQ_REMOVE(w->queue, w, link);
    w->backlog->bytes -= w->size;
}

static void discard(void *waiter)
{
    dequeue(waiter);
    free(waiter);
}

void kv_backlog_add(struct kv_backlog *b, struct kv_queue *queue,
                    struct exchange *x, const struct http_request *r,
                    duration timeout, bool patient)
{
    static const struct exchange_events events = {.cancel = discard};
    size_t size = sizeof(struct kv_waiter) + text_size(r);
    struct kv_waiter *w;

    if (b->bytes && b->bytes + size > budget(BUDGET_CLIENT_INPUT) / 8) {
        exchange_fail(x, STATUS_BUSY, "waiting requests use too much memory");
        return;
    }
    w = xmalloc(size);
    *w = (struct kv_waiter){.backlog = b, .queue = queue, .x = x, .size = size,
                            .patient = patient, .request = *r};
    w->deadline = b->resuming ? b->deadline : instant_add(node_now(), timeout);
    relocate_request(&w->request, w->text);
    b->bytes += size;
    TAILQ_INSERT_TAIL(queue, w, link);
    exchange_defer(x, &events, w);
}

void kv_backlog_resume(struct kv_queue *queue)
{
    struct kv_waiter *w = TAILQ_FIRST(queue);

    dequeue(w);
    exchange_defer(w->x, NULL, NULL);
    w->backlog->resuming = true;
    w->backlog->deadline = w->deadline;
    if (authenticate_is_valid(w->x))
        w->x->route->handler(w->x, &w->request);
    else
        exchange_fail(w->x, STATUS_UNAUTHENTICATED, "the login has ended");
    w->backlog->resuming = false;
    free(w);
}

void kv_backlog_expire(struct kv_queue *queue, instant now, instant until,
                       const char *why)
{
    struct kv_waiter *next;

    for (struct kv_waiter *w = TAILQ_FIRST(queue); w; w = next) {
        next = TAILQ_NEXT(w, link);
        if (w->patient && until.ms > w->deadline.ms)
            w->deadline = until;
        if (!instant_reached(now, w->deadline))
            continue;
        exchange_fail(w->x, STATUS_BUSY, why);
        discard(w);
    }
}
