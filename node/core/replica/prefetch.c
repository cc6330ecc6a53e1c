/* prefetch.c - see prefetch.h. */
#include "node/core/replica/prefetch.h"

#include "node/core/peer/peer_item.h"
#include "node/core/shard_state.h"
#include "proto/base/memory.h"

enum {
    TWO_LINES = 2 * MEMORY_LINE,
    GROUPS_MAX = 16, /* per frame; more would be evicted before use */
};

/* Prefetches the group's replica and returns it, or NULL. The group ID is not
 * checked, because that would stall on a cache miss, so the result may be
 * another group's replica. */
static const struct replica *prefetch_group(const struct shard *s,
                                            uint32_t group)
{
    const struct replica *r = s->near[group % NEAR_GROUPS];

    if (!r)
        return NULL;
    memory_prefetch_line(&r->group);
    memory_prefetch_line(&r->raft);
    MEMORY_PREFETCH_MEMBERS(r, sealed, applied_clock_ms);
    MEMORY_PREFETCH_MEMBERS(r, given, apply.state);
    MEMORY_PREFETCH_MEMBERS(r, apply.step, proposals.flight[0]);
    MEMORY_PREFETCH_MEMBERS(r, proposals.head, jobs);
    memory_prefetch_line(&r->dirty_next);
    return r;
}

void prefetch_replica(const struct shard *s, uint32_t group)
{
    const struct replica *r = prefetch_group(s, group);

    if (r)
        memory_prefetch_line(&r->machine.move);
}

static void prefetch_rafts(const struct replica *const *v, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        if (v[i] && v[i]->raft)
            group_expect(v[i]->raft);
    for (unsigned i = 0; i < n; i++)
        if (v[i] && v[i]->raft)
            group_expect_more(v[i]->raft);
}

void prefetch_raft(const struct shard *s, uint32_t group)
{
    const struct replica *r = prefetch_group(s, group);

    prefetch_rafts(&r, 1);
}

void prefetch_messages(const struct shard *s, struct slice items)
{
    const struct replica *v[GROUPS_MAX];
    struct reader in = reader_of(items);
    struct message_header h;
    enum item_type type;
    struct slice body;
    unsigned n = 0;

    for (unsigned i = 0; i < GROUPS_MAX && item_next(&in, &type, &body); i++) {
        if (type != ITEM_RAFT || !message_peek(body, &h))
            continue;
        v[n++] = prefetch_group(s, h.group);
        /* The group's map entry is read to check the message's sender. */
        if (h.group < s->map->n_groups)
            MEMORY_PREFETCH_MEMBERS(&s->map->groups[h.group], id, replicas[2]);
    }
    prefetch_rafts(v, n);
}

void prefetch_read_round(const struct shard *s, struct reader items)
{
    /* More groups fit in the cache here, as each needs few cache lines. */
    const struct replica *v[4 * GROUPS_MAX];
    const size_t each = READ_ROUND_ROW_BYTES;
    unsigned n = 0;

    while (n < ARRAY_LEN(v) && reader_left(&items) >= each) {
        v[n] = s->near[get_u32(reader_bytes(&items, each).data) % NEAR_GROUPS];
        if (!v[n])
            continue;
        MEMORY_PREFETCH_MEMBERS(v[n], group, sealed);
        n++;
    }
    for (unsigned i = 0; i < n; i++)
        if (v[i]->raft)
            group_expect_read(v[i]->raft);
}

void prefetch_proposal(const struct replica *r)
{
    const struct proposals *p = &r->proposals;

    if (p->open.n)
        return; /* already done for the batch's first write */
    group_expect(r->raft);
    memory_prefetch(p->entry.bytes.data, EXPECT_BYTES);
    memory_prefetch(p->entry.clients.data, 1);
    memory_prefetch(p->open.waiters, 1);
    MEMORY_PREFETCH_MEMBERS(&r->machine, keyspaces, move.other);
}

void prefetch_submits(const struct shard *s)
{
    for (const struct replica *r = s->dirty; r; r = r->dirty_next)
        if (r->raft && !proposals_open_empty(&r->proposals))
            group_expect_more(r->raft);
        else if (r->raft)
            group_expect_read(r->raft);
}

void prefetch_step(const struct replica *r)
{
    const struct machine *m = &r->machine;
    const struct machine_step *step = &r->apply.steps[r->apply.step];
    uint64_t last = MIN_OF(r->committed, r->applied + EXPECT_MAX);

    memory_prefetch(step, sizeof *step);
    memory_prefetch_line(&m->version_offset);
    MEMORY_PREFETCH_MEMBERS(m, map, move.other);
    MEMORY_PREFETCH_MEMBERS(m, members_epoch, blind);
    for (uint64_t i = r->applied + 1; i <= last; i++)
        memory_prefetch(group_entry_at(r->raft, i)->payload, EXPECT_BYTES);
    memory_prefetch(r->watched, TWO_LINES);
    memory_prefetch(r->members.data, 1);
    if (r->proposals.count) {
        memory_prefetch(r->proposals.flight[r->proposals.head].waiters, 1);
        memory_prefetch(r->apply.settled, TWO_LINES);
    }
    memory_prefetch(step->set.records.data, 2ul * EXPECT_BYTES);
    memory_prefetch(step->made, TWO_LINES);
    memory_prefetch(step->changes, TWO_LINES);
    memory_prefetch(step->key.data, 1);
    sessions_expect(&m->sessions);
}
