/* server.c - see server.h. */
#include "node/front/http/server.h"

#include <stdlib.h>

/* ---- phases ---- */

void server_link(struct exchange *x, enum phase phase)
{
    struct http_server *s = x->server;

    x->phase = phase;
    x->since = s->l->ticks;
    x->order = s->moves++;
    s->counts[phase]++;
    TAILQ_INSERT_TAIL(&s->in[phase], x, next);
}

void server_unlink(struct exchange *x)
{
    x->server->counts[x->phase]--;
    TAILQ_REMOVE(&x->server->in[x->phase], x, next);
}

void server_move(struct exchange *x, enum phase to)
{
    if (x->phase == PHASE_CLOSED)
        return;
    server_unlink(x);
    server_link(x, to);
}

void server_pause(struct exchange *x, enum phase to)
{
    server_move(x, to);
    x->paused = true;
    conn_pause(x->conn);
}

void server_resume(struct exchange *x, enum phase to)
{
    server_move(x, to);
    if (x->paused)
        conn_resume(x->conn);
    x->paused = false;
}

void server_each(struct http_server *s, enum phase phase,
                 void (*f)(struct exchange *x, void *arg), void *arg)
{
    struct exchange **all, *x;
    unsigned n = 0;

    if (!s->counts[phase])
        return;
    all = xmalloc(s->counts[phase] * sizeof(struct exchange *));
    TAILQ_FOREACH(x, &s->in[phase], next)
        all[n++] = x;
    for (unsigned i = 0; i < n; i++)
        if (all[i]->phase == phase)
            f(all[i], arg);
    free(all);
}

/* ---- request memory ---- */

void server_release_head(struct exchange *x)
{
    x->server->large_heads -= x->large_head;
    x->large_head = false;
}

void server_release_request(struct exchange *x)
{
    server_release_head(x);
    x->server->body_bytes -= x->reserved;
    if (x->reserved)
        x->server->bodies_moved = x->server->l->ticks;
    if (x->server->overdrawn == x)
        x->server->overdrawn = NULL;
    x->reserved = 0;
    buf_release(&x->head);
    buf_release(&x->body);
    event_source_release(&x->source);
}
