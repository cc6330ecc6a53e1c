/* script_order.c - see script_order.h. */
#include "node/core/order/script_order.h"

#include "node/core/shard_state.h"

struct other {
    struct message_mark mark;
    bool followed; /* an effect has named this mark */
};

uint64_t script_order_time(uint64_t clock_ms, uint64_t earliest_us)
{
    return MAX_OF(clock_ms * 1000, earliest_us);
}

void script_order_time_used(struct replica *r, instant now, uint64_t next_us)
{
    if (!next_us)
        return;
    r->handover.time_us = MAX_OF(r->handover.time_us, next_us);
    clock_saw(&r->clock, now, (next_us - 1) / 1000);
}

static bool is_old(struct message_mark mark, uint64_t now_ms)
{
    return mark.number / 1000 + MESSAGE_MARK_LIFE_MS < now_ms;
}

void script_order_follow(struct shard *s, struct message_mark mark)
{
    struct buf *all = &s->script_order.others;
    struct other *v = (void *)all->data, *spare = NULL;
    const struct other latest = {mark};

    if (!mark.number ||
        message_mark_same_source(mark, s->script_order.published))
        return;
    for (size_t i = 0; i < all->size / sizeof *v; i++) {
        if (message_mark_same_source(v[i].mark, mark)) {
            if (mark.number > v[i].mark.number)
                v[i] = latest;
            return;
        }
        if (is_old(v[i].mark, mark.number / 1000))
            spare = &v[i];
    }
    if (spare)
        *spare = latest;
    else
        buf_append(all, &latest, sizeof latest);
}

/* Emits the marks that the next message must follow, and advances our own. */
static void advance(struct shard *s, uint32_t group, struct effects *fx)
{
    struct script_order *o = &s->script_order;
    struct other *v = (void *)o->others.data;
    struct replica *r = shard_find(s, group);
    const uint64_t now_ms = r ? r->clock.last_ms : 0;

    o->published.node = s->o.node;
    o->published.shard = s->o.shard;
    for (size_t i = 0; i < o->others.size / sizeof *v; i++) {
        struct effect *e;
        if (v[i].followed || is_old(v[i].mark, now_ms))
            continue;
        v[i].followed = true;
        e = effects_add(fx, EFFECT_PUBLISH, group);
        e->publish.messages = slice_str("");
        e->publish.mark = o->published;
        e->publish.after = v[i].mark;
    }
    o->published.number = MAX_OF(o->published.number + 1, now_ms * 1000);
    if (r)
        r->handover.published = o->published;
}

void script_order_publish(struct shard *s, uint32_t group, uint32_t keyspace,
                          struct slice messages, struct effects *fx)
{
    struct effect *e;

    if (!messages.size)
        return;
    advance(s, group, fx);
    e = effects_add(fx, EFFECT_PUBLISH, group);
    e->publish.keyspace = keyspace;
    e->publish.messages = messages;
    e->publish.mark = s->script_order.published;
}
