/* void.c - what the door gave up is decided before a later write of its
 * slot goes out; see proto/given_up.h.
 *
 * After REDIS_GIVE_UP_MS a client is told that nobody knows what became of its
 * write. Its next one to that slot counts as refused, and is asked again soon,
 * until the group has answered the void: mostly the first time. Whose client
 * wrote what does not matter; nor whether the slot has moved since, or the
 * database was made anew: the void goes where the next write will.
 *
 * A client that has been told so too often is disconnected: who has gone has no
 * later write. */
#include "node/front/redis/retry_private.h"

#include <stdlib.h>

enum {
    GIVEN_UP_MAX = 1 << 18,
    VOID_MS = 5000,
};

struct named_given_ups {
    struct named_given_ups *next;
    unsigned database;
    struct given_ups writes;
};

/* NULL: it has none. */
static struct given_ups *given_ups_of(struct redis *d, unsigned database)
{
    if (database < REDIS_DATABASES)
        return &d->given_ups[database];
    for (struct named_given_ups *n = d->named_given_ups; n; n = n->next)
        if (n->database == database)
            return &n->writes;
    return NULL;
}

/* An empty table is reused, as keyspaces come and go. */
static struct given_ups *make_given_ups(struct redis *d, unsigned database)
{
    struct given_ups *all = given_ups_of(d, database);
    struct named_given_ups *n = d->named_given_ups;

    if (all)
        return all;
    while (n && n->writes.bytes)
        n = n->next;
    if (!n) {
        n = xcalloc(1, sizeof *n);
        n->next = d->named_given_ups;
        d->named_given_ups = n;
    }
    n->database = database;
    return &n->writes;
}

bool redis_has_given_up(struct redis *d, unsigned database)
{
    const struct given_ups *all = given_ups_of(d, database);

    return all && all->count;
}

void redis_given_ups_release(struct redis *d)
{
    struct named_given_ups *n;

    for (unsigned i = 0; i < REDIS_DATABASES; i++)
        given_ups_release(&d->given_ups[i]);
    while ((n = d->named_given_ups)) {
        d->named_given_ups = n->next;
        given_ups_release(&n->writes);
        free(n);
    }
}

void redis_gave_up(struct redis_cmd *cmd, uint32_t part,
                   const struct redis_write *w)
{
    struct redis *d = cmd->client->door;
    unsigned count = 0;
    struct operation o;

    if (!w->id.not_after)
        return; /* it never left */
    for (unsigned i = 0; i < REDIS_DATABASES; i++)
        count += d->given_ups[i].count;
    for (struct named_given_ups *n = d->named_given_ups; n; n = n->next)
        count += n->writes.count;
    if (count >= GIVEN_UP_MAX) {
        identity_gave_up(w->by, &w->id);
        conn_close(cmd->client->conn, STATUS_BUSY,
                   "too many writes of unknown outcome");
        return;
    }
    redis_part_operation(cmd, part, &o); /* says which database, too */
    given_up_add_operation(make_given_ups(d, cmd->database), w->by, &w->id, &o,
                           node_now());
    if (cmd->client->pipeline.ordered)
        redis_order_gave_up(cmd, &o);
}

/* The void's number says whose it is: places are few, and taken again. */
static unsigned place_for(const struct redis *d)
{
    unsigned i = 0;

    while (i < REDIS_VOIDS_MAX && d->voids[i].of)
        i++;
    return i;
}

/* False: no further one is to be asked now. So it is when this one was refused
 * at once: only a later turn of the loop can bring a leader. */
static bool ask(struct redis_client *c, unsigned database,
                const struct given_ups *all, struct given_up *e)
{
    struct redis *d = c->door;
    instant now = node_now();
    struct request q = {.operation = given_up_void_for(e)};
    char keyspace[REDIS_KEYSPACE_SIZE];
    unsigned at = place_for(d), left;
    struct request_id id;

    if (at == REDIS_VOIDS_MAX || !given_up_ask(e, &id))
        return false;
    if (database)
        q.keyspace = redis_keyspace_in(d->l, database, keyspace);
    d->voids[at] = (struct redis_void){database, e, id};
    q.from = (struct origin){
        .conn = origin_conn(c->generation, c->place, FRONTEND_REDIS),
        .id = at, .tag = REDIS_TAG_VOID};
    q.deadline = instant_add(now, MS(VOID_MS));
    identity_session(e->by, &id, now, MS(VOID_MS), &q.session);
    left = all->count;
    authorize_internal(d->l, &q, now); /* it changes nothing */
    return d->voids[at].of || all->count < left;
}

bool redis_settle(struct redis_client *c, unsigned database,
                  const struct operation *o, bool *outrun)
{
    struct redis *d = c->door;
    struct given_ups *all = make_given_ups(d, database);

    /* After each question it may have been answered at once, and be gone. */
    for (bool more = true;;) {
        struct given_up *e = given_up_find_operation(all, o, node_now());
        if (!e)
            return false;
        if (identity_is_outrun(e->by, e->newest))
            *outrun = true;
        if (!more)
            return true;
        more = ask(c, database, all, e);
    }
}

bool redis_settle_first(struct redis_cmd *cmd, const struct operation *o)
{
    bool outrun = false;
    bool waits = redis_settle(cmd->client, cmd->database, o, &outrun);

    if (outrun)
        cmd->retry.hurried = false; /* it does not wait for a silent group */
    return waits;
}

void redis_void_answered(struct redis *d, uint64_t at,
                         const struct operation_reply *r)
{
    struct redis_void *v = &d->voids[at];
    struct given_ups *all = given_ups_of(d, v->database);
    struct given_up *e = v->of;
    bool decided = identity_is_decided(r->status, r->clock) ||
                   r->status == STATUS_NO_KEYSPACE;

    v->of = NULL;
    if (decided && r->clock)
        identity_answered(e->by, &v->id, r->status);
    if (given_up_answered(all, e, v->id.sequence, decided, node_now()) &&
        !e->asked)
        given_up_drop(all, e);
    if (decided)
        redis_retry_soon(d); /* a write waits for it */
}
