/* reports.c - see reports.h. */
#include "node/core/control/reports.h"

#include <stdlib.h>

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/members.h"
#include "node/core/move/mover.h"
#include "node/core/shard_state.h"

enum {
    HEARD_MS = 2000,    /* peers silent for longer are not reported as heard */
    GROUP_BYTES = 32,   /* encoded size of a group without its replicas */
    REPLICA_BYTES = 9,
    BROKEN_BYTES = 12,
    /* flags of a replica */
    LISTED = 1, VOTER = 2, IS_IN_STEP = 4, BROKEN = 8, AWAITED = 16,
    /* optional parts of a group */
    HAS_MOVE = 1, HAS_LOAD = 2, HAS_LARGE = 4, HAS_PROGRESS = 8,
    HAS_CLIENTS = 16, HAS_DEMAND = 32, UNMEASURED = 64,
    /* A store is measured when its size has changed by both of these. */
    CHANGE_BYTES = 8 << 20, CHANGE_PART = 16,
    /* That is overdue when it has grown by both of these. */
    OVERDUE_BYTES = 1 << 30, OVERDUE_PART = 8,
};

void node_report_release(struct node_report *t)
{
    free(t->hears);
    free(t->broken);
    free(t->groups);
    *t = (struct node_report){0};
}

/* ---- encoding ---- */

static void encode_group(const struct group_facts *f, struct buf *out)
{
    const bool progress = f->move_progress || f->copy_progress;

    buf_u32(out, f->group);
    buf_u64(out, f->term);
    buf_u64(out, f->epoch);
    buf_u64(out, f->bytes);
    buf_u8(out, f->changing);
    buf_u8(out, (uint8_t)f->n);
    buf_u8(out, (uint8_t)f->why);
    buf_u8(out, (uint8_t)((f->move.id ? HAS_MOVE : 0) |
                          (f->load.known ? HAS_LOAD : 0) |
                          (f->demand.groups ? HAS_DEMAND : 0) |
                          (f->large.n ? HAS_LARGE : 0) |
                          (f->unmeasured ? UNMEASURED : 0) |
                          (f->clients.known ? HAS_CLIENTS : 0) |
                          (progress ? HAS_PROGRESS : 0)));
    for (unsigned i = 0; i < f->n; i++) {
        const struct replica_facts *r = &f->replicas[i];
        buf_u64(out, r->replica);
        buf_u8(out, (uint8_t)((r->listed ? LISTED : 0) |
                              (r->voter ? VOTER : 0) |
                              (r->in_step ? IS_IN_STEP : 0) |
                              (r->broken ? BROKEN : 0) |
                              (r->replica == f->awaited ? AWAITED : 0)));
    }
    if (f->move.id) {
        buf_u64(out, f->move.id);
        buf_u32(out, f->move.pass);
        buf_u64(out, f->move.copied);
        buf_u8(out, (uint8_t)f->move.why);
    }
    if (f->load.known) {
        buf_u32(out, f->load.low);
        buf_u32(out, f->load.high);
    }
    if (f->large.n)
        buf_u8(out, (uint8_t)f->large.n);
    for (unsigned i = 0; i < f->large.n; i++) {
        buf_u16(out, f->large.v[i].slot);
        buf_u32(out, f->large.v[i].mib);
    }
    if (progress) {
        buf_u32(out, f->move_progress);
        buf_u32(out, f->copy_progress);
    }
    if (f->clients.known) {
        buf_u32(out, f->clients.node);
        buf_u32(out, f->clients.at_node);
        buf_u32(out, f->clients.all);
        buf_u32(out, f->clients.costly);
        buf_u16(out, f->clients.gathered);
        buf_u16(out, f->clients.spread);
    }
    if (f->demand.groups) {
        buf_u16(out, f->demand.groups);
        buf_u16(out, f->demand.seconds);
        buf_u8(out, f->demand.cpu_percent);
        buf_u8(out, f->demand.multi_slot_percent);
        buf_u8(out, f->demand.hot_slot_percent);
    }
}

void node_report_encode(const struct node_report *t, struct buf *out)
{
    buf_u64(out, t->free_bytes);
    buf_u32(out, t->n_hears);
    for (unsigned i = 0; i < t->n_hears; i++)
        buf_u32(out, t->hears[i]);
    buf_u32(out, t->n_broken);
    for (unsigned i = 0; i < t->n_broken; i++) {
        buf_u32(out, t->broken[i].group);
        buf_u64(out, t->broken[i].replica);
    }
    buf_u32(out, t->n_groups);
    for (unsigned i = 0; i < t->n_groups; i++)
        encode_group(&t->groups[i], out);
    if (t->cpu_percent)
        buf_u8(out, (uint8_t)t->cpu_percent);
}

/* Reads a count of rows of at least `size` bytes each. Fails the reader and
 * returns 0 if the input is too short for them. */
static unsigned rows(struct reader *in, size_t size)
{
    uint32_t n = reader_u32(in);

    if (n > reader_left(in) / size)
        in->failed = true;
    return in->failed ? 0 : n;
}

static void decode_move(struct reader *in, struct move_facts *m)
{
    uint8_t why;

    m->id = reader_u64(in);
    m->pass = reader_u32(in);
    m->copied = reader_u64(in);
    why = reader_u8(in);
    if (why <= MOVE_REASON_LAST)
        m->why = (enum move_reason)why;
}

static void decode_large(struct reader *in, struct large_slots *large)
{
    large->n = reader_u8(in);
    in->failed |= large->n > LARGE_SLOTS_MAX;
    for (unsigned i = 0; i < large->n && !in->failed; i++) {
        large->v[i].slot = reader_u16(in);
        large->v[i].mib = reader_u32(in);
        in->failed |= large->v[i].slot >= SLOT_COUNT;
    }
}

static void decode_group(struct reader *in, struct group_facts *f)
{
    uint8_t why, parts;

    /* Separate statements, as initializers may be evaluated in any order. */
    *f = (struct group_facts){.group = reader_u32(in)};
    f->term = reader_u64(in);
    f->epoch = reader_u64(in);
    f->bytes = reader_u64(in);
    f->changing = reader_u8(in);
    f->n = reader_u8(in);
    why = reader_u8(in);
    parts = reader_u8(in);
    if (f->n > REPLICA_ROWS_MAX) {
        in->failed = true;
        f->n = 0;
    }
    for (unsigned i = 0; i < f->n; i++) {
        uint64_t replica = reader_u64(in);
        uint8_t flags = reader_u8(in);
        f->replicas[i] = (struct replica_facts){
            replica, flags & LISTED, flags & VOTER, flags & IS_IN_STEP,
            flags & BROKEN};
        if (flags & AWAITED)
            f->awaited = replica;
    }
    if (parts & HAS_MOVE)
        decode_move(in, &f->move);
    if (parts & HAS_LOAD) {
        f->load.known = true;
        f->load.low = reader_u32(in);
        f->load.high = reader_u32(in);
    }
    f->unmeasured = parts & UNMEASURED;
    if (parts & HAS_LARGE)
        decode_large(in, &f->large);
    if (parts & HAS_PROGRESS) {
        f->move_progress = reader_u32(in);
        f->copy_progress = reader_u32(in);
    }
    if (parts & HAS_CLIENTS) {
        f->clients.known = true;
        f->clients.node = reader_u32(in);
        f->clients.at_node = reader_u32(in);
        f->clients.all = reader_u32(in);
        f->clients.costly = reader_u32(in);
        f->clients.gathered = reader_u16(in);
        f->clients.spread = reader_u16(in);
    }
    if (parts & HAS_DEMAND) {
        f->demand.groups = reader_u16(in);
        f->demand.seconds = reader_u16(in);
        f->demand.cpu_percent = reader_u8(in);
        f->demand.multi_slot_percent = reader_u8(in);
        f->demand.hot_slot_percent = reader_u8(in);
    }
    /* Ignore an unknown reason for waiting, which a later release may send. */
    if (f->awaited && why <= MEMBERS_NEXT_REASON_LAST)
        f->why = (enum members_next_reason)why;
}

bool node_report_decode(struct slice body, struct node_report *out)
{
    struct reader in = reader_of(body);

    *out = (struct node_report){.free_bytes = reader_u64(&in)};
    out->n_hears = rows(&in, 4);
    out->hears = xcalloc(out->n_hears, sizeof *out->hears);
    for (unsigned i = 0; i < out->n_hears; i++)
        out->hears[i] = reader_u32(&in);
    out->n_broken = rows(&in, BROKEN_BYTES);
    out->broken = xcalloc(out->n_broken, sizeof *out->broken);
    for (unsigned i = 0; i < out->n_broken; i++) {
        out->broken[i].group = reader_u32(&in);
        out->broken[i].replica = reader_u64(&in);
    }
    out->n_groups = rows(&in, GROUP_BYTES);
    out->groups = xcalloc(out->n_groups, sizeof *out->groups);
    for (unsigned i = 0; i < out->n_groups; i++)
        decode_group(&in, &out->groups[i]);
    if (reader_left(&in)) {
        out->cpu_percent = reader_u8(&in);
        in.failed |= !out->cpu_percent;
    }
    if (!in.failed && !reader_left(&in))
        return true;
    node_report_release(out);
    return false;
}

/* ---- building the local report ---- */

static bool is_heard(const struct shard *s, const struct peer *p)
{
    return p->up[CHANNEL_CONTROL] && p->heard.ms &&
           instant_since(s->now, p->heard).ms < HEARD_MS;
}

/* Lists the peers heard recently. Only shard 0 does this for its node. */
static void collect_nodes(struct shard *s, struct node_report *out)
{
    out->hears = xcalloc(s->n_peers, sizeof *out->hears);
    for (unsigned i = 0; !s->o.shard && i < s->n_peers; i++) {
        const struct peer *p = &s->peers[i];
        if (p->node != s->o.node && !p->shard && is_heard(s, p))
            out->hears[out->n_hears++] = p->node;
    }
}

bool node_report_wants_sizes(const struct shard *s, uint32_t group,
                             uint64_t bytes)
{
    const struct replica *r = shard_find(s, group);
    uint64_t before;

    if (!group || !r || r->mode != REPLICA_SERVING)
        return false;
    before = r->jobs->measured_bytes;
    return MAX_OF(bytes, before) - MIN_OF(bytes, before) >
           MAX_OF(before / CHANGE_PART, (uint64_t)CHANGE_BYTES);
}

void node_report_set_sizes(struct shard *s, uint32_t group, uint64_t bytes,
                           const struct large_slots *large)
{
    struct replica *r = shard_find(s, group);

    if (!r)
        return;
    r->jobs->large = *large;
    /* No flush tells of the space that a compaction has freed. */
    r->store_bytes = r->jobs->measured_bytes = bytes;
}

/* Returns a number that changes while a new replica gets closer to voting. */
static uint32_t copy_progress(const struct shard *s, const struct replica *r,
                              const struct group_facts *f)
{
    uint64_t sum = r->send.pieces;

    if (r->checkpointing && !r->send.unread) /* it reads the whole store */
        sum += s->now.ms;
    for (unsigned i = 0; i < f->n; i++) {
        const struct replica_facts *x = &f->replicas[i];

        if (x->listed && !x->voter && !x->in_step)
            sum += group_match(r->raft, x->replica);
    }
    return (uint32_t)sum;
}

static void collect_group(struct shard *s, const struct replica *r,
                          struct group_facts *f)
{
    const uint64_t measured = r->jobs->measured_bytes;

    members_facts(s, r, f);
    mover_facts(s, r, &f->move);
    if (r->group) {
        f->load = load_meter_read(&r->jobs->load, r->term, s->now.ms);
        f->clients = client_meter_read(&r->jobs->clients, r->term, s->now.ms);
        f->clients.known = s->now.ms >= r->jobs->load.pinned_until_ms;
    }
    f->large = r->jobs->large;
    f->unmeasured = f->bytes > measured + MAX_OF(measured / OVERDUE_PART,
                                                 (uint64_t)OVERDUE_BYTES);
    f->demand = s->jobs->demand.result;
    f->move_progress = r->jobs->mover.progress;
    f->copy_progress = copy_progress(s, r, f);
}

void node_report_collect(struct shard *s, struct node_report *out)
{
    *out = (struct node_report){.free_bytes = s->free_bytes,
                                .cpu_percent = s->jobs->cpu.percent};
    collect_nodes(s, out);
    out->broken = xcalloc(s->n_replicas, sizeof *out->broken);
    out->groups = xcalloc(s->n_replicas, sizeof *out->groups);
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        if (replica_is_broken(r))
            out->broken[out->n_broken++] =
                (struct broken_replica){r->group, r->id};
        if (r->raft && r->role == GROUP_LEADER)
            collect_group(s, r, &out->groups[out->n_groups++]);
    }
}
