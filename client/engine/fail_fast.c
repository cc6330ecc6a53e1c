/* fail_fast.c - ends requests that no node is left to answer.
 *
 * An unreachable node may come back, so a request normally waits until its
 * timeout. There are two exceptions: no endpoint is a Coatcheck node (an HTTP
 * server or a Redis port answers instead), or the caller has set fail_fast. A
 * request then ends as soon as every known node has failed since it was
 * submitted.
 *
 * Failures are numbered, not timed. A peer keeps the number of its latest
 * failure, and a request keeps the number of the last failure before it was
 * submitted. */
#include "client/engine/engine.h"

/* Returns true if any connection to the peer works, even if another has
 * failed. */
static bool answers(const struct peer *p)
{
    for (unsigned i = 0; i < p->n_links; i++)
        if (p->links[i] && p->links[i]->up && p->links[i]->heard)
            return true;
    return false;
}

/* The client numbers its connection failures. Returns the lowest number among
 * the known nodes' latest failures, or 0 if any node works, was not tried yet,
 * or may come back. Without `fail_fast`, a closed port may come back. */
static uint64_t all_failed_since(const struct coat_client *c, bool fail_fast)
{
    uint64_t oldest = UINT64_MAX;

    for (const struct peer *p = c->peers; p; p = p->next) {
        if (!p->endpoint && !p->in_map)
            continue;
        if (!(fail_fast || p->stranger) || answers(p))
            return 0;
        oldest = MIN_OF(oldest, p->failed);
    }
    return oldest;
}

bool reach_is_hopeless(const struct coat_client *c, uint64_t since)
{
    return all_failed_since(c, c->settings.fail_fast) > since;
}

bool reach_is_refused(const struct coat_client *c, uint64_t since)
{
    return all_failed_since(c, false) > since;
}

bool reach_is_shut_out(const struct coat_client *c, uint64_t since)
{
    unsigned nodes = 0, refused = 0;

    for (const struct peer *p = c->peers; p; p = p->next) {
        nodes += p->in_map;
        refused += p->in_map && p->shut_out > since;
    }
    return refused >= MIN_OF(nodes, 2u);
}

static struct request *first_before(const struct request_list *list,
                                    uint64_t failure)
{
    struct request *r = list->first;

    while (r && (r->born >= failure || r->op == REQUEST_MAP ||
                 request_is_awaited(r)))
        r = r->next;
    return r;
}

/* Fails the requests submitted before the connection failure numbered
 * `failure`. Restarts from the list's head each time, because callbacks may
 * submit requests or close the client. */
static void end_before(struct coat_client *c, const struct request_list *list,
                       uint64_t failure)
{
    struct request *r;

    while (!c->closing && (r = first_before(list, failure))) {
        struct outcome o = {.status = STATUS_CONNECTION,
                            .detail = slice_str(c->trouble)};
        engine_finish(c, r, &o);
    }
}

void reach_failed(struct coat_client *c, struct peer *p, bool stranger)
{
    uint64_t failure;

    p->failed = ++c->failures;
    p->stranger = stranger;
    failure = all_failed_since(c, c->settings.fail_fast);
    if (!failure) /* avoid scanning all requests for each failed link */
        return;
    end_before(c, &c->unrouted, failure);
    end_before(c, &c->delayed, failure);
    end_before(c, &c->parked, failure);
    end_before(c, &c->readers, failure);
}
