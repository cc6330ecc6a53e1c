/* host_scripts.c - the shell's scripts.h without threads. Lua and the function
 * libraries are real. Only the steps of its commands make a script take time,
 * as they do when an entry is applied. */
#include "tests/sim/redis/host_private.h"

#include <limits.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/front/doors.h"
#include "node/machine/pause.h"
#include "node/script/interpreter.h"
#include "node/script/sources.h"
#include "node/script/subscribers.h"
#include "node/shell/scripts/libraries.h"
#include "node/shell/scripts/scripts.h"
#include "proto/call/function.h"

struct scripts {
    struct sources *sources;
    struct subscribers *subscribers;
    struct libraries *libraries;
    struct interpreter *lua;
};

struct job {
    struct libraries_request request;
    struct host *host;
    struct script_run *run;
    struct script_context_tools tools;
};

struct scripts *scripts_new(void)
{
    struct scripts *s = xmalloc(sizeof *s);

    s->sources = sources_new(budget(BUDGET_SCRIPT_SOURCES));
    s->subscribers =
        subscribers_new(budget(BUDGET_SUBSCRIPTIONS) / 2, uv_hrtime());
    s->libraries = libraries_new();
    s->lua = interpreter_new();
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

unsigned scripts_kill(struct scripts *s UNUSED)
{
    return 0;
}

static uint64_t step_ns; /* of the running job's cluster */

static uint64_t spent_ms(void *arg UNUSED)
{
    return (UINT_MAX - pause_steps_left) * step_ns / 1000000;
}

static bool killed(void *arg UNUSED)
{
    return false;
}

static void run_job(struct libraries_request *q, struct library_set *libraries)
{
    struct job *j = CONTAINER_OF(q, struct job, request);
    struct scripts *s = j->host->loop->node->scripts;

    j->tools.spent_ms = spent_ms;
    j->tools.killed = killed;
    j->tools.scope = j->run->scope;
    j->tools.count_subscribers = subscribers_count;
    j->tools.subscribers = s->subscribers;
    interpreter_set_tools(s->lua, &j->tools);
    interpreter_use_libraries(s->lua, libraries);
    step_ns = sim_step_ns(j->host->sim);
    pause_steps_left = step_ns ? UINT_MAX : 0; /* counts, but never pauses */
    if (instant_reached(node_now(), j->run->deadline))
        j->run->next = STATUS_TIMEOUT;
    else
        script_run_run(j->run, &j->tools);
    sim_evaluated(j->host->sim, j->run, j->tools.arg, spent_ms(NULL));
    pause_steps_left = 0;
    library_set_unref(libraries);
    free(j);
}

void host_evaluate(struct host *h, struct script_run *run,
                   const struct script_context_tools *tools)
{
    struct loop *l = host_enter(h);
    struct job *j = xmalloc(sizeof *j);

    *j = (struct job){{.done = run_job}, h, run, *tools};
    run->scope = redis_frontend.message_scope(l, run->keyspace);
    redis_frontend.cursors(l, run->keyspace, &j->tools.cursors);
    for (unsigned i = 0; i < run->n; i++)
        if (function_is_called(run->tasks[i].operation)) {
            libraries_confirm(l->node->scripts->libraries, l, &j->request);
            return;
        }
    run_job(&j->request, NULL);
}
