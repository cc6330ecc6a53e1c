/* recover.c - see recover.h. */
#include "proto/map/recover.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- preconditions ---- */

static void add(struct buf *why, const char *fmt, ...) PRINTF(2, 3);
static void add(struct buf *why, const char *fmt, ...)
{
    char line[512];
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(line, sizeof line, fmt, ap);
    va_end(ap);
    buf_append(why, line, strlen(line));
    buf_append(why, "\n", 1);
}

static bool is_lost(const struct recover_input *q, uint32_t node)
{
    for (unsigned i = 0; i < q->n_lost; i++)
        if (q->lost[i] == node)
            return true;
    return false;
}

static const struct node_status *status_of(const struct recover_input *q,
                                           const struct map_node *n)
{
    for (unsigned i = 0; i < q->n_told; i++) {
        const struct recover_status *t = &q->told[i];
        /* Match the IDs too: an uninitialized node may have taken the address
         * of a lost node. */
        if (t->node == n->id && t->answered && t->status.node == n->id &&
            slice_equal(t->status.directory,
                        slice_of(n->directory, ID_BYTES)))
            return &t->status;
    }
    return NULL;
}

static void check_lost(const struct recover_input *q, const struct map_node *n,
                       struct buf *why)
{
    if (status_of(q, n))
        add(why, "node %" PRIu32 " (%s) is not lost: it answers", n->id,
            n->client_address);
}

static void check_left(const struct recover_input *q, const struct map_node *n,
                       struct buf *why)
{
    const struct node_status *s = status_of(q, n);

    if (!s) {
        add(why, "node %" PRIu32 " (%s) does not answer: start it, or list it "
            "as lost too", n->id, n->client_address);
        return;
    }
    if (s->level < SERVING_LEVEL_MIN)
        add(why, "node %" PRIu32 " (%s) runs a release before 0.5.0: restart "
            "it with this release first", n->id, n->client_address);
    if (!slice_equal(s->state, slice_str("serving")))
        add(why, "node %" PRIu32 " (%s) is not serving, but %.*s", n->id,
            n->client_address, (int)s->state.size,
            s->state.size ? (const char *)s->state.data : "");
    if (s->map_epoch > q->map->epoch)
        add(why, "node %" PRIu32 " (%s) has a newer cluster map: include it in "
                                 "the endpoints", n->id, n->client_address);
    for (unsigned i = 0; i < s->n_peers_up; i++)
        if (is_lost(q, s->peers_up[i]))
            add(why, "node %" PRIu32 " is not lost: node %" PRIu32 " is "
                                                                   "connected "
                                                                   "to it",
                s->peers_up[i], n->id);
}

bool recover_possible(const struct recover_input *q, struct buf *why)
{
    size_t before = why->size;
    unsigned left = 0;

    for (unsigned i = 0; i < q->n_lost; i++)
        /* Reject only IDs that were never assigned: the operator may list a
         * node that was already removed. */
        if (q->lost[i] >= q->map->next_node)
            add(why, "there is no node %" PRIu32 " in the cluster map",
                q->lost[i]);
    for (unsigned i = 0; i < q->map->n_nodes; i++) {
        const struct map_node *n = &q->map->nodes[i];
        if (is_lost(q, n->id)) {
            check_lost(q, n, why);
        } else {
            left++;
            check_left(q, n, why);
        }
    }
    if (!left)
        add(why, "no node would be left");
    return why->size == before;
}

/* ---- surviving replicas ---- */

static bool is_one_of(struct slice role, const char *const *names, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        if (slice_equal(role, slice_str(names[i])))
            return true;
    return false;
}

/* Returns true if the replica's role allows it to vote. */
static bool votes(const struct replica_status *r)
{
    static const char *const roles[] = {"leader", "follower", "candidate",
                                        "starting", "installing", "recovering"};

    return is_one_of(r->role, roles, ARRAY_LEN(roles));
}

static bool is_damaged(const struct replica_status *r)
{
    static const char *const roles[] = {"quarantined", "lost"};

    return is_one_of(r->role, roles, ARRAY_LEN(roles));
}

/* Returns true if the replica has valid, though possibly outdated, data. */
static bool has_data(const struct replica_status *r)
{
    static const char *const roles[] = {"leader", "follower", "candidate",
                                        "starting", "learner", "rebuilding",
                                        "sealed", "recovering"};

    return r->last_term &&
           (is_damaged(r) || is_one_of(r->role, roles, ARRAY_LEN(roles)));
}

static const struct replica_status *replica_of(const struct recover_input *q,
                                               const struct map_group *g,
                                               const struct map_replica *row)
{
    const struct map_node *n = map_node_find(q->map, row->node);
    const struct node_status *s =
        n && !is_lost(q, n->id) ? status_of(q, n) : NULL;

    for (unsigned i = 0; s && i < s->n_replicas; i++)
        if (s->replicas[i].group == g->id &&
            s->replicas[i].replica == row->id)
            return &s->replicas[i];
    return NULL;
}

static bool is_further(const struct replica_status *a,
                       const struct replica_status *b)
{
    if (a->last_term != b->last_term)
        return a->last_term > b->last_term;
    if (a->last_index != b->last_index)
        return a->last_index > b->last_index;
    return a->applied_index > b->applied_index;
}

/* Returns true if the voter has survived. */
static bool is_left(const struct recover_input *q, const struct map_group *g,
                    uint64_t voter)
{
    const struct map_replica *row = map_replica_find(g, voter);
    const struct replica_status *r = row ? replica_of(q, g, row) : NULL;

    return r && votes(r);
}

static void count(const struct recover_input *q, const struct map_group *g,
                  const struct replica_status *most, struct recover_group *out)
{
    for (unsigned i = 0; most && i < most->n_voters; i++) {
        out->voters++;
        out->left += is_left(q, g, most->voters[i]);
    }
    /* If no replica reported the voters, use the replicas in the map. */
    for (unsigned i = 0; !out->voters && i < g->n_replicas; i++)
        out->left += is_left(q, g, g->replicas[i].id);
    if (!out->voters)
        out->voters = g->n_replicas;
}

/* Returns true if a replica that reports no data may still have some. That
 * includes one that a recovery gave a new ID, which its node has not learned
 * yet. */
static bool may_have_data(const struct recover_input *q,
                          const struct map_group *g,
                          const struct map_replica *row)
{
    static const char *const roles[] = {"refused", "installing"};
    const struct replica_status *r = replica_of(q, g, row);

    if (is_lost(q, row->node))
        return false;
    return r ? is_one_of(r->role, roles, ARRAY_LEN(roles))
             : row->state == REPLICA_ACTIVE;
}

static bool has_failed(const struct replica_status *r)
{
    return r && slice_equal(r->role, slice_str("failed"));
}

/* Returns true for a damaged replica whose store may be intact, but whose log
 * its node has not salvaged. That happens when the node starts. */
static bool needs_restart(const struct recover_input *q,
                          const struct map_group *g,
                          const struct map_replica *row)
{
    const struct replica_status *r = replica_of(q, g, row);

    return r && is_damaged(r) && !r->last_term &&
           row->state != REPLICA_CREATING &&
           r->inspection != INSPECTION_DAMAGED;
}

/* Finds a replica that may have more data than those that report some. Once
 * nodes are lost, a `running` survivor waits only for one that a passing error
 * may have stopped. */
static void find_awaited(const struct recover_input *q,
                         const struct map_group *g, bool running,
                         struct recover_group *out)
{
    const bool all = !(running && q->n_lost);

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_replica *row = &g->replicas[i];
        const struct replica_status *r = replica_of(q, g, row);
        if (all && needs_restart(q, g, row))
            out->not_yet = "a damaged replica may have its data: restart that "
                           "node";
        else if (has_failed(r))
            out->not_yet = "a replica that has failed may have its data: fix "
                           "the cause that `coatcheck status` shows. To give "
                           "the data up, stop that node, move the group's "
                           "folder out of groups/, and start it";
        else if (all && may_have_data(q, g, row))
            out->not_yet = "a replica that is not running may have its data: "
                           "see `coatcheck status`";
        else
            continue;
        out->awaited = row->node;
    }
}

/* With `running`, ignores the damaged replicas. */
static const struct replica_status *
furthest(const struct recover_input *q, const struct map_group *g, bool running)
{
    const struct replica_status *most = NULL;

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct replica_status *r = replica_of(q, g, &g->replicas[i]);
        if (r && has_data(r) && !(running && is_damaged(r)) &&
            (!most || is_further(r, most)))
            most = r;
    }
    return most;
}

/* ---- choosing the replica to continue ---- */

static enum inspection found_in(const struct recover_input *q, uint64_t replica,
                                enum inspection otherwise)
{
    for (unsigned i = 0; i < q->n_stores; i++)
        if (q->stores[i].replica == replica &&
            q->stores[i].found != INSPECTION_NONE)
            return q->stores[i].found;
    return otherwise;
}

/* Returns the known condition of the replica's store. A node may report damage
 * even if no inspection was requested. */
static enum inspection store_of(const struct recover_input *q,
                                const struct replica_status *r)
{
    return r->inspection == INSPECTION_DAMAGED
               ? INSPECTION_DAMAGED
               : found_in(q, r->replica, INSPECTION_NONE);
}

/* Ranks a store; higher is worse. An uninspected store has no penalty. */
static unsigned risk_of(enum inspection store)
{
    return store == INSPECTION_DAMAGED ? 2 : store == INSPECTION_FAILED;
}

static bool same_log_end(const struct replica_status *a,
                         const struct replica_status *b)
{
    return a->last_term == b->last_term && a->last_index == b->last_index;
}

static bool is_better(const struct recover_input *q,
                      const struct replica_status *a,
                      const struct replica_status *b)
{
    enum inspection x = store_of(q, a), y = store_of(q, b);

    if (risk_of(x) != risk_of(y) && (!q->prefer_latest || same_log_end(a, b)))
        return risk_of(x) < risk_of(y);
    if (x != y && same_log_end(a, b))
        return x == INSPECTION_SOUND;
    if (is_damaged(a) != is_damaged(b) && same_log_end(a, b))
        return is_damaged(b);
    return is_further(a, b);
}

/* Returns the best replica to continue from. At least one must have data. */
static const struct replica_status *
replacement_of(const struct recover_input *q, const struct map_group *g)
{
    const struct replica_status *best = furthest(q, g, false);

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct replica_status *r = replica_of(q, g, &g->replicas[i]);
        if (r && has_data(r) && is_better(q, r, best))
            best = r;
    }
    return best;
}

/* Returns true if the logs of a majority contain all of `r`'s. */
static bool is_on_majority(const struct recover_input *q,
                           const struct map_group *g,
                           const struct replica_status *r)
{
    unsigned n = 0;

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct replica_status *x = replica_of(q, g, &g->replicas[i]);
        n += x && has_data(x) && g->replicas[i].state == REPLICA_ACTIVE &&
             x->last_term == r->last_term && x->last_index >= r->last_index;
    }
    return n > g->n_replicas / 2;
}

/* Adds what the salvaged logs show. None of their entries is applied, but no
 * write was acknowledged elsewhere before one that reached a majority. */
static void describe_salvage(const struct recover_input *q,
                             const struct map_group *g,
                             struct recover_group *out)
{
    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct replica_status *r = replica_of(q, g, &g->replicas[i]);
        uint64_t end = r ? r->last_index + r->entries_lost : 0;
        if (!r || !has_data(r))
            continue;
        if (r->entries_lost && end > out->last_index + out->entries_lost)
            out->entries_lost = end - out->last_index;
        if (r->last_clock_ms && r->last_term == out->last_term &&
            r->last_index <= out->last_index && r->last_index > out->certain &&
            is_on_majority(q, g, r)) {
            out->certain = r->last_index;
            out->since_ms = r->last_clock_ms;
        }
    }
}

static void describe_replacement(const struct recover_input *q,
                                 const struct map_group *g,
                                 const struct replica_status *most,
                                 struct recover_group *out)
{
    const struct replica_status *heir = replacement_of(q, g);

    out->node = map_replica_find(g, heir->replica)->node;
    out->replica = heir->replica;
    out->last_term = heir->last_term;
    out->last_index = heir->last_index;
    out->store = store_of(q, heir);
    out->quarantined = is_damaged(heir);
    if (!same_log_end(heir, most)) {
        out->ahead.node = map_replica_find(g, most->replica)->node;
        out->ahead.last_term = most->last_term;
        out->ahead.last_index = most->last_index;
        out->ahead.store = store_of(q, most);
    }
    /* Find the highest index of the chosen log that is known to be committed.
     * Another replica's applied index counts if its log ends in the same term,
     * because one log is then a prefix of the other. */
    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct replica_status *r = replica_of(q, g, &g->replicas[i]);
        if (r && has_data(r) && r->last_term == heir->last_term &&
            r->applied_index <= heir->last_index &&
            r->applied_index >= out->certain) {
            out->certain = r->applied_index;
            out->since_ms = r->clock_ms;
        }
    }
}

struct recover_group recover_group(const struct recover_input *q,
                                   const struct map_group *g)
{
    struct recover_group out = {.group = g->id, .state = RECOVER_GONE};
    const struct replica_status *most = furthest(q, g, false);
    const struct replica_status *running = furthest(q, g, true);

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct replica_status *r = replica_of(q, g, &g->replicas[i]);
        out.damaged += r && is_damaged(r);
    }
    count(q, g, running, &out);
    if (running && out.left > out.voters / 2) {
        out.state = RECOVER_FINE;
        return out;
    }
    find_awaited(q, g, running, &out);
    if (!most)
        return out;
    out.state = RECOVER_LOST;
    if (running && running->leader && !g->sealed && !out.not_yet)
        out.not_yet = "it may still have a leader: try again in a few seconds";
    describe_replacement(q, g, most, &out);
    describe_salvage(q, g, &out);
    return out;
}

bool recover_is_worse(const struct recover_group *now,
                      const struct recover_group *before)
{
    if (risk_of(now->store) > risk_of(before->store) ||
        (now->ahead.node && !before->ahead.node))
        return true;
    return now->last_term != before->last_term
               ? now->last_term < before->last_term
               : now->last_index < before->last_index;
}

static bool is_closed(const struct replica_status *r)
{
    return !r->last_term && (has_failed(r) || is_damaged(r));
}

/* Lists the stores of the `wanted` replicas of groups without a majority. */
static struct recover_store *
list_stores(const struct recover_input *q,
            bool (*wanted)(const struct replica_status *), unsigned *n)
{
    struct recover_store *v =
        xcalloc((size_t)q->map->n_groups * REPLICA_ROWS_MAX, sizeof *v);

    *n = 0;
    for (unsigned i = 0; i < q->map->n_groups; i++) {
        const struct map_group *g = &q->map->groups[i];
        if (recover_group(q, g).state == RECOVER_FINE)
            continue;
        for (unsigned k = 0; k < g->n_replicas; k++) {
            const struct map_replica *row = &g->replicas[k];
            const struct replica_status *r = replica_of(q, g, row);
            if (r && wanted(r))
                v[(*n)++] = (struct recover_store){
                    row->node, g->id, row->id,
                    found_in(q, row->id, INSPECTION_PENDING)};
        }
    }
    return v;
}

struct recover_store *recover_stores(const struct recover_input *q, unsigned *n)
{
    return list_stores(q, has_data, n);
}

struct recover_store *recover_closed(const struct recover_input *q, unsigned *n)
{
    return list_stores(q, is_closed, n);
}

/* ---- predicting slot ownership ---- */

static bool claim_of(const struct recover_input *q, const struct map_group *g,
                     enum recover_state state, struct claim *out)
{
    const struct replica_status *r =
        state == RECOVER_LOST ? replacement_of(q, g) : furthest(q, g, true);

    return !claim_decode(r->claim, out) && out->group == g->id;
}

bool recover_predict(const struct recover_input *q, struct claims_summary *said)
{
    struct cluster_map *map = map_copy(q->map);
    struct claim *v = xcalloc(map->n_groups, sizeof *v);
    uint32_t *owner = xcalloc(SLOT_COUNT, sizeof *owner);
    bool told = true;
    unsigned n = 0;

    for (unsigned i = 1; i < map->n_groups && told; i++) {
        const struct map_group *g = &q->map->groups[i];
        const struct recover_group r = recover_group(q, g);
        const enum recover_state state = r.state;
        told = state != RECOVER_GONE || !r.awaited;
        if (state != RECOVER_FINE)
            map->n_moves = 0; /* recovering a group ends all slot moves */
        if (state == RECOVER_GONE)
            continue;
        told = claim_of(q, g, state, &v[n]);
        /* `open` marks a slot claim as uncertain because the replica has
         * unapplied entries. Keep that mark only if its group has lost the
         * majority. */
        v[n++].open &= state == RECOVER_LOST;
    }
    *said = (struct claims_summary){0};
    if (told)
        claims_settle(map, v, n, owner, said);
    free(owner);
    free(v);
    map_free(map);
    return told;
}
