/* truth.c - see truth.h. */
#include "tests/sim/checks/truth.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/slot.h"
#include "tests/sim/cluster/cluster_stream.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

void truth_release(struct truth *t)
{
    free(t->v);
    *t = (struct truth){0};
}

void truth_keys_release(struct truth_keys *k)
{
    free(k->v);
    *k = (struct truth_keys){0};
}

uint64_t truth_digest(struct slice value)
{
    return value.size ? XXH3_64bits(value.data, value.size) : 1;
}

size_t truth_find(const struct truth *t, uint64_t version)
{
    size_t low = 0, high = t->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (t->v[middle].version < version)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* There are not many keys. */
static unsigned key_place(struct truth_keys *k, struct cluster *c,
                          struct slice key)
{
    for (unsigned i = 0; i < k->n; i++)
        if (slice_equal(key, slice_of(k->v[i].bytes, k->v[i].size)))
            return i;
    if (key.size > TRUTH_KEY_MAX)
        cluster_fail(c, "a key of %zu bytes", key.size);
    if (k->n == k->cap) {
        k->cap = k->cap ? k->cap * 2 : 32;
        k->v = xrealloc(k->v, k->cap * sizeof *k->v);
    }
    k->v[k->n] = (struct truth_key){.size = (uint8_t)key.size};
    memcpy(k->v[k->n].bytes, key.data, key.size);
    return k->n++;
}

static uint64_t digest_of(const struct change *x)
{
    return x->type == LAYOUT_TYPE_PAGED ? TRUTH_UNLISTED
                                        : truth_digest(x->value);
}

static void add(struct truth *t, struct cluster *c, const struct change *x)
{
    unsigned key = key_place(t->keys, c, x->key);
    struct truth_state *last = &t->keys->v[key].last;
    const struct truth_state now = {x->version, digest_of(x), x->kind};

    if (t->n == t->cap) {
        t->cap = t->cap ? t->cap * 2 : 256;
        t->v = xrealloc(t->v, t->cap * sizeof *t->v);
    }
    if (now.version < last->version)
        cluster_fail(c, "%.*s: version %" PRIu64 " behind %" PRIu64,
                     (int)x->key.size, (const char *)x->key.data, now.version,
                     last->version);
    t->v[t->n++] = (struct truth_event){
        .version = now.version, .at = c->now, .kind = now.kind, .key = key,
        .value = now.value, .before = *last};
    *last = now;
}

void truth_note(struct truth *t, struct cluster *c, uint32_t group,
                const struct change *changes, unsigned n)
{
    size_t at = n ? truth_find(t, changes[0].version) : 0;

    for (unsigned i = 0; i < n; i++) {
        const struct change *x = &changes[i];
        if (x->keyspace || x->kind >= CHANGE_DEED)
            continue; /* watches are of "default", and of values */
        if (at == t->n) {
            if (at && t->v[at - 1].version > x->version)
                cluster_fail(c, "group %u: a change of version %" PRIu64
                             " behind one of %" PRIu64, group, x->version,
                             t->v[at - 1].version);
            add(t, c, x);
        }
        if (t->v[at].value == TRUTH_UNLISTED)
            t->v[at].value = digest_of(x);
        if (t->v[at].version != x->version || t->v[at].kind != x->kind ||
            (x->type != LAYOUT_TYPE_PAGED && t->v[at].value != digest_of(x)) ||
            !slice_equal(truth_key(t, at), x->key))
            cluster_fail(c, "group %u: a replica lists another change of "
                         "version %" PRIu64 " than the first one did of %"
                         PRIu64, group, x->version, t->v[at].version);
        at++;
    }
}

/* Data of the keyspace "default"? */
static bool is_default(struct slice key)
{
    return key.data[0] == LAYOUT_DATA && !get_be32(key.data + 1);
}

static bool has_digest(const struct mem_table *t, const struct mem_row *row,
                       uint64_t digest)
{
    struct layout_value v;
    struct blob *record;
    bool same =
        stream_record(t, row, digest != TRUTH_UNLISTED, &record) == STATUS_OK &&
        layout_value_parse(blob_slice(record), &v) == STATUS_OK &&
        (v.type == LAYOUT_TYPE_PAGED ||
         truth_digest(v.type ? slice_str("") : v.bytes) == digest);

    blob_unref(record);
    return same;
}

void truth_equals(const struct truth_keys *k, struct homes *o)
{
    const struct group_ids groups = homes_groups(o);
    unsigned there = 0, rows = 0;

    for (unsigned i = 0; i < k->n; i++) {
        const struct truth_key *x = &k->v[i];
        struct slice name = slice_of(x->bytes, x->size);
        uint32_t group = homes_of(o, slot_of(name));
        const struct mem_row *row;
        struct buf key = {0};
        layout_data_key_append(&key, 0, name);
        row = mem_table_get(homes_table(o->c, group), buf_slice(&key));
        buf_release(&key);
        there += row != NULL;
        if ((row != NULL) != (x->last.kind == CHANGE_PUT))
            cluster_fail(o->c, "group %u: %.*s is %s, its last event was %d",
                         group, (int)x->size, (const char *)x->bytes,
                         row ? "there" : "gone", (int)x->last.kind);
        if (row && !has_digest(homes_table(o->c, group), row, x->last.value))
            cluster_fail(o->c, "group %u: %.*s is not what its last event said",
                         group, (int)x->size, (const char *)x->bytes);
    }
    for (unsigned g = 0; g < groups.n; g++) {
        const struct mem_table *table = homes_table(o->c, groups.v[g]);
        for (unsigned i = 0; i < table->n; i++)
            rows += is_default(mem_row_key(&table->v[i]));
    }
    if (rows != there)
        cluster_fail(o->c, "%u keys, events know of %u", rows, there);
}
