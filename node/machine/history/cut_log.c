/* cut_log.c - see cut_log.h. */
#include "node/machine/history/cut_log.h"

#include <assert.h>
#include <stdlib.h>

#include "node/machine/machine_state.h"
#include "node/machine/standby/role_log.h"
#include "proto/archive/archive.h"
#include "proto/auth/access.h"
#include "proto/base/invariant.h"
#include "proto/base/log.h"
#include "proto/map/map_group.h"
#include "proto/standby/role_table.h"

enum {
    STATE_FORMAT = 1,
    STATE_BYTES = 8 + sizeof(struct cut_log_state),
    PREFIX_BYTES = 3,
    ROW_KEY_BYTES = PREFIX_BYTES + 8,
    ROWS_STEP = 256, /* by which the array grows */
    /* Above this size, archived cuts are dropped at once. */
    KEPT_BYTES_MAX = CUT_LOG_BYTES_MAX / CUT_LOG_FULL / 2,
    DEFAULT_INTERVAL_MS = 1000,
    INTERVAL_MS_PER_GROUP = 10,
};
_Static_assert(STATE_BYTES == 72, "the state is stored as it is");

static const uint8_t prefix[] = {LAYOUT_HISTORY, HISTORY_KEPT, HISTORY_CUT};

struct cut_row {
    struct archive_cut cut; /* borrows from `data` */
    uint8_t *data;
    size_t size;
};

/* ---- rows ---- */

void cut_log_release(struct cut_log *log)
{
    for (unsigned i = 0; i < log->n; i++)
        free(log->rows[i].data);
    free(log->rows);
    *log = (struct cut_log){0};
}

static struct slice row_key(uint8_t key[ROW_KEY_BYTES], uint64_t sequence)
{
    memcpy(key, prefix, PREFIX_BYTES);
    put_be64(key + PREFIX_BYTES, sequence);
    return slice_of(key, ROW_KEY_BYTES);
}

static bool decode(struct slice bytes, struct archive_cut *out)
{
    struct reader in = reader_of(bytes);

    return archive_cut_decode(&in, out) == STATUS_OK && !reader_left(&in);
}

/* Adds a copy of a valid row in memory. */
static void append(struct cut_log *log, struct slice value)
{
    struct cut_row row = {.data = xmalloc(value.size), .size = value.size};

    memcpy(row.data, value.data, value.size);
    if (!decode(slice_of(row.data, row.size), &row.cut))
        assert(!"the caller has checked the row");
    if (log->n % ROWS_STEP == 0)
        log->rows = xrealloc(log->rows, (log->n + ROWS_STEP) * sizeof row);
    log->rows[log->n++] = row;
    log->bytes += row.size;
}

/* Deletes the rows from `first` to `last`, except for `spared`. */
static void delete_rows(struct doing *d, uint64_t first, uint64_t last,
                        uint64_t spared)
{
    struct cut_log *log = &d->m->cuts;
    uint8_t key[ROW_KEY_BYTES];
    unsigned kept = 0;

    for (unsigned i = 0; i < log->n; i++) {
        struct cut_row row = log->rows[i];
        uint64_t sequence = row.cut.sequence;
        if (sequence < first || sequence > last || sequence == spared) {
            log->rows[kept++] = row;
            continue;
        }
        write_set_delete(&d->s->set, row_key(key, sequence));
        log->bytes -= row.size;
        free(row.data);
    }
    log->n = kept;
}

/* Finds any row. Only the first row can be followed by a gap. */
static const struct archive_cut *find_row(const struct cut_log *log,
                                          uint64_t sequence)
{
    const struct cut_row *row;
    uint64_t back;

    if (!log->n)
        return NULL;
    back = log->rows[log->n - 1].cut.sequence - sequence;
    row = &log->rows[back < log->n ? log->n - 1 - back : 0];
    return row->cut.sequence == sequence ? &row->cut : NULL;
}

const struct archive_cut *cut_log_find(const struct cut_log *log,
                                       uint64_t sequence)
{
    return sequence > log->state.dropped && sequence <= log->state.last
               ? find_row(log, sequence)
               : NULL;
}

static void put_state(struct doing *d)
{
    uint8_t *at = write_set_put_reserve(
        &d->s->set, slice_of(prefix, PREFIX_BYTES), STATE_BYTES);

    put_u64(at, STATE_FORMAT);
    memcpy(at + 8, &d->m->cuts.state, sizeof d->m->cuts.state);
}

enum status cut_log_load(struct cut_log *log, struct slice key,
                         struct slice value)
{
    uint8_t expected[ROW_KEY_BYTES];
    struct archive_cut cut;

    if (key.size == PREFIX_BYTES) {
        if (value.size && value.data[0] != STATE_FORMAT)
            return STATUS_WRONG_VERSION;
        if (value.size != STATE_BYTES)
            return STATUS_CORRUPT;
        memcpy(&log->state, value.data + 8, sizeof log->state);
        return STATUS_OK;
    }
    if (!decode(value, &cut) ||
        !slice_equal(key, row_key(expected, cut.sequence)) ||
        (log->n > 1 && log->rows[log->n - 1].cut.sequence + 1 != cut.sequence))
        return STATUS_CORRUPT;
    append(log, value);
    return find_row(log, cut.catalog_sequence) ? STATUS_OK : STATUS_CORRUPT;
}

/* ---- queries ---- */

unsigned cut_log_fullness(const struct cut_log *log)
{
    size_t by_count = log->n / (CUT_LOG_COUNT_MAX / CUT_LOG_FULL);
    size_t by_bytes = log->bytes / (CUT_LOG_BYTES_MAX / CUT_LOG_FULL);

    return (unsigned)MIN_OF(MAX_OF(by_count, by_bytes), (size_t)CUT_LOG_FULL);
}

static bool includes(const struct cut_log *log, const struct archive_cut *cut,
                     uint32_t group)
{
    const struct archive_cut *full = find_row(log, cut->catalog_sequence);

    for (unsigned i = 0; full && i < archive_cut_group_count(full); i++)
        if (archive_cut_group(full, i) == group)
            return true;
    return false;
}

/* A group without slots may have no leader for a long time. It takes part only
 * if it may have made changes since the last cut. */
static bool joins_next_cut(const struct cut_log *log, const struct map_group *g)
{
    const struct archive_cut *last = cut_log_find(log, log->state.last);

    if (g->state == GROUP_BORN) /* new, or its removal was canceled */
        return last && includes(log, last, g->id);
    if (map_group_is_emptied(g))
        return last && last->time_ms <= g->empty_since;
    return true;
}

void cut_log_groups(const struct machine *m, struct buf *out)
{
    for (unsigned i = 1; i < m->map->n_groups; i++)
        if (joins_next_cut(&m->cuts, &m->map->groups[i]))
            buf_u32(out, m->map->groups[i].id);
}

bool cut_log_needs(const struct cut_log *log, const struct map_group *g)
{
    const struct archive_cut *cut = cut_log_find(log, log->state.last);

    while (cut && cut->sequence >= log->state.archived) {
        if (includes(log, cut, g->id))
            return true;
        cut = cut_log_find(log, cut->catalog_sequence - 1);
    }
    return joins_next_cut(log, g);
}

static uint64_t lease_holder(const struct cut_log_state *state, uint64_t now_ms)
{
    return now_ms < state->reported_ms + ARCHIVE_LEASE_MS ? state->agent : 0;
}

void cut_log_status(const struct machine *m, uint64_t now_ms,
                    struct archive_status *out)
{
    const struct cut_log_state *state = &m->cuts.state;
    const struct archive_cut *last = cut_log_find(&m->cuts, state->last);
    const struct archive_cut *archived =
        cut_log_find(&m->cuts, state->archived);

    *out = (struct archive_status){
        .interval_ms = m->map->archive_interval_ms,
        .now_ms = now_ms,
        .started_ms = state->started_ms,
        .first = state->dropped + 1,
        .last = state->last,
        .last_ms = last ? last->time_ms : 0,
        .archived = state->archived,
        .archived_ms = archived ? archived->time_ms : 0,
        .agent = lease_holder(state, now_ms),
        .reported_ms = state->reported_ms,
        .oldest_ms = state->oldest_ms,
        .newest_ms = state->newest_ms,
        .fence_ms = m->map->archive_fence_ms,
    };
}

enum status cut_log_page(const struct machine *m,
                         const struct archive_request *request, struct buf *out)
{
    const struct cut_log *log = &m->cuts;
    size_t end =
        out->size + (request->bytes ? request->bytes : ARCHIVE_PAGE_BYTES);
    uint64_t after = request->sequence;
    const struct archive_cut *stored;

    if (!m->map->archive_interval_ms)
        return STATUS_NOT_FOUND;
    if (after < log->state.dropped)
        return STATUS_COMPACTED;
    while (out->size < end && (stored = cut_log_find(log, after + 1))) {
        struct archive_cut cut = *stored;
        const struct archive_cut *full = find_row(log, cut.catalog_sequence);
        if (!full)
            return STATUS_CORRUPT;
        cut.groups = full->groups;
        if (after++ == request->sequence)
            cut.catalog = full->catalog;
        archive_cut_encode(&cut, out);
    }
    return STATUS_OK;
}

/* ---- the operator's and the agent's commands ---- */

void cut_log_restart(struct doing *d, uint64_t last)
{
    struct cut_log_state *state = &d->m->cuts.state;

    delete_rows(d, 0, UINT64_MAX, 0);
    *state = (struct cut_log_state){.dropped = last, .last = last,
                                    .started_ms = d->s->clock_ms,
                                    .agent = state->agent,
                                    .reported_ms = state->reported_ms};
}

static void set_interval(struct doing *d, uint64_t interval_ms)
{
    struct cluster_map *map = d->m->map;
    struct cut_log_state *state = &d->m->cuts.state;

    if (map->archive_interval_ms == interval_ms)
        return;
    if (!map->archive_interval_ms || !interval_ms) {
        delete_rows(d, 0, UINT64_MAX, 0);
        *state = (struct cut_log_state){
            .dropped = state->last, .last = state->last,
            .started_ms = interval_ms ? d->s->clock_ms : 0};
    }
    map->archive_interval_ms = interval_ms;
    map->epoch++;
    machine_map_changed(d->m, d->s);
}

uint64_t cut_log_default_interval(const struct cluster_map *map)
{
    if (map->archive_interval_ms)
        return map->archive_interval_ms;
    return MAX_OF((map->n_groups - 1) * INTERVAL_MS_PER_GROUP,
                  (unsigned)DEFAULT_INTERVAL_MS);
}

static void set_fence(struct doing *d, uint64_t fence_ms)
{
    struct cluster_map *map = d->m->map;

    if (map->archive_fence_ms == fence_ms)
        return;
    map->archive_fence_ms = fence_ms;
    map->epoch++;
    machine_map_changed(d->m, d->s);
}

static void drop_archived(struct doing *d)
{
    struct cut_log *log = &d->m->cuts;
    uint64_t kept = log->bytes > KEPT_BYTES_MAX ? 1 : ARCHIVE_CUTS_KEPT;
    const struct archive_cut *first =
        cut_log_find(log, log->state.archived + 1 - kept);

    if (!first)
        return;
    log->state.dropped = first->sequence - 1;
    delete_rows(d, 0, log->state.dropped, first->catalog_sequence);
}

static enum status report(struct doing *d, const struct archive_request *a)
{
    struct cut_log_state *state = &d->m->cuts.state;
    const struct archive_cut *cut = cut_log_find(&d->m->cuts, a->sequence);
    uint64_t holder = lease_holder(state, d->s->clock_ms);

    if (!d->m->map->archive_interval_ms)
        return STATUS_NOT_FOUND;
    if (holder && holder != a->agent)
        return STATUS_NOT_MET;
    state->agent = a->agent;
    state->reported_ms = d->s->clock_ms;
    if (a->newest_ms) {
        state->oldest_ms = a->oldest_ms;
        state->newest_ms = a->newest_ms;
    }
    /* After a rollback, the same sequence number names a different cut. */
    if (cut && cut->id == a->id && a->sequence > state->archived) {
        state->archived = a->sequence;
        drop_archived(d);
    }
    return STATUS_OK;
}

static enum status apply_request(struct doing *d, struct slice value)
{
    struct standby_request standby;
    struct archive_request a;

    if (standby_request_decode(value, &standby) == STATUS_OK)
        return role_log_apply(d, &standby);
    if (archive_request_decode(value, &a) != STATUS_OK)
        assert(!"a request that cut_log_known() did not let pass");
    if (a.kind == ARCHIVE_REPORT)
        return report(d, &a);
    if (a.kind != ARCHIVE_RESIGN && d->m->map->role.kind != CLUSTER_PRIMARY)
        return STATUS_READONLY;
    if (a.kind == ARCHIVE_START && a.fence_ms)
        set_fence(d, a.fence_ms == ARCHIVE_FENCE_OFF ? 0 : a.fence_ms);
    if (a.kind == ARCHIVE_STOP)
        set_fence(d, 0);
    if (a.kind == ARCHIVE_START)
        set_interval(d, a.interval_ms ? a.interval_ms
                                      : cut_log_default_interval(d->m->map));
    else if (a.kind == ARCHIVE_STOP)
        set_interval(d, 0);
    else if (a.kind == ARCHIVE_RESIGN && d->m->cuts.state.agent == a.agent)
        d->m->cuts.state.agent = 0;
    return STATUS_OK;
}

/* ---- the driver's commands ---- */

static bool may_begin(const struct machine *m, const struct archive_cut *cut)
{
    const struct archive_cut *last = cut_log_find(&m->cuts, m->cuts.state.last);
    struct buf groups = {0};
    bool complete;

    cut_log_groups(m, &groups);
    complete = slice_equal(buf_slice(&groups), cut->groups) ||
               PLANTED(CUT_MISSES_GROUP);
    buf_release(&groups);
    return complete && (!last || last->number < cut->number) &&
           cut_log_fullness(&m->cuts) < CUT_LOG_FULL &&
           (m->map->role.kind == CLUSTER_PRIMARY || role_log_awaits_cut(m)) &&
           /* After a recovery, the users may still have to be repaired. */
           access_epoch(buf_slice(&m->access)) == m->map->access_epoch;
}

static void begin(struct doing *d, struct archive_cut cut)
{
    struct cut_log *log = &d->m->cuts;
    const struct archive_cut *last = cut_log_find(log, log->state.last);
    const struct archive_cut *full =
        last ? find_row(log, last->catalog_sequence) : NULL;
    struct buf catalog = {0}, row = {0};
    uint8_t key[ROW_KEY_BYTES];

    archive_catalog_encode(d->m->map, buf_slice(&d->m->access), &catalog);
    cut.time_ms = d->s->clock_ms;
    cut.previous_number = last ? last->number : 0;
    cut.previous_id = last ? last->id : 0;
    cut.catalog = buf_slice(&catalog);
    cut.catalog_sequence = cut.sequence;
    /* A promotion's first cut has no log file to hold its catalog. */
    if (full && last->id != role_log_state(d->m)->first_cut.id &&
        slice_equal(full->catalog, cut.catalog) &&
        slice_equal(full->groups, cut.groups)) {
        cut.catalog_sequence = full->sequence;
        cut.catalog = cut.groups = slice_of(NULL, 0);
    }
    archive_cut_encode(&cut, &row);
    if (find_row(log, cut.sequence))
        delete_rows(d, cut.sequence, cut.sequence, 0);
    append(log, buf_slice(&row));
    write_set_put(&d->s->set, row_key(key, cut.sequence), buf_slice(&row));
    buf_release(&catalog);
    buf_release(&row);
}

static enum status apply_cut(struct doing *d, const struct operation *o)
{
    struct cut_log *log = &d->m->cuts;
    const struct archive_cut *begun = find_row(log, log->state.last + 1);
    const uint64_t epoch = d->m->map->role.epoch;
    struct archive_cut cut;

    if (!decode(o->value, &cut))
        assert(!"a cut that cut_log_known() did not let pass");
    if (!d->m->map->archive_interval_ms || cut.sequence != log->state.last + 1)
        return STATUS_NOT_MET;
    if (o->argument == cut_log_argument(CUT_LOG_BEGIN, epoch) &&
        may_begin(d->m, &cut)) {
        begin(d, cut);
        return STATUS_OK;
    }
    if (o->argument != cut_log_argument(CUT_LOG_COMMIT, epoch) || !begun ||
        begun->id != cut.id)
        return STATUS_NOT_MET;
    log->state.last++;
    role_log_on_cut(d, begun);
    return STATUS_OK;
}

enum status cut_log_known(const struct machine *m, const struct operation *o)
{
    const uint8_t command = (uint8_t)o->argument;
    struct archive_request request;
    struct standby_request standby;
    struct archive_cut cut;
    bool known = false;

    (void)m;
    if (o->argument == CUT_LOG_REQUEST)
        known = archive_request_decode(o->value, &request) == STATUS_OK &&
                (request.kind != ARCHIVE_STANDBY ||
                 standby_request_decode(o->value, &standby) == STATUS_OK);
    else if (command == CUT_LOG_BEGIN || command == CUT_LOG_COMMIT)
        known = decode(o->value, &cut);
    return known ? STATUS_OK : STATUS_WRONG_VERSION;
}

static void check_invariants(const struct doing *d,
                             const struct standby_status *before)
{
    const struct cut_log_state *state = &d->m->cuts.state;
    struct standby_status after;
    const char *broken;

    role_log_status(d->m, d->s->clock_ms, &after);
    broken = role_table_check(before, &after);
    if (broken)
        log_warn("invariant_broken", "from=%s to=%s rule=\"%s\"",
                 role_table[role_state_of(before)].name,
                 role_table[role_state_of(&after)].name, broken);
    INVARIANT(!broken);
    INVARIANT(state->dropped <= state->last);
    INVARIANT(!state->archived || cut_log_find(&d->m->cuts, state->archived));
    INVARIANT(!state->archived || state->archived >= before->archive.archived);
}

void cut_log_apply(struct doing *d, const struct operation *o, struct result *r)
{
    const bool checks = invariants_enabled;
    struct standby_status before;

    if (checks)
        role_log_status(d->m, d->s->clock_ms, &before);
    r->status = o->argument == CUT_LOG_REQUEST ? apply_request(d, o->value)
                                               : apply_cut(d, o);
    r->argument = d->m->map->archive_interval_ms;
    r->version = d->m->map->epoch;
    if (r->status == STATUS_OK)
        put_state(d);
    if (checks)
        check_invariants(d, &before);
}
