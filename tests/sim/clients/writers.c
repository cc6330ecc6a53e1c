/* writers.c - see writers.h; client/engine/engine.c and settle.c do the
 * same. */
#include "tests/sim/clients/writers.h"

#include <stdlib.h>
#include <string.h>

#include "client/engine/retry.h"
#include "proto/slot.h"
#include "tests/sim/clients/clients.h"

/* As options of the library, but most time out earlier. */
enum { ATTEMPT_MS = 1000, TIMEOUT_MIN_MS = 100, TIMEOUT_MS = 2000 };

static instant clock_of(const struct writer *x)
{
    return (instant){x->of->c->now};
}

static struct slice key_of(const struct write *w)
{
    return slice_str(w->owner->of->keys[w->key]);
}

static uint32_t hash_of(const struct write *w)
{
    return w->key * 2654435761u;
}

static uint64_t conn_of(const struct writer *x, unsigned place)
{
    return (uint64_t)(x->generation[place] + 1) << 32 | x->index;
}

void writer_init(struct writer *x, struct clients *of, unsigned index)
{
    uint8_t id[16];

    *x = (struct writer){.of = of, .index = WRITER_PLACE + index};
    rng_init(&x->rng, of->c->o.seed * 1000 + x->index);
    put_u64(id, rng_next(&x->rng));
    put_u64(id + 8, x->index);
    identities_init(&x->identities, id);
    identity_guess(&x->identities.time, clock_of(x),
                   cluster_wall(of->c, &of->c->nodes[0]));
    routes_init(&x->routes);
    routes_set_map(&x->routes, map_copy(of->c->initial));
    order_init(&x->order);
    for (unsigned i = 0; i < WRITES_MAX; i++)
        x->write[i].owner = x;
}

void writer_release(struct writer *x)
{
    for (unsigned i = 0; i < WRITES_MAX; i++)
        if (x->write[i].order.listed)
            order_remove(&x->order, &x->write[i].order);
    order_release(&x->order);
    given_ups_release(&x->given_ups);
    identities_release(&x->identities);
    routes_release(&x->routes);
}

unsigned writer_waiting(const struct writer *x)
{
    unsigned n = 0;

    for (unsigned i = 0; i < WRITES_MAX; i++)
        n += x->write[i].busy;
    return n;
}

/* ---- time ---- */

static void try_send(struct cluster *c, struct write *w);
static void timed_out(struct write *w);
static void suspect(const struct write *w);

static void wake(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                 bool dropped)
{
    struct write *w = arg;

    if (dropped || !w->busy)
        return;
    if (c->now >= w->deadline)
        timed_out(w);
    else if (c->now >= w->wake)
        try_send(c, w);
}

/* Look again: for an answer if it was sent, for a way if it was not. */
static void again(struct write *w, uint64_t ms)
{
    struct cluster *c = w->owner->of->c;

    w->wake = c->now + ms;
    cluster_later(c, NULL, ms, wake, w);
}

static void come_back(struct write *w)
{
    if (w->sent && !w->settles)
        order_refused(&w->owner->order, &w->order);
    w->sent = false;
}

/* A void of what was given up is in no order, but has doubts, too. */
static void doubt(struct write *w)
{
    if (w->settles)
        w->order.doubtful = true;
    else
        order_doubt(&w->owner->order, &w->order);
}

static bool is_overtaken(const struct write *w)
{
    return w->order.overtaken && !w->order.doubtful;
}

/* `w` ends or is sent again, after which the writes that name it may run. */
static void release_followers(const struct write *w)
{
    struct write *all = w->owner->write;

    for (unsigned i = 0; i < WRITES_MAX; i++)
        all[i].must_fail &= all[i].key != w->key;
}

/* ---- the end ---- */

static void void_ended(struct write *w, enum status st, uint64_t clock)
{
    struct writer *x = w->owner;
    bool decided = identity_is_decided(st, clock);
    bool settled;

    if (decided)
        identity_answered(w->by, &w->id, st);
    settled = given_up_answered(&x->given_ups, w->settles, w->sequence,
                                decided, clock_of(x));
    if (settled && !w->settles->asked)
        given_up_drop(&x->given_ups, w->settles);
    w->settles = NULL;
}

/* `st` of the last try, and the group's clock in its answer. */
static void finish(struct write *w, enum status st, uint64_t version,
                   uint64_t clock)
{
    struct writer *x = w->owner;
    enum status told = st;

    w->busy = false;
    if (w->settles) {
        void_ended(w, st, clock);
        return;
    }
    if (w->order.doubtful &&
        (status_retry(st) == RETRY_SAFE || st == STATUS_INVALID))
        told = STATUS_UNKNOWN;
    if (identity_took_effect(told))
        order_executed(&w->order);
    order_remove(&x->order, &w->order);
    release_followers(w);
    if (w->by && identity_is_decided(st, clock))
        identity_answered(w->by, &w->id, st);
    else if (w->by && status_retry(told) == RETRY_UNSAFE)
        given_up_add(&x->given_ups, w->by, &w->id, slot_of(key_of(w)),
                     key_of(w), clock_of(x));
    if (w->by)
        identity_forget(w->by, &w->id);
    if (!history_answer(&x->of->h, w->number, told, SIZE_MAX, version))
        cluster_fail(x->of->c, "request %zu was answered twice", w->number);
    clients_count(x->of, told);
}

static void timed_out(struct write *w)
{
    enum status st = STATUS_TIMEOUT;

    if (w->sent) {
        st = STATUS_UNKNOWN;
        suspect(w);
    } else if (w->last != STATUS_OK) {
        st = w->last;
    }
    finish(w, st, 0, 0);
}

/* ---- voids ---- */

static struct write *free_write(struct writer *x)
{
    for (unsigned i = 0; i < WRITES_MAX; i++)
        if (!x->write[i].busy)
            return &x->write[i];
    return NULL;
}

static struct write *begin(struct writer *x, enum op op, unsigned key,
                           uint64_t ms)
{
    struct write *w = free_write(x);

    if (!w)
        return NULL;
    *w = (struct write){.owner = x, .busy = true, .op = op, .key = key,
                        .deadline = x->of->c->now + ms};
    cluster_later(x->of->c, NULL, ms, wake, w);
    return w;
}

/* Is there something to settle before `w` may go? Asks for it. */
static bool settle_first(struct write *w)
{
    struct writer *x = w->owner;
    struct given_up *e =
        given_up_find(&x->given_ups, slot_of(key_of(w)), clock_of(x));
    struct request_id id;
    struct write *v;

    while (e && free_write(x) && given_up_ask(e, &id)) {
        v = begin(x, OP_DELETE, w->key, TIMEOUT_MS);
        v->by = e->by;
        v->id = id;
        v->sequence = id.sequence;
        v->settles = e;
        again(v, 0);
    }
    return e;
}

/* ---- sending ---- */

/* A copy, as it lies in a socket. */
struct copy {
    struct writer *of;
    enum op op;
    bool is_void;
    unsigned key;
    size_t number;
    struct origin from;
    struct session session;
    uint64_t ms; /* that are left for it */
};

static void arrive(struct cluster *c, struct sim_loop *l, void *arg,
                   bool dropped)
{
    struct copy *k = arg;
    struct buf value = {0};
    struct request q = workload_request(k->op, READ_LINEARIZABLE,
                                        slice_str(k->of->of->keys[k->key]));

    if (!dropped) {
        if (k->op == OP_SET)
            workload_value(k->number, &value);
        q.operation.value = buf_slice(&value);
        if (k->is_void)
            q.operation = given_up_void(q.operation.key);
        q.session = k->session;
        q.from = k->from;
        q.deadline = instant_add(cluster_clock(c, l->node), MS(k->ms));
        loop_request(c, l, &q);
    }
    buf_release(&value);
    free(k);
}

static void suspect(const struct write *w)
{
    enum { LONG_MS = 1000 };

    w->owner->suspect[w->place] = w->owner->of->c->now + LONG_MS;
}

/* Nobody sees that a node stands still, until it is silent. */
static struct sim_node *choose(const struct write *w)
{
    const struct writer *x = w->owner;
    struct cluster *c = x->of->c;
    struct sim_node *silent = NULL;
    uint16_t at[REPLICA_COUNT_MAX];
    unsigned n = routes_candidates(&x->routes, slot_of(key_of(w)),
                                   w->attempts % 4 != 3, w->attempts, at);

    for (unsigned i = 0; i < n; i++) {
        struct sim_node *to = cluster_node(c, x->routes.map->nodes[at[i]].id);
        if (!to || !to->up || !to->map)
            continue;
        if (x->suspect[to->place] <= c->now)
            return to;
        if (!silent)
            silent = to;
    }
    return silent;
}

/* A door may refuse a write (BUSY) and let in the next. Now and then one does,
 * and that answer and those after it come too late. */
static bool is_refused_unheard(struct writer *x)
{
    enum { ONE_IN = 128, DEAF_MS = 300 };

    if (rng_below(&x->rng, ONE_IN))
        return false;
    x->deaf_until = clock_of(x).ms + DEAF_MS;
    return true;
}

static void chain(struct write *w, const struct sim_loop *l, struct session *s)
{
    struct order_write *o = order_older(&w->order);
    const struct write *older = o ? CONTAINER_OF(o, struct write, order) : NULL;

    s->chained = true;
    s->after = older ? older->id.sequence : 0;
    w->must_fail = older && !older->delivered && l->shard;
}

static void send(struct write *w, struct sim_node *n)
{
    struct writer *x = w->owner;
    struct cluster *c = x->of->c;
    struct sim_loop *l = &n->loops[x->index % n->n_loops];
    struct copy *k = xmalloc(sizeof *k);
    uint64_t left = w->deadline - c->now;

    if (!w->by) {
        w->by = identities_of(&x->identities, w->key / KEYS_PER_GROUP + 1);
        identity_add(w->by, &w->id);
    }
    w->sent = true;
    w->place = n->place;
    w->tried = ++x->tries;
    w->attempts++;
    *k = (struct copy){.of = x, .op = w->op,
                       .is_void = w->settles || w->order.voided,
                       .key = w->key, .number = w->number,
                       .from = {.conn = conn_of(x, n->place),
                                .id = w->tried},
                       .ms = left - left / 16};
    identity_session(w->by, &w->id, clock_of(x), MS(left), &k->session);
    if (x->index % 2 == 0 && !k->is_void)
        chain(w, l, &k->session);
    if (is_refused_unheard(x)) {
        free(k);
    } else {
        w->delivered = true;
        cluster_later(c, l, 0, arrive, k);
    }
    again(w, ATTEMPT_MS);
}

static void try_send(struct cluster *c UNUSED, struct write *w)
{
    struct writer *x = w->owner;
    const void *line;
    struct sim_node *n;

    if (w->sent) { /* silence: somebody else may answer */
        doubt(w);
        suspect(w);
        come_back(w);
    }
    if (is_overtaken(w)) {
        finish(w, w->last != STATUS_OK ? w->last : STATUS_TIMEOUT, 0, 0);
        return;
    }
    n = choose(w);
    if (!n) {
        w->attempts++;
        again(w, 20);
        return;
    }
    line = &x->generation[n->place];
    if (!w->settles &&
        ((!order_wants_void(&w->order) && settle_first(w)) ||
         !order_may_send(&x->order, &w->order, line))) {
        again(w, 5);
        return;
    }
    if (w->attempts)
        release_followers(w);
    if (!w->settles)
        order_sent(&x->order, &w->order, line);
    send(w, n);
}

void writer_begin(struct writer *x)
{
    struct clients *l = x->of;
    uint64_t ms = TIMEOUT_MIN_MS + rng_below(&x->rng, TIMEOUT_MS);
    /* Mostly of one group: what is under way there keeps what was given up
     * alive, as the group may not forget the results behind it. */
    unsigned home = x->index % l->c->o.groups * KEYS_PER_GROUP;
    unsigned key = (unsigned)(rng_below(&x->rng, 4)
                                  ? home + rng_below(&x->rng, KEYS_PER_GROUP)
                                  : rng_below(&x->rng, l->n_keys));
    struct write *w = writer_waiting(x) < WRITES_MAX / 2
                          ? begin(x, OP_SET, key, ms)
                          : NULL;

    if (!w)
        return;
    w->number = history_ask(&l->h, w->op, READ_LINEARIZABLE, key, x->index);
    l->h.v[w->number].ordered = true;
    order_add(&x->order, &w->order, hash_of(w));
    again(w, 1);
}

/* ---- answers ---- */

static void refused(struct write *w, const struct reply *r)
{
    struct writer *x = w->owner;

    if (status_retry(r->status) == RETRY_UNSAFE)
        doubt(w);
    if (!w->order.doubtful && identity_mistimed(&w->id, r->status, r->clock)) {
        w->id.not_after = 0;
    } else if (retry_verdict(r->status, true) == VERDICT_DONE ||
               is_overtaken(w)) {
        finish(w, r->status, 0, r->clock);
        return;
    }
    w->last = r->status;
    come_back(w);
    again(w, retry_pause(w->attempts, &x->rng).ms);
}

/* Its void was executed in its place: it begins anew, under another id. */
static void renew(struct write *w)
{
    identity_has_copies(w->by, &w->id);
    identity_answered(w->by, &w->id, STATUS_NOT_MET);
    identity_forget(w->by, &w->id);
    w->by = NULL;
    w->last = STATUS_OK;
    come_back(w);
    order_renew(&w->owner->order, &w->order);
    again(w, 1);
}

bool writer_replied(struct writer *x, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    struct write *w = NULL;

    if ((uint32_t)e->reply.to.conn != x->index)
        return false;
    for (unsigned i = 0; i < WRITES_MAX; i++)
        if (x->write[i].busy && x->write[i].sent &&
            x->write[i].tried == e->reply.to.id)
            w = &x->write[i];
    if (r->hint_node)
        (void)routes_set_leader(&x->routes, r->hint_group, r->hint_node);
    if (w && w->must_fail && r->status == STATUS_OK)
        cluster_fail(x->of->c, "request %zu overtook a refused one", w->number);
    if (!w || clock_of(x).ms < x->deaf_until)
        return true; /* too late, or to an earlier try */
    if (r->clock) {
        identity_told(w->by, clock_of(x), r->clock);
        identity_told(&x->identities.time, clock_of(x), r->clock);
    }
    if (w->order.voided &&
        given_up_void_won(&(struct operation){.op = w->op}, &r->operation))
        renew(w);
    else if (r->status == STATUS_OK || r->status == STATUS_NOT_FOUND ||
             r->status == STATUS_NOT_MET)
        finish(w, r->status, r->version, r->clock);
    else
        refused(w, r);
    return true;
}

void writer_died(struct writer *x, const struct sim_node *n)
{
    x->generation[n->place]++;
    for (unsigned i = 0; i < WRITES_MAX; i++) {
        struct write *w = &x->write[i];
        if (w->busy && w->sent && w->place == n->place)
            refused(w, &(struct reply){.status = STATUS_UNKNOWN});
    }
}
