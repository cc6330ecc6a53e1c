/* bulk.c - see bulk.h. */
#include "node/machine/collection/bulk.h"

#include <stdlib.h>

#include "node/machine/collection/paged.h"
#include "proto/base/memory.h"
#include "proto/old_levels.h"

/* A run with this many more cells is likely to fill another leaf. */
enum { LONG_RUN = 32 };
enum { LONG_QUEUE = 1 << 16 };

/* A queued element, and its hash or score as a sort key. */
struct item {
    uint64_t key;
    const struct element *e;
};

/* The insertion of sorted items into one tree. */
struct build {
    struct bulk *bulk;
    struct paged *p;
    struct tree *tree;
    const struct element *queue;
    bool *is_new;                /* by index in `queue` */
    const struct item *at, *end; /* the items that remain */
    /* The current run starts at `first`, and must stay below `bound`. */
    const struct item *first;
    bool bounded;
    struct cell bound;
    uint8_t name[CELL_APART_BYTES], value[CELL_APART_BYTES];
};

static void add_one(struct bulk *b, const struct element *e)
{
    if (b->place == BULK_BY_NAME) {
        b->added += b->put ? b->put(b->arg, e) : collection_put(b->k, e);
        return;
    }
    collection_insert(
        b->k, b->place == BULK_AT_HEAD ? 0 : collection_count(b->k), e->value);
    b->added++;
}

/* ---- sorting ---- */

/* Maps scores to integers of the same order. -0 equals 0. */
static uint64_t score_key(double score)
{
    uint64_t bits = 0;

    if (score != 0)
        memcpy(&bits, &score, sizeof bits);
    return score < 0 ? ~bits : bits | UINT64_C(1) << 63;
}

static inline bool is_less(const struct item *a, const struct item *b,
                           bool by_name)
{
    if (by_name && a->key == b->key)
        return slice_compare(a->e->name, b->e->name) < 0;
    return a->key < b->key;
}

/* A stable merge sort, which takes linear time if the items are in order.
 * `spare` has room for half of them. Unlike qsort(), it compares inline. */
static void sort(struct item *v, size_t n, struct item *spare, bool by_name)
{
    const size_t half = n / 2;
    const struct item *left = spare, *right = v + half, *end = v + n;

    if (n < 2)
        return;
    sort(v, half, spare, by_name);
    sort(v + half, n - half, spare, by_name);
    pause_point(1);
    if (!is_less(right, right - 1, by_name))
        return;
    memcpy(spare, v, half * sizeof *v);
    while (left < spare + half) {
        const bool takes_right = right < end && is_less(right, left, by_name);

        *v++ = *(takes_right ? right : left);
        right += takes_right;
        left += !takes_right;
        if ((end - v) % 64 == 0)
            pause_point(16);
    }
}

/* Fills `v` with the queue's elements, sorted by hash. Hashes are uniform, so
 * distributing them by their first bits leaves only a few to sort together. */
static void sort_by_hash(const struct build *x, struct item *v, size_t n)
{
    const unsigned bits = MIN_OF(64 - __builtin_clzll(n / 16 + 1), 14);
    const unsigned shift = PAGED_HASH_BITS - bits;
    uint32_t *next = xcalloc((1U << bits) + 1, sizeof *next);

    for (size_t i = 0; i < n; i++)
        next[1 + (paged_hash(x->p->seed, x->queue[i].name) >> shift)]++;
    for (size_t i = 0; i < 1U << bits; i++)
        next[i + 1] += next[i];
    for (size_t i = 0; i < n; i++) {
        const uint64_t hash = paged_hash(x->p->seed, x->queue[i].name);

        v[next[hash >> shift]++] = (struct item){hash, &x->queue[i]};
    }
    for (size_t i = 0, from = 0; i < 1U << bits; from = next[i++])
        sort(v + from, next[i] - from, v + n, false);
    free(next);
}

/* ---- runs ---- */

/* Returns true if the element needs only one cell in each of the trees. */
static bool is_plain(const struct paged *p, const struct element *e)
{
    return !e->deadline && (p->type != LAYOUT_TYPE_ZSET ||
                            e->name.size <= COLLECTION_MEMBER_MAX);
}

/* Returns true if item `i` from here exists and is below the bound. */
static bool is_in_run(const struct build *x, ptrdiff_t i)
{
    if (i >= x->end - x->at)
        return false;
    if (!x->bounded)
        return true;
    return x->tree->order == TREE_BY_HASH
               ? x->at[i].key < x->bound.hash
               : element_compare(x->at[i].e, &x->bound.e) < 0;
}

static bool next_cell(void *arg, struct cell *out)
{
    struct build *x = arg;
    struct paged *p = x->p;
    const struct element *e;

    if (x->at != x->first && (!is_in_run(x, 0) || !is_plain(p, x->at->e)))
        return false;
    /* Sorting has scattered the accesses, so overlap their cache misses. */
    if (x->end - x->at > 32) {
        memory_prefetch_line(x->at[32].e);
        memory_prefetch_line(&x->at[32].e->deadline);
        memory_prefetch_line(x->at[16].e->name.data);
    }
    pause_point(2);
    e = x->at->e;
    *out = (struct cell){.e.score = e->score, .hash = x->at++->key};
    if (p->type != LAYOUT_TYPE_LIST)
        out->e.name = e->name;
    if (p->type == LAYOUT_TYPE_LIST || p->type == LAYOUT_TYPE_HASH)
        out->e.value = e->value;
    if (x->tree == p->trees) {
        paged_admit(p, out, x->name, x->value);
        x->is_new[e - x->queue] = true;
        x->bulk->added++;
    }
    return true;
}

/* Inserts the next item at `path`, and as many after it as belong there. */
static void insert_run(struct build *x, struct tree_path *path)
{
    const bool sorted = x->tree->order != TREE_BY_PLACE;

    x->first = x->at;
    x->bounded = sorted && tree_bound(x->tree, path, &x->bound);
    tree_extend(x->tree, path, !sorted || is_in_run(x, LONG_RUN), next_cell, x);
    x->p->sought = false;
    collection_touch(x->bulk->k);
}

/* ---- the trees; `v` has room for n + n / 2 items ---- */

static void build_list(struct build *x, struct item *v, size_t n)
{
    const bool at_head = x->bulk->place == BULK_AT_HEAD;
    const uint32_t from = at_head ? 0 : x->tree->count;
    struct tree_path path;

    for (size_t i = 0; i < n; i++) {
        pause_point(1);
        v[i] = (struct item){.e = &x->queue[at_head ? n - 1 - i : i]};
    }
    for (x->at = v, x->end = v + n; x->at < x->end;) {
        const uint32_t place = from + (uint32_t)(x->at - v);

        /* Seek the previous element, so that the run continues in its leaf. */
        if (pager_stopped(&x->p->pager) ||
            !tree_seek_place(x->tree, place - (place > 0), &path))
            return;
        path.steps[0].at += place > 0;
        insert_run(x, &path);
    }
}

static void build_by_score(struct build *x, struct item *v, size_t n)
{
    struct call *c = x->p->pager.call;
    struct tree_path path;
    size_t m = 0;

    for (size_t i = 0; i < n; i++) {
        pause_point(1);
        if (x->is_new[i])
            v[m++] = (struct item){score_key(x->queue[i].score), &x->queue[i]};
    }
    sort(v, m, v + m, true);
    x->tree = x->p->ordered;
    for (x->at = v, x->end = v + m; x->at < x->end && !call_aborted(c);)
        if (paged_seek_new(x->p, x->at->e, &path) && !call_over(c))
            insert_run(x, &path);
        else
            x->at++; /* continue, to request all missing pages */
}

/* Only the first item of each hash can join a run. The others, which are mostly
 * duplicates, are added when both trees of a sorted set are complete. */
static void build_by_name(struct build *x, struct item *v, size_t n)
{
    struct call *c = x->p->pager.call;
    const bool ignores_repeats = x->p->type == LAYOUT_TYPE_SET && !x->bulk->put;
    struct buf later = {0};
    size_t m = 0;

    sort_by_hash(x, v, n);
    for (size_t i = 0; i < n; i++) {
        pause_point(1);
        if (!m || v[m - 1].key != v[i].key)
            v[m++] = v[i];
        else if (!ignores_repeats ||
                 !slice_equal(v[m - 1].e->name, v[i].e->name))
            buf_append(&later, &v[i], sizeof *v);
    }
    for (x->at = v, x->end = v + m; x->at < x->end && !call_aborted(c);)
        if (!is_plain(x->p, x->at->e) ||
            paged_find(x->p, x->at->e->name, NULL) || call_over(c))
            add_one(x->bulk, x->at++->e);
        else
            insert_run(x, &x->p->path);
    if (x->p->type == LAYOUT_TYPE_ZSET)
        build_by_score(x, v, n);
    for (size_t i = 0; i < later.size / sizeof *v && !call_aborted(c); i++)
        add_one(x->bulk, ((const struct item *)(void *)later.data)[i].e);
    buf_release(&later);
}

/* ---- the queue ---- */

static void flush(struct bulk *b)
{
    const size_t n = b->queue.size / sizeof(struct element);
    struct paged *p = collection_paged(b->k);
    struct build x = {.bulk = b, .p = p, .tree = p->trees,
                      .queue = (const void *)b->queue.data,
                      .is_new = xcalloc(n, sizeof *x.is_new)};
    struct item *v = xmalloc((n + n / 2) * sizeof *v);

    /* A call that has stopped needs no page of a tree that it has created. */
    if (collection_exists(b->k) || !pager_stopped(&p->pager))
        (b->place == BULK_BY_NAME ? build_by_name : build_list)(&x, v, n);
    free(v);
    free(x.is_new);
    buf_release(&b->queue);
    arena_release(&b->copied);
}

static bool may_queue(const struct bulk *b)
{
    const struct paged *p = collection_paged(b->k);

    return p && p->trees->height && p->type != LAYOUT_TYPE_STREAM &&
           call_may_page(p->pager.call, LEVEL_OF_BULK_BUILD);
}

static void copy(struct bulk *b, struct slice *s)
{
    if (s->size)
        s->data = memcpy(arena_alloc(&b->copied, s->size), s->data, s->size);
}

void bulk_add(struct bulk *b, const struct element *e)
{
    struct element *queued;

    pause_point(1);
    if (!b->queue.size) {
        if (++b->seen <= BULK_DIRECT || !may_queue(b)) {
            add_one(b, e);
            return;
        }
        arena_init(&b->copied, NULL, 0, SIZE_MAX);
    }
    /* Grow only once more: copying cannot pause, and unused room is free. */
    if (b->queue.size == LONG_QUEUE * sizeof *e)
        buf_reserve(&b->queue, (BULK_QUEUE_MAX - LONG_QUEUE) * sizeof *e);
    queued = (void *)buf_grow(&b->queue, sizeof *e);
    *queued = *e;
    if (b->copies) {
        copy(b, &queued->name);
        copy(b, &queued->value);
    }
    if (b->queue.size == BULK_QUEUE_MAX * sizeof *e)
        flush(b);
}

uint64_t bulk_end(struct bulk *b)
{
    if (b->queue.size)
        flush(b);
    return b->added;
}
