/* recover_force.c - see recover_force.h. */
#include "client/cli/cluster/recover/recover_force.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/admin/change_map.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/admin/waiting.h"
#include "proto/codec/codec.h"
#include "proto/map/map_recover.h"
#include "rpc/types.h"

enum {
    WAIT_MS = 120000, /* default if --timeout is not given */
    POLL_MS = 200,
};

struct forcing {
    struct cli *cli;
    const uint32_t *lost;
    unsigned n_lost;
    bool edits_locally;      /* the meta group is down: edit `map` locally */
    struct cluster_map *map; /* the edited map, sent to the nodes */
    uint64_t epoch;          /* map epoch that all survivors must reach */
    uint64_t floor;          /* map_recover_floor() before any change */
};

struct recover_status *recover_answers(const struct survey *s)
{
    struct recover_status *told = xcalloc(s->n_nodes + 1, sizeof *told);

    for (unsigned i = 0; i < s->n_nodes; i++)
        told[i] = (struct recover_status){s->nodes[i].in_map->id,
                                          s->nodes[i].answered,
                                          s->nodes[i].status};
    return told;
}

static bool is_lost(const struct forcing *f, uint32_t node)
{
    for (unsigned i = 0; i < f->n_lost; i++)
        if (f->lost[i] == node)
            return true;
    return false;
}

/* ---- changes ---- */

static int change(struct forcing *f, struct map_change c)
{
    struct change_map m = {.what = "recover", .change = c};
    const char *why;
    int code = 0;

    if (!f->edits_locally) {
        code = change_map(f->cli, &m);
        f->epoch = MAX_OF(f->epoch, m.epoch);
    } else if (map_change_apply(f->map, &c, NULL, &why)) {
        code = cli_error(f->cli, EXIT_REFUSED, "recover: refused: %s", why);
    }
    return code;
}

static int read_answer(const struct forcing *f, const struct survey_node *n,
                       const struct ask *a)
{
    struct init_reply m;

    if (a->status)
        return cli_fail(f->cli, n->text, (enum coat_status)a->status,
                        a->detail);
    if (init_reply_decode(buf_slice(&a->reply), &m))
        return cli_error(f->cli, EXIT_REFUSED, "%s: unreadable reply",
                         n->text);
    if (!m.status)
        return 0;
    return cli_error(f->cli, EXIT_REFUSED, "recover: refused by %s: %.*s",
                     n->text, (int)m.detail.size,
                     m.detail.size ? (const char *)m.detail.data : "");
}

/* Sends the map to all surviving nodes, if it was edited locally. */
static int send_map(struct forcing *f, const struct survey *s)
{
    struct ask *asks = xcalloc(s->n_nodes, sizeof *asks);
    unsigned *whom = xcalloc(s->n_nodes, sizeof *whom);
    struct init_request m = {.step = INIT_RECOVER};
    struct buf map = {0}, payload = {0};
    unsigned n = 0;
    int code = 0;

    if (!f->edits_locally)
        goto out;
    f->epoch = f->map->epoch;
    map_encode(f->map, &map);
    m.map = buf_slice(&map);
    init_request_encode(&m, &payload);
    for (unsigned i = 0; i < s->n_nodes; i++) {
        if (is_lost(f, s->nodes[i].in_map->id))
            continue;
        whom[n] = i;
        asks[n] = survey_ask(s, &s->nodes[i], MESSAGE_INIT);
        asks[n++].payload = buf_slice(&payload);
    }
    ask_all(asks, n, MS(f->cli->timeout));
    for (unsigned i = 0; i < n && !code; i++)
        code = read_answer(f, &s->nodes[whom[i]], &asks[i]);
    ask_release(asks, n);
out:
    buf_release(&map);
    buf_release(&payload);
    free(whom);
    free(asks);
    return code;
}

/* ---- waiting ---- */

/* Returns true once all survivors have the map on disk. A node that restarted
 * without it would resume the groups that were stopped for recovery. */
static bool have_map(const struct waiting_poll *l, void *user, unsigned *left)
{
    const struct forcing *f = user;

    *left = 0;
    for (unsigned i = 0; i < l->s->n_nodes; i++) {
        const struct survey_node *n = &l->s->nodes[i];
        *left += !is_lost(f, n->in_map->id) &&
                 (!n->answered || n->status.map_epoch < f->epoch ||
                  n->status.map_unsaved);
    }
    return !*left;
}

/* Returns true once no group is sealed (stopped for recovery) and every
 * recovered group has a leader. */
static bool serve(const struct waiting_poll *l, void *user, unsigned *left)
{
    const struct forcing *f = user;
    const struct cluster_map *map = l->s->map;

    *left = map->epoch < f->epoch;
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        bool alone = false;
        for (unsigned k = 0; k < g->n_replicas; k++)
            alone |= g->replicas[k].was != 0;
        *left += ((alone || g->settle) && !survey_group(l->s, i).leader) ||
                 g->sealed;
    }
    return !*left;
}

static int wait_for(struct forcing *f, const char *unit,
                    bool (*done)(const struct waiting_poll *, void *,
                                 unsigned *))
{
    struct waiting w = {.what = "recover", .unit = unit, .done = done,
                        .ms = f->cli->timeout_given ? f->cli->timeout
                                                    : WAIT_MS,
                        .user = f};

    return wait_until(f->cli, &w);
}

/* ---- the steps ---- */

static int begin(struct forcing *f, const struct recover_input *q)
{
    int code = 0;

    if (f->edits_locally && !map_group_find(f->map, 0)->sealed)
        map_recover_leap(f->map);
    if (!f->n_lost) /* no absent node can have assigned a node number */
        f->map->next_node = q->map->next_node;
    for (unsigned i = 0; i < f->n_lost && !code; i++)
        if (map_node_find(q->map, f->lost[i])) /* skip nodes already removed */
            code = change(f, (struct map_change){.kind = (int)MAP_NODE_LOST,
                                                 .node = f->lost[i]});
    for (unsigned i = 0; i < q->map->n_groups && !code; i++) {
        const struct map_group *g = &q->map->groups[i];
        if (recover_group(q, g).state != RECOVER_FINE)
            code = change(f, (struct map_change){.kind = (int)MAP_GROUP_SEAL,
                                                 .group = g->id});
    }
    return code;
}

/* Chooses the replica from which each group that was stopped for recovery
 * continues. The other replicas' data is then deleted, so every survivor seen
 * earlier must still reply. */
static int choose(struct forcing *f, const struct recover_input *before,
                  struct survey *s)
{
    const struct waiting_poll look = {.s = s};
    struct recover_status *told;
    struct recover_input q = *before;
    unsigned silent;
    int code = survey_map(f->cli, s);

    if (code)
        return code;
    survey_nodes(f->cli, s);
    if (!have_map(&look, f, &silent))
        return cli_error(f->cli, EXIT_UNAVAILABLE,
                         "recover: a surviving node has stopped answering: run "
                         "the command again");
    told = recover_answers(s);
    q.map = s->map;
    q.told = told;
    q.n_told = s->n_nodes;
    for (unsigned i = 0; i < s->map->n_groups && !code; i++) {
        const struct map_group *g = &s->map->groups[i];
        const struct map_group *old = map_group_find(before->map, g->id);
        struct recover_group r = recover_group(&q, g), had = {0};
        if (!g->sealed)
            continue;
        if (old)
            had = recover_group(before, old);
        if (old && had.state == RECOVER_GONE && r.state == RECOVER_GONE &&
            !r.not_yet)
            continue; /* no data survives; the group is dropped later */
        if (r.state != RECOVER_LOST || recover_is_worse(&r, &had)) {
            code = cli_error(f->cli, EXIT_UNAVAILABLE,
                             "recover: the surviving data of group %u differs "
                             "from the earlier report: check the nodes, then "
                             "run the command again",
                             g->id);
            break;
        }
        code = change(f, (struct map_change){.kind = (int)MAP_GROUP_ALONE,
                                             .group = g->id,
                                             .replica = r.replica,
                                             .value = r.last_index});
    }
    free(told);
    return code;
}

/* ---- slot ownership ---- */

struct claims {
    struct survey s;
    /* The slots that each running data group claims, in map order. */
    struct claim *v;
    uint32_t owner[SLOT_COUNT];
    unsigned n;
};

/* Finds the leader's report of the slots that its group owns. If two replicas
 * lead, the higher term wins. */
static bool claim_of(const struct survey *s, const struct map_group *g,
                     struct claim *out)
{
    uint64_t term = 0;

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct replica_status *r =
            survey_replica(s, g->replicas[i].node, g->id);
        struct claim c;
        if (!r || r->term <= term || claim_decode(r->claim, &c) || !c.final)
            continue;
        term = r->term;
        *out = c;
    }
    return term != 0;
}

/* Returns true if all groups have reported their slots and the meta group has a
 * leader. Skips groups that are still sealed (stopped for recovery), because no
 * data of theirs survives. */
static bool collect(struct forcing *f, struct claims *c)
{
    const struct waiting_poll look = {.s = &c->s};
    unsigned silent;
    bool all = !survey_map(f->cli, &c->s) && c->s.map &&
               c->s.map->epoch >= f->epoch;

    if (!all)
        return false;
    c->s.claims = true;
    survey_nodes(f->cli, &c->s);
    c->v = xcalloc(c->s.map->n_groups, sizeof *c->v);
    all = have_map(&look, f, &silent) && survey_group(&c->s, 0).leader != 0;
    for (unsigned i = 0; i < c->s.map->n_groups && all; i++) {
        const struct map_group *g = &c->s.map->groups[i];
        if (g->id && !g->sealed)
            all = claim_of(&c->s, g, &c->v[c->n++]);
    }
    return all;
}

static void forget(struct claims *c)
{
    survey_release(&c->s);
    free(c->v);
    *c = (struct claims){0};
}

static int assign_slots(struct forcing *f, const struct claims *c)
{
    int code = 0;

    for (unsigned i = 0; i < c->s.map->n_groups && !code; i++) {
        struct map_change m = {.kind = (int)MAP_GROUP_SLOTS,
                               .group = c->s.map->groups[i].id};
        bool differs = false;
        for (unsigned s = 0; s < SLOT_COUNT; s++) {
            if (c->owner[s] != m.group)
                continue;
            slot_set_add(&m.slots, s);
            differs |= c->s.map->owner[s] != m.group;
        }
        if (differs)
            code = change(f, m);
    }
    return code;
}

/* Returns CHANGED_ALREADY if an earlier attempt has made the change. `user` is
 * the map on which the change was based; only a newer map can show the change.
 * Returning 0 for a stale map is safe, because the cluster then refuses the
 * change. */
static int unless_concluded(const struct cluster_map *map, struct map_change *c,
                            void *user)
{
    const struct cluster_map *before = user;
    const struct map_group *g = map_group_find(map, c->group);

    if (map->epoch <= before->epoch)
        return 0;
    return !g || (c->kind == (int)MAP_GROUP_SETTLE &&
                  g->settle != map_group_find(before, c->group)->settle)
               ? CHANGED_ALREADY
               : 0;
}

/* Drops a group, or makes it adopt the map's slot owners, at most once even if
 * a reply is lost. A second adoption would make the group forget its part in a
 * slot move started in between. */
static int conclude(struct forcing *f, const struct claims *c,
                    struct map_change last)
{
    struct change_map m = {.what = "recover", .plan = unless_concluded,
                           .user = c->s.map, .change = last};
    int code = change_map(f->cli, &m);

    f->epoch = MAX_OF(f->epoch, m.epoch);
    return code == CHANGED_ALREADY ? 0 : code;
}

/* Makes groups adopt the map's slot owners. If `alone` is set, handles the
 * groups that restarted from one replica; otherwise handles all other
 * groups. */
static int settle_groups(struct forcing *f, const struct claims *c, bool alone,
                         uint64_t highest)
{
    int code = 0;

    for (unsigned i = 0; i < c->n && !code; i++) {
        const struct map_group *g = map_group_find(c->s.map, c->v[i].group);
        if (g && (g->settle == UINT64_MAX) == alone &&
            !claim_is_settled(c->s.map, &c->v[i]))
            code = conclude(f, c,
                            (struct map_change){.kind = (int)MAP_GROUP_SETTLE,
                                                .group = g->id,
                                                .value = highest});
    }
    return code;
}

/* Decides who owns each slot after the recovery. Records all owners in the map
 * before any group adopts them, so that no group takes slots meant for another.
 * Slot moves resume once the last recovered group is done or dropped, so those
 * groups come last. */
static int settle(struct forcing *f, struct claims_summary *said)
{
    uint64_t end = meta_request_now() + (f->cli->timeout_given ? f->cli->timeout
                                                       : WAIT_MS);
    struct claims c = {0};
    uint64_t highest;
    int code;

    f->edits_locally = false;
    while (!collect(f, &c)) {
        forget(&c);
        if (meta_request_now() >= end)
            return cli_error(f->cli, EXIT_UNAVAILABLE,
                             "recover: some groups have no leader yet: see "
                             "`coatcheck status`, then run the command again");
        meta_request_pause(POLL_MS);
    }
    highest = claims_settle(c.s.map, c.v, c.n, c.owner, said);
    highest = MAX_OF(highest, f->floor);
    code = assign_slots(f, &c);
    memcpy(c.s.map->owner, c.owner, sizeof c.owner);
    if (!code)
        code = settle_groups(f, &c, false, highest);
    if (!code)
        code = settle_groups(f, &c, true, highest);
    for (unsigned i = 1; i < c.s.map->n_groups && !code; i++)
        if (c.s.map->groups[i].sealed)
            code = conclude(f, &c, (struct map_change){
                                       .kind = (int)MAP_GROUP_DROP,
                                       .group = c.s.map->groups[i].id});
    forget(&c);
    return code;
}

int recover_force(struct cli *cli, const struct survey *found,
                  const struct recover_input *q, struct claims_summary *said)
{
    struct forcing f = {.cli = cli, .lost = q->lost, .n_lost = q->n_lost};
    const struct map_group *meta = map_group_find(q->map, 0);
    struct survey s = {0};
    int code;

    f.map = map_copy(q->map);
    f.floor = map_recover_floor(q->map);
    f.edits_locally = recover_group(q, meta).state == RECOVER_LOST;
    code = begin(&f, q);
    if (!code)
        code = send_map(&f, found);
    if (!code)
        code = wait_for(&f, "nodes informed", have_map);
    if (!code)
        code = choose(&f, q, &s);
    if (!code)
        code = send_map(&f, found);
    if (!code)
        code = settle(&f, said);
    if (!code)
        code = wait_for(&f, "groups serving", serve);
    survey_release(&s);
    map_free(f.map);
    return code;
}
