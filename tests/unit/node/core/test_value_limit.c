/* test_value_limit.c - values above 16 MiB in a simulated cluster, with faults
 * between their parts.
 *
 * COAT_SEEDS=N runs more seeds, and COAT_SEED=N traces one. */
#include "tests/unit/node/core/slot_moves.h"

#include "node/core/request/propose.h"
#include "proto/backup/copy_item.h"
#include "proto/call/answer.h"
#include "proto/call/calls.h"
#include "proto/slot.h"
#include "proto/standby/replay.h"

enum {
    MIB = 1 << 20,
    /* Too large for one log entry, even as a page of a move. */
    SIZE = OPERATION_PAGE_BYTES_MAX + 1000,
    REQUEST_MS = 30000,
    STEP_MS = 120000,
};

/* All are in one slot. Only FIELD is a hash. */
enum key { STRING, FIELD, RACING, REPLAYED, KEYS };
static const char *const names[KEYS] = {"{a}s", "{a}h", "{a}r", "{a}p"};

static struct trial t;
static struct buf noise, room;

/* Faults come one at a time. */
static struct {
    uint32_t group;    /* whose parts they wait for */
    unsigned left, struck;
    uint32_t at_bytes; /* of a value, after which the next is due */
    uint64_t due_at, heal_at; /* 0: none */
    uint32_t lower_at_bytes;  /* the same for lowering the limit; 0: never */
} storm;

static uint64_t draw(uint64_t max)
{
    return cluster_random(&t.c, max);
}

static struct sim_node *any_node(void)
{
    return &t.c.nodes[draw(t.c.o.nodes - 1)];
}

static uint16_t the_slot(void)
{
    return slot_of(slice_str(names[STRING]));
}

static uint32_t owner(void)
{
    return moves_map()->owner[the_slot()];
}

/* ---- operations, each valid until the next ---- */

static struct slice value_of(enum key k)
{
    return slice_of(noise.data + k, SIZE);
}

static struct operation on_field(unsigned number, struct slice value)
{
    const struct slice words[] = {slice_str(""), slice_str(names[FIELD]),
                                  slice_str("f"), value};
    struct operation o;

    buf_clear(&room);
    call_encode(&(struct call_words){call_kind(number), words,
                                     value.size ? 4 : 3}, 0, &room, &o);
    return o;
}

static struct operation write_of(enum key k, struct slice value)
{
    return k == FIELD ? on_field(CALL_HSET, value)
                      : (struct operation){.op = OP_SET, .value = value,
                                           .key = slice_str(names[k])};
}

static struct operation limit_of(uint64_t mib, struct buf *value)
{
    buf_clear(value);
    map_change_encode(
        &(struct map_change){.kind = MAP_VALUE_LIMIT, .value = mib * MIB},
        value);
    return (struct operation){.op = OP_MAP, .key = slice_str("-"),
                              .value = buf_slice(value)};
}

/* The page of a log file with which an agent stores REPLAYED on a standby. */
static struct operation replayed_page(void)
{
    const struct replay_span span = {1, .to.item = 1,
                                     .open_slot = REPLAY_NO_SLOT};
    struct buf key = {0}, record = {0}, items = {0};

    layout_data_key_append(&key, 0, slice_str(names[REPLAYED]));
    layout_value_header(buf_grow(&record, LAYOUT_VALUE_HEADER_BYTES),
                        &(struct layout_value){.version = 1});
    buf_append(&record, value_of(REPLAYED).data, SIZE);
    copy_item_append(&(struct copy_item){COPY_RECORD, the_slot(),
                                         buf_slice(&key), buf_slice(&record)},
                     &items);
    buf_clear(&room);
    replay_request_encode(owner(), 1, &span, buf_slice(&items), &room);
    buf_release(&key);
    buf_release(&record);
    buf_release(&items);
    return (struct operation){.op = OP_RESTORE, .key = slice_str("-"),
                              .value = buf_slice(&room)};
}

/* Only the reply to `asking.id` is kept. */
static void send(struct sim_node *n, uint64_t id, struct operation o)
{
    const struct request q = {
        .from = {.conn = ASKING_CONN, .id = id}, .operation = o,
        .deadline = instant_add(cluster_clock(&t.c, n), MS(REQUEST_MS))};

    loop_request(&t.c, &n->loops[0], &q);
}

/* ---- faults ---- */

/* A quarter of the moments are after the last part, around the JOIN. */
static uint32_t draw_bytes(void)
{
    return draw(3) ? 1 + (uint32_t)draw(SIZE - 1) : SIZE;
}

static void storm_begin(uint32_t group)
{
    storm.group = group;
    storm.left = 1 + (unsigned)draw(1);
    storm.at_bytes = draw_bytes();
}

/* Returns how much the group's leader has of the newest value in parts. */
static uint32_t bytes_arrived(void)
{
    struct sim_node *n = trial_leader(&t, storm.group);
    const struct gathered *g =
        n ? trial_replica(n, storm.group)->machine.parts.head : NULL;

    while (g && g->next)
        g = g->next;
    return g ? g->have : 0;
}

static void strike(void)
{
    enum { CRASH, STOP, ISOLATE, DEAFEN, BLACKOUT };
    struct sim_node *leader = trial_leader(&t, storm.group);
    struct sim_node *n = leader && draw(2) ? leader : any_node();
    const uint64_t kind = draw(BLACKOUT);

    cluster_say(&t.c, "fault %u at node %u, after %u bytes", (unsigned)kind,
                n->id, bytes_arrived());
    if (kind == CRASH)
        start_crash(&t.c, n);
    else if (kind == STOP)
        start_stop(&t.c, n);
    else if (kind == ISOLATE)
        trial_isolate(&t, n, true);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (kind == DEAFEN)
            network_block(&t.c, i, n->place, true, false);
        else if (kind == BLACKOUT)
            start_crash(&t.c, &t.c.nodes[i]);
    storm.left--;
    storm.struck++;
    storm.due_at = 0;
    storm.heal_at = t.c.now + 50 + draw(3000);
    storm.at_bytes = draw_bytes();
}

/* Lets a millisecond pass, with the faults that are due. */
static void tick(uint64_t since)
{
    struct buf value = {0};

    if (t.c.now > since + STEP_MS)
        cluster_fail(&t.c, "a request or a move does not end");
    trial_run(&t, 1);
    if (storm.heal_at && t.c.now >= storm.heal_at) {
        cluster_heal(&t.c);
        storm.heal_at = 0;
    }
    if (storm.lower_at_bytes && bytes_arrived() >= storm.lower_at_bytes) {
        send(trial_leader(&t, storm.group), 0, limit_of(16, &value));
        buf_release(&value);
        storm.lower_at_bytes = 0;
    }
    if (storm.left && !storm.heal_at && !storm.due_at &&
        bytes_arrived() >= storm.at_bytes)
        storm.due_at = t.c.now + draw(10);
    if (storm.due_at && t.c.now >= storm.due_at)
        strike();
}

static void storm_end(void)
{
    storm.left = storm.lower_at_bytes = 0;
    storm.due_at = 0;
    for (uint64_t since = t.c.now; storm.heal_at;)
        tick(since);
}

/* ---- requests ---- */

static unsigned unknown; /* attempts that may have been executed */

/* Repeats `o`, first at `n` and then at any node, until its reply is final. */
static enum status ask(struct sim_node *n, struct operation o)
{
    for (const uint64_t since = t.c.now;; n = any_node()) {
        const unsigned boot = n->boot;

        if (n->up) {
            asking.answered = false;
            send(n, ++asking.id, o);
            while (!asking.answered && n->up && n->boot == boot)
                tick(since);
            if (asking.answered &&
                status_retry(asking.reply.status) == RETRY_NO)
                return asking.reply.status;
            unknown += !asking.answered ||
                       status_retry(asking.reply.status) == RETRY_UNSAFE;
        }
        for (unsigned ms = 0; ms < 200; ms++)
            tick(since);
    }
}

static void expect(enum status got, enum status want, const char *what)
{
    if (got != want)
        cluster_fail(&t.c, "%s: %s", what, status_text(got));
}

static bool all_have_limit(struct trial *x, void *mib)
{
    for (unsigned i = 0; i < x->c.o.nodes; i++)
        if (value_limit_bytes(x->c.nodes[i].map->value_limit) !=
            *(uint64_t *)mib * MIB)
            return false;
    return true;
}

static void set_limit(uint64_t mib)
{
    expect(ask(any_node(), limit_of(mib, &room)), STATUS_OK, "the limit");
    trial_wait(&t, 10000, all_have_limit, &mib, "the limit on all nodes");
    trial_run(&t, 10); /* and on all their loops */
}

/* Returns false if the key is absent. Fails unless it is that, or whole. */
static bool is_stored(enum key k)
{
    const struct operation get = {.op = OP_GET, .key = slice_str(names[k])};
    const enum status st =
        ask(any_node(), k == FIELD ? on_field(CALL_HGET, slice_str("")) : get);
    struct answer_item item = {.bytes = asking.reply.value};
    struct reader r = reader_of(asking.reply.value);

    if (st == STATUS_NOT_FOUND)
        return false;
    expect(st, STATUS_OK, "a read");
    if ((k == FIELD && answer_read(&r, &item)) ||
        !slice_equal(item.bytes, value_of(k)))
        cluster_fail(&t.c, "%s has another value", names[k]);
    return true;
}

static void expect_stored(enum key k)
{
    if (!is_stored(k))
        cluster_fail(&t.c, "%s is lost", names[k]);
}

/* ---- the steps of a trial ---- */

static void all_nodes_refuse(void)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        for (enum key k = STRING; k <= FIELD; k++)
            expect(ask(&t.c.nodes[i], write_of(k, value_of(KEYS))),
                   STATUS_VALUE_TOO_LARGE, "a write above the limit");
}

static void write_in_storm(enum key k)
{
    storm_begin(owner());
    expect(ask(any_node(), write_of(k, value_of(k))), STATUS_OK, "a write");
    expect_stored(k);
    storm_end();
}

/* The write may succeed or fail, but as its reply says. */
static void lower_during_write(void)
{
    const struct operation del = {.op = OP_DELETE,
                                  .key = slice_str(names[RACING])};
    enum status st;

    storm_begin(owner());
    storm.left = (unsigned)draw(1);
    storm.lower_at_bytes = draw_bytes();
    unknown = 0;
    st = ask(any_node(), write_of(RACING, value_of(RACING)));
    storm_end();
    if (st == STATUS_OK)
        expect_stored(RACING);
    else
        expect(st, STATUS_VALUE_TOO_LARGE, "a write while the limit falls");
    if (st != STATUS_OK && !unknown && is_stored(RACING))
        cluster_fail(&t.c, "a refused write was executed");
    set_limit(16);
    (void)ask(any_node(), del);
}

static void move_in_storm(void)
{
    const uint32_t to = 3 - owner();
    const uint64_t since = t.c.now;
    uint64_t move = moves_map()->next_move;

    moves_one(the_slot(), to);
    storm_begin(to);
    storm.left++;
    while (!moves_is_over(&t, &move))
        tick(since);
    storm_end();
    if (owner() != to)
        cluster_fail(&t.c, "the move was given up");
}

/* That takes a log entry, which the small writes provide. */
static void parts_are_dropped(void)
{
    trial_run(&t, (uint64_t)2 * PARTS_IDLE_MS);
    for (uint32_t group = 1; group <= t.c.o.groups; group++)
        if (asking_rows(trial_elect(&t, group), group, LAYOUT_PART))
            cluster_fail(&t.c, "group %u keeps abandoned parts", group);
}

static bool is_standby(struct trial *x, void *arg UNUSED)
{
    return trial_replica(trial_elect(x, owner()), owner())->machine.gate.mode ==
           GATE_STANDBY;
}

/* Only the slot's group changes its role, and the test plays the agent. */
static void replay_in_storm(void)
{
    struct sim_node *n = trial_elect(&t, owner());
    struct sim_loop *l = loop_of(n, owner());
    uint8_t value[GATE_COMMAND_BYTES];
    const struct operation gate =
        gate_operation(value, (struct gate_command){GATE_STANDBY, 1});
    struct effects fx = {0};

    assert_true(propose_own(l->shard, trial_replica(n, owner()), &gate,
                            RECEIVER_NONE, &fx));
    expect_stored(STRING); /* wakes the group */
    trial_wait(&t, 5000, is_standby, NULL, "a standby");
    storm_begin(owner());
    expect(ask(any_node(), replayed_page()), STATUS_OK, "a replayed page");
    storm_end();
    expect_stored(REPLAYED);
}

static void run_trial(uint64_t seed, bool verbose)
{
    struct cluster_options o = trial_three();

    o.seed = seed;
    o.verbose = verbose;
    o.groups = 2;
    o.loops = 1 + seed % 2;
    o.level = FEATURE_LEVEL;
    o.segment_bytes = 4 * MIB;
    o.entry_bytes = MIB / 4;
    o.flush_bytes = seed % 3 ? 8 * MIB : 1024 * MIB; /* snapshots, or replay */
    trial_start(&t, &o);
    trial_run(&t, 1000);
    asking_begin(&t);
    t.clients.pause_max = 200;
    clients_run(&t.clients);

    all_nodes_refuse();
    set_limit(32);
    write_in_storm(STRING);
    write_in_storm(FIELD);
    lower_during_write();
    all_nodes_refuse();
    move_in_storm();
    expect_stored(FIELD);
    parts_are_dropped();
    clients_stop(&t.clients);
    trial_run(&t, 3000);
    replay_in_storm();

    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

/* Would break: a fault loses, tears or strands a value or a page that goes in
 * parts, or a path follows the current limit instead of its peak. */
TEST(large_values_survive_faults_and_a_lowered_limit)
{
    const char *count = getenv("COAT_SEEDS"), *only = getenv("COAT_SEED");
    const uint64_t first = only ? strtoull(only, NULL, 10) : 1;
    const uint64_t last = only ? first : count ? strtoull(count, NULL, 10) : 2;
    struct rng rng;

    rng_init(&rng, 1);
    while (noise.size < SIZE + KEYS)
        buf_u64(&noise, rng_next(&rng));
    for (uint64_t seed = first; seed <= last; seed++)
        run_trial(seed, only);
    assert_true(storm.struck > last - first);
    buf_release(&noise);
    buf_release(&room);
}
