/* host_uv.c - libuv's loop and its handles, on the virtual clock. */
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
    const struct host *h = handle->loop->data;
    uint64_t now = h->sim ? node_now().ms : uv_now(h->uv);

    handle->timer_cb = cb;
    handle->repeat = repeat;
    return set(handle, (struct host_handle){.on_timer = cb, .repeat_ms = repeat,
                                            .due = {now + timeout}});
}

int uv_timer_again(uv_timer_t *handle)
{
    return uv_timer_start(handle, handle->timer_cb, handle->repeat,
                          handle->repeat);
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

int uv_prepare_init(uv_loop_t *loop, uv_prepare_t *prepare)
{
    return add(loop, (uv_handle_t *)prepare);
}

int uv_prepare_start(uv_prepare_t *prepare, uv_prepare_cb cb)
{
    return set(prepare, (struct host_handle){.on_prepare = cb});
}

int uv_check_init(uv_loop_t *loop, uv_check_t *check)
{
    return add(loop, (uv_handle_t *)check);
}

/* The only check handle repeats what the prepare handle does. */
int uv_check_start(uv_check_t *check UNUSED, uv_check_cb cb UNUSED)
{
    return 0;
}

/* There is no other thread to send it. */
int uv_async_init(uv_loop_t *loop, uv_async_t *async, uv_async_cb cb UNUSED)
{
    return add(loop, (uv_handle_t *)async);
}

/* A session's pulse ends its poll soon enough. */
int uv_async_send(uv_async_t *async UNUSED)
{
    return 0;
}

static void on_closed(uv_handle_t *handle UNUSED)
{
}

void uv_close(uv_handle_t *handle, uv_close_cb close_cb)
{
    set(handle,
        (struct host_handle){.on_close = close_cb ? close_cb : on_closed});
}

void uv_update_time(uv_loop_t *loop)
{
    loop->time = node_now().ms;
}

int uv_loop_close(uv_loop_t *loop)
{
    return host_has_handles(loop->data) ? UV_EBUSY : 0;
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
        if (h->handles[i].on_timer || h->handles[i].on_idle ||
            (h->handles[i].on_close && !h->sim)) /* a node's tick comes soon */
            due = instant_min(due, h->handles[i].due);
    return due;
}

/* ---- programs ---- */

struct host *host_program_new(uv_loop_t *loop)
{
    struct host *h = xcalloc(1, sizeof *h);

    h->uv = loop;
    loop->data = h;
    host_enter(h);
    uv_update_time(loop);
    return h;
}

void host_program_enter(struct host *h)
{
    host_enter(h);
}

void host_uv_prepare(struct host *h)
{
    for (unsigned i = 0; i < h->n_handles; i++)
        if (h->handles[i].on_prepare)
            h->handles[i].on_prepare((uv_prepare_t *)h->handles[i].uv);
}

void host_program_turn(struct host *h, void (*poll)(void *arg), void *arg)
{
    host_enter(h);
    uv_update_time(h->uv);
    host_uv_run(h);
    host_uv_prepare(h);
    poll(arg);
    host_uv_prepare(h);
}

bool host_has_handles(const struct host *h)
{
    return h->n_handles;
}
