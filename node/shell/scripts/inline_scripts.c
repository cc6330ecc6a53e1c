/* inline_scripts.c - see inline_scripts.h. */
#include "node/shell/scripts/inline_scripts.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <xxhash.h>

#include "node/script/interpreter.h"
#include "node/script/subscribers.h"
#include "proto/call/function.h"

enum {
    STACK_BYTES = 256 << 10,
    /* Minimum stack size: cjson and Lua's parser recurse without a stack
     * check. */
    STACK_NEEDED = 2 << 20,
    BUCKETS = 256,
    SOURCE_SHARE = 100, /* one script may waste 1/100 of the loop's time */
    TOTAL_SHARE = 20,   /* all scripts together may waste 1/20 */
    BURST_US = 200000,  /* window over which the shares are measured */
};

struct inline_scripts {
    struct interpreter *lua;
    struct subscribers *subscribers;
    bool has_stack;
    uint64_t batch_us;
    uint64_t turn_us;                   /* time spent in this loop iteration */
    /* Leaky buckets of wasted time, per script hash and overall: when each will
     * be empty. */
    uint64_t by_source[BUCKETS], total;
};

struct attempt {
    scratch_host_read *read;
    void *arg;
    uintptr_t stack;
    uint64_t limit_us, began_us, began_cpu_us;
    uint64_t paused_us; /* time for which the thread was descheduled */
};

struct inline_scripts *inline_scripts_new(uint64_t batch_us)
{
    struct inline_scripts *s = xcalloc(1, sizeof *s);
    struct rlimit stack; /* libuv applies this limit to its threads too */

    s->lua = interpreter_new();
    s->has_stack =
        !getrlimit(RLIMIT_STACK, &stack) && stack.rlim_cur >= STACK_NEEDED;
    s->batch_us = batch_us;
    return s;
}

void inline_scripts_use(struct inline_scripts *s, struct subscribers *t)
{
    s->subscribers = t;
}

void inline_scripts_free(struct inline_scripts *s)
{
    if (s)
        interpreter_free(s->lua);
    free(s);
}

void inline_scripts_turn(struct inline_scripts *s)
{
    s->turn_us = 0;
}

/* ---- one attempt ---- */

static uint64_t clock_us(clockid_t id)
{
    struct timespec t;

    clock_gettime(id, &t);
    return (uint64_t)t.tv_sec * 1000000u + (uint64_t)t.tv_nsec / 1000u;
}

/* Returns the time used, not counting preemption. Reading the CPU clock costs a
 * system call, so wall time is used until it reaches the limit. */
static uint64_t spent_us(struct attempt *a)
{
    uint64_t wall = clock_us(CLOCK_MONOTONIC) - a->began_us;

    if (wall - a->paused_us >= a->limit_us) {
        uint64_t cpu = clock_us(CLOCK_THREAD_CPUTIME_ID) - a->began_cpu_us;
        a->paused_us = wall - MIN_OF(cpu, wall);
    }
    return wall - a->paused_us;
}

static bool must_stop(void *arg)
{
    struct attempt *a = arg;

    return (uintptr_t)__builtin_frame_address(0) + STACK_BYTES < a->stack ||
           spent_us(a) >= a->limit_us;
}

/* Reports no elapsed time, which disables the usual script time limits.
 * must_stop() would end the batch long before them anyway. */
static uint64_t no_ms(void *arg UNUSED)
{
    return 0;
}

static enum status read_record(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size)
{
    struct attempt *a = arg;

    /* Check the limits on each read: one command may read thousands of keys. */
    return must_stop(a) ? STATUS_INCOMPLETE
                        : a->read(a->arg, key, want, record, size);
}

static enum status no_walk(void *arg UNUSED, struct slice lower UNUSED,
                           struct slice upper UNUSED,
                           scratch_host_record *visit UNUSED,
                           void *visit_arg UNUSED)
{
    return STATUS_INCOMPLETE;
}

/* Runs the batch and returns the microseconds that it took. */
static uint64_t attempt(struct inline_scripts *s, struct script_run *r,
                        scratch_host_read *read, void *arg)
{
    struct attempt a = {.read = read, .arg = arg, .limit_us = s->batch_us,
                        .stack = (uintptr_t)__builtin_frame_address(0),
                        .began_cpu_us = clock_us(CLOCK_THREAD_CPUTIME_ID),
                        .began_us = clock_us(CLOCK_MONOTONIC)};
    struct script_context_tools tools = {
        .read = read_record, .walk = no_walk, .arg = &a, .spent_ms = no_ms,
        .killed = must_stop, .on_loop = true, .scope = r->scope,
        .count_subscribers = subscribers_count, .subscribers = s->subscribers};

    interpreter_set_tools(s->lua, &tools);
    script_run_run(r, &tools);
    return spent_us(&a);
}

/* ---- which batches are tried ---- */

/* Returns the leaky bucket that is charged for time that `o` wastes. It is
 * chosen by a hash of the script; all MULTI transactions share one. */
static uint64_t *bucket_of(struct inline_scripts *s, const struct operation *o)
{
    struct slice source = slice_str("");
    struct eval e;

    if (eval_decode(o, &e) == STATUS_OK && e.kind == EVAL_SCRIPT) {
        struct reader words = reader_of(e.words);
        source = eval_word(&words);
    }
    return &s->by_source[XXH3_64bits(source.data, source.size) % BUCKETS];
}

static bool is_eligible(const struct operation *o)
{
    return o->value.size <= SCRIPT_CONTEXT_LOOP_BYTES &&
           !eval_is_for_store(o) && !function_is_called(o);
}

static bool may_try(struct inline_scripts *s, const struct script_run *r,
                    uint64_t now_us)
{
    if (r->slow || r->remote || !r->n || !s->has_stack ||
        s->turn_us >= INLINE_SCRIPTS_TURN_BATCHES * s->batch_us ||
        s->total > now_us + BURST_US)
        return false;
    for (unsigned i = 0; i < r->n; i++) {
        const struct operation *o = r->tasks[i].operation;
        if (!is_eligible(o) || *bucket_of(s, o) > now_us + BURST_US)
            return false;
    }
    return true;
}

static void fill(uint64_t *bucket, uint64_t now_us, uint64_t us)
{
    *bucket = MAX_OF(*bucket, now_us) + us;
}

enum inline_outcome inline_scripts_run(struct inline_scripts *s,
                                       struct script_run *r, uint64_t now_us,
                                       scratch_host_read *read, void *arg)
{
    uint64_t us;

    if (!may_try(s, r, now_us))
        return INLINE_SKIPPED;
    us = attempt(s, r, read, arg);
    s->turn_us += us;
    if (r->next == STATUS_INCOMPLETE || us >= s->batch_us) {
        const struct script_task *last = &r->tasks[MIN_OF(r->done, r->n - 1)];
        fill(bucket_of(s, last->operation), now_us, us * SOURCE_SHARE);
        fill(&s->total, now_us, us * TOTAL_SHARE);
    }
    if (r->next != STATUS_INCOMPLETE)
        return INLINE_DONE;
    script_run_reset(r);
    return INLINE_ABORTED;
}

bool inline_scripts_trial(struct inline_scripts *s, const struct script_run *r,
                          unsigned i, scratch_host_read *read, void *arg)
{
    struct script_task task = {.operation = r->tasks[i].operation};
    struct script_run alone = *r;

    if (!is_eligible(task.operation))
        return false;
    alone.tasks = &task;
    alone.n = 1;
    alone.elsewhere = (struct buf){0};
    attempt(s, &alone, read, arg);
    script_run_release(&alone);
    return alone.next != STATUS_INCOMPLETE;
}
