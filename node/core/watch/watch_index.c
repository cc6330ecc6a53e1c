/* watch_index.c - see watch_index.h. */
#include "node/core/watch/watch_index.h"

#include <assert.h>

#include "proto/base/rng.h"

/* Does `a` stand before `b` in the tree? */
static bool before(const struct watch_range *a, const struct watch_range *b)
{
    int order;

    if (a->keyspace != b->keyspace)
        return a->keyspace < b->keyspace;
    order = slice_compare(a->begin, b->begin);
    return order ? order < 0 : a->number < b->number;
}

/* Does range `a` end before range `b`? */
static bool ends_before(const struct watch_range *a,
                        const struct watch_range *b)
{
    if (a->keyspace != b->keyspace)
        return a->keyspace < b->keyspace;
    if (a->no_end || b->no_end)
        return !a->no_end && b->no_end;
    return slice_compare(a->end, b->end) < 0;
}

/* What is below `r` has changed. */
static struct watch_range *renew(struct watch_range *r)
{
    r->largest = r;
    if (r->left && ends_before(r->largest, r->left->largest))
        r->largest = r->left->largest;
    if (r->right && ends_before(r->largest, r->right->largest))
        r->largest = r->right->largest;
    return r;
}

/* Part `t` into what stands before `r` and what does not. */
static void split(struct watch_range *t, const struct watch_range *r,
                  struct watch_range **less, struct watch_range **more)
{
    if (!t) {
        *less = *more = NULL;
    } else if (before(t, r)) {
        split(t->right, r, &t->right, more);
        *less = renew(t);
    } else {
        split(t->left, r, less, &t->left);
        *more = renew(t);
    }
}

/* All of `a` stands before all of `b`. */
static struct watch_range *join(struct watch_range *a, struct watch_range *b)
{
    if (!a || !b)
        return a ? a : b;
    if (a->priority > b->priority) {
        a->right = join(a->right, b);
        return renew(a);
    }
    b->left = join(a, b->left);
    return renew(b);
}

static struct watch_range *insert(struct watch_range *t,
                                  struct watch_range *r)
{
    if (!t || r->priority > t->priority) {
        split(t, r, &r->left, &r->right);
        return renew(r);
    }
    if (before(r, t))
        t->left = insert(t->left, r);
    else
        t->right = insert(t->right, r);
    return renew(t);
}

static struct watch_range *take_out(struct watch_range *t,
                                    const struct watch_range *r)
{
    assert(t);
    if (t == r)
        return join(t->left, t->right);
    if (before(r, t))
        t->left = take_out(t->left, r);
    else
        t->right = take_out(t->right, r);
    return renew(t);
}

void watch_index_add(struct watch_index *x, struct watch_range *r)
{
    r->number = ++x->number;
    r->priority = rng_next(&(struct rng){r->number});
    x->root = insert(x->root, r);
}

void watch_index_remove(struct watch_index *x, struct watch_range *r)
{
    x->root = take_out(x->root, r);
}

struct question {
    uint32_t keyspace;
    struct slice key;
    watch_found *found;
    void *arg;
};

/* Does it end behind the key, or stand in a later keyspace? */
static bool reaches(const struct question *q, const struct watch_range *r)
{
    if (r->keyspace != q->keyspace)
        return r->keyspace > q->keyspace;
    return r->no_end || slice_compare(q->key, r->end) < 0;
}

static void search(const struct question *q, struct watch_range *t)
{
    while (t && reaches(q, t->largest)) {
        search(q, t->left);
        if (t->keyspace > q->keyspace ||
            (t->keyspace == q->keyspace &&
             slice_compare(t->begin, q->key) > 0))
            return; /* and so does all that is behind it */
        if (t->keyspace == q->keyspace && reaches(q, t))
            q->found(q->arg, t);
        t = t->right;
    }
}

void watch_index_find(const struct watch_index *x, uint32_t keyspace,
                      struct slice key, watch_found *found, void *arg)
{
    const struct question q = {keyspace, key, found, arg};

    search(&q, x->root);
}
