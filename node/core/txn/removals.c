/* removals.c - see removals.h. */
#include "node/core/txn/removals.h"

#include <stdlib.h>
#include <xxhash.h>

#include "node/core/shard_state.h"
#include "node/machine/ops/machine_flush.h"
#include "node/machine/state/eviction.h"
#include "proto/base/arena.h"
#include "proto/base/hash_table.h"
#include "proto/call/call_keys.h"
#include "proto/call/exec.h"
#include "proto/op/absence.h"
#include "proto/op/flushdb.h"

enum { BUCKETS = 32768, CHECK_VERSION_BEFORE_KEY = 16 };

struct removal_bucket {
    uint64_t tag, last, before;
};

void removals_release(struct removals *t)
{
    free(t->buckets);
    *t = (struct removals){0};
}

uint64_t removals_now(struct shard *s)
{
    struct removals *t = &s->removals;

    if (!t->buckets) {
        t->buckets = xcalloc(BUCKETS, sizeof *t->buckets);
        t->token = t->forgotten = rng_next(&s->rng) << ABSENCE_NUMBER_BITS | 1;
    }
    return t->token;
}

static uint64_t hash_of(const struct shard *s, uint32_t keyspace,
                        struct slice key)
{
    return XXH3_64bits_withSeed(key.data, key.size, s->o.seed + keyspace);
}

uint64_t removals_last(struct shard *s, const struct replica *r,
                       uint32_t keyspace, struct slice key)
{
    uint64_t hash = hash_of(s, keyspace, key), last;
    const struct removal_bucket *b;

    /* Only leaders record removals, so others assume that the key was just
     * removed. */
    if (r->role != GROUP_LEADER)
        return removals_now(s) + 1;
    removals_now(s);
    b = &s->removals.buckets[hash % BUCKETS];
    last = PLANTED(ABSENT_TWICE) ? 0 : b->tag == hash ? b->last : b->before;
    return MAX_OF(last, MAX_OF(s->removals.forgotten, r->removals_from));
}

void removals_changed(struct shard *s, const struct replica *r,
                      const struct change *changes, unsigned n)
{
    struct removals *t = &s->removals;

    for (unsigned i = 0; t->buckets && r->role == GROUP_LEADER && i < n; i++) {
        const struct change *c = &changes[i];
        struct removal_bucket *b;
        uint64_t hash;
        if (c->kind != CHANGE_DELETE && c->kind != CHANGE_EXPIRE)
            continue;
        if (change_is_flush(c->kind, c->key))
            removals_forget(s, shard_find(s, r->group));
        hash = hash_of(s, c->keyspace, c->key);
        b = &t->buckets[hash % BUCKETS];
        *b = (struct removal_bucket){hash, ++t->token,
                                     b->tag == hash ? b->before : b->last};
    }
}

void removals_forget(struct shard *s, struct replica *r)
{
    if (s->removals.buckets)
        r->removals_from = ++s->removals.token;
}

void removals_map(struct shard *s, const struct cluster_map *before)
{
    for (unsigned i = 0; s->removals.buckets && i < before->n_keyspaces; i++) {
        const struct map_keyspace *was = &before->keyspaces[i];
        const struct map_keyspace *k = map_keyspace_find(s->map, was->id);
        if (was->state == KEYSPACE_ACTIVE && (!k || k->state != was->state))
            s->removals.forgotten = ++s->removals.token;
    }
}

/* ---- entries that are not applied yet ---- */

/* A key for which the entry has an absence check. */
struct absent_key {
    struct hash_table_item item;
    bool written;
};

struct checking {
    struct shard *s;
    const struct replica *r;
    struct arena memory;
    struct hash_table keys;
    uint32_t keyspace;
    bool all_written;
};

static struct absent_key *find(const struct checking *x, uint64_t hash)
{
    struct hash_table_item *item = hash_table_first(&x->keys, hash);

    return item ? CONTAINER_OF(item, struct absent_key, item) : NULL;
}

static bool note_written(void *arg, struct slice key)
{
    const struct checking *x = arg;
    struct absent_key *k = find(x, hash_of(x->s, x->keyspace, key));

    if (k)
        k->written = true;
    return true;
}

/* Returns the encoded calls of an EXEC or a COMMIT. */
static struct slice calls_of(const struct operation *o)
{
    struct commit c;
    struct exec e;

    if (o->op == OP_COMMIT)
        return commit_decode(o->value, &c) ? slice_str("") : c.operations;
    return exec_decode(o->value, &e) ? slice_str("") : e.calls;
}

/* Returns true for a JOIN whose operation may write several keys. */
static bool joins_several_keys(const struct operation *o)
{
    struct reader r = reader_of(o->value);
    struct operation inside;

    return o->op == OP_JOIN && !operation_decode(&r, &inside) &&
           (inside.op == OP_TRANSACT || operation_has_calls(inside.op));
}

static void note_command(struct checking *x, const struct command *c)
{
    const struct operation *o = &c->operation;
    struct operation inside, whole;
    struct reader r;
    struct sweep_reader lines;
    struct sweep_line line;
    struct eviction_command evict;
    struct eviction_line evicted;

    x->keyspace = c->keyspace;
    if (joins_several_keys(o)) {
        x->all_written |=
            !parts_command(&x->r->machine.parts, o, UINT64_MAX, &whole);
        if (x->all_written)
            return;
        o = &whole;
    }
    if (o->op == OP_SWEEP) {
        for (lines = sweep_reader_of(o->value); sweep_next(&lines, &line);) {
            x->keyspace = line.of.keyspace;
            note_written(x, line.of.user_key);
        }
    } else if (o->op == OP_EVICT && eviction_decode(o->value, &evict)) {
        x->keyspace = (uint32_t)o->argument;
        while (evict.action == EVICTION_REMOVE &&
               eviction_next(&evict.body, &evicted))
            note_written(x, evicted.key);
    } else if (o->op == OP_EXEC || o->op == OP_COMMIT) {
        for (r = reader_of(calls_of(o)); !operation_decode(&r, &inside);)
            if (inside.op == OP_CALL)
                operation_named_keys(&inside, note_written, x);
            else if (flushdb_kind_of(&inside) == FLUSHDB_RANGE)
                x->all_written = true;
    } else if (o->key.size) {
        operation_written_keys(o, note_written, x);
    }
}

static struct reader checks_of(const struct command *c)
{
    struct exec e;

    return reader_of(c->operation.op == OP_EXEC &&
                             exec_decode(c->operation.value, &e) == STATUS_OK
                         ? e.checks
                         : slice_str(""));
}

static void collect(struct checking *x, const struct command *c)
{
    struct reader r = checks_of(c);
    struct exec_check check;

    while (exec_check_decode(&r, &check) == STATUS_OK) {
        uint64_t hash = hash_of(x->s, c->keyspace, check.key);
        struct absent_key *k;
        if (!exec_check_has_token(&check) || find(x, hash))
            continue;
        k = arena_alloc(&x->memory, sizeof *k);
        k->written = false;
        hash_table_add(&x->keys, &k->item, hash);
    }
}

/* Rewrites each check in `c` that a watched key has stayed absent, if the key
 * may have been written. The check then requires version 1, which no key has,
 * and so fails. */
static void judge(struct checking *x, const struct command *c,
                  struct blob *entry)
{
    struct reader r = checks_of(c);
    struct exec_check check;

    while (exec_check_decode(&r, &check) == STATUS_OK)
        if (exec_check_has_token(&check) &&
            (x->all_written ||
             find(x, hash_of(x->s, c->keyspace, check.key))->written ||
             !absence_holds(check.deadline,
                            removals_last(x->s, x->r, c->keyspace, check.key))))
            put_u64(entry->data + (check.key.data - entry->data) -
                        CHECK_VERSION_BEFORE_KEY,
                    1);
}

void removals_check(struct shard *s, const struct replica *r,
                    struct blob *entry)
{
    struct checking x = {.s = s, .r = r};
    struct entry_reader in = entry_reader_of(blob_slice(entry));
    struct command c;

    arena_init(&x.memory, NULL, 0, SIZE_MAX);
    while (entry_next(&in, &c))
        collect(&x, &c);
    for (uint64_t i = r->applied + 1; x.keys.count && i <= group_last(r->raft);
         i++) {
        const struct group_entry *e = group_entry_at(r->raft, i);
        x.all_written |= !e || (e->type == ENTRY_COMMAND && !e->payload);
        if (x.all_written || e->type != ENTRY_COMMAND)
            continue;
        for (in = entry_reader_of(blob_slice(e->payload)); entry_next(&in, &c);)
            note_command(&x, &c);
    }
    in = entry_reader_of(blob_slice(entry));
    while (x.keys.count && entry_next(&in, &c)) {
        judge(&x, &c, entry);
        note_command(&x, &c);
    }
    hash_table_release(&x.keys);
    arena_release(&x.memory);
}
