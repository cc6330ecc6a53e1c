/* raise.c - see raise.h. */
#include "node/core/control/raise.h"

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/request/propose.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "proto/auth/access_change.h"
#include "proto/auth/old_rules.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "proto/map/map_change.h"

constexpr unsigned AGAIN_MS = 100;

static bool users_would_gain(struct slice users, const struct cluster_map *map)
{
    struct buf kept = {0};
    const bool gain = old_rules_keep(users, map->level, &kept);

    buf_release(&kept);
    return gain && !PLANTED(RAISE_WIDENS_RIGHTS);
}

/* The last release ignores the mark that keeps a user's rights. */
static bool has_peer_of_last_release(struct shard *s)
{
    for (unsigned i = 0; i < s->map->n_nodes; i++) {
        const struct peer *p = peers_find(s, s->map->nodes[i].id, 0);
        if (p && p->up[CHANNEL_CONTROL] && p->level == SERVING_LEVEL_MIN)
            return true;
    }
    return false;
}

static void keep_rights(struct shard *s, struct replica *r, struct effects *fx)
{
    const struct slice users = buf_slice(&r->machine.access);
    struct access_change c = {.kind = ACCESS_REPLACE,
                              .epoch = access_epoch(users)};
    struct operation o = {.op = OP_ACCESS, .key = slice_str("-")};
    struct buf kept = {0}, value = {0};

    if (old_rules_keep(users, r->machine.map->level, &kept)) {
        c.body = buf_slice(&kept);
        access_change_encode(&c, &value);
        o.value = buf_slice(&value);
        if (!users_need_repair(r) &&
            propose_own(s, r, &o, RECEIVER_NONE, fx))
            log_info("user_rights_kept", "of_level=%u", r->machine.map->level);
    }
    buf_release(&kept);
    buf_release(&value);
}

static void ask_for_level(struct shard *s, struct effects *fx)
{
    const struct map_change c = {.kind = MAP_LEVEL,
                                 .value = SERVING_LEVEL_MIN,
                                 .epoch = s->map->epoch,
                                 .forced = true};
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};

    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    requests_meta(s, &o, RECEIVER_NONE, fx);
    buf_release(&value);
}

/* Takes the next step, and returns what it waits for. */
static const char *advance(struct shard *s, struct effects *fx)
{
    struct replica *r = shard_find(s, 0);
    const struct slice users = shard_access(s);

    if (!shard_leader_node(s, 0) || s->rejoin.waits)
        return "a majority of the meta group: stop all nodes of older "
               "releases, and start them with this one. If nodes are lost, use "
               "`coatcheck recover`";
    if (access_epoch(users) != s->map->access_epoch)
        return "the cluster's users";
    if (!users_would_gain(users, s->map))
        ask_for_level(s, fx);
    else if (has_peer_of_last_release(s))
        return "all nodes to run this release, since older ones would give "
               "some users more rights: restart them with it";
    else if (r && mover_leads(r) && !r->sealed && !recover_waits(s, r))
        keep_rights(s, r, fx);
    return s->log_full ? "free space on this node's disk"
                       : "the meta group's leader";
}

void raise_turn(struct shard *s, struct effects *fx)
{
    struct raise *x = &s->jobs->raise;
    const char *waited_for = x->waits_for;

    if (!instant_reached(s->now, raise_wake_at(s)))
        return;
    x->next = instant_add(s->now, MS(AGAIN_MS));
    x->waits_for = advance(s, fx);
    if (x->waits_for != waited_for)
        log_info("level_raise_waits", "level=%u reason=\"%s\"", s->map->level,
                 x->waits_for);
}

instant raise_wake_at(const struct shard *s)
{
    return shard_level_serves(s) || s->o.shard || s->stopping
               ? INSTANT_NEVER
               : s->jobs->raise.next;
}

void raise_map(struct shard *s, const struct cluster_map *before)
{
    if (before->level >= SERVING_LEVEL_MIN || !shard_level_serves(s))
        return;
    if (!s->o.shard)
        log_warn("level_raised", "from=%u to=%u", before->level, s->map->level);
    for (unsigned i = 0; i < s->n_replicas; i++)
        replica_publish_term(s, s->replicas[i]);
    shard_unquiesce(s);
    s->next_deadline = (instant){0};
}

bool raise_admits(const struct replica *r, const struct operation *o)
{
    struct map_change c;

    return o->op == OP_MAP && map_change_decode(o->value, &c) == STATUS_OK &&
           c.kind == MAP_LEVEL && c.value >= SERVING_LEVEL_MIN &&
           mover_leads(r) && !users_need_repair(r) &&
           !users_would_gain(buf_slice(&r->machine.access), r->machine.map);
}
