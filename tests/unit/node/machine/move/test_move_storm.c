/* test_move_storm.c - randomized slot moves: each slot has one owner, no key is
 * lost or duplicated, and no write executes twice.
 *
 * Clients write to two groups while half of the keys move back and forth.
 * Leaders act on stale states and views and propose steps late or twice, and
 * replicas restart. A model tracks the expected contents. */
#include "tests/unit/node/machine/two_groups.h"

#include <stdio.h>

#include "proto/base/rng.h"
#include "tests/sim/checks/move_slots.h"

enum {
    KEYS = 24,
    CLIENTS = 4,
    SPACE = 5,     /* a keyspace whose usage is counted */
    PAST = 32,     /* states, writes and proposals kept for replay */
    ACTIONS = 4000,
    SEEDS = 30,    /* COAT_SEEDS overrides this */
};

struct key {
    char name[8];
    bool present;
    uint64_t number, deadline, version, fence;
};

/* A client's write and its first result. */
struct sent {
    struct operation o;
    char value[24];
    struct session session;
    unsigned key;
    struct result first;
};

struct proposal {
    struct operation o;
    struct buf value;
    unsigned side;
};

struct storm {
    struct rng rng;
    uint64_t now;
    struct side side[2];
    struct key keys[KEYS];
    struct session clients[CLIENTS];
    uint64_t number;               /* counter that makes each value unique */
    struct sent sent[PAST];
    unsigned n_sent;
    struct proposal late[PAST];
    unsigned n_late;
    struct move past[2][PAST];     /* states that the groups had */
    unsigned n_past[2];
    uint8_t slots[MOVE_SLOT_BYTES];
    struct move_spec wish;
    unsigned moves, executed, frozen;
};

static unsigned below(struct storm *s, unsigned n)
{
    return (unsigned)rng_below(&s->rng, n);
}

static bool one_in(struct storm *s, unsigned n)
{
    return !below(s, n);
}

static uint16_t slot_at(const struct key *k)
{
    return slot_in(SPACE, slice_str(k->name));
}

static struct side *owner(struct storm *s, const struct key *k)
{
    for (unsigned i = 0; i < 2; i++)
        if (slots_own(s->side[i].r.m.slots, slot_at(k)))
            return &s->side[i];
    return NULL;
}

/* ---- invariants ---- */

static void check_one_owner(struct storm *s)
{
    for (unsigned i = 0; i < SLOT_TABLE_BYTES; i++)
        if (s->side[0].r.m.slots[i] & s->side[1].r.m.slots[i])
            fail_msg("a slot has two owners");
}

/* Removes the group's keys that have expired by `clock` from the model. */
static void expire(struct storm *s, struct side *g, uint64_t clock)
{
    for (unsigned i = 0; i < KEYS; i++) {
        struct key *k = &s->keys[i];
        if (k->present && k->deadline && k->deadline <= clock &&
            owner(s, k) == g)
            k->present = false;
    }
}

static bool record_of(const struct side *g, const struct key *k,
                      struct layout_value *v)
{
    struct buf key = {0};
    const struct mem_row *row;

    layout_data_key_append(&key, SPACE, slice_str(k->name));
    row = mem_table_get(&g->r.store, buf_slice(&key));
    buf_release(&key);
    return row && layout_value_parse(mem_row_value(row), v) == STATUS_OK;
}

static void check_keys(struct storm *s)
{
    for (unsigned i = 0; i < KEYS; i++) {
        const struct key *k = &s->keys[i];
        struct side *g = owner(s, k);
        struct layout_value v;
        char text[24];
        bool there;
        if (!g)
            continue; /* no group owns a slot during its handover */
        there = record_of(g, k, &v) && machine_live(v.expire_at_ms, g->r.clock);
        if (there != k->present)
            fail_msg("%s is %s", k->name, there ? "there" : "lost");
        if (!there)
            continue;
        snprintf(text, sizeof text, "%lu", (unsigned long)k->number);
        if (!slice_equal(v.bytes, slice_str(text)) ||
            v.version != k->version || v.expire_at_ms != k->deadline)
            fail_msg("%s is another one", k->name);
    }
}

/* Checks a group's usage counters against its records. They cover its own
 * slots, and those that it has frozen but not yet handed over. */
static void check_count(struct storm *s, unsigned side)
{
    const struct machine *m = &s->side[side].r.m;
    const struct group_keyspace *g = keyspaces_counted(&m->keyspaces, SPACE);
    uint64_t keys = 0, bytes = 0;

    for (unsigned i = 0; i < KEYS; i++) {
        const struct key *k = &s->keys[i];
        struct layout_value v;
        bool counts = slots_own(m->slots, slot_at(k)) ||
                      (m->move.phase == MOVE_FROZEN &&
                       move_has(m->move.slots, slot_at(k)));
        if (!counts || !record_of(&s->side[side], k, &v))
            continue;
        keys++;
        bytes += strlen(k->name) + v.bytes.size;
    }
    if ((g ? g->keys : 0) != keys || (g ? g->bytes : 0) != bytes)
        fail_msg("group %u counts %lu keys, and has %lu", side + 1,
                 (unsigned long)(g ? g->keys : 0), (unsigned long)keys);
}

static void check(struct storm *s)
{
    check_keys(s);
    check_count(s, 0);
    check_count(s, 1);
}

/* ---- entries ---- */

static void after_entry(struct storm *s, unsigned side)
{
    struct side *g = &s->side[side];
    struct move *past = s->past[side];
    uint64_t due = UINT64_MAX;

    check_one_owner(s);
    expire(s, g, g->r.clock);
    move_copy(&past[s->n_past[side]++ % PAST], &g->r.m.move);
    if (one_in(s, 4))
        side_remember(g);
    if (one_in(s, 30))
        side_restart(g);
    if (one_in(s, 2)) /* refresh `next_due` only half of the time */
        return;
    for (unsigned i = 0; i < g->r.store.n; i++) {
        struct slice key = mem_row_key(&g->r.store.v[i]);
        if (key.data[0] == LAYOUT_DEADLINE)
            due = MIN_OF(due, get_be64(key.data + 1));
    }
    g->r.m.expiry.next_due = due;
}

/* Applies an operation, a client's write, or both. The write goes before or
 * after the operation, in the same entry or the next, and `*r` is its result.
 * An operation alone may be deferred and applied together with later
 * entries. */
static void apply(struct storm *s, unsigned side, const struct operation *o,
                  const struct sent *with, struct result *r)
{
    struct side *g = &s->side[side];
    unsigned way = o && with ? below(s, 3) : 0;

    if (with && way == 0)
        side_add(g, SPACE, &with->o, &with->session);
    if (o)
        side_add(g, 0, o, NULL);
    if (way == 2)
        rig_close(&g->r, s->now + g->skew);
    if (way)
        side_add(g, SPACE, &with->o, &with->session);
    rig_close(&g->r, s->now + g->skew);
    if (!with && g->r.n < RIG_ENTRIES / 2 && one_in(s, 3))
        return;
    side_run(g);
    if (with)
        *r = g->r.results[way == 1];
}

/* ---- clients ---- */

static void make_write(struct storm *s, struct sent *w)
{
    static const enum op ops[] = {OP_SET, OP_SET, OP_SET, OP_DELETE, OP_INCR,
                                  OP_INCR, OP_EXPIRE};
    struct session *c = &s->clients[below(s, CLIENTS)];

    c->sequence++;
    if (one_in(s, 3))
        c->acknowledged = c->sequence;
    c->not_after = s->now + 1500 + below(s, 4000);
    *w = (struct sent){.session = *c, .key = below(s, KEYS)};
    w->o = (struct operation){.op = ops[below(s, ARRAY_LEN(ops))],
                              .key = slice_str(s->keys[w->key].name)};
    if (w->o.op == OP_INCR)
        w->o.argument = 1;
    if (w->o.op == OP_SET)
        snprintf(w->value, sizeof w->value, "%lu",
                 (unsigned long)(s->number += 1000));
    if (w->o.op == OP_EXPIRE || (w->o.op == OP_SET && one_in(s, 3))) {
        w->o.flags |= OPERATION_TTL;
        w->o.expire = 100 + below(s, 4000);
    }
    if (w->o.op == OP_SET && one_in(s, 4)) {
        w->o.flags |= OPERATION_IF_FENCE;
        w->o.fence = 1 + below(s, 3) + s->keys[w->key].fence;
        if (one_in(s, 2) && s->keys[w->key].fence)
            w->o.fence = 1 + below(s, (unsigned)s->keys[w->key].fence);
    }
}

/* Repoints the operation at its value after the struct was copied. */
static void settle(struct sent *w)
{
    w->o.value = slice_str(w->value);
}

/* Checks an executed write against the model, and updates the model. */
static void executed(struct storm *s, const struct sent *w,
                     const struct result *r)
{
    struct key *k = &s->keys[w->key];
    const struct operation *o = &w->o;
    enum status want = STATUS_OK;

    s->executed++;
    k->present &= !k->deadline || k->deadline > r->clock;
    if (o->flags & OPERATION_IF_FENCE && o->fence < k->fence)
        want = STATUS_FENCED;
    else if (!k->present && (o->op == OP_DELETE || o->op == OP_EXPIRE))
        want = STATUS_NOT_FOUND;
    if (r->status != want)
        fail_msg("%s %s: %d, not %d", operation_kind(o->op)->name, k->name,
                 r->status, want);
    if (want == STATUS_FENCED)
        return;
    if (o->flags & OPERATION_IF_FENCE)
        k->fence = o->fence;
    if (want != STATUS_OK)
        return;
    if (o->op == OP_EXPIRE) {
        k->deadline = r->clock + o->expire;
        return;
    }
    if (r->version <= k->version)
        fail_msg("the version of %s goes back", k->name);
    k->version = r->version;
    if (o->op == OP_SET)
        k->number = strtoull(w->value, NULL, 10);
    else if (o->op == OP_INCR)
        k->number = k->present ? k->number + 1 : 1;
    if (o->op == OP_SET || !k->present)
        k->deadline = o->flags & OPERATION_TTL ? r->clock + o->expire : 0;
    k->present = o->op != OP_DELETE;
}

/* Returns true if the write was refused without being executed. */
static bool refused(enum status st)
{
    return status_retry(st) == RETRY_SAFE || st == STATUS_EXPIRED ||
           st == STATUS_STALE_REQUEST;
}

static void keep(struct storm *s, const struct sent *w, const struct result *r)
{
    struct sent *to = &s->sent[s->n_sent++ % PAST];

    *to = *w;
    to->first = *r;
    settle(to);
}

static void write_one(struct storm *s)
{
    struct sent w;
    unsigned side = below(s, 2);

    make_write(s, &w);
    settle(&w);
    for (unsigned i = 0; i < 2; i++, side = !side) {
        struct result r;
        apply(s, side, NULL, &w, &r);
        if (!refused(r.status)) {
            executed(s, &w, &r);
            keep(s, &w, &r);
        }
        after_entry(s, side);
        if (!refused(r.status))
            return;
    }
    s->frozen++;
}

/* Delivers a delayed duplicate of an earlier write. */
static void write_again(struct storm *s)
{
    const struct sent *w = &s->sent[below(s, PAST)];
    unsigned side = below(s, 2);
    struct result r;

    if (!w->session.sequence)
        return;
    apply(s, side, NULL, w, &r);
    after_entry(s, side);
    if (!refused(r.status) &&
        (r.status != w->first.status || r.version != w->first.version))
        fail_msg("%s was executed twice", operation_kind(w->o.op)->name);
}

/* ---- leaders ---- */

/* Proposes `o`, and keeps it for a possible late duplicate. */
static void propose(struct storm *s, unsigned side, const struct operation *o)
{
    struct proposal *p = &s->late[s->n_late++ % PAST];
    struct result r;
    struct sent w;

    buf_clear(&p->value);
    buf_append(&p->value, o->value.data, o->value.size);
    p->o = *o;
    p->side = side;
    if (!one_in(s, 4)) {
        apply(s, side, o, NULL, NULL);
        after_entry(s, side);
        return;
    }
    make_write(s, &w);
    settle(&w);
    apply(s, side, o, &w, &r);
    if (!refused(r.status)) {
        executed(s, &w, &r);
        keep(s, &w, &r);
    }
    after_entry(s, side);
}

static void propose_late(struct storm *s)
{
    struct proposal *p = &s->late[below(s, PAST)];

    if (!p->o.op)
        return;
    p->o.value = buf_slice(&p->value);
    apply(s, p->side, &p->o, NULL, NULL);
    after_entry(s, p->side);
}

static void propose_step(struct storm *s, unsigned side,
                         const struct move_step *step)
{
    struct operation o = {.op = OP_MOVE};
    struct buf value = {0};

    move_step_encode(step, &value);
    o.value = buf_slice(&value);
    propose(s, side, &o);
    buf_release(&value);
}

static const struct mem_table *some_store(struct storm *s, unsigned side)
{
    struct side *g = &s->side[side];

    return one_in(s, 3) ? &g->past[below(s, SIDE_PAST)] : &g->r.store;
}

static void propose_page(struct storm *s, unsigned from,
                         const struct move *target)
{
    struct buf page = {0};

    if (side_page(some_store(s, from), target, 1 + below(s, 900), &page))
        propose(s, !from, &(struct operation){.op = OP_IMPORT,
                                              .value = buf_slice(&page)});
    buf_release(&page);
}

/* Scans the store for keys left behind by the move and discards them. If there
 * are none, proposes `step`. */
static void propose_discard(struct storm *s, unsigned side,
                            const struct move_step *step)
{
    struct table_walk w = {.t = some_store(s, side)};
    struct copy_source source = table_source(&w);
    struct buf value = {0}, next = {0};
    bool whole = w.t->n && move_cleanup_run(&source, step->id, slice_str(""),
                                            &value, &next) == STATUS_OK;

    if (value.size)
        propose(s, side, &(struct operation){.op = OP_DISCARD,
                                             .argument = step->id,
                                             .value = buf_slice(&value)});
    else if (whole)
        propose_step(s, side, step);
    buf_release(&value);
    buf_release(&next);
}

/* Proposes the removal of up to four expired keys, found in a possibly stale
 * store. */
static void sweep(struct storm *s)
{
    unsigned side = below(s, 2);
    const struct mem_table *t = some_store(s, side);
    struct layout_deadline line;
    struct buf value = {0};
    unsigned n = 0;

    sweep_begin(&value);
    for (unsigned i = 0; i < t->n && n < 4; i++) {
        struct slice key = mem_row_key(&t->v[i]);
        if (key.data[0] != LAYOUT_DEADLINE ||
            layout_deadline_key_parse(key, &line) != STATUS_OK ||
            line.deadline > s->now + s->side[side].skew)
            continue;
        sweep_add(&value, &(struct sweep_line){line, SWEEP_UNKNOWN});
        n++;
    }
    if (n)
        propose(s, side, &(struct operation){.op = OP_SWEEP,
                                             .value = buf_slice(&value)});
    buf_release(&value);
}

static void begin_move(struct storm *s)
{
    bool back = slots_own(s->side[1].r.m.slots, slot_at(&s->keys[0]));

    s->wish = (struct move_spec){.id = s->wish.id + 1 + below(s, 3),
                                 .from = back ? 2 : 1, .to = back ? 1 : 2,
                                 .slots = s->slots};
    s->moves++;
}

static const struct move *some_state(struct storm *s, unsigned side)
{
    return one_in(s, 4) ? &s->past[side][below(s, PAST)]
                        : &s->side[side].r.m.move;
}

static void move_on(struct storm *s)
{
    unsigned from = s->wish.from - 1;
    struct move source = {0}, target = {0};
    struct move_next n;
    unsigned at;

    move_copy(&source, some_state(s, from));
    move_copy(&target, some_state(s, !from));
    if (one_in(s, 150))
        s->wish.cancelled = true;
    n = move_next(&s->wish, &source, &target, one_in(s, 3), one_in(s, 8));
    at = n.group ? n.group - 1 : 0;
    if (n.kind == MOVE_NEXT_STEP)
        propose_step(s, at, &n.step);
    else if (n.kind == MOVE_NEXT_PAGE)
        propose_page(s, from, &target);
    else if (n.kind == MOVE_NEXT_REPORT)
        s->wish.taken = true;
    else if (n.kind == MOVE_NEXT_DISCARD)
        propose_discard(s, at, &n.step);
    else if (n.kind == MOVE_NEXT_OVER)
        begin_move(s);
    move_release(&source);
    move_release(&target);
}

/* ---- one randomized run ---- */

static void begin(struct storm *s, uint64_t seed)
{
    struct operation o = {.op = OP_KEYSPACE};
    struct buf limits = {0};

    *s = (struct storm){.now = 1000000};
    rng_init(&s->rng, seed);
    for (unsigned i = 0; i < 2; i++) {
        side_init(&s->side[i], i + 1, 1 + below(s, 5000));
        s->side[i].skew = below(s, 3000);
    }
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(s->keys[i].name, sizeof s->keys[i].name, "k%u", i);
        if (i % 2 == 0)
            move_add_slot(s->slots, slot_at(&s->keys[i]));
    }
    for (unsigned i = 0; i < CLIENTS; i++)
        memset(s->clients[i].client, (int)i + 1, 16);
    keyspace_limits_encode(
        &(struct keyspace_limits){.keyspace = SPACE, .changed = 1}, &limits);
    o.value = buf_slice(&limits);
    side_do(&s->side[0], s->now, &o);
    buf_release(&limits);
    begin_move(s);
}

static void end(struct storm *s)
{
    for (unsigned i = 0; i < 2; i++) {
        side_release(&s->side[i]);
        for (unsigned k = 0; k < PAST; k++)
            move_release(&s->past[i][k]);
    }
    for (unsigned k = 0; k < PAST; k++)
        buf_release(&s->late[k].value);
}

/* Finishes the move without faults, and checks that only its slot's owner has
 * each record. */
static void calm(struct storm *s)
{
    unsigned from = s->wish.from - 1;

    side_run(&s->side[0]);
    side_run(&s->side[1]);
    while (sides_step(&s->side[from], &s->side[!from], &s->wish, s->now,
                      true)) {
        check_one_owner(s);
        expire(s, &s->side[0], s->side[0].r.clock);
        expire(s, &s->side[1], s->side[1].r.clock);
    }
    for (unsigned i = 0; i < KEYS; i++) {
        struct side *g = owner(s, &s->keys[i]);
        struct layout_value v;
        assert_non_null(g);
        if (record_of(g == s->side ? g + 1 : g - 1, &s->keys[i], &v))
            fail_msg("%s is left behind", s->keys[i].name);
    }
    for (unsigned i = 0; i < 2; i++) {
        const struct mem_table *t = &s->side[i].r.store;
        const uint8_t mark = LAYOUT_MARK;
        unsigned at = mem_table_lower(t, slice_of(&mark, 1));
        assert_true(at == t->n || mem_row_key(&t->v[at]).data[0] != mark);
    }
    check(s);
}

TEST(no_key_is_lost_or_doubled_in_any_storm)
{
    const char *text = getenv("COAT_SEEDS");
    unsigned seeds = text ? (unsigned)atoi(text) : SEEDS;
    unsigned moves = 0, done = 0, waited = 0;
    static struct storm s;

    for (unsigned seed = 1; seed <= seeds; seed++) {
        begin(&s, seed);
        for (unsigned i = 0; i < ACTIONS; i++) {
            unsigned what = below(&s, 20);
            s.now += below(&s, 10);
            if (what < 8)
                write_one(&s);
            else if (what < 10)
                write_again(&s);
            else if (what == 10)
                propose_late(&s);
            else if (what == 11)
                sweep(&s);
            else
                move_on(&s);
            if (i % 16 == 0)
                check(&s);
        }
        calm(&s);
        moves += s.moves;
        done += s.executed;
        waited += s.frozen;
        end(&s);
    }
    print_message("%u moves, %u writes, %u of frozen slots\n", moves, done,
                  waited);
    assert_true(moves > seeds * 10 && waited > seeds);
}
