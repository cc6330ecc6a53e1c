/* counters.c - pipelines of increments of a few shared keys. Some are
 * transactions, which also increment a total in another slot. At the highest
 * level, they push to an outbox too, and some are undone by a later failure.
 *
 * An increment runs once if it succeeds, at most once if it ends UNKNOWN, and
 * otherwise never. Results follow real time, and the order on each lane. A
 * transaction names its first failed condition, also in a cached reply.
 * Versions grow with the results, and are those that a read finds. The outbox
 * has one element for each increment of the total, in the same order. */
#include "tests/sim/library/program.h"

#include "proto/levels.h"

enum { KEYS = 3, TOTAL = KEYS, PROGRAMS = 3, LANES = 3, CALLS_MAX = 1 << 15 };
enum { CONDITIONS = 3 };

static struct increment {
    unsigned key, lane, program;
    bool is_transaction;
    int64_t floor; /* the highest result when it was submitted */
    int64_t result;
} calls[CALLS_MAX];
static unsigned n_calls, total;

static struct counter {
    unsigned done, unknown;
    int64_t highest;
    bool returned[CALLS_MAX + 1];
    uint64_t versions[CALLS_MAX + 1];
} counters[KEYS + 1];

static void note_result(unsigned k, int64_t n, uint64_t version)
{
    struct counter *c = &counters[k];

    if (n < 1 || n > n_calls || c->returned[n])
        app_fail("counter %u returns %d twice, or too soon", k, (int)n);
    if (!version && apps.trial->c.initial->level >= LEVEL_OF_COMMIT_VERSIONS)
        app_fail("counter %u has no version at %d", k, (int)n);
    c->returned[n] = true;
    c->versions[n] = version;
    c->highest = MAX_OF(c->highest, n);
    c->done++;
}

static bool has_outbox(void)
{
    return apps.trial->c.initial->level >= LEVEL_OF_CALLS_IN_TRANSACTIONS;
}

static bool is_undone(uint64_t number)
{
    return calls[number].is_transaction && has_outbox() && number % 7 == 0;
}

static int64_t integer_in(struct coat_bytes value)
{
    struct coat_answer *answer = coat_answer_of(value);
    const int64_t n = answer ? answer->integer : -1;

    coat_answer_free(answer);
    return n;
}

/* The conditions of a transaction fail from this index on. */
static int first_failure(uint64_t number)
{
    return (int)(number % (CONDITIONS + 1));
}

static void check_condition(const struct coat_reply *r, uint64_t number)
{
    const int named = coat_transaction_failed_condition(r->value);
    const int failed =
        first_failure(number) < CONDITIONS ? first_failure(number) : -1;

    if (named != failed)
        app_fail("a transaction names condition %d, not %d", named, failed);
}

static void on_reply(struct program *p UNUSED, const struct coat_reply *r,
                     uint64_t number)
{
    struct increment *x = &calls[number];
    struct coat_reply results[3];
    uint64_t version = r->version;

    if (is_undone(number) && !r->status)
        app_fail("a transaction survives its failed operation");
    if (is_undone(number))
        return;
    counters[x->key].unknown += is_unknown(r->status);
    counters[TOTAL].unknown += is_unknown(r->status) && x->is_transaction;
    if (r->status)
        return;
    x->result = r->number;
    if (x->is_transaction) {
        const int n = 2 + has_outbox();
        if (coat_transaction_results(r->value, NULL, results, 3) != n)
            app_fail("a transaction lacks its results");
        if (has_outbox() && integer_in(results[1].value) != results[2].number)
            app_fail("the outbox is out of step with the total");
        check_condition(r, number);
        x->result = results[0].number;
        version = results[0].version;
        note_result(TOTAL, results[n - 1].number, results[n - 1].version);
    }
    note_result(x->key, x->result, version);
    if (x->result <= x->floor)
        app_fail("counter %u goes back to %d", x->key, (int)x->result);
}

static void submit(struct program *p, unsigned k, bool is_transaction)
{
    const struct coat_call how = program_options();
    const struct coat_bytes key = text_of("counter%u", k);
    const struct coat_bytes push[] = {COAT_STR("RPUSH"), COAT_STR("outbox"),
                                      key};
    const struct coat_write if_absent = {.flags = COAT_IF_ABSENT};
    void *call = program_call(p, on_reply, n_calls);
    struct coat_transaction *t;

    cluster_say(&apps.trial->c, "program %u: call %u: %s, key %u, lane %u",
                p->number, n_calls, is_transaction ? "transaction" : "incr", k,
                how.lane);
    calls[n_calls++] = (struct increment){k, how.lane, p->index, is_transaction,
                                          .floor = counters[k].highest};
    if (!is_transaction) {
        program_submitted(
            coat_incr(p->client, key, 1, NULL, &how, program_replied, call));
        return;
    }
    t = coat_transaction_new();
    for (int i = 0; i < CONDITIONS; i++)
        coat_transaction_if_value(
            t, key,
            i < first_failure(n_calls - 1) ? COAT_NOT_EQUAL : COAT_EQUAL,
            COAT_STR("no number"));
    for (unsigned list = 0; list < 2; list++) {
        coat_transaction_incr(t, key, 1, NULL);
        if (has_outbox())
            coat_transaction_run(t, push, ARRAY_LEN(push));
        coat_transaction_incr(t, text_of("counter%u", TOTAL), 1, NULL);
        if (is_undone(n_calls - 1))
            coat_transaction_delete(t, key, &if_absent);
        coat_transaction_else(t);
    }
    program_submitted(coat_transact(p->client, t, &how, program_replied, call));
    coat_transaction_free(t);
}

static void step(struct program *p)
{
    const bool has_transactions = apps.trial->c.o.seed % 5 < 2;

    for (unsigned n = app_draw(4) ? 1 : app_draw(apps.depth);
         n && p->pending < apps.depth && n_calls < CALLS_MAX; n--)
        submit(p, app_draw(KEYS), has_transactions && !app_draw(6));
}

static void on_count(struct program *p UNUSED, const struct coat_reply *r,
                     uint64_t k)
{
    const struct counter *c = &counters[k];
    const unsigned n = number_in(r->value);
    uint64_t before = 0;

    total = k == TOTAL ? n : total;
    if (n < c->done || n < c->highest || n > c->done + c->unknown)
        app_fail("counter %u is %u after %u increments and %u unknown ones",
                 (unsigned)k, n, c->done, c->unknown);
    for (unsigned i = 1; i <= n; i++) {
        const uint64_t version = c->versions[i];
        if (version &&
            (version <= before || (version == r->version) != (i == n)))
            app_fail("counter %u had a wrong version at %u", (unsigned)k, i);
        before = MAX_OF(before, version);
    }
}

static void on_outbox(struct program *p UNUSED, const struct coat_reply *r,
                      uint64_t tag UNUSED)
{
    if (integer_in(r->value) != (has_outbox() ? total : 0))
        app_fail("the outbox differs from the total of %u", total);
}

static void check(struct program *p)
{
    int64_t last[PROGRAMS][LANES][KEYS] = {0};

    for (const struct increment *x = calls; x < calls + n_calls; x++) {
        int64_t *before = &last[x->program][x->lane][x->key];
        if (x->result && x->result < *before)
            app_fail("increment %u has overtaken an earlier one of its lane",
                     (unsigned)(x - calls));
        *before = MAX_OF(*before, x->result);
    }
    for (unsigned k = 0; k <= TOTAL; k++)
        program_submitted(coat_get(p->client, text_of("counter%u", k), NULL,
                                   THEN(p, on_count, k)));
    program_wait(p);
    program_run(p, on_outbox, 0, "LLEN outbox");
    program_wait(p);
}

const struct workload library_counters = {
    .programs = PROGRAMS, .pause_ms = 80, .may_lack_ids = true, .step = step,
    .check = check};
