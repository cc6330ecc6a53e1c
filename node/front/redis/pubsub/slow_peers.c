/* slow_peers.c - see slow_peers.h. */
#include "node/front/redis/pubsub/slow_peers.h"

#include <stddef.h>

/* l->n: it is not there. */
static unsigned place_of(const struct lateness *l, uint32_t node)
{
    unsigned i = 0;

    while (i < l->n && l->v[i].node != node)
        i++;
    return i;
}

/* NULL: there is no room for it. */
static struct lateness_node *find_or_add(struct lateness *l, uint32_t node)
{
    unsigned i = place_of(l, node);

    if (i == NODE_COUNT_MAX)
        return NULL;
    if (i == l->n)
        l->v[l->n++] = (struct lateness_node){.node = node};
    return &l->v[i];
}

bool lateness_is_late(const struct lateness *l, uint32_t node)
{
    unsigned i = l->n_late ? place_of(l, node) : l->n;

    return i < l->n && l->v[i].late;
}

bool lateness_answered(struct lateness *l, uint32_t node, uint64_t id,
                       instant now)
{
    struct lateness_node *x = find_or_add(l, node);
    bool was_late = x && x->late;

    l->n_late -= was_late;
    if (x)
        *x = (struct lateness_node){.node = node, .id = id, .at = now};
    return was_late;
}

static bool is_recent(instant t, instant now)
{
    return instant_since(now, t).ms < LATENESS_ANSWER_MS;
}

bool lateness_owes(struct lateness *l, uint32_t node, uint64_t id,
                   instant asked, instant now)
{
    struct lateness_node *x = is_recent(asked, now) ? NULL
                                                    : find_or_add(l, node);

    if (!x || x->late || (is_recent(x->at, now) && (int64_t)(id - x->id) > 0))
        return false;
    x->late = true;
    l->n_late++;
    return true;
}

void lateness_forget(struct lateness *l, uint32_t node)
{
    unsigned i = place_of(l, node);

    if (i == l->n)
        return;
    l->n_late -= l->v[i].late;
    l->v[i] = l->v[--l->n];
}
