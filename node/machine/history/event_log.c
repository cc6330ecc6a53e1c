/* event_log.c - see event_log.h. */
#include "node/machine/history/event_log.h"

#include <assert.h>
#include <stdlib.h>

#include "node/machine/history/event_row.h"
#include "node/machine/machine.h"
#include "node/machine/ops/machine_flush.h"

enum {
    /* A segment ends at this fraction of the retention or of the log's size. */
    SEGMENT_SHARE = 16,
    SEGMENT_BYTES_MIN = 64 << 10,
    SEGMENT_RECORD_BYTES = 32,
    STATE_HEAD_BYTES = 24,
};

static struct event_log *find(const struct event_logs *all, uint32_t keyspace)
{
    return SORTED_FIND(all->v, all->n, keyspace, keyspace);
}

static struct event_log *add(struct event_logs *all, uint32_t keyspace)
{
    const unsigned at = SORTED_PLACE(all->v, all->n, keyspace, keyspace);

    all->v = xrealloc(all->v, (all->n + 1) * sizeof *all->v);
    memmove(all->v + at + 1, all->v + at, (all->n++ - at) * sizeof *all->v);
    all->v[at] = (struct event_log){.keyspace = keyspace};
    return &all->v[at];
}

void event_logs_release(struct event_logs *all)
{
    free(all->v);
    *all = (struct event_logs){0};
}

bool event_logs_cover(const struct event_logs *all, uint32_t keyspace,
                      uint64_t version)
{
    const struct event_log *log = find(all, keyspace);

    return log && log->begin <= version;
}

static uint64_t retention_ms(const struct machine *m,
                             const struct event_log *log)
{
    const struct group_keyspace *g =
        keyspaces_find(&m->keyspaces, log->keyspace);

    return g ? g->stream_ms : 0;
}

/* ---- state records ---- */

enum status event_logs_load(struct event_logs *all, struct slice key,
                            struct slice value)
{
    struct reader r = reader_of(value);
    struct event_log *log;

    if (key.size != EVENT_STATE_KEY_BYTES || value.size < STATE_HEAD_BYTES)
        return STATUS_CORRUPT;
    if (reader_u64(&r) != EVENT_STATE_FORMAT)
        return STATUS_WRONG_VERSION;
    log = find(all, get_be32(key.data + 3));
    if (!log)
        log = add(all, get_be32(key.data + 3));
    log->begin = reader_u64(&r);
    log->lost_ms = reader_u64(&r);
    while (reader_left(&r) >= SEGMENT_RECORD_BYTES &&
           log->n < EVENT_SEGMENTS_MAX) {
        struct event_segment *g = &log->segments[log->n++];

        g->last = reader_u64(&r);
        g->first_ms = reader_u64(&r);
        g->last_ms = reader_u64(&r);
        g->bytes = reader_u64(&r);
        log->bytes += g->bytes;
    }
    return reader_left(&r) ? STATUS_CORRUPT : STATUS_OK;
}

static void put_state(const struct event_log *log, enum event_state which,
                      struct write_set *set)
{
    const unsigned closed = log->n ? log->n - 1 : 0;
    const unsigned first = which == EVENT_STATE_OPEN ? closed : 0;
    const unsigned end = which == EVENT_STATE_OPEN ? log->n : closed;
    uint8_t key[EVENT_STATE_KEY_BYTES];
    uint8_t *at = write_set_put_reserve(
        set, event_state_key(key, log->keyspace, which),
        STATE_HEAD_BYTES + (size_t)(end - first) * SEGMENT_RECORD_BYTES);

    put_u64(at, EVENT_STATE_FORMAT);
    put_u64(at + 8, log->begin);
    put_u64(at + 16, log->lost_ms);
    at += STATE_HEAD_BYTES;
    for (unsigned i = first; i < end; i++, at += SEGMENT_RECORD_BYTES) {
        put_u64(at, log->segments[i].last);
        put_u64(at + 8, log->segments[i].first_ms);
        put_u64(at + 16, log->segments[i].last_ms);
        put_u64(at + 24, log->segments[i].bytes);
    }
}

/* ---- segments ---- */

static void remove_segment(struct event_log *log, unsigned i)
{
    memmove(log->segments + i, log->segments + i + 1,
            (--log->n - i) * sizeof *log->segments);
}

static void merge_smallest_pair(struct event_log *log)
{
    struct event_segment *v = log->segments;
    unsigned best = 0;

    for (unsigned i = 1; i + 1 < log->n; i++)
        if (v[i].bytes + v[i + 1].bytes < v[best].bytes + v[best + 1].bytes)
            best = i;
    v[best + 1].first_ms = v[best].first_ms;
    v[best + 1].bytes += v[best].bytes;
    remove_segment(log, best);
}

/* Makes the last segment the one for the current entry. */
static void open_segment(const struct machine *m, struct machine_step *s,
                         struct event_log *log)
{
    const struct event_segment *g = log->n ? &log->segments[log->n - 1] : NULL;

    if (g && s->clock_ms < g->first_ms + retention_ms(m, log) / SEGMENT_SHARE &&
        (g->bytes < SEGMENT_BYTES_MIN || g->bytes < log->bytes / SEGMENT_SHARE))
        return;
    if (log->n == EVENT_SEGMENTS_MAX)
        merge_smallest_pair(log);
    log->segments[log->n++] = (struct event_segment){.first_ms = s->clock_ms};
    put_state(log, EVENT_STATE_CLOSED, &s->set);
}

/* Forgets the oldest segment, and returns its size. write_trim() follows. */
static uint64_t drop_oldest(struct event_log *log)
{
    const struct event_segment g = log->segments[0];

    assert(log->n);
    log->begin = MAX_OF(log->begin, g.last);
    log->bytes -= g.bytes;
    log->touched = true;
    remove_segment(log, 0);
    return g.bytes;
}

/* Deletes the rows up to the entry that has `version`. */
static void delete_rows(const struct event_log *log, uint64_t version,
                        struct write_set *set)
{
    const struct event_position first = {0}, behind = {(version | 1023) + 1};
    uint8_t begin[EVENT_ROW_KEY_BYTES], end[EVENT_ROW_KEY_BYTES];

    write_set_delete_range(set, event_row_key(begin, log->keyspace, first),
                           event_row_key(end, log->keyspace, behind));
}

static void write_trim(struct event_log *log, struct write_set *set)
{
    delete_rows(log, log->begin, set);
    put_state(log, EVENT_STATE_CLOSED, set);
    put_state(log, EVENT_STATE_OPEN, set);
    log->touched = false;
}

/* ---- settings ---- */

/* Includes the slots that the group gains when this entry ends. */
static uint32_t slots_owned(const struct machine *m,
                            const struct machine_step *s)
{
    uint32_t n = 0;

    for (unsigned i = 0; i < SLOT_TABLE_BYTES; i++)
        n += (uint32_t)__builtin_popcount(m->slots[i] |
                                          (s->gained ? m->move.slots[i] : 0));
    return n;
}

static void delete_log(struct machine *m, struct machine_step *s, unsigned i)
{
    struct event_log *log = &m->events.v[i];
    uint8_t key[EVENT_STATE_KEY_BYTES];

    delete_rows(log, machine_version(m, s->index), &s->set);
    write_set_delete(&s->set,
                     event_state_key(key, log->keyspace, EVENT_STATE_CLOSED));
    write_set_delete(&s->set,
                     event_state_key(key, log->keyspace, EVENT_STATE_OPEN));
    memmove(log, log + 1, (--m->events.n - i) * sizeof *log);
}

void event_logs_configure(struct machine *m, struct machine_step *s)
{
    for (unsigned i = m->events.n; i-- > 0;)
        if (!retention_ms(m, &m->events.v[i]))
            delete_log(m, s, i);
    for (unsigned i = 0; i < m->keyspaces.n; i++) {
        const struct group_keyspace *g = &m->keyspaces.v[i];
        struct event_log *log;

        if (!g->stream_ms || find(&m->events, g->id))
            continue;
        log = add(&m->events, g->id);
        /* A group that has never had slots has made no changes. */
        if (m->move.last || slots_owned(m, s))
            log->begin = machine_version(m, s->index - 1);
        put_state(log, EVENT_STATE_OPEN, &s->set);
    }
    m->events.reconfigured = true;
}

bool event_logs_adopt(struct machine *m)
{
    bool changed = false;

    m->events.content = 0;
    m->events.reconfigured = false;
    for (unsigned i = 0; i < m->events.n; i++) {
        struct event_log *log = &m->events.v[i];
        const struct group_keyspace *g =
            keyspaces_find(&m->keyspaces, log->keyspace);
        const uint8_t content = g ? g->stream_content : 0;

        changed |= content != log->content;
        m->events.content |= log->content = content;
    }
    return changed;
}

/* ---- rows ---- */

static void put_row(const struct machine *m, struct machine_step *s,
                    struct event_log *log)
{
    const struct event_position at = {machine_version(m, s->index),
                                      log->parts++};
    uint8_t key[EVENT_ROW_KEY_BYTES];

    write_set_put(&s->set, event_row_key(key, log->keyspace, at),
                  buf_slice(&log->row));
    log->segments[log->n - 1].bytes += sizeof key + log->row.size;
    log->bytes += sizeof key + log->row.size;
    buf_clear(&log->row);
}

static void append(const struct machine *m, struct machine_step *s,
                   struct event_log *log, const struct made_change *c)
{
    /* `wanted` shows a paged string that this replica chose to assemble. */
    const bool paged = c->wanted || c->type == LAYOUT_TYPE_PAGED;
    const struct piece value = paged ? (struct piece){0} : c->value;
    struct watch_event e = {
        .kind = c->kind, .key = c->key, .version = c->version,
        .value.size = value.size, .key_event = c->key_event, .then = c->then,
        .type = paged ? LAYOUT_TYPE_PAGED : c->type, .flags = c->flags,
        .previous.size = c->previous.size, .notes = c->notes};

    watch_event_limit(&e, log->content);
    if (e.previous.size && e.value.size + e.previous.size > VALUE_BYTES_MAX) {
        e.flags = WATCH_HAD_LARGE;
        e.previous.size = 0;
    }
    if (!log->row.size)
        open_segment(m, s, log);
    else if (log->row.size + watch_event_bytes(&e) > EVENT_ROW_BYTES)
        put_row(m, s, log);
    /* Only now, because the write set may have moved. */
    e.value.data = machine_bytes(s, value).data;
    e.previous.data = machine_bytes(s, c->previous).data;
    watch_event_encode(&e, &log->row);
    log->segments[log->n - 1].last = c->version;
}

static void end_entry(const struct machine *m, struct machine_step *s,
                      struct event_log *log)
{
    if (!log || !log->row.size)
        return;
    put_row(m, s, log);
    log->segments[log->n - 1].last_ms = s->clock_ms;
    put_state(log, EVENT_STATE_OPEN, &s->set);
    buf_release(&log->row);
    log->parts = 0;
}

enum change_kind event_move_mark(const struct machine *m,
                                 const struct machine_step *s,
                                 struct buf *value)
{
    const struct watch_mark mark = {.last = s->moved_last,
                                    .first = s->moved_first,
                                    .other = m->move.other,
                                    .left = slots_owned(m, s)};

    assert(m->move.phase == MOVE_GIVEN || m->move.phase == MOVE_TAKEN);
    watch_mark_encode(&mark, value);
    buf_append(value, m->move.slots, sizeof m->move.slots);
    return m->move.phase == MOVE_GIVEN ? CHANGE_GIVEN : CHANGE_TAKEN;
}

static void append_mark(struct machine *m, struct machine_step *s)
{
    struct buf value = {0};
    struct made_change c = {.kind = event_move_mark(m, s, &value),
                            .version = machine_version(m, s->index)};

    c.value = (struct piece){
        .where = PIECE_AT, .size = (uint32_t)value.size, .data = value.data};
    for (unsigned i = 0; i < m->events.n; i++) {
        append(m, s, &m->events.v[i], &c);
        end_entry(m, s, &m->events.v[i]);
    }
    buf_release(&value);
}

/* Empties all logs, so that no earlier cursor is served. */
static void restart(struct machine *m, struct machine_step *s)
{
    for (unsigned i = 0; i < m->events.n; i++) {
        struct event_log *log = &m->events.v[i];

        *log = (struct event_log){.keyspace = log->keyspace,
                                  .content = log->content,
                                  .begin = machine_version(m, s->index)};
        write_trim(log, &s->set);
    }
}

void event_logs_append(struct machine *m, struct machine_step *s)
{
    const unsigned first = s->entry_made;

    /* A recovery or a restore has changed keys without events. */
    if (s->anew || (s->moved && !m->move.other)) {
        restart(m, s);
        return;
    }
    if (m->gate.mode == GATE_STANDBY) /* imported changes are no events */
        return;
    for (unsigned i = first; i < s->n_made; i++) {
        struct event_log *log = find(&m->events, s->made[i].keyspace);

        if (log && s->made[i].kind != CHANGE_DEED &&
            !change_is_bound(s->made[i].kind, s->made[i].value.size))
            append(m, s, log, &s->made[i]);
    }
    if (s->moved)
        append_mark(m, s);
    for (unsigned i = first; i < s->n_made; i++)
        end_entry(m, s, find(&m->events, s->made[i].keyspace));
}

/* ---- trimming ---- */

static uint64_t due_ms(const struct machine *m, const struct event_log *log)
{
    return log->n ? log->segments[0].last_ms + retention_ms(m, log)
                  : UINT64_MAX;
}

struct event_usage event_logs_usage(const struct machine *m)
{
    struct event_usage u = {.due_ms = UINT64_MAX};

    for (unsigned i = 0; i < m->events.n; i++) {
        const struct event_log *log = &m->events.v[i];

        if (log->n && (!u.bytes || log->segments[0].first_ms < u.oldest_ms))
            u.oldest_ms = log->segments[0].first_ms;
        u.bytes += log->bytes;
        u.due_ms = MIN_OF(u.due_ms, due_ms(m, log));
    }
    return u;
}

static struct event_log *largest(const struct event_logs *all)
{
    struct event_log *log = all->v;

    for (unsigned i = 1; i < all->n; i++)
        if (all->v[i].bytes > log->bytes)
            log = &all->v[i];
    return log;
}

uint64_t event_logs_trim(struct machine *m, struct write_set *set,
                         uint64_t clock_ms, uint64_t bytes_max)
{
    uint64_t bytes = 0, lost = 0;

    for (unsigned i = 0; i < m->events.n; i++) {
        struct event_log *log = &m->events.v[i];

        while (log->n && due_ms(m, log) <= clock_ms)
            drop_oldest(log);
        bytes += log->bytes;
    }
    while (bytes - lost > bytes_max) {
        struct event_log *log = largest(&m->events);

        log->lost_ms = log->segments[0].last_ms;
        lost += drop_oldest(log);
    }
    for (unsigned i = 0; i < m->events.n; i++)
        if (m->events.v[i].touched)
            write_trim(&m->events.v[i], set);
    return lost;
}
