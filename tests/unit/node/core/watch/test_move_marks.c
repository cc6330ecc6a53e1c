/* test_move_marks.c - watches follow moving slots in a simulated cluster.
 *
 * The watchers behave like the client library (client/stream/watch_moves.h).
 * One watches every group; the other follows one key and requests previous
 * values. The expected changes are those listed by the first replica to apply
 * each step. A key's versions increase across groups. */
#include "tests/unit/node/core/moving.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/stream/watch_moves.h"
#include "proto/slot.h"

enum {
    GROUPS = 3,
    KEYS = GROUPS * KEYS_PER_GROUP,
    CHANGES_MAX = 20000, /* per key */
    CONN = 2000,
    FOLLOWERS = 2,       /* watchers: all keys, and key 1 */
    WATCHES = 8,         /* per watcher */
};

static struct trial t;
static struct cluster_judge others;

/* ---- expected changes ---- */

struct truth {
    uint64_t version, digest;
    enum change_kind kind;
};
static struct truth truth[KEYS][CHANGES_MAX];
static unsigned changes[KEYS];

static uint64_t digest_of(struct slice s)
{
    uint64_t h = 1469598103934665603u;

    for (size_t i = 0; i < s.size; i++)
        h = (h ^ s.data[i]) * 1099511628211u;
    return h;
}

static unsigned key_of(struct slice key)
{
    for (unsigned i = 0; i < KEYS; i++)
        if (slice_equal(key, slice_str(t.clients.keys[i])))
            return i;
    fail_msg("a key that nobody wrote");
    return 0;
}

static void note(const struct change *c)
{
    unsigned key = key_of(c->key), at = changes[key];
    struct truth one = {c->version, digest_of(c->value), c->kind};

    while (at && truth[key][at - 1].version >= c->version)
        at--;
    if (at == changes[key]) {
        assert_true(at < CHANGES_MAX);
        truth[key][changes[key]++] = one;
    }
    assert_memory_equal(&truth[key][at].version, &one.version, 8);
    assert_int_equal(truth[key][at].digest, one.digest);
    assert_int_equal(truth[key][at].kind, one.kind);
}

static void on_applied(void *arg, struct sim_node *n, struct sim_replica *r)
{
    struct replica *x = trial_replica(n, r->group);
    const struct change *v;
    unsigned count = 0;

    if (r->group && x && x->raft && !x->apply.cancelled &&
        x->apply.state == APPLY_WRITING) {
        v = machine_changes(applying_step(&x->apply), &count);
        for (unsigned i = 0; i < count; i++)
            note(&v[i]);
    }
    others.applied(arg, n, r);
}

/* ---- watchers ---- */

struct watch_of {
    struct place place;
    bool asked, placed;
    uint64_t id;
    unsigned node;
};

struct follower {
    bool one;
    unsigned n;
    struct watch_of v[WATCHES];
    struct place *places[WATCHES];
    unsigned told[KEYS]; /* changes received, by key */
};
static struct follower followers[FOLLOWERS];
static uint64_t next_id;
static unsigned marks, compacted;

static void add(struct follower *f, struct place at)
{
    assert_true(f->n < WATCHES);
    f->v[f->n] = (struct watch_of){.place = at};
    f->v[f->n].place.anew = false;
    f->places[f->n] = &f->v[f->n].place;
    f->n++;
}

static uint16_t slot_of_one(void)
{
    return slot_of(slice_str(t.clients.keys[1]));
}

static void ask(struct follower *f, struct watch_of *w)
{
    struct watch_request m = {
        .kind = WATCH_PREFIX, .after = w->place.version, .progress_ms = 200,
        .flags = WATCH_FOLLOWS | (w->place.known ? 0 : WATCH_FROM_NOW),
        .slot = WATCH_ANY_SLOT};
    struct request q = {.operation = {.op = OP_WATCH}};
    struct buf body = {0};
    struct sim_node *n;

    if (f->one) {
        m.kind = WATCH_KEY;
        m.begin = slice_str(t.clients.keys[1]);
        m.slot = slot_of_one();
        m.flags |= WATCH_PREVIOUS;
        if (!w->placed) {
            m.flags |= WATCH_OWNER;
            w->place.group = moving_map(&t)->owner[m.slot];
        }
    }
    n = trial_leader(&t, w->place.group);
    if (!n || n->paused_until > t.c.now ||
        !watch_moves_may_continue(f->places, f->n, &w->place))
        return;
    m.group = w->place.group;
    watch_encode(&m, &body);
    w->id = ++next_id;
    w->asked = true;
    w->node = n->place;
    q.from = (struct origin){
        .conn = CONN + (uint64_t)(f - followers) * WATCHES +
                (uint64_t)(w - f->v),
        .id = w->id};
    q.operation.value = buf_slice(&body);
    q.deadline = (instant){t.c.now + 1000};
    loop_request(&t.c, loop_of(n, m.group), &q);
    buf_release(&body);
}

static void told(struct follower *f, struct watch_of *w,
                 const struct watch_event *e)
{
    unsigned key = key_of(e->key), at = f->told[key]++;

    assert_true(at < changes[key]);
    assert_int_equal(e->version, truth[key][at].version);
    assert_int_equal(e->kind, truth[key][at].kind);
    assert_int_equal(digest_of(e->value), truth[key][at].digest);
    assert_true(!f->one == !e->flags);
    w->place.version = w->place.last = e->version;
}

/* Handles the event that announces a slot move. Returns false if the events
 * after it no longer belong to this watch. */
static bool passes(struct follower *f, struct watch_of *w,
                   const struct watch_event *e)
{
    struct watch_mark m;
    struct place opened;

    marks++;
    assert_int_equal(watch_mark_decode(e, &m), STATUS_OK);
    assert_int_equal(watch_moves_mark(f->places, f->n, f->one, &w->place, &m,
                                      &opened),
                     STATUS_OK);
    if (opened.group)
        add(f, opened);
    for (unsigned i = 0; i < f->n; i++)
        if (f->v[i].place.anew) {
            f->v[i].place.anew = f->v[i].asked = false;
            f->v[i].placed = true;
        }
    return w->asked;
}

static uint64_t on_part(void *arg UNUSED, struct sim_node *n UNUSED,
                        const struct effect *e)
{
    unsigned at = (uint32_t)e->watch.to.conn - CONN;
    struct follower *f = &followers[at / WATCHES];
    struct watch_of *w = &f->v[at % WATCHES];
    struct watch_part p;
    struct watch_event event;

    if (!w->asked || e->watch.to.id != w->id)
        return 0;
    assert_int_equal(watch_part_decode(e->watch.part, &p), STATUS_OK);
    if (!w->place.known) {
        w->place.known = true;
        w->place.version = w->place.began = w->place.last = p.through;
    }
    w->placed = true;
    while (watch_part_event(&p, &event))
        if (!watch_is_mark(event.kind))
            told(f, w, &event);
        else if (!passes(f, w, &event))
            return 0;
    assert_false(p.rows.failed);
    w->place.version = MAX_OF(w->place.version, p.through);
    /* Delay the watches of one group, a different one each second. */
    return w->place.group == 1 + t.c.now / 1000 % GROUPS ? 200 : 0;
}

static void on_replied(void *arg, struct sim_node *n, const struct effect *e)
{
    unsigned at = (uint32_t)e->reply.to.conn - CONN;
    struct watch_of *w;

    if (e->reply.to.conn < CONN || at >= FOLLOWERS * WATCHES) {
        others.replied(arg, n, e);
        return;
    }
    w = &followers[at / WATCHES].v[at % WATCHES];
    if (e->reply.to.id != w->id)
        return;
    w->asked = false;
    compacted += e->reply.reply.status == STATUS_COMPACTED;
}

static void on_died(void *arg, struct sim_node *n)
{
    for (unsigned i = 0; i < FOLLOWERS * WATCHES; i++) {
        struct watch_of *w = &followers[i / WATCHES].v[i % WATCHES];
        if (w->node == n->place)
            w->asked = false;
    }
    others.died(arg, n);
}

static void ask_all(void)
{
    for (unsigned i = 0; i < FOLLOWERS; i++)
        for (unsigned k = 0; k < followers[i].n; k++)
            if (!followers[i].v[k].asked)
                ask(&followers[i], &followers[i].v[k]);
}

static bool all_known(struct trial *x UNUSED, void *arg UNUSED)
{
    bool known = true;

    ask_all();
    for (unsigned i = 0; i < FOLLOWERS; i++)
        for (unsigned k = 0; k < followers[i].n; k++)
            known &= followers[i].v[k].place.known;
    return known;
}

static bool all_told(struct trial *x UNUSED, void *arg UNUSED)
{
    ask_all();
    for (unsigned key = 0; key < KEYS; key++)
        if (followers[0].told[key] < changes[key])
            return false;
    return followers[1].told[1] == changes[1];
}

/* ---- scenarios ---- */

static void start(uint64_t seed)
{
    struct cluster_options o = trial_three();

    o.seed = seed;
    o.groups = GROUPS;
    trial_start(&t, &o);
    asking_begin(&t);
    others = t.c.judge;
    t.c.judge.applied = on_applied;
    t.c.judge.replied = on_replied;
    t.c.judge.died = on_died;
    t.c.judge.part = on_part;
    memset(changes, 0, sizeof changes);
    memset(followers, 0, sizeof followers);
    marks = compacted = 0;
    for (uint32_t group = 1; group <= GROUPS; group++)
        add(&followers[0], (struct place){.group = group});
    followers[1].one = true;
    add(&followers[1], (struct place){0});
    trial_wait(&t, 10000, all_known, NULL, "watches to begin");
}

static void end(void)
{
    clients_stop(&t.clients);
    trial_wait(&t, 60000, all_told, NULL, "all to be told");
    assert_int_equal(compacted, 0);
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

static void run(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i += 5) {
        ask_all();
        trial_run(&t, 5);
    }
}

/* Moves half of the slots of `from`, including that of key 1. */
static void move(uint32_t from, uint32_t to)
{
    struct map_change c = {.kind = MAP_MOVE_BEGIN, .group = from, .to = to};

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (moving_map(&t)->owner[s] == from &&
            (s % 2 || s == slot_of_one()))
            slot_set_add(&c.slots, s);
    assert_int_equal(moving_change(&t, &c), STATUS_OK);
}

static void wait_over(uint64_t id)
{
    for (unsigned i = 0; i < 10000 && !moving_is_over(&t, &id); i++)
        run(5);
    assert_true(moving_is_over(&t, &id));
}

static uint32_t owner_of_one(void)
{
    return moving_map(&t)->owner[slot_of_one()];
}

/* Would break: a change is delivered twice, never, or before an earlier change
 * that another group made to its key. */
TEST(changes_arrive_once_while_slots_move)
{
    for (uint64_t seed = 1; seed <= 3; seed++) {
        start(seed);
        clients_run(&t.clients);
        for (uint64_t id = 1; id <= 8; id++) {
            uint32_t from = owner_of_one();
            move(from, 1 + (from + (uint32_t)(id + seed) % 2) % GROUPS);
            wait_over(id);
        }
        end();
        assert_in_range(marks, 16, 1000);
    }
}

/* Each change is delivered once even if a leader crashes during the move. */
TEST(no_leader_takes_a_change_along)
{
    for (uint64_t seed = 1; seed <= 8; seed++) {
        start(seed);
        clients_run(&t.clients);
        for (uint64_t id = 1; id <= 2; id++) {
            uint32_t from = owner_of_one(), to = 1 + from % GROUPS;
            struct sim_node *n;
            move(from, to);
            run(seed * 11);
            n = trial_leader(&t, seed % 2 ? from : to);
            if (n) {
                start_crash(&t.c, n);
                run(300);
                start_node(&t.c, n);
            }
            wait_over(id);
        }
        end();
    }
}
