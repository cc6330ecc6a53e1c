/* atomic_batch.c - see atomic_batch.h. */
#include "client/engine/batch/atomic_batch.h"

#include <assert.h>
#include <stdlib.h>

#include "client/engine/detail.h"
#include "client/stream/flow.h"
#include "proto/base/headroom.h"
#include "proto/base/planted.h"
#include "proto/levels.h"
#include "proto/op/absence.h"

enum { READS_MAX = 2, COMMITS_MAX = 8 };

/* A read:   READ -> CHECK -> the end, or READ again, and at last COMMIT
 * A write:  WAIT -> COMMIT -> the end, or READ -> COMMIT
 * Either goes to EACH if it has to be split. */
enum step { STEP_WAIT, STEP_READ, STEP_CHECK, STEP_COMMIT, STEP_EACH };

struct member {
    struct atomic_batch *batch;
    struct operation o;
    struct request turn;
    bool told;
    bool is_left_out;       /* of a write: its condition does not hold */
    struct coat_reply read; /* its value is in `value` */
    struct key_state state;
    struct buf value;
};

struct atomic_batch {
    struct flow flow;
    struct batch_call call; /* without its arguments */
    struct coat_call how;
    instant deadline;
    struct buf operations;
    bool writes, changed;
    enum step step;
    unsigned pending, failures;
    size_t held;                  /* bytes of values */
    uint64_t missed_at, expires;  /* see has_changed() */
    const char *split;
    struct coat_reply failed;     /* for the keys that have no reply yet */
    struct member members[];
};

#define FOR_UNTOLD(m, b)                                                       \
    for (struct member *(m) = (b)->members; (m) < (b)->members + (b)->call.n;  \
         (m)++)                                                                \
        if (!(m)->told)

static void tell(struct member *m, const struct coat_reply *reply)
{
    const struct atomic_batch *b = m->batch;

    m->told = true;
    if (b->call.on_each)
        b->call.on_each((size_t)(m - b->members), reply, b->call.user);
}

static void fail(struct atomic_batch *b, enum status why, const char *detail)
{
    b->failed = (struct coat_reply){.status = (enum coat_status)why,
                                    .detail = detail_or_usual(why, detail)};
}

static void start_timeout(struct atomic_batch *b)
{
    const struct coat_client *c = b->flow.client;

    b->deadline =
        instant_add(engine_active_now(c),
                    b->how.timeout ? MS(b->how.timeout) : c->settings.timeout);
}

static void end(struct atomic_batch *b)
{
    struct coat_client *c = b->flow.client;

    FOR_UNTOLD(m, b)
        tell(m, b->failed.status ? &b->failed : &m->read);
    for (struct member *m = b->members; m < b->members + b->call.n; m++) {
        buf_release(&m->value);
        if (!b->writes)
            continue;
        order_remove(&c->order, &m->turn.order);
        engine_wake_key(c, &m->turn);
    }
    c->outstanding -= (unsigned)b->call.n;
    c->bytes -= b->operations.size;
    if (!b->split && c->routes.map &&
        c->routes.map->role.kind == CLUSTER_STANDBY &&
        c->routes.map->level < LEVEL_OF_STANDBY_CUTS)
        b->split = "the cluster's upgrade is not finished";
    c->split = b->split;
    flow_close(&b->flow);
    if (b->call.on_done)
        b->call.on_done(b->call.user);
    buf_release(&b->operations);
    free(b);
}

/* ---- requests ---- */

static coat_on_reply on_reply;

/* A request takes the place that the batch has reserved for its member. */
static void submit(struct member *m, const struct operation *o)
{
    struct atomic_batch *b = m->batch;
    struct coat_client *c = b->flow.client;
    const bool at_most_once = c->settings.at_most_once;
    struct coat_call how = b->how;
    enum coat_status rv = COAT_TIMEOUT;

    how.timeout = (unsigned)instant_since(b->deadline, engine_active_now(c)).ms;
    how.consistency = COAT_LINEARIZABLE;
    /* Only the first round of a read has to follow the caller's writes. */
    if (!b->writes && (b->step != STEP_READ || b->failures))
        how.lane = (unsigned)rng_next(&c->rng);
    c->why = NULL;
    c->is_admitted = true;
    c->has_turn = b->writes;
    c->settings.at_most_once |= !b->writes; /* a read needs no ID */
    if (how.timeout)
        rv = operate_submit_with(c, o, &how, b->how.timeout, on_reply, m);
    c->settings.at_most_once = at_most_once;
    c->is_admitted = c->has_turn = false;
    b->pending += !rv;
    c->outstanding -= !rv;
    if (rv)
        fail(b, (enum status)rv, c->why);
}

/* Holds as long as the condition of a key that is left out does not. */
static struct compare still_left_out(const struct member *m)
{
    const bool exists = m->o.flags & OPERATION_IF_ABSENT && m->read.version &&
                        !m->read.has_value;

    return (struct compare){COMPARE_VERSION,
                            exists ? RELATION_NOT_EQUAL : RELATION_EQUAL,
                            m->o.key, exists ? 0 : m->read.version};
}

static void submit_transaction(struct atomic_batch *b)
{
    struct operation o = {.op = OP_TRANSACT};
    struct buf value = {0};
    unsigned n = 0, compares = 0;

    if (!headroom_for(2 * b->operations.size)) {
        fail(b, STATUS_NO_MEMORY, "");
        return;
    }
    FOR_UNTOLD(m, b) {
        o.key = n++ ? o.key : m->o.key;
        compares += m->is_left_out;
    }
    transaction_begin(&value, compares, n - compares, 0);
    FOR_UNTOLD(m, b) {
        const struct compare c = still_left_out(m);
        if (m->is_left_out)
            transaction_compare_encode(&value, &c);
    }
    FOR_UNTOLD(m, b)
        if (!m->is_left_out)
            operation_encode(&m->o, &value);
    o.value = buf_slice(&value);
    if (n)
        submit(b->members, &o);
    buf_release(&value);
}

static void begin(struct atomic_batch *b, enum step step)
{
    b->step = step = b->split ? STEP_EACH : step;
    b->changed = false;
    b->held = b->missed_at = b->expires = 0;
    if (step == STEP_COMMIT)
        submit_transaction(b);
    FOR_UNTOLD(m, b) {
        struct operation get = {OP_GET, OPERATION_ABSENCE, .key = m->o.key};

        if (step == STEP_CHECK ||
            (b->writes &&
             !(m->o.flags & (OPERATION_IF_VALUE | OPERATION_PREVIOUS))))
            get.flags |= OPERATION_META;
        if (step != STEP_COMMIT)
            submit(m, step == STEP_EACH ? &m->o : &get);
    }
    if (!b->pending)
        flow_resume(&b->flow);
}

/* ---- replies ---- */

static bool condition_holds(const struct operation *o,
                            const struct coat_reply *r)
{
    const struct slice value = slice_of(r->value.data, r->value.size);

    return !(o->flags & (r->status ? OPERATION_IF_PRESENT | OPERATION_IF_VALUE
                                   : OPERATION_IF_ABSENT)) &&
           (!(o->flags & OPERATION_IF_VERSION) ||
            r->version == o->if_version) &&
           (!(o->flags & OPERATION_IF_VALUE) ||
            slice_equal(value, o->if_value));
}

/* Takes a key's value, or its absence. */
static void take_read(struct member *m, struct coat_reply r)
{
    struct atomic_batch *b = m->batch;

    m->state = r.status ? (struct key_state){0, (uint64_t)r.number}
                        : (struct key_state){r.version, r.deadline};
    r.deadline = r.status ? 0 : r.deadline;
    r.number = 0;
    r.detail = "";
    m->is_left_out = b->writes && !condition_holds(&m->o, &r);
    if (b->writes) {
        r.status = COAT_NOT_MET;
        r.detail = detail_or_usual(STATUS_NOT_MET, "");
        r.has_value &= m->is_left_out && m->o.flags & OPERATION_PREVIOUS;
        r.value.size *= (size_t)r.has_value;
    }
    b->held += r.value.size;
    if (b->held > VALUE_BYTES_MAX || !headroom_for(r.value.size)) {
        b->split = SPLIT_TOO_LARGE;
        if (!b->writes)
            tell(m, &r);
        return;
    }
    buf_clear(&m->value);
    buf_append(&m->value, r.value.data, r.value.size);
    r.value.data = m->value.data;
    m->read = r;
}

/* Group clocks differ, but keys with one deadline must expire together. So a
 * key must not be due by the clock of a group in which another is missing. */
static bool has_changed(struct member *m, const struct coat_reply *r)
{
    struct atomic_batch *b = m->batch;
    const struct operation_reply now = {.status = (enum status)r->status,
                                        .version = r->version,
                                        .expire_at = r->deadline};

    if (r->status)
        b->missed_at = MAX_OF(b->missed_at, r->clock);
    else if (r->deadline && (!b->expires || r->deadline < b->expires))
        b->expires = r->deadline;
    return !key_state_holds(m->state, &now) ||
           (b->expires && b->missed_at >= b->expires);
}

static bool is_about_value(enum coat_status status)
{
    return status == COAT_WRONG_TYPE || status == COAT_VALUE_TOO_LARGE;
}

static void take_failure(struct member *m, const struct coat_reply *r)
{
    struct atomic_batch *b = m->batch;

    if (r->status == COAT_DENIED && b->step == STEP_CHECK) {
        b->changed = true; /* the user may not read metadata */
    } else if (r->status == COAT_DENIED && b->writes) {
        b->split = "a condition failed, and the user may not read the keys";
    } else if (is_about_value(r->status) || r->status == COAT_DENIED) {
        tell(m, r);
    } else if (b->writes) {
        fail(b, (enum status)r->status, "");
    } else {
        b->split = "some keys could not be read";
        tell(m, r);
    }
}

static void take_commit(struct atomic_batch *b, const struct coat_reply *r)
{
    const unsigned n = (unsigned)b->call.n;
    struct coat_reply *results = xcalloc(n, sizeof *results), *next = results;
    int held = 1;
    const int count =
        r->status ? 0 : coat_transaction_results(r->value, &held, results, n);

    b->changed = !held || r->status == COAT_NOT_MET ||
                 r->status == COAT_TOO_LARGE || is_about_value(r->status) ||
                 (r->status == COAT_UNKNOWN && !b->writes);
    if (r->status == COAT_TOO_LARGE)
        b->split = SPLIT_TOO_LARGE;
    else if (b->changed && ++b->failures >= COMMITS_MAX && b->writes)
        b->split = "the keys' conditions kept failing";
    FOR_UNTOLD(m, b) {
        struct coat_reply one = *r;

        one.number = 0;
        if (!r->status && m->is_left_out)
            one = m->read;
        else if (next - results < count)
            one = *next++;
        else if (!r->status)
            one = (struct coat_reply){.status = COAT_BAD_MESSAGE, .detail = ""};
        one.attempts = r->attempts;
        if (!b->changed)
            tell(m, &one);
    }
    free(results);
}

/* ---- steps ---- */

/* Returns true once there is a map, and all earlier writes have ended. */
static bool has_turn(struct atomic_batch *b)
{
    struct coat_client *c = b->flow.client;
    const char *detail = "";
    enum status st = flow_want_map(&b->flow, b->deadline, &detail);
    bool ready = c->routes.map;

    FOR_UNTOLD(m, b) {
        struct order_write *w = order_older(&m->turn.order);
        ready &= !w || PLANTED(BATCH_OUT_OF_TURN) ||
                 CONTAINER_OF(w, struct request, order)->user == &b->flow;
    }
    if (c->cancelled)
        fail(b, STATUS_CANCELLED, "");
    else if (st)
        fail(b, st, detail);
    else if (!ready && instant_reached(engine_active_now(c), b->deadline))
        fail(b, STATUS_TIMEOUT, "earlier writes to the keys have not ended");
    return ready && !b->failed.status;
}

static void advance(struct flow *flow)
{
    struct atomic_batch *b = CONTAINER_OF(flow, struct atomic_batch, flow);

    if (b->pending)
        return;
    if (b->step == STEP_WAIT && has_turn(b)) {
        if (flow->client->routes.map->level < LEVEL_OF_COMMIT_VERSIONS)
            b->split = "the cluster's upgrade is not finished";
        begin(b, STEP_COMMIT);
    } else if (b->failed.status ||
               (b->step >= STEP_CHECK && !b->changed) ||
               (b->step != STEP_COMMIT && b->split && !b->writes)) {
        end(b);
    } else if (b->step == STEP_READ) {
        begin(b, b->writes ? STEP_COMMIT : STEP_CHECK);
    } else if (b->step == STEP_CHECK) {
        begin(b, ++b->failures < READS_MAX ? STEP_READ : STEP_COMMIT);
    } else if (b->step == STEP_COMMIT) {
        begin(b, STEP_READ);
    }
}

static void on_reply(const struct coat_reply *r, void *user)
{
    struct member *m = user;
    struct atomic_batch *b = m->batch;

    b->flow.client->outstanding++;
    if (b->flow.client->pacer.active &&
        coat_status_retry(r->status) == COAT_RETRY_NO)
        start_timeout(b); /* a paced job has time while it is served */
    if (b->step == STEP_COMMIT)
        take_commit(b, r);
    else if (b->step == STEP_EACH)
        tell(m, r);
    else if (r->status > COAT_NOT_FOUND)
        take_failure(m, r);
    else if (b->step == STEP_CHECK)
        b->changed |= has_changed(m, r) && !PLANTED(BATCH_UNCHECKED);
    else
        take_read(m, *r);
    b->pending--;
    advance(&b->flow);
}

static void on_close(struct flow *flow)
{
    struct atomic_batch *b = CONTAINER_OF(flow, struct atomic_batch, flow);

    fail(b, STATUS_CANCELLED, "the client was closed");
    end(b);
}

enum status atomic_batch_start(struct coat_client *c,
                               const struct batch_call *call,
                               struct buf operations)
{
    const struct coat_call how = call->how ? *call->how : (struct coat_call){0};
    const size_t size = call->n * sizeof(struct member);
    struct reader r = reader_of(buf_slice(&operations));
    enum status rv = operate_admit(c, operations.size + size, &how);
    struct atomic_batch *b;

    if (!rv && c->outstanding + call->n > c->settings.requests_max)
        rv = STATUS_BUSY;
    if (rv) {
        buf_release(&operations);
        return rv;
    }
    b = xcalloc(1, sizeof *b + size);
    *b = (struct atomic_batch){
        {.on_tick = advance, .on_close = on_close}, *call, how,
        .operations = operations, .writes = call->op != OP_GET};
    rv = flow_open(&b->flow, c);
    assert(!rv); /* admitted */
    start_timeout(b);
    c->outstanding += (unsigned)call->n;
    c->bytes += operations.size;
    FOR_UNTOLD(m, b) {
        rv = operation_decode(&r, &m->o);
        assert(!rv);
        m->batch = b;
        m->turn.user = &b->flow;
        m->turn.number = c->counters.requests;
        if (b->writes)
            order_add(&c->order, &m->turn.order,
                      engine_key_hash(how.lane, m->o.key));
    }
    if (b->writes)
        flow_resume(&b->flow);
    else
        begin(b, STEP_READ);
    return STATUS_OK;
}
