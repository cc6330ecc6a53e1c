/* backup_restore.c - see backup_restore.h.
 *
 * A group accepts only the page that starts at its position (restore_split.h).
 * Pages may therefore be repeated, also by the library, and an unclear outcome
 * is resolved by querying the group's position. */
#include "client/cli/backup/backup_restore.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "client/cli/archive/archive_plan.h"
#include "client/cli/archive/archive_reader.h"
#include "client/cli/backup/backup_session.h"
#include "client/cli/progress.h"
#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/backup/restore_split.h"
#include "proto/codec/codec.h"

enum {
    PAGES = 3,                  /* pages in flight per group */
    PAGE_BYTES = 240 << 10,     /* fits one log entry (limits.h) */
    PAGE_BYTES_MIN = 16 << 10,
    ALL_BYTES = 96 << 20,       /* approximate limit for all groups' pages */
    ASK_MS = 60000,
    MAP_POLL_MS = 20,
    TRIES_MAX = 100,
    PROGRESS_ITEMS = 1024,
};

struct page {
    struct restore_page content;
    bool sent, done;
};

struct target {
    struct restore_job *of;
    uint32_t group;
    uint16_t slot;              /* a slot of the group, for routing */
    enum restore_phase phase;
    bool has_state;             /* `phase` is valid */
    /* ID of the outstanding control request, or 0 */
    uint64_t asked;
    enum restore_what what;
    unsigned tries;             /* attempts to reach the next phase */
    unsigned out;               /* unanswered pages */
    /* A page was rejected, so the group must be asked how far it has
     * restored. */
    bool doubt;
    struct page pages[PAGES];   /* ring buffer */
    unsigned first, n;
};

struct restore_job {
    struct backup_restore *g;
    struct coat_session *session;
    struct coat_client *client;
    struct target *targets;
    unsigned n;
    struct restore_split split; /* its targets are in the same order */
    size_t bytes;               /* total size of the pages in the rings */
    uint64_t version, clock;    /* initial values for all groups */
    time_t turned;              /* when the session last ran */
    struct progress progress;
    int code;
    bool failed;
};

/* ---- requests ---- */

static void fail(struct restore_job *x, const struct target *t,
                 enum coat_status status, const char *detail)
{
    char what[48];

    if (x->failed)
        return;
    snprintf(what, sizeof what, "restore: group %" PRIu32, t->group);
    if (x->g->temporary) /* the usual advice is about the user's cluster */
        x->code = cli_fail_advising(
            x->g->cli, "restore: the temporary node", status, detail,
            status == COAT_DISK_FULL ? "set TMPDIR to a larger disk" : "");
    else
        x->code = cli_fail(x->g->cli, what, status, detail);
    x->failed = true;
}

static uint64_t submit(struct target *t, const struct restore_request *a,
                       coat_on_reply *on_reply, void *user)
{
    struct restore_job *x = t->of;
    struct buf value = {0}, payload = {0};
    struct operate_request m = {
        .operation = {.op = OP_RESTORE, .key = slice_str("-")}};
    uint64_t id;
    enum status rv;

    restore_request_encode(a, &value);
    m.operation.value = buf_slice(&value);
    operate_request_encode(&m, &payload);
    rv = flow_submit(x->client, REQUEST_OPERATE, t->group, t->slot,
                     CONSISTENCY_LINEARIZABLE, buf_slice(&payload), ASK_MS, 0,
                     on_reply, user, &id);
    if (rv != STATUS_OK)
        fail(x, t, (enum coat_status)rv, "");
    buf_release(&value);
    buf_release(&payload);
    return id;
}

static void on_state(const struct coat_reply *reply, void *user);

static void ask(struct target *t, enum restore_what what)
{
    const struct restore_request a = {.what = what, .group = t->group,
                                      .version = t->of->g->epoch};

    t->what = what;
    t->asked = submit(t, &a, on_state, t);
}

/* ---- pages ---- */

static struct page *page_at(struct target *t, unsigned i)
{
    return &t->pages[(t->first + i) % PAGES];
}

static void on_page(const struct coat_reply *reply, void *user);

static void send_out(struct target *t, struct page *p)
{
    const struct restore_job *x = t->of;
    const struct restore_request a = {.what = RESTORE_PAGE, .group = t->group,
                                      .version = x->version, .clock = x->clock,
                                      .flags = p->content.flags,
                                      .at = buf_slice(&p->content.before),
                                      .items = buf_slice(&p->content.items)};

    p->sent = true;
    x->g->cli->changed = true;
    p->done = false;
    t->out++;
    (void)submit(t, &a, on_page, t);
}

static void drop_first(struct target *t)
{
    t->of->bytes -= page_at(t, 0)->content.items.size;
    restore_page_release(&page_at(t, 0)->content);
    t->first = (t->first + 1) % PAGES;
    t->n--;
}

/* Handles a group's reply to a page of records. Replies to resent pages may
 * arrive out of order, but the group accepts pages only in order, so any
 * success confirms the oldest unconfirmed page. */
static void on_page(const struct coat_reply *reply, void *user)
{
    struct target *t = user;

    t->out--;
    if (t->of->failed)
        return;
    if (reply->status == COAT_NOT_MET)
        t->doubt = true;
    else if (reply->status)
        fail(t->of, t, reply->status, reply->detail);
    for (unsigned i = 0; i < t->n && !reply->status; i++)
        if (page_at(t, i)->sent && !page_at(t, i)->done) {
            page_at(t, i)->done = true;
            break;
        }
    while (!t->doubt && t->n && page_at(t, 0)->done)
        drop_first(t);
    if (t->doubt && !t->out && !t->asked && !t->of->failed)
        ask(t, RESTORE_STATE);
}

/* Drops the pages before the group's position s->at, and resends the rest. */
static void settle(struct target *t, const struct restore_state *s)
{
    bool all = s->phase == RESTORE_WHOLE || s->phase == RESTORE_DONE;
    unsigned accepted = 0;

    t->doubt = false;
    for (unsigned i = 0; i < t->n; i++)
        if (all || slice_equal(buf_slice(&page_at(t, i)->content.after), s->at))
            accepted = i + 1;
    if (!accepted && t->n &&
        !slice_equal(buf_slice(&page_at(t, 0)->content.before), s->at)) {
        fail(t->of, t, COAT_DENIED, "another restore is writing to this group");
        return;
    }
    while (accepted--)
        drop_first(t);
    for (unsigned i = 0; i < t->n && !t->of->failed; i++)
        send_out(t, page_at(t, i));
}

/* ---- replies to control requests ---- */

static void on_state(const struct coat_reply *reply, void *user)
{
    struct target *t = user;
    struct restore_job *x = t->of;
    struct restore_state s;

    t->asked = 0;
    if (x->failed)
        return;
    if (reply->status && reply->status != COAT_NOT_MET) {
        fail(x, t, reply->status, reply->detail);
        return;
    }
    if (t->what != RESTORE_STATE) { /* query the resulting phase */
        ask(t, RESTORE_STATE);
        return;
    }
    if (restore_state_decode(slice_of(reply->value.data, reply->value.size),
                             &s) != STATUS_OK) {
        fail(x, t, COAT_BAD_MESSAGE, "unreadable reply");
        return;
    }
    t->phase = s.phase;
    t->has_state = true;
    if (t->doubt) {
        settle(t, &s);
        return;
    }
    if (s.phase == RESTORE_COPYING) {
        x->g->resumed |= s.at.size > 0;
        if (!restore_split_resume(&x->split, (unsigned)(t - x->targets), s.at))
            fail(x, t, COAT_DENIED, "a restore of another backup was started "
                                    "here: create a new cluster");
    }
}

/* ---- waiting ---- */

static void turn(struct restore_job *x)
{
    session_turn(x->session);
    x->turned = time(NULL);
}

static void wait_for_pages(struct restore_job *x)
{
    for (unsigned i = 0; i < x->n; i++)
        while (x->targets[i].n && !x->failed)
            turn(x);
}

/* Requests advance only while the session runs. If the input is slow or fills
 * no pages, finishes the outstanding ones before they time out. */
static void keep_alive(struct restore_job *x)
{
    if (time(NULL) - x->turned <= 1)
        return;
    turn(x);
    wait_for_pages(x);
}

/* Sends `what` to each group until all groups are past `phase`. */
static bool advance_all(struct restore_job *x, enum restore_phase phase,
                        enum restore_what what)
{
    unsigned left = x->n;

    while (left && !x->failed) {
        left = 0;
        for (unsigned i = 0; i < x->n && !x->failed; i++) {
            struct target *t = &x->targets[i];
            if (t->has_state && t->phase > phase)
                continue;
            left++;
            if (t->asked)
                continue;
            if (t->tries++ > TRIES_MAX)
                fail(x, t, COAT_UNAVAILABLE,
                     "the restore is making no progress");
            else
                ask(t, t->has_state ? what : RESTORE_STATE);
        }
        if (left && !x->failed)
            turn(x);
    }
    return !x->failed;
}

/* ---- the records ---- */

static void send_page(void *user, unsigned target, struct restore_page content)
{
    struct restore_job *x = user;
    struct target *t = &x->targets[target];
    struct page *p;

    keep_alive(x);
    while ((t->n == PAGES || x->bytes > ALL_BYTES) && !x->failed)
        turn(x);
    if (x->failed) {
        restore_page_release(&content);
        return;
    }
    p = page_at(t, t->n++);
    *p = (struct page){.content = content};
    x->bytes += content.items.size;
    if (!t->doubt) /* otherwise settle() sends the page */
        send_out(t, p);
}

static void fail_input(struct restore_job *x, const char *why)
{
    struct cli *cli = x->g->cli;

    if (x->failed)
        return;
    x->failed = true;
    x->code = cli_error(cli, EXIT_REFUSED, "restore: %s", why);
    fputs("  the restore is incomplete: repeat the command once the file can "
          "be read\n", cli->err);
    if (x->g->plan)
        fputs("  if the agent has pruned it, raise the agent's --keep, and "
              "start over with a later moment\n", cli->err);
}

static void send_backup(struct restore_job *x)
{
    const struct backup_manifest *m = &x->g->chain->dirs[0].m;
    struct backup_walk *w = backup_walk_new(x->g->chain);
    const struct cli *cli = x->g->cli;
    struct backup_position at;
    struct copy_item item;
    uint64_t keys = 0, total = 0;

    for (unsigned i = 0; i < m->n_groups; i++)
        total += m->groups[i].keys;
    progress_begin(&x->progress, cli->err, cli->err_is_terminal, "keys");
    progress_log_as(&x->progress, "restore");
    while (!x->failed && backup_walk_next(w, &item, &at)) {
        restore_split_backup(
            &x->split, &item,
            (struct restore_position){0, at.chunk, at.group, at.item});
        keys += copy_item_is_counted(&item);
        if (at.item % PROGRESS_ITEMS == 0) {
            progress_at(&x->progress, keys, keys, total);
            keep_alive(x);
        }
    }
    progress_clear(&x->progress);
    backup_walk_free(w);
    if (x->g->chain->why[0])
        fail_input(x, x->g->chain->why);
}

static void send_log(struct restore_job *x, uint64_t first)
{
    const struct archive_plan *p = x->g->plan;
    const uint64_t before = p->base->record.first - 1;
    struct archive_reader *r =
        archive_reader_new(p->index, p->timeline, first, p->sequence, 0);
    uint64_t changes = 0;

    progress_begin(&x->progress, p->cli->err, p->cli->err_is_terminal,
                   "changes replayed");
    progress_log_as(&x->progress, "restore");
    while (!x->failed && archive_reader_next(r)) {
        if (restore_split_log(&x->split, r->log.sequence, (uint32_t)r->part,
                              r->items) != STATUS_OK)
            fail_input(x, "the archive contains an invalid item");
        if (r->part == r->log.parts)
            changes += r->log.puts + r->log.deletes;
        progress_at(&x->progress, changes, r->complete - before,
                    p->sequence - before);
        keep_alive(x);
    }
    progress_clear(&x->progress);
    if (r->result != ARCHIVE_READ_OK)
        fail_input(x, p->index->error.text);
    archive_reader_free(r);
}

static void send_all(struct restore_job *x)
{
    const struct archive_plan *p = x->g->plan;
    uint64_t first = restore_split_first_cut(&x->split);

    if (!p || !first)
        send_backup(x);
    if (p)
        send_log(x, MAX_OF(first, p->base->record.first));
    restore_split_end(&x->split);
    wait_for_pages(x);
    x->g->keys = x->split.keys;
}

/* ---- verification ---- */

struct checking {
    struct cli *cli;
    const char *command;
    struct progress progress;
    uint64_t whole;
};

static void on_progress(uint64_t chunks, const char *damage, void *user)
{
    struct checking *c = user;

    if (damage)
        (void)cli_error(c->cli, EXIT_REFUSED, "%s: %s", c->command, damage);
    progress_at(&c->progress, chunks, chunks, c->whole);
}

unsigned backup_restore_check(struct cli *cli, const char *command,
                              struct backup_chain *chain, bool logged)
{
    struct checking c = {.cli = cli, .command = command,
                         .whole = backup_chain_chunks(chain)};
    unsigned damaged;

    progress_begin(&c.progress, cli->err, cli->err_is_terminal, "chunks read");
    if (logged)
        progress_log_as(&c.progress, command);
    damaged = backup_chain_check(chain, on_progress, &c);
    progress_clear(&c.progress);
    return damaged;
}

/* ---- setup and entry points ---- */

static bool open_session(struct restore_job *x)
{
    x->session = backup_session(x->g->cli, "restore", &x->code);
    if (x->session)
        x->client = session_client(x->session);
    return x->session;
}

/* An earlier map may lack the groups that were added for the restore. */
static bool await_map(struct restore_job *x)
{
    const time_t end = time(NULL) + ASK_MS / 1000;

    while (x->client->routes.map->epoch < x->g->epoch && time(NULL) < end) {
        map_fetch_want(x->client);
        session_sleep(x->session, MAP_POLL_MS);
    }
    if (x->client->routes.map->epoch < x->g->epoch)
        x->code = cli_fail(x->g->cli, "restore", COAT_UNAVAILABLE,
                           "the nodes that answer have an outdated map");
    return !x->code;
}

static void prepare(struct restore_job *x)
{
    const struct backup_manifest *m = &x->g->chain->dirs[0].m;
    const struct archive_plan *p = x->g->plan;
    struct restore_split *s = &x->split;

    x->clock = MAX_OF(m->clock, p ? p->cut.clock : 0);
    x->version = MAX_OF(m->version, p ? p->cut.version : 0);
    if (!x->g->standby)
        x->version = restore_version(x->version, x->clock, x->g->clock_ms);
    if (x->g->temporary) /* no key may expire there */
        x->clock = 0;
    else if (!x->g->standby)
        x->clock = restore_clock(x->clock, x->g->clock_ms);
    memcpy(s->id, m->id, ID_BYTES);
    if (p)
        put_u64(s->id, p->cut.id);
    s->catalog = p ? &p->catalog : m;
    s->replays = p;
    s->now_ms = x->g->clock_ms;
    s->on_page = send_page;
    s->user = x;
    restore_split_init(s, x->client->routes.map);
    x->g->groups = x->n = s->n_targets;
    s->page_bytes = MIN_OF(MAX_OF((size_t)ALL_BYTES / PAGES / x->n,
                                  (size_t)PAGE_BYTES_MIN),
                           (size_t)PAGE_BYTES);
    x->targets = xcalloc(x->n, sizeof *x->targets);
    for (unsigned i = 0; i < x->n; i++)
        x->targets[i] = (struct target){.of = x, .group = s->targets[i].group,
                                        .slot = s->targets[i].slot};
}

static void release(struct restore_job *x)
{
    for (unsigned i = 0; i < x->n; i++)
        while (x->targets[i].n)
            drop_first(&x->targets[i]);
    free(x->targets);
    restore_split_release(&x->split);
}

int backup_restore_unlisted(struct cli *cli, const char *what,
                            struct backup_chain *c, bool wanted)
{
    if (backup_chain_lists_all(c))
        return 0;
    if (!wanted && !c->dirs[0].m.recovered)
        return cli_error(cli, EXIT_REFUSED, "%s: %s: use another backup, or "
                         "`restore --skip-unlisted` to restore the other keys",
                         what,
                         c->why);
    fprintf(cli->err, "coatcheck: %s: warning: %s%s\n", what, c->why,
            wanted ? "" : "; an earlier `recover` may have left them behind");
    c->why[0] = 0;
    return 0;
}

int backup_restore_run(struct backup_restore *g)
{
    struct restore_job x = {.g = g};

    if (!open_session(&x))
        return x.code;
    x.failed = !await_map(&x);
    prepare(&x);
    if (advance_all(&x, RESTORE_NOTHING, RESTORE_BEGIN)) {
        send_all(&x);
        for (unsigned i = 0; i < x.n; i++) {
            x.targets[i].has_state = false; /* query the phase again */
            x.targets[i].tries = 0;
        }
        (void)advance_all(&x, RESTORE_WHOLE, RESTORE_TAKE);
    }
    coat_disconnect(x.session);
    release(&x);
    return x.code;
}
