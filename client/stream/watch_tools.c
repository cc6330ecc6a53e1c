/* watch_tools.c - the public functions of watches; cursors; waiting. */
#include <stdlib.h>

#include "client/session.h"
#include "client/stream/cursor.h"
#include "client/stream/watch.h"
#include "proto/slot.h"

/* For who does not want to be told. */
static void on_no_event(const struct coat_event *event UNUSED,
                        void *user UNUSED)
{
}

static void on_no_end(enum coat_status status UNUSED,
                      const char *detail UNUSED, void *user UNUSED)
{
}

enum coat_status coat_watch_start(struct coat_client *client,
                                  const struct coat_watch_options *options,
                                  coat_on_event *on_event, coat_on_end *on_end,
                                  void *user, struct coat_watch **watch)
{
    struct coat_watch *w;
    enum status rv = watch_new(client, options, &w);

    if (rv == STATUS_OK) {
        w->on_event = on_event ? on_event : on_no_event;
        w->on_end = on_end ? on_end : on_no_end;
        w->user = user;
        if (watch)
            *watch = w;
    }
    return (enum coat_status)rv;
}

void coat_watch_pause(struct coat_watch *watch)
{
    if (!watch->session)
        watch->paused = true;
}

void coat_watch_resume(struct coat_watch *watch)
{
    if (!watch->paused)
        return;
    watch->paused = false;
    flow_resume(&watch->flow);
}

void coat_watch_stop(struct coat_watch *watch)
{
    if (watch->pumping)
        watch->gone = true;
    else
        watch_free(watch);
}

static void add_rows(const struct strand *x, struct buf *rows)
{
    struct cursor_row row = {.group = x->place.group,
                             .version = x->place.version,
                             .anchor = x->anchor.latest,
                             .arrival = x->anchor.arrival};

    row.in_progress = strand_rest(x, &row.count);
    if (x->place.empty && !row.in_progress)
        row.count = WATCH_ROW_EMPTY;
    cursor_add(rows, row);
    if (x->place.made)
        cursor_add(rows, (struct cursor_row){.group = row.group,
                                             .count = WATCH_ROW_MADE,
                                             .version = x->place.made,
                                             .in_progress = x->place.last});
}

/* Groups that have not answered yet get no row, and will start at the present.
 * If there are none, a row of group 0 says so, and holds `next_group`. */
void watch_rows(const struct coat_watch *w, struct buf *rows)
{
    bool all = w->whole;

    for (unsigned i = 0; i < w->n_strands; i++) {
        const struct strand *x = w->strands[i];
        all &= x->place.known;
        if (x->place.known && !x->place.over)
            add_rows(x, rows);
    }
    if (!all || w->one)
        return;
    cursor_add(rows, (struct cursor_row){.version = w->next_group});
    watch_whole_rows(w, rows);
}

char *watch_cursor(const struct coat_watch *w, bool packed)
{
    struct buf rows = {0};
    char *text;

    if (!w->strands || watch_seeks_oldest(w) || w->settles)
        return cursor_write(w->identity, &w->cursor, packed); /* as it began */
    if (w->held.event.size)
        return cursor_write(w->identity, &w->held.rows, packed);
    watch_rows(w, &rows);
    text = cursor_write(w->identity, &rows, packed);
    buf_release(&rows);
    return text;
}

char *coat_watch_cursor(const struct coat_watch *w)
{
    return watch_cursor(w, false);
}

uint32_t coat_watch_index(const struct coat_watch *w)
{
    return w->index;
}

unsigned coat_watch_change_flags(const struct coat_watch *w)
{
    return w->change_flags;
}

uint64_t coat_watch_told(const struct coat_watch *w, struct coat_bytes key)
{
    const struct coat_client *c = w->flow.client;
    const struct strand *x;
    uint32_t group;

    if (!w->strands || !c)
        return 0;
    group = routes_group(&c->routes,
                         routes_slot(&c->routes, slice_str(w->keyspace),
                                     slice_of(key.data, key.size)));
    for (size_t i = 0; w->held.event.size; i++) {
        if (i == cursor_count(&w->held.rows))
            return 0;
        if (cursor_row_at(&w->held.rows, i).group == group)
            return cursor_row_at(&w->held.rows, i).version;
    }
    x = strand_in(w, group);
    return x && x->place.known ? x->place.version : 0;
}

/* ---- waiting ---- */

/* Waits until every group's watch has begun, and delivers no change. The time
 * for which they all answer, and await earlier transactions, does not count. */
static enum coat_status begun(struct coat_watch *w)
{
    struct coat_client *c = w->flow.client;
    instant end = w->deadline;

    while (!w->failed &&
           (w->settles || !w->whole || w->n_heard < w->n_strands)) {
        enum coat_status rv = session_stopped(w->session);
        if (rv)
            return rv;
        if (w->whole && !watch_is_in_doubt(w))
            end = instant_add(engine_now(c), c->settings.timeout);
        if (instant_reached(engine_now(c), end))
            return session_end(w->session, COAT_TIMEOUT, c->trouble);
        session_turn(w->session);
        if (w->settles) /* delivers at most READY */
            (void)watch_pull(w, &(struct coat_event){0});
    }
    return session_end(w->session, (enum coat_status)w->failed, w->detail);
}

enum coat_status coat_watch_open(struct coat_session *session,
                                 const struct coat_watch_options *options,
                                 struct coat_watch **watch)
{
    struct coat_watch *w;
    enum coat_status rv;

    *watch = NULL;
    session_begin(session);
    rv = (enum coat_status)watch_new(session_client(session), options, &w);
    if (rv)
        return session_end(session, rv,
                           coat_client_refusal(session_client(session)));
    w->session = session;
    rv = begun(w);
    if (rv)
        watch_free(w);
    else
        *watch = w;
    return rv;
}

enum coat_status coat_watch_next(struct coat_watch *w, unsigned timeout,
                                 struct coat_event *event)
{
    struct coat_client *c = session_client(w->session);
    uint64_t end;

    session_begin(w->session);
    end = engine_now(c).ms + timeout;
    for (;;) {
        enum coat_status rv = session_stopped(w->session);
        if (rv)
            return rv;
        while (watch_pull(w, event))
            if (event->kind == COAT_EVENT_PROGRESS
                    ? w->tells_progress
                    : event->kind != COAT_EVENT_READY)
                return COAT_OK;
        if (w->failed)
            return session_end(w->session, (enum coat_status)w->failed,
                               w->detail);
        if (engine_now(c).ms >= end)
            return session_end(w->session, COAT_TIMEOUT,
                               "no event arrived within the timeout");
        session_sleep(w->session, end - engine_now(c).ms);
    }
}

void coat_watch_close(struct coat_watch *watch)
{
    if (watch && !session_is_parents(watch->session))
        watch_free(watch);
}
