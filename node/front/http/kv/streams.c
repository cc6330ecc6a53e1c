/* streams.c - see streams.h. */
#include "node/front/http/kv/streams.h"

#include <stdlib.h>

#include "node/front/backpressure.h"
#include "node/shell/node.h"
#include "rpc/conn.h"

enum { SMALL_BYTES = 64 << 10 };

TAILQ_HEAD(kv_streams, kv_stream);

static void *make(struct loop *l UNUSED)
{
    struct kv_streams *all = xmalloc(sizeof *all);

    TAILQ_INIT(all);
    return all;
}

/* Sheds the stream with the most buffered bytes if the other streams together
 * exceed the budget, and returns whether it did. The largest is not counted, so
 * that a single stream can always complete. */
static bool shed_largest(struct kv_streams *all)
{
    struct kv_stream *s, *largest = NULL;
    size_t total = 0, most = 0;

    TAILQ_FOREACH(s, all, link) {
        size_t bytes = s->buffered(s);
        total += bytes;
        if (bytes > most) {
            most = bytes;
            largest = s;
        }
    }
    if (!largest || total - most <= ROOM_MANY)
        return false;
    largest->shed(largest);
    return true;
}

/* Resumes the streams that have waited longest, as far as the budget goes. */
static void admit(struct kv_streams *all)
{
    struct kv_stream *s, *next;
    size_t granted = 0;

    TAILQ_FOREACH(s, all, link)
        granted += s->waits ? 0 : s->claim;
    for (s = TAILQ_FIRST(all); s; s = next) {
        next = TAILQ_NEXT(s, link);
        if (!s->waits || !exchange_is_drained(s->x))
            continue;
        if (conn_set_pending(exchange_loop(s->x)->conns) + granted > ROOM_MANY)
            return;
        granted += s->claim;
        s->waits = false;
        s->resume(s);
    }
}

static void tick(void *all)
{
    while (shed_largest(all))
        continue;
    admit(all);
}

void kv_streams_add(struct exchange *x, struct kv_stream *s)
{
    static const struct exchange_module module = {
        .make = make, .tick = tick, .stop = free};

    s->x = x;
    s->all = exchange_loop_state(x, &module);
    TAILQ_INSERT_TAIL(s->all, s, link);
}

void kv_streams_remove(struct kv_stream *s)
{
    TAILQ_REMOVE(s->all, s, link);
}

void kv_streams_wait(struct kv_stream *s, size_t bytes)
{
    s->claim = bytes;
    s->waits = true;
    TAILQ_REMOVE(s->all, s, link);
    TAILQ_INSERT_TAIL(s->all, s, link);
}

bool kv_streams_can_send(struct exchange *x, size_t value_size)
{
    return value_size <= SMALL_BYTES ||
           conn_set_pending(exchange_loop(x)->conns) <= ROOM_MANY;
}
