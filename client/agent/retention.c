/* retention.c - see retention.h. */
#include "client/agent/retention.h"

#include <assert.h>

static bool is_shorter(uint64_t keep_ms, uint64_t than_ms)
{
    return keep_ms && (!than_ms || keep_ms < than_ms);
}

static void check(const struct archive_label *old,
                  const struct archive_label *next,
                  const struct retention_request *r)
{
    assert(next->keep_ms || !old->keep_ms);
    assert(!next->pending_ms || is_shorter(next->pending_ms, next->keep_ms));
    if (!is_shorter(next->keep_ms, old->keep_ms))
        return;
    assert(r->rivalry == RIVALRY_NONE);
    assert(r->now || next->keep_ms == old->pending_ms);
    assert(r->now || MIN_OF(r->cluster_ms, r->agent_ms) >= old->due_ms);
}

struct archive_label retention_next(struct archive_label label,
                                    const struct retention_request *r)
{
    const uint64_t wanted_ms = r->keep_ms ? r->keep_ms : label.pending_ms;
    const uint64_t due_ms =
        wanted_ms == label.pending_ms
            ? label.due_ms
            : MAX_OF(r->cluster_ms, r->agent_ms) + RETENTION_DELAY_MS;
    const bool is_due = r->now || MIN_OF(r->cluster_ms, r->agent_ms) >= due_ms;
    struct archive_label next = label;

    next.pending_ms = next.due_ms = 0;
    if (!is_shorter(wanted_ms, label.keep_ms)) {
        next.keep_ms = MAX_OF(wanted_ms, label.keep_ms);
    } else if (is_due && r->rivalry == RIVALRY_NONE) {
        next.keep_ms = wanted_ms;
    } else if (r->rivalry != RIVALRY_CERTAIN) {
        next.pending_ms = wanted_ms;
        next.due_ms = due_ms;
    }
    check(&label, &next, r);
    return next;
}

uint64_t retention_cutoff(uint64_t keep_ms, uint64_t now_ms)
{
    return keep_ms ? now_ms - MIN_OF(now_ms, keep_ms) : 0;
}
