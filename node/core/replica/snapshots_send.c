/* snapshots_send.c - see snapshots.h: the leader's side. */
#include "node/core/shard_state.h"

#include "proto/base/log.h"
#include "raft/group_lag.h"

enum {
    RECEIVER_GONE_MS = 60000, /* an idle transfer is aborted after this */
    RECEIVER_QUIET_MS = 3000, /* idle timeout if another receiver is waiting */
    /* Replaces RECEIVER_QUIET_MS once the receiver has fetched the manifest. */
    RECEIVER_SLOW_MS = 15000,
    /* Leadership transfers to try before sending a damaged store. */
    TURNS = 16,
    /* Transfers to try per voter, if the group cannot commit meanwhile. */
    TURNS_EACH_IN_NEED = 2,
    TURN_MS = 3000,        /* the wait grows by this with each transfer */
    SEND_ERRORS_MAX = 4,   /* disk errors before another voter is tried */
};

_Static_assert(SNAPSHOT_FILES_MAX * sizeof(struct snapshot_file) <
                   FRAME_PAYLOAD_MAX,
               "a manifest is sent in one frame");

static bool is_quiet(const struct shard *s, const struct snapshot_send *send)
{
    uint64_t ms = send->listed ? RECEIVER_SLOW_MS : RECEIVER_QUIET_MS;

    return instant_since(s->now, send->asked_at).ms > ms;
}

bool snapshots_under_way(const struct shard *s, const struct replica *r)
{
    return r->checkpointing ||
           (r->send.state == SEND_SERVING && !is_quiet(s, &r->send));
}

static bool could_send(const struct shard *s, const struct replica *r,
                       uint64_t replica)
{
    return group_caught_up(r->raft, s->now, replica, UINT64_MAX) &&
           group_match(r->raft, replica) >= r->damage.wanted;
}

/* Tries to transfer leadership to the next voter, because the local store is
 * damaged. Returns false when all attempts are used up. */
static bool try_other_sender(struct shard *s, struct replica *r)
{
    const struct members *m = group_members(r->raft);
    struct snapshot_damage *d = &r->damage;
    uint64_t others[MEMBERS_MAX], heir;
    unsigned n = 0, there = 1;
    bool need;

    for (unsigned i = 0; i < m->n; i++) {
        uint64_t id = m->v[i].replica;
        if (m->v[i].role != MEMBER_VOTER || id == r->id || id == d->to)
            continue;
        others[n++] = id;
        there += could_send(s, r, id);
    }
    need = there < members_quorum(m);
    if (need && instant_since(s->now, r->led_since).ms < s->o.election.ms)
        return true; /* some voters may not have answered yet */
    if (!n || d->turns >= (need ? n * TURNS_EACH_IN_NEED : TURNS))
        return false;
    heir = others[d->turns++ % n];
    d->next = instant_add(s->now, MS((uint64_t)d->turns * TURN_MS));
    /* A transfer blocks writes, so skip a voter that cannot take over. */
    if (could_send(s, r, heir) && group_ready(r->raft, heir) &&
        group_transfer(r->raft, s->now, heir, &s->raft_fx) == STATUS_OK)
        log_warn("snapshot_left_to", "group=%u node=%u", r->group,
                 shard_node_of(s, r->group, heir));
    return true;
}

/* Forgets the attempts to find an undamaged snapshot sender, once the receiver
 * has caught up or left the group. */
static void forget_damage(struct replica *r)
{
    const struct snapshot_damage *d = &r->damage;

    if (d->to && r->role == GROUP_LEADER &&
        (!members_find(group_members(r->raft), d->to) ||
         group_match(r->raft, d->to) >= d->wanted))
        r->damage = (struct snapshot_damage){0};
}

void snapshots_wanted(struct shard *s, struct replica *r, uint64_t to,
                      uint64_t index, struct effects *fx)
{
    struct snapshot_send *send = &r->send;
    struct effect *e;

    /* Drop an idle receiver, which may be quarantined, in favor of this one. */
    if (send->state == SEND_SERVING && send->to != to && is_quiet(s, send)) {
        uint64_t quiet = send->to;
        snapshots_end(s, r, quiet, fx);
        group_snapshot_failed(r->raft, s->now, quiet, &s->raft_fx);
    }
    forget_damage(r);
    if (r->send_errors >= SEND_ERRORS_MAX &&
        group_transfer(r->raft, s->now, 0, &s->raft_fx) == STATUS_OK)
        r->send_errors = 0;
    /* Send one snapshot at a time, and avoid sending a damaged store. Raft will
     * request the snapshot again. */
    if (send->state != SEND_NONE || r->checkpointing ||
        (r->damage.to && (!instant_reached(s->now, r->damage.next) ||
                          try_other_sender(s, r)))) {
        group_snapshot_failed(r->raft, s->now, to, &s->raft_fx);
        return;
    }
    *send = (struct snapshot_send){
        .state = SEND_CHECKPOINTING,
        .to = to,
        .token = ++s->next_token,
        .asked_at = s->now,
        .wanted = index,
        .manifest = send->manifest,
        .unread = r->damage.to ||
                  !(r->bad_block.in_checkpoint.ms || send->scrub_next),
        .verify = !r->damage.to,
    };
    log_info("snapshot_wanted", "group=%u to_node=%u index=%lu", r->group,
             shard_node_of(s, r->group, to), (unsigned long)index);
    r->checkpointing++;
    e = effects_add(fx, EFFECT_CHECKPOINT, r->group);
    e->checkpoint.token = send->token;
    e->checkpoint.as_it_is = send->unread;
    if (r->damage.to)
        log_error("snapshot_damaged", "group=%u to_node=%u why=\"no other "
                  "replica has sent an intact snapshot\"", r->group,
                  shard_node_of(s, r->group, to));
    r->damage = (struct snapshot_damage){0};
}

bool shard_wants_checkpoint(struct shard *s, uint32_t group, uint64_t token)
{
    const struct replica *r = shard_find(s, group);

    if (r && r->inspect.token == token)
        return inspect_is_wanted(s, r);
    return r && r->role == GROUP_LEADER && r->send.token == token;
}

void snapshots_end(struct shard *s, struct replica *r, uint64_t to,
                   struct effects *fx)
{
    struct snapshot_send *send = &r->send;
    struct effect *e;

    if (send->state == SEND_NONE || send->to != to)
        return;
    if (send->state == SEND_SERVING) {
        e = effects_add(fx, EFFECT_CHECKPOINT_DROP, r->group);
        e->checkpoint.token = send->token;
    }
    send->state = SEND_NONE; /* a pending checkpoint is dropped later */
    log_info("snapshot_end", "group=%u to_node=%u", r->group,
             shard_node_of(s, r->group, to));
}

void snapshots_drop_checkpoint(const struct event *e, struct effects *fx)
{
    struct effect *out;

    if (e->checkpoint.status != STATUS_OK)
        return;
    out = effects_add(fx, EFFECT_CHECKPOINT_DROP, e->checkpoint.group);
    out->checkpoint.token = e->checkpoint.token;
}

static void stop_serving(struct shard *s, struct replica *r, struct effects *fx)
{
    uint64_t to = r->send.to;

    snapshots_end(s, r, to, fx);
    group_snapshot_failed(r->raft, s->now, to, &s->raft_fx);
    replica_carry(s, r, fx);
}

void snapshots_found_damage(const struct shard *s, struct replica *r)
{
    log_error("store_damaged", "group=%u", r->group);
    r->bad_block.in_checkpoint = s->now;
}

/* Records whether the last checkpoint found the store damaged, even if the
 * snapshot that it was made for has been cancelled. */
static void learn(const struct shard *s, struct replica *r, enum status st)
{
    struct snapshot_send *send = &r->send;

    r->send_errors += st == STATUS_IO_ERROR;
    if (st == STATUS_WRONG_VERSION)
        send->scrub_next = true;
    if (st == STATUS_OK && !send->unread)
        r->bad_block.in_checkpoint = (instant){0};
    if (st != STATUS_CORRUPT || r->damage.to)
        return;
    snapshots_found_damage(s, r);
    r->damage = (struct snapshot_damage){.to = send->to,
                                         .wanted = send->wanted};
}

static enum status check_file_count(const struct replica *r, unsigned files)
{
    if (files <= SNAPSHOT_FILES_MAX)
        return STATUS_OK;
    log_error("snapshot_too_large", "group=%u files=%u limit=%d why=\"the "
              "store has too many files; add groups to divide it\"", r->group,
              files, SNAPSHOT_FILES_MAX);
    return STATUS_TOO_LARGE;
}

void snapshots_on_checkpoint(struct shard *s, const struct event *e,
                             struct effects *fx)
{
    struct replica *r = shard_find(s, e->checkpoint.group);
    struct snapshot_send *send = r ? &r->send : NULL;
    struct members members = {0};
    enum status st = e->checkpoint.status;
    bool last = r && r->raft && send->token == e->checkpoint.token;

    if (last)
        learn(s, r, st);
    if (e->checkpoint.served) {
        if (last && send->state == SEND_SERVING)
            stop_serving(s, r, fx);
        return;
    }
    if (r && r->checkpointing)
        r->checkpointing--;
    if (!last || send->state != SEND_CHECKPOINTING) {
        snapshots_drop_checkpoint(e, fx);
        return;
    }
    if (st == STATUS_OK)
        st = check_file_count(r, e->checkpoint.n_files);
    if (st == STATUS_OK)
        st = members_decode(e->checkpoint.members, &members);
    send->asked_at = s->now; /* the idle timeout starts now */
    /* Set this even on failure, so that snapshots_end() drops the
     * checkpoint. */
    send->state = SEND_SERVING;
    if (st == STATUS_OK) {
        /* Reset the count of store reopenings: a checkpoint proves that
         * flushing works. */
        r->reopens = 0;
        send->index = e->checkpoint.index;
        send->n_files = e->checkpoint.n_files;
        buf_clear(&send->manifest);
        manifest_encode(&send->manifest, e->checkpoint.index,
                        e->checkpoint.term, e->checkpoint.members_index,
                        e->checkpoint.members, e->checkpoint.files,
                        e->checkpoint.n_files);
        st = group_snapshot_ready(r->raft, s->now, send->to, send->index,
                                  e->checkpoint.term, &members,
                                  e->checkpoint.members_index, &s->raft_fx);
    }
    if (st != STATUS_OK) {
        log_warn("snapshot_failed", "group=%u status=%s", r->group,
                 status_name(st));
        send->state = SEND_NONE;
        snapshots_drop_checkpoint(e, fx);
        if (st != STATUS_NOT_FOUND)
            group_snapshot_failed(r->raft, s->now, send->to, &s->raft_fx);
    }
    replica_carry(s, r, fx);
    /* Handle a store that has stopped flushing now. Normally that shows when
     * writes fill its memory, but a group that needs the receiver for its
     * majority commits no writes. */
    if (e->checkpoint.halted && r->raft)
        replica_unwritable(s, r, fx);
}

bool snapshots_on_ask(struct shard *s, struct peer *p, struct slice body,
                      struct effects *fx)
{
    struct snapshot_ask ask;
    struct replica *r;
    struct snapshot_chunk reply;
    struct effect *e;

    if (!snapshot_ask_decode(body, &ask))
        return false;
    r = shard_find(s, ask.group);
    reply = (struct snapshot_chunk){
        .group = ask.group,
        .replica = ask.replica,
        .index = ask.index,
        .ask = ask.ask,
        .file = ask.file,
        .offset = ask.offset,
    };
    /* The receiver must fetch this checkpoint's manifest first. With that of
     * another checkpoint at the same index, it would mix the files of both. */
    if (!r || r->send.state != SEND_SERVING || r->send.to != ask.replica ||
        r->send.index != ask.index ||
        (ask.file != SNAPSHOT_MANIFEST && !r->send.listed) ||
        shard_node_of(s, ask.group, ask.replica) != p->node) {
        reply.status = STATUS_NOT_FOUND;
        snapshot_chunk_encode(peers_out(p, CHANNEL_BULK), &reply);
        return true;
    }
    r->send.asked_at = s->now;
    if (ask.file == SNAPSHOT_MANIFEST) {
        r->send.listed = true;
        reply.bytes = buf_slice(&r->send.manifest);
        snapshot_chunk_encode(peers_out(p, CHANNEL_BULK), &reply);
        return true;
    }
    r->send.pieces++;
    e = effects_add(fx, EFFECT_SERVE_CHUNK, ask.group);
    e->serve.token = r->send.token;
    e->serve.node = p->node;
    e->serve.shard = p->shard;
    e->serve.verify = r->send.verify;
    e->serve.ask = ask;
    e->serve.ask.size_max = MIN_OF(ask.size_max, (uint32_t)SNAPSHOT_PIECE);
    return true;
}

void snapshots_send_tick(struct shard *s, struct replica *r, struct effects *fx)
{
    forget_damage(r);
    /* End a snapshot whose receiver has stopped fetching, because it prevents
     * log truncation. */
    if (!r->raft || r->send.state != SEND_SERVING ||
        instant_since(s->now, r->send.asked_at).ms <= RECEIVER_GONE_MS)
        return;
    log_warn("snapshot_receiver_gone", "group=%u to_node=%u", r->group,
             shard_node_of(s, r->group, r->send.to));
    stop_serving(s, r, fx);
}

void snapshots_send_release(struct replica *r)
{
    buf_release(&r->send.manifest);
    r->send = (struct snapshot_send){0};
}
