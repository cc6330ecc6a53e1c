/* shard_check.c - see shard_check.h. */
#include "tests/sim/checks/shard_check.h"

#include "node/core/request/blocked_queues.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/request/script/script_private.h"
#include "node/core/shard_state.h"
#include "node/core/txn/states.h"

#define SAME(counted, field)                                                   \
    do {                                                                       \
        if ((counted) != (field))                                              \
            return #field;                                                     \
    } while (0)

static const char *check_forwards(const struct shard *s)
{
    unsigned count = 0, scans = 0, awaits = 0, writes = 0, former = 0;
    unsigned detours = 0;
    unsigned ordered = 0, chained = 0;
    size_t bytes = 0;

    for (uint32_t i = 0; s->forwards.count && i < s->forwards.n; i++) {
        const struct forwarded *w = &s->forwards.v[i];

        if (!w->used)
            continue;
        if (w->deadline.ms < s->earliest.ms)
            return "s->earliest";
        count++;
        bytes += w->bytes;
        scans += w->op == OP_SCAN;
        awaits += w->op == OP_AWAIT;
        detours += w->detours;
        if (!operation_is_write(w->op))
            continue;
        writes++;
        former += w->changes != s->owners.changes;
        if (operation_is(w->op, KIND_UNORDERED))
            continue;
        ordered++;
        SAME(w->node, chains_node(&s->chains, w->from.conn, w->group));
    }
    for (unsigned i = 0; s->chains.used && i < s->chains.size; i++)
        chained += s->chains.v[i].outstanding;
    SAME(count, s->forwards.count);
    SAME(bytes, s->forwards.bytes);
    SAME(scans, s->forwards.by_op[OP_SCAN]);
    SAME(awaits, s->forwards.by_op[OP_AWAIT]);
    SAME(writes, s->owners.writes_out);
    SAME(former, s->owners.former_out);
    for (unsigned i = 0; s->owners.former && i < SLOT_HINTS_BUCKETS; i++)
        detours -= s->owners.detours[i];
    SAME(0, detours);
    return ordered == chained ? NULL : "s->chains";
}

static const char *check_reads(const struct shard *s)
{
    unsigned out = 0, scans = 0;
    size_t key_bytes = 0;

    for (const struct read *x = s->read_pool.first_out; x; x = x->out_next) {
        out++;
        scans += x->backup || x->archive;
        key_bytes += x->key == x->inlined ? 0 : x->key_size;
    }
    SAME(out, s->read_pool.out);
    SAME(key_bytes, s->read_pool.key_bytes);
    SAME(scans, s->scans);
    SAME(read_queue_recount(s), read_queue_waits(s).waiting);
    return NULL;
}

static const char *check_replicas(const struct shard *s)
{
    unsigned dropping = 0, dirty = 0, reads = 0;
    size_t pending = 0;

    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        const struct proposals *p = &r->proposals;
        size_t waiting = p->open.n;

        for (unsigned k = 0; k < p->count; k++)
            waiting += p->flight[(p->head + k) % BATCHES_IN_FLIGHT_MAX].n;
        SAME(waiting, r->proposals.waiting);
        SAME(r, shard_find(s, r->group));
        pending += proposals_open_empty(p) ? 0 : proposals_open_bytes(p);
        dropping += r->mode == REPLICA_DROPPED;
        dirty += r->dirty;
        reads += reads_count(&r->reads);
    }
    for (const struct replica *r = s->dirty; r; r = r->dirty_next)
        dirty--;
    SAME(pending, s->pending_bytes);
    SAME(dropping, s->dropping);
    return dirty ? "s->dirty" : reads > s->read_pool.out ? "r->reads" : NULL;
}

static const char *check_peers(const struct shard *s)
{
    unsigned queued = 0;

    for (unsigned i = 0; i < s->n_peers; i++) {
        const struct peer *p = &s->peers[i];

        if (p->dirty && !p->queued)
            return "p->queued";
        queued += p->queued;
    }
    for (const struct peer *p = s->queued_peers; p; p = p->next_queued)
        queued--;
    return queued ? "s->queued_peers" : NULL;
}

static const char *check_scripts(const struct shard *s)
{
    const struct script_request *x;
    unsigned n = 0;
    size_t bytes = 0;

    for (const struct group_queue *g = s->evaluations->queues; g; g = g->next)
        TAILQ_FOREACH(x, &g->all, in_queue) {
            n++;
            bytes += x->held->bytes;
        }
    SAME(n, s->evaluations->n);
    SAME(bytes, s->evaluations->bytes);
    return NULL;
}

static const char *check_blocked(const struct shard *s)
{
    const struct wait *w;
    unsigned count = 0, batched = 0;

    LIST_FOREACH(w, &s->blocked->all, in_all) {
        count++;
        batched += w->batch != NULL;
    }
    SAME(count, s->blocked->count);
    SAME(count - batched, s->blocked->ids.count);
    return NULL;
}

const char *shard_check(const struct shard *s)
{
    static const char *(*const checks[])(const struct shard *) = {
        check_forwards, check_reads,   check_replicas,
        check_peers,    check_scripts, check_blocked,
    };
    const char *wrong = NULL;

    txn_check(s);
    for (size_t i = 0; i < ARRAY_LEN(checks) && !wrong; i++)
        wrong = checks[i](s);
    return wrong;
}

unsigned shard_check_cost(const struct shard *s)
{
    return (s->forwards.count ? s->forwards.n : 0) + s->read_pool.out +
           s->evaluations->n + s->blocked->count + s->n_peers;
}
