/* watch_moves.c - see watch_moves.h. */
#include "client/stream/watch_moves.h"

#include "proto/base/planted.h"

static struct place *find(struct place *const *places, unsigned n,
                          uint32_t group)
{
    for (unsigned i = 0; i < n; i++)
        if (places[i]->group == group)
            return places[i];
    return NULL;
}

/* Returns true if `p` has passed all changes of its group up to `version`.
 * One that is still where a move created it may yet move back. */
static bool has_reached(const struct place *p, uint64_t version)
{
    return !p || p->over || !p->known ||
           (p->version >= version && (!p->made || p->version > p->made));
}

bool watch_moves_hold(struct place *const *places, unsigned n, struct place *at,
                      const struct watch_mark *m)
{
    const bool first = at->made && m->first == at->made;

    if (m->kind != CHANGE_TAKEN || at->hold == m->at ||
        (!first && find(places, n, m->other)))
        return false;
    at->version = first ? at->made : m->at - 1;
    at->hold = m->at;
    at->empty = false;
    return true;
}

/* Returns true if another position may still come to an earlier move. One that
 * waits for a newly created `at` is past the first move into that group. */
static bool is_held(struct place *const *places, unsigned n,
                    const struct place *at)
{
    for (unsigned i = 0; i < n && at->version < at->hold; i++) {
        const struct place *p = places[i];
        if (p != at && !p->over && !place_is_at_head(p) &&
            p->taken < at->hold &&
            (p->behind != at->group || at->version != at->made))
            return true;
    }
    return false;
}

/* Moves a single-slot watch along with its slot. A watch that resumes from a
 * version of the former group may first see the slot arrive in the new group.
 * It then returns to the former one for the earlier changes, unless it started
 * at the present. */
static void follow_one(struct place *at, const struct watch_mark *m)
{
    if (m->kind == CHANGE_GIVEN)
        *at = place_at(m->other, m->first);
    else if (at->last < m->last && !at->began)
        *at = place_at(m->other, at->last);
}

static struct place made_by(const struct watch_mark *m)
{
    struct place p = place_at(m->other, m->first);

    p.made = m->first;
    return p;
}

static enum status given(struct place *const *places, unsigned n,
                         struct place *at, const struct watch_mark *m,
                         struct place *opened)
{
    struct place *to = find(places, n, m->other);
    /* True if a later slot move set the watch's position in the target group,
     * which may then be past the first changes to these slots. */
    bool late = to && to->made > m->first;

    if (!to)
        *opened = made_by(m);
    else if (!to->known || (late && to->last == to->made))
        *to = made_by(m);
    else if (late || (to->began > m->first && at->began < m->last))
        return STATUS_COMPACTED;
    return STATUS_OK;
}

static void taken(struct place *const *places, unsigned n, struct place *at,
                  const struct watch_mark *m)
{
    if (has_reached(find(places, n, m->other), m->last) ||
        PLANTED(WATCH_PASSES_MARK))
        return;
    at->version = m->at - 1;
    at->anew = true;
    at->empty = false;
    at->behind = m->other;
    at->until = m->last;
}

/* Keeps watching the other group of the slot move `m`, even if that group had
 * no slots, while its changes to the moved slots are still unread. Returns
 * false if the watch has already released that group. */
static bool keep_other(struct place *const *places, unsigned n,
                       const struct watch_mark *m)
{
    struct place *p = find(places, n, m->other);

    if (!p || !p->empty ||
        (m->kind == CHANGE_GIVEN ? p->version > m->first
                                 : p->version >= m->last))
        return true;
    p->empty = false;
    return !p->over;
}

enum status watch_moves_mark(struct place *const *places, unsigned n, bool one,
                             struct place *at, const struct watch_mark *m,
                             struct place *opened)
{
    enum status st = STATUS_OK;

    opened->group = 0;
    if (!one && !keep_other(places, n, m))
        return STATUS_COMPACTED;
    if (one)
        follow_one(at, m);
    else if (m->kind == CHANGE_GIVEN)
        st = given(places, n, at, m, opened);
    else
        taken(places, n, at, m);
    if (at->anew)
        return st;
    at->version = MAX_OF(at->version, m->at);
    at->empty = !m->left;
    return st;
}

bool watch_moves_may_continue(struct place *const *places, unsigned n,
                              struct place *at)
{
    if (at->behind && has_reached(find(places, n, at->behind), at->until))
        at->behind = 0;
    return !at->behind && !at->over && !is_held(places, n, at);
}
