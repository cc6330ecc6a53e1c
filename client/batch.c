/* batch.c - calls on several keys. Those that cannot be atomic
 * (engine/batch/atomic_batch.h) have a request for each key. */
#include <stdlib.h>

#include "client/engine/batch/atomic_batch.h"
#include "client/engine/detail.h"
#include "proto/base/headroom.h"

struct batch {
    coat_on_each *on_each;
    coat_on_close *on_done;
    void *user;
    struct coat_client *client; /* NULL: it may be gone at the end */
    const char *split;
    size_t left;  /* requests that have not ended, and one while submitting */
    uv_timer_t later; /* ends a batch without requests, outside of the call */
    struct member {
        struct batch *batch;
        size_t place;
    } members[];
};

static void batch_done(struct batch *b)
{
    coat_on_close *on_done = b->on_done;
    void *user = b->user;

    if (b->client)
        b->client->split = b->split;
    free(b);
    if (on_done)
        on_done(user);
}

static void on_reply(const struct coat_reply *reply, void *user)
{
    struct member *m = user;
    struct batch *b = m->batch;

    if (b->on_each)
        b->on_each(m->place, reply, b->user);
    if (!--b->left)
        batch_done(b);
}

static void on_later_closed(uv_handle_t *handle)
{
    batch_done(handle->data);
}

static void on_later(uv_timer_t *timer)
{
    uv_close((uv_handle_t *)timer, on_later_closed);
}

/* All requests are out. One that got none of them out ends in the next turn. */
static void batch_submitted(struct batch *b, uv_loop_t *loop)
{
    if (--b->left)
        return;
    b->client->split = NULL;
    b->client = NULL;
    if (uv_timer_init(loop, &b->later))
        abort(); /* libuv knows no failure here */
    b->later.data = b;
    uv_timer_start(&b->later, on_later, 0, 0);
}

static enum status operation_at(struct coat_client *c,
                                const struct batch_call *q, size_t i,
                                struct operation *o)
{
    *o = (struct operation){.op = q->op,
                            .key = slice_of(q->keys[i].data, q->keys[i].size)};
    if (q->values)
        o->value = slice_of(q->values[i].data, q->values[i].size);
    return operation_with(o, q->with, &c->why);
}

/* Returns why a call on several keys cannot be atomic, or NULL. */
static const char *why_split(struct coat_client *c, const struct batch_call *q)
{
    const enum coat_consistency asked = q->how ? q->how->consistency : 0;
    size_t bytes = 8; /* a transaction's header */
    struct operation o;

    if (engine_is_per_key(c, asked, q->op == OP_GET))
        return SPLIT_AS_ASKED;
    if (q->with && q->with->flags & COAT_IF_FENCE)
        return "a transaction presents only one fencing token";
    if (q->n > TRANSACT_OPERATIONS_MAX)
        return SPLIT_TOO_LARGE;
    if (q->n > c->settings.requests_max)
        return "it has more keys than the option requests_max";
    for (size_t i = 0; i < q->n && bytes <= TRANSACT_BYTES_MAX; i++)
        if (!operation_at(c, q, i, &o))
            bytes += MIN_OF(operation_bytes(&o), (size_t)TRANSACT_BYTES_MAX);
    return bytes > TRANSACT_BYTES_MAX ? SPLIT_TOO_LARGE : NULL;
}

static enum status submit_atomic(struct coat_client *c,
                                 const struct batch_call *q)
{
    struct buf operations = {0};
    struct operation o;
    enum status rv = STATUS_OK;

    for (size_t i = 0; i < q->n && !rv; i++) {
        if ((rv = operation_at(c, q, i, &o)) ||
            (rv = operation_check(&o, &c->why)))
            break;
        if (headroom_for_append(&operations, operation_bytes(&o)))
            operation_encode(&o, &operations);
        else
            rv = STATUS_NO_MEMORY;
    }
    if (rv)
        buf_release(&operations);
    else
        rv = atomic_batch_start(c, q, operations);
    c->why = detail_or_usual(rv, c->why);
    return rv;
}

enum coat_status batch_submit(struct coat_client *c, const struct batch_call *q,
                              size_t *submitted)
{
    const size_t size = q->n * sizeof(struct member);
    const char *split = q->n > 1 ? why_split(c, q) : NULL;
    enum status rv = !q->n || headroom_for(size) ? STATUS_OK : STATUS_NO_MEMORY;
    struct operation o;
    struct batch *b;
    size_t i;

    if (submitted)
        *submitted = q->n;
    if (!rv && q->n > 1 && !split && !(rv = submit_atomic(c, q)))
        return COAT_OK;
    b = xmalloc(sizeof *b + (rv ? 0 : size));
    *b = (struct batch){q->on_each, q->on_done, q->user, c, split, .left = 1};
    for (i = 0; i < q->n && !rv; i++) {
        b->members[i] = (struct member){b, i};
        if ((rv = operation_at(c, q, i, &o)) ||
            (rv = (enum status)operate_submit(c, &o, q->how, on_reply,
                                              &b->members[i])))
            break;
        b->left++;
    }
    if (submitted)
        *submitted = i;
    batch_submitted(b, c->loop);
    return (enum coat_status)rv;
}

enum coat_status coat_mget(struct coat_client *client,
                           const struct coat_bytes *keys, size_t n,
                           const struct coat_call *how, coat_on_each *on_each,
                           coat_on_close *on_done, void *user,
                           size_t *submitted)
{
    const struct batch_call q = {OP_GET, keys,    NULL,    n,   NULL,
                                 how,    on_each, on_done, user};

    return batch_submit(client, &q, submitted);
}

enum coat_status coat_mset(struct coat_client *client,
                           const struct coat_bytes *keys,
                           const struct coat_bytes *values, size_t n,
                           const struct coat_write *with,
                           const struct coat_call *how, coat_on_each *on_each,
                           coat_on_close *on_done, void *user,
                           size_t *submitted)
{
    const struct batch_call q = {OP_SET, keys,    values,  n,   with,
                                 how,    on_each, on_done, user};

    return batch_submit(client, &q, submitted);
}

enum coat_status coat_mdelete(struct coat_client *client,
                              const struct coat_bytes *keys, size_t n,
                              const struct coat_call *how,
                              coat_on_each *on_each, coat_on_close *on_done,
                              void *user, size_t *submitted)
{
    const struct batch_call q = {OP_DELETE, keys,    NULL,    n,   NULL,
                                 how,       on_each, on_done, user};

    return batch_submit(client, &q, submitted);
}

const char *coat_split_reason(const struct coat_client *client)
{
    return client->split;
}
