/* catch_up.c - see catch_up.h. */
#include "client/engine/timing/catch_up.h"

#include "client/engine/engine.h"
#include "proto/base/planted.h"

enum {
    LATE_MS = 2 * CLIENT_TICK_MS,
    STALLED_MS = 200, /* long enough to make a node look silent */
    SKIPPED_MAX = 8,  /* one poll may read only a part of the input */
};

static bool has_input(const struct coat_client *c)
{
    for (const struct peer *p = c->peers; p; p = p->next)
        for (unsigned i = 0; i < p->n_links; i++) {
            const struct link *l = p->links[i];
            const struct conn *conn = l ? dialer_conn(l->dialer) : NULL;
            if (conn && conn_backlog(conn))
                return true;
        }
    return false;
}

bool catch_up_skips(struct coat_client *c)
{
    struct catch_up *u = &c->catch_up;
    instant now = engine_now(c);
    uint64_t gap = instant_since(now, u->ticked_at).ms;
    bool due = instant_reached(now, calls_next(&c->calls));
    bool behind = (u->skipped || gap >= (due ? LATE_MS : STALLED_MS)) &&
                  has_input(c) && !PLANTED(LATE_LOOP_EXPIRES);

    u->ticked_at = now;
    if (!behind || !u->skipped)
        u->horizon = now;
    u->skipped = behind && u->skipped < SKIPPED_MAX ? u->skipped + 1 : 0;
    return u->skipped;
}
