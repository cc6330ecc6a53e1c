/* test_images_record.c - random histories of two groups, with all data types,
 * rounds and slot moves. The store at one cut plus the images must equal the
 * store at each later cut. */
#include "tests/unit/node/machine/history/archiving.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/machine/state/eviction.h"
#include "node/machine/state/tree_owner.h"
#include "proto/backup/page_bits.h"
#include "proto/base/rng.h"

enum { TAGS = 3, CUTS = 12, ACTIONS = 60, SEEDS = 3 };

enum mode {
    PLAIN,      /* one entry per step */
    BATCHED,    /* several, with all records cached, and restarts */
    UNRECORDED, /* like PLAIN, without cuts */
};

static const char *const tags[TAGS] = {"a", "b", "c"};

static struct world {
    enum mode mode;
    struct rng rng;
    struct side sides[2];
    uint64_t now, cut;
    struct commit round; /* chunks 0: none is open */
    unsigned round_tag;
    struct move_spec move;
    struct slot_set moving;
    struct mem_table base;
    uint64_t expected[CUTS + 1][TAGS]; /* digest() at each cut */
    uint64_t results;                  /* a hash of all */
    struct buf line;
} w;

static unsigned pick(unsigned n)
{
    return (unsigned)(rng_next(&w.rng) % n);
}

static uint16_t slot_of_tag(unsigned tag)
{
    return slot_of(slice_str(tags[tag]));
}

/* Returns the group that owns the tag's slot, or has frozen it. */
static struct side *holder(unsigned tag)
{
    for (unsigned i = 0; i < 2; i++)
        if (machine_owns(&w.sides[i].r.m, slot_of_tag(tag)))
            return &w.sides[i];
    return &w.sides[w.move.from - 1];
}

/* ---- comparing stores ---- */

static void mix(uint64_t *sum, struct slice bytes)
{
    *sum = XXH3_64bits_withSeed(bytes.data, bytes.size, *sum);
}

static void mix_prefix(uint64_t *sum, const struct mem_table *t,
                       const uint8_t *prefix, size_t size)
{
    for (unsigned i = mem_table_lower(t, slice_of(prefix, size)); i < t->n;
         i++) {
        struct slice key = mem_row_key(&t->v[i]);
        if (key.size < size || memcmp(key.data, prefix, size))
            break;
        mix(sum, key);
        mix(sum, mem_row_value(&t->v[i]));
    }
}

/* Hashes the keys, fences and live trees of a tag. */
static uint64_t digest(const struct mem_table *t, unsigned tag)
{
    uint64_t sum = 0, tree;

    for (unsigned i = 0; i < t->n; i++) {
        struct slice key = mem_row_key(&t->v[i]), user_key;
        uint8_t kind, at[LAYOUT_PAGE_KEY_BYTES];
        uint32_t keyspace;
        if (layout_user_key_parse(key, &kind, &keyspace, &user_key) ||
            slot_of(user_key) != slot_of_tag(tag))
            continue;
        mix(&sum, key);
        mix(&sum, mem_row_value(&t->v[i]));
        if (kind != LAYOUT_DATA ||
            tree_named_by(mem_row_value(&t->v[i]), &tree) || !tree)
            continue;
        layout_owner_key(at, keyspace, tree);
        mix_prefix(&sum, t, at, LAYOUT_OWNER_KEY_BYTES);
        layout_page_key(at, keyspace, tree, 0);
        mix_prefix(&sum, t, at, COPY_TREE_KEY_BYTES);
    }
    return sum;
}

/* ---- the history ---- */

static void end_entry(struct side *g)
{
    unsigned n = g->r.entry.count;

    if (!n)
        return;
    rig_close(&g->r, w.now += 10);
    if (w.mode == BATCHED && g->r.n < RIG_ENTRIES)
        return;
    side_run(g);
    for (unsigned i = 0; i < n && w.mode != BATCHED; i++) {
        w.results += g->r.results[i].status + g->r.results[i].version;
        mix(&w.results, rig_value(&g->r, i));
    }
}

static void apply_all(void)
{
    for (unsigned i = 0; i < 2; i++) {
        end_entry(&w.sides[i]);
        side_run(&w.sides[i]);
    }
}

/* @ is the hash tag, # a digit, ~ 700 bytes, ^ 9,000, and * a random type. */
static const char *const commands[] = {
    "set @s #", "set @s ^", "append @s ~", "getex @s px 1##0",
    "setrange @p 1##000 ~", "setbit @p 1##0000 1", "append @p ^",
    "hset @h # ~ # ~ # ~ # ^", "hdel @h # #", "hpexpire @h 1#0 fields 2 # #",
    "hpersist @h fields 1 #", "zadd @z # #~ # #~ # #~", "zadd @z # #^",
    "zpopmin @z 2", "zremrangebyrank @z 1 -1", "rpush @l ~ ~ ~ ~ ^",
    "lpop @l 3", "lset @l 0 #", "sadd @t #~ #~ #~ #~", "spop @t",
    "xadd @x 1-1## f ^", "xgroup create @x g 0 mkstream", "xtrim @x maxlen 1",
    "xreadgroup group g c# count 1 streams @x >", "pfadd @y # #",
    "del @*", "pexpire @* 1##0", "pexpire @* 1#", "persist @*", "rename @* @r",
    "copy @* @r replace", "bf.insert @b capacity 3000 items ### ### ### ###",
    "bf.madd @b ### ###", "bf.add @b ###", "bf.loadchunk @b 2### #",
};

static const char *expand(const char *pattern, unsigned tag)
{
    buf_clear(&w.line);
    for (; *pattern; pattern++) {
        size_t size = *pattern == '~' ? 700 : 9000;
        if (*pattern == '@')
            buf_append(&w.line, (char[]){'{', tags[tag][0], '}'}, 3);
        else if (*pattern == '#')
            buf_u8(&w.line, (uint8_t)('0' + pick(10)));
        else if (*pattern == '*')
            buf_u8(&w.line, (uint8_t)"ssphzltxb"[pick(9)]);
        else if (*pattern == '~' || *pattern == '^')
            memset(buf_grow(&w.line, size), 'v', size);
        else
            buf_u8(&w.line, (uint8_t)*pattern);
    }
    buf_u8(&w.line, 0);
    return (const char *)w.line.data;
}

static const char *random_command(unsigned tag)
{
    const char *pattern = commands[pick(ARRAY_LEN(commands))];

    return expand(pattern, tag);
}

static void add_operation(unsigned tag)
{
    static const enum op ops[] = {OP_SET, OP_APPEND, OP_EXPIRE, OP_EXPIRE};
    enum op op = ops[pick(ARRAY_LEN(ops))];
    struct operation o = rig_op(op, expand(pick(2) ? "@s" : "@p", tag),
                                op == OP_EXPIRE ? "" : "value", OPERATION_TTL);

    o.expire = 1 + pick(3000);
    if (!pick(3)) {
        o.flags |= OPERATION_IF_FENCE;
        o.fence = w.now;
    }
    rig_add(&holder(tag)->r, &o);
}

static void set_in_parts(unsigned tag)
{
    enum { PART = 5000 };
    struct operation set = rig_op(OP_SET, expand("@s", tag), "", 0);
    struct operation o = {.op = OP_PART, .argument = w.now, .key = set.key};
    struct buf value = {0};

    for (unsigned i = 0; i < 3; i++) {
        apply_all();
        buf_clear(&value);
        if (i < 2) {
            part_header(buf_grow(&value, PART_HEADER_BYTES), 2 * PART,
                        i * PART);
            memset(buf_grow(&value, PART), 'p', PART);
        } else {
            o.op = OP_JOIN;
            operation_encode(&set, &value);
        }
        o.value = buf_slice(&value);
        rig_add(&holder(tag)->r, &o);
    }
    apply_all();
    buf_release(&value);
}

static void sweep_fields(struct side *g, struct slice key)
{
    const struct slice words[] = {slice_str(""), key, slice_str("100")};
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind(CALL_HSWEEP), words, 3}, 0,
                &value, &o);
    rig_add(&g->r, &o);
    buf_release(&value);
}

static void sweep(struct side *g)
{
    struct sweep_line line = {.held = SWEEP_UNKNOWN};
    struct buf value = {0};

    apply_all();
    sweep_begin(&value);
    for (unsigned i = 0; i < g->r.store.n; i++) {
        if (layout_deadline_key_parse(mem_row_key(&g->r.store.v[i]),
                                      &line.of) ||
            line.of.deadline > w.now)
            continue;
        if (line.of.kind == LAYOUT_FIELDS)
            sweep_fields(g, line.of.user_key);
        sweep_add(&value, &line);
    }
    add_encoded(g, OP_SWEEP, 0, &value);
}

static void evict(struct side *g)
{
    const struct eviction_query query = {.action = EVICTION_REMOVE, .epoch = 1,
                                         .keys = 1};
    struct table_walk walk = {.t = &g->r.store};
    const struct copy_source in = table_source(&walk);
    struct buf value = {0}, next = {0};

    apply_all();
    assert_int_equal(eviction_scan(&in, &query, &value, &next), STATUS_OK);
    add_encoded(g, OP_EVICT, 0, &value);
    buf_release(&next);
}

/* Begins a round, or commits its next chunk amid other writes. */
static void advance_round(unsigned tag)
{
    struct commit *c = &w.round, sent = *c;

    if (!c->chunks) {
        *c = (struct commit){{c->round.number + 1, 1}, w.now, 0, 1 + pick(3),
                             .cut = w.cut};
        w.round_tag = tag;
        add_prepare(holder(tag), c->round.number, tags[tag]);
        return;
    }
    if (c->chunk || w.mode == UNRECORDED)
        sent.cut = 0;
    add_commit(holder(w.round_tag), &sent, random_command(w.round_tag));
    if (++c->chunk < c->chunks)
        return;
    c->chunks = 0;
    tag = (w.round_tag + 1) % TAGS;
    rig_call(&holder(tag)->r, expand("rpush @l ~", tag));
    apply_all();
    for (uint64_t cut = c->cut + 1; cut <= w.cut; cut++)
        w.expected[cut][w.round_tag] =
            digest(&holder(w.round_tag)->r.store, w.round_tag);
}

static void advance_move(unsigned tag)
{
    struct move_spec *m = &w.move;
    uint32_t from;

    apply_all();
    for (unsigned n = pick(300); m->id; n--) {
        if (!n)
            return;
        if (!sides_step(&w.sides[m->from - 1], &w.sides[m->to - 1], m, w.now,
                        true))
            break;
    }
    from = holder(tag)->r.m.group;
    w.moving = (struct slot_set){0};
    slot_set_add(&w.moving, slot_of_tag(tag));
    *m = (struct move_spec){m->id + 1, from, 3 - from, w.moving.bits};
}

static void act(void)
{
    unsigned tag = pick(TAGS), what = pick(100);

    if (what < 62)
        rig_call(&holder(tag)->r, random_command(tag));
    else if (what < 76)
        add_operation(tag);
    else if (what < 78)
        set_in_parts(tag);
    else if (what < 81)
        sweep(holder(tag));
    else if (what < 82)
        evict(holder(tag));
    else if (what < 90 || w.round.chunks)
        advance_round(tag);
    else if (w.cut > 2)
        advance_move(tag);
    if (pick(2))
        end_entry(holder(tag));
}

/* The second group gets no cut until a move has begun. */
static void cut(void)
{
    apply_all();
    w.cut++;
    for (unsigned i = 0; i < (w.move.id ? 2 : 1); i++) {
        if (w.mode == UNRECORDED)
            rig_add(&w.sides[i].r, &(struct operation){.op = OP_MEMBERS});
        else
            add_cut(&w.sides[i], w.cut);
        rig_close(&w.sides[i].r, w.now);
        side_run(&w.sides[i]);
        if (w.mode == BATCHED)
            side_restart(&w.sides[i]);
    }
    for (unsigned tag = 0; tag < TAGS; tag++)
        w.expected[w.cut][tag] = digest(&holder(tag)->r.store, tag);
}

static void play(uint64_t seed, enum mode mode)
{
    const struct keyspace_limits limits = {.changed = 1, .bytes_max = 1 << 30,
                                           .evict = 1};

    w = (struct world){.mode = mode, .now = 1000};
    rng_init(&w.rng, seed);
    for (unsigned i = 0; i < 2; i++) {
        struct side *g = &w.sides[i];
        struct buf value = {0};
        side_init(g, 1 + i, 1);
        g->r.level = SINCE_9;
        if (mode == BATCHED)
            g->r.step.peek = (struct peek){.ask = peek_all, .arg = &g->r};
        keyspace_limits_encode(&limits, &value);
        add_encoded(g, OP_KEYSPACE, 0, &value);
    }
    apply_all();
    while (w.cut < CUTS) {
        for (unsigned i = 0; i < ACTIONS; i++)
            act();
        while (w.round.chunks && (!w.cut || w.cut == CUTS - 1))
            advance_round(0);
        cut();
        if (w.cut == 1)
            mem_table_copy(&w.base, &w.sides[0].r.store);
    }
}

/* Frees the world, and returns a hash of its history rows. */
static uint64_t finish(void)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < 2; i++) {
        mix_prefix(&sum, &w.sides[i].r.store, (uint8_t[]){LAYOUT_HISTORY}, 1);
        side_release(&w.sides[i]);
    }
    mem_table_release(&w.base);
    buf_release(&w.line);
    return sum;
}

/* ---- replay ---- */

static void replay(struct mem_table *t, const struct copy_item *item)
{
    const struct mem_row *old = mem_table_get(t, item->key);
    struct slice key = item->key, value = item->value;
    uint8_t owner[LAYOUT_OWNER_KEY_BYTES];
    struct write_set set = {0};

    if (item->kind == COPY_GONE)
        write_set_delete(&set, key);
    else if (item->kind == COPY_BITS)
        page_bits_apply(value, memcpy(write_set_put_reserve(
                                          &set, key, mem_row_value(old).size),
                                      mem_row_value(old).data,
                                      mem_row_value(old).size));
    else if (layout_is_page_key(key))
        write_set_put(&set, key, slice_of(value.data + 2, value.size - 2));
    else if (copy_item_is_tree(item))
        write_set_put(&set, layout_owner_key(owner, 0, get_be64(key.data + 5)),
                      value);
    else if (item->kind == COPY_RECORD)
        write_set_put(&set, key, value);
    else if (old && get_u64(mem_row_value(old).data + COPY_VALUE_VERSION_AT) ==
                        get_u64(value.data + COPY_VALUE_VERSION_AT))
        write_set_patch(&set, key, value);
    mem_table_apply(t, &set);
    write_set_release(&set);
}

/* Returns true if an empty change follows that of row `i` for the same page. */
static bool is_superseded(const struct mem_table *rows, unsigned i)
{
    const struct slice key = mem_row_key(&rows->v[i]);

    for (; i < rows->n && mem_row_key(&rows->v[i]).size == key.size &&
           !memcmp(mem_row_key(&rows->v[i]).data, key.data,
                   IMAGE_PREFIX_BYTES + LAYOUT_PAGE_KEY_BYTES);
         i++)
        if (!mem_row_value(&rows->v[i]).size)
            return true;
    return false;
}

static void check_replay(const struct mem_table *rows, unsigned tag)
{
    struct mem_table t = {0};
    struct buf scratch = {0};

    mem_table_copy(&t, &w.base);
    for (uint64_t from = 1; from < CUTS; from++) {
        for (unsigned i = 0; i < rows->n; i++) {
            struct copy_item item;
            struct image_key k;
            if (image_key_parse(mem_row_key(&rows->v[i]), &k) ||
                k.cut != from || k.slot != slot_of_tag(tag))
                continue;
            item = image_item(&k, mem_row_value(&rows->v[i]), &scratch);
            if (image_is_change(&k)) {
                item.kind = COPY_BITS;
                item.key.size = LAYOUT_PAGE_KEY_BYTES;
            }
            if (!image_is_change(&k) || !is_superseded(rows, i))
                replay(&t, &item);
        }
        assert_int_equal(digest(&t, tag), w.expected[from + 1][tag]);
    }
    mem_table_release(&t);
    buf_release(&scratch);
}

/* COAT_SEEDS asks for a longer search. */
static uint64_t seeds(void)
{
    const char *text = getenv("COAT_SEEDS");

    return text ? strtoull(text, NULL, 10) : SEEDS;
}

TEST(a_store_plus_images_equals_a_later_store)
{
    for (uint64_t seed = 1; seed <= seeds(); seed++) {
        const struct mem_table *second = &w.sides[1].r.store;
        struct mem_table *both = &w.sides[0].r.store;
        struct write_set set = {0};
        play(seed, PLAIN);
        for (unsigned i = 0; i < second->n; i++)
            write_set_put(&set, mem_row_key(&second->v[i]),
                          mem_row_value(&second->v[i]));
        mem_table_apply(both, &set);
        write_set_release(&set);
        for (unsigned tag = 0; tag < TAGS; tag++)
            check_replay(both, tag);
        assert_int_equal(w.sides[0].r.m.images.sealed, CUTS);
        finish();
    }
}

TEST(images_do_not_depend_on_steps)
{
    for (uint64_t seed = 1; seed <= seeds(); seed++) {
        uint64_t plain;
        play(seed, PLAIN);
        plain = finish();
        play(seed, BATCHED);
        assert_int_equal(finish(), plain);
    }
}

TEST(results_do_not_depend_on_images)
{
    for (uint64_t seed = 1; seed <= seeds(); seed++) {
        uint64_t results;
        play(seed, PLAIN);
        finish();
        results = w.results;
        play(seed, UNRECORDED);
        assert_int_equal(finish(), 0);
        assert_int_equal(w.results, results);
    }
}
