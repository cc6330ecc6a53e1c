/* moments.c - requests on one key, calls on several, transactions, default
 * scans and counts, in one history of keys that come and go (redis/cells.h).
 * Requests and calls also follow their program's earlier writes to their keys.
 *
 * Watchers of transactions get each key's writes in order and without a gap,
 * with the same versions, and have only whole transactions at each mark. */
#include "tests/sim/library/program.h"
#include "tests/sim/redis/cells.h"

enum { WRITERS = 3, PROGRAMS = 5, READS_MAX = 4, PENDING_MAX = 3 };

static struct moment_call {
    struct program *program;
    uint64_t began;
    unsigned n_reads, reads[READS_MAX];
    bool is_piped; /* in a burst of requests that all have cell 0 */
    bool is_ordered, done;
    enum coat_status status; /* of a call: the last error */
    struct coat_scan *scan;
    unsigned values[CELLS];
} calls[CELL_OPS_MAX];

static struct watcher {
    struct coat_watch *watch;
    struct buf changes; /* struct seen_change; cell CELLS: a new watch */
} watchers[PROGRAMS];

struct seen_change {
    unsigned cell, value;
    uint64_t version;
    bool is_marked;
};

static struct coat_bytes name_of(unsigned cell)
{
    return text_of("cell%02u", cell);
}

static unsigned op_of(const struct moment_call *c)
{
    return (unsigned)(c - calls);
}

/* ---- replies ---- */

/* Takes result `i`. The reads come before the writes. */
static void take_result(size_t i, const struct coat_reply *r, void *user)
{
    struct moment_call *c = user;
    const unsigned op = op_of(c), value = r->status ? 0 : number_in(r->value);
    const unsigned cell =
        i < c->n_reads ? c->reads[i] : cells.ops[op].written[i - c->n_reads];

    if (r->status > COAT_NOT_FOUND) {
        c->status = r->status;
    } else if (i < c->n_reads) {
        c->values[i] = value;
        if (value)
            cells_version(cell, value, r->version);
    } else if (r->status) {
        app_fail("operation %u misses cell %u, which exists", op, cell);
    } else if (r->version ||
               cells.v[cell].writes[cells_place(cell, op)].value) {
        cells_version(cell, op, r->version);
    }
}

/* Returns true if the call has succeeded at one moment. */
static bool end(struct moment_call *c, enum coat_status status, bool is_atomic)
{
    c->program->pending--;
    c->done = program_outcome(c->program, c->began, status, "") && is_atomic;
    cells_end(op_of(c), c->done                            ? CELLS_DONE
                        : is_unknown(status) || !is_atomic ? CELLS_UNKNOWN
                                                           : CELLS_REFUSED);
    for (unsigned i = 0; c->done && i < c->n_reads; i++)
        cells_found(op_of(c), c->reads[i], c->values[i]);
    return c->done;
}

static void on_reply(const struct coat_reply *r, void *user)
{
    take_result(0, r, user);
    end(user, r->status, true);
}

static void on_done(void *user)
{
    struct moment_call *c = user;
    const char *split = coat_split_reason(c->program->client);

    if (split && !c->status)
        app_fail("operation %u is split: %s", op_of(c), split);
    end(c, c->status, true);
}

static void on_transacted(const struct coat_reply *r, void *user)
{
    struct moment_call *c = user;
    const struct cell_op *o = &cells.ops[op_of(c)];
    struct coat_reply results[READS_MAX + CELL_WRITES_MAX];
    const unsigned n = r->status ? 0 : c->n_reads + o->n;

    if (n && coat_transaction_results(r->value, NULL, results, n) != (int)n)
        app_fail("operation %u lacks results", op_of(c));
    for (unsigned i = 0; i < n; i++)
        take_result(i, &results[i], c);
    if (n && o->n)
        cells_version(o->written[0], op_of(c), r->version);
    end(c, r->status, true);
}

static void on_entry(const struct coat_entry *e, void *user)
{
    struct moment_call *c = user;
    const unsigned cell = number_in(e->key);

    if (c->values[cell])
        app_fail("operation %u lists cell %u twice", op_of(c), cell);
    c->values[cell] = number_in(e->value);
    cells_version(cell, c->values[cell], e->version);
}

static void on_scanned(enum coat_status status, const char *detail UNUSED,
                       void *user)
{
    struct moment_call *c = user;

    if (end(c, status, coat_scan_is_snapshot(c->scan)))
        for (unsigned cell = 0; cell < CELLS; cell++)
            cells_found(op_of(c), cell, c->values[cell]);
}

static void on_count(enum coat_status status, uint64_t count,
                     const char *detail UNUSED, void *user)
{
    struct moment_call *c = user;

    if (end(c, status, !coat_split_reason(c->program->client)))
        cells_counted(op_of(c), (unsigned)count, (unsigned)count);
}

/* ---- calls ---- */

static enum coat_status list(struct moment_call *c, bool counts)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    o.prefix = COAT_STR("cell");
    if (counts)
        return coat_count(c->program->client, &o, on_count, c);
    o.page_keys = app_draw(2) ? 0 : 1 + app_draw(2);
    return coat_scan_start(c->program->client, &o, on_entry, on_scanned, c,
                           &c->scan);
}

static void draw_reads(struct moment_call *c, unsigned n)
{
    for (; c->n_reads < n; c->n_reads++)
        c->reads[c->n_reads] =
            c->is_piped && !c->n_reads ? 0 : app_draw(cells.used);
}

/* Claims up to `n` cells, and returns how many it got. */
static unsigned draw_writes(unsigned op, unsigned n, bool sets, bool deletes)
{
    unsigned cell = calls[op].is_piped ? 0 : app_draw(CELLS_SHARED);

    if (calls[op].is_piped || (sets && app_draw(2)))
        cells_write(op, cell, op);
    while (cells.ops[op].n < n &&
           (cell = cells_idle(!sets || (deletes ? app_draw(2) : !app_draw(4)))))
        cells_write(op, cell, deletes && cells_last_value(cell) ? 0 : op);
    return cells.ops[op].n;
}

static enum coat_status transact(struct moment_call *c, bool writes,
                                 const struct coat_call *how)
{
    struct coat_transaction *t = coat_transaction_new();
    const unsigned op = op_of(c);
    const unsigned n =
        writes ? draw_writes(op, CELL_WRITES_MAX, true, true) : 0;
    enum coat_status status;

    draw_reads(c, n ? app_draw(3) : READS_MAX);
    for (unsigned i = 0; i < c->n_reads; i++)
        coat_transaction_get(t, name_of(c->reads[i]));
    for (unsigned i = 0; i < n; i++) {
        const unsigned cell = cells.ops[op].written[i];
        if (cells_last_value(cell))
            coat_transaction_set(t, name_of(cell), text_of("%u", op), NULL);
        else
            coat_transaction_delete(t, name_of(cell), NULL);
    }
    status = coat_transact(c->program->client, t, how, on_transacted, c);
    coat_transaction_free(t);
    return status;
}

/* Gets, sets or deletes one key or several. */
static enum coat_status request(struct moment_call *c, bool writes,
                                const struct coat_call *how)
{
    struct coat_client *client = c->program->client;
    const unsigned op = op_of(c), most = 1 + app_draw(CELL_WRITES_MAX);
    const bool sets = c->is_piped || app_draw(2);
    const unsigned written = writes ? draw_writes(op, most, sets, !sets) : 0;
    const unsigned n = written ? written : most > 1 ? READS_MAX : 1;
    const struct coat_bytes value = text_of("%u", op);
    struct coat_bytes keys[READS_MAX], values[READS_MAX];

    c->is_ordered = true;
    draw_reads(c, written ? 0 : n);
    for (unsigned i = 0; i < n; i++) {
        keys[i] = name_of(written ? cells.ops[op].written[i] : c->reads[i]);
        values[i] = value;
    }
    if (n == 1)
        return !written ? coat_get(client, keys[0], how, on_reply, c)
               : sets   ? coat_set(client, keys[0], value, how, on_reply, c)
                        : coat_delete(client, keys[0], how, on_reply, c);
    if (!written)
        return coat_mget(client, keys, n, how, take_result, on_done, c, NULL);
    return sets ? coat_mset(client, keys, values, n, NULL, how, take_result,
                            on_done, c, NULL)
                : coat_mdelete(client, keys, n, how, take_result, on_done, c,
                               NULL);
}

static struct moment_call *begin(struct program *p)
{
    const unsigned op = cells_begin();

    if (!op)
        return NULL;
    p->pending++;
    calls[op] = (struct moment_call){p, app_now()};
    return &calls[op];
}

static void submit(struct moment_call *c)
{
    const struct coat_call how = {
        .timeout = app_draw(4) ? 0 : program_options().timeout};
    const bool writes = c->program->index < WRITERS && app_draw(4);
    const unsigned kind = c->is_piped ? 0 : app_draw(10);

    program_submitted(kind < 3 && c->program->index >= WRITERS
                          ? list(c, app_draw(2))
                      : kind > (writes ? 5 : 8) ? transact(c, writes, &how)
                                                : request(c, writes, &how));
}

/* ---- watching ---- */

static void on_event(const struct coat_event *e, void *user)
{
    struct watcher *w = user;
    struct seen_change seen;

    if (e->kind != COAT_EVENT_PUT && e->kind != COAT_EVENT_DELETE)
        return;
    seen = (struct seen_change){
        number_in(e->key), number_in(e->value), e->version,
        coat_watch_change_flags(w->watch) & COAT_CHANGE_LAST};
    cluster_say(&apps.trial->c, "watcher %u sees %u in cell %u, mark %d",
                (unsigned)(w - watchers), seen.value, seen.cell,
                seen.is_marked);
    if (seen.value)
        cells_version(seen.cell, seen.value, seen.version);
    buf_append(&w->changes, &seen, sizeof seen);
}

static void on_watch_end(enum coat_status status, const char *detail,
                         void *user)
{
    if (apps.stable)
        app_fail("a watch ends with %s: %s", coat_status_name(status), detail);
    ((struct watcher *)user)->watch = NULL;
}

static void watch(struct program *p, struct watcher *w)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;

    o.prefix = COAT_STR("cell");
    o.flags = COAT_WATCH_TRANSACTIONS;
    buf_append(&w->changes, &(struct seen_change){CELLS},
               sizeof(struct seen_change));
    program_submitted(
        coat_watch_start(p->client, &o, on_event, on_watch_end, w, &w->watch));
}

/* A watch does not tell which delete it begins a cell with. */
static void check_changes(const struct watcher *w)
{
    const struct seen_change *all = (const void *)w->changes.data;
    struct {
        unsigned at, needed; /* places; 0: unknown */
        bool began;
    } mirror[CELLS];

    for (size_t i = 0; i < w->changes.size / sizeof *all; i++) {
        const unsigned cell = all[i].cell;
        unsigned place, op;

        if (cell == CELLS) {
            memset(mirror, 0, sizeof mirror);
            continue;
        }
        place = mirror[cell].at ? mirror[cell].at + 1
                                : cells_place(cell, all[i].value);
        op = cells.v[cell].writes[place].op;
        if (place > cells.v[cell].n ||
            cells.v[cell].writes[place].value != all[i].value)
            app_fail("a watch skips or repeats a write to cell %u: it has %u "
                     "in place of operation %u", cell, all[i].value, op);
        if (op)
            cells_version(cell, op, all[i].version);
        mirror[cell].at = place;
        mirror[cell].began = true;
        for (unsigned k = 0; k < cells.ops[op].n; k++) {
            const unsigned other = cells.ops[op].written[k];
            mirror[other].needed =
                MAX_OF(mirror[other].needed, cells_place(other, op));
        }
        for (unsigned k = 0; all[i].is_marked && k < CELLS; k++)
            if (mirror[k].at < mirror[k].needed &&
                (mirror[k].at || !mirror[k].began))
                app_fail("a watch marks half of operation %u",
                         cells.v[k].writes[mirror[k].needed].op);
    }
}

/* ---- the workload ---- */

static void step(struct program *p)
{
    const bool is_piped = p->index < WRITERS && !p->pending && !app_draw(3);
    struct moment_call *c;

    if (p->index >= WRITERS && !watchers[p->index].watch)
        watch(p, &watchers[p->index]);
    for (unsigned n = is_piped ? PENDING_MAX : 1 + app_draw(PENDING_MAX);
         n && p->pending < PENDING_MAX && (c = begin(p)); n--) {
        c->is_piped = is_piped;
        submit(c);
    }
}

/* Orders `op` after the earlier writes to `cell` in its pipeline. */
static void add_session_order(unsigned op, unsigned cell)
{
    for (unsigned place = 1; place <= cells.v[cell].n; place++) {
        const unsigned w = cells.v[cell].writes[place].op;
        if (w < op && calls[w].program == calls[op].program &&
            calls[w].is_ordered && calls[w].done)
            serial_order(&cells.history, w, op);
    }
}

static void check(struct program *p)
{
    struct moment_call *last = begin(p);

    if (last)
        program_submitted(list(last, false));
    program_wait(p);
    for (unsigned op = 1; op <= cells.history.n_ops; op++) {
        const struct moment_call *c = &calls[op];

        if (!c->is_ordered || !c->done)
            continue;
        for (unsigned i = 0; i < c->n_reads; i++)
            add_session_order(op, c->reads[i]);
        for (unsigned i = 0; i < cells.ops[op].n; i++)
            add_session_order(op, cells.ops[op].written[i]);
    }
    cells_check();
    for (struct program *q = library.programs; q; q = q->next) {
        program_enter(q);
        if (watchers[q->index].watch)
            coat_watch_stop(watchers[q->index].watch);
        if (q->index >= WRITERS && !apps.faults &&
            watchers[q->index].changes.size <= sizeof(struct seen_change))
            app_fail("program %u's watch delivers nothing", q->number);
        check_changes(&watchers[q->index]);
    }
}

const struct workload library_moments = {
    .programs = PROGRAMS, .pause_ms = 40, .step = step, .check = check};
