/* two_groups.h - test fixture: two state machines, and the steps by which
 * leaders move slots between them.
 *
 * Each group keeps some earlier copies of its store, to simulate lagging
 * replicas and former leaders. */
#ifndef TESTS_UNIT_NODE_MACHINE_TWO_GROUPS_H
#define TESTS_UNIT_NODE_MACHINE_TWO_GROUPS_H

#include "tests/unit/node/core/machine_rig.h"

#include "node/machine/move/copy_run.h"
#include "node/machine/move/move_cleanup.h"
#include "node/machine/move/move_next.h"

enum { SIDE_PAST = 8 };

struct side {
    struct rig r;
    uint64_t skew;                    /* offset of the leader's clock, in ms */
    struct mem_table past[SIDE_PAST]; /* earlier stores */
    unsigned n_past;
};

/* ---- a memory table as a copy source ---- */

struct table_walk {
    const struct mem_table *t;
    unsigned at;
};

static inline void table_seek(void *of, struct slice key)
{
    struct table_walk *w = of;

    w->at = mem_table_lower(w->t, key);
}

static inline void table_seek_back(void *of, struct slice key)
{
    struct table_walk *w = of;

    table_seek(w, key);
    if (w->at == w->t->n || !slice_equal(mem_row_key(&w->t->v[w->at]), key))
        w->at = w->at ? w->at - 1 : w->t->n;
}

static inline void table_next(void *of)
{
    ((struct table_walk *)of)->at++;
}

static inline bool table_key(void *of, struct slice *key)
{
    struct table_walk *w = of;

    if (w->at >= w->t->n)
        return false;
    *key = mem_row_key(&w->t->v[w->at]);
    return true;
}

static inline struct slice table_value(void *of)
{
    struct table_walk *w = of;

    return mem_row_value(&w->t->v[w->at]);
}

static inline size_t table_size(void *of)
{
    return table_value(of).size;
}

static inline bool table_get(void *of, struct slice key, struct slice *value,
                             size_t *size)
{
    return mem_table_value(((struct table_walk *)of)->t, key, value, size);
}

static inline struct copy_source table_source(struct table_walk *w)
{
    return (struct copy_source){.of = w,
                                .seek = table_seek,
                                .seek_back = table_seek_back,
                                .next = table_next,
                                .key = table_key,
                                .value = table_value,
                                .size = table_size,
                                .get = table_get};
}

/* ---- groups ---- */

static inline void side_init(struct side *g, uint32_t group, uint64_t index)
{
    *g = (struct side){0};
    rig_init(&g->r, 7 + group);
    g->r.m.group = group;
    g->r.index = index;
    memset(g->r.m.slots, group == 1 ? 0xff : 0, sizeof g->r.m.slots);
}

static inline void side_release(struct side *g)
{
    rig_release(&g->r);
    for (unsigned i = 0; i < SIDE_PAST; i++)
        mem_table_release(&g->past[i]);
}

static inline void side_put_record(struct side *g)
{
    const struct group_record record = {.applied_index = g->r.index,
                                        .clock_ms = g->r.clock,
                                        .format_level = 1};
    struct write_set set = {0};
    size_t size = group_record_bytes(&record);

    group_record_write(write_set_put_reserve(
                           &set, layout_single_key(LAYOUT_GROUP), size),
                       &record);
    mem_table_apply(&g->r.store, &set);
    write_set_release(&set);
}

/* Apply the closed entries in steps, as a replica does. The results of the last
 * one are kept. */
static inline void side_run(struct side *g)
{
    struct rig *r = &g->r;
    unsigned i = 0;

    while (i < r->n) {
        unsigned first = i;
        machine_step_begin(&r->step, &r->m, r->clock);
        for (unsigned k = i; k < r->n; k++)
            assert_int_equal(machine_needs(&r->m, &r->step,
                                           r->index + 1 + k - i,
                                           buf_slice(&r->entries[k])),
                             STATUS_OK);
        rig_fetch(r, VIEW_BYTES_MAX);
        for (; i < r->n && (i == first || !machine_step_full(&r->step)); i++)
            rig_execute(r, buf_slice(&r->entries[i]), VIEW_BYTES_MAX);
        while (!machine_step_end(&r->step))
            r->pauses++;
        mem_table_apply(&r->store, &r->step.set);
        side_put_record(g);
    }
    r->n = 0;
}

/* Add a command to the open entry. */
static inline void side_add(struct side *g, uint32_t keyspace,
                            const struct operation *o,
                            const struct session *session)
{
    struct command c = {.slot = slot_in(keyspace, o->key),
                        .keyspace = keyspace, .operation = *o};

    if (session)
        c.session = *session;
    assert_true(entry_writer_add(&g->r.entry, &c));
}

static inline const struct result *side_do(struct side *g, uint64_t now,
                                           const struct operation *o)
{
    side_add(g, 0, o, NULL);
    rig_close(&g->r, now + g->skew);
    side_run(g);
    return &g->r.results[0];
}

static inline enum status side_step(struct side *g, uint64_t now,
                                    const struct move_step *s)
{
    struct operation o = {.op = OP_MOVE};
    struct buf value = {0};
    enum status st;

    move_step_encode(s, &value);
    o.value = buf_slice(&value);
    st = side_do(g, now, &o)->status;
    buf_release(&value);
    return st;
}

/* Saves a copy of the current store in `past`. */
static inline void side_remember(struct side *g)
{
    mem_table_copy(&g->past[g->n_past++ % SIDE_PAST], &g->r.store);
}

/* Simulates a restart by reloading the state from the store. */
static inline void side_restart(struct side *g)
{
    struct write_set kept = {0};
    struct slice slots = mem_table_single(&g->r.store, LAYOUT_SLOTS);

    mem_table_kept(&g->r.store, &kept);
    if (slots.size)
        assert_int_equal(machine_load(&g->r.m, slots, slice_str("")),
                         STATUS_OK);
    assert_int_equal(machine_load_kept(&g->r.m, &kept), STATUS_OK);
    write_set_release(&kept);
}

/* Builds in `page` the next batch of records for a slot move's target, from the
 * source store `from`. Returns false if that store cannot serve it. */
static inline bool side_page(const struct mem_table *from,
                             const struct move *target, uint32_t bytes,
                             struct buf *page)
{
    struct table_walk w = {.t = from};
    struct copy_source source = table_source(&w);
    const struct copy_request ask = {target->id, target->pass, bytes,
                                     buf_slice(&target->at)};
    struct copy_head head;

    buf_clear(page);
    if (!from->n || copy_run(&source, &ask, page) != STATUS_OK)
        return false;
    assert_int_equal(copy_check(buf_slice(page), &head), STATUS_OK);
    return true;
}

static inline enum status side_import(struct side *g, uint64_t now,
                                      struct slice page)
{
    return side_do(g, now, &(struct operation){.op = OP_IMPORT, .value = page})
        ->status;
}

/* Discards the keys that a move left behind, until a full scan finds none. */
static inline void side_discard(struct side *g, uint64_t now)
{
    struct buf value = {0}, next = {0};
    bool found = false;

    do {
        struct table_walk w = {.t = &g->r.store};
        struct copy_source source = table_source(&w);
        uint64_t id = g->r.m.move.id;
        found &= next.size != 0;
        buf_clear(&value);
        assert_int_equal(move_cleanup_run(&source, id, buf_slice(&next), &value,
                                          &next),
                         STATUS_OK);
        if (!value.size)
            continue;
        found = true;
        assert_int_equal(side_do(g, now,
                                 &(struct operation){.op = OP_DISCARD,
                                                     .argument = id,
                                                     .value =
                                                         buf_slice(&value)})
                             ->status,
                         STATUS_OK);
    } while (next.size || found);
    buf_release(&value);
    buf_release(&next);
}

/* Performs the move's next step, based on both groups' current state. Returns
 * false if there is none. */
static inline bool sides_step(struct side *source, struct side *target,
                              struct move_spec *w, uint64_t now, bool last)
{
    struct move_next n =
        move_next(w, &source->r.m.move, &target->r.m.move, last, false);
    struct side *at = n.group == w->from ? source : target;
    struct buf page = {0};

    switch (n.kind) {
    case MOVE_NEXT_DISCARD:
        side_discard(at, now);
        assert_int_equal(side_step(at, now, &n.step), STATUS_OK);
        return true;
    case MOVE_NEXT_STEP:
        assert_int_equal(side_step(at, now, &n.step), STATUS_OK);
        return true;
    case MOVE_NEXT_PAGE:
        assert_true(side_page(&source->r.store, &target->r.m.move, 300,
                              &page));
        assert_int_equal(side_import(target, now, buf_slice(&page)),
                         STATUS_OK);
        buf_release(&page);
        return true;
    case MOVE_NEXT_REPORT:
        w->taken = true;
        return true;
    case MOVE_NEXT_WAIT:
    case MOVE_NEXT_OVER:
        break;
    }
    return false;
}

#endif
