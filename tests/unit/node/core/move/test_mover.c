/* test_mover.c - slot moves between groups, under client load and crashes. */
#include "tests/unit/node/core/slot_moves.h"

#include <stdio.h>

#include "node/core/control/plan/planner.h"
#include "node/core/jobs/jobs.h"
#include "node/core/move/move_message.h"
#include "node/core/request/read/readpath.h"
#include "proto/slot.h"

static struct trial t;

static void start(unsigned loops, uint64_t seed)
{
    struct cluster_options o = trial_three();

    o.seed = seed;
    o.groups = 2;
    o.loops = loops;
    trial_start(&t, &o);
    asking_begin(&t);
}

static void end(void)
{
    clients_stop(&t.clients);
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

/* Counts the data records in the store of the group's leader. */
static unsigned keys_in(uint32_t group)
{
    return asking_rows(trial_elect(&t, group), group, LAYOUT_DATA);
}

/* A slow link: the test plays the source group. */
static struct {
    struct shard *s;
    struct replica *r;
    struct effects fx;
    uint32_t source; /* the node that leads the source group */
} line;

static void fill_disks(bool full)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        struct sim_node *n = &t.c.nodes[i];
        struct shard *s = n->loops[0].shard;
        n->nearly_full = s->nearly_full = s->short_of_space = full;
        for (unsigned k = 0; k < s->n_peers; k++)
            s->peers[k].short_of_space = full;
    }
}

static void (*applying_before)(void *arg, struct sim_node *n,
                               struct sim_replica *r);

/* Starts a slot move and pauses the simulation just before the target group
 * requests the first records. From then on, only the target's side of the move
 * runs. */
static void line_begin(void)
{
    struct sim_node *n;

    start(1, 1);
    fill_disks(true);
    moves_all(1, 2);
    trial_run(&t, 1000);
    fill_disks(false);
    n = trial_elect(&t, 2);
    line.s = n->loops[0].shard;
    line.r = trial_replica(n, 2);
    line.source = trial_other(&t, n)->id;
    line.r->jobs->mover.until = line.s->now;
    mover_wake_by(line.s, line.s->now);
    /* Make the shard rely on its leader hint for the source group. */
    trial_replica(n, 1)->leader = 0;
    trial_replica(n, 1)->role = GROUP_FOLLOWER;
    line.s->hints[shard_place_of(line.s, 1)].node = line.source;
    assert_int_equal(shard_leader_node(line.s, 1), line.source);
}

static void line_end(void)
{
    effects_release(&line.fx);
    line.fx = (struct effects){0};
    trial_release(&t);
    asking_end();
}

/* Runs the slot move's target for `ms`. Returns how many requests for a page of
 * records it sends to the source's leader. */
static unsigned asked_within(unsigned ms)
{
    struct buf *out = &peers_with(line.s, line.source, 1)->out[CHANNEL_CONTROL];
    unsigned asked = 0;
    enum item_type type;
    struct move_message m;
    struct slice body;
    struct reader in;

    buf_clear(out);
    for (; ms; ms--, line.s->now.ms++)
        mover_turn(line.s, &line.fx);
    in = reader_of(buf_slice(out));
    while (item_next(&in, &type, &body))
        asked += type == ITEM_MOVE && move_message_decode(body, &m) &&
                 m.about == MOVE_ABOUT_PAGE;
    return asked;
}

/* Delivers a reply from the source. With STATUS_OK it carries the first
 * page. */
static void source_says(enum status status)
{
    const struct copy_head head = {
        .pass = 1, .move = 1, .after = copy_cursor_hash(slice_of(NULL, 0))};
    const struct copy_item here = {.kind = COPY_HERE, .key = slice_str("k")};
    struct buf page = {0}, item = {0};

    if (status == STATUS_OK) {
        copy_head_write(&head, buf_grow(&page, COPY_HEAD_BYTES));
        copy_item_append(&here, &page);
    }
    move_message_encode(&(struct move_message){.about = MOVE_ABOUT_PAGE,
                                               .answers = true,
                                               .to = 2,
                                               .from = 1,
                                               .status = status,
                                               .body = buf_slice(&page)},
                        &item);
    assert_true(mover_on_item(line.s, peers_with(line.s, line.source, 1),
                              buf_slice(&item), &line.fx));
    buf_release(&page);
    buf_release(&item);
}

/* Would break: a slot move answers a duplicate page of records with another
 * request, so all later pages come twice, and each delay adds a copy until the
 * connection is full. */
TEST(a_page_that_comes_twice_asks_for_nothing)
{
    line_begin();
    assert_int_equal(asked_within(1700), 2);
    source_says(STATUS_OK);
    assert_int_equal(asked_within(500), 1); /* the next page */
    source_says(STATUS_OK);
    /* The timeout is now twice the first page's delay. */
    assert_int_equal(asked_within(2800), 0);
    assert_int_equal(line.r->jobs->mover.pages.out, 1);
    assert_int_equal(asked_within(1000), 1);
    line_end();
}

/* Would break: a slot move requests the same records each second over a slow
 * link; or it stalls long after the source's leader has died. */
TEST(a_late_page_is_asked_for_ever_more_seldom)
{
    line_begin();
    assert_int_equal(asked_within(15000), 4); /* at 0, 1, 3 and 7 s */
    assert_int_equal(asked_within(17000), 3); /* at 15, 23 and 31 s */
    line.source = 6 - line.source - line.s->o.node;
    line.s->hints[shard_place_of(line.s, 1)].node = line.source;
    assert_int_equal(asked_within(2000), 2);
    line_end();
}

/* Would break: a slot move discards a late page of records because its repeated
 * request was refused with BUSY. */
TEST(a_page_is_taken_behind_the_refusal_of_its_copy)
{
    line_begin();
    assert_int_equal(asked_within(1100), 2);
    source_says(STATUS_BUSY);
    assert_int_equal(asked_within(50), 1);
    source_says(STATUS_BUSY);
    source_says(STATUS_OK);
    assert_int_equal(line.r->jobs->mover.pages.out, 1);
    line_end();
}

/* Would break: the source blocks the moving slots for the handover, and clients
 * wait for as long as the target's retry timeout has grown. */
TEST(backoff_does_not_keep_slots_frozen)
{
    struct group_mover *g;

    line_begin();
    g = &line.r->jobs->mover;
    g->source.phase = MOVE_FROZEN;
    g->frozen_at = line.s->now;
    assert_int_equal(asked_within(400), 2);
    assert_false(g->proposed);
    assert_int_equal(asked_within(1), 0);
    assert_true(g->proposed); /* the target gives up this handover attempt */
    line_end();
}

static bool is_copying(struct trial *x, void *arg)
{
    struct sim_node *n = trial_leader(x, 2);

    (void)arg;
    return n && trial_replica(n, 2)->machine.move.phase == MOVE_IN;
}

static bool has_kept(struct trial *x, void *arg)
{
    struct sim_node *n = trial_leader(x, 2);

    (void)arg;
    return n && trial_replica(n, 2)->jobs->mover.pages.kept.size;
}

/* Would break: under constant client writes, the records that a slot move
 * copies find no room in the target's log and are dropped, so the move never
 * ends. */
TEST(a_page_waits_until_the_log_has_room)
{
    struct shard *s;

    start(1, 1);
    for (unsigned key = 0; key < 2 * KEYS_PER_GROUP; key++)
        assert_int_equal(trial_answer(&t, &t.c.nodes[0], OP_SET, key)->status,
                         STATUS_OK);
    moves_all(1, 2);
    trial_wait(&t, 10000, is_copying, NULL, "the beginning");
    s = loop_of(trial_elect(&t, 2), 2)->shard;
    const size_t room = s->o.pending_bytes_max;
    s->o.pending_bytes_max = 0;
    trial_wait(&t, 10000, has_kept, NULL, "a page without room");
    s->o.pending_bytes_max = room;
    trial_run(&t, 30);
    assert_false(has_kept(&t, NULL));
    moves_wait(1);
    end();
}

enum { BULKY_BYTES = 3000, BULKY_KEYS = 40 };

/* Returns a SET of a key in `group`. It is valid until the next call. */
static struct operation bulky_set(uint32_t group, unsigned number)
{
    static const uint8_t value[BULKY_BYTES];
    static char key[32];
    unsigned salt = 0;

    do
        snprintf(key, sizeof key, "bulky-%u-%u", number, salt++);
    while (t.c.nodes[0].map->owner[slot_of(slice_str(key))] != group);
    return (struct operation){.op = OP_SET, .key = slice_str(key),
                              .value = slice_of(value, sizeof value)};
}

static void start_bulky(size_t copy_bytes)
{
    struct cluster_options o = trial_three();

    o.groups = 2;
    o.entry_bytes = 4096;
    o.copy_bytes = copy_bytes;
    trial_start(&t, &o);
    asking_begin(&t);
    for (unsigned i = 0; i < BULKY_KEYS; i++)
        assert_int_equal(
            ask_op(trial_elect(&t, 1), "", bulky_set(1, i), NULL)->status,
            STATUS_OK);
    trial_run(&t, 5000); /* the leaders spread */
}

static struct {
    struct sim_node *node;
    struct operation set;
    unsigned taken;
    bool sending;
} flood;

/* Fills the log after every event, as clients can before the loop's turn. */
static void refill(void *arg UNUSED, struct sim_loop *l)
{
    if (l->node != flood.node || flood.sending)
        return;
    flood.sending = true;
    for (;; flood.taken++) {
        /* On average, a page gets in whenever the log has turned over. */
        assert_in_range(flood.taken, 0, BULKY_KEYS * BATCHES_IN_FLIGHT_MAX);
        asking_send(flood.node, "", &flood.set, NULL);
        if (asking.answered)
            break; /* at once, so it was refused */
    }
    assert_int_equal(asking.reply.status, STATUS_BUSY);
    flood.sending = false;
}

/* Would break: a flood takes all room in the target's log as soon as it frees
 * up, so that a move never gets a page in. */
TEST(a_move_advances_under_a_flood_of_writes)
{
    start_bulky(4096);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        t.c.nodes[i].disk.lag_ms = 20;
    flood.set = bulky_set(2, 0);
    flood.node = trial_elect(&t, 2);
    moves_all(1, 2);
    t.c.judge.stepped = refill;
    moves_wait(1);
    assert_true(flood.taken > 10 * BULKY_KEYS);
    assert_int_equal(keys_in(2), BULKY_KEYS + 1);
    line_end();
}

static bool is_over_despite_full_links(struct trial *x, void *move)
{
    for (unsigned i = 0; i < x->c.o.nodes; i++) {
        struct shard *s = x->c.nodes[i].loops[0].shard;
        for (unsigned k = 0; k < s->n_peers; k++)
            s->peers[k].full = true;
    }
    return moves_is_over(x, move);
}

/* Would break: a move gets no page while a flood keeps the link full. */
TEST(a_move_advances_over_a_full_link)
{
    uint64_t move = 1;

    start_bulky((size_t)2 * MOVE_CONTROL_BYTES);
    assert_ptr_not_equal(trial_elect(&t, 1), trial_elect(&t, 2));
    moves_all(1, 2);
    trial_wait(&t, 25000, is_over_despite_full_links, &move, "the move");
    assert_int_equal(keys_in(2), BULKY_KEYS);
    line_end();
}

/* Returns a read of `key` that has already passed its ReadIndex round. */
static struct read *confirmed(struct shard *s, struct replica *r,
                              struct slice key)
{
    struct read *x =
        read_new(&s->read_pool, LAYOUT_DATA_PREFIX_BYTES + key.size);

    assert_non_null(x);
    layout_data_key(x->key, 0, key);
    x->op = OP_GET;
    x->keyspace = 0;
    x->from = (struct origin){.conn = ASKING_CONN, .id = ++asking.id};
    x->group = r->group;
    x->replica = r->id;
    x->slot = slot_of(key);
    x->meta = false;
    x->deadline = instant_add(s->now, MS(5000));
    x->after = 0;
    x->index = r->applied;
    asking.answered = false;
    return x;
}

/* Stalls all stores once the leader of group 2 applies the entry that makes it
 * the owner of the moving slots. */
static void stall_when_taken(void *arg, struct sim_node *n,
                             struct sim_replica *r)
{
    struct replica *replica = trial_replica(n, r->group);

    if (r->group == 2 && replica->role == GROUP_LEADER &&
        replica->machine.move.phase == MOVE_TAKEN)
        t.c.stall = 1000;
    if (applying_before)
        applying_before(arg, n, r);
}

static bool is_stalled(struct trial *x, void *arg)
{
    (void)arg;
    return x->c.stall;
}

/* Would break: while the target's store stalls on the entry that takes over the
 * slots, a read is served with the target's earlier clock, so a key that
 * expired in the source group reappears. */
TEST(slots_that_the_store_has_not_taken_are_not_read)
{
    const struct slice key = slice_str("k");
    struct sim_node *n;
    struct replica *r;
    struct sim_loop *l;

    start(1, 1);
    if (moves_map()->owner[slot_of(key)] == 2) {
        moves_all(2, 1);
        moves_wait(1);
    }
    assert_int_equal(ask_op(&t.c.nodes[0], "",
                            (struct operation){.op = OP_SET, .key = key,
                                               .value = slice_str("v")},
                            NULL)->status,
                     STATUS_OK);
    applying_before = t.c.judge.applying;
    t.c.judge.applying = stall_when_taken;
    moves_all(1, 2);
    trial_wait(&t, 10000, is_stalled, NULL, "the handover");
    t.c.judge.applying = applying_before;
    n = trial_leader(&t, 2);
    r = trial_replica(n, 2);
    l = loop_of(n, 2);
    for (unsigned ms = 0; ms < 20 && r->apply.state == APPLY_WRITING; ms++)
        trial_run(&t, 1); /* the store takes a moment to refuse */
    assert_int_equal(r->apply.state, APPLY_STALLED);
    read_list_add(&r->reads.ready, confirmed(l->shard, r, key));
    readpath_run(l->shard, r, &l->fx);
    trial_run(&t, 1);
    assert_false(asking.answered);
    t.c.stall = 0;
    assert_int_equal(asking_wait()->status, STATUS_OK);
    end();
}

/* Would break: a frontend delays a read for a slow client, the slot moves away
 * meanwhile, and the read returns NOT_FOUND instead of MOVED. */
TEST(a_delayed_read_of_a_slot_that_has_moved_returns_moved)
{
    const struct slice key = slice_str("k");
    uint32_t owner, given;
    struct event e = {.type = EVENT_READ};
    struct sim_loop *l;
    struct replica *r;
    struct read *x;

    start(1, 1);
    owner = moves_map()->owner[slot_of(key)];
    l = loop_of(trial_elect(&t, owner), owner);
    r = trial_replica(trial_elect(&t, owner), owner);
    given = r->given;
    moves_all(owner, 3 - owner);
    moves_wait(1);
    x = confirmed(l->shard, r, key);
    x->given = given;
    x->era = r->era;
    e.read.token = (uint64_t)(uintptr_t)x;
    e.read.status = STATUS_NOT_FOUND;
    loop_step(&t.c, l, &e);
    trial_run(&t, 1);
    assert_true(asking.answered);
    assert_int_equal(asking.reply.status, STATUS_MOVED);
    end();
}

/* Would break: keys are left behind, or are in two places. */
TEST(slots_take_their_keys_along)
{
    unsigned one, two;

    start(1, 1);
    for (unsigned key = 0; key < 2 * KEYS_PER_GROUP; key++)
        assert_int_equal(trial_answer(&t, &t.c.nodes[0], OP_SET, key)->status,
                         STATUS_OK);
    one = keys_in(1);
    two = keys_in(2);
    assert_true(one && two);
    moves_all(1, 2);
    moves_wait(1);
    assert_int_equal(map_slots_of(moves_map(), 2), SLOT_COUNT);
    assert_int_equal(keys_in(1), 0);
    assert_int_equal(keys_in(2), one + two);
    for (unsigned key = 0; key < 2 * KEYS_PER_GROUP; key++)
        assert_int_equal(trial_answer(&t, &t.c.nodes[1], OP_GET, key)->status,
                         STATUS_OK);
    moves_all(2, 1);
    moves_wait(2);
    assert_int_equal(keys_in(1), one + two);
    end();
}

/* Would break: an acknowledged write is lost, or a read sees a write that never
 * happened. */
TEST(clients_go_on_meanwhile)
{
    for (unsigned loops = 1; loops <= 2; loops++) {
        start(loops, loops);
        clients_run(&t.clients);
        trial_run(&t, 1000);
        for (uint64_t move = 1; move <= 4; move++) {
            moves_all(1 + move % 2, 2 - move % 2);
            moves_wait(move);
        }
        end();
    }
}

/* Would break: a move does not survive a leader crash. */
TEST(a_move_survives_leader_crashes)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        start(1, seed);
        clients_run(&t.clients);
        trial_run(&t, 500);
        moves_all(1, 2);
        for (unsigned i = 0; i < 4; i++) {
            struct sim_node *n;
            trial_run(&t, seed * 7 + UINT64_C(13) * i);
            n = trial_leader(&t, 1 + (uint32_t)(seed + i) % 2);
            if (!n)
                continue;
            start_crash(&t.c, n);
            trial_run(&t, 300);
            start_node(&t.c, n);
        }
        moves_wait(1);
        end();
    }
}

/* Would break: a move stalls while the source's leader cannot read a block that
 * other replicas can. */
TEST(a_leader_that_cannot_read_its_pages_gives_way)
{
    struct sim_replica *unreadable;

    start(1, 1);
    for (unsigned key = 0; key < 2 * KEYS_PER_GROUP; key++)
        assert_int_equal(trial_answer(&t, &t.c.nodes[0], OP_SET, key)->status,
                         STATUS_OK);
    trial_run(&t, 5000); /* lets leadership settle */
    unreadable = cluster_replica(trial_elect(&t, 1), 1);
    unreadable->pages_damaged = true;
    moves_all(1, 2);
    moves_wait(1);
    assert_int_equal(keys_in(2), 2 * KEYS_PER_GROUP);
    end();
}

/* Requests three cleanup scans for a fictitious move. Returns how many start,
 * and their page size in `*bytes`. */
static unsigned begun_of_three(struct shard *s, uint32_t *bytes)
{
    const struct move_copy what = {.group = 1, .waste = true};
    struct effects fx = {0};
    unsigned begun;

    for (unsigned i = 0; i < 3; i++)
        assert_true(mover_copy(s, &what, 9, 0, slice_str(""), &fx));
    begun = fx.n;
    *bytes = fx.v[0].copy.bytes;
    effects_release(&fx);
    return begun;
}

/* Would break: concurrent moves take all CPUs and slow clients tenfold; or
 * moves are throttled even in an idle cluster. */
TEST(walks_give_way_to_clients)
{
    struct event copied = {.type = EVENT_COPIED, .copied.status = STATUS_BUSY};
    struct effects fx = {0};
    struct sim_node *n;
    struct shard *s;
    uint32_t bytes;

    start(1, 1);
    n = trial_elect(&t, 1);
    s = n->loops[0].shard;
    assert_int_equal(begun_of_three(s, &bytes), 3);
    assert_int_equal(bytes, MOVE_PAGE_BYTES);
    trial_answer(&t, n, OP_GET, 0);
    assert_int_equal(begun_of_three(s, &bytes), 1);
    assert_int_equal(bytes, MOVE_SMALL_BYTES);
    copied.copied.token = s->jobs->mover.yielding;
    s->now.ms += 10;
    mover_on_copied(s, &copied, &fx);
    s->now.ms += 19;
    mover_copy_next(s, &fx);
    assert_int_equal(fx.n, 0);
    s->now.ms += 1;
    mover_copy_next(s, &fx);
    assert_int_equal(fx.n, 1);
    effects_release(&fx);
    trial_release(&t);
    asking_end();
}

static enum move_reason why_it_waits(struct sim_node *n)
{
    struct move_facts f;

    mover_facts(n->loops[0].shard, trial_replica(n, 2), &f);
    assert_true(f.id == 1 && f.pass == 1);
    return f.why;
}

/* Would break: a stalled move appears to be making progress. */
TEST(a_move_says_why_it_waits)
{
    start(1, 1);
    fill_disks(true);
    moves_all(1, 2);
    trial_run(&t, 1000);
    assert_int_equal(why_it_waits(trial_elect(&t, 2)), MOVE_FULL);
    fill_disks(false);
    assert_int_equal(why_it_waits(trial_elect(&t, 2)), MOVE_NO_REASON);
    moves_wait(1);
    end();
}

/* Would break: `plan` says that a healthy leader does not answer. */
TEST(a_slow_cleanup_is_not_reported_as_silence)
{
    struct sim_node *n;
    struct replica *source;
    struct move_facts f;

    start(1, 1);
    n = trial_elect(&t, 1);
    source = trial_replica(n, 1);
    source->jobs->mover.look_at = instant_add(n->loops[0].shard->now, MS(6000));
    moves_all(1, 2);
    trial_run(&t, 5000);
    assert_int_equal(source->machine.move.phase, MOVE_GIVEN);
    n = trial_elect(&t, 2);
    mover_facts(n->loops[0].shard, trial_replica(n, 2), &f);
    assert_true(f.id == 1 && f.why == MOVE_NO_REASON);
    moves_wait(1);
    end();
}

/* Would break: a move cannot be cancelled before the handover, or leaves keys
 * behind. */
TEST(a_move_can_be_cancelled)
{
    const struct map_change cancel = {.kind = MAP_MOVE_CANCEL, .value = 1};

    for (unsigned ms = 0; ms < 60; ms += 6) {
        bool taken;
        start(1, 3 + ms);
        clients_run(&t.clients);
        trial_run(&t, 500);
        moves_all(1, 2);
        trial_run(&t, ms);
        (void)moves_change(&cancel);
        moves_wait(1);
        taken = map_slots_of(moves_map(), 2) == SLOT_COUNT;
        assert_in_range(keys_in(taken ? 1 : 2), 0, taken ? 0 : KEYS_PER_GROUP);
        moves_all(taken ? 2 : 1, taken ? 1 : 2);
        moves_wait(2);
        end();
    }
}

/* Would break: a connection that keeps writing to the source group is
 * permanently refused access to the moved slots. */
TEST(a_writer_to_the_source_reaches_moved_slots)
{
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = 1, .to = 2};
    struct operation o[2] = {{.op = OP_SET, .value = slice_str("v")},
                             {.op = OP_SET, .value = slice_str("v")}};
    char keys[2][16];
    unsigned n = 0;

    start(1, 1);
    for (unsigned i = 0; n < 2; i++) {
        snprintf(keys[n], sizeof keys[n], "own %u", i);
        o[n].key = slice_str(keys[n]);
        n += moves_map()->owner[slot_of(o[n].key)] == 1;
    }
    assert_true(slot_of(o[0].key) != slot_of(o[1].key));
    slot_set_add(&c.slots, slot_of(o[1].key));
    assert_int_equal(moves_change(&c), STATUS_OK);
    moves_wait(1);
    trial_run(&t, 2000); /* lets all nodes get the map */
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        asking_send(&t.c.nodes[i], "", &o[0], NULL);
        asking_send(&t.c.nodes[i], "", &o[1], NULL);
        assert_int_equal(asking_wait()->status, STATUS_OK);
    }
    end();
}
