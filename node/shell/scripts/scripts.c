/* scripts.c - see scripts.h. */
#include "node/shell/scripts/scripts.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/core/budget.h"
#include "node/core/request/read/read_queue.h"
#include "node/machine/calls/script/script_run.h"
#include "node/script/interpreter.h"
#include "node/script/sources.h"
#include "node/script/subscribers.h"
#include "node/shell/cold/read_batches.h"
#include "node/shell/cold/script_prefetch.h"
#include "node/shell/frontend.h"
#include "node/shell/node.h"
#include "node/shell/post.h"
#include "node/shell/query/script_query.h"
#include "node/shell/resources/memory/memory_share.h"
#include "node/shell/scripts/inline_scripts.h"
#include "node/shell/scripts/libraries.h"
#include "node/shell/store/read/read_calls.h"
#include "node/shell/store/stores.h"
#include "node/store/keys/store_key_estimate.h"
#include "node/store/store_view.h"
#include "proto/call/function.h"

enum { SLOW_NICENESS = 10, TRIAL_US = 2000 };

struct job {
    struct post post;
    struct job *next;
    struct loop *from;
    /* Owned by the shard; valid until the result is reported to it. */
    struct script_run *script_run;
    struct store_view *view;
    /* The job is killed once scripts.kills differs from this. */
    unsigned kills;
    struct store_reader reader;
    struct script_cursors cursors;
    struct page_fill fill;
    struct scratch_host *scratch;  /* set only while a command runs */
    bool prefetches;             /* call script_prefetch() before the run */
    /* A read of this job had to wait for the disk. */
    bool blocked;
    instant begun;
    struct libraries_request request;
    struct library_set *libraries; /* NULL: not needed, or not available */
};

struct pool {
    struct scripts *all;
    uv_cond_t more;
    uv_thread_t threads[SCRIPTS_THREADS];
    unsigned n_threads;
    unsigned jobs;               /* queued or running */
    struct job *first, **last;
};

struct scripts {
    uv_mutex_t lock;
    struct pool quick, slow;
    struct script_memory memory;
    bool stopped;
    atomic_uint kills;
    struct sources *sources;
    struct subscribers *subscribers;
    struct libraries *libraries;
    struct per_loop {
        struct inline_scripts *scripts; /* made when it is first needed */
        bool ran;
        /* Prefetch for scripts until this time, because a recent one waited for
         * the disk. */
        instant cold_until;
    } loops[LOOPS_MAX];                 /* each is used by its loop only */
};

static void pool_init(struct pool *p, struct scripts *all)
{
    if (uv_cond_init(&p->more))
        node_die("scripts", "cannot make a condition");
    p->all = all;
    p->last = &p->first;
}

struct scripts *scripts_new(void)
{
    struct scripts *s = xcalloc(1, sizeof *s);

    if (uv_mutex_init(&s->lock))
        node_die("scripts", "cannot make a lock");
    s->memory = memory_for_scripts(budget(BUDGET_SCRIPTS));
    assert(s->memory.threads <= SCRIPTS_THREADS);
    pool_init(&s->quick, s);
    pool_init(&s->slow, s);
    s->sources = sources_new(budget(BUDGET_SCRIPT_SOURCES));
    s->libraries = libraries_new();
    s->subscribers =
        subscribers_new(budget(BUDGET_SUBSCRIPTIONS) / 2, uv_hrtime());
    return s;
}

struct sources *scripts_sources(const struct scripts *s)
{
    return s->sources;
}

struct subscribers *scripts_subscribers(const struct scripts *s)
{
    return s->subscribers;
}

struct libraries *scripts_libraries(const struct scripts *s)
{
    return s->libraries;
}

static void job_free(struct job *j)
{
    library_set_unref(j->libraries);
    page_fill_release(&j->fill);
    free(j);
}

/* ---- on the threads ---- */

static enum status read_record(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size)
{
    struct job *j = arg;
    struct read_batches *batches = j->reader.batches;

    /* Batching cache misses means rolling the command back and rerunning it.
     * Stop that after a write: rolled-back writes would still count toward the
     * script's memory. */
    if (!j->scratch || scratch_host_wrote(j->scratch))
        batches->in_order = true;
    return store_reader_read(&j->reader, key, want, record, size);
}

/* Runs one Redis command for a script. If it misses the cache, it is rolled
 * back, and rerun after its missing records are prefetched. */
static enum status run_command(void *arg, struct script_context *c,
                               const struct call_words *w, uint32_t chance,
                               struct buf *answer)
{
    struct job *j = arg;
    struct read_batches *batches = j->reader.batches;
    unsigned kept = 0; /* records that earlier attempts have already read */
    enum status st;

    read_batches_reset(batches);
    j->scratch = c->scratch;
    do {
        batches->run.before = kept;
        st = scratch_host_run(c->scratch, w, chance, c->clock_ms, answer);
        kept = batches->run.before;
    } while (st != STATUS_OK && st != STATUS_NOT_MET &&
             read_batches_next(batches, j->view));
    j->scratch = NULL;
    return batches->run.missed ? STATUS_UNAVAILABLE : st;
}

static enum status walk(void *arg, struct slice lower, struct slice upper,
                        scratch_host_record *visit, void *visit_arg)
{
    struct job *j = arg;

    return store_reader_walk(&j->reader, lower, upper, visit, visit_arg);
}

static uint32_t draw(void *arg, uint32_t keyspace, uint32_t chance,
                     struct buf *name)
{
    const struct job *j = arg;

    return store_peek_key(j->view, keyspace, chance, name).gap;
}

static uint64_t spent_ms(void *arg)
{
    const struct job *j = arg;

    return instant_since(node_now(), j->begun).ms;
}

static bool killed(void *arg)
{
    const struct job *j = arg;

    return atomic_load(&j->from->node->scripts->kills) != j->kills ||
           (j->script_run->cancelled && *j->script_run->cancelled);
}

static void query(void *arg, struct script_context *c,
                  const struct slice *words, uint32_t n, struct buf *answer)
{
    const struct job *j = arg;

    script_query_run(j->from, c, words, n, answer);
}

static void work(struct job *j, struct interpreter *lua)
{
    const struct script_memory *memory = &j->from->node->scripts->memory;
    struct script_context_tools tools = {.read = read_record,
                                         .walk = walk,
                                         .draw = draw,
                                         .arg = j,
                                         .cursors = j->cursors,
                                         .spent_ms = spent_ms,
                                         .killed = killed,
                                         .query = query,
                                         .run_command = run_command,
                                         .lua_max = memory->lua,
                                         .scratch_max = memory->scratch};
    struct read_batches batches = {0};

    tools.scope = j->script_run->scope;
    tools.count_subscribers = subscribers_count;
    tools.subscribers = j->from->node->scripts->subscribers;
    interpreter_set_tools(lua, &tools);
    interpreter_use_libraries(lua, j->libraries);
    j->begun = node_now();
    j->reader = store_reader_of(j->view);
    j->reader.batches = &batches;
    j->reader.fill = &j->fill;
    if (instant_reached(j->begun, j->script_run->deadline))
        j->script_run->next = STATUS_TIMEOUT;
    else
        script_run_run(j->script_run, &tools);
    j->blocked = batches.cold;
    j->reader.batches = NULL;
    read_batches_release(&batches);
    store_reader_release(&j->reader);
    store_view_unref(j->view);
}

static struct job *next_job(struct pool *p)
{
    struct job *j = p->first;

    if (j)
        p->first = j->next;
    if (!p->first)
        p->last = &p->first;
    return j;
}

static void serve(void *arg)
{
    struct pool *p = arg;
    struct scripts *s = p->all;
    struct interpreter *lua = interpreter_new();
    struct inline_scripts *trials = NULL;

    if (p == &s->slow) /* on failure, the thread keeps normal priority */
        (void)setpriority(PRIO_PROCESS, (id_t)gettid(), SLOW_NICENESS);
    uv_mutex_lock(&s->lock);
    while (!s->stopped) {
        struct job *j = next_job(p);
        if (!j) {
            uv_cond_wait(&p->more, &s->lock);
            continue;
        }
        uv_mutex_unlock(&s->lock);
        if (j->prefetches) {
            trials = trials ? trials : inline_scripts_new(TRIAL_US);
            script_prefetch(trials, j->script_run, j->view);
        }
        work(j, lua);
        uv_mutex_lock(&s->lock);
        p->jobs--;
        uv_mutex_unlock(&s->lock);
        post_from_afar(j->from, &j->post);
        uv_mutex_lock(&s->lock);
    }
    uv_mutex_unlock(&s->lock);
    inline_scripts_free(trials);
    interpreter_free(lua);
}

/* ---- on the loops ---- */

static struct per_loop *own(const struct loop *l)
{
    return &l->node->scripts->loops[l->index];
}

static void report_result(struct loop *l, struct script_run *r)
{
    const struct event e = {
        .type = EVENT_EVALUATED, .now = node_now(), .evaluated = {r}};

    loop_step(l, &e);
}

static void run_done(struct loop *to, struct post *p)
{
    struct job *j = CONTAINER_OF(p, struct job, post);

    if (j->blocked)
        own(to)->cold_until =
            instant_add(node_now(), MS(INLINE_READS_AFTER_MS));
    to->meter.scripts_on_threads += j->script_run->done;
    report_result(to, j->script_run);
    if (to->stores)
        page_fill_enqueue(stores_page_fill(to), &j->fill);
    job_free(j);
}

/* Queues `j` in its pool. Returns false if no thread can run it. */
static bool enqueue(struct scripts *s, struct job *j)
{
    const uv_thread_options_t options = {UV_THREAD_HAS_STACK_SIZE,
                                         INTERPRETER_STACK_BYTES};
    struct pool *p = j->script_run->slow ? &s->slow : &s->quick;
    bool taken;

    uv_mutex_lock(&s->lock);
    if (!s->stopped && p->jobs >= p->n_threads &&
        p->n_threads < s->memory.threads)
        p->n_threads +=
            !uv_thread_create_ex(&p->threads[p->n_threads], &options, serve, p);
    taken = p->n_threads && !s->stopped;
    if (taken) {
        j->kills = atomic_load(&s->kills);
        *p->last = j;
        p->last = &j->next;
        p->jobs++;
    }
    uv_mutex_unlock(&s->lock);
    uv_cond_signal(&p->more);
    return taken;
}

static void start(struct job *j)
{
    if (j->view && enqueue(j->from->node->scripts, j))
        return;
    store_view_unref(j->view);
    j->script_run->next = STATUS_UNAVAILABLE;
    run_done(j->from, &j->post);
}

static void on_libraries(struct libraries_request *q, struct library_set *set)
{
    struct job *j = CONTAINER_OF(q, struct job, request);

    j->libraries = set;
    start(j);
}

static bool calls_function(const struct script_run *r)
{
    for (unsigned i = 0; i < r->n; i++)
        if (function_is_called(r->tasks[i].operation))
            return true;
    return false;
}

/* Returns false if the run has to go to a thread. */
static bool run_inline(struct loop *l, struct store *store,
                       struct script_run *r)
{
    struct store_reader reader = {.store = store,
                                  .near = stores_inline_reads(l)};
    struct per_loop *p = own(l);
    enum inline_outcome outcome;
    uint64_t began_us;

    if (l->node->o.script_threads_only ||
        instant_reached(node_now(), r->deadline))
        return false;
    if (!p->scripts) {
        p->scripts = inline_scripts_new(INLINE_SCRIPTS_BATCH_US);
        inline_scripts_use(p->scripts, l->node->scripts->subscribers);
    }
    began_us = node_now_us().us;
    outcome =
        inline_scripts_run(p->scripts, r, began_us, store_reader_read, &reader);
    read_queue_charge(l->shard, node_now_us().us - began_us);
    store_reader_release(&reader);
    l->meter.script_fallbacks += outcome == INLINE_ABORTED;
    if (outcome != INLINE_DONE)
        return false;
    l->meter.scripts_on_loop += r->done;
    p->ran = true;
    report_result(l, r);
    return true;
}

bool scripts_ran_inline(struct loop *l)
{
    if (!own(l)->ran)
        return false;
    own(l)->ran = false;
    return true;
}

void scripts_turn(struct loop *l)
{
    if (own(l)->scripts)
        inline_scripts_turn(own(l)->scripts);
}

static void set_message_scope(struct loop *l, struct script_run *r)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->message_scope)
            r->scope = l->node->o.doors[i]->message_scope(l, r->keyspace);
}

void scripts_evaluate(struct loop *l, const struct effect *e)
{
    struct store *store = stores_find(l, e->group);
    struct job *j;

    set_message_scope(l, e->evaluate.script_run);
    if (store && run_inline(l, store, e->evaluate.script_run))
        return;
    j = xmalloc(sizeof *j);
    *j = (struct job){.post.run = run_done,
                      .from = l,
                      .script_run = e->evaluate.script_run,
                      .view = store ? store_view_take(store) : NULL,
                      .request.done = on_libraries};
    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->cursors)
            l->node->o.doors[i]->cursors(l, j->script_run->keyspace,
                                         &j->cursors);
    j->prefetches = !j->script_run->slow && !j->script_run->remote &&
                    (stores_are_cold(l) ||
                     !instant_reached(node_now(), own(l)->cold_until));
    if (j->view && calls_function(j->script_run))
        libraries_confirm(l->node->scripts->libraries, l, &j->request);
    else
        start(j);
}

unsigned scripts_kill(struct scripts *s)
{
    unsigned n;

    uv_mutex_lock(&s->lock);
    n = s->slow.jobs;
    atomic_fetch_add(&s->kills, 1);
    uv_mutex_unlock(&s->lock);
    return n;
}

static void pool_stop(struct pool *p)
{
    struct job *j;

    uv_cond_broadcast(&p->more);
    for (unsigned i = 0; i < p->n_threads; i++)
        uv_thread_join(&p->threads[i]);
    p->n_threads = 0;
    while ((j = next_job(p))) {
        store_view_unref(j->view);
        job_free(j);
    }
}

void scripts_stop(struct scripts *s)
{
    struct libraries_request *q = libraries_stop(s->libraries);

    while (q) {
        struct job *j = CONTAINER_OF(q, struct job, request);
        q = q->next;
        store_view_unref(j->view);
        job_free(j);
    }
    uv_mutex_lock(&s->lock);
    s->stopped = true;
    atomic_fetch_add(&s->kills, 1);
    uv_mutex_unlock(&s->lock);
    pool_stop(&s->quick);
    pool_stop(&s->slow);
    for (unsigned i = 0; i < LOOPS_MAX; i++) {
        inline_scripts_free(s->loops[i].scripts);
        s->loops[i].scripts = NULL;
    }
}
