/* table_read.c - key lookups in a table and in its views. See table.h. */
#include <assert.h>

#include "node/store/memory/table_private.h"

static enum table_answer look_up(const struct table_node *n,
                                 const struct table_ranges *ranges,
                                 struct slice key, struct table_record **out)
{
    unsigned at;

    while (n && n->level) {
        n = table_inner_of_const(n)->children[table_node_child(n, key)];
        table_node_prefetch(n);
    }
    if (n && table_node_find(n, key, &at)) {
        *out = n->records[at];
        return table_record_answer(*out);
    }
    return table_ranges_find(ranges, key) ? TABLE_DELETED : TABLE_UNKNOWN;
}

enum table_answer table_get(struct table *t, struct slice key,
                            struct slice *value)
{
    struct table_record *r;
    enum table_answer answer = look_up(t->root, t->ranges, key, &r);

    if (answer == TABLE_FOUND || answer == TABLE_PATCHED) {
        r->pinned = true;
        *value = table_record_value(r);
    }
    return answer;
}

/* Descends one level at a time for all keys, so that their CPU cache misses
 * overlap and `n` keys take about as long as one. */
static inline void expect(const struct table *t, const struct slice *keys,
                          unsigned n, bool written, bool exact)
{
    const struct table_node *at[EXPECT_MAX];
    struct table_record *const *record[EXPECT_MAX];

    assert(n <= EXPECT_MAX);
    if (!t->root)
        return;
    for (unsigned i = 0; i < n; i++)
        at[i] = t->root;
    for (unsigned level = t->root->level; level; level--)
        for (unsigned i = 0; i < n; i++) {
            unsigned child = exact ? table_node_child(at[i], keys[i])
                                   : table_node_guess_child(at[i], keys[i]);
            at[i] = table_inner_of_const(at[i])->children[child];
            table_node_prefetch(at[i]);
        }
    for (unsigned i = 0; i < n; i++) {
        bool there;
        unsigned place = table_node_guess(at[i], keys[i], &there);
        record[i] = there ? &at[i]->records[place] : NULL;
        if (there)
            memory_prefetch_line(record[i]);
        else if (written) /* an insert will shift these pointers */
            memory_prefetch(&at[i]->records[place],
                            (at[i]->count + 1u - place) * sizeof(void *));
    }
    for (unsigned i = 0; i < n; i++)
        if (record[i])
            memory_prefetch(*record[i], EXPECT_BYTES);
}

void table_expect(const struct table *t, const struct slice *keys, unsigned n,
                  bool written)
{
    expect(t, keys, n, written, false);
}

void table_expect_exactly(const struct table *t, const struct slice *keys,
                          unsigned n)
{
    expect(t, keys, n, true, true);
}

uint64_t table_bytes(const struct table *t)
{
    return t->memory.bytes + t->nodes.bytes;
}

uint64_t table_count(const struct table *t)
{
    return t->count;
}

enum table_answer table_view_get(const struct table_view *v, struct slice key,
                                 struct slice *value)
{
    struct table_record *r;
    enum table_answer answer = look_up(v->root, v->ranges, key, &r);

    if (answer == TABLE_FOUND || answer == TABLE_PATCHED)
        *value = table_record_value(r);
    return answer;
}

bool table_view_covers(const struct table_view *v, struct slice key,
                       struct slice *begin, struct slice *end)
{
    const struct table_range *r = table_ranges_find(v->ranges, key);

    if (r && begin)
        *begin = r->begin;
    if (r && end)
        *end = r->end;
    return r;
}

bool table_view_range(const struct table_view *v, unsigned i,
                      struct slice *begin, struct slice *end)
{
    if (!v->ranges || i >= v->ranges->count)
        return false;
    *begin = v->ranges->v[i].begin;
    *end = v->ranges->v[i].end;
    return true;
}
