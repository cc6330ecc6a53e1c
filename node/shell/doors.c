/* doors.c - which door is meant: the loop speaks to all of them by this. */
#include "node/shell/doors.h"

#include "node/core/shard.h"
#include "node/shell/door.h"
#include "node/shell/libraries.h"
#include "node/shell/node.h"
#include "node/shell/scripts.h"
#include "node/shell/stop.h"

/* NULL: the origin is no door's client. */
static const struct door *door_of(const struct loop *l, uint64_t conn)
{
    unsigned number = conn & (DOORS_MAX - 1);

    return conn >> 62 || number >= l->node->o.n_doors
               ? NULL
               : l->node->o.doors[number];
}

void doors_make(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->doors[i] = l->node->o.doors[i]->make(l);
}

bool doors_listen(struct loop *l, char *error)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (!l->node->o.doors[i]->listen(l, error))
            return false;
    return true;
}

void doors_files_changed(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->node->o.doors[i]->files_changed(l);
}

void doors_rights_changed(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->rights_changed)
            l->node->o.doors[i]->rights_changed(l);
}

/* The clock of the state that was read stands still while nobody writes: what
 * is left until a deadline is told as of now. */
static void reply_as_of_now(struct loop *l, const struct door *d,
                            const struct effect *e)
{
    struct effect now = *e;

    now.reply.reply.clock =
        MAX_OF(e->reply.reply.clock, shard_clock(l->shard));
    d->reply(l, &now);
}

void doors_reply(struct loop *l, const struct effect *e)
{
    const struct door *d = door_of(l, e->reply.to.conn);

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

void doors_watch_part(struct loop *l, const struct effect *e)
{
    const struct door *d = door_of(l, e->watch.to.conn);

    if (d)
        d->watch_part(l, e);
}

bool doors_mail(struct loop *l, uint64_t door, uint32_t node,
                struct slice bytes)
{
    const struct door *d = door < DOORS_MAX ? door_of(l, door) : NULL;

    return d && d->mail && d->mail(l, node, bytes);
}

void doors_publish(struct loop *l, const struct effect *e)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->publish)
            l->node->o.doors[i]->publish(l, e);
}

bool doors_hold_read(struct loop *l, const struct effect *e)
{
    const struct door *d = door_of(l, e->read.from.conn);

    return d && d->hold_read(l, e);
}

void doors_reading(struct loop *l, struct origin from, bool begins)
{
    const struct door *d = door_of(l, from.conn);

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

void doors_turn(struct loop *l)
{
    report_leader_changes(l);
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->node->o.doors[i]->turn(l);
    if (l->closing)
        stop_turn(l);
}

bool doors_want_turn(const struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->wants_turn(l))
            return true;
    return false;
}

void doors_tick(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->node->o.doors[i]->tick(l);
}

bool doors_owe(const struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->owes(l))
            return true;
    return false;
}

void doors_stop(struct loop *l)
{
    l->closing = true;
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        l->node->o.doors[i]->stop(l);
}

void doors_release(struct loop *l)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->release)
            l->node->o.doors[i]->release(l);
}
