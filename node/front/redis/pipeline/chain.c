/* chain.c - see chain.h. */
#include "node/front/redis/pipeline/chain.h"

#include <assert.h>
#include <stdlib.h>

void write_chains_release(struct write_chains *all)
{
    for (struct write_chain *c = all->first, *next; c; c = next) {
        next = c->next;
        identity_unpin(&c->pin);
        free(c);
    }
    *all = (struct write_chains){0};
}

static struct write_chain *find(const struct write_chains *all, uint32_t group)
{
    struct write_chain *c = all->in_flight ? all->first : NULL;

    while (c && !(c->in_flight && c->group == group))
        c = c->next;
    return c;
}

bool write_chains_admit(const struct write_chains *all, uint64_t epoch,
                        uint32_t group, const struct identity *sender)
{
    const struct write_chain *c = find(all, group);

    if (all->in_flight && all->epoch != epoch)
        return false;
    return !c || (!c->broken && c->sender == sender &&
                  (!all->window || c->in_flight < all->window));
}

static struct write_chain *start(struct write_chains *all, uint32_t group,
                                 struct identity *sender)
{
    struct write_chain **at = &all->first;

    while (*at && (*at)->in_flight)
        at = &(*at)->next;
    if (!*at)
        *at = xcalloc(1, sizeof **at);
    **at = (struct write_chain){
        .next = (*at)->next, .group = group, .sender = sender};
    return *at;
}

static void mark_broken(struct write_chains *all, struct write_chain *c)
{
    all->broken += !c->broken;
    c->broken = true;
}

struct write_chain *write_chains_add(struct write_chains *all, uint64_t epoch,
                                     uint32_t group, struct identity *sender,
                                     bool cancels, struct session *session)
{
    struct write_chain *c = find(all, group);

    if (!c)
        c = start(all, group, sender);
    if (cancels || c->sender != sender)
        mark_broken(all, c);
    session->chained = !c->broken;
    session->after = c->broken ? 0 : c->last;
    c->last = session->sequence;
    c->in_flight++;
    if (!all->in_flight++)
        all->epoch = epoch;
    return c;
}

bool write_chains_remove(struct write_chains *all, struct write_chain *chain,
                         struct identity *sender, struct request_id *id,
                         const struct operation_reply *reply)
{
    const enum status st = reply->status;

    assert(chain->in_flight);
    /* Only a script that wrote nothing succeeds without the log's clock. */
    if (st == STATUS_OK || (identity_is_decided(st, reply->clock) &&
                            session_may_continue(st))) {
        if (all->window)
            all->window = (all->window + 1) % CHAIN_WINDOW_MAX;
    } else {
        mark_broken(all, chain);
        if (sender == chain->sender)
            identity_pin(sender, id, &chain->pin);
        if (st == STATUS_BUSY && reply->clock)
            all->window = CHAIN_WINDOW_MIN;
    }
    chain->advanced |= status_retry(st) == RETRY_NO || st == STATUS_DISK_FULL;
    all->in_flight--;
    if (--chain->in_flight)
        return !chain->broken;
    all->broken -= chain->broken;
    identity_unpin(&chain->pin);
    return chain->advanced;
}
