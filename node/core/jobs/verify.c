/* verify.c - see verify.h. */
#include "node/core/jobs/verify.h"

#include <stdio.h>

#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"

enum {
    POLL_MS = 500,       /* polling interval while digests are awaited */
    /* Delay before a first or repeated pass over the data. */
    SOON_MS = 60000,
    ANSWER_MS = 60000,   /* replicas that take longer are left out */
    REST_MIN_MS = 50,
    /* A node's maximum read rate for verification. It assumes three replicas
     * per group, so a node digests three ranges for each that it proposes. */
    NODE_BYTES_PER_S = 8 << 20,
    DIGESTS_PER_PIECE = 3,
    SLOWEST = 16,        /* the rate may drop by this factor if time allows */
    PASS_SHARE = 4,      /* a pass aims for 1/4 of the time between passes */
};

void group_verify_release(struct group_verify *g)
{
    buf_release(&g->next);
    buf_release(&g->from);
}

static void wake_by(struct shard *s, instant t)
{
    shard_wake_by(&s->jobs->verify.next, t);
}

static instant in(const struct shard *s, uint64_t ms)
{
    return instant_add(s->now, MS(ms));
}

static bool wanted(const struct shard *s)
{
    return !s->o.no_verify && !s->stopping;
}

static uint64_t soon(const struct shard *s)
{
    return MIN_OF((uint64_t)SOON_MS, s->o.verify_every.ms);
}

/* ---- scheduling on the leader ---- */

static instant next_pass(const struct shard *s, const struct group_verify *g)
{
    return instant_add(g->began, s->o.verify_every);
}

/* Returns true if the replicas should be compared again ahead of schedule:
 * - Damage was found in a checkpoint. Only a comparison can show that the
 *   other replicas are sound, and get this one rebuilt.
 * - Digests differed without a majority in one of the last two passes. The
 *   earlier pass counts too, because the leader of the last one may have
 *   failed before it reached the disputed range. */
static bool is_suspect(const struct replica *r)
{
    const struct group_verify *g = &r->jobs->verify;

    return r->bad_block.in_checkpoint.ms > g->began.ms ||
           (g->heard_of_dispute.ms &&
            g->heard_of_dispute.ms >= g->began_before.ms);
}

/* Finishes the current range and schedules the next. */
static void end_piece(struct shard *s, struct replica *r)
{
    struct group_verify *g = &r->jobs->verify;

    g->state = VERIFY_IDLE;
    if (!g->knows) {
        g->due = in(s, soon(s)); /* restart from the first record */
    } else if (g->next.size) {
        g->due = s->now;
    } else {
        if (!g->differed)
            g->trouble[0] = 0;
        g->disputed &= g->undecided;
        g->again |= g->differed || g->disputed || is_suspect(r);
        g->due = g->again ? in(s, soon(s)) : next_pass(s, g);
        g->again = g->differed = g->undecided = false;
    }
    wake_by(s, g->due);
}

/* Returns the pause between ranges: the longest with which all groups led here
 * finish their passes in time. */
static uint64_t pause_ms(const struct shard *s)
{
    uint64_t least = s->o.verify_bytes * DIGESTS_PER_PIECE * 1000 *
                     s->o.shards / NODE_BYTES_PER_S;
    uint64_t pieces = 1, pause;

    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i]->role == GROUP_LEADER)
            pieces += s->replicas[i]->store_bytes / s->o.verify_bytes + 1;
    pause = MIN_OF(s->o.verify_every.ms / PASS_SHARE / pieces, SLOWEST * least);
    return MAX_OF(MAX_OF(pause, least), (uint64_t)REST_MIN_MS);
}

static void propose_verify(struct shard *s, struct replica *r,
                           struct effects *fx)
{
    struct verify_jobs *j = &s->jobs->verify;
    struct group_verify *g = &r->jobs->verify;
    struct operation o = {.op = OP_VERIFY, .argument = s->o.verify_bytes};

    if (g->knows)
        o.value = buf_slice(&g->next);
    if (!propose_own(s, r, &o, RECEIVER_NONE, fx)) {
        g->due = in(s, POLL_MS);
        wake_by(s, g->due);
        return;
    }
    g->state = VERIFY_ASKED;
    g->until = in(s, ANSWER_MS);
    j->rest = in(s, pause_ms(s));
    wake_by(s, j->rest);
}

/* ---- digests ---- */

static void encode(const struct verify_answer *a, uint32_t group,
                   struct buf *out)
{
    buf_u32(out, group);
    buf_u64(out, a->replica);
    buf_u64(out, a->index);
    buf_u64(out, a->records);
    buf_u64(out, a->sum);
}

static bool decode(struct slice body, uint32_t *group,
                   struct verify_answer *out)
{
    struct reader in = reader_of(body);

    *group = reader_u32(&in);
    out->replica = reader_u64(&in);
    out->index = reader_u64(&in);
    out->records = reader_u64(&in);
    out->sum = reader_u64(&in);
    return !in.failed && !reader_left(&in);
}

static void send_digest(struct shard *s, const struct replica *r, uint32_t node,
                        enum item_type type, const struct verify_answer *a)
{
    struct peer *p = node ? peers_with(s, node, r->group) : NULL;
    struct buf body = {0};

    if (!p)
        return;
    encode(a, r->group, &body);
    peers_tell(p, type, buf_slice(&body));
    buf_release(&body);
}

/* Returns the index in `answers` for `replica`: its own, a free one, or that of
 * a former member. Returns REPLICA_ROWS_MAX if there is none. */
static unsigned place_for(const struct replica *r, uint64_t replica)
{
    const struct group_verify *g = &r->jobs->verify;
    const struct members *list = group_members(r->raft);
    unsigned i = 0;

    while (i < g->n_answers && g->answers[i].replica != replica)
        i++;
    if (i < REPLICA_ROWS_MAX)
        return i;
    i = 0;
    while (i < g->n_answers && members_find(list, g->answers[i].replica))
        i++;
    return i;
}

/* Stores each replica's latest digest, which may arrive before the leader
 * itself has applied the entry that requested it. */
static void store_digest(struct shard *s, struct replica *r,
                         const struct verify_answer *a)
{
    struct group_verify *g = &r->jobs->verify;
    unsigned i = place_for(r, a->replica);

    if (i == REPLICA_ROWS_MAX)
        return;
    g->n_answers = MAX_OF(g->n_answers, i + 1);
    g->answers[i] = *a;
    wake_by(s, s->now);
}

static const struct verify_answer *answer_of(const struct group_verify *g,
                                             uint64_t replica)
{
    for (unsigned i = 0; i < g->n_answers; i++)
        if (g->answers[i].replica == replica &&
            g->answers[i].index == g->index)
            return &g->answers[i];
    return NULL;
}

static bool equal(const struct verify_answer *a, const struct verify_answer *b)
{
    return a->records == b->records && a->sum == b->sum;
}

/* Marks a failed read with a digest that matches no other replica's. */
static void set_unreadable(struct verify_answer *a)
{
    a->records = UINT64_MAX;
    a->sum = a->replica;
}

static bool is_unreadable(const struct verify_answer *a)
{
    return a->records == UINT64_MAX;
}

/* ---- comparing ---- */

/* Returns true if every reachable member has sent its digest. */
static bool complete(const struct shard *s, const struct replica *r)
{
    const struct group_verify *g = &r->jobs->verify;
    const struct members *list = group_members(r->raft);

    for (unsigned i = 0; i < list->n; i++)
        if (!answer_of(g, list->v[i].replica) &&
            (list->v[i].replica == r->id ||
             group_caught_up(r->raft, s->now, list->v[i].replica,
                             UINT64_MAX)))
            return false;
    return true;
}

/* Counts the voters whose digest equals `a`. */
static unsigned agree(const struct group_verify *g, const struct members *list,
                      const struct verify_answer *a)
{
    unsigned n = 0;

    for (unsigned i = 0; i < list->n; i++) {
        const struct verify_answer *b = answer_of(g, list->v[i].replica);
        n += list->v[i].role == MEMBER_VOTER && b && equal(a, b);
    }
    return n;
}

/* Returns the digest of a majority of the voters, or NULL. */
static const struct verify_answer *majority_digest(const struct group_verify *g,
                                                   const struct members *list)
{
    for (unsigned i = 0; i < list->n; i++) {
        const struct verify_answer *a = answer_of(g, list->v[i].replica);
        if (a && agree(g, list, a) >= members_quorum(list))
            return a;
    }
    return NULL;
}

/* Starts the quarantine of the replica whose digest `a` is in the minority. */
static void report_minority(struct shard *s, struct replica *r,
                            const struct verify_answer *a)
{
    struct group_verify *g = &r->jobs->verify;
    uint32_t node = shard_node_of(s, r->group, a->replica);

    log_error("replica_differs", "group=%u node=%u replica=%lu index=%lu",
              r->group, node, (unsigned long)a->replica,
              (unsigned long)a->index);
    g->differed = true;
    if (a->replica == r->id) {
        g->leaves = in(s, s->o.election.ms * 2);
        wake_by(s, s->now);
        return;
    }
    snprintf(g->trouble, sizeof g->trouble,
             "node %u's data differed from the other replicas', and was set "
             "aside", node);
    send_digest(s, r, node, ITEM_DIFFERS, a);
}

/* Tells the followers that digests differ and no majority agrees, so that the
 * next leader does not take a day to find that. The message is an ITEM_DIFFERS
 * for replica 0. */
static void announce_dispute(struct shard *s, struct replica *r)
{
    const struct members *list = group_members(r->raft);

    r->jobs->verify.heard_of_dispute = s->now;
    for (unsigned i = 0; i < list->n; i++)
        if (list->v[i].replica != r->id)
            send_digest(s, r, shard_node_of(s, r->group, list->v[i].replica),
                        ITEM_DIFFERS, &(struct verify_answer){0});
}

static void compare(struct shard *s, struct replica *r)
{
    struct group_verify *g = &r->jobs->verify;
    const struct members *list = group_members(r->raft);
    const struct verify_answer *good = majority_digest(g, list), *first = NULL;

    for (unsigned i = 0; i < list->n; i++) {
        const struct verify_answer *a = answer_of(g, list->v[i].replica);
        if (!a)
            continue;
        first = first ? first : a;
        if (good && !equal(a, good)) {
            report_minority(s, r, a);
        } else if (!good && !equal(a, first)) {
            g->differed = g->disputed = true;
            log_error("replicas_differ", "group=%u index=%lu why=\"no "
                      "majority agrees\"", r->group, (unsigned long)g->index);
        }
    }
    g->undecided |= !good;
    if (g->disputed && g->undecided)
        announce_dispute(s, r);
    end_piece(s, r);
}

/* ---- periodic work ---- */

/* Quarantines this replica. A leader first tries to transfer leadership. */
static void quarantine_self(struct shard *s, struct replica *r,
                            struct effects *fx)
{
    struct group_verify *g = &r->jobs->verify;
    char reason[sizeof r->reason];

    if (r->role == GROUP_LEADER && !instant_reached(s->now, g->leaves)) {
        /* The transfer is refused during another one, or if no replica is
         * ready; it is then retried after REST_MIN_MS. */
        if (group_transfer(r->raft, s->now, 0, &s->raft_fx) == STATUS_OK)
            log_info("differing_leader_hands_over", "group=%u", r->group);
        replica_carry(s, r, fx);
        wake_by(s, in(s, REST_MIN_MS));
        return;
    }
    g->leaves = (instant){0};
    if (g->unread) { /* not damage, but it lasts: ask to be replaced */
        r->disk_errors = REPLICA_DISK_ERRORS_MAX;
        r->disk_error_at = s->now;
        replica_retry(s, r, "the store cannot be read", fx);
        return;
    }
    snprintf(reason, sizeof reason,
             is_unreadable(&g->own)
                 ? "its store cannot be read (entry %lu)"
                 : "its data differs from the other replicas' (entry %lu)",
             (unsigned long)g->own.index);
    replica_stop(s, r, REPLICA_QUARANTINED, reason, fx);
    if (g->setting_aside)
        return;
    g->setting_aside = true;
    effects_add(fx, EFFECT_SET_ASIDE, r->group);
}

/* Advances the current comparison. Returns true if the next range may start. */
static bool advance(struct shard *s, struct replica *r)
{
    struct group_verify *g = &r->jobs->verify;
    bool late = instant_reached(s->now, g->until);

    if (g->state == VERIFY_COMPARING && (late || complete(s, r)))
        compare(s, r);
    else if (g->state == VERIFY_ASKED && late)
        end_piece(s, r); /* the proposal was lost */
    if (g->state != VERIFY_IDLE)
        wake_by(s, in(s, POLL_MS));
    return g->state == VERIFY_IDLE;
}

void verify_turn(struct shard *s, struct effects *fx)
{
    struct verify_jobs *j = &s->jobs->verify;
    struct replica *first = NULL;

    if (!instant_reached(s->now, j->next))
        return;
    j->next = INSTANT_NEVER;
    if (!wanted(s))
        return;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        struct group_verify *g = &r->jobs->verify;
        if (r->raft && g->leaves.ms)
            quarantine_self(s, r, fx);
        if (!r->raft || r->role != GROUP_LEADER || g->leaves.ms ||
            r->mode != REPLICA_SERVING || group_members(r->raft)->n < 2)
            continue;
        if (advance(s, r) &&
            (!first || g->due.ms < first->jobs->verify.due.ms))
            first = r;
    }
    if (!first)
        return;
    if (!instant_reached(s->now, first->jobs->verify.due))
        wake_by(s, first->jobs->verify.due);
    else if (!instant_reached(s->now, j->rest))
        wake_by(s, j->rest);
    else
        propose_verify(s, first, fx);
}

/* ---- computing the local digest ---- */

void verify_applied(struct shard *s, struct replica *r, struct effects *fx)
{
    const struct verify_ask *a = &r->machine.verify;
    struct group_verify *g = &r->jobs->verify;
    struct effect *e;

    if (!a->index || (a->index != r->applied && !PLANTED(VERIFY_LATE)))
        return;
    if (!a->from.size) {
        g->began_before = g->began;
        g->began = s->now;
    }
    g->gapless = !g->looking &&
                 (!a->from.size || (g->gapless && g->knows &&
                                    slice_equal(buf_slice(&a->from),
                                                buf_slice(&g->next))));
    g->knows = false;
    if (r->role == GROUP_LEADER) {
        g->state = VERIFY_COMPARING;
        g->index = a->index;
        g->until = in(s, ANSWER_MS);
        wake_by(s, in(s, POLL_MS));
    }
    if (g->looking)
        return; /* still digesting an earlier range, so skip this one */
    g->looking = true;
    g->own = (struct verify_answer){.replica = r->id, .index = a->index};
    buf_clear(&g->from);
    buf_append(&g->from, a->from.data, a->from.size);
    e = effects_add(fx, EFFECT_DIGEST, r->group);
    e->digest.from = buf_slice(&g->from);
    e->digest.bytes_max = a->bytes_max;
}

/* Passes the local digest, or the failure to read it, to the leader. A replica
 * that cannot read its store does not stop on its own: a snapshot may have
 * copied the damaged block to the others, and then all would stop. */
static void on_digest(struct shard *s, struct replica *r,
                      const struct event *e)
{
    struct group_verify *g = &r->jobs->verify;
    const bool unread = e->digest.status == STATUS_IO_ERROR;

    g->looking = false;
    if (!r->raft)
        return;
    if (e->digest.status != STATUS_OK)
        log_error("verify_failed", "group=%u status=%s", r->group,
                  status_name(e->digest.status));
    if (unread && !g->unread_in.ms)
        g->unread_in = g->began;
    /* A lack of resources never counts, and a disk error only in a second
     * pass. */
    if (unread ? g->unread_in.ms == g->began.ms
               : e->digest.status && e->digest.status != STATUS_CORRUPT)
        return;
    g->unread = unread;
    g->own.records = e->digest.records;
    g->own.sum = e->digest.sum;
    if (e->digest.status != STATUS_OK) {
        set_unreadable(&g->own);
        r->bad_block.in_digest |= !unread;
    } else if (g->own.index == r->machine.verify.index) {
        g->knows = true;
        buf_clear(&g->next);
        buf_append(&g->next, e->digest.next.data, e->digest.next.size);
        if (g->gapless && !g->next.size) {
            r->bad_block.in_digest = false;
            g->unread_in = (instant){0};
        }
    }
    if (r->role == GROUP_LEADER)
        store_digest(s, r, &g->own);
    else
        send_digest(s, r, replica_leader_node(s, r), ITEM_DIGEST, &g->own);
}

void verify_on_event(struct shard *s, const struct event *e)
{
    bool digest = e->type == EVENT_DIGEST;
    struct replica *r =
        shard_find(s, digest ? e->digest.group : e->set_aside.group);

    if (r && digest)
        on_digest(s, r, e);
    else if (r)
        r->jobs->verify.setting_aside = false;
}

bool verify_on_digest(struct shard *s, struct peer *p, struct slice body)
{
    struct verify_answer a;
    uint32_t group;
    struct replica *r;

    if (!decode(body, &group, &a))
        return false;
    r = shard_find(s, group);
    if (r && r->raft && r->role == GROUP_LEADER &&
        shard_node_of(s, group, a.replica) == p->node)
        store_digest(s, r, &a);
    return true;
}

bool verify_on_differs(struct shard *s, struct peer *p, struct slice body,
                       struct effects *fx)
{
    struct verify_answer a;
    const struct verify_answer *own;
    uint32_t group;
    struct replica *r;

    if (!decode(body, &group, &a))
        return false;
    r = shard_find(s, group);
    if (!r || !r->raft || replica_leader_node(s, r) != p->node)
        return true;
    own = &r->jobs->verify.own;
    if (!a.replica)
        r->jobs->verify.heard_of_dispute = s->now;
    if (a.replica == r->id && a.index == own->index && equal(&a, own))
        quarantine_self(s, r, fx);
    return true;
}

/* ---- event hooks ---- */

void verify_role(struct shard *s, struct replica *r)
{
    struct group_verify *g = &r->jobs->verify;

    g->state = VERIFY_IDLE;
    g->n_answers = 0;
    g->differed = g->again = g->undecided = g->disputed = false;
    g->trouble[0] = 0;
    if (r->role != GROUP_LEADER) {
        if (g->leaves.ms)
            wake_by(s, s->now);
        return;
    }
    g->due = !g->knows       ? in(s, soon(s))
             : g->next.size  ? s->now
             : is_suspect(r) ? in(s, soon(s))
                             : next_pass(s, g);
    verify_map(s);
}

void verify_map(struct shard *s)
{
    if (wanted(s))
        wake_by(s, s->now);
}

void verify_node_up(struct shard *s, uint32_t node)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        struct group_verify *g = &r->jobs->verify;
        const struct map_group *row = map_group_find(s->map, r->group);
        if (r->role != GROUP_LEADER || !row || !map_replica_on(row, node))
            continue;
        if (g->state == VERIFY_IDLE && !(g->knows && g->next.size))
            g->due = instant_min(g->due, in(s, soon(s)));
        else
            g->again = true;
    }
    verify_map(s);
}

bool verify_uses_store(const struct replica *r)
{
    return r->jobs->verify.looking || r->jobs->verify.setting_aside;
}

const char *verify_trouble(const struct replica *r)
{
    const char *why = r->jobs->verify.trouble;

    if (verify_is_disputed(r))
        return "its replicas' data differs, and no majority agrees";
    return why[0] ? why : NULL;
}

bool verify_has_read_errors(const struct shard *s, const struct replica *r)
{
    return !instant_reached(s->now, r->read_errors_until) ||
           r->jobs->verify.unread_in.ms;
}

bool verify_is_disputed(const struct replica *r)
{
    return r->jobs->verify.disputed && group_members(r->raft)->n > 1;
}
