/* test_move_trees.c - collections move with their slots while being
 * modified. */
#include "tests/unit/node/machine/trees_made.h"

#include "proto/base/rng.h"
#include "proto/call/answer.h"
#include "proto/call/exec.h"
#include "tests/sim/checks/move_slots.h"
#include "tests/sim/rows/model.h"

enum { KEYS = 4, STAYS = KEYS - 1 };
/* Each key has its own slot. All but the last key move. */
static const char *const keys[KEYS] = {"a", "b", "c", "stays"};

static struct {
    struct side side[2];
    struct model is[KEYS];
    uint8_t slots[MOVE_SLOT_BYTES];
    struct arg_list words;
    struct buf value, expected;
    struct rng rng;
} t;

static void begin(uint64_t seed)
{
    struct write_set set = {0};

    memset(&t, 0, sizeof t);
    rng_init(&t.rng, seed);
    for (unsigned i = 0; i < 2; i++) {
        side_init(&t.side[i], 1 + i, 100);
        t.side[i].r.level = FEATURE_LEVEL; /* the model has long members */
        keyspaces_limit(&t.side[i].r.m.keyspaces,
                        &(struct keyspace_limits){
                            .changed = 1,
                            .flags = seed % 2 ? 0 : KEYSPACE_UNCOUNTED});
        write_set_clear(&set);
        machine_put_slots(&t.side[i].r.m, &set);
        mem_table_apply(&t.side[i].r.store, &set);
    }
    write_set_release(&set);
    for (unsigned i = 0; i < STAYS; i++)
        move_add_slot(t.slots, slot_of(slice_str(keys[i])));
}

static void end(void)
{
    side_release(&t.side[0]);
    side_release(&t.side[1]);
    arg_list_release(&t.words);
    buf_release(&t.value);
    buf_release(&t.expected);
}

/* Returns the key's group, or NULL while its slot is being handed over. */
static struct side *owner(unsigned key)
{
    for (unsigned i = 0; i < 2; i++)
        if (machine_owns(&t.side[i].r.m, slot_of(slice_str(keys[key]))))
            return &t.side[i];
    return NULL;
}

static const struct result *call(struct side *g, const struct call_words *w)
{
    struct buf calls = {0};
    struct operation o;

    buf_clear(&t.value);
    call_encode(w, 0, &t.value, &o);
    if (o.op == OP_LOOK) { /* a read can enter the log only inside an EXEC */
        operation_encode(&o, &calls);
        buf_clear(&t.value);
        exec_encode(&(struct exec){.n_calls = 1, .calls = buf_slice(&calls)},
                    &t.value);
        o = (struct operation){.op = OP_EXEC, .key = w->words[1],
                               .value = buf_slice(&t.value)};
        buf_release(&calls);
    }
    return side_do(g, MADE_NOW, &o);
}

static void step(unsigned key, const struct model_step *s)
{
    const struct call_words w = model_words(s, slice_str(keys[key]), &t.words);

    buf_clear(&t.expected);
    if (s->verb > MODEL_REMOVE)
        answer_begin(&t.expected, ANSWER_ARRAY, 1);
    model_do(&t.is[key], s, &t.expected);
    assert_int_equal(call(owner(key), &w)->status, STATUS_OK);
    assert_true(slice_equal(rig_value(&owner(key)->r, 0),
                            buf_slice(&t.expected)));
}

static enum status rename_key(unsigned from, unsigned to)
{
    struct call_words w;
    enum status st;

    arg_list_begin(&t.words, "rename", slice_str(keys[from]));
    arg_list_add(&t.words, "%s", keys[to]);
    w = arg_list_end(&t.words);
    st = call(owner(from), &w)->status;
    if (st == STATUS_OK) {
        t.is[to] = t.is[from];
        t.is[from] = (struct model){0};
    }
    return st;
}

static void change(void)
{
    unsigned key = (unsigned)rng_below(&t.rng, KEYS), other = (key + 1) % KEYS;
    uint64_t what = rng_below(&t.rng, 30);
    struct model *m = &t.is[key];
    const struct model_step s = {
        .verb = what % 3 && m->count < 300 ? MODEL_ADD : MODEL_REMOVE,
        .type = m->present ? m->type : (uint8_t)(1 + rng_below(&t.rng, 4)),
        .first = (unsigned)rng_below(&t.rng, MODEL_NAMES),
        .n = 1 + (unsigned)rng_below(&t.rng, 150),
        .salt = (unsigned)rng_below(&t.rng, 1000)};

    if (!owner(key))
        return;
    if (what > 3 || !m->present) {
        step(key, &s);
    } else if (what < 2) {
        if (what)
            made_do(owner(key), OP_SET, keys[key]);
        made_do(owner(key), OP_DELETE, keys[key]);
        *m = (struct model){0};
    } else if (owner(other) == owner(key)) {
        (void)rename_key(key, other);
    }
}

/* Checks that all elements exist, no pages have leaked and the usage is
 * correct. */
static void all_is_there(void)
{
    for (unsigned key = 0; key < KEYS; key++) {
        struct model_step s = {MODEL_FIND, t.is[key].type, 0, 0, 0};
        for (; t.is[key].present &&
               s.first < MAX_OF(t.is[key].count, (unsigned)MODEL_NAMES);
             s.first += 3)
            step(key, &s);
    }
    for (unsigned i = 0; i < 2; i++) {
        struct side *g = &t.side[i];
        const struct group_keyspace *k =
            keyspaces_counted(&g->r.m.keyspaces, 0);
        uint64_t trees = 0, bytes = 0;
        struct layout_collection c;
        struct layout_value v;
        made_reclaim(g, LAYOUT_DEAD);
        made_reclaim(g, LAYOUT_OWNER);
        for (unsigned key = 0; key < KEYS; key++) {
            if (!rig_record(&g->r, keys[key], &v))
                continue;
            assert_ptr_equal(owner(key), g);
            assert_int_equal(layout_collection_parse(v.flags, v.bytes, &c), 0);
            trees += c.tree != 0;
            bytes += strlen(keys[key]) + c.bytes;
        }
        assert_int_equal(made_count(g, LAYOUT_OWNER), trees);
        assert_int_equal(!made_count(g, LAYOUT_PAGE), !trees);
        assert_int_equal(k ? k->bytes : bytes, bytes);
    }
}

/* Runs a slot move. Between its steps, it randomly changes keys, frees unused
 * pages and restarts groups. */
static void move(uint64_t id, bool given_up)
{
    struct side *from = owner(0), *to = &t.side[from == t.side];
    struct move_spec w = {id, from->r.m.group, to->r.m.group, t.slots};
    unsigned steps = 0;

    do {
        w.cancelled |= given_up && steps++ > 12;
        if (!rng_below(&t.rng, 6))
            change();
        if (!rng_below(&t.rng, 4))
            made_reclaim(&t.side[rng_below(&t.rng, 2)],
                         rng_below(&t.rng, 2) ? LAYOUT_OWNER : LAYOUT_DEAD);
        if (!rng_below(&t.rng, 20))
            side_restart(&t.side[rng_below(&t.rng, 2)]);
    } while (sides_step(from, to, &w, MADE_NOW, to->r.m.move.pass > 2));
    assert_true(given_up || owner(0) == to);
}

/* Would break: an element is lost or a page leaks when trees are changed,
 * deleted, created or renamed during a move, or move back with the same IDs. */
TEST(no_element_is_lost_and_no_page_left)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        begin(seed);
        for (uint64_t id = 1; id <= 5; id++) {
            for (unsigned i = 0; i < 12; i++)
                change();
            move(id, id == 3);
            all_is_there();
        }
        end();
    }
}

/* Would break: a large collection is renamed into a moving slot, and its pages
 * are never copied to the target. */
TEST(no_tree_is_renamed_across_the_edge_of_a_move)
{
    const struct model_step fill = {MODEL_ADD, LAYOUT_TYPE_SET, 0, 200, 0};
    const struct move_step out = {.kind = MOVE_STEP_OUT, .id = 1, .other = 2,
                                  .slots = t.slots};
    const struct operation native = rig_op(OP_RENAME, keys[STAYS], keys[2], 0);

    begin(1);
    step(0, &fill);
    step(STAYS, &fill);
    assert_int_equal(side_step(t.side, MADE_NOW, &out), STATUS_OK);
    assert_int_equal(rename_key(0, STAYS), STATUS_CROSS_GROUP);
    assert_int_equal(rename_key(STAYS, 1), STATUS_CROSS_GROUP);
    assert_int_equal(side_do(t.side, MADE_NOW, &native)->status,
                     STATUS_CROSS_GROUP);
    assert_int_equal(rename_key(0, 1), STATUS_OK);
    all_is_there();
    end();
}
