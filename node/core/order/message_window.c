/* message_window.c - see message_window.h. */
#include "node/core/order/message_window.h"

#include "node/core/budget.h"
#include "proto/slot.h"

enum { LIGHT_BYTES = MESSAGE_WINDOW_BYTES / MESSAGE_WINDOW_BUCKETS };

struct message_claim message_claim_of(struct slice channel, size_t bytes)
{
    return (struct message_claim){(uint32_t)bytes,
                                  slot_of(channel) % MESSAGE_WINDOW_BUCKETS};
}

struct message_claim message_claim_of_script(struct slice messages)
{
    struct reader r = reader_of(messages);

    if (!messages.size)
        return (struct message_claim){0};
    (void)reader_u8(&r);
    return message_claim_of(reader_bytes(&r, reader_u32(&r)), messages.size);
}

static void add(struct message_bytes *b, struct message_claim x)
{
    b->total += x.bytes;
    b->buckets[x.bucket] += x.bytes;
}

static void subtract(struct message_bytes *b, struct message_claim x)
{
    b->total -= MIN_OF(b->total, (size_t)x.bytes);
    b->buckets[x.bucket] -= MIN_OF(b->buckets[x.bucket], (size_t)x.bytes);
}

static const struct message_bytes *reserved(const struct message_window *w,
                                            instant now)
{
    static const struct message_bytes none;

    return instant_reached(now, w->reserved_until) ? &none : &w->reserved;
}

/* Returns true if nobody may pass, whatever the channel or the time. */
static bool is_closed(const struct message_window *w)
{
    return w->sent.total > budget(BUDGET_PUBLISHED) / 4;
}

bool message_window_is_light(const struct message_window *w,
                             struct message_claim x, instant now)
{
    return w->sent.buckets[x.bucket] + reserved(w, now)->buckets[x.bucket] +
                   x.bytes <=
               LIGHT_BYTES &&
           !is_closed(w);
}

bool message_window_is_full(const struct message_window *w, instant now)
{
    return w->sent.total + reserved(w, now)->total > MESSAGE_WINDOW_BYTES &&
           (!instant_reached(now, w->next_pass) || is_closed(w));
}

bool message_window_blocks(const struct message_window *w,
                           struct message_claim x, instant now)
{
    return w && x.bytes && message_window_is_full(w, now) &&
           !message_window_is_light(w, x, now);
}

void message_window_admit(struct message_window *w, struct message_claim x,
                          instant now)
{
    if (!w || !x.bytes)
        return;
    if (!message_window_is_light(w, x, now))
        w->next_pass = instant_add(now, MS(MESSAGE_WINDOW_PASS_MS));
    if (instant_reached(now, w->reserved_until)) {
        w->reserved = (struct message_bytes){0};
        w->reserved_until = instant_add(now, MS(MESSAGE_WINDOW_RESERVED_MS));
    }
    add(&w->reserved, x);
}

void message_window_send(struct message_window *w, struct message_claim x)
{
    subtract(&w->reserved, x);
    add(&w->sent, x);
}

void message_window_delivered(struct message_window *w, struct message_claim x)
{
    subtract(&w->sent, x);
}
