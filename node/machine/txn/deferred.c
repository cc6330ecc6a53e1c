/* deferred.c - see deferred.h. */
#include "node/machine/txn/txn_private.h"

#include "node/machine/calls/assign.h"
#include "proto/base/path_count.h"

enum {
    RECORD_BYTES = 8192,      /* more than a call asks for */
    SLOW_UNION_ITEMS = 50000, /* take about SCRIPT_CONTEXT_QUICK_MS */
};

static bool stores(const struct call_kind *k)
{
    return (k->traits & CALL_STORES && k->family != FAMILY_STRING) ||
           call_stores_by_option(k);
}

/* Returns true if the call changes the elements or deadline of its only key. */
static bool edits(const struct call_kind *k)
{
    return k->last == 1 && !k->counted && !stores(k) && !call_is_restore(k) &&
           (k->family == FAMILY_KEY || k->family == FAMILY_SET ||
            k->family == FAMILY_ZSET || k->family == FAMILY_LIST);
}

static struct deferred_key *find(struct deferred *d, struct slice key)
{
    for (unsigned i = 0; i < d->n; i++)
        if (slice_equal(buf_slice(&d->keys[i].key), key))
            return &d->keys[i];
    return NULL;
}

/* Returns true if the key holds a tree. A listed key that does not has since
 * been deleted or sent. */
static bool read_tree(struct pass *x, struct slice key, struct layout_value *v)
{
    struct scratch_host_found found;

    buf_clear(&x->name);
    layout_data_key_append(&x->name, x->r->keyspace, key);
    return pass_record(x, buf_slice(&x->name), RECORD_BYTES, &found) &&
           layout_value_parse(found.record, v) == STATUS_OK &&
           v->flags & LAYOUT_TREE;
}

/* ---- sending ---- */

static void send_value(struct pass *x, const struct deferred_key *k)
{
    struct script_context *c = &x->context;
    const struct slice key = buf_slice(&k->key);
    const struct rng rng = c->rng;
    struct layout_value v;
    enum status st;

    if (c->stop || x->r->lacks || !read_tree(x, key, &v))
        return;
    /* Draw the same seed again. Scan cursors then stay valid, and the elements
     * arrive in their final order. */
    c->rng = k->rng;
    x->adds = true;
    st = split_assign(x, key);
    c->rng = rng;
    if (st == STATUS_TOO_LARGE)
        script_context_too_large(c);
    else
        script_context_stop(c, st, NULL);
}

static void send_and_remove(struct pass *x, struct deferred_key *k)
{
    send_value(x, k);
    buf_release(&k->key);
    *k = x->deferred.keys[--x->deferred.n];
}

void deferred_send_all(struct pass *x)
{
    while (x->deferred.n)
        send_and_remove(x, x->deferred.keys);
}

struct naming {
    struct pass *x;
    const struct call_words *w;
    uint64_t elements;
};

static bool send_named(void *arg, uint32_t place, unsigned use UNUSED)
{
    const struct naming *n = arg;
    struct deferred_key *k = find(&n->x->deferred, n->w->words[place]);

    if (k)
        send_and_remove(n->x, k);
    return n->x->deferred.n;
}

/* ---- deferring ---- */

static bool count_source(void *arg, uint32_t place, unsigned use UNUSED)
{
    struct naming *n = arg;
    struct layout_collection head;
    struct layout_value v;

    if (place > 1 && read_tree(n->x, n->w->words[place], &v) &&
        layout_collection_parse(v.flags, v.bytes, &head) == STATUS_OK)
        n->elements += head.count;
    return !n->x->context.stop;
}

/* A quick run would compute a large union, and then have no time left for the
 * next call. So ask for the slow run at once. */
static void check_time(struct pass *x, const struct call_words *w)
{
    struct naming n = {x, w};

    if (!x->r->slow && (w->kind->number == CALL_SUNIONSTORE ||
                        w->kind->number == CALL_ZUNIONSTORE))
        call_keys(w, count_source, &n);
    if (n.elements > SLOW_UNION_ITEMS)
        script_context_too_large(&x->context);
}

bool deferred_prepare(struct pass *x, const struct call_words *w,
                      bool is_replayed, uint32_t *chance)
{
    const enum op op = x->r->tasks[x->task].operation->op;
    struct deferred *d = &x->deferred;
    struct layout_value v;

    if (op != OP_EXEC && op != OP_EVAL)
        return false;
    if (stores(w->kind) && !is_replayed) {
        check_time(x, w);
        d->rng = x->context.rng;
        *chance = (uint32_t)rng_next(&x->context.rng);
        return true;
    }
    if (!d->n || w->kind->number == CALL_DEL || w->kind->number == CALL_UNLINK)
        return false;
    if (edits(w->kind) && find(d, w->words[1]) && read_tree(x, w->words[1], &v))
        return true;
    call_keys(w, send_named, &(struct naming){x, w});
    return false;
}

static void record_placeholder(struct pass *x,
                               const struct scratch_host_change *change,
                               const struct layout_value *v)
{
    static const uint8_t empty_element[ASSIGN_ELEMENT_BYTES];
    const struct assign_head head = {
        .type = v->type, .first = true, .deadline = v->expire_at_ms,
        .events = {change->events[0], change->events[1]}};
    struct slice words[] = {slice_str("assign"), change->key, {0},
                            slice_of(empty_element, sizeof empty_element)};
    struct operation o;

    buf_clear(&x->name);
    assign_head_encode(&head, &x->name);
    words[2] = buf_slice(&x->name);
    buf_clear(&x->value);
    call_encode(&(struct call_words){call_kind(CALL_ASSIGN), words, 4}, 0,
                &x->value, &o);
    split_record(x, &o, 1);
}

bool deferred_record(struct pass *x, const struct call_words *w)
{
    struct deferred *d = &x->deferred;
    struct scratch_host_change change = {0};
    struct buf changes = {0};
    struct deferred_key *k;
    struct layout_value v;

    scratch_host_changes(x->context.scratch, &changes);
    if (changes.size == sizeof change)
        memcpy(&change, changes.data, sizeof change);
    buf_release(&changes);
    if (!change.key.size)
        return false;
    k = find(d, change.key);
    if ((!k && d->n == DEFERRED_MAX) || !read_tree(x, change.key, &v))
        return false;
    if (!k) {
        k = &d->keys[d->n++];
        k->key = (struct buf){0};
        buf_append(&k->key, change.key.data, change.key.size);
    }
    if (stores(w->kind))
        k->rng = d->rng;
    COUNT_PATH(assign_deferred, true);
    record_placeholder(x, &change, &v);
    return true;
}
