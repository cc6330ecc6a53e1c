/* faults.c - the schedule, and what several faults need. See faults.h. */
#include "tests/sim/faults/faults_impl.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/faults/steward.h"

const char *const fault_names[FAULT_KINDS] = {
#define X(name, weight) #name,
    FAULT_LIST(X)
    FAULT_STRANGE_LIST(X)
    FAULT_LOSS_LIST(X)
    FAULT_MOVE_LIST(X)
    FAULT_SLOT_LIST(X)
    FAULT_GROUP_LIST(X)
    FAULT_ADDRESS_LIST(X)
    FAULT_GRAY_LIST(X)
#undef X
};

static const unsigned weights[FAULT_KINDS] = {
#define X(name, weight) weight,
    FAULT_LIST(X)
    FAULT_STRANGE_LIST(X)
    FAULT_LOSS_LIST(X)
    FAULT_MOVE_LIST(X)
    FAULT_SLOT_LIST(X)
    FAULT_GROUP_LIST(X)
    FAULT_ADDRESS_LIST(X)
    FAULT_GRAY_LIST(X)
#undef X
};

/* Losses that the product does not survive yet, a bit each: only when they are
 * asked for by name (--loss). */
static const uint64_t waiting = 0;

/* ---- what several need ---- */

struct sim_node *any_node(struct happening *h)
{
    struct sim_node *n;

    do /* in a growing cluster, most machines may be unused */
        n = &h->c->nodes[draw(h, h->c->o.nodes - 1)];
    while (h->c->o.grows && n->outside);
    return n;
}

struct sim_node *any_victim(struct happening *h)
{
    struct sim_node *n;

    n = h->c->o.victims ? &h->c->nodes[draw(h, h->c->o.victims - 1)] : NULL;
    h->missed = !n || n->stranger;
    return h->missed ? NULL : n;
}

uint32_t any_group(struct happening *h, unsigned first)
{
    const struct cluster_map *map = steward_map(h->c);

    if (!map)
        map = h->c->initial;
    return map->groups[first + draw(h, map->n_groups - 1 - first)].id;
}

struct replica *leader_on(struct sim_node *n, uint32_t group)
{
    struct replica *r =
        n->up ? shard_find(loop_of(n, group)->shard, group) : NULL;

    return r && r->raft && r->role == GROUP_LEADER ? r : NULL;
}

struct sim_node *any_leader(struct happening *h, uint32_t *group)
{
    unsigned first = (unsigned)draw(h, h->c->o.nodes - 1);

    *group = any_group(h, 0);
    for (unsigned i = 0; i < h->c->o.nodes; i++) {
        struct sim_node *n = &h->c->nodes[(first + i) % h->c->o.nodes];
        if (leader_on(n, *group))
            return n;
    }
    return NULL;
}

void rise(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
          bool dropped)
{
    struct sim_node *n = arg;

    if (dropped)
        return;
    if (n->up && (n->crash_after || n->disk.sync_fails || n->stopping)) {
        cluster_later(c, NULL, 200, rise, n);
        return;
    }
    if (!n->up && n->map && !n->outside)
        start_node(c, n);
    if (!n->up && n->map && !n->outside)
        cluster_later(c, NULL, 200, rise, n);
}

void rise_later(struct happening *h, struct sim_node *n)
{
    uint64_t ms = draw(h, 4) ? 50 + draw(h, 1500) : 50 + draw(h, 8000);

    if (h->c->o.leases && !draw(h, 2)) /* while its promises last */
        ms = 1 + draw(h, 200);
    cluster_later(h->c, NULL, ms, rise, n);
}

void flush_node(struct cluster *c, struct sim_node *n)
{
    struct event e = {.type = EVENT_FLUSH_WANTED};

    if (n->paused_until > c->now)
        return; /* a process that stands still does nothing */
    for (unsigned i = 0; n->up && i < n->n_replicas; i++) {
        e.flush_wanted.group = n->replicas[i].group;
        loop_post_event(c, &n->loops[0], loop_of(n, e.flush_wanted.group),
                        &e);
    }
}

/* ---- weather ---- */

struct spell {
    unsigned *what;
    unsigned was;
};

static void spell_ends(struct cluster *c UNUSED, struct sim_loop *none UNUSED,
                       void *arg, bool dropped)
{
    struct spell *s = arg;

    if (!dropped)
        *s->what = s->was;
    free(s);
}

void spell(struct happening *h, unsigned *what, uint64_t to, uint64_t usual)
{
    struct spell *s = xmalloc(sizeof *s);

    *s = (struct spell){what, (unsigned)usual};
    *what = (unsigned)to;
    cluster_later(h->c, NULL, 200 + draw(h, 4000), spell_ends, s);
}

/* ---- the schedule ---- */

static void (*const functions[FAULT_KINDS])(struct happening *h) = {
#define X(name, weight) fault_##name,
    FAULT_LIST(X)
    FAULT_STRANGE_LIST(X)
    FAULT_LOSS_LIST(X)
    FAULT_MOVE_LIST(X)
    FAULT_SLOT_LIST(X)
    FAULT_GROUP_LIST(X)
    FAULT_ADDRESS_LIST(X)
    FAULT_GRAY_LIST(X)
#undef X
};

static bool is_upgraded(const struct cluster *c)
{
    for (unsigned i = 0; i < c->o.nodes; i++)
        if (c->nodes[i].map && c->nodes[i].map->level == FEATURE_LEVEL)
            return true;
    return false;
}

static void strike(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                   bool dropped)
{
    struct fault *f = arg;
    struct happening h = {.c = c, .heals = c->heals};

    if (dropped)
        return;
    rng_init(&h.rng, f->seed);
    cluster_say(c, "fault %u: %s", f->number, fault_names[f->kind]);
    functions[f->kind](&h);
    if (h.missed)
        return;
    f->of->count[f->kind]++;
    f->of->healed_by = h.heals + 1;
    f->of->at_old_level[f->kind] += !is_upgraded(c);
}

/* One of kinds first .. end - 1. */
static enum fault_kind any_kind(struct rng *rng, const unsigned *of,
                                unsigned first, unsigned end)
{
    unsigned sum = 0, at;

    for (unsigned i = first; i < end; i++)
        sum += of[i];
    at = (unsigned)rng_below(rng, sum);
    for (unsigned i = first;; i++) {
        if (at < of[i])
            return (enum fault_kind)i;
        at -= of[i];
    }
}

/* This seed's mix. */
static void choose_weights(struct faults *f)
{
    enum { OFTEN = 60 };
    unsigned favourites = (unsigned)rng_below(&f->rng, 4);

    memcpy(f->weights, weights, sizeof f->weights);
    if (rng_below(&f->rng, 2))
        return;
    for (unsigned i = 0; i < FAULT_USUAL; i++)
        if (rng_below(&f->rng, 2))
            f->weights[i] = 0;
    for (unsigned i = 0; i <= favourites; i++)
        f->weights[rng_below(&f->rng, FAULT_USUAL)] = OFTEN;
}

static void choose_losses(struct faults *f)
{
    rng_init(&f->loss, f->c->o.seed * 0xd1342543de82ef95u + 33);
    f->with_loss = rng_below(&f->loss, 3) == 0 || f->only;
    for (unsigned i = FAULT_LOSS; i < FAULT_MOVE; i++)
        if (f->only ? !(f->only >> i & 1) : waiting >> i & 1)
            f->weights[i] = 0;
}

void cluster_misfortune(struct cluster *c)
{
    struct happening h = {.c = c, .heals = c->heals};
    enum fault_kind kind =
        any_kind(&c->rng[STREAM_WORLD], weights, 0, FAULT_USUAL);

    rng_init(&h.rng, rng_next(&c->rng[STREAM_WORLD]));
    cluster_say(c, "fault: %s", fault_names[kind]);
    functions[kind](&h);
}

void faults_init(struct faults *f, struct cluster *c)
{
    *f = (struct faults){.c = c, .skip = f->skip, .n_skip = f->n_skip,
                         .only = f->only};
    rng_init(&f->rng, c->o.seed * 0x9e3779b97f4a7c15u + 77);
    choose_weights(f);
    rng_init(&f->strange, c->o.seed * 0xd1342543de82ef95u + 55);
    f->with_strange = rng_below(&f->strange, 3) == 0;
    choose_losses(f);
    rng_init(&f->last, c->o.seed * 0xd1342543de82ef95u + 99);
    rng_init(&f->move, c->o.seed * 0xd1342543de82ef95u + 111);
    rng_init(&f->slots, c->o.seed * 0xd1342543de82ef95u + 133);
    rng_init(&f->groups, c->o.seed * 0xd1342543de82ef95u + 155);
    rng_init(&f->addresses, c->o.seed * 0xd1342543de82ef95u + 177);
    rng_init(&f->gray, c->o.seed * 0xd1342543de82ef95u + 199);
    f->with_gray = rng_below(&f->gray, 3) == 0;
}

void faults_release(struct faults *f)
{
    for (unsigned i = 0; i < f->n; i++)
        free(f->v[i]);
    f->n = 0;
}

/* `kind` at `at` from now. */
static void plan(struct faults *f, enum fault_kind kind, uint64_t at,
                 uint64_t seed)
{
    struct fault *x = xmalloc(sizeof *x);

    *x = (struct fault){.of = f, .number = f->n, .kind = kind,
                        .at = f->c->now + at, .seed = seed};
    f->v[f->n++] = x;
    if (x->number < f->n_skip && f->skip[x->number])
        return;
    cluster_later(f->c, NULL, at, strike, x);
}

static void plan_from(struct faults *f, struct rng *rng, unsigned first,
                      unsigned end, uint64_t ms, uint64_t every)
{
    uint64_t at = 0;

    while (f->n < FAULTS_MAX) {
        enum fault_kind kind;
        at += 1 + rng_below(rng, 2 * every);
        if (at >= ms)
            return;
        kind = any_kind(rng, f->weights, first, end);
        plan(f, kind, at, rng_next(rng));
    }
}

static void plan_slots(struct faults *f, uint64_t ms)
{
    enum { EVERY_MS = 600, GROUPS_EVERY_MS = 1500 };

    if (f->c->o.grows)
        return;
    if (f->c->o.slots)
        plan_from(f, &f->slots, FAULT_SLOTS, FAULT_GROUPS, ms, EVERY_MS);
    if (f->c->o.regroups)
        plan_from(f, &f->groups, FAULT_GROUPS, FAULT_ADDRESSES, ms,
                  GROUPS_EVERY_MS);
}

void faults_plan(struct faults *f, uint64_t ms, uint64_t every)
{
    enum { LOSS_EVERY_MS = 4000, MOVE_EVERY_MS = 2000, ADDRESS_MS = 4000 };

    plan_from(f, &f->rng, 0, FAULT_USUAL, ms, every);
    if (f->with_strange)
        plan_from(f, &f->strange, FAULT_USUAL, FAULT_LOSS, ms, 2 * every);
    /* Seldom, as a replica may be lost with each. */
    if (f->with_loss)
        plan_from(f, &f->loss, FAULT_LOSS, FAULT_MOVE, ms, LOSS_EVERY_MS);
    if (f->c->o.moves)
        plan_from(f, &f->move, FAULT_MOVE, FAULT_SLOTS, ms, MOVE_EVERY_MS);
    if (f->c->o.addresses)
        plan_from(f, &f->addresses, FAULT_ADDRESSES, FAULT_GRAY, ms,
                  ADDRESS_MS);
    if (f->with_gray) /* one or two, early, as they take time to show */
        plan_from(f, &f->gray, FAULT_GRAY, FAULT_KINDS, ms / 4, ms / 8);
    plan_slots(f, ms);
}

void faults_finale(struct faults *f, uint64_t ms)
{
    static const enum fault_kind slow[] = {
        FAULT_alone,  FAULT_deaf,     FAULT_behind,
        FAULT_change, FAULT_transfer, FAULT_hung_disk,
    };
    enum { EVERY_MS = 1500, OTHER = 5 };
    enum fault_kind kind = slow[rng_below(&f->last, ARRAY_LEN(slow))];
    uint64_t at = 0;

    plan_slots(f, ms);
    /* Some lose their replicas in fine weather: what one has forgotten shows
     * only while a leader remembers it. */
    if (f->with_loss) {
        plan_from(f, &f->loss, FAULT_LOSS, FAULT_MOVE, ms, EVERY_MS);
        if (rng_below(&f->loss, 2)) {
            if (f->weights[FAULT_forget])
                plan(f, FAULT_forget, ms / 4, rng_next(&f->loss));
            return;
        }
    }
    while ((at += 1 + rng_below(&f->last, 2 * EVERY_MS)) < ms &&
           f->n < FAULTS_MAX) {
        bool other = rng_below(&f->last, OTHER) == 0;
        uint64_t seed = rng_next(&f->last); /* arguments have no fixed order */
        plan(f, other ? any_kind(&f->last, weights, 0, FAULT_USUAL) : kind, at,
             seed);
    }
}
