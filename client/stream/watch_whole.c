/* watch_whole.c - delivers whole transactions, and marks their last change.
 *
 * A merge (proto/merge/txn_merge.h) chooses the strand to read. One change is
 * HELD until the next one appears, or nothing is open, which makes it the last.
 * A cursor is exact even within a transaction, and lists who still owes a part.
 *
 * A strand may have begun after its part of a transaction. So one that stays
 * away, and has no backlog, is asked for a SETTLED head: at that, no earlier
 * part is left.
 *
 * A watch from now on begins in each group at another moment. It SETTLES by
 * discarding changes up to such heads, which includes all half transactions. */
#include "client/stream/cursor.h"
#include "client/stream/watch.h"
#include "proto/base/planted.h"
#include "proto/levels.h"

enum {
    DOUBT_MS = 250,
    /* Once the watch is ready, a part is seldom missing. Within this time, a
     * group with a backlog says so in a progress mark. */
    READY_DOUBT_MS = WATCH_PROGRESS_DEFAULT_MS * 3 / 2,
    MARK_WAIT_MAX_MS = 5000,
};

static struct txn_source *source_of(const struct strand *x)
{
    return txn_merge_source(&x->watch->merge, x->place.group);
}

unsigned watch_whole_flags(struct strand *x)
{
    const struct coat_watch *w = x->watch;

    if (w->one || (!w->has_steps && w->flow.client->routes.map->level <
                                        LEVEL_OF_WHOLE_TRANSACTIONS))
        return 0;
    return (w->settles && w->whole) || source_of(x)->is_doubted
               ? WATCH_STEPS | WATCH_SETTLED
               : WATCH_STEPS;
}

/* ---- waiting for parts ---- */

static bool is_at_head(const struct strand *x)
{
    return x->place.over || (x->ready && place_is_at_head(&x->place));
}

/* A source without a strand is a group that slots will move to. If no strand
 * comes to that move, the group's part precedes the watch. */
void watch_whole_review(struct coat_watch *w)
{
    bool all_at_head = w->whole;

    for (unsigned i = 0; i < w->merge.n; i++)
        w->merge.v[i].held = w->merge.v[i].behind = true;
    for (unsigned i = 0; i < w->n_strands; i++) {
        struct strand *x = w->strands[i];
        struct txn_source *s = source_of(x);

        s->held = !watch_moves_may_continue(w->places, w->n_strands, &x->place);
        s->behind = !is_at_head(x);
        all_at_head &= !s->behind;
    }
    for (struct txn_source *s = w->merge.v; s < w->merge.v + w->merge.n; s++)
        if (s->is_doubted && (all_at_head || !s->behind))
            txn_source_pass(s);
    txn_merge_update(&w->merge);
    w->settles &= !all_at_head || w->merge.turn;
}

bool watch_whole_waits(const struct coat_watch *w)
{
    for (unsigned i = 0; i < w->merge.n; i++)
        if (w->merge.v[i].groups.size)
            return true;
    return w->merge.turn || w->settles;
}

/* Returns true until the strand reaches the head that its group had reported at
 * the first call. That may take a progress mark, so those must be frequent. */
static bool has_backlog(struct strand *x)
{
    if (!x->backlog_end)
        x->backlog_end = x->anchor.latest.version;
    if (x->place.version >= x->backlog_end || x->place.over ||
        x->watch->progress > MARK_WAIT_MAX_MS)
        x->backlog_end = 0;
    return x->backlog_end;
}

void watch_whole_tick(struct coat_watch *w)
{
    const instant now = engine_now(w->flow.client);

    if (w->paused || !instant_reached(now, w->doubt_at))
        return;
    w->doubt_at =
        instant_add(now, MS(w->told_ready ? READY_DOUBT_MS : DOUBT_MS));
    for (struct txn_source *s = w->merge.v; s < w->merge.v + w->merge.n; s++) {
        struct strand *x = strand_in(w, s->group);

        if ((x && has_backlog(x)) || !txn_source_doubt(s))
            continue;
        for (unsigned i = 0; i < w->n_strands; i++)
            if (!x || x == w->strands[i])
                strand_seek_head(w->strands[i]);
    }
    if (watch_whole_waits(w))
        sleep_end(w->flow.client); /* a strand may be over */
}

/* ---- reading ---- */

/* Returns true if the strand has yet to pass changes that were delivered before
 * its request. `e` is then one of them, or precedes one. */
static bool is_repeated(const struct strand *x, const struct watch_event *e)
{
    if (e->version != x->skip_version)
        return e->version < x->skip_version;
    return (e->version == x->in_progress ? x->count : 0) < x->skip;
}

/* Returns true if a transaction within the group ends before `q` goes on. */
static bool ends_locally(const struct queued *q)
{
    const struct strand *x = q->strand;
    struct watch_part rest = q->part;
    struct watch_event e;

    if (!watch_part_event(&rest, &e))
        return !x->continued && !rest.rows.failed &&
               (rest.through >= x->open_version ||
                PLANTED(PART_ENDS_TRANSACTION));
    if (is_repeated(x, &e))
        return false;
    if (e.kind == CHANGE_END || (x->watch->one && watch_is_mark(e.kind)))
        return true;
    return !x->continued && (e.version != x->open_version || !e.key.size);
}

static struct queued *oldest_readable(const struct coat_watch *w)
{
    struct queued *oldest = TAILQ_FIRST(&w->queue);

    if (!oldest || txn_merge_may_read(&w->merge, oldest->strand->place.group))
        return oldest;
    oldest = NULL;
    for (unsigned i = 0; i < w->n_strands; i++) {
        struct queued *q = STAILQ_FIRST(&w->strands[i]->parts);
        if (q && (!oldest || q->serial < oldest->serial) &&
            txn_merge_may_read(&w->merge, w->places[i]->group))
            oldest = q;
    }
    return oldest;
}

struct queued *watch_whole_part(struct coat_watch *w)
{
    for (;;) {
        struct queued *q = oldest_readable(w);

        if (!q && watch_whole_waits(w)) {
            watch_whole_review(w);
            q = oldest_readable(w);
        }
        if (!q || !source_of(q->strand)->busy || !ends_locally(q))
            return q;
        source_of(q->strand)->busy = false;
        txn_merge_update(&w->merge);
    }
}

bool watch_whole_release(struct coat_watch *w, const struct queued *next,
                         struct coat_event *out)
{
    struct watch_part held = {.rows = reader_of(buf_slice(&w->held.event))};
    struct watch_part rest = next ? next->part : (struct watch_part){0};
    const bool is_last = w->held.ends != w->merge.ends;
    struct watch_event e;

    w->at_mark = w->held.event.size && is_last;
    if (!w->held.event.size) {
        if (!next)
            buf_release(&w->held.event);
        return false;
    }
    if (!is_last && !(next && watch_part_event(&rest, &e) && e.key.size &&
                      !is_repeated(next->strand, &e)))
        return false;
    watch_part_event(&held, &e);
    buf_clear(&w->held.event); /* its bytes stay until the next pull */
    watch_show(w, w->held.group, &e, out);
    w->index = w->held.index;
    w->change_flags |= is_last ? COAT_CHANGE_LAST : 0;
    return true;
}

void watch_whole_take(struct strand *x, const struct watch_event *e)
{
    struct coat_watch *w = x->watch;
    struct slice step = e->value;

    if (is_repeated(x, e)) /* its transaction was opened before */
        step.size = MIN_OF(step.size, (size_t)WATCH_STEP_BYTES);
    if (e->kind == CHANGE_STEP && !PLANTED(WATCH_MARKS_PARTS) &&
        !txn_merge_step(&w->merge, x->place.group, step))
        watch_fail(w, STATUS_BAD_MESSAGE, "unreadable step of a transaction");
    if (!e->key.size)
        return;
    if (!w->held.event.size) {
        buf_clear(&w->held.rows);
        watch_rows(w, &w->held.rows);
    }
    if (strand_is_new(x, e->version) && !w->settles) {
        watch_event_encode(e, &w->held.event);
        w->held.group = x->place.group;
        w->held.index = w->index;
    }
    x->open_version = e->version;
    x->continued = e->notes & WATCH_CONTINUED;
    if (!source_of(x)->busy) {
        source_of(x)->busy = true;
        txn_merge_update(&w->merge);
    }
    w->held.ends = w->merge.ends;
}

/* ---- cursors ---- */

/* Each row has group 0, so older libraries ignore it. Its count is a group that
 * owes a part of the round `in_progress`, or is busy if that is 0. */
void watch_whole_rows(const struct coat_watch *w, struct buf *rows)
{
    for (unsigned i = 0; w->merge.turn && !w->at_mark && i < w->merge.n; i++) {
        const struct txn_source *s = &w->merge.v[i];
        struct cursor_row row = {.count = s->group};

        if (s->busy)
            cursor_add(rows, row);
        for (enum txn_lane lane = 0; lane < TXN_LANES; lane++) {
            row.in_progress = s->owed[lane].round;
            if (txn_source_owes(s, lane))
                cursor_add(rows, row);
        }
    }
}

void watch_whole_resume(struct coat_watch *w, uint32_t group, uint64_t round)
{
    const enum txn_lane lane = round_lane((struct round_id){round});
    struct txn_source *s = txn_merge_source(&w->merge, group);
    struct strand *x = strand_in(w, group);

    if (round) {
        s->named[lane] = (struct watch_step){round};
        s->owed[lane] = (struct watch_step){round, WATCH_STEP_END};
    } else if (x) {
        s->busy = x->continued = true; /* until it reads a change again */
    }
    txn_merge_update(&w->merge);
}
