/* transfers.c - see transfers.h. */
#include "client/agent/follow/transfers.h"

#include <assert.h>

void transfers_release(struct transfers *t)
{
    for (unsigned i = 0; i < FOLLOWER_TRANSFERS_MAX; i++)
        buf_release(&t->all[i].bytes);
}

bool transfers_poll(struct transfers *t, struct transfer **handle,
                    enum follower_transfer_kind kind, const char *name)
{
    for (unsigned i = 0; !*handle && i < FOLLOWER_TRANSFERS_MAX; i++) {
        struct transfer *x = &t->all[i];

        if (x->state != TRANSFER_FREE)
            continue;
        *x = (struct transfer){.state = TRANSFER_QUEUED, .started = t->now,
                               .call = {.ticket = i, .kind = kind}};
        snprintf(x->call.name.text, sizeof x->call.name.text, "%s", name);
        *handle = x;
    }
    return *handle && (*handle)->state == TRANSFER_DONE;
}

void transfer_drop(struct transfer **handle)
{
    struct transfer *t = *handle;

    if (!t)
        return;
    t->state = t->state == TRANSFER_ACTIVE ? TRANSFER_DROPPED : TRANSFER_FREE;
    buf_release(&t->bytes);
    *handle = NULL;
}

bool transfer_check(const struct transfer *t, struct follow_trouble *trouble)
{
    assert(t->state == TRANSFER_DONE);
    return t->status == STATUS_OK ||
           (t->status == STATUS_NOT_FOUND && t->call.kind == FOLLOWER_GET) ||
           follow_fail(trouble, STANDBY_TROUBLE_UNREACHABLE, "%s",
                       (const char *)t->bytes.data);
}

bool transfers_are_stalled(const struct transfers *t, duration limit)
{
    for (unsigned i = 0; i < FOLLOWER_TRANSFERS_MAX; i++)
        if (t->all[i].state == TRANSFER_ACTIVE &&
            instant_since(t->now, t->all[i].started).ms >= limit.ms)
            return instant_since(t->now, t->finished_at).ms >= limit.ms;
    return false;
}

bool transfers_next(struct transfers *t, struct follower_transfer *out)
{
    for (unsigned i = 0; i < FOLLOWER_TRANSFERS_MAX; i++) {
        if (t->all[i].state == TRANSFER_QUEUED) {
            t->all[i].state = TRANSFER_ACTIVE;
            *out = t->all[i].call;
            return true;
        }
    }
    return false;
}

void transfers_finish(struct transfers *t, unsigned ticket, enum status status,
                      struct slice bytes)
{
    struct transfer *x = &t->all[ticket];

    t->finished_at = t->now;
    if (x->state == TRANSFER_DROPPED) {
        x->state = TRANSFER_FREE;
        return;
    }
    assert(x->state == TRANSFER_ACTIVE);
    x->state = TRANSFER_DONE;
    x->status = status;
    buf_reserve(&x->bytes, bytes.size + 1)[bytes.size] = 0;
    buf_append(&x->bytes, bytes.data, bytes.size);
}
