/* dedup.c - the door's writes are executed at most once, however often it
 * asks for them.
 *
 * A Redis client tells nobody who it is. So the door sends writes under names
 * of its own (proto/identity.h), one for each group and loop: groups forget
 * results by the oldest write of a name that has not ended, and a group that is
 * stuck must not make the others remember more. When a slot has moved, a write
 * is sent again under the name that it had. */
#include "node/front/redis/retry_private.h"

#include <stdlib.h>
#include <sys/random.h>

#include "node/front/redis/commands/flush.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "proto/call/takes.h"

/* After a change of leader, a lost write's retry is logged only when all
 * earlier entries are applied. Its session must outlast that, and
 * identity_session() adds 30 s. */
enum { SESSION_MS = 120000 };

/* A name that nobody has: without one nothing could be told apart. */
static void name_new(uint8_t *client)
{
    if (getrandom(client, ID_BYTES, 0) != ID_BYTES) {
        log_error("no_random_bytes", "for=\"the Redis frontend's sessions\"");
        abort();
    }
}

static struct identity *sender_of(struct redis_senders *s, uint32_t group)
{
    uint8_t client[ID_BYTES];

    if (group >= s->n) {
        s->v = xrealloc(s->v, (group + 1) * sizeof(struct identity *));
        memset(s->v + s->n, 0,
               (group + 1 - s->n) * sizeof(struct identity *));
        s->n = group + 1;
    }
    if (!s->v[group]) {
        name_new(client);
        s->v[group] = xmalloc(sizeof(struct identity));
        identity_init(s->v[group], client);
    }
    return s->v[group];
}

void redis_senders_release(struct redis_senders *s)
{
    for (uint32_t i = 0; i < s->n; i++)
        free(s->v[i]);
    free(s->v);
    *s = (struct redis_senders){0};
}

void redis_write_session(struct redis_senders *s, struct redis_write *w,
                         uint32_t group, instant now, uint64_t clock_ms,
                         struct session *out)
{
    if (!w->by) {
        w->by = sender_of(s, group);
        if (!w->by->told)
            identity_told(w->by, now, clock_ms);
        identity_add(w->by, &w->id);
    }
    identity_session(w->by, &w->id, now,
                     MS(w->takes ? TAKE_WAIT_MS : SESSION_MS), out);
}

bool redis_write_begin(struct redis_cmd *cmd, uint32_t part, uint32_t group,
                       instant now, struct session *out)
{
    struct redis_client *c = cmd->client;
    struct redis_senders *senders = &c->door->senders;
    struct shard *shard = c->door->l->shard;
    const struct cluster_map *map = shard_map(shard);
    struct redis_write *w = redis_write_place(cmd, part);
    const bool chained = !redis_is_keyed(cmd) && !PLANTED(WRITES_UNCHAINED);
    /* The parts of a FLUSHALL run in parallel, and have no order. */
    const bool alone = c->alone || redis_is_flushing(cmd);

    if (chained && !w->lost && !w->voided && !redis_is_flushing(cmd) &&
        !write_chains_admit(&c->chains, map->epoch, group,
                            w->by ? w->by : sender_of(senders, group)))
        return false;
    redis_write_session(senders, w, group, now, shard_clock(shard), out);
    if (redis_is_keyed(cmd))
        *out = c->gateway.session;
    else if (chained && alone)
        out->chained = !w->voided;
    else if (chained)
        w->chain = write_chains_add(&c->chains, map->epoch, group, w->by,
                                    w->voided, out);
    out->only_attempt = out->chained && !w->lost;
    return true;
}

void redis_write_clock(struct redis_write *w, instant now, uint64_t clock_ms)
{
    identity_told(w->by, now, clock_ms);
}

void redis_write_end(struct redis_write *w)
{
    if (w->by)
        identity_forget(w->by, &w->id);
    *w = (struct redis_write){0};
}

/* At most REDIS_WINDOW neighbouring parts are under way. */
struct redis_write *redis_write_place(struct redis_cmd *cmd, uint32_t part)
{
    if (!cmd->part_of)
        return &cmd->write;
    if (!cmd->writes) {
        cmd->n_writes = MIN_OF(cmd->n_parts, (uint32_t)REDIS_WINDOW);
        cmd->writes = xcalloc(cmd->n_writes, sizeof *cmd->writes);
    }
    return &cmd->writes[part % cmd->n_writes];
}

struct redis_write *redis_write_of(struct redis_cmd *cmd, uint32_t part)
{
    struct redis_write *w = &cmd->write;

    if (cmd->part_of)
        w = cmd->n_writes ? &cmd->writes[part % cmd->n_writes] : NULL;
    return w && w->by ? w : NULL;
}

void redis_writes_forget(struct redis_cmd *cmd)
{
    redis_write_end(&cmd->write);
    if (!cmd->writes)
        return;
    for (uint32_t i = 0; i < cmd->n_writes; i++)
        redis_write_end(&cmd->writes[i]);
    free(cmd->writes);
    cmd->writes = NULL;
    cmd->n_writes = 0;
}
