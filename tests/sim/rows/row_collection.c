/* row_collection.c - compares hashes, sets, sorted sets, lists and bitmaps,
 * both packed and as trees, with their models (model.h). See rows.h.
 *
 * Each client has its own keys, so it can predict every reply. The second
 * client uses a keyspace with a limit. Keys are also deleted, overwritten by
 * SET, renamed and expired. A key whose state is unknown is deleted.
 *
 * With the option `across`, a client's keys span several groups, and none
 * expires, because replies lack the coordinator's clock. Values and elements
 * also move between keys, and the keyspace often reaches its limit. */
#include "tests/sim/rows/rows.h"

#include "node/machine/collection/pager.h"
#include "proto/call/exec.h"
#include "proto/op/keyspace.h"
#include "proto/op/sparse_string.h"
#include "tests/sim/rows/model.h"
#include "tests/sim/rows/stored_calls.h"

enum { KEYS = 3, GROUPS = 3, STEPS_MAX = 4, COUNTED = 1 };
enum { INTEGER_BYTES = 9 }; /* of an answer */
static const char counted[] = "boxes";

struct box {
    struct model is;
    bool unknown;
};

struct collector {
    uint32_t keyspace;
    struct box boxes[GROUPS + 1][KEYS];
    unsigned n;                 /* number of keys in the pending request */
    unsigned keys[STEPS_MAX];
    struct model_step steps[STEPS_MAX];
    uint32_t group;             /* the request's keys are in boxes[group] */
    /* The request is one command on keys[0] and keys[1]. */
    bool paired;
    enum model_pair verb;
    unsigned name;
    bool pops;                  /* an SPOP of keys[1] follows that command */
    bool drops;                 /* and then a DEL of that key */
};

struct collections {
    struct collector of[ASKERS_OF_ROW_MAX];
    struct arg_list words;       /* scratch space, like the two buffers below */
    struct buf value, expected;
};

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

/* Returns the group that owns the key in the initial map. */
static uint32_t home_of(const struct rows *r, uint32_t group, unsigned key)
{
    return rows_group_after(r, group, r->c->o.across ? key : 0);
}

static struct slice key_of(const struct rows *r, uint32_t group,
                           unsigned number, unsigned key)
{
    return rows_key(r, home_of(r, group, key), "box%u-%u", number, key);
}

static unsigned groups_of(const struct rows *r)
{
    return MIN_OF(r->groups, (unsigned)GROUPS);
}

/* ---- requests ---- */

static void ask(struct asker *x, uint32_t group, const struct operation *o)
{
    const struct collector *k = &((struct collections *)x->row)->of[x->number];
    unsigned first = k->keys[k->paired && k->verb == MODEL_UNION];

    asker_ask_in(x, slice_str(x->number == COUNTED ? counted : ""), true,
                 home_of(x->of, group, first), o);
}

static void create(struct asker *x, struct collections *s)
{
    const struct keyspace_change c = {
        .action = KEYSPACE_CREATE, .set = KEYSPACE_SET_KEYS,
        .keys_max = x->of->c->o.across ? 2 * groups_of(x->of) : 1000000};
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str(counted)};

    keyspace_change_encode(&c, &s->value);
    o.value = buf_slice(&s->value);
    asker_ask(x, 0, &o);
}

static struct model_step any_step(struct asker *x, const struct model *m,
                                  bool writes)
{
    struct model_step s = {
        .verb = asker_below(x, 3) ? MODEL_ADD : MODEL_REMOVE,
        .type = m->type,
        .first = (unsigned)asker_below(x, MODEL_NAMES),
        .n = 1 + (unsigned)asker_below(x, asker_below(x, 3) ? MODEL_STEP_MAX
                                                            : 2),
        .salt = (unsigned)asker_below(x, 100000)};

    if (!m->present || !m->type || !asker_below(x, 20))
        s.type = (uint8_t)(LAYOUT_TYPE_HASH + asker_below(x, 4));
    if (m->count > MODEL_NAMES || !asker_below(x, 40)) {
        s.verb = MODEL_REMOVE;
        s.n = MODEL_NAMES;
    }
    /* No bitmaps if the trial lowers `view_bytes`, the limit on what a log
     * entry may read: it would not suffice to rewrite one. */
    if (!m->present && s.salt % 5 == 0 && !x->of->c->o.view_bytes)
        s.type = MODEL_BITMAP;
    /* Let some sets start large. */
    if (!m->present && s.type == LAYOUT_TYPE_SET && s.verb == MODEL_ADD &&
        s.salt % 2)
        s.n += 2 * MODEL_STEP_MAX;
    if (s.type == MODEL_BITMAP)
        s.n = MIN_OF(s.n, (unsigned)MODEL_STEP_MAX);
    /* Do not read a key with a deadline: only a write's reply has the clock
     * that decided whether the key had expired. */
    if (!writes && !m->deadline && !asker_below(x, 3))
        s.verb = asker_below(x, 4) ? MODEL_FIND : MODEL_COUNT;
    return s;
}

static void call_of(struct asker *x, uint32_t group, unsigned i,
                    struct operation *o)
{
    struct collections *s = x->row;
    const struct collector *k = &s->of[x->number];
    const struct call_words w = model_words(
        &k->steps[i], key_of(x->of, group, x->number, k->keys[i]), &s->words);

    buf_clear(&s->value);
    call_encode(&w, 0, &s->value, o);
}

/* Sends the `n` commands in `calls` as one EXEC, and releases `calls`. */
static void ask_calls(struct asker *x, uint32_t group, struct slice key,
                      struct buf *calls, unsigned n)
{
    struct collections *s = x->row;
    struct operation o = {.op = OP_EXEC, .key = key};

    buf_clear(&s->value);
    exec_encode(&(struct exec){.n_calls = n, .calls = buf_slice(calls)},
                &s->value);
    o.value = buf_slice(&s->value);
    ask(x, group, &o);
    buf_release(calls);
}

static void ask_exec(struct asker *x, uint32_t group)
{
    struct collections *s = x->row;
    struct collector *k = &s->of[x->number];
    struct buf calls = {0};
    struct operation o;

    k->n = 2 + (unsigned)asker_below(x, STEPS_MAX - 1);
    for (unsigned i = 0; i < k->n; i++) {
        k->keys[i] = (unsigned)asker_below(x, KEYS);
        k->steps[i] = any_step(x, &k->boxes[group][k->keys[i]].is, !i);
        call_of(x, group, i, &o);
        operation_encode(&o, &calls);
    }
    ask_calls(x, group, key_of(x->of, group, x->number, k->keys[0]), &calls,
              k->n);
}

/* Returns true if the model is a set that probably has pages. A union with it
 * is built in bulk, and its coordinator defers it. */
static bool is_large_set(const struct model *m)
{
    return m->present && m->type == LAYOUT_TYPE_SET && m->count > 80;
}

/* Sends a command on two keys. For sets an SPOP may follow, because its choice
 * of member depends on how the set was built, and then a DEL, which makes the
 * set a temporary one. */
static void ask_pair(struct asker *x, uint32_t group)
{
    struct collections *s = x->row;
    struct collector *k = &s->of[x->number];
    const struct model *from = &k->boxes[group][k->keys[0]].is;
    struct buf calls = {0};
    struct slice keys[2];
    struct call_words w;
    struct operation o;

    k->paired = true;
    k->n = 2;
    k->keys[1] = (k->keys[0] + 1) % KEYS;
    k->verb = MODEL_RENAME;
    if (x->of->c->o.across) {
        k->name = (unsigned)asker_below(x, MODEL_NAMES);
        do
            k->verb = (enum model_pair)asker_below(x, MODEL_PAIRS);
        while (!model_pair_fits(k->verb, from,
                                &k->boxes[group][k->keys[1]].is));
        k->pops = from->present && from->type == LAYOUT_TYPE_SET;
        if (is_large_set(from) && k->name % 3 &&
            model_pair_fits(MODEL_UNION, from, &k->boxes[group][k->keys[1]].is))
            k->verb = MODEL_UNION;
    }
    for (unsigned i = 0; i < 2; i++)
        keys[i] = key_of(x->of, group, x->number, k->keys[i]);
    w = model_pair_words(k->verb, from->type, k->name, keys, &s->words);
    call_encode(&w, 0, &s->value, &o);
    if (!k->pops) {
        ask(x, group, &o);
        return;
    }
    operation_encode(&o, &calls);
    asker_add_call(&calls, "spop %s", keys[1].data);
    k->drops = k->name % 4 == 0;
    if (k->drops)
        asker_add_call(&calls, "del %s", keys[1].data);
    ask_calls(x, group, o.key, &calls, 2 + k->drops);
}

static void next(struct asker *x)
{
    struct collections *s = x->row;
    struct collector *k = &s->of[x->number];
    uint32_t group = 1 + (uint32_t)asker_below(x, groups_of(x->of));
    uint64_t what = asker_below(x, 40);
    struct operation o = {.op = OP_DELETE};
    const struct model *m;

    buf_clear(&s->value);
    if (x->number == COUNTED && !k->keyspace) {
        create(x, s);
        return;
    }
    k->n = 1;
    k->group = group;
    k->paired = k->pops = k->drops = false;
    if (x->of->c->o.across && what >= 2 && what < 12)
        what = 3;
    k->keys[0] = (unsigned)asker_below(x, KEYS);
    for (unsigned i = 0; i < KEYS; i++)
        if (k->boxes[group][i].unknown) {
            k->keys[0] = i;
            what = 0;
        }
    m = &k->boxes[group][k->keys[0]].is;
    o.key = key_of(x->of, group, x->number, k->keys[0]);
    if (m->present && !m->type && what < 24)
        what = 0;
    if (x->of->c->o.across && is_large_set(m) && what >= 24)
        what = 3;
    if (what == 1) {
        o.op = OP_SET;
        o.value = slice_str("plain");
    } else if (what == 2) {
        o.op = OP_EXPIRE;
        o.flags = OPERATION_TTL;
        o.expire = 1 + asker_below(x, 3000);
    } else if (what == 3 || what == 4) {
        ask_pair(x, group);
        return;
    } else if (what >= 32) {
        ask_exec(x, group);
        return;
    } else if (what) {
        k->steps[0] = any_step(x, m, false);
        call_of(x, group, 0, &o);
    }
    ask(x, group, &o);
}

/* ---- checking replies ---- */

static void expect(struct asker *x, const struct reply *r, enum status st)
{
    if (r->status != st)
        rows_fail(x, "op %d of %.*s: told %s, not %s", (int)x->o.op,
                  (int)x->o.key.size, (const char *)x->o.key.data,
                  status_name(r->status), status_name(st));
}

static void check_calls(struct asker *x, const struct reply *r)
{
    struct collections *s = x->row;
    struct collector *k = &s->of[x->number];
    struct box *boxes = k->boxes[k->group];

    expect(x, r, STATUS_OK);
    buf_clear(&s->expected);
    if (x->o.op == OP_EXEC)
        answer_begin(&s->expected, ANSWER_ARRAY, k->n + k->drops);
    if (k->paired)
        model_pair_do(k->verb, k->name, &boxes[k->keys[0]].is,
                      &boxes[k->keys[1]].is, &s->expected);
    if (k->pops) {
        struct slice told = r->value;

        told.size -= k->drops ? MIN_OF(told.size, (size_t)INTEGER_BYTES) : 0;
        model_popped(&boxes[k->keys[1]].is, told, &s->expected);
    }
    if (k->drops) {
        answer_integer(&s->expected, boxes[k->keys[1]].is.present);
        boxes[k->keys[1]].is = (struct model){0};
    }
    for (unsigned i = 0; i < k->n && !k->paired; i++)
        model_do(&boxes[k->keys[i]].is, &k->steps[i], &s->expected);
    if (!slice_equal(r->value, buf_slice(&s->expected)))
        rows_fail(x, "%s of %.*s: another answer than its model's",
                  x->o.op == OP_EXEC ? "exec" : call_kind_of(&x->o)->name,
                  (int)x->o.key.size, (const char *)x->o.key.data);
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct collections *s = x->row;
    struct collector *k = &s->of[x->number];
    struct box *b = &k->boxes[k->group][k->keys[0]];
    /* A joining node may not have learned the feature level yet. */
    bool unknown = r->status == STATUS_EXPIRED ||
                   r->status == STATUS_WRONG_VERSION;

    if (x->o.op == OP_KEYSPACE) {
        k->keyspace = r->status == STATUS_OK ? (uint32_t)r->argument : 0;
        return;
    }
    for (unsigned i = 0; i < k->n; i++) {
        struct box *one = &k->boxes[k->group][k->keys[i]];
        one->unknown |= unknown && x->o.op != OP_LOOK;
        if (!machine_live(one->is.deadline, r->clock))
            one->is = (struct model){0};
    }
    if (unknown || (r->status == STATUS_QUOTA && x->of->c->o.across &&
                    x->number == COUNTED))
        return;
    if (x->o.op == OP_SET) {
        expect(x, r, STATUS_OK);
        b->is = (struct model){.present = true};
    } else if (x->o.op == OP_DELETE || x->o.op == OP_EXPIRE) {
        if (!b->unknown)
            expect(x, r, b->is.present ? STATUS_OK : STATUS_NOT_FOUND);
        if (x->o.op == OP_DELETE)
            *b = (struct box){0};
        else if (b->is.present)
            b->is.deadline = r->expire_at;
    } else {
        check_calls(x, r);
    }
}

/* ---- checking the stores ---- */

static void check_step(struct collections *s, struct stored_calls *on,
                       struct slice key, struct model *m,
                       const struct model_step *step)
{
    const struct call_words w = model_words(step, key, &s->words);

    buf_clear(&s->expected);
    model_do(m, step, &s->expected);
    if (!slice_equal(stored_calls_run(on, &w), buf_slice(&s->expected)))
        cluster_fail(on->of->c, "collections: %s %u of %.*s, as it is stored, "
                     "is not its model's", w.kind->name, step->first,
                     (int)key.size, (const char *)key.data);
}

/* Counts a tree's pages, except for the page that lists free page numbers
 * (pager.h), which readers never need. These trees have at most one of
 * those. */
static unsigned pages_of(const struct mem_table *t, uint32_t keyspace,
                         uint64_t tree, uint8_t type)
{
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    unsigned from = mem_table_lower(t, layout_page_key(key, keyspace, tree, 0));
    unsigned end =
        mem_table_lower(t, layout_page_key(key, keyspace, tree, UINT32_MAX));
    bool spare = false;

    for (unsigned i = from; i < end && type != LAYOUT_TYPE_PAGED; i++) {
        struct slice page = mem_row_value(&t->v[i]);
        spare |= page.size >= 2 && get_u16(page.data) == PAGER_CHAIN_LEVEL;
    }
    return end - from - spare;
}

/* Compares a stored collection with its model. Reading every element touches
 * every live page, so any other page has leaked. */
static void check_stored(struct rows *r, struct collections *s,
                         uint32_t keyspace, struct slice key, struct model m)
{
    struct model_step step = {
        .verb = MODEL_COUNT, .type = m.type};
    struct layout_collection head = {0};
    struct stored_calls on;
    struct layout_value v;
    bool there = rows_stored_in(r, keyspace, key, &v);

    stored_calls_begin(&on, r, keyspace, key);
    m.present &= machine_live(m.deadline, mem_table_record(on.t).clock_ms);
    if (there != m.present ||
        (there && layout_public_type(v.type) != layout_public_type(m.type)))
        cluster_fail(r->c, "collections: %.*s is %s, of type %u", (int)key.size,
                     (const char *)key.data, there ? "there" : "gone", v.type);
    if (there && m.type) {
        check_step(s, &on, key, &m, &step);
        step.verb = MODEL_FIND;
        for (; step.first < MAX_OF(m.count, (unsigned)MODEL_NAMES);
             step.first++)
            check_step(s, &on, key, &m, &step);
        if ((v.type && layout_collection_parse(v.flags, v.bytes, &head)) ||
            pages_of(on.t, keyspace, head.tree, v.type) != on.pages)
            cluster_fail(r->c, "collections: %.*s has %u pages, and needs %u",
                         (int)key.size, (const char *)key.data,
                         pages_of(on.t, keyspace, head.tree, v.type), on.pages);
    }
    stored_calls_end(&on);
}

static void quiet(struct rows *r, void *row)
{
    struct collections *s = row;

    for (unsigned n = 0; n < ASKERS_OF_ROW_MAX; n++)
        for (uint32_t g = 1; g <= groups_of(r); g++)
            for (unsigned i = 0; i < KEYS; i++)
                if (!s->of[n].boxes[g][i].unknown)
                    check_stored(r, s, s->of[n].keyspace, key_of(r, g, n, i),
                                 s->of[n].boxes[g][i].is);
}

static void release(void *row)
{
    struct collections *s = row;

    arg_list_release(&s->words);
    buf_release(&s->value);
    buf_release(&s->expected);
}

const struct row_kind row_collections = {
    .asker = {next, on_reply, .crosses = true},
    .bytes = sizeof(struct collections),
    .init = init,
    .quiet = quiet,
    .release = release,
};
