/* host_uv.c - libuv's timers and idle handles, on the virtual clock. */
#include "tests/sim/redis/host_private.h"

#include <assert.h>

static int add(uv_loop_t *loop, uv_handle_t *uv)
{
    struct host *h = loop->data;

    assert(h->n_handles < HOST_HANDLES_MAX);
    uv->loop = loop;
    h->handles[h->n_handles++] = (struct host_handle){.uv = uv};
    return 0;
}

/* Replaces the state of a handle. */
static int set(void *handle, struct host_handle state)
{
    uv_handle_t *uv = handle;
    struct host *h = uv->loop->data;
    unsigned i = 0;

    while (i < h->n_handles && h->handles[i].uv != uv)
        i++;
    assert(i < h->n_handles);
    state.uv = uv;
    h->handles[i] = state;
    return 0;
}

int uv_timer_init(uv_loop_t *loop, uv_timer_t *handle)
{
    return add(loop, (uv_handle_t *)handle);
}

int uv_timer_start(uv_timer_t *handle, uv_timer_cb cb, uint64_t timeout,
                   uint64_t repeat)
{
    return set(handle,
               (struct host_handle){.on_timer = cb, .repeat_ms = repeat,
                                    .due = {node_now().ms + timeout}});
}

int uv_timer_stop(uv_timer_t *handle)
{
    return set(handle, (struct host_handle){0});
}

int uv_idle_init(uv_loop_t *loop, uv_idle_t *idle)
{
    return add(loop, (uv_handle_t *)idle);
}

int uv_idle_start(uv_idle_t *idle, uv_idle_cb cb)
{
    return set(idle, (struct host_handle){.on_idle = cb});
}

int uv_idle_stop(uv_idle_t *idle)
{
    return set(idle, (struct host_handle){0});
}

void uv_close(uv_handle_t *handle, uv_close_cb close_cb)
{
    assert(close_cb);
    set(handle, (struct host_handle){.on_close = close_cb});
}

void uv_unref(uv_handle_t *handle UNUSED)
{
}

uint64_t uv_hrtime(void)
{
    return node_now().ms * 1000000;
}

void host_uv_run(struct host *h)
{
    instant now = node_now();

    for (unsigned i = 0; i < h->n_handles; i++) {
        struct host_handle *x = &h->handles[i];
        uv_timer_cb on_timer = x->on_timer;
        if (!on_timer || !instant_reached(now, x->due))
            continue;
        x->due = instant_add(now, MS(x->repeat_ms));
        if (!x->repeat_ms)
            x->on_timer = NULL;
        on_timer((uv_timer_t *)x->uv);
    }
    for (unsigned i = 0; i < h->n_handles; i++)
        if (h->handles[i].on_idle)
            h->handles[i].on_idle((uv_idle_t *)h->handles[i].uv);
    for (unsigned i = h->n_handles; i-- > 0;) {
        struct host_handle x = h->handles[i];
        if (!x.on_close)
            continue;
        h->handles[i] = h->handles[--h->n_handles];
        x.on_close(x.uv);
    }
}

instant host_wake_at(const struct host *h)
{
    instant due = INSTANT_NEVER;

    for (unsigned i = 0; i < h->n_handles; i++)
        if (h->handles[i].on_timer || h->handles[i].on_idle)
            due = instant_min(due, h->handles[i].due);
    return due;
}
