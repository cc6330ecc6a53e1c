/* spill.c - see spill.h. */
#include "node/machine/host/spill.h"

#include <stdatomic.h>

#include "proto/base/alloc_hook.h"

static struct spill_host host;
static atomic_size_t reserved; /* the sum of all spill.reserved */
static _Thread_local struct spill *current;

/* Measures the room. Returns true if a block of `size` bytes must spill. */
static bool check(struct spill *s, size_t size)
{
    const size_t large = size >= SPILL_CHECK_BYTES ? size : 0;
    const size_t taken = atomic_fetch_add(&reserved, large) + SPILL_CHECK_BYTES;
    const size_t room = host.room();

    s->unchecked = 0;
    s->on = taken > room;
    if (taken + large > room) {
        atomic_fetch_sub(&reserved, large);
        return true;
    }
    s->reserved += large;
    return false;
}

/* Not inline, so that the usual allocation saves no registers for it. */
__attribute__((noinline)) static void *try_spill(struct spill *s, void *old,
                                                 size_t size)
{
    void *block;

    if (s->unchecked >= SPILL_CHECK_BYTES && !check(s, size))
        return NULL;
    block = host.allocate(old, size ? size : 1);
    if (!block)
        s->on = false; /* try again at the next check */
    return block;
}

static void *allocate(void *old, size_t size)
{
    struct spill *s = current;

    if (!s)
        return NULL;
    s->unchecked += size;
    return s->unchecked >= SPILL_CHECK_BYTES || s->on ? try_spill(s, old, size)
                                                      : NULL;
}

void spill_start(struct spill_host with)
{
    host = with;
    alloc_hook = allocate;
}

/* Nested work continues the count of the work around it, and hands it back. The
 * many small calls of one transaction would otherwise never be measured. */
static void switch_to(struct spill *s)
{
    if (s && current) {
        s->unchecked = current->unchecked;
        s->on = current->on;
    }
    current = s;
}

void spill_enter(struct spill *s)
{
    s->outer = current;
    switch_to(s);
}

void spill_leave(const struct spill *s)
{
    if (current == s)
        switch_to(s->outer);
}

void spill_end(struct spill *s)
{
    spill_leave(s);
    if (s->reserved)
        atomic_fetch_sub(&reserved, s->reserved);
    *s = (struct spill){0};
}
