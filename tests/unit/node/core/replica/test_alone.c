/* test_alone.c - a replica in isolation.
 *
 * Linked without requests, watches and jobs: the test receives the callbacks of
 * struct replica_events. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/replica/replica.h"
#include "node/core/shard_state.h"
#include "proto/limits.h"
#include "proto/slot.h"
#include "tests/unit/proto/map_sample.h"

static struct shard s;
static struct replica *r;
static struct effects fx;

/* peers.c refers to this job. */
unsigned startup_wait_gossip(const struct shard *x UNUSED,
                             struct buf *body UNUSED)
{
    return 0;
}

/* ---- replica callbacks ---- */

static struct {
    struct result result; /* of the last decided write */
    char changed[8];      /* the last key */
    unsigned decided, applied, roles, deposed, resets, released;
} told;

static void on_decided(void *arg, const struct waiter *w,
                       struct result result)
{
    const struct answering *a = arg;

    assert_ptr_equal(a->replica, r);
    assert_int_equal(w->from.id, 7);
    /* on_applied() has so far run only for the leader's first, empty entry. For
     * this write it runs after the reply. */
    assert_int_equal(told.applied, 1);
    told.result = result;
    told.decided++;
}

static void on_changed(struct shard *x UNUSED, struct replica *its UNUSED,
                       const struct change *changes, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        memcpy(told.changed, changes[i].key.data, changes[i].key.size);
}

static void on_applied(struct shard *x UNUSED, struct replica *its UNUSED,
                       struct effects *out UNUSED)
{
    told.applied++;
}

static void on_role(struct shard *x UNUSED, struct replica *its UNUSED)
{
    told.roles++;
}

static void on_deposed(struct shard *x UNUSED, struct replica *its UNUSED,
                       struct effects *out UNUSED)
{
    told.deposed++;
}

static void on_moved(struct shard *x UNUSED, struct replica *its UNUSED,
                     struct effects *out UNUSED)
{
}

static void on_reset(struct replica *its UNUSED)
{
    told.resets++;
}

static void on_released(struct shard *x UNUSED, struct replica *its UNUSED)
{
    told.released++;
}

static const struct replica_events events = {
    .decided = on_decided,
    .changed = on_changed,
    .moved = on_moved,
    .anew = on_moved,
    .applied = on_applied,
    .role = on_role,
    .deposed = on_deposed,
    .reset = on_reset,
    .released = on_released,
};

/* ---- fake I/O ---- */

static void persisted(uint64_t seq)
{
    group_persisted(r->raft, s.now, seq, &s.raft_fx);
    replica_carry(&s, r, &fx);
}

static void fetched(unsigned n)
{
    struct fetched *nothing = xcalloc(n, sizeof *nothing);
    struct event e = {.type = EVENT_FETCHED};

    e.fetched.group = r->group;
    e.fetched.records = nothing;
    apply_on_fetched(&s, &e, &fx);
    free(nothing);
}

/* Executes all pending effects, including those that they trigger. */
static void carry_out(void)
{
    struct event applied = {.type = EVENT_APPLIED};

    applied.applied.group = r->group;
    for (unsigned i = 0; i < fx.n; i++) {
        struct effect e = fx.v[i];
        if (e.type == EFFECT_PERSIST_VOTE)
            persisted(e.persist_vote.seq);
        else if (e.type == EFFECT_PERSIST_ENTRIES)
            persisted(e.persist_entries.seq);
        else if (e.type == EFFECT_FETCH)
            fetched(e.fetch.n);
        else if (e.type == EFFECT_APPLY)
            apply_on_applied(&s, &applied, &fx);
    }
    fx.n = 0;
}

/* Starts a newly created replica of group 1 on a single node. */
static void start(void)
{
    struct cluster_map *map = sample_map(1, 1, 1);
    struct replica_restore o = {.group = 1, .replica = 5};
    struct machine first;
    struct write_set set = {0};
    struct write_record slots;
    struct buf members = {0};
    size_t at = 0;

    machine_init(&first, 1);
    machine_create(&first, map, &set);
    assert_true(write_set_next(&set, &at, &slots));
    assert_true(members_add(&o.raft.snapshot.members, 5, MEMBER_VOTER));
    members_encode(&o.raft.snapshot.members, &members);
    o.slots = slots.value;
    o.record = (struct group_record){.applied_index = 1, .applied_term = 1,
                                     .change_index = 1,
                                     .members = buf_slice(&members)};
    o.flushed = o.raft.snapshot.index = o.raft.snapshot.term =
        o.raft.snapshot.members_index = o.raft.term = 1;
    o.raft.first_index = 2;

    s = (struct shard){.o = {.node = 1, .shards = 1,
                             .entry_bytes_max = ENTRY_BYTES_MAX,
                             .view_bytes_max = VIEW_BYTES_MAX},
                       .events = &events, .map = map, .now = {1000},
                       .apply_left = 1 << 20};
    rng_init(&s.rng, 1);
    read_pool_init(&s.read_pool, 1, 1);
    r = replica_new(&s, &o);
    s.replicas = &r;
    s.n_replicas = 1;
    replica_start(&s, r, &o, &fx);
    carry_out();
    buf_release(&members);
    write_set_release(&set);
    machine_release(&first);
}

static void lead(void)
{
    while (r->role != GROUP_LEADER) {
        s.now = group_deadline(r->raft);
        group_timeout(r->raft, s.now, &s.raft_fx);
        replica_carry(&s, r, &fx);
        carry_out();
    }
    carry_out();
}

static void propose(const char *key)
{
    const struct command c = {
        .slot = slot_of(slice_str(key)),
        .operation = {.op = OP_SET, .key = slice_str(key),
                      .value = slice_str("v")}};
    const struct waiter w = {.from = {.id = 7}, .op = OP_SET};
    uint64_t index, term;
    struct blob *b;

    assert_int_not_equal(proposals_add(&r->proposals, &c, &w), 0);
    b = proposals_payload(&r->proposals, 5);
    assert_int_equal(group_submit(r->raft, s.now, &b, 1, &index, &term,
                                  &s.raft_fx),
                     STATUS_OK);
    blob_unref(b);
    proposals_submitted(&r->proposals, index, term);
    replica_carry(&s, r, &fx);
}

static void end(void)
{
    replica_free(&s, r);
    assert_int_equal(told.released, 1);
    replica_bury(&s);
    free(s.dead);
    group_effects_release(&s.raft_fx);
    read_pool_release(&s.read_pool);
    map_free(s.map);
    effects_release(&fx);
    memset(&told, 0, sizeof told);
}

/* ---- tests ---- */

TEST(a_write_is_applied_and_reported)
{
    start();
    assert_int_equal(told.resets, 1);
    lead();
    assert_int_equal(told.applied, 1);
    assert_true(told.roles > 0);
    propose("k");
    assert_int_equal(told.decided, 0); /* nothing is durable yet */
    carry_out();
    assert_int_equal(told.decided, 1);
    assert_int_equal(told.result.status, STATUS_OK);
    assert_int_equal(told.applied, 2);
    assert_string_equal(told.changed, "k");
    assert_int_equal(told.deposed, 0);
    end();
}

/* Would break: requests to a stopped replica wait forever. */
TEST(a_stop_answers_pending_writes)
{
    start();
    lead();
    propose("k");
    replica_stop(&s, r, REPLICA_FAILED, "for a test", &fx);
    assert_int_equal(told.deposed, 1);
    assert_int_equal(told.decided, 1);
    assert_int_equal(told.result.status, STATUS_UNKNOWN);
    end();
}
