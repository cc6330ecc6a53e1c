/* durability.c - see durability.h. */
#include "node/front/redis/admin/durability.h"

#include "node/front/redis/role.h"

/* Returns the number of additional copies that every write is sure to have. */
static unsigned sure_replicas(const struct cluster_map *map)
{
    unsigned least = REPLICA_COUNT_MAX;

    for (unsigned i = 1; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        unsigned voters = 0;
        for (unsigned k = 0; k < g->n_replicas; k++)
            voters += g->replicas[k].state == REPLICA_ACTIVE;
        if (g->state != GROUP_BORN) /* skip a new group: it has no keys yet */
            least = MIN_OF(least, voters);
    }
    return least / 2;
}

/* Validates the arguments of WAIT or WAITAOF. Returns an error or NULL. */
static const char *fault_of(const struct redis_args *a)
{
    int64_t n;

    for (uint32_t i = 1; i + 1 < a->n; i++)
        if (!resp_to_integer(redis_arg(a, i), &n))
            return "ERR value is not an integer or out of range";
    if (!resp_to_integer(redis_arg(a, a->n - 1), &n))
        return "ERR timeout is not an integer or out of range";
    return n < 0 ? "ERR timeout is negative" : NULL;
}

static void reply_copies(struct redis_cmd *cmd, const struct redis_args *a,
                         bool with_local)
{
    struct shard *shard = cmd->client->door->l->shard;
    struct buf *out = redis_begin(cmd);

    if (fault_of(a)) {
        redis_error(out, fault_of(a));
    } else if (!shard) {
        redis_status_error(out, STATUS_NOT_INITIALISED);
    } else {
        if (with_local) {
            resp_array(out, 2);
            resp_integer(out, 1);
        }
        resp_integer(out, sure_replicas(shard_map(shard)));
    }
    redis_end(cmd);
}

void redis_wait(struct redis_cmd *cmd, const struct redis_args *a)
{
    reply_copies(cmd, a, false);
}

void redis_waitaof(struct redis_cmd *cmd, const struct redis_args *a)
{
    reply_copies(cmd, a, true);
}

void redis_no_save(struct redis_client *c UNUSED,
                   const struct redis_args *a UNUSED, struct buf *out)
{
    redis_error(out, "ERR not executed: a node writes no RDB file, and every "
                     "acknowledged write is already on disk; for a backup, run "
                     "`coatcheck backup DIR`");
}

void redis_lastsave(struct redis_client *c, const struct redis_args *a,
                    struct buf *out)
{
    (void)c, (void)a;
    resp_integer(out, 0);
}

/* Reports a master without replicas, or a replica. A standby does not know its
 * primary's address. A primary's node that cannot serve has its link down. */
void redis_role(struct redis_client *c, const struct redis_args *a,
                struct buf *out)
{
    bool master = redis_role_is_master(c->door->l);

    (void)a;
    if (!master || c->replica) {
        resp_array(out, 5);
        resp_bulk_text(out, "slave");
        resp_bulk_text(out, "?");
        resp_integer(out, 0);
        resp_bulk_text(out, !master && redis_is_primary(c->door->l)
                                ? "connect" : "connected");
        resp_integer(out, 0);
        return;
    }
    resp_array(out, 3);
    resp_bulk_text(out, "master");
    resp_integer(out, 0);
    resp_array(out, 0);
}
