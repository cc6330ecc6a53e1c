/* read_lines.c - see read_lines.h. */
#include "node/core/request/read/read_lines.h"

#include <stdlib.h>

#include "node/core/peer/peers.h"
#include "node/core/replica/reads.h"
#include "proto/base/memory.h"
#include "proto/call/pieces.h"

struct held_read {
    STAILQ_ENTRY(held_read) next;
    struct effect effect;
};

struct read_line {
    LIST_ENTRY(read_line) bucket;
    struct origin from;
    bool is_stopped;
    STAILQ_HEAD(, held_read) reads;
};

static size_t bucket_of(const struct read_lines *t, struct origin from)
{
    return (from.conn + origin_sender(from)) % ARRAY_LEN(t->buckets);
}

static struct read_line *find(const struct read_lines *t, struct origin from)
{
    struct read_line *l = LIST_FIRST(&t->buckets[bucket_of(t, from)]);

    while (l && (l->from.conn != from.conn ||
                 origin_sender(l->from) != origin_sender(from)))
        l = LIST_NEXT(l, bucket);
    return l;
}

void read_lines_stop(struct read_lines *t, struct origin from)
{
    struct read_line *l = find(t, from);

    if (!l) {
        l = xmalloc(sizeof *l);
        l->from = from;
        STAILQ_INIT(&l->reads);
        LIST_INSERT_HEAD(&t->buckets[bucket_of(t, from)], l, bucket);
        t->n++;
    }
    l->is_stopped = true;
}

/* Locks never wait, and the reads of a pinned view have their state. */
static bool keeps_order(const struct read *x)
{
    struct operation o;

    if (x->view || x->op != OP_LOOK)
        return !x->view && x->op == OP_GET;
    o = read_operation(x);
    return !pieces_is_continuation(&o);
}

bool read_lines_hold(struct read_lines *t, const struct effect *e)
{
    struct read_line *l = t->n ? find(t, e->read.from) : NULL;
    struct held_read *h;

    if (!l || !keeps_order((const struct read *)(uintptr_t)e->read.token))
        return false;
    h = xmalloc(sizeof *h);
    h->effect = *e;
    STAILQ_INSERT_TAIL(&l->reads, h, next);
    return true;
}

void read_lines_resume(struct read_lines *t, struct origin from,
                       void (*run)(void *arg, const struct effect *e),
                       void *arg)
{
    struct read_line *l = find(t, from);
    struct held_read *h;

    l->is_stopped = false;
    while (!l->is_stopped && (h = STAILQ_FIRST(&l->reads))) {
        STAILQ_REMOVE_HEAD(&l->reads, next);
        run(arg, &h->effect);
        free(h);
    }
    if (l->is_stopped)
        return;
    LIST_REMOVE(l, bucket);
    free(l);
    t->n--;
}
