/* test_stream_reads.c - watches that go between stored events and the history
 * in memory. The state machine is real; the test stands in for the shard, and
 * decides when reads finish and when clients take their parts. */
#include "tests/unit/node/machine/history/streaming.h"

#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/watch/watches.h"
#include "proto/base/rng.h"
#include "tests/unit/proto/map_sample.h"

enum { CLIENTS = 8, HISTORY_BYTES = 256 << 10 };

static struct side g;
static struct replica r;
static struct replica *replicas[] = {&r};
static struct shard s;
static struct effects pending; /* reads and parts without an answer */
static uint64_t start;
static unsigned written, reads; /* each change's key is its number */

static struct client {
    unsigned next, omitted;
    uint64_t through;
    enum status ended;
} clients[CLIENTS];

/* ---- shard stubs ---- */

bool propose_own(struct shard *x UNUSED, struct replica *its UNUSED,
                 const struct operation *o UNUSED, enum receiver to UNUSED,
                 struct effects *out UNUSED)
{
    return false;
}

void replies_refuse(struct shard *x UNUSED, struct origin to, enum op op UNUSED,
                    uint32_t group UNUSED, enum status why,
                    struct effects *out UNUSED)
{
    clients[to.conn].ended = why;
}

void replies_send(struct shard *x UNUSED, struct origin to, enum op op UNUSED,
                  const struct reply *reply, struct effects *out UNUSED)
{
    clients[to.conn].ended = reply->status;
}

enum status replies_no_keyspace(struct shard *x UNUSED, uint64_t conn UNUSED,
                                uint32_t keyspace UNUSED)
{
    return STATUS_NO_KEYSPACE;
}

bool timekeeper_stamp(struct shard *x UNUSED, const struct replica *its UNUSED,
                      uint64_t *clock_ms UNUSED)
{
    return false;
}

struct replica *shard_find(const struct shard *x UNUSED, uint32_t group UNUSED)
{
    return &r;
}

/* ---- one group ---- */

static void applied(void)
{
    unsigned n;
    const struct change *changes = machine_changes(&g.r.step, &n);

    r.machine = g.r.m;
    r.applied = g.r.index;
    watches_changed(&s, &r, changes, n);
}

static int setup(void **state UNUSED)
{
    side_init(&g, 1, 10);
    stream_set(&g, 0, 5, HOUR);
    start = stream_head(&g);
    written = reads = 0;
    memset(clients, 0, sizeof clients);
    r = (struct replica){.group = 1, .watched = watched_new()};
    s = (struct shard){.watches = watches_new(), .replicas = replicas,
                       .n_replicas = 1, .map = sample_map(1, 1, 1),
                       .o.recent_bytes_max = HISTORY_BYTES};
    applied();
    return 0;
}

static int teardown(void **state UNUSED)
{
    watches_release(&s, &r);
    watches_free(&s);
    map_free(s.map);
    effects_release(&pending);
    side_release(&g);
    return 0;
}

/* Writes `n` keys with one version. The last has `last_size` bytes. */
static void write_keys(unsigned n, int size, int last_size)
{
    static char line[1 << 20];
    size_t at = (size_t)snprintf(line, sizeof line, "mset");

    while (n--)
        at += (size_t)snprintf(line + at, sizeof line - at, " %u %0*d",
                               written++, n ? size : last_size, 0);
    stream_call(&g, 0, NOW, line);
    applied();
}

static void watch(unsigned client, unsigned flags)
{
    const struct watch_request m = {.group = 1, .kind = WATCH_PREFIX,
                                    .flags = flags, .after = start};
    struct buf bytes = {0};

    watch_encode(&m, &bytes);
    watches_begin(&s, &r, (struct origin){.conn = client}, 0, buf_slice(&bytes),
                  &pending);
    buf_release(&bytes);
}

static void take_part(const struct effect *e)
{
    struct client *c = &clients[e->watch.to.conn];
    struct watch_event event;
    struct watch_part part;
    char key[16];

    assert_int_equal(watch_part_decode(e->watch.part, &part), STATUS_OK);
    while (watch_part_event(&part, &event)) {
        snprintf(key, sizeof key, "%u", c->next++);
        assert_slice(event.key, key);
        assert_true(event.version > c->through);
        c->omitted += event.type == LAYOUT_TYPE_PAGED;
    }
    assert_true(part.through >= c->through);
    c->through = part.through;
    watches_on_taken(&s, &(struct event){.watch_taken.token = e->watch.token});
}

static void finish_read(const struct effect *e)
{
    const struct event_query q = event_query_decode(e->copy.at);
    struct event done = {.copied.token = e->copy.token};
    struct buf events = {0}, progress = {0};

    reads++;
    done.copied.status = stream_read(&g, &q, &events, &progress);
    done.copied.bytes = buf_slice(&events);
    done.copied.next = buf_slice(&progress);
    assert_true(stream_reads_on_copied(&s, &done, &pending));
    buf_release(&events);
    buf_release(&progress);
}

static void turn(void)
{
    while (watches_want_turn(&s))
        watches_turn(&s, &pending);
}

static void answer(unsigned i)
{
    const struct effect e = pending.v[i];

    memmove(pending.v + i, pending.v + i + 1, (--pending.n - i) * sizeof e);
    (e.type == EFFECT_WATCH ? take_part : finish_read)(&e);
    turn();
}

static void drain(void)
{
    for (turn(); pending.n;)
        answer(0);
}

/* Forgets the history, and resumes `n` watches until they wait for reads. */
static void restart_and_watch(unsigned n)
{
    watches_reset(&r);
    for (unsigned i = 0; i < n; i++)
        watch(i, 0);
    for (turn(); pending.v[0].type == EFFECT_WATCH;)
        answer(0);
}

/* ---- tests ---- */

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_write_during_the_last_read_is_delivered)
{
    write_keys(2, 1, 1);
    restart_and_watch(1);
    write_keys(2, 1, 1);
    drain();
    write_keys(2, 1, 1);
    drain();
    assert_int_equal(clients[0].next, 6);
    assert_int_equal(reads, 1);
}

/* Transactions exceed a part and the history, and some values exceed what the
 * history keeps, so watches also change over within a transaction. */
FIXTURE_TEST(slow_watches_get_each_change_once)
{
    struct rng rng;

    rng_init(&rng, 1);
    for (unsigned i = 0; i < 3; i++)
        watch(i, 0);
    for (unsigned i = 0; i < 200; i++) {
        const unsigned n = 1 + (unsigned)rng_below(&rng, i % 8 ? 3 : 14);

        write_keys(n, i % 2 ? 10 : 30000, i % 7 ? 10 : HISTORY_BYTES / 3);
        s.now.ms += 300;
        watches_turn(&s, &pending);
        for (uint64_t k = rng_below(&rng, i % 50 < 25 ? 3 : 20);
             k && pending.n; k--)
            answer((unsigned)rng_below(&rng, pending.n));
    }
    drain();
    assert_true(reads > 30);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(clients[i].next, written);
}

FIXTURE_TEST(a_trim_during_catch_up_ends_the_watch)
{
    write_keys(2, 1, 1);
    restart_and_watch(1);
    stream_trim(&g, NOW, 0);
    drain();
    assert_int_equal(clients[0].ended, STATUS_COMPACTED);
    watch(1, 0);
    assert_int_equal(clients[1].ended, STATUS_COMPACTED);
}

FIXTURE_TEST(an_omitted_value_needs_the_flag)
{
    write_keys(1, 1, 1);
    stream_call(&g, 0, NOW, "setrange 1 20000 x");
    applied();
    watch(0, 0);
    watch(1, WATCH_MAY_OMIT);
    watches_reset(&r);
    watch(2, WATCH_KEYS_ONLY);
    watch(3, WATCH_MAY_OMIT | WATCH_PREVIOUS);
    drain();
    assert_int_equal(clients[0].next, 1);
    assert_int_equal(clients[0].ended, STATUS_COMPACTED);
    assert_int_equal(clients[1].omitted, 1);
    assert_int_equal(clients[2].next - clients[2].omitted, 2);
    assert_int_equal(clients[3].next, 0);
    assert_int_equal(clients[3].ended, STATUS_COMPACTED);
}

FIXTURE_TEST(watches_take_turns_and_may_leave)
{
    for (unsigned i = 0; i < 4; i++)
        write_keys(1, 0, 200000);
    restart_and_watch(CLIENTS);
    assert_int_equal(pending.n, STREAM_READS_MAX);
    /* One of these two is being read for, and the other is queued. */
    watches_cancel(&s, (struct origin){.conn = 0}, true, &pending);
    watches_cancel(&s, (struct origin){.conn = CLIENTS - 1}, true, &pending);
    for (turn(); pending.n; answer(0))
        for (unsigned i = 2; i < CLIENTS - 1; i++)
            assert_in_range(clients[i].next + 1 - clients[1].next, 0, 2);
    assert_int_equal(clients[1].next, written);
}
