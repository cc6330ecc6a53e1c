/* invariants.c - see invariants.h. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/core/jobs/verify.h"
#include "node/core/peer/peer_item.h"
#include "node/core/request/large_write.h"
#include "node/core/txn/coordinator.h"
#include "tests/sim/checks/invariants.h"
#include "tests/sim/checks/shard_check.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

void invariants_init(struct invariants *v, struct cluster *c,
                     struct durable *d)
{
    *v = (struct invariants){.c = c, .durable = d};
    lists_init(&v->lists, c);
    for (unsigned g = 0; g < CLUSTER_GROUPS_MAX; g++)
        v->group[g].term = 1; /* as replicas are created */
}

void invariants_release(struct invariants *v)
{
    lists_release(&v->lists);
    for (unsigned g = 0; g < CLUSTER_GROUPS_MAX; g++) {
        for (size_t i = 0; i < v->group[g].n_seen; i++) {
            while (v->group[g].seen[i]) {
                struct seen_entry *x = v->group[g].seen[i];
                v->group[g].seen[i] = x->next;
                free(x);
            }
        }
        free(v->group[g].seen);
        free(v->group[g].leader);
        free(v->group[g].digest);
    }
}

static uint64_t *place(uint64_t **v, size_t *n, uint64_t at)
{
    if (at >= *n) {
        size_t more = *n ? *n : 64;
        while (more <= at)
            more *= 2;
        *v = xrealloc(*v, more * sizeof **v);
        memset(*v + *n, 0, (more - *n) * sizeof **v);
        *n = more;
    }
    return &(*v)[at];
}

static void check_leader(struct invariants *v, const struct replica *r)
{
    uint64_t *known;

    if (group_role(r->raft) != GROUP_LEADER)
        return;
    known = place(&v->group[r->group].leader, &v->group[r->group].n_leader,
                  group_term(r->raft));
    if (*known && *known != r->id)
        cluster_fail(v->c,
                     "group %u: replicas %" PRIu64 " and %" PRIu64
                     " both lead term %" PRIu64,
                     r->group, *known, r->id, group_term(r->raft));
    *known = r->id;
}

/* A higher term than all others have begins with who wants to lead in it. */
static void check_term(struct invariants *v, const struct sim_node *n,
                       const struct replica *r)
{
    uint64_t term = group_term(r->raft);
    uint64_t *highest = &v->group[r->group].term;

    if (term <= *highest)
        return;
    if (group_vote(r->raft) != r->id)
        cluster_fail(v->c, "node %u group %u: in term %" PRIu64
                     ", which nobody has begun",
                     n->id, r->group, term);
    *highest = term;
}

void invariants_sent(struct invariants *v, struct slice items)
{
    struct reader in = reader_of(items);
    enum item_type type;
    struct slice body;

    while (item_next(&in, &type, &body)) {
        struct message_header h;
        struct message *m;
        uint64_t *highest;
        if (type != ITEM_RAFT || !message_peek(body, &h) ||
            h.group >= CLUSTER_GROUPS_MAX ||
            h.type != MESSAGE_VOTE || message_decode(body, &m) != STATUS_OK)
            continue;
        highest = &v->group[h.group].term;
        if (!m->vote.pre_vote)
            *highest = MAX_OF(*highest, m->term);
        message_free(m);
    }
}

/* Where a replica is one; NULL: nowhere, or it takes no part. */
static const struct replica *running(struct cluster *c, uint32_t group,
                                     uint64_t id)
{
    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[i];
        const struct replica *r =
            n->up ? shard_find(loop_of(n, group)->shard, group) : NULL;
        if (r && r->id == id)
            return r->raft && r->mode == REPLICA_SERVING ? r : NULL;
    }
    return NULL;
}

/* Who becomes a voter knows the list in which it is none yet (L11). */
static void check_new_voters(struct invariants *v, const struct sim_node *n,
                             const struct replica *r)
{
    uint64_t index;
    const struct members *old = group_members_committed(r->raft, &index);
    const struct members *to = group_members(r->raft);

    if (group_role(r->raft) != GROUP_LEADER || members_equal(old, to))
        return;
    for (unsigned i = 0; i < to->n; i++) {
        uint64_t id = to->v[i].replica;
        const struct replica *x;
        if (!members_is_voter(to, id) || members_is_voter(old, id))
            continue;
        x = running(v->c, r->group, id);
        if (x && group_last(x->raft) < index)
            cluster_fail(v->c, "node %u group %u: makes replica %" PRIu64
                         " a voter, which has not got the list at %" PRIu64,
                         n->id, r->group, id, index);
    }
}

/* A timer that is due runs in the next turn, after any number of messages. If
 * it stays due for many turns, the loop spins (L16). */
static void check_timer(struct invariants *v, const struct sim_node *n,
                        const struct replica *r)
{
    enum { MANY = 1000 };
    const struct shard *s = n->loops[r->group % n->n_loops].shard;
    uint64_t *since = &v->replica[n->place][r->group].due_since;
    instant due = group_deadline(r->raft);

    if (r->rest.rests) /* an idle leader skips every other tick (quiesce.c) */
        due.ms = MAX_OF(due.ms, r->deadline.ms);
    if (!instant_reached(cluster_clock(v->c, n), due) || s->rejoin.waits ||
        *since > s->turns + 1) /* it has restarted */
        *since = 0;
    else if (!*since)
        *since = s->turns + 1;
    else if (s->turns > *since + MANY)
        cluster_fail(v->c, "node %u group %u: a timer that is always due",
                     n->id, r->group);
}

/* Raft stops itself for these reasons only: all else is a message or a call
 * that should not have come to libraft. */
static void check_stopped(struct invariants *v, const struct sim_node *n,
                          const struct replica *r)
{
    static const char *const reasons[] = {
        "became the only voter",
        "a snapshot could not be installed",
    };
    struct sim_replica *disk =
        cluster_replica((struct sim_node *)n, r->group);

    if (r->mode != REPLICA_FAILED || n->damaged)
        return;
    /* It has an entry that nobody can apply, on purpose. */
    if (r->group && r->group == v->c->o.skipped.group)
        return;
    for (unsigned i = 0; i < ARRAY_LEN(reasons); i++)
        if (!strcmp(r->reason, reasons[i]))
            return;
    if (r->reopen && disk->failures)
        return;
    if (disk->accused && !strcmp(r->reason, "two leaders in one term"))
        return;
    cluster_fail(v->c, "node %u group %u has stopped: %s", n->id, r->group,
                 r->reason);
}

static void check_group(struct invariants *v, struct sim_node *n,
                        const struct replica *r)
{
    const struct durable_log *log;
    const char *wrong;

    if (!r->raft || group_role(r->raft) == GROUP_FAILED)
        return;
    check_leader(v, r);
    check_term(v, n, r);
    check_new_voters(v, n, r);
    check_timer(v, n, r);
    wrong = group_contradiction(r->raft);
    if (wrong)
        cluster_fail(v->c, "node %u group %u: %s", n->id, r->group, wrong);
    log = durable_now(v->durable, n, r->group);
    if (group_term(r->raft) < log->term ||
        (group_term(r->raft) == log->term && log->vote &&
         group_vote(r->raft) != log->vote))
        cluster_fail(v->c, "node %u group %u: has forgotten its term or vote",
                     n->id, r->group);
    if (r->send.state == SEND_SERVING && group_role(r->raft) == GROUP_LEADER &&
        group_first(r->raft) > r->send.index + 1)
        cluster_fail(v->c, "node %u group %u: its log begins at %" PRIu64
                     ", it sends a snapshot at %" PRIu64,
                     n->id, r->group, group_first(r->raft), r->send.index);
    if (r->committed > durable_last(log))
        cluster_fail(v->c, "node %u group %u: %" PRIu64 " is committed here, "
                     "durable is %" PRIu64,
                     n->id, r->group, r->committed, durable_last(log));
}

static void check_bounds(struct invariants *v, struct sim_loop *l)
{
    const struct shard *s = l->shard;
    enum { SEGMENTS_MANY = 2000 };

    /* Trials with frontends vary this limit from turn to turn. */
    if (s->pending_bytes > s->o.pending_bytes_max && !v->c->o.front)
        cluster_fail(v->c, "node %u: too many pending bytes", l->node->id);
    if (s->read_pool.out > s->o.reads_max)
        cluster_fail(v->c, "node %u: too many reads", l->node->id);
    if (s->forwards.count > s->o.forwards_max + 1) /* a COMMIT */
        cluster_fail(v->c, "node %u: too many forwards", l->node->id);
    if (wal_bytes(l->node->journal.wal) >
        (uint64_t)SEGMENTS_MANY * v->c->o.segment_bytes)
        cluster_fail(v->c, "node %u: the log only grows", l->node->id);
}

/* Other loops see only a term that the replica would confirm. */
static void check_published(struct invariants *v, const struct sim_loop *l,
                            const struct replica *r)
{
    const struct sim_node *n = l->node;
    struct replica_term seen;
    bool confirms;

    if (!n->terms)
        return;
    seen = term_table_get(n->terms, n->n_loops, r->group);
    confirms = replica_takes_part(l->shard, r) &&
               group_confirms(r->raft, seen.term);
    if (seen.replica && (seen.replica != r->id || !confirms))
        cluster_fail(v->c, "node %u group %u: other loops see term %" PRIu64
                     ", which it would not confirm",
                     n->id, r->group, seen.term);
}

void invariants_stepped(struct invariants *v, struct sim_loop *l)
{
    struct sim_node *n = l->node;
    const char *wrong = NULL;

    if (++v->stepped % 64 == 0)
        check_bounds(v, l);
    /* With thousands of requests, checking each step would be quadratic. */
    if (v->stepped % (1 + shard_check_cost(l->shard) / 256) == 0)
        wrong = shard_check(l->shard);
    if (wrong)
        cluster_fail(v->c, "node %u: %s is wrong", n->id, wrong);

    for (unsigned i = 0; i < l->shard->n_replicas; i++) {
        const struct replica *r = l->shard->replicas[i];
        uint64_t *applied = &v->replica[n->place][r->group].applied;
        if (v->replica[n->place][r->group].boot != n->boot)
            *applied = 0;
        v->replica[n->place][r->group].boot = n->boot;
        check_group(v, n, r);
        if (r->raft && group_role(r->raft) != GROUP_FAILED)
            lists_check(&v->lists, n, l->shard, r);
        check_stopped(v, n, r);
        check_published(v, l, r);
        if ((r->mode == REPLICA_QUARANTINED || r->mode == REPLICA_LOST ||
             r->mode == REPLICA_REFUSED) && !n->damaged)
            cluster_fail(v->c, "node %u group %u: %s", n->id, r->group,
                         r->reason);
        if (verify_trouble(r) && !v->c->o.victims && !n->damaged)
            cluster_fail(v->c, "node %u group %u: %s", n->id, r->group,
                         verify_trouble(r));
        if (r->applied < *applied && !r->reopen)
            cluster_fail(v->c, "node %u group %u: applied went back from "
                         "%" PRIu64 " to %" PRIu64,
                         n->id, r->group, *applied, r->applied);
        *applied = r->applied;
        if (r->applied > r->committed)
            cluster_fail(v->c, "node %u group %u: applied %" PRIu64
                         " but committed %" PRIu64,
                         n->id, r->group, r->applied, r->committed);
    }
}

/* ---- whose data it is ---- */

void invariants_started(struct invariants *v, struct sim_node *n,
                        const struct replica_restore *from)
{
    uint64_t *id = &v->replica[n->place][from->group].id;

    if (!n->stranger && !from->empty && !from->broken && *id &&
        *id != from->replica)
        cluster_fail(v->c, "node %u group %u: the data of replica %" PRIu64
                     " goes on as that of %" PRIu64,
                     n->id, from->group, *id, from->replica);
    *id = from->replica;
}

void invariants_dropped(struct invariants *v, struct sim_node *n,
                        uint32_t group)
{
    v->replica[n->place][group].id = 0;
    v->replica[n->place][group].applied = 0;
}

void invariants_forgot(struct invariants *v, struct sim_node *n)
{
    for (unsigned g = 0; g < CLUSTER_GROUPS_MAX; g++)
        v->replica[n->place][g].id = 0;
}

/* ---- entries ---- */

static struct seen_entry **seen_at(struct invariants *v, uint32_t group,
                                   uint64_t index)
{
    size_t *n = &v->group[group].n_seen;

    if (index >= *n) {
        size_t more = *n ? *n : 256;
        while (more <= index)
            more *= 2;
        v->group[group].seen =
            xrealloc(v->group[group].seen, more * sizeof(void *));
        memset(v->group[group].seen + *n, 0, (more - *n) * sizeof(void *));
        *n = more;
    }
    return &v->group[group].seen[index];
}

static void see(struct invariants *v, uint32_t group, uint64_t index,
                const struct group_entry *e)
{
    struct seen_entry **head = seen_at(v, group, index), *x = *head;
    struct slice bytes = blob_slice(e->payload);
    uint64_t hash = XXH3_64bits_withSeed(bytes.data, bytes.size, e->type);

    while (x && x->term != e->term)
        x = x->next;
    if (x && x->hash != hash)
        cluster_fail(v->c, "group %u: entry %" PRIu64 " of term %" PRIu64
                     " has two contents",
                     group, index, e->term);
    if (x)
        return;
    x = xmalloc(sizeof *x);
    *x = (struct seen_entry){*head, e->term, hash, e->type == ENTRY_CHANGE};
    *head = x;
}

void invariants_logged(struct invariants *v, const struct effect *e,
                       const struct group_entry *entries, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        see(v, e->group, e->persist_entries.first + i, &entries[i]);
}

/* ---- members ---- */

/* Could a majority of `a` and one of `b` have nobody in common? */
static bool disjoint_majorities(const struct members *a,
                                const struct members *b)
{
    unsigned both = 0, more_a, more_b;

    for (unsigned i = 0; i < a->n; i++)
        both += members_is_voter(a, a->v[i].replica) &&
                members_is_voter(b, a->v[i].replica);
    more_a = members_quorum(a) + both;
    more_b = members_quorum(b) + both;
    more_a -= MIN_OF(more_a, members_voters(a));
    more_b -= MIN_OF(more_b, members_voters(b));
    return more_a + more_b <= both;
}

static bool change_between(struct invariants *v, uint32_t group,
                           uint64_t after, uint64_t before)
{
    for (uint64_t i = after + 1; i < before; i++)
        for (const struct seen_entry *x = *seen_at(v, group, i); x;
             x = x->next)
            if (x->change)
                return true;
    return false;
}

static void check_members(struct invariants *v, uint32_t group,
                          const struct group_record *record)
{
    struct members to;
    struct members *from = &v->group[group].members;
    uint64_t *index = &v->group[group].members_index;

    if (record->change_index <= *index)
        return;
    if (members_decode(record->members, &to) != STATUS_OK)
        cluster_fail(v->c, "group %u: a damaged member list", group);
    if (*index && !change_between(v, group, *index, record->change_index) &&
        disjoint_majorities(from, &to))
        cluster_fail(v->c, "group %u: majorities of its members at %" PRIu64
                     " and %" PRIu64 " need not meet",
                     group, *index, record->change_index);
    *from = to;
    *index = record->change_index;
}

void invariants_applied(struct invariants *v, struct sim_node *n,
                        struct sim_replica *r)
{
    struct group_record record = mem_table_record(&r->open->live);
    uint64_t index = record.applied_index;
    uint64_t *known =
        place(&v->group[r->group].digest, &v->group[r->group].n_digest,
              index);

    if (*known && *known != r->open->live.digest)
        cluster_fail(v->c, "node %u group %u: at index %" PRIu64
                     " its store differs from another's",
                     n->id, r->group, index);
    *known = r->open->live.digest;
    check_members(v, r->group, &record);
}

/* ---- the end ---- */

bool invariants_counts(const struct sim_node *n, uint32_t group)
{
    struct sim_node *x = (struct sim_node *)n;
    struct replica *r;

    if (!n->damaged)
        return true;
    if (!n->up || cluster_is_out(n))
        return false;
    r = shard_find(loop_of(x, group)->shard, group);
    return r && r->mode == REPLICA_SERVING;
}

bool invariants_converged(struct invariants *v)
{
    struct cluster *c = v->c;
    uint64_t digest[CLUSTER_GROUPS_MAX] = {0};
    uint64_t epoch = 0;

    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[i];
        if (cluster_is_out(n))
            continue;
        if (!n->up)
            return false;
        for (unsigned k = 0; k < n->n_loops; k++) {
            uint64_t mine = n->loops[k].shard->map->epoch;
            if (epoch && mine != epoch)
                return false;
            epoch = mine;
        }
        for (unsigned k = 0; k < n->n_replicas; k++) {
            const struct sim_replica *r = &n->replicas[k];
            if (!invariants_counts(n, r->group))
                continue;
            if (!digest[r->group])
                digest[r->group] = r->open->live.digest;
            if (digest[r->group] != r->open->live.digest)
                return false;
        }
    }
    return true;
}

/* Keeps the first that is found. */
static void nothing(struct invariants *v, const struct sim_node *n,
                    uint64_t left, const char *what)
{
    if (left && !v->left[0])
        snprintf(v->left, sizeof v->left,
                 "node %u: %" PRIu64 " %s left over", n->id, left, what);
}

static void shard_empty(struct invariants *v, const struct sim_node *n,
                        const struct shard *s)
{
    nothing(v, n, s->read_pool.out, "reads");
    nothing(v, n, s->pending_bytes, "pending bytes");
    nothing(v, n, s->forwards.count, "forwarded requests");
    nothing(v, n, large_write_count(s), "large writes");
    nothing(v, n, coordinator_is_busy(s), "coordinators");
    nothing(v, n, s->scans, "scans");
    for (unsigned k = 0; k < s->n_replicas; k++) {
        const struct replica *r = s->replicas[k];
        nothing(v, n, r->proposals.waiting, "waiters");
        nothing(v, n, reads_count(&r->reads), "reads of a group");
        nothing(v, n, proposals_in_flight(&r->proposals), "batches");
        nothing(v, n, r->apply.n_settled, "settled writes");
        /* The controller may have begun to move a replica just now. */
        if (r->mode != REPLICA_SERVING && !n->damaged && !v->left[0])
            snprintf(v->left, sizeof v->left, "node %u group %u: %.60s", n->id,
                     r->group, r->reason);
    }
}

const char *invariants_left_over(struct invariants *v)
{
    v->left[0] = 0;
    for (unsigned i = 0; i < v->c->o.nodes; i++) {
        struct sim_node *n = &v->c->nodes[i];
        if (cluster_is_out(n) || !n->up)
            continue;
        for (unsigned k = 0; k < n->n_loops; k++)
            shard_empty(v, n, n->loops[k].shard);
        /* To a replica that stays out one is offered for a minute. */
        for (unsigned k = 0; k < n->n_replicas && !v->c->o.victims; k++)
            nothing(v, n, n->replicas[k].checkpoints != NULL,
                    "checkpoints");
    }
    return v->left[0] ? v->left : NULL;
}
