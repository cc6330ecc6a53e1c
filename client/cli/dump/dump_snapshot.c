/* dump_snapshot.c - see dump_snapshot.h. */
#include "client/cli/dump/dump_snapshot.h"

#include <stdlib.h>

#include "client/session.h"
#include "client/stream/cursor.h"
#include "client/stream/scan.h"

static void *renew(void *session)
{
    while (!session_stopped(session))
        session_sleep(session, 1000);
    return NULL;
}

static int start_renewing(struct dump_snapshot *s, struct cli *cli,
                          const struct snapshot_options *o, struct slice views)
{
    struct coat_client *c;

    if (!keys_open_pinned(&s->renewer, cli))
        return EXIT_USAGE;
    c = session_client(s->renewer.session);
    c->settings.fail_fast = false;
    if (!snapshot_resume(c, o, views, &s->copy) &&
        !pthread_create(&s->thread, NULL, renew, s->renewer.session))
        return EXIT_DONE;
    snapshot_release(s->copy);
    s->copy = NULL;
    return cli_error(cli, EXIT_REFUSED, "dump: cannot start a thread");
}

/* Returns the snapshot `name` if all of its views can still be read. */
static struct snapshot *resume(struct keys *k, const struct snapshot_options *o,
                               struct coat_scan_options range, const char *name)
{
    struct snapshot *views = NULL;
    struct coat_scan *scan = NULL;
    enum coat_status rv = COAT_COMPACTED;
    struct buf bytes = {0};
    struct coat_entry first;

    range.flags = COAT_KEYS_ONLY;
    if (!cursor_parse(name, CURSOR_SNAPSHOT, 0, &bytes) &&
        !snapshot_resume(session_client(k->session), o, buf_slice(&bytes),
                         &views) &&
        !scan_new_in(views, &range, 0, &scan)) {
        scan->session = k->session;
        rv = coat_scan_next(scan, &first);
    }
    coat_scan_close(scan);
    buf_release(&bytes);
    if (!rv || rv == COAT_NOT_FOUND)
        return views;
    snapshot_release(views);
    return NULL;
}

static int warn(const struct keys *k, const char *why)
{
    fprintf(k->cli->err,
            "coatcheck: dump: warning: %s, so this dump does not show one "
            "moment if clients are writing\n",
            why);
    return EXIT_DONE;
}

/* Unlike a snapshot, a scan fails at once if no node can be reached. */
static int await_map(struct keys *k, const struct coat_scan_options *range)
{
    struct coat_scan *scan;
    struct coat_entry first;
    enum coat_status rv = coat_scan_open(k->session, range, &scan);

    if (!rv)
        rv = coat_scan_next(scan, &first);
    coat_scan_close(scan);
    return session_client(k->session)->routes.map
               ? EXIT_DONE
               : cli_fail(k->cli, "dump", rv, coat_session_detail(k->session));
}

static int take(struct dump_snapshot *s, struct keys *k,
                const struct snapshot_options *o)
{
    struct coat_client *c = session_client(k->session);
    struct snapshot *t;
    int code;

    session_begin(k->session);
    if (snapshot_take(c, o, &t) != STATUS_OK)
        return cli_fail(k->cli, "dump", COAT_CLOSED, "");
    while (!t->taken && !t->failed && !t->is_waiting)
        session_turn(k->session);
    if (!t->taken && !t->failed)
        fputs("coatcheck: dump: waiting for other dumps or snapshot scans to "
              "end\n", k->cli->err);
    while (!t->taken && !t->failed)
        session_turn(k->session);
    if (t->taken) {
        s->views = t;
        return EXIT_DONE;
    }
    code =
        t->failed == STATUS_READONLY
            ? warn(k, t->detail)
            : cli_fail(k->cli, "dump", (enum coat_status)t->failed, t->detail);
    snapshot_release(t);
    return code;
}

int dump_snapshot_open(struct dump_snapshot *s, struct keys *k,
                       const struct coat_scan_options *range, bool all,
                       const char *name)
{
    struct snapshot_options o = {range->keyspace, .everything = all};
    struct buf begin = {0}, end = {0}, views = {0};
    bool mixed;
    int code;

    if (s->unneeded || range->consistency == COAT_STALE)
        return EXIT_DONE;
    if (!session_client(k->session)->routes.map && (code = await_map(k, range)))
        return code;
    scan_bounds_of(range, &begin, &end);
    o.scan.begin = buf_slice(&begin);
    o.scan.end = buf_slice(&end);
    o.scan.pattern = slice_of(range->pattern.data, range->pattern.size);
    o.scan.key = slice_of(range->tag.data, all ? 0 : range->tag.size);
    /* A resumed snapshot cannot tell which of its groups had a tag. */
    if (range->cursor && name && !(all && range->tag.size))
        s->views = resume(k, &o, *range, name);
    mixed = range->cursor && !s->views;
    if (mixed && name)
        code = cli_error(k->cli, EXIT_REFUSED, "dump: nothing was written: the "
                         "snapshot of the earlier rows cannot be read any "
                         "more: start again without --resume, or add --stale "
                         "for a file that does not show one moment");
    else
        code = s->views ? EXIT_DONE : take(s, k, &o);
    if (s->views) {
        snapshot_write(s->views, &views);
        code = start_renewing(s, k->cli, &o, buf_slice(&views));
        if (mixed)
            (void)warn(k, "the earlier rows are from no snapshot");
        else
            s->name = cursor_text(CURSOR_SNAPSHOT, 0, buf_slice(&views));
    }
    buf_release(&begin);
    buf_release(&end);
    buf_release(&views);
    return code;
}

void dump_snapshot_close(struct dump_snapshot *s)
{
    if (s->copy) {
        coat_session_cancel(s->renewer.session);
        pthread_join(s->thread, NULL);
    }
    snapshot_release(s->copy);
    keys_close(&s->renewer);
    snapshot_release(s->views);
    free(s->name);
}
