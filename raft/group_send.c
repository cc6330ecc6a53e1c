/* group_send.c - outgoing messages: filling them from the log, holding them
 * until what they depend on is durable, reading old entries for them. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "raft/group_impl.h"

struct message *group_message(const struct group *g, enum message_type type,
                              uint64_t to, unsigned n_entries)
{
    struct message *m = message_new(type, n_entries);

    m->group = g->o.group;
    m->from = g->o.replica;
    m->to = to;
    m->term = g->term;
    return m;
}

void group_drop_waiting(struct group *g)
{
    for (unsigned i = 0; i < g->n_waiting; i++)
        message_free(g->waiting[i].message);
    g->n_waiting = 0;
}

static void hold(struct group *g, struct message *m)
{
    if (g->n_waiting == WAITING_MAX) {
        message_free(m);
        return;
    }
    if (g->n_waiting == g->waiting_cap) {
        g->waiting_cap = g->waiting_cap ? g->waiting_cap * 2 : 16;
        g->waiting =
            xrealloc(g->waiting, g->waiting_cap * sizeof g->waiting[0]);
    }
    g->waiting[g->n_waiting++] = (struct waiting){g->vote_seq, m};
}

/* Takes `m`. A promise (term, vote) that could be forgotten in a crash must
 * not be heard by anybody; all messages of the group wait for it. */
void group_send(struct group *g, struct message *m, struct group_effects *fx)
{
    if (g->vote_seq > g->durable_seq && !PLANTED(VOTE_NOT_DURABLE)) {
        hold(g, m);
        return;
    }
    group_effects_add(fx, GROUP_SEND)->send.message = m;
}

void group_send_durable(struct group *g, struct group_effects *fx)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < g->n_waiting; i++) {
        struct waiting w = g->waiting[i];
        if (w.seq > g->durable_seq)
            g->waiting[kept++] = w;
        else
            group_effects_add(fx, GROUP_SEND)->send.message = w.message;
    }
    g->n_waiting = kept;
}

/* ---- AppendEntries ----
 *
 * libraft takes a rejection for a loss, and sends a whole window again: at
 * once, with every heartbeat until that is answered, and once more then. On a
 * line that takes longer for a window than for a heartbeat this never ends. So
 * a probe is small, and nothing overtakes entries (docs/decisions/0002). */

static struct message *append_message(const struct group *g, uint64_t to,
                                      uint64_t prev, unsigned n)
{
    struct message *m = group_message(g, MESSAGE_APPEND, to, n);

    m->append.prev_index = prev;
    m->append.prev_term = prev ? group_term_at(g, prev) : 0;
    m->append.commit = g->r.commit_index;
    m->append.retain = g->need.index;
    m->append.urgency = g->urgency;
    for (unsigned i = 0; i < g->n_peers; i++)
        if (g->peers[i].replica == to)
            m->append.forgot = g->peers[i].forgot;
    return m;
}

static bool can_anchor(const struct group *g, uint64_t prev)
{
    return prev == 0 || group_term_at(g, prev) != 0;
}

static bool has_much_on_its_way(const struct group *g, const struct peer *p,
                                uint64_t match)
{
    return p->sent > match && match && can_anchor(g, match) &&
           tail_bytes(&g->tail, match + 1, p->sent) > MESSAGE_BYTES_FEW;
}

/* Takes `m`. Who waits for much is told by the quick way that we still lead. */
static void send_in_order(struct group *g, struct message *m,
                          struct group_effects *fx)
{
    struct peer *p = group_peer(g, m->to);
    uint64_t match = group_match(g, m->to);
    uint64_t end = m->append.prev_index + m->n_entries;
    bool follows = p && has_much_on_its_way(g, p, match);

    m->append.follows = follows;
    m->append.catches_up = m->n_entries && end <= m->append.commit &&
                           !guard_probes(&g->r, m->to);
    if (p && m->n_entries)
        p->sent = MAX_OF(p->sent, end);
    group_send(g, m, fx);
    if (follows && instant_reached(g->now, p->beat_next)) {
        p->beat_next = instant_add(g->now, g->o.heartbeat);
        group_send(g, append_message(g, p->replica, match, 0), fx);
    }
}

/* How many entries from `first` on, at most up to `end`, are in memory and go
 * into one message. */
static unsigned count_ready(const struct group *g, uint64_t first, uint64_t end)
{
    uint64_t bytes = 0;
    unsigned n = 0;

    for (uint64_t i = first; i <= end && n < MESSAGE_ENTRIES_MAX; i++, n++) {
        if (!tail_has_payload(&g->tail, i))
            break;
        bytes += tail_bytes(&g->tail, i, i);
        if (n > 0 && bytes > MESSAGE_BYTES_SPLIT)
            break;
    }
    return n;
}

/* Send first .. end as far as they are in memory; gives the next index. */
static uint64_t send_ready(struct group *g, uint64_t to, uint64_t first,
                           uint64_t end, struct group_effects *fx)
{
    while (first <= end) {
        unsigned n = count_ready(g, first, end);
        struct message *m;
        if (n == 0)
            break;
        m = append_message(g, to, first - 1, n);
        for (unsigned i = 0; i < n; i++) {
            m->entries[i] = *tail_at(&g->tail, first + i);
            blob_ref(m->entries[i].payload);
        }
        first += n;
        send_in_order(g, m, fx);
    }
    return first;
}

/* libraft's window counts entries, and a disk delivers large ones faster than a
 * connection takes them. So those from the wal also have a window in bytes,
 * which the groups share. Returns how many of them may follow now. */
static unsigned count_in_window(const struct group *g, const struct peer *p)
{
    const struct tail_budget *b = g->o.budget;
    unsigned shares = !b ? 1 : g->held ? b->holders : b->groups, n = 0;
    uint64_t window = MAX_OF(g->o.inflight_bytes_max / shares,
                             (size_t)MESSAGE_BYTES_SPLIT);
    uint64_t from = MAX_OF(group_match(g, p->replica) + 1, g->tail.first);

    if (p->reads_probe)
        from = p->read_next;
    while (n < MESSAGE_ENTRIES_MAX && p->read_next + n <= p->read_end &&
           tail_bytes(&g->tail, from, p->read_next + n - 1) < window)
        n++;
    return n;
}

void group_read_on(struct group *g, struct peer *p, struct group_effects *fx)
{
    p->read_token = 0;
    while (p->read_next <= p->read_end && p->read_next >= g->tail.first &&
           can_anchor(g, p->read_next - 1)) {
        unsigned n = count_in_window(g, p);
        struct group_effect *e;
        if (n && tail_has_payload(&g->tail, p->read_next)) {
            p->read_next = send_ready(g, p->replica, p->read_next,
                                      p->read_next + n - 1, fx);
            continue;
        }
        p->read_token = ++g->token;
        p->read_paused = !n;
        if (p->read_paused)
            return;
        e = group_effects_add(fx, GROUP_LOG_READ);
        e->log_read.token = p->read_token;
        e->log_read.index = p->read_next;
        e->log_read.n = n;
        return;
    }
}

/* Cut libraft's probe, which ends at `*end`. Reading and large entries are only
 * for who answers and agrees. A large one goes once: until the follower has
 * rejected what asks for it, it is on its way. False: nothing more to send. */
static bool cut_probe(struct group *g, struct peer *p, uint64_t prev,
                      uint64_t *end, struct group_effects *fx)
{
    bool takes = p->heard && prev <= group_match(g, p->replica) &&
                 instant_since(g->now, p->heard_at).ms < g->o.election.ms;
    uint64_t last = prev;

    while (last < *end && (takes || tail_has_payload(&g->tail, last + 1)) &&
           tail_bytes(&g->tail, prev + 1, last + 1) <= MESSAGE_BYTES_FEW)
        last++;
    if (last == prev && takes) {
        if (p->probed == prev + 1) {
            send_in_order(g, append_message(g, p->replica, p->probed, 0), fx);
            return false;
        }
        p->probed = ++last;
    }
    *end = last;
    return true;
}

/* While entries are being read for a peer, everything else to it would come
 * too early and be rejected: what goes on from them is read too, and it is kept
 * quiet with an empty message that fits to what it gets. False: it has lost
 * some of them, so the rest is of no use. */
static bool reads_on(struct group *g, struct peer *p, uint64_t prev,
                     uint64_t end, struct group_effects *fx)
{
    /* The log was cut, so no heartbeat could draw the awaited answer. */
    if (p->read_paused && !can_anchor(g, p->read_next - 1)) {
        p->read_token = 0;
        return false;
    }
    if (!guard_probes(&g->r, p->replica)) {
        p->reads_probe = false;
        if (prev <= p->read_end)
            p->read_end = MAX_OF(p->read_end, end);
    } else if (!p->reads_probe) {
        p->read_token = 0;
        return false;
    }
    prev = p->read_next - 1;
    if (can_anchor(g, prev))
        send_in_order(g, append_message(g, p->replica, prev, 0), fx);
    return true;
}

static void send_append(struct group *g, const struct raft_message *out,
                        struct group_effects *fx)
{
    const struct raft_append_entries *a = &out->append_entries;
    struct peer *p = group_peer(g, out->server_id);
    uint64_t prev = a->prev_log_index, end = prev + a->n_entries;
    uint64_t next;

    if (p && p->read_token && reads_on(g, p, prev, end, fx))
        return;
    if (p && end > prev &&
        (prev + 1 < g->tail.payload_from ||
         !tail_has_payload(&g->tail, prev + 1) ||
         tail_bytes(&g->tail, prev + 1, end) > MESSAGE_BYTES_FEW) &&
        guard_probes(&g->r, p->replica) && !cut_probe(g, p, prev, &end, fx))
        return;
    if (end == prev) {
        struct message *m = append_message(g, out->server_id, prev, 0);
        m->append.prev_term = a->prev_log_term;
        send_in_order(g, m, fx);
        return;
    }
    next = send_ready(g, out->server_id, prev + 1, end, fx);
    if (next > end || !p)
        return;
    if (next == prev + 1) {
        send_in_order(g, append_message(g, out->server_id, prev, 0), fx);
        /* Do not read what it may reject: what lies before has not left. */
        if (prev > MAX_OF(group_match(g, out->server_id), p->sent))
            return;
    }
    p->read_next = next;
    p->read_end = end;
    p->reads_probe = guard_probes(&g->r, p->replica);
    group_read_on(g, p, fx);
}

/* Old entries on our disk are damaged, and libraft sends no snapshot while its
 * log has them: cut the log behind what `p` needs first. What left memory was
 * applied, so a flush lets it go. */
static void read_failed(struct group *g, struct peer *p,
                        struct group_effects *fx)
{
    enum { READS_FAILED_MAX = 8 };

    if (++p->reads_failed < READS_FAILED_MAX)
        return;
    p->reads_failed = 0;
    if (g->unreadable < p->read_next) {
        g->unreadable = p->read_next;
        log_warn("log_unreadable",
                 "group=%u index=%" PRIu64 " replica=%" PRIu64
                 " instead=snapshot",
                 g->o.group, p->read_next, p->replica);
    }
    group_try_truncate(g, fx);
    group_settle(g, fx);
}

/* A group begins as if from a snapshot at 1, which libraft never sends (L24).
 * Who joins before there is a later one has to wait for it. */
static bool lacks_first_snapshot(const struct group *g)
{
    for (unsigned i = 0; i < g->members.n && g->snapshot_index <= 1; i++)
        if (g->members.v[i].role == MEMBER_STANDBY &&
            !group_match(g, g->members.v[i].replica))
            return true;
    return false;
}

bool group_wants_flush(const struct group *g)
{
    if (g->role == GROUP_LEADER && lacks_first_snapshot(g))
        return true;
    return g->role == GROUP_LEADER && g->unreadable >= g->tail.first &&
           MAX_OF(g->unreadable, g->snapshot_index + 1) > g->flushed;
}

/* Send one message of the `n` entries that were read; returns how many. */
static unsigned send_read(struct group *g, struct peer *p,
                          const struct group_entry *entries, unsigned n,
                          struct group_effects *fx)
{
    struct message *m;

    while (n > 1 && tail_bytes(&g->tail, p->read_next, p->read_next + n - 1) >
                        MESSAGE_BYTES_SPLIT)
        n--;
    m = append_message(g, p->replica, p->read_next - 1, n);
    for (unsigned i = 0; i < n; i++) {
        m->entries[i] = entries[i];
        blob_ref(entries[i].payload);
    }
    send_in_order(g, m, fx);
    p->read_next += n;
    return n;
}

void group_log_read_done(struct group *g, instant now, uint64_t token,
                         const struct group_entry *entries, unsigned n,
                         struct group_effects *fx)
{
    struct peer *p = NULL;
    unsigned at = 0;

    /* Losing the leadership clears the tokens, so a match means that term and
     * role are still those of the question. */
    if (!group_enter(g, now) || token == 0)
        return;
    for (unsigned i = 0; i < g->n_peers && !p; i++) {
        if (g->peers[i].read_token == token)
            p = &g->peers[i];
    }
    if (!p)
        return;
    p->read_token = 0;
    if (n > p->read_end - p->read_next + 1 || n > MESSAGE_ENTRIES_MAX)
        n = 0;
    while (at < n && entries[at].term == tail_term(&g->tail, p->read_next + at))
        at++;
    if (!can_anchor(g, p->read_next - 1))
        return;
    if (n == 0 || at != n) {
        read_failed(g, p, fx);
        return;
    }
    p->reads_failed = 0;
    for (at = 0; at < n;)
        at += send_read(g, p, entries + at, n - at, fx);
    group_read_on(g, p, fx);
}

/* ---- the others ---- */

/* libraft goes back by one entry per round trip. What has a higher term than
 * the entry that the leader asked for cannot be the leader's: skip it. The
 * term at the hint lets the leader do the same. */
static void hint(const struct group *g, const struct step *s, struct message *m)
{
    uint64_t index = m->append_result.last_index;

    while (index > g->commit_seen && group_term_at(g, index) > s->prev_term)
        index--;
    m->append_result.last_index = index;
    m->append_result.last_term = index ? group_term_at(g, index) : 0;
}

static void send_append_result(struct group *g, const struct step *s,
                               const struct raft_message *out,
                               struct group_effects *fx)
{
    struct message *m =
        group_message(g, MESSAGE_APPEND_RESULT, out->server_id, 0);

    m->version = out->append_entries_result.version;
    m->term = out->append_entries_result.term;
    m->append_result.rejected = out->append_entries_result.rejected;
    /* libraft leaves this field as it was in memory when it answers a lower
     * term (L15). */
    if (!s->stale || PLANTED(L15_FIELD))
        m->append_result.last_index = out->append_entries_result.last_log_index;
    if (!s->stale && m->append_result.rejected)
        hint(g, s, m);
    m->append_result.features = out->append_entries_result.features |
                                MESSAGE_KNOWS_FORGOT | group_lag_report(g);
    m->append_result.capacity = out->append_entries_result.capacity;
    group_send(g, m, fx);
}

static void send_vote(struct group *g, const struct raft_message *out,
                      struct group_effects *fx)
{
    struct message *m = group_message(g, MESSAGE_VOTE, out->server_id, 0);

    m->version = out->request_vote.version;
    m->term = out->request_vote.term;
    m->vote.last_index = out->request_vote.last_log_index;
    m->vote.last_term = out->request_vote.last_log_term;
    m->vote.disrupt = out->request_vote.disrupt_leader;
    m->vote.pre_vote = out->request_vote.pre_vote;
    group_send(g, m, fx);
}

static void send_vote_result(struct group *g, const struct raft_message *out,
                             struct group_effects *fx)
{
    struct message *m =
        group_message(g, MESSAGE_VOTE_RESULT, out->server_id, 0);

    m->version = out->request_vote_result.version;
    m->term = guard_refusal_term(out->request_vote_result.pre_vote,
                                 out->request_vote_result.vote_granted,
                                 out->request_vote_result.term, g->term);
    m->vote_result.granted = out->request_vote_result.vote_granted;
    m->vote_result.pre_vote = out->request_vote_result.pre_vote;
    m->vote_result.features = out->request_vote_result.features;
    m->vote_result.capacity = out->request_vote_result.capacity;
    group_send(g, m, fx);
}

/* libraft's array is only valid until the next step: everything is copied. */
void group_send_all(struct group *g, const struct step *s,
                    struct group_effects *fx)
{
    for (unsigned i = 0; i < s->update.messages.n; i++) {
        const struct raft_message *out = &s->update.messages.batch[i];
        if (out->server_id == 0 || out->server_id == g->o.replica)
            continue;
        switch (out->type) {
        case RAFT_APPEND_ENTRIES:
            send_append(g, out, fx);
            break;
        case RAFT_APPEND_ENTRIES_RESULT:
            send_append_result(g, s, out, fx);
            break;
        case RAFT_REQUEST_VOTE:
            send_vote(g, out, fx);
            break;
        case RAFT_REQUEST_VOTE_RESULT:
            send_vote_result(g, out, fx);
            break;
        case RAFT_INSTALL_SNAPSHOT:
            group_snapshot_asked(g, out->server_id,
                                 out->install_snapshot.last_index, fx);
            break;
        case RAFT_TIMEOUT_NOW:
            /* We hand over by ourselves (L12). */
            break;
        }
    }
}
