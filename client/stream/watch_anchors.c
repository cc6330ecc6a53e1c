/* watch_anchors.c - see watch_anchors.h. */
#include "client/stream/watch_anchors.h"

#include "client/stream/watch.h"

void watch_anchors_ask(struct strand *x, struct watch_request *m)
{
    x->anchor.floor = x->anchor.arrival;
    m->flags |= WATCH_ANCHORED;
    m->anchor = x->anchor.latest;
}

static bool has_arrival(struct watch_part part, uint64_t first)
{
    struct watch_event e;
    struct watch_mark m;

    while (watch_part_event(&part, &e))
        if (e.kind == CHANGE_TAKEN && watch_mark_decode(&e, &m) == STATUS_OK &&
            m.first == first)
            return true;
    return false;
}

bool watch_anchors_on_part(struct strand *x, const struct watch_part *part)
{
    struct strand_anchor *a = &x->anchor;

    if (!part->anchor.id)
        return true;
    if (a->arrival && has_arrival(*part, a->arrival))
        a->arrival = 0;
    /* The mark has the last version of the log entry that begins at `first`. */
    if (part->anchor.version < a->floor ||
        (a->arrival && part->through >= (a->arrival | WATCH_ENTRY_MASK))) {
        watch_fail(x->watch, STATUS_COMPACTED, WATCH_FORKED_TEXT);
        return false;
    }
    a->latest = part->anchor;
    return true;
}

void watch_anchors_on_mark(struct strand *from, struct strand *to,
                           const struct watch_mark *m)
{
    const bool anchored = from->anchor.latest.id != 0;

    if (to == from)
        to->anchor = (struct strand_anchor){0};
    /* Parts without an anchor may already have brought the other mark. */
    if (!to || (!to->anchor.latest.id && !to->place.anew))
        return;
    if (anchored && m->kind == CHANGE_GIVEN &&
        to->anchor.latest.version < m->first)
        to->anchor.arrival = MAX_OF(to->anchor.arrival, m->first);
}
