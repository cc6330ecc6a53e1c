/* frontends.c - see frontends.h. */
#include "node/shell/frontends.h"

#include "node/core/shard.h"
#include "node/shell/frontend.h"
#include "node/shell/node.h"
#include "node/shell/scripts/libraries.h"
#include "node/shell/scripts/scripts.h"
#include "node/shell/stop.h"

/* Returns NULL if `conn` is not a client of any frontend. */
static const struct frontend *frontend_of(const struct loop *l, uint64_t conn)
{
    unsigned number = conn & (FRONTENDS_MAX - 1);

    return conn >> 62 || number >= l->node->o.n_doors
               ? NULL
               : l->node->o.doors[number];
}

void frontends_make(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->frontends[i] = l->node->o.doors[i]->make(l);
}

bool frontends_listen(struct loop *l, char *error)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (!l->node->o.doors[i]->listen(l, error))
            return false;
    return true;
}

void frontends_files_changed(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->node->o.doors[i]->files_changed(l);
}

void frontends_rights_changed(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->rights_changed)
            l->node->o.doors[i]->rights_changed(l);
}

/* A group's stored clock advances only with writes. Reply with the current time
 * instead, so that the remaining time to live is correct. */
static void reply_as_of_now(struct loop *l, const struct frontend *d,
                            const struct effect *e)
{
    struct effect now = *e;

    now.reply.reply.clock =
        MAX_OF(e->reply.reply.clock, shard_clock(l->shard));
    d->reply(l, &now);
}

void frontends_reply(struct loop *l, const struct effect *e)
{
    const struct frontend *d = frontend_of(l, e->reply.to.conn);

    if (!d && e->reply.to.conn != LIBRARIES_CONN)
        return;
    meter_reply(&l->meter, e, l->node->id, node_last_us());
    if (!d)
        libraries_on_reply(scripts_libraries(l->node->scripts), l, e);
    else if (e->reply.op == OP_WATCH)
        d->watch_reply(l, e);
    else if (e->reply.op == OP_GET && e->reply.reply.expire_at)
        reply_as_of_now(l, d, e);
    else
        d->reply(l, e);
}

void frontends_watch_part(struct loop *l, const struct effect *e)
{
    const struct frontend *d = frontend_of(l, e->watch.to.conn);

    if (d)
        d->watch_part(l, e);
}

bool frontends_peer_message(struct loop *l, uint64_t frontend, uint32_t node,
                            struct slice bytes)
{
    const struct frontend *d =
        frontend < FRONTENDS_MAX ? frontend_of(l, frontend) : NULL;

    return d && d->peer_message && d->peer_message(l, node, bytes);
}

void frontends_publish(struct loop *l, const struct effect *e)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->publish)
            l->node->o.doors[i]->publish(l, e);
}

bool frontends_hold_read(struct loop *l, const struct effect *e)
{
    const struct frontend *d = frontend_of(l, e->read.from.conn);

    return d && d->hold_read(l, e);
}

void frontends_reading(struct loop *l, struct origin from, bool begins)
{
    const struct frontend *d = frontend_of(l, from.conn);

    if (d)
        d->reading(l, from, begins);
}

static void report_leader_changes(struct loop *l)
{
    if (!l->shard || l->leader_changes == shard_leader_changes(l->shard))
        return;
    l->leader_changes = shard_leader_changes(l->shard);
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->leaders_changed)
            l->node->o.doors[i]->leaders_changed(l);
}

void frontends_turn(struct loop *l)
{
    report_leader_changes(l);
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->node->o.doors[i]->turn(l);
    if (l->closing)
        stop_turn(l);
}

bool frontends_want_turn(const struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->wants_turn(l))
            return true;
    return false;
}

void frontends_tick(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->node->o.doors[i]->tick(l);
}

bool frontends_owe(const struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->owes(l))
            return true;
    return false;
}

void frontends_stop(struct loop *l)
{
    l->closing = true;
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->node->o.doors[i]->stop(l);
}

void frontends_release(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->release)
            l->node->o.doors[i]->release(l);
}
