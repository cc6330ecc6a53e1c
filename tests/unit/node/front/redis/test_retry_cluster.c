/* test_retry_cluster.c - the retry rule of the Redis frontend, in a simulated
 * cluster.
 *
 * A model of the frontend on node 1 pipelines APPENDs of ascending numbers to a
 * few keys, and retries as retry_order.h says. Meanwhile leaders crash, nodes
 * are cut off, and requests or their answers are lost or refused. Each key's
 * value then shows what was executed, and in which order. */
#include "tests/unit/node/core/asking.h"

#include "node/front/redis/retry_order.h"
#include "proto/given_up.h"

enum { WRITES = 200, WINDOW = 8, KEYS = 3, SEEDS = 200, ATTEMPT_MS = 700 };
#define CONN (UINT64_C(1) << 32 | 62)

static const char *const keys[KEYS] = {"a", "b", "c"};
static struct trial t;

static struct {
    struct rng rng;
    struct identity identity;
    struct retry_entry entries[WRITES];
    struct pipelined {
        struct request_id id;
        uint8_t number, key;
        bool acknowledged;
        enum status injected; /* reply to inject in the next iteration */
    } writes[WRITES];
    unsigned first, next; /* oldest unfinished write; next write to start */
    unsigned verdicts[REDIS_RETRY_VOID + 1];
} p;

static struct operation operation_of(const struct pipelined *w)
{
    return (struct operation){.op = OP_APPEND, .key = slice_str(keys[w->key]),
                              .value = slice_of(&w->number, 1)};
}

static void keys_of(void *command, enum retry_parts which UNUSED,
                    retry_visit *visit, void *arg)
{
    visit(arg, ((struct pipelined *)command)->key + 1u);
}

static void answered(unsigned i, const struct operation_reply *r)
{
    struct retry_entry *e = &p.entries[i];
    struct pipelined *w = &p.writes[i];
    const struct operation o = operation_of(w);

    e->in_flight = false;
    if (!identity_is_decided(r->status, r->clock)) {
        e->lost |= status_retry(r->status) == RETRY_UNSAFE;
        e->retrying = true;
        return;
    }
    e->retrying = e->voided && given_up_void_won(&o, r);
    e->executed = w->acknowledged = !e->retrying;
    assert_true(e->retrying || r->status == STATUS_OK);
    e->lost = e->voided = false;
    identity_answered(&p.identity, &w->id, r->status);
    identity_forget(&p.identity, &w->id);
    w->id = (struct request_id){0};
}

static void replied(void *arg, struct sim_node *n, const struct effect *e)
{
    const struct operation_reply unknown = {.status = STATUS_UNKNOWN};

    if (e->reply.to.conn != CONN)
        asking_replied(arg, n, e);
    else
        answered((unsigned)e->reply.to.id,
                 rng_below(&p.rng, 16) ? &e->reply.reply.operation : &unknown);
}

static void submit(unsigned i)
{
    struct pipelined *w = &p.writes[i];
    struct sim_node *n = &t.c.nodes[0];
    instant now = cluster_clock(&t.c, n);
    struct request q = {.from = {.conn = CONN, .id = i},
                        .operation = operation_of(w),
                        .deadline = instant_add(now, MS(ATTEMPT_MS))};
    struct buf room = {0};

    if (!w->id.sequence)
        identity_add(&p.identity, &w->id);
    identity_session(&p.identity, &w->id, now, MS(60000), &q.session);
    if (p.entries[i].voided)
        q.operation = given_up_void_of(&q.operation, &room);
    p.entries[i].retrying = false;
    p.entries[i].in_flight = true;
    /* Inject a refusal before the write reaches its group. UNKNOWN means that
     * the refusal was lost. */
    if (!rng_below(&p.rng, 12))
        w->injected = rng_below(&p.rng, 2) ? STATUS_BUSY : STATUS_UNKNOWN;
    else
        loop_request(&t.c, &n->loops[0], &q);
    buf_release(&room);
}

static void retry(void)
{
    struct retry_entry *v = p.entries + p.first;
    unsigned order[WINDOW], n = p.next - p.first;

    retry_order_judge(v, n, keys_of);
    n = retry_order_schedule(v, n, order);
    for (unsigned k = 0; k < n; k++) {
        struct retry_entry *e = &v[order[k]];
        p.verdicts[e->verdict]++;
        e->voided |= e->verdict == REDIS_RETRY_VOID;
        if (e->verdict == REDIS_RETRY_NEVER) {
            e->retrying = false;
            identity_forget(&p.identity, &p.writes[p.first + order[k]].id);
            continue;
        }
        submit(p.first + order[k]);
        if (e->retrying)
            break;
    }
}

/* As in the frontend, no command starts while another is being retried. */
static bool may_begin(void)
{
    for (unsigned i = p.first; i < p.next; i++)
        if (p.entries[i].retrying)
            return false;
    return p.next < WRITES && p.next - p.first < WINDOW;
}

static void one_round(void)
{
    for (unsigned i = p.first; i < p.next; i++) {
        const struct operation_reply r = {.status = p.writes[i].injected};
        p.writes[i].injected = STATUS_OK;
        if (r.status)
            answered(i, &r);
    }
    retry();
    while (p.first < p.next && !p.entries[p.first].in_flight &&
           !p.entries[p.first].retrying)
        p.first++;
    while (may_begin()) {
        unsigned i = p.next++;
        p.writes[i].number = (uint8_t)i;
        p.writes[i].key = (uint8_t)rng_below(&p.rng, KEYS);
        p.entries[i] = (struct retry_entry){.command = &p.writes[i],
                                            .buckets = 1};
        submit(i);
    }
}

/* Heals all faults, and then, unless `heal` is set, crashes or isolates a
 * random node. Node 1 never crashes, since its clients' connections would end
 * with it. */
static void disturb(bool heal)
{
    struct sim_node *n = &t.c.nodes[rng_below(&p.rng, 3)];

    for (unsigned i = 0; i < 3; i++) {
        trial_isolate(&t, &t.c.nodes[i], false);
        if (!t.c.nodes[i].up)
            start_node(&t.c, &t.c.nodes[i]);
    }
    if (!heal && n->place && rng_below(&p.rng, 2))
        start_crash(&t.c, n);
    else if (!heal)
        trial_isolate(&t, n, true);
}

static void check_values(void)
{
    for (unsigned k = 0; k < KEYS; k++) {
        const struct operation get = {.op = OP_GET, .key = slice_str(keys[k])};
        struct slice value = ask_op(trial_elect(&t, 1), "", get, NULL)->value;
        size_t at = 0;
        for (unsigned i = 0; i < WRITES; i++)
            if (p.writes[i].key == k && p.writes[i].acknowledged)
                assert_true(at < value.size && value.data[at++] == i);
        assert_int_equal(at, value.size);
    }
}

/* Breaks if a retried write executes twice or after a later write to its key, a
 * reply is wrong, or the pipeline stalls. */
TEST(a_pipeline_keeps_its_order_through_faults)
{
    unsigned voids = 0, overtaken = 0;

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const uint8_t client[16] = {1};
        struct cluster_options o = trial_three();
        o.seed = seed;
        trial_start(&t, &o);
        asking_begin(&t);
        t.c.judge.replied = replied;
        memset(&p, 0, sizeof p);
        rng_init(&p.rng, seed);
        identity_init(&p.identity, client);
        identity_guess(&p.identity, cluster_clock(&t.c, t.c.nodes),
                       cluster_wall(&t.c, t.c.nodes));
        for (unsigned round = 1; p.first < WRITES; round++) {
            assert_true(round < 20000);
            one_round();
            if (round % 40 == 0)
                disturb(round % 80 == 0);
            trial_run(&t, 1 + rng_below(&p.rng, 50));
        }
        disturb(true);
        trial_run(&t, 3000);
        check_values();
        voids += p.verdicts[REDIS_RETRY_VOID];
        overtaken += p.verdicts[REDIS_RETRY_NEVER];
        asking_end();
        trial_release(&t);
    }
    assert_true(voids > SEEDS && overtaken > SEEDS);
}
