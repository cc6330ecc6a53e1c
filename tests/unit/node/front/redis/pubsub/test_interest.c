/* test_interest.c - leases and reports between nodes, under random faults. */
#include "tests/unit/test.h"

#include "node/front/redis/pubsub/interest.h"
#include "proto/base/rng.h"

enum { NODES = 3, LOOPS = 2, CHANNELS = 6, STEP_MS = 10, TICK_MS = 100 };

/* The last one is subscribed to as a pattern. */
static const char *const names[CHANNELS] = {"a", "b", "c", "d", "e", "f"};

static struct member {
    struct interest *interest;
    struct subscribers *table;
    uint64_t paused_until;
    struct member_loop {
        unsigned subscribed, confirmed; /* sets of channels */
        uint64_t number, sent_at;
        bool upgraded, pending, snapshot_wanted, was_empty;
    } loops[LOOPS];
    struct wire { /* to each node */
        struct buf frames;
        uint64_t stalled_until, broken_until;
    } wires[NODES];
} members[NODES];

static struct map_node nodes[NODES] = {{.id = 1}, {.id = 2}, {.id = 3}};
static struct cluster_map map = {.nodes = nodes, .n_nodes = NODES};
static struct rng rng;
static uint64_t now;

static bool one_in(unsigned n)
{
    return !rng_below(&rng, n);
}

/* The clocks differ by up to 8% in their rates. */
static instant clock_of(const struct member *m)
{
    return (instant){now * (100 + 4 * (uint64_t)(m - members)) / 100};
}

static void on_send(void *arg, uint32_t node, struct slice frame)
{
    struct wire *w = &((struct member *)arg)->wires[node - 1];

    if (now < w->broken_until)
        return;
    buf_u32(&w->frames, (uint32_t)frame.size);
    buf_append(&w->frames, frame.data, frame.size);
}

static void on_confirmed(void *arg, unsigned loop)
{
    struct member_loop *l = &((struct member *)arg)->loops[loop];

    assert_true(l->pending);
    l->pending = false;
    l->confirmed = l->subscribed;
}

static void on_snapshot_wanted(void *arg, unsigned loop)
{
    ((struct member *)arg)->loops[loop].snapshot_wanted = true;
}

static void stop(struct member *m)
{
    interest_free(m->interest);
    subscribers_free(m->table);
    for (unsigned i = 0; i < NODES; i++)
        buf_release(&m->wires[i].frames);
    *m = (struct member){0};
}

static void start(struct member *m, bool upgraded)
{
    m->table = subscribers_new(1 << 20, 1);
    m->interest = interest_new(&(struct interest_options){
        nodes[m - members].id, LOOPS, clock_of(m), m->table, on_send,
        on_confirmed, on_snapshot_wanted, m});
    for (unsigned i = 0; i < LOOPS; i++)
        m->loops[i] = (struct member_loop){.number = rng_next(&rng),
                                           .upgraded = upgraded};
}

static void encode(struct buf *out, const struct interest_report *r, bool whole,
                   unsigned before, unsigned after)
{
    subscribers_report_begin(out, r->loop,
                             whole ? SUBSCRIBERS_SNAPSHOT : SUBSCRIBERS_CHANGES,
                             r->number);
    for (unsigned i = 0; i < CHANNELS; i++)
        if ((before ^ after) >> i & 1)
            subscribers_report_add(out, 0, false, i == CHANNELS - 1,
                                   slice_str(names[i]),
                                   after >> i & 1 ? 1 : -1);
}

/* Changes a loop's subscriptions, and reports that as reporter.c does. */
static void report(struct member *m, unsigned loop, unsigned after)
{
    struct member_loop *l = &m->loops[loop];
    const unsigned before = l->subscribed;
    struct interest_report r = {loop, ++l->number, after & ~before, !after};

    l->subscribed = after;
    l->confirmed = l->upgraded ? l->confirmed & after : after;
    if (!l->upgraded)
        return;
    encode(&r.changes, &r, l->was_empty, before, after);
    if (l->snapshot_wanted)
        encode(&r.snapshot, &r, true, 0, after);
    l->snapshot_wanted = false;
    l->was_empty = !after;
    l->pending = true;
    l->sent_at = now;
    interest_report(m->interest, &map, &r, clock_of(m));
    buf_release(&r.changes);
    buf_release(&r.snapshot);
}

static void run_loop(struct member *m, unsigned loop, bool churns)
{
    struct member_loop *l = &m->loops[loop];

    l->upgraded |= one_in(100);
    if (l->pending)
        assert_true(now <= MAX_OF(l->sent_at + INTEREST_GRANT_MS,
                                  m->paused_until) + TICK_MS);
    else if (churns && one_in(40))
        report(m, loop,
               one_in(4) ? 0 : l->subscribed ^ 1u << rng_below(&rng, CHANNELS));
    else if (l->snapshot_wanted || (!l->was_empty && now >= l->sent_at + 1000))
        report(m, loop, l->subscribed);
}

static void publish(struct member *m, bool exactly)
{
    const unsigned channel = (unsigned)rng_below(&rng, CHANNELS);
    bool gets[NODES];

    interest_publish(m->interest, &map, clock_of(m), gets);
    subscribers_route(m->table, &map, false, slice_str(names[channel]), 1000,
                      gets);
    for (unsigned i = 0; i < NODES; i++) {
        const struct member_loop *l = members[i].loops;
        const bool listens = (l[0].confirmed | l[1].confirmed) >> channel & 1;
        if (&members[i] != m && (listens || exactly))
            assert_int_equal(gets[i], listens);
    }
}

static void receive(struct member *m, unsigned from)
{
    struct wire *w = &members[from].wires[m - members];

    while (w->frames.size && now >= w->stalled_until && !one_in(3)) {
        const uint32_t size = get_u32(w->frames.data);
        assert_true(interest_receive(m->interest, nodes[from].id,
                                     slice_of(w->frames.data + 4, size),
                                     clock_of(m)));
        buf_consume(&w->frames, 4 + size);
    }
}

static void inject_fault(void)
{
    struct member *m = &members[rng_below(&rng, NODES)];
    struct wire *w = &m->wires[rng_below(&rng, NODES)];
    const uint64_t until = now + rng_below(&rng, one_in(8) ? 7000 : 1500);

    if (one_in(6)) {
        stop(m);
        start(m, true);
    } else if (one_in(4)) {
        m->paused_until = MAX_OF(m->paused_until, until);
    } else if (one_in(2)) {
        w->stalled_until = until;
    } else {
        buf_clear(&w->frames);
        w->broken_until = until;
    }
}

static void run(uint64_t ms, bool faults, bool exactly)
{
    for (uint64_t end = now + ms; now < end; now += STEP_MS) {
        if (faults && one_in(60))
            inject_fault();
        for (struct member *m = members; m < members + NODES; m++) {
            if (now < m->paused_until)
                continue;
            publish(m, exactly); /* before a node that wakes reads anything */
            for (unsigned i = 0; i < NODES; i++)
                receive(m, i);
            if (now % TICK_MS == 0)
                interest_tick(m->interest, &map, clock_of(m));
            for (unsigned i = 0; i < LOOPS; i++)
                run_loop(m, i, faults);
        }
    }
}

/* Breaks if a message skips a confirmed subscriber, if a confirmation takes
 * longer than a lease, or if other nodes still get messages after healing. */
TEST(only_nodes_without_subscribers_are_skipped)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        rng_init(&rng, seed);
        now = 100000;
        for (unsigned i = 0; i < NODES; i++)
            start(&members[i], false);
        run(60000, true, false);
        run(20000, false, false);
        run(1000, false, true);
        for (unsigned i = 0; i < NODES; i++)
            stop(&members[i]);
    }
}

/* Breaks if a short or random frame is read beyond its end. */
TEST(malformed_frames_are_rejected)
{
    start(members, true);
    for (unsigned i = 0; i < 5000; i++) {
        const size_t size = 2 + rng_below(&rng, 40);
        uint8_t frame[42], *at = frame + sizeof frame - size;
        for (size_t k = 0; k < size; k++)
            at[k] = k ? (uint8_t)rng_below(&rng, 5) : INTEREST_KIND;
        if (interest_receive(members->interest, 2, slice_of(at, size),
                             clock_of(members)))
            assert_true(size >= 10 && at[1] < 4);
    }
    stop(members);
}
