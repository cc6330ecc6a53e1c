/* conn_input.c - the buffer for input that was read but not yet delivered.
 *
 * Usually this is a spare buffer of the connection set. Growing a buffer costs
 * as much as reading the data, so a large message gets a full-size allocation
 * once an eighth of it has arrived and its reservation allows. The recipient
 * may keep that memory (conn_memory) instead of copying from it. */
#include <assert.h>

#include "rpc/conn_private.h"

enum { LARGE = 16 * READ_SIZE };

static void release(struct conn *c)
{
    if (c->memory)
        blob_unref(c->memory);
    else
        buf_release(&c->in);
    c->memory = NULL;
    c->in = (struct buf){0};
}

void conn_input_drop(struct conn *c)
{
    release(c);
}

void conn_input_return(struct conn *c)
{
    if (c->memory)
        release(c);
    else
        conn_set_return(c->set, &c->in);
}

/* Moves the input to the larger buffer `to`, backed by `memory` if not NULL. */
static void move(struct conn *c, struct buf to, struct blob *memory)
{
    buf_append(&to, c->in.data, c->in.size);
    release(c);
    c->in = to;
    c->memory = memory;
}

void conn_input_append(struct conn *c, const uint8_t *data, size_t size)
{
    size_t now = c->in.size + size, all = c->wanted + READ_SIZE;

    /* A command of many small arguments only ever asks for the next one. Grow
     * in proportion, or every read would copy all of it; but by little,
     * because the room counts toward `partial_max`. */
    if (c->memory && c->wanted < now + READ_SIZE)
        all = MAX_OF(all, c->in.cap + c->in.cap / 8);
    if (now > c->in.cap && c->wanted > LARGE && c->wanted <= UINT32_MAX / 2 &&
        now >= c->wanted / 8 && now <= all &&
        (!c->claim || c->reserved >= c->wanted)) {
        struct blob *memory = blob_new(all);
        move(c, (struct buf){.data = memory->data, .cap = all}, memory);
    } else if (now > c->in.cap && c->memory) {
        struct buf larger = {0}; /* more input arrived than expected */
        buf_reserve(&larger, now);
        move(c, larger, NULL);
    }
    buf_append(&c->in, data, size);
}

void conn_input_consume(struct conn *c, size_t n)
{
    struct buf rest = {0};

    if (!n || !c->memory || atomic_load(&c->memory->refs) == 1) {
        buf_consume(&c->in, n);
        return;
    }
    /* The memory is shared and must not change, so copy out the remainder. */
    if (c->in.size > n) {
        conn_set_borrow(c->set, &rest);
        buf_append(&rest, c->in.data + n, c->in.size - n);
    }
    release(c);
    c->in = rest;
}

void conn_input_shrink(struct conn *c)
{
    struct buf smaller = {0};

    if (c->stashed || c->in.size > c->in.cap / 4 || c->reserved ||
        !conn_must_reserve(c))
        return;
    buf_reserve(&smaller, c->in.size);
    move(c, smaller, NULL);
}

void conn_postpone(struct conn *c)
{
    assert(c->delivering);
    c->stashed = true;
    conn_pause(c);
}

size_t conn_backlog(const struct conn *c)
{
    return c->in.size - c->in_at + conn_look(c).unread;
}

struct blob *conn_memory(const struct conn *c, struct slice bytes)
{
    return blob_has(c->memory, bytes) ? c->memory : NULL;
}
