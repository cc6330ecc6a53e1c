/* pause.c - see pause.h. */
#include "node/machine/pause.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#include "proto/base/macros.h"

#if defined(__has_feature)
#define HAS_FEATURE(name) __has_feature(name)
#else
#define HAS_FEATURE(name) 0
#endif
#if defined(__SANITIZE_ADDRESS__) || HAS_FEATURE(address_sanitizer)
#define WITH_ASAN
#include <sanitizer/asan_interface.h>
#elif defined(__SANITIZE_THREAD__) || HAS_FEATURE(thread_sanitizer)
#define WITH_TSAN
#include <sanitizer/tsan_interface.h>
#endif

enum { GUARD_BYTES = 64 << 10, STACK_BYTES = 1 << 20 };

struct context {
    ucontext_t registers;
    const void *stack; /* these three are for the sanitizers */
    size_t stack_bytes;
    void *fiber;
};

/* One mapping holds guard pages, the stack and then this. */
struct coroutine {
    struct context own, caller;
    void (*run)(void *arg); /* NULL once it has returned */
    void *arg;
};

enum { MAPPED_BYTES = GUARD_BYTES + STACK_BYTES + sizeof(struct coroutine) };

_Thread_local unsigned pause_steps_left;
_Thread_local bool pause_cancelled;
static _Thread_local struct coroutine *running, *spare;

static void switch_context(struct context *from, struct context *to)
{
#ifdef WITH_ASAN
    /* ASan warns about swapcontext(), even with these annotations. */
    volatile bool resumed = false;

    getcontext(&from->registers);
    if (!resumed) {
        resumed = true;
        __sanitizer_start_switch_fiber(&from->fiber, to->stack,
                                       to->stack_bytes);
        setcontext(&to->registers);
    }
    __sanitizer_finish_switch_fiber(from->fiber, &to->stack, &to->stack_bytes);
#else
#ifdef WITH_TSAN
    from->fiber = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(to->fiber, 0);
#endif
    if (swapcontext(&from->registers, &to->registers))
        abort();
#endif
}

static void coroutine_main(void)
{
    struct coroutine *c = running;

#ifdef WITH_ASAN
    __sanitizer_finish_switch_fiber(NULL, &c->caller.stack,
                                    &c->caller.stack_bytes);
#endif
    for (;;) {
        c->run(c->arg);
        c->run = NULL;
        switch_context(&c->own, &c->caller);
    }
}

/* Aborts without memory, like xmalloc(). */
static struct coroutine *coroutine_new(void)
{
    char *const base = mmap(NULL, MAPPED_BYTES, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    struct coroutine *const c = (void *)(base + GUARD_BYTES + STACK_BYTES);

    if (base == MAP_FAILED || mprotect(base, GUARD_BYTES, PROT_NONE) ||
        getcontext(&c->own.registers))
        abort();
    c->own.stack = c->own.registers.uc_stack.ss_sp = base + GUARD_BYTES;
    c->own.stack_bytes = c->own.registers.uc_stack.ss_size = STACK_BYTES;
    makecontext(&c->own.registers, coroutine_main, 0);
#ifdef WITH_TSAN
    c->own.fiber = __tsan_create_fiber(0);
#endif
    return c;
}

static void coroutine_free(struct coroutine *c)
{
    char *base = (char *)c - STACK_BYTES - GUARD_BYTES;

#if defined(WITH_ASAN)
    __asan_unpoison_memory_region(base, MAPPED_BYTES);
#elif defined(WITH_TSAN)
    __tsan_destroy_fiber(c->own.fiber);
#endif
    munmap(base, MAPPED_BYTES);
}

void pause_now(void)
{
    switch_context(&running->own, &running->caller);
}

void pause_copy_large(void *to, const void *from, size_t size)
{
    const bool backwards = (uintptr_t)to - (uintptr_t)from < size;

    for (size_t done = 0, n; done < size; done += n) {
        n = MIN_OF(size - done, (size_t)PAUSE_COPY_BYTES);
        const size_t at = backwards ? size - done - n : done;
        pause_point(n / PAUSE_STEP_BYTES);
        memmove((char *)to + at, (const char *)from + at, n);
    }
}

void pause_append_large(struct buf *b, struct slice bytes)
{
    /* realloc() would move the contents without a pause. */
    if (b->size > PAUSE_COPY_BYTES && b->cap - b->size < bytes.size) {
        struct buf larger = {0};
        buf_reserve(&larger, b->size + bytes.size);
        pause_copy_large(buf_grow(&larger, b->size), b->data, b->size);
        buf_release(b);
        *b = larger;
    }
    pause_copy_large(buf_grow(b, bytes.size), bytes.data, bytes.size);
}

struct blob *pause_blob_copy(struct slice bytes)
{
    struct blob *b = blob_new(bytes.size);

    if (bytes.size)
        pause_copy(b->data, bytes.data, bytes.size);
    return b;
}

/* Returns true if the call has returned. `steps` 0 lets it do so. */
static bool resume(struct pause *p, unsigned steps)
{
    struct coroutine *c = p->suspended;

    assert(!running);
    running = c;
    pause_steps_left = steps;
    switch_context(&c->caller, &c->own);
    running = NULL;
    p->total += c->run ? steps : steps - pause_steps_left;
    p->used = c->run ? 0 : p->interval - pause_steps_left;
    pause_steps_left = 0;
    if (c->run)
        return false;
    if (spare)
        coroutine_free(spare);
    spare = c;
    p->suspended = NULL;
    return true;
}

bool pause_run(struct pause *p, void (*run)(void *arg), void *arg)
{
    if (!p->interval) {
        run(arg);
        return true;
    }
    if (!p->suspended) {
        p->suspended = spare ? spare : coroutine_new();
        spare = NULL;
        p->suspended->run = run;
        p->suspended->arg = arg;
    }
    assert(p->used < p->interval);
    return resume(p, p->interval - p->used);
}

void pause_cancel(struct pause *p)
{
    if (!p->suspended)
        return;
    pause_cancelled = true;
    (void)resume(p, 0);
    pause_cancelled = false;
    p->used = 0;
}
