/* replica.c - a replica's life, and its Raft group's effects carried over. */
#include "node/core/replica/retention.h"
#include "node/core/shard_state.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/peer/lease.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "raft/group_work.h"
#include "raft/wal/salvage.h"

enum {
    FLUSH_AGAIN_MS = 1000, /* after a refused flush */
    UNFLUSHED_WORK_MS = 1000, /* of all replicas of a shard */
    OPEN_AGAIN_MS = 2000,
    RESTARTS_MAX = 8,
    RESTART_MS = 500, /* the first; then twice as long each time */
    RETRY_DOUBLINGS = 4,  /* of that, after disk errors */
    READ_ERROR_SHOWN_MS = 60000,
    FORGIVEN_MS = 600000, /* without a disk error; their count starts again */
};

struct replica *replica_new(struct shard *s, const struct replica_restore *o)
{
    struct replica *r = xcalloc(1, sizeof *r);

    r->group = o->group;
    r->id = o->replica;
    r->apply.stalled_at = r->apply.paused_at = INSTANT_NEVER;
    machine_init(&r->machine, r->group);
    r->machine.sessions.seed = rng_next(&s->rng);
    for (unsigned i = 0; i < ARRAY_LEN(r->apply.steps); i++) {
        machine_step_init(&r->apply.steps[i], rng_next(&s->rng));
        r->apply.steps[i].bytes_max = s->o.view_bytes_max;
        r->apply.steps[i].pause.interval = s->o.pause_interval;
        r->apply.steps[i].peek =
            (struct peek){s->o.peek, s->o.peek_arg, r->group, s->o.peek_expect};
    }
    proposals_init(&r->proposals, s->o.entry_bytes_max);
    reads_init(&r->reads);
    /* A piece that an earlier process asked for shall not be taken for ours. */
    r->receive.ask = rng_next(&s->rng) >> 1;
    return r;
}

void replica_free(struct shard *s, struct replica *r)
{
    struct read_list *lists[] = {&r->reads.next, &r->reads.asking,
                                 &r->reads.ready};

    pause_cancel(&applying_step(&r->apply)->pause);
    spill_end(&r->apply.spill);
    blob_unref(r->apply.paused_entry);
    for (unsigned i = 0; i < ARRAY_LEN(lists); i++) {
        struct read *x;
        while ((x = read_list_pop(lists[i])))
            read_free(&s->read_pool, x);
    }
    if (s->near[r->group % NEAR_GROUPS] == r)
        s->near[r->group % NEAR_GROUPS] = NULL;
    s->events->released(s, r);
    group_free(r->raft);
    buf_release(&r->members);
    machine_release(&r->machine);
    for (unsigned i = 0; i < ARRAY_LEN(r->apply.steps); i++)
        machine_step_release(&r->apply.steps[i]);
    free(r->apply.settled);
    buf_release(&r->apply.results);
    proposals_release(&r->proposals);
    snapshots_send_release(r);
    snapshots_receive_release(r);
    free(r->switching_files);
    free(r);
}

/* A running replica is quarantined only for its store, so its log is intact. */
static struct remains remains_of(const struct replica *r)
{
    uint64_t index = group_last(r->raft);
    const struct group_entry *last = group_entry_at(r->raft, index);

    return (struct remains){.last_index = index,
                            .last_term = last ? last->term : r->applied_term,
                            .applied = r->applied, .store_damaged = true};
}

void replica_stop(struct shard *s, struct replica *r, enum replica_mode mode,
                  const char *reason, struct effects *fx)
{
    struct answering a = {s, r, fx};

    log_write(mode == REPLICA_DROPPED ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR,
              "replica_stopped", "group=%u replica=%lu mode=%d reason=\"%s\"",
              r->group, (unsigned long)r->id, (int)mode, reason);
    if (mode == REPLICA_QUARANTINED && r->raft && r->mode == REPLICA_SERVING)
        r->remains = remains_of(r);
    r->mode = mode;
    r->rest.heartbeat = (instant){0};
    r->rest.rests = false;
    if (!PLANTED(STOPPED_PULSES_ON))
        shard_unquiesce(s);
    snprintf(r->reason, sizeof r->reason, "%s", reason);
    apply_cancel(s, r, fx);
    s->events->deposed(s, r, fx);
    /* What was proposed may be decided by the others. */
    proposals_jumped(&r->proposals, UINT64_MAX, s->events->decided, &a);
    r->done_seq = r->proposals.done;
    r->role = GROUP_FAILED;
    r->leader = 0;
    r->restart_at = INSTANT_NEVER;
    snapshots_end(s, r, r->send.to, fx);
    if (snapshot_install_is_out(&r->receive)) {
        r->switching = r->receive.token;
        r->switching_files = r->receive.files;
        r->receive.files = NULL;
    }
    snapshots_send_release(r);
    snapshots_receive_release(r);
    s->dead = xrealloc(s->dead, (s->n_dead + 1) * sizeof(void *));
    s->dead[s->n_dead++] = r->raft;
    r->raft = NULL;
    replica_publish_term(s, r);
}

/* Returns true if the group is known to have no majority without `r`. */
static bool is_indispensable(const struct shard *s, const struct replica *r)
{
    const struct members *m = group_members(r->raft);
    unsigned others = 0;

    if (r->role != GROUP_LEADER)
        return members_sole_voter(m, r->id);
    for (unsigned i = 0; i < m->n; i++) {
        uint64_t id = m->v[i].replica;
        instant heard = id == r->id ? (instant){0} : group_heard(r->raft, id);
        others += members_is_voter(m, id) && heard.ms &&
                  s->now.ms < heard.ms + 2 * s->o.election.ms;
    }
    return others <= members_voters(m) / 2;
}

bool replica_tolerates(const struct shard *s, struct replica *r, enum status st)
{
    if ((st != STATUS_CORRUPT && st != STATUS_IO_ERROR) || !r->raft ||
        !is_indispensable(s, r))
        return false;
    if (st == STATUS_IO_ERROR)
        r->read_errors_until = instant_add(s->now, MS(READ_ERROR_SHOWN_MS));
    else if (!replica_has_bad_block(r))
        snapshots_found_damage(s, r);
    return true;
}

static void restart_in(struct shard *s, struct replica *r, unsigned ms)
{
    r->restart_at = instant_add(s->now, MS(ms));
    shard_wake_by(&s->next_stall, r->restart_at);
}

static void forget_old_errors(const struct shard *s, struct replica *r)
{
    if (instant_since(s->now, r->disk_error_at).ms > FORGIVEN_MS)
        r->disk_errors = 0;
}

void replica_retry(struct shard *s, struct replica *r, const char *reason,
                   struct effects *fx)
{
    replica_stop(s, r, REPLICA_FAILED, reason, fx);
    forget_old_errors(s, r);
    r->disk_error_at = s->now;
    r->reopen = true;
    restart_in(s, r, RESTART_MS << MIN_OF(r->disk_errors, RETRY_DOUBLINGS));
    r->disk_errors++;
}

void replica_unwritable(struct shard *s, struct replica *r, struct effects *fx)
{
    r->reopens++;
    replica_retry(s, r, "the store cannot be written", fx);
}

void replica_unreadable(struct shard *s, struct replica *r, enum status st,
                        const char *reason, struct effects *fx)
{
    if (st == STATUS_IO_ERROR)
        replica_retry(s, r, reason, fx);
    else
        replica_stop(s, r, REPLICA_QUARANTINED, reason, fx);
}

bool replica_reopen(struct shard *s, struct replica *r)
{
    if (!r->reopen ||
        (r->mode != REPLICA_FAILED && r->mode != REPLICA_QUARANTINED))
        return false;
    r->mode = REPLICA_FAILED;
    if (!r->restarting)
        restart_in(s, r, 0);
    return true;
}

static const char refused_why[] =
    "this node's data directory is an older copy, or another copy is running";

void replica_refuse_all(struct shard *s, bool removed, struct effects *fx)
{
    const char *why =
        removed ? "this node was removed from its cluster" : refused_why;

    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        if (r->raft) {
            replica_stop(s, r, REPLICA_REFUSED, why, fx);
        } else if (r->mode == REPLICA_FAILED) {
            r->mode = REPLICA_REFUSED; /* it does not begin again */
            snprintf(r->reason, sizeof r->reason, "%s", why);
            r->restart_at = INSTANT_NEVER;
        }
    }
    /* No peer will announce the next leaders. Do not let requests wait for this
     * node to lead again. */
    for (unsigned i = 0; i < s->map->n_groups; i++)
        if (s->hints[i].node == s->o.node)
            shard_hint_set(s, (int)i, 0, s->hints[i].term);
}

void replica_bury(struct shard *s)
{
    for (unsigned i = 0; i < s->n_dead; i++)
        group_free(s->dead[i]);
    s->n_dead = 0;
}

/* Take over what the store says; false when it contradicts itself. */
static bool load(struct shard *s, struct replica *r,
                 const struct replica_restore *o)
{
    const struct group_record *g = &o->record;

    if (o->empty) /* a snapshot will bring it a state */
        return true;
    if (machine_load(&r->machine, o->slots, o->map) != STATUS_OK ||
        machine_load_kept(&r->machine, o->kept) != STATUS_OK)
        return false;
    replica_reown(r);
    r->applied = r->committed = g->applied_index;
    r->applied_term = g->applied_term;
    r->change_index = g->change_index;
    buf_clear(&r->members);
    buf_append(&r->members, g->members.data, g->members.size);
    r->applied_clock_ms = r->clock.last_ms = g->clock_ms;
    r->version_offset = r->machine.version_offset;
    r->flushed = o->flushed;
    s->events->reset(r);
    return true;
}

/* Leaves `applied` and `flushed` at 0, because the node's log does not match
 * them. A data group's state is loaded for recover_claim(). */
static void load_remains(struct replica *r, const struct replica_restore *o)
{
    struct reader entries = reader_of(buf_slice(&o->salvage->entries));
    struct remains *x = &r->remains;
    struct wal_entry e;

    if (r->group && (machine_load(&r->machine, o->slots, o->map) ||
                     machine_load_kept(&r->machine, o->kept))) {
        x->store_damaged = true;
        return;
    }
    replica_reown(r);
    x->applied = o->record.applied_index;
    x->last_index = o->salvage->last_index;
    x->last_term = o->salvage->last_term;
    x->entries_lost = o->salvage->lost;
    x->last_clock_ms = r->applied_clock_ms = o->record.clock_ms;
    while (wal_salvage_next(&entries, &e))
        if (e.type == ENTRY_COMMAND)
            x->last_clock_ms =
                MAX_OF(x->last_clock_ms, entry_reader_of(e.data).clock_ms);
}

void replica_follow_map(struct shard *s, struct replica *r)
{
    const struct map_group *g = map_group_find(s->map, r->group);
    bool sealed = g && g->sealed && !PLANTED(SEALED_VOTES);

    if (sealed != r->sealed) {
        shard_unquiesce(s);
        s->next_deadline = (instant){0};
    }
    r->sealed = sealed;
    r->settle = g ? g->settle : 0;
    replica_publish_term(s, r);
}

void replica_start(struct shard *s, struct replica *r,
                   const struct replica_restore *o, struct effects *fx)
{
    struct group_options options = {
        .group = r->group,
        .replica = r->id,
        .seed = rng_next(&s->rng),
        .election = s->o.election,
        .heartbeat = s->o.heartbeat,
        .budget = &s->tail_budget,
        .inflight_bytes_max = budget(BUDGET_ENTRIES_IN_FLIGHT),
        .trailing = s->o.log_trailing,
    };

    r->restarting = r->inspect.reopening = false;
    r->reopen = o->later || o->unopened;
    r->remains = (struct remains){0};
    r->store_bytes = o->store_bytes;
    replica_follow_map(s, r);
    if (o->refused) {
        if (!o->broken)
            r->flushed = o->flushed;
        replica_stop(s, r, REPLICA_REFUSED, refused_why, fx);
        return;
    }
    r->applied_clock_at = s->now;
    if (o->later && o->disk_error) {
        replica_retry(s, r, o->broken, fx);
        return;
    }
    if (o->later) {
        replica_stop(s, r, REPLICA_FAILED, "the store cannot be opened", fx);
        restart_in(s, r, OPEN_AGAIN_MS);
        return;
    }
    if (o->broken) {
        r->remains.store_damaged = o->store_damaged;
        if (o->salvage)
            load_remains(r, o);
        replica_stop(s, r, o->lost ? REPLICA_LOST : REPLICA_QUARANTINED,
                     o->broken, fx);
        return;
    }
    if (!load(s, r, o)) {
        r->remains.store_damaged = true;
        replica_stop(s, r, REPLICA_QUARANTINED,
                     "the store's records are damaged", fx);
        return;
    }
    r->mode = REPLICA_SERVING;
    r->flushing = false;
    replica_forget_failures(r);
    r->restart_at = INSTANT_NEVER;
    options.retention = retention_of(s, r);
    r->raft = group_new(&options);
    /* Promises are not stored, and the map may be older than the last one. */
    if (!PLANTED(LEASE_VOTES_AT_START))
        group_promise(r->raft, instant_add(s->now, MS(LEASE_PROMISE_MS)));
    if (group_start(r->raft, s->now, &o->raft, &s->raft_fx) != STATUS_OK) {
        group_effects_clear(&s->raft_fx);
        replica_stop(s, r, REPLICA_QUARANTINED,
                     "log and store contradict each other", fx);
        r->remains = (struct remains){.store_damaged = true};
        return;
    }
    r->role = group_role(r->raft);
    r->term = group_term(r->raft);
    s->events->role(s, r);
    replica_carry(s, r, fx);
}

/* A term has one leader. The first one that a replica meets is no change. */
static void count_leader(struct shard *s, struct replica *r)
{
    if (!r->leader || r->term == r->seen.led_term)
        return;
    s->counts.leader_changes += r->seen.led_term != 0;
    r->seen.led_term = r->term;
}

static void on_role(struct shard *s, struct replica *r,
                    const struct group_effect *e, struct effects *fx)
{
    bool led = r->role == GROUP_LEADER;
    int place = shard_place_of(s, r->group);

    r->role = e->role.role;
    r->term = e->role.term;
    r->leader = e->role.leader;
    count_leader(s, r);
    r->rest.heartbeat = (instant){0};
    r->rest.quiet_since = s->now;
    r->rest.rests = false;
    if (led != (r->role == GROUP_LEADER))
        r->trouble[0] = 0;
    if (!led && r->role == GROUP_LEADER) {
        r->lead_floor = group_last(r->raft);
        r->lead_seq = r->proposals.open.seq;
        r->led_since = s->now;
        clock_lead(&r->clock, s->now);
        s->gossip_now = true;
        log_info("group_leader", "group=%u term=%lu", r->group,
                 (unsigned long)r->term);
    }
    if (led != (r->role == GROUP_LEADER))
        s->events->role(s, r);
    if (led && r->role != GROUP_LEADER) {
        log_info("group_deposed", "group=%u term=%lu", r->group,
                 (unsigned long)r->term);
        shard_unquiesce(s);
        s->events->deposed(s, r, fx);
    }
    if (r->leader && place != NO_PLACE) {
        shard_hint_set(s, place, replica_leader_node(s, r), r->term);
        s->leader_changes++; /* even if gossip came first: we route by `r` */
        s->next_follow = s->now;
    }
    shard_mark(s, r);
}

/* How long the batches took that are committed by now. */
static void count_commits(struct shard *s, const struct replica *r,
                          uint64_t index)
{
    const struct proposals *p = &r->proposals;

    for (unsigned i = 0; i < p->count; i++) {
        const struct batch *b =
            &p->flight[(p->head + i) % BATCHES_IN_FLIGHT_MAX];
        if (b->index > r->committed && b->index <= index && b->term == r->term)
            latency_buckets_add(&s->counts.commit, s->stamp - b->stamp);
    }
}

static void on_commit(struct shard *s, struct replica *r, uint64_t index,
                      struct effects *fx)
{
    count_commits(s, r, index);
    if (index > r->committed)
        r->committed = index;
    shard_mark(s, r); /* reads may start, batches be submitted */
    apply_committed(s, r, fx);
}

static void carry_persist(struct replica *r, const struct group_effect *e,
                          struct effects *fx)
{
    struct effect *out;

    switch (e->type) {
    case GROUP_PERSIST_VOTE:
        out = effects_add(fx, EFFECT_PERSIST_VOTE, r->group);
        out->persist_vote.seq = e->persist_vote.seq;
        out->persist_vote.term = e->persist_vote.term;
        out->persist_vote.vote = e->persist_vote.vote;
        break;
    case GROUP_PERSIST_TRUNCATE:
        if (PLANTED(NO_TRUNCATE_RECORD))
            break;
        out = effects_add(fx, EFFECT_PERSIST_TRUNCATE, r->group);
        out->persist_truncate.seq = e->persist_truncate.seq;
        out->persist_truncate.from = e->persist_truncate.from;
        break;
    default:
        assert(e->type == GROUP_PERSIST_ENTRIES);
        out = effects_add(fx, EFFECT_PERSIST_ENTRIES, r->group);
        out->persist_entries.seq = e->persist_entries.seq;
        out->persist_entries.first = e->persist_entries.first;
        out->persist_entries.n = e->persist_entries.n;
        out->persist_entries.raft = r->raft;
        break;
    }
}

/* A replica has lost what it had acknowledged, or has it back. */
static void on_forgot(struct shard *s, struct replica *r,
                      const struct group_effect *e)
{
    uint32_t node = shard_node_of(s, r->group, e->forgot.replica);
    bool back = e->forgot.has == e->forgot.had;

    log_write(back ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR,
              back ? "replica_whole" : "replica_forgot",
              "group=%u node=%u acknowledged=%lu has=%lu", r->group,
              node, (unsigned long)e->forgot.had,
              (unsigned long)e->forgot.has);
    r->trouble[0] = 0;
    if (!back)
        snprintf(r->trouble, sizeof r->trouble,
                 "node %u has lost entries that it had acknowledged, and is "
                 "receiving them again", node);
}

static void carry_one(struct shard *s, struct replica *r,
                      struct group_effect *e, struct effects *fx)
{
    struct effect *out;

    switch (e->type) {
    case GROUP_PERSIST_VOTE:
    case GROUP_PERSIST_TRUNCATE:
    case GROUP_PERSIST_ENTRIES:
        carry_persist(r, e, fx);
        break;
    case GROUP_SEND:
        if (!r->sealed)
            peers_send_raft(s, e->send.message);
        break;
    case GROUP_COMMIT:
        on_commit(s, r, e->commit.index, fx);
        break;
    case GROUP_ROLE:
        on_role(s, r, e, fx);
        break;
    case GROUP_MEMBERS:
        log_info("group_members", "group=%u members=%u index=%lu committed=%d",
                 r->group, e->members.members.n,
                 (unsigned long)e->members.index, e->members.committed);
        reads_restart(&r->reads);
        shard_mark(s, r);
        break;
    case GROUP_SNAPSHOT_WANTED:
        snapshots_wanted(s, r, e->snapshot_wanted.to,
                         e->snapshot_wanted.index, fx);
        break;
    case GROUP_SNAPSHOT_END:
        snapshots_end(s, r, e->snapshot_end.to, fx);
        break;
    case GROUP_INSTALL:
        snapshots_install(s, r, e, fx);
        break;
    case GROUP_LOG_READ:
        out = effects_add(fx, EFFECT_LOG_READ, r->group);
        out->log_read.token = e->log_read.token;
        out->log_read.from = e->log_read.index;
        out->log_read.n = e->log_read.n;
        break;
    case GROUP_TRANSFER_END:
        log_info("group_transfer_end", "group=%u ok=%d", r->group,
                 e->transfer_end.ok);
        shard_mark(s, r);
        break;
    case GROUP_FORGOT:
        on_forgot(s, r, e);
        break;
    case GROUP_STOPPED:
        break; /* replica_carry() deals with it last */
    }
}

/* Raft stopped itself. What is on disk is whole: begin again from it, more and
 * more seldom. After a message that does not fit not for ever; but for a
 * snapshot there may be no space for days. */
static void restart_later(struct shard *s, struct replica *r, bool installing)
{
    unsigned doubled = MIN_OF(r->restarts, RESTARTS_MAX - 1u);

    if (r->restarts == RESTARTS_MAX && !installing)
        return;
    restart_in(s, r, RESTART_MS << doubled);
    r->restarts = doubled + 1;
}

void replica_restart_if_due(struct shard *s, struct replica *r,
                            struct effects *fx)
{
    if (r->mode == REPLICA_FAILED && !r->raft &&
        r->apply.state == APPLY_IDLE && !r->switching &&
        instant_reached(s->now, r->restart_at)) {
        r->restart_at = INSTANT_NEVER;
        r->restarting = true;
        effects_add(fx, EFFECT_RESTART, r->group)->restart.reopen = r->reopen;
        if (r->reopen) { /* no more than that is certain */
            r->applied = r->flushed;
            r->unflushed_bytes = 0;
            r->unflushed_work = MS(0);
            r->era++;
        }
    }
}

void replica_carry(struct shard *s, struct replica *r, struct effects *fx)
{
    struct group_effects *list = &s->raft_fx;
    bool installing = r->mode == REPLICA_INSTALLING;
    const char *stopped = NULL;

    /* Carrying out may call the group again, which appends. */
    for (unsigned i = 0; i < list->n; i++) {
        struct group_effect e = list->v[i];
        if (e.type == GROUP_STOPPED)
            stopped = e.stopped.reason;
        else
            carry_one(s, r, &e, fx);
        if (!r->raft)
            break;
    }
    group_effects_clear(list);
    if (stopped && r->raft) {
        replica_stop(s, r, REPLICA_FAILED, stopped, fx);
        restart_later(s, r, installing);
    }
    if (!r->raft)
        return;
    replica_publish_term(s, r);
    r->deadline = group_deadline(r->raft); /* a seal may be taken off */
    if (!r->sealed)
        shard_wake_by(&s->next_deadline, r->deadline);
}

/* ---- flushing: so that the log can be cut ---- */

/* Out of service, and nothing but the operator brings it back. What it has is
 * kept for him, but is no reason for the node's log to grow. */
static bool rests(const struct replica *r)
{
    return !r->raft && !r->restarting && !r->switching &&
           r->restart_at.ms == INSTANT_NEVER.ms &&
           r->apply.state == APPLY_IDLE;
}

static bool may_flush(const struct shard *s, const struct replica *r)
{
    return (r->raft ? r->mode == REPLICA_SERVING : rests(r)) && !r->flushing &&
           r->applied > r->flushed && instant_reached(s->now, r->flush_again);
}

void replica_flush(struct shard *s, struct replica *r, enum flush_cause cause,
                   struct effects *fx)
{
    if (!may_flush(s, r))
        return;
    s->counts.flushes[cause]++;
    r->flushing = true;
    r->unflushed_bytes = 0;
    r->unflushed_work = MS(0);
    effects_add(fx, EFFECT_FLUSH, r->group);
}

/* A start replays all of a shard's groups on one thread, so their work adds up.
 * Flushes those that have at least the average. */
static void flush_for_work(struct shard *s, struct effects *fx)
{
    uint64_t sum = 0, n = 0;

    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        if (r->unflushed_work.ms && may_flush(s, r)) {
            sum += r->unflushed_work.ms;
            n++;
        }
    }
    if (sum < UNFLUSHED_WORK_MS || PLANTED(WORK_UNFLUSHED))
        return;
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i]->unflushed_work.ms * n >= sum)
            replica_flush(s, s->replicas[i], FLUSH_FOR_SIZE, fx);
}

bool replica_flush_due(struct shard *s, struct effects *fx)
{
    struct replica *largest = NULL;
    uint64_t sum = 0, most = 0;

    flush_for_work(s, fx);
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        if (r->unflushed_bytes >= s->o.group_flush_bytes)
            replica_flush(s, r, FLUSH_FOR_SIZE, fx);
        sum += r->unflushed_bytes;
        if (r->unflushed_bytes > most && may_flush(s, r)) {
            most = r->unflushed_bytes;
            largest = r;
        }
    }
    if (!largest || sum <= s->o.node_flush_bytes)
        return false;
    replica_flush(s, largest, FLUSH_FOR_SIZE, fx);
    return true;
}

/* Gives the last entry that may go. */
static uint64_t release(const struct replica *r, enum log_keep keep,
                        struct effects *fx)
{
    uint64_t index = group_first(r->raft) - 1;

    if (keep == KEEP_SNAPSHOTS)
        index = MAX_OF(index, group_spare(r->raft));
    if (keep == KEEP_NOTHING)
        index = r->flushed;
    index = retention_release(r, index, fx);
    group_abandon(r->raft, index);
    return index;
}

/* What is not in the store and cannot be read is damage; more of it comes to
 * light at the next start, which finds that the log begins too late. */
static void give_log_up(struct replica *r, uint64_t index, struct effects *fx)
{
    log_error("log_given_up", "group=%u index=%lu why=\"it cannot be read\"",
              r->group, (unsigned long)index);
    effects_add(fx, EFFECT_RELEASE, r->group)->release.index = index;
    if (r->applied) /* it has run, so its log was not salvaged */
        r->remains = (struct remains){0};
    if (r->mode != REPLICA_FAILED)
        return;
    r->mode = REPLICA_QUARANTINED;
    snprintf(r->reason, sizeof r->reason, "its log cannot be read");
}

static enum flush_cause cause_of(const struct event *e)
{
    if (e->flush_wanted.deletes)
        return FLUSH_FOR_DELETES;
    return e->flush_wanted.pinned ? FLUSH_FOR_LOG : FLUSH_FOR_MEMORY;
}

/* Who rests needs of its log only what its store has not; nobody else gets
 * anything of it. */
static void resting_lets_go(struct shard *s, struct replica *r,
                            const struct event *e, struct effects *fx)
{
    uint64_t index = e->flush_wanted.index;

    replica_flush(s, r, cause_of(e), fx);
    if (!e->flush_wanted.pinned || r->flushing)
        return;
    if (r->flushed)
        retention_release(r, r->flushed, fx);
    if (index <= r->flushed && r->flushed)
        return;
    if (e->flush_wanted.unreadable)
        give_log_up(r, index, fx);
    else
        effects_add(fx, EFFECT_REWRITE, r->group);
}

/* The store's memory is full, or entries of an idle group keep the whole
 * node's log alive. */
void replica_on_flush_wanted(struct shard *s, const struct event *e,
                             struct effects *fx)
{
    uint32_t group = e->flush_wanted.group;
    enum log_keep keep = e->flush_wanted.keep;
    struct replica *r = shard_find(s, group);
    bool runs = r && r->raft;
    /* Another flush would not free this entry. Index 0 stands for all. */
    bool flushed = runs && e->flush_wanted.pinned && e->flush_wanted.index &&
                   e->flush_wanted.index <= r->flushed;

    if (r && rests(r)) {
        resting_lets_go(s, r, e, fx);
        return;
    }
    /* An idle group retains its last entry without a time limit. */
    if (keep == KEEP_TRAILING && runs && retention_is_large(s, r) &&
        group_first(r->raft) == group_last(r->raft))
        keep = KEEP_SNAPSHOTS;
    /* Without waiting for another flush, if one was enough. */
    if (e->flush_wanted.pinned && keep != KEEP_TRAILING && runs &&
        r->mode == REPLICA_SERVING &&
        release(r, keep, fx) >= e->flush_wanted.index)
        return;
    /* A flush frees no retained entry, and there are too many to rewrite. */
    if (flushed && retention_is_large(s, r) &&
        e->flush_wanted.index >= group_first(r->raft))
        return;
    if (flushed &&
        retention_release_replicated(s, r, fx) >= e->flush_wanted.index)
        return;
    /* What is flushed or cannot be, or belongs to a replica that does nothing
     * more here, is not going to move by itself. */
    if (e->flush_wanted.pinned &&
        (!runs || r->applied <= r->flushed || r->flush_fails ||
         (flushed && keep == KEEP_TRAILING))) {
        /* What stayed for a replica that was behind may go by now: nothing
         * else asks once the group is idle, or is led by another. */
        if (runs && r->mode == REPLICA_SERVING) {
            group_flushed(r->raft, s->now, r->flushed, &s->raft_fx);
            replica_carry(s, r, fx);
        }
        if (r && r->raft && r->mode == REPLICA_SERVING)
            release(r, keep, fx);
        effects_add(fx, EFFECT_REWRITE, group);
        return;
    }
    if (r)
        replica_flush(s, r, cause_of(e), fx);
}

void replica_forget_failures(struct replica *r)
{
    if (r->flush_fails)
        r->trouble[0] = 0;
    r->flush_fails = false;
}

/* It serves on until its memory is used up (apply.c): the error may pass, and
 * the other replicas may have it too, or be down. */
static void note_flush(struct replica *r, enum status status)
{
    replica_forget_failures(r);
    if (status == STATUS_OK || status == STATUS_STALLED ||
        status == STATUS_DISK_FULL || status == STATUS_CANCELLED)
        return;
    r->flush_fails = true;
    snprintf(r->trouble, sizeof r->trouble, "the store cannot be flushed (%s)",
             status_name(status));
}

void replica_on_flushed(struct shard *s, const struct event *e,
                        struct effects *fx)
{
    struct replica *r = shard_find(s, e->flushed.group);

    if (!r)
        return;
    r->flushing = false;
    if (e->flushed.bytes)
        r->store_bytes = e->flushed.bytes;
    if (e->flushed.status != STATUS_OK)
        r->flush_again = instant_add(s->now, MS(FLUSH_AGAIN_MS));
    if (r->raft && r->mode == REPLICA_SERVING) {
        note_flush(r, e->flushed.status);
        if (!r->reopens && e->flushed.status == STATUS_CORRUPT &&
            replica_tolerates(s, r, STATUS_CORRUPT))
            replica_unwritable(s, r, fx); /* reopens it without compactions */
    }
    if (rests(r))
        r->flushed = MAX_OF(r->flushed, MIN_OF(e->flushed.index, r->applied));
    if (!r->raft || e->flushed.index <= r->flushed)
        return;
    r->reopens = 0;
    forget_old_errors(s, r);
    r->flushed =
        PLANTED(RELEASED_UNFLUSHED) ? r->applied : e->flushed.index;
    group_limit_replay(r->raft, retention_replay_max(r->store_bytes));
    group_flushed(r->raft, s->now, r->flushed, &s->raft_fx);
    replica_carry(s, r, fx);
    /* While a snapshot is being installed the group already begins behind it,
     * but what is on disk has to stay until the log's RESET. */
    if (!r->raft || r->mode != REPLICA_SERVING)
        return;
    release(r, KEEP_TRAILING, fx);
}
