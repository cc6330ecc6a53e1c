/* program.c - see program.h. */
#include "tests/sim/library/program.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <ucontext.h>
#include <uv.h>

#include "rpc/net/descriptors.h"

enum {
    STACK_BYTES = 256 << 10,
    ENDED_MS = 60000,
    WORDS_MAX = 12,
    TEXT_BYTES = 100,
    TEXTS = 8,
};

struct coroutine {
    ucontext_t own, caller;
    uint8_t stack[STACK_BYTES];
};

struct pending_call {
    struct program *program;
    program_on_reply *on_reply;
    uint64_t tag, began;
};

struct library library;

/* ---- clocks ---- */

int read_real_clock(clockid_t clock,
                    struct timespec *out) __asm__("__real_clock_gettime");
__typeof__(read_real_clock) read_virtual_clock __asm__("__wrap_clock_gettime");
int read_virtual_clock(clockid_t clock, struct timespec *out)
{
    uint64_t ms;

    if (library.running)
        ms = clock == CLOCK_REALTIME
                 ? cluster_wall(&apps.trial->c, apps.trial->c.nodes)
                 : sim_now(NULL).ms;
    else if (clock == CLOCK_MONOTONIC ||
             !(ms = host_clock_ms(clock == CLOCK_REALTIME)))
        return read_real_clock(clock, out);
    *out = (struct timespec){(time_t)(ms / 1000), (long)(ms % 1000) * 1000000};
    return 0;
}

bool clocks_have_jumped(void)
{
    return apps.trial->faults.count[FAULT_clock];
}

/* ---- the event loop ---- */

void program_enter(struct program *p)
{
    library.running = p;
    if (p->host)
        host_program_enter(p->host);
}

static task_fn wake;

static void wake_in(struct program *p, uint64_t ms)
{
    const uint64_t at = MAX_OF(app_now() + ms, p->paused_until);

    if (at >= p->wake_at)
        return;
    p->wake_at = at;
    cluster_later(&apps.trial->c, NULL, at - app_now(), wake, p);
}

static void wake(struct cluster *c, struct sim_loop *l UNUSED, void *arg,
                 bool dropped)
{
    struct program *p = arg;

    if (dropped || p->closed || c->now != p->wake_at)
        return;
    p->wake_at = UINT64_MAX;
    if (p->paused_until > c->now) {
        wake_in(p, 0);
        return;
    }
    program_enter(p);
    if (p->coroutine)
        swapcontext(&p->coroutine->caller, &p->coroutine->own);
    else
        host_program_turn(p->host, sockets_poll, p);
    if (p->next_pause_ms)
        program_pause(p, p->next_pause_ms);
    p->next_pause_ms = 0;
    program_arm(p);
}

void program_arm(struct program *p)
{
    instant due;

    if (p->closed || !p->host)
        return;
    due = host_wake_at(p->host);
    if (sockets_are_ready(p) || p->paused_until > app_now())
        wake_in(p, 0);
    else if (due.ms != INSTANT_NEVER.ms)
        wake_in(p, instant_since(due, sim_now(NULL)).ms);
}

void program_flush(struct program *p)
{
    if (!p->coroutine)
        wake_in(p, 0);
}

void program_pause(struct program *p, unsigned ms)
{
    p->paused_until = MAX_OF(p->paused_until, app_now() + ms);
    cluster_say(&apps.trial->c, "program %u pauses for %u ms", p->number, ms);
}

void program_pause_after_sending(struct program *p, unsigned ms)
{
    p->next_pause_ms = ms;
}

/* ---- sessions ---- */

static void yield(struct program *p)
{
    swapcontext(&p->coroutine->own, &p->coroutine->caller);
}

void program_sleep(struct program *p, unsigned ms)
{
    p->paused_until = MAX_OF(p->paused_until, app_now() + 1 + ms);
    wake_in(p, 0);
    yield(p);
}

__typeof__(descriptors_loop_init)
    init_session_loop __asm__("__wrap_descriptors_loop_init");
int init_session_loop(uv_loop_t *loop)
{
    library.running->host = host_program_new(loop);
    return 0;
}

/* Only sessions call this. The simulation goes on while they would block. */
int uv_run(uv_loop_t *loop UNUSED, uv_run_mode mode)
{
    struct program *p = library.running;

    host_program_turn(p->host, sockets_poll, p);
    if (mode != UV_RUN_NOWAIT && host_has_handles(p->host)) {
        yield(p);
        host_program_turn(p->host, sockets_poll, p);
    }
    return host_has_handles(p->host);
}

/* ---- replies ---- */

bool program_outcome(struct program *p, uint64_t began, enum coat_status status,
                     const char *detail)
{
    uint64_t *hash = &apps.trial->c.hash;
    const bool answered = status == COAT_OK || status == COAT_NOT_FOUND ||
                          status == COAT_NOT_MET || status == COAT_FENCED;

    *hash = (*hash ^ status ^ app_now() << 8) * 0x100000001b3u;
    *p->replies += answered;
    if (answered)
        return true;
    cluster_say(&apps.trial->c, "program %u: %s: %s", p->number,
                coat_status_name(status), detail);
    /* Writes without ids can overtake each other, and are not repeated. */
    if (began >= library.calm_from && !p->at_most_once)
        app_fail("program %u gets an error without a fault: %s: %s", p->number,
                 coat_status_name(status), detail);
    if (coat_status_retry(status) == COAT_RETRY_NO)
        app_fail("program %u gets an unexpected error: %s: %s", p->number,
                 coat_status_name(status), detail);
    return false;
}

void *program_call(struct program *p, program_on_reply *on_reply, uint64_t tag)
{
    struct pending_call *c = xmalloc(sizeof *c);

    *c = (struct pending_call){p, on_reply, tag, app_now()};
    p->pending++;
    return c;
}

void program_replied(const struct coat_reply *r, void *user)
{
    const struct pending_call c = *(struct pending_call *)user;

    free(user);
    c.program->pending--;
    cluster_say(&apps.trial->c,
                "program %u: call %llu of %llu ms ago: %s, version %llu, %u "
                "attempts",
                c.program->number, (unsigned long long)c.tag,
                (unsigned long long)(app_now() - c.began),
                coat_status_name(r->status), (unsigned long long)r->version,
                r->attempts);
    apps.trial->c.hash ^= r->version + r->attempts;
    program_outcome(c.program, c.began, r->status, r->detail);
    if (c.on_reply)
        c.on_reply(c.program, r, c.tag);
}

/* ---- requests ---- */

void program_submitted(enum coat_status status)
{
    if (status)
        app_fail("the library refuses a request: %s", coat_status_name(status));
}

void program_run(struct program *p, program_on_reply *on_reply, uint64_t tag,
                 const char *format, ...)
{
    struct coat_bytes words[WORDS_MAX];
    char text[TEXT_BYTES];
    va_list args;
    size_t n = 0;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    cluster_say(&apps.trial->c, "program %u runs %s", p->number, text);
    for (const char *at = text; *at; at += strspn(at, " ")) {
        assert(n < WORDS_MAX);
        words[n] = COAT_BYTES(at, strcspn(at, " "));
        at += words[n++].size;
    }
    program_submitted(
        coat_run(p->client, words, n, NULL, THEN(p, on_reply, tag)));
}

struct coat_call program_options(void)
{
    struct coat_call how = {.lane = app_draw(3)};

    if (library.calm_from == UINT64_MAX && app_draw(2))
        how.timeout = 20 + app_draw(600);
    return how;
}

struct coat_bytes text_of(const char *format, ...)
{
    static char texts[TEXTS][TEXT_BYTES];
    static unsigned used;
    char *text = texts[used++ % TEXTS];
    va_list args;

    va_start(args, format);
    vsnprintf(text, TEXT_BYTES, format, args);
    va_end(args);
    return COAT_STR(text);
}

unsigned number_in(struct coat_bytes text)
{
    const char *digits = text.data;
    unsigned n = 0;

    for (size_t i = 0; i < text.size; i++)
        n = digits[i] >= '0' && digits[i] <= '9'
                ? n * 10 + (unsigned)(digits[i] - '0')
                : 0;
    return n;
}

/* ---- life ---- */

/* The operator may remove any one node, so faults need several endpoints. */
static struct coat_options draw_options(struct program *p, struct buf *text)
{
    const struct cluster *c = &apps.trial->c;
    const unsigned first = app_draw(c->o.nodes);
    const unsigned n = apps.faults || app_draw(2) ? c->o.nodes : 1;
    struct coat_options o = COAT_OPTIONS;

    for (unsigned i = 0; i < n; i++) {
        struct coat_bytes one = text_of(NODES_NATIVE_ADDRESS,
                                        c->nodes[(first + i) % c->o.nodes].id);
        buf_append(text, one.data, one.size);
        buf_u8(text, i + 1 < n ? ',' : 0);
    }
    o.endpoints = (const char *)text->data;
    o.connections_per_node = 1 + app_draw(2);
    o.keyspace = p->workload->keyspace;
    o.at_most_once = p->at_most_once;
    return o;
}

static void run_session(void)
{
    struct program *p = library.running;
    char error[COAT_ERROR_MAX];
    struct buf endpoints = {0};
    const struct coat_options o = draw_options(p, &endpoints);

    while (!(p->session = coat_connect(&o, error, sizeof error)))
        program_outcome(p, app_now(), COAT_CONNECTION, error);
    buf_release(&endpoints);
    while (apps.loading) {
        p->workload->step(p);
        program_sleep(p, app_pause(p->workload->pause_ms));
    }
    coat_disconnect(p->session);
    p->closed = true;
    p->pending--;
}

static void start_session(struct program *p)
{
    struct coroutine *c = p->coroutine = xmalloc(sizeof *c);

    getcontext(&c->own);
    c->own.uc_stack = (stack_t){.ss_sp = c->stack, .ss_size = sizeof c->stack};
    c->own.uc_link = &c->caller;
    makecontext(&c->own, run_session, 0);
    p->pending++;
    wake_in(p, 1);
}

static void step(struct cluster *c, struct sim_loop *l UNUSED, void *arg,
                 bool dropped)
{
    struct program *p = arg;

    if (dropped || !apps.loading)
        return;
    cluster_later(c, NULL, app_pause(p->workload->pause_ms), step, p);
    if (p->paused_until > c->now)
        return;
    program_enter(p);
    p->workload->step(p);
    if (coat_outstanding(p->client))
        program_flush(p);
    program_arm(p);
}

static void start_client(struct program *p)
{
    uv_loop_t *loop = xcalloc(1, sizeof *loop);
    char error[COAT_ERROR_MAX];
    struct buf endpoints = {0};
    const struct coat_options o = draw_options(p, &endpoints);

    library.running = p;
    p->host = host_program_new(loop);
    p->client = coat_client_new(loop, &o, error, sizeof error);
    if (!p->client)
        app_fail("%s", error);
    buf_release(&endpoints);
    cluster_later(&apps.trial->c, NULL, 1, step, p);
}

struct program *programs_add(const struct workload *w, uint64_t *replies)
{
    for (unsigned i = w->programs; i-- > 0;) {
        struct program *p = xmalloc(sizeof *p), *next = library.programs;
        *p = (struct program){.workload = w, .index = i, .next = next,
                              .number = next ? next->number + 1 : 1,
                              .replies = replies, .wake_at = UINT64_MAX};
        p->delay_ms = app_draw(4);
        p->at_most_once = w->may_lack_ids && i && !app_draw(5);
        library.programs = p;
        if (i >= w->programs - w->sessions)
            start_session(p);
        else
            start_client(p);
    }
    return library.programs;
}

void program_wait(struct program *p)
{
    const uint64_t end = app_now() + ENDED_MS;

    program_flush(p);
    for (; p->pending; trial_run(apps.trial, 5))
        if (app_now() >= end)
            app_fail("%u calls of program %u never end", p->pending, p->number);
    program_enter(p);
}

static void on_closed(void *program)
{
    struct program *p = program;

    p->closed = true;
    p->pending--;
}

void programs_close(void)
{
    for (struct program *p = library.programs; p; p = p->next) {
        if (p->closed)
            continue;
        program_enter(p);
        p->pending++;
        coat_client_close(p->client, on_closed, p);
        program_wait(p);
        if (host_has_handles(p->host))
            app_fail("program %u has handles after its close", p->number);
    }
}
