/* queues.c - workers take jobs from two lists, mostly with blocking commands.
 *
 * Each job that was pushed is taken once. No pop ends UNKNOWN, even if its
 * timeout passes while it is being committed. Without faults, a blocked worker
 * overlooks no job. */
#include "tests/sim/library/program.h"

enum { PROGRAMS = 4, JOBS_MAX = 4000, WOKEN_MS = 1500 };
enum pop { FROM_FIRST, FROM_BOTH, MOVE_FIRST, AT_ONCE, POPS };

static struct job {
    unsigned queue;
    uint64_t pushed_at; /* 0: not acknowledged */
    bool refused, taken, moved;
} jobs[JOBS_MAX];
static unsigned n_jobs, lost_pops;
static uint64_t waits_since[PROGRAMS];

static struct job *job_of(const struct coat_answer *a)
{
    if (a->kind != COAT_ANSWER_BYTES || number_in(a->bytes) >= n_jobs)
        app_fail("a queue holds a job that nobody pushed");
    return &jobs[number_in(a->bytes)];
}

static void take(const struct coat_answer *a)
{
    if (job_of(a)->taken)
        app_fail("job %u is taken twice", number_in(a->bytes));
    job_of(a)->taken = true;
}

static void on_pushed(struct program *p UNUSED, const struct coat_reply *r,
                      uint64_t id)
{
    jobs[id].pushed_at = r->status ? 0 : app_now();
    jobs[id].refused = r->status && !is_unknown(r->status);
}

static void check_timeout(const struct program *p, enum pop pop)
{
    for (unsigned id = 0; id < n_jobs && !apps.faults; id++) {
        const struct job *j = &jobs[id];
        if (j->pushed_at && !j->taken && !j->moved &&
            (!j->queue || pop == FROM_BOTH) &&
            MAX_OF(j->pushed_at, waits_since[p->index]) + WOKEN_MS < app_now())
            app_fail("program %u overlooks job %u", p->number, id);
    }
}

static void on_popped(struct program *p, const struct coat_reply *r,
                      uint64_t pop)
{
    struct coat_answer *a;

    /* A group forgets results by its clock. */
    if (is_unknown(r->status) && !clocks_have_jumped())
        app_fail("a pop of program %u ends %s: %s", p->number,
                 coat_status_name(r->status), r->detail);
    lost_pops += is_unknown(r->status);
    if (r->status)
        return;
    a = coat_answer_of(r->value);
    if (a->kind == COAT_ANSWER_NULL)
        check_timeout(p, (enum pop)pop);
    else if (pop == MOVE_FIRST)
        job_of(a)->moved = true;
    else
        take(a->n == 2 ? &a->items[1] : a);
    coat_answer_free(a);
}

static void step(struct program *p)
{
    static const char *const pops[] = {"BLPOP queue0", "BLPOP queue1 queue0",
                                       "BLMOVE queue0 working LEFT RIGHT"};
    const unsigned pop = app_draw(POPS);

    if (!p->index) {
        for (; app_draw(2) && n_jobs < JOBS_MAX && p->pending < apps.depth;
             n_jobs++) {
            jobs[n_jobs].queue = !app_draw(4);
            program_run(p, on_pushed, n_jobs, "RPUSH queue%u %u",
                        jobs[n_jobs].queue, n_jobs);
        }
    } else if (!p->pending) {
        waits_since[p->index] = app_now();
        if (pop == AT_ONCE)
            program_run(p, on_popped, pop, "LPOP queue0");
        else
            program_run(p, on_popped, pop, "%s %s", pops[pop],
                        app_draw(2) ? "2" : "0.05");
    }
}

static void on_rest(struct program *p UNUSED, const struct coat_reply *r,
                    uint64_t tag UNUSED)
{
    struct coat_answer *a = coat_answer_of(r->value);

    for (size_t i = 0; i < a->n; i++)
        take(&a->items[i]);
    coat_answer_free(a);
}

static void check(struct program *p)
{
    program_run(p, on_rest, 0, "LRANGE queue0 0 -1");
    program_run(p, on_rest, 0, "LRANGE queue1 0 -1");
    program_run(p, on_rest, 0, "LRANGE working 0 -1");
    program_wait(p);
    for (unsigned id = 0; id < n_jobs; id++) {
        const struct job *j = &jobs[id];
        if (j->refused && j->taken)
            app_fail("job %u was refused, but pushed", id);
        if (!j->taken && (j->moved || (j->pushed_at && !lost_pops--)))
            app_fail("job %u is lost", id);
    }
}

const struct workload library_queues = {
    .programs = PROGRAMS, .pause_ms = 120, .step = step, .check = check};
