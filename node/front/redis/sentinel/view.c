/* view.c - see view.h. */
#include "node/front/redis/sentinel/view.h"

#include <stdlib.h>

#include "proto/base/rng.h"

/* Returns the lowest state in which a node is eligible as a master. */
static enum sentinel_state threshold(const struct sentinel_view *v)
{
    enum sentinel_state lowest = SENTINEL_AVOIDED;

    for (unsigned i = 0; i < v->n; i++) {
        if (v->nodes[i].state == SENTINEL_ESTABLISHED)
            return SENTINEL_NEW;
        if (v->nodes[i].state >= SENTINEL_RETURNING)
            lowest = SENTINEL_RETURNING;
    }
    return lowest;
}

/* Returns the lowest state in which a node keeps its names. */
static enum sentinel_state keep_threshold(const struct sentinel_view *v)
{
    return threshold(v) == SENTINEL_AVOIDED ? SENTINEL_AVOIDED
                                            : SENTINEL_RETURNING;
}

/* Returns the node's rendezvous hash for a master name; the highest wins.
 * Sentinels of different releases must compute the same scores. */
static uint64_t score(uint32_t name_hash, uint32_t node)
{
    struct rng mixer;

    rng_init(&mixer, (uint64_t)name_hash << 32 | node);
    return rng_next(&mixer);
}

uint32_t sentinel_view_hash_host(const char *peer)
{
    static const char mapped[] = "[::ffff:";
    const char *end = *peer == '[' ? "]" : ":";

    if (!strncmp(peer, mapped, sizeof mapped - 1))
        peer += sizeof mapped - 1;
    return (uint32_t)score(crc32c(0, peer, strcspn(peer, end)), 0);
}

static bool is_better(uint32_t hash, const struct sentinel_node *a,
                      const struct sentinel_node *b)
{
    uint64_t x = score(hash, a->id), y = score(hash, b->id);
    bool a_yields = x % 1000 < a->handicap, b_yields = y % 1000 < b->handicap;

    if (a->rank != b->rank)
        return a->rank > b->rank;
    return a_yields != b_yields ? b_yields : x > y;
}

static const struct sentinel_node *choose(const struct sentinel_view *v,
                                          struct slice name,
                                          enum sentinel_state lowest)
{
    uint32_t hash = sentinel_view_hash(name);
    const struct sentinel_node *best = NULL;

    for (unsigned i = 0; i < v->n; i++) {
        const struct sentinel_node *node = &v->nodes[i];
        if (node->state >= lowest && (!best || is_better(hash, node, best)))
            best = node;
    }
    return best;
}

const struct sentinel_node *sentinel_view_choose(const struct sentinel_view *v,
                                                 struct slice name)
{
    return choose(v, name, threshold(v));
}

const struct sentinel_node *sentinel_view_home(const struct sentinel_view *v,
                                               struct slice name)
{
    const struct sentinel_node *leader = sentinel_view_keeper(v, v->leader);

    return leader ? leader : choose(v, name, keep_threshold(v));
}

const struct sentinel_node *sentinel_view_keeper(const struct sentinel_view *v,
                                                 uint32_t id)
{
    for (unsigned i = 0; i < v->n; i++)
        if (v->nodes[i].id == id && v->nodes[i].state >= keep_threshold(v))
            return &v->nodes[i];
    return NULL;
}

bool sentinel_view_has_master(const struct sentinel_view *v)
{
    return sentinel_view_choose(v, slice_str("")) != NULL;
}

bool sentinel_view_is_replica(const struct sentinel_view *v, uint32_t id,
                              uint32_t master)
{
    enum sentinel_state state = SENTINEL_UNREACHABLE, lowest = SENTINEL_AVOIDED;
    bool others = false;

    for (unsigned i = 0; i < v->n; i++) {
        const struct sentinel_node *n = &v->nodes[i];
        if (!n->replica_port)
            continue;
        if (n->id == id)
            state = n->state;
        others |= n->id != master;
        if (n->id != master && n->state >= SENTINEL_RETURNING)
            lowest = SENTINEL_RETURNING;
    }
    return state >= lowest && (id != master || (!others && v->n > 1));
}

void sentinel_view_copy(struct sentinel_view *to,
                        const struct sentinel_view *from)
{
    to->nodes = xrealloc(to->nodes, (from->n + 1) * sizeof *to->nodes);
    for (to->n = 0; to->n < from->n; to->n++)
        to->nodes[to->n] = from->nodes[to->n];
    to->confirmed = from->confirmed;
    to->leader = from->leader;
}

bool sentinel_view_equal(const struct sentinel_view *a,
                         const struct sentinel_view *b)
{
    if (a->n != b->n)
        return false;
    for (unsigned i = 0; i < a->n; i++) {
        const struct sentinel_node *x = &a->nodes[i], *y = &b->nodes[i];
        if (x->id != y->id || x->state != y->state || x->rank != y->rank ||
            x->handicap != y->handicap || x->replica_port != y->replica_port ||
            !address_equal(&x->redis, &y->redis) ||
            !address_equal(&x->sentinel, &y->sentinel))
            return false;
    }
    return true;
}

void sentinel_view_release(struct sentinel_view *v)
{
    free(v->nodes);
    *v = (struct sentinel_view){0};
}
