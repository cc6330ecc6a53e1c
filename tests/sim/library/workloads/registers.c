/* registers.c - pipelines of sets, deletes and gets of a few shared keys.
 *
 * The history is linearizable, and a refused write has no effect. On one lane,
 * writes to a key keep their order, and a get sees those before it. A write
 * that ended UNKNOWN is not executed after its program's next one. */
#include "tests/sim/checks/check.h"
#include "tests/sim/library/program.h"

enum { KEYS = 5, LANES = 4 };

static struct history history;

static void on_reply(struct program *p UNUSED, const struct coat_reply *r,
                     uint64_t number)
{
    uint64_t value = SIZE_MAX;

    if (history.v[number].op == OP_GET && r->status == COAT_OK &&
        !workload_number(slice_of(r->value.data, r->value.size), &value))
        app_fail("request %u read a damaged value", (unsigned)number);
    /* A delete that finds nothing may bypass the log, like a read. */
    if (r->status == COAT_NOT_FOUND)
        history.v[number].op = OP_GET;
    history_answer(&history, number, (enum status)r->status, value, r->version);
}

/* Without deletes, check_again() can decide any history. */
static bool has_deletes(void)
{
    return apps.trial->c.o.seed % 5 < 2;
}

static void submit(struct program *p, enum op op, enum read_mode mode,
                   unsigned k, struct coat_call how)
{
    const struct coat_bytes key = text_of("register%u", k);
    const size_t number =
        history_ask(&history, op, mode, k, p->number * LANES + how.lane);
    void *call = program_call(p, on_reply, number);
    struct buf value = {0};

    cluster_say(&apps.trial->c, "program %u: call %zu: op %d, key %u, lane %u",
                p->number, number, (int)op, k, how.lane);
    history.v[number].ordered = !p->at_most_once;
    how.consistency = mode == READ_STALE ? COAT_STALE : COAT_LINEARIZABLE;
    workload_value(number, &value);
    program_submitted(
        op == OP_GET   ? coat_get(p->client, key, &how, program_replied, call)
        : op == OP_SET ? coat_set(p->client, key,
                                  COAT_BYTES(value.data, value.size), &how,
                                  program_replied, call)
                       : coat_delete(p->client, key, &how, program_replied,
                                     call));
    buf_release(&value);
}

static void step(struct program *p)
{
    struct coat_call how = program_options();
    unsigned k = app_draw(KEYS);

    for (unsigned n = app_draw(4) ? 1 : app_draw(apps.depth);
         n && p->pending < apps.depth; n--) {
        const struct workload_kind *w =
            workload_any(&apps.trial->c.rng[STREAM_CLIENTS], !has_deletes());
        if (!app_draw(3)) {
            k = app_draw(KEYS);
            how = program_options();
        }
        submit(p, w->op, w->mode, k, how);
    }
}

static void verify(struct history *h)
{
    const char *error = history_check(h);

    if (!error && !has_deletes())
        error = check_again(h);
    if (error)
        app_fail("registers: %s", error);
}

/* A get may miss an earlier write that ended UNKNOWN, but a write may not pass
 * it. So the two kinds of order are checked one after the other. */
static void check(struct program *p)
{
    struct history writes;

    for (unsigned k = 0; k < KEYS; k++)
        submit(p, OP_GET, READ_LINEARIZABLE, k, (struct coat_call){0});
    program_wait(p);
    writes = history;
    writes.v = xmalloc(history.n * sizeof *writes.v);
    for (size_t i = 0; i < history.n; i++) {
        writes.v[i] = history.v[i];
        if (writes.v[i].op == OP_GET)
            writes.v[i].conn = OWN_CONN + i;
        history.v[i].ordered = false;
    }
    verify(&history);
    verify(&writes);
    history_release(&writes);
    history_release(&history);
}

const struct workload library_registers = {
    .programs = 3, .pause_ms = 60, .may_lack_ids = true, .step = step,
    .check = check};
