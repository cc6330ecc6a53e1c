/* row_cache.c - keyspaces with an eviction policy. See rows.h.
 *
 * Each client uses one keyspace at a time, changes its limit and policy, and is
 * its only writer. It therefore knows which keys must not have been evicted. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>
#include <stdio.h>

#include "node/core/shard_state.h"
#include "node/machine/state/eviction.h"
#include "proto/op/keyspace.h"

enum {
    KEYS = 24,
    ROOMY = KEYS + 1, /* a limit that is never reached */
    LOOK_EVERY_MS = 100,
    ONLY_EXPIRING = KEYSPACE_SET_EVICT_TTL | KEYSPACE_SET_EVICT_VOLATILE_LRU,
};

struct cached {
    bool safe;    /* the key exists and cannot have been evicted */
    uint64_t at;  /* simulated time of the last SET or push, or 0 */
    bool expires; /* the key has a deadline after the trial's end */
};

struct cache {
    bool active;
    char name[24];
    unsigned generation;
    uint32_t id;
    struct keyspace_change settings, asked;
    unsigned which;
    bool hurries; /* send the next request without a pause */
    struct cached of[KEYS];
    struct buf value;
};

struct caches {
    struct cache of[ASKERS_OF_ROW_MAX];
    const char *left;
    uint64_t look_at;
};

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

/* Clears `safe` for the keys that the settings `c` allow to be evicted. */
static void expose(struct cache *k, const struct keyspace_change *c)
{
    if (c->keys_max == ROOMY)
        return;
    for (unsigned i = 0; i < KEYS; i++)
        if (c->set & (KEYSPACE_SET_EVICT_OLDEST | KEYSPACE_SET_EVICT_UNUSED) ||
            (c->set & ONLY_EXPIRING && k->of[i].expires))
            k->of[i].safe = false;
}

/* ---- requests ---- */

static void draw_settings(struct asker *x, struct keyspace_change *c)
{
    c->set = KEYSPACE_SET_KEYS | KEYSPACE_SET_BYTES |
             (asker_below(x, 2) ? KEYSPACE_SET_EVICT_OLDEST
              : asker_below(x, 4) ? KEYSPACE_SET_EVICT_TTL
                                  : KEYSPACE_SET_EVICT_NONE);
    if (!asker_below(x, 5))
        c->keys_max = ROOMY;
    else if (asker_below(x, 2))
        c->keys_max = 2 + asker_below(x, 10);
    else
        c->bytes_max = 150 + asker_below(x, 400);
    if (c->set & KEYSPACE_SET_EVICT_OLDEST && (c->keys_max + c->bytes_max) % 2)
        c->set ^= KEYSPACE_SET_EVICT_OLDEST | KEYSPACE_SET_EVICT_UNUSED;
    if (c->set & KEYSPACE_SET_EVICT_TTL && (c->keys_max + c->bytes_max) % 2)
        c->set ^= ONLY_EXPIRING;
}

static void ask_meta(struct asker *x, struct cache *k,
                     enum keyspace_action action)
{
    struct operation o = {.op = OP_KEYSPACE};

    k->asked = (struct keyspace_change){.action = action};
    if (action == KEYSPACE_CREATE) {
        memset(k->of, 0, sizeof k->of);
        snprintf(k->name, sizeof k->name, "cache%u-%u", x->number,
                 ++k->generation);
    }
    if (action == KEYSPACE_ALTER ||
        (action == KEYSPACE_CREATE && asker_below(x, 2)))
        draw_settings(x, &k->asked);
    expose(k, &k->asked);
    buf_clear(&k->value);
    keyspace_change_encode(&k->asked, &k->value);
    o.key = slice_str(k->name);
    o.value = buf_slice(&k->value);
    asker_ask(x, 0, &o);
}

/* Picks a key, often one that the leader may be evicting right now because
 * about as many keys as the limit allows were written after it. */
static unsigned any_key(struct asker *x, const struct cache *k)
{
    const uint64_t younger = k->settings.keys_max ? k->settings.keys_max
                                                  : k->settings.bytes_max / 45;

    for (unsigned i = 0; k->hurries && i < KEYS; i++) {
        unsigned n = 0;
        for (unsigned other = 0; other < KEYS; other++)
            n += k->of[other].at > k->of[i].at;
        if (n == younger)
            return i;
    }
    return (unsigned)asker_below(x, KEYS);
}

/* Sends a random request on one key. Half of the keys are in the first group,
 * and every fourth is a list. */
static void ask_data(struct asker *x, struct cache *k)
{
    static const char text[] = "a value of up to sixty bytes, of which the "
                               "first are enough.";
    const unsigned which = k->which = any_key(x, k);
    const uint32_t group = rows_group_after(x->of, 1, which % 2 * which / 2);
    const unsigned step = (unsigned)asker_below(x, 12);
    struct operation o = {
        .op = OP_SET, .key = rows_key(x->of, group, "cache%u", which)};
    struct reader call;

    if (step == 0) {
        o.op = OP_DELETE;
    } else if (step == 1) {
        o.op = OP_EXPIRE;
        o.flags = OPERATION_PERSIST;
    } else if (step < 5) {
        o.op = OP_EXPIRE;
    } else if (which % 4 == 3) {
        buf_clear(&k->value);
        asker_add_call(&k->value, "rpush %.*s one more", (int)o.key.size,
                       (const char *)o.key.data);
        call = reader_of(buf_slice(&k->value));
        if (operation_decode(&call, &o) != STATUS_OK)
            rows_fail(x, "its own call cannot be read");
    } else {
        o.value = slice_of(text, 1 + asker_below(x, 60));
    }
    if ((o.op == OP_EXPIRE && !o.flags) || (o.op == OP_SET && step % 3)) {
        o.flags = OPERATION_TTL;
        o.expire = 86400000 + asker_below(x, 5000);
    }
    asker_ask_in(x, slice_str(k->name), true, group, &o);
}

static void next(struct asker *x)
{
    struct cache *k = &((struct caches *)x->row)->of[x->number];

    if (!k->active)
        ask_meta(x, k, KEYSPACE_CREATE);
    else if (!asker_below(x, 200))
        ask_meta(x, k, KEYSPACE_DROP);
    else if (!asker_below(x, 30))
        ask_meta(x, k, KEYSPACE_ALTER);
    else
        ask_data(x, k);
}

/* ---- checking replies ---- */

static void on_data_reply(struct asker *x, struct cache *k,
                          const struct reply *r)
{
    struct cached *c = &k->of[k->which];
    bool lost = r->status == STATUS_EXPIRED;

    if (r->status == STATUS_QUOTA &&
        k->settings.set & (KEYSPACE_SET_EVICT_NONE | ONLY_EXPIRING))
        return;
    if (r->status == STATUS_NOT_FOUND && c->safe)
        rows_fail(x, "key %u of %s was evicted", k->which, k->name);
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND && !lost)
        rows_fail(x, "told %s", status_name(r->status));
    c->safe = r->status == STATUS_OK && x->o.op != OP_DELETE;
    if (x->o.op != OP_CALL)
        c->expires = lost || x->o.flags & OPERATION_TTL;
    expose(k, &k->settings);
    if (x->o.op == OP_SET || x->o.op == OP_CALL)
        c->at = x->of->c->now;
    k->hurries = asker_below(x, 2);
    x->rest = k->hurries;
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct cache *k = &((struct caches *)x->row)->of[x->number];

    if (x->o.op != OP_KEYSPACE) {
        on_data_reply(x, k, r);
        return;
    }
    if (r->status != STATUS_OK && r->status != STATUS_EXPIRED)
        rows_fail(x, "told %s", status_name(r->status));
    k->active = r->status == STATUS_OK && k->asked.action != KEYSPACE_DROP;
    k->settings = k->asked;
    k->id = (uint32_t)r->argument;
}

/* ---- checking applied entries ---- */

static bool stored(const struct mem_table *t, uint32_t keyspace,
                   struct slice key, struct layout_value *v, size_t *weight)
{
    struct buf at = {0};
    const struct mem_row *row;

    layout_data_key_append(&at, keyspace, key);
    row = mem_table_get(t, buf_slice(&at));
    buf_release(&at);
    if (!row || layout_value_parse(mem_row_value(row), v) != STATUS_OK)
        return false;
    *weight =
        key.size + layout_weight(mem_row_value(row), mem_row_value(row).size);
    return true;
}

/* Returns true if entry `e` evicts the key of `c` at `version`. */
static bool chooses(const struct group_entry *e, const struct change *c,
                    uint64_t version)
{
    struct entry_reader in = entry_reader_of(blob_slice(e->payload));
    struct eviction_command evict;
    struct eviction_line line;
    struct command command;

    while (entry_next(&in, &command)) {
        const struct operation *o = &command.operation;
        if (o->op != OP_EVICT || o->argument != c->keyspace ||
            !eviction_decode(o->value, &evict))
            continue;
        while (evict.action == EVICTION_REMOVE &&
               eviction_next(&evict.body, &line))
            if (slice_equal(line.key, c->key) && line.version == version)
                return true;
    }
    return false;
}

/* Checks that a key is evicted only at the version that the leader selected. */
static void on_applying(struct rows *r, void *row UNUSED, struct sim_node *n,
                        struct sim_replica *x)
{
    struct replica *replica = shard_find(loop_of(n, x->group)->shard, x->group);
    const struct change *changes;
    unsigned count;

    if (!replica || !replica->raft || replica->apply.cancelled ||
        replica->apply.state != APPLY_WRITING)
        return;
    changes = machine_changes(applying_step(&replica->apply), &count);
    for (const struct change *c = changes; count--; c++) {
        struct layout_value v = {0};
        bool chosen = false;
        size_t weight;
        if (c->key_event != KEY_EVENT_EVICTED)
            continue;
        (void)stored(&x->open->live, c->keyspace, c->key, &v, &weight);
        for (const struct change *b = changes; b < c; b++)
            if (b->kind == CHANGE_PUT && b->keyspace == c->keyspace &&
                slice_equal(b->key, c->key))
                v.version = b->version;
        for (uint64_t i = replica->applied + 1;
             i <= applying_step(&replica->apply)->index && !chosen; i++) {
            const struct group_entry *e = group_entry_at(replica->raft, i);
            chosen = !e || (e->type == ENTRY_COMMAND &&
                            (!e->payload || chooses(e, c, v.version)));
        }
        if (!chosen)
            cluster_fail(r->c, "caches: %.*s was evicted in version %" PRIu64
                         ", which nobody chose", (int)c->key.size,
                         (const char *)c->key.data, v.version);
    }
}

/* ---- checking the stores ---- */

static void load(struct rows *r, const struct mem_table *t,
                 struct keyspaces *all)
{
    for (unsigned i = 0; i < t->n; i++)
        if (mem_row_key(&t->v[i]).data[0] == LAYOUT_KEYSPACE &&
            keyspaces_load(all, mem_row_key(&t->v[i]),
                           mem_row_value(&t->v[i])) != STATUS_OK)
            cluster_fail(r->c, "%s", "caches: a keyspace that cannot be read");
}

/* A keyspace's usage, summed over all groups. */
struct census {
    uint64_t keys, bytes, evictable;
    bool preparing;
};

static void add_group(struct rows *r, const struct mem_table *t,
                      const struct cache *k, struct census *sum)
{
    struct keyspaces all = {0};
    const struct group_keyspace *g;

    load(r, t, &all);
    g = keyspaces_counted(&all, k->id);
    if (g) {
        sum->keys += g->keys;
        sum->bytes += g->bytes;
        sum->preparing |= g->counting || g->indexing;
    }
    for (unsigned i = 0; i < t->n; i++) {
        struct slice key = mem_row_key(&t->v[i]);
        sum->evictable +=
            key.data[0] == LAYOUT_EVICTION && get_be32(key.data + 1) == k->id;
    }
    keyspaces_release(&all);
}

static const char *waits(struct rows *r, void *row)
{
    const struct group_ids groups = homes_groups(r->homes);
    struct caches *s = row;

    if (s->left && r->c->now < s->look_at)
        return s->left;
    s->look_at = r->c->now + LOOK_EVERY_MS;
    s->left = NULL;
    for (struct cache *k = s->of; k < s->of + ASKERS_OF_ROW_MAX; k++) {
        struct census sum = {0};
        for (unsigned g = 0; k->active && g < groups.n; g++)
            add_group(r, homes_table(r->c, groups.v[g]), k, &sum);
        if (sum.preparing)
            s->left = "caches: keys are being counted or indexed";
        else if (sum.evictable &&
                 (k->settings.keys_max ? sum.keys > k->settings.keys_max
                                       : sum.bytes > k->settings.bytes_max))
            s->left = "caches: one is over its limit, and could evict";
    }
    return s->left;
}

/* Checks a keyspace's counters and eviction index against its keys. Returns the
 * number of index records that it must have. */
static unsigned check_index(struct rows *r, const struct mem_table *t,
                            const struct group_keyspace *g)
{
    struct buf at = {0};
    uint64_t keys = 0, bytes = 0;
    unsigned lines = 0;

    for (unsigned i = 0; i < t->n; i++) {
        const struct mem_row *line;
        struct layout_value v;
        uint32_t keyspace;
        struct slice key;
        size_t weight;
        if (layout_data_key_parse(mem_row_key(&t->v[i]), &keyspace, &key) ||
            keyspace != g->id || !stored(t, keyspace, key, &v, &weight))
            continue;
        keys++;
        bytes += weight;
        if (!g->evict || (g->evict != EVICT_OLDEST && !v.expire_at_ms))
            continue;
        lines++;
        buf_clear(&at);
        eviction_key_append(&at, g->id, g->evict == EVICT_TTL ? v.expire_at_ms
                                                              : v.version, key);
        line = mem_table_get(t, buf_slice(&at));
        if (!line || get_u64(mem_row_value(line).data) != v.version ||
            get_u64(mem_row_value(line).data + 8) != weight)
            cluster_fail(r->c, "caches: %.*s has no line, or a wrong one",
                         (int)key.size, (const char *)key.data);
    }
    buf_release(&at);
    if (keys != g->keys || bytes != g->bytes)
        cluster_fail(r->c, "caches: keyspace %u has %" PRIu64 " keys, counted "
                     "are %" PRIu64 ", or other bytes", g->id, keys, g->keys);
    return lines;
}

static void quiet(struct rows *r, void *row UNUSED)
{
    const struct group_ids groups = homes_groups(r->homes);

    for (unsigned g = 0; g < groups.n; g++) {
        const struct mem_table *t = homes_table(r->c, groups.v[g]);
        struct keyspaces all = {0};
        unsigned lines = 0, wanted = 0;
        bool settled = true;
        load(r, t, &all);
        for (unsigned i = 0; i < all.n; i++)
            if (all.v[i].counting || all.v[i].indexing)
                /* A change of the keyspace's settings, whose reply was lost, is
                 * still running. */
                settled = false;
            else if (keyspaces_counted(&all, all.v[i].id))
                wanted += check_index(r, t, &all.v[i]);
        keyspaces_release(&all);
        for (unsigned i = 0; i < t->n; i++)
            lines += mem_row_key(&t->v[i]).data[0] == LAYOUT_EVICTION;
        if (settled && lines != wanted)
            cluster_fail(r->c, "caches: group %u has %u lines for %u keys",
                         groups.v[g], lines, wanted);
    }
}

static void release(void *row)
{
    struct caches *s = row;

    for (unsigned i = 0; i < ASKERS_OF_ROW_MAX; i++)
        buf_release(&s->of[i].value);
}

const struct row_kind row_caches = {
    .asker = {next, on_reply}, .bytes = sizeof(struct caches), .init = init,
    .quiet = quiet, .release = release, .applying = on_applying, .waits = waits,
};
