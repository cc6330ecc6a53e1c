/* streaming.h - test helpers that configure, trim and read event logs. */
#ifndef TESTS_UNIT_NODE_MACHINE_HISTORY_STREAMING_H
#define TESTS_UNIT_NODE_MACHINE_HISTORY_STREAMING_H

#include "tests/unit/node/machine/two_groups.h"

#include <stdio.h>

#include "node/machine/history/event_row.h"
#include "tests/unit/proto/typed_call.h"

enum { NOW = 1000000, HOUR = 3600000 };

static inline uint64_t stream_head(const struct side *g)
{
    return machine_version(&g->r.m, g->r.index);
}

static inline void stream_set(struct side *g, uint32_t keyspace, uint64_t epoch,
                              uint64_t ms)
{
    const struct keyspace_limits l = {.keyspace = keyspace, .changed = epoch,
                                      .flags = KEYSPACE_UNCOUNTED,
                                      .stream_ms = ms};
    struct operation o = {.op = OP_KEYSPACE};
    struct buf value = {0};

    keyspace_limits_encode(&l, &value);
    o.value = buf_slice(&value);
    g->r.level = SINCE_7;
    assert_int_equal(side_do(g, NOW, &o)->status, STATUS_OK);
    buf_release(&value);
}

/* Closes an entry with one Redis command. */
static inline void stream_queue(struct side *g, uint32_t keyspace, uint64_t now,
                                const char *line)
{
    struct buf room = {0};
    struct operation o = typed_call(line, &room);

    o.op = OP_CALL;
    side_add(g, keyspace, &o, NULL);
    rig_close(&g->r, now);
    buf_release(&room);
}

static inline void stream_call(struct side *g, uint32_t keyspace, uint64_t now,
                               const char *line)
{
    stream_queue(g, keyspace, now, line);
    side_run(g);
    assert_int_equal(g->r.results[0].status, STATUS_OK);
}

static inline uint64_t stream_trim(struct side *g, uint64_t now, uint64_t max)
{
    struct write_set set = {0};
    const uint64_t lost = event_logs_trim(&g->r.m, &set, now, max);

    mem_table_apply(&g->r.store, &set);
    write_set_release(&set);
    return lost;
}

static inline enum status stream_read(const struct side *g,
                                      const struct event_query *q,
                                      struct buf *events, struct buf *progress)
{
    struct table_walk w = {.t = &g->r.store};
    const struct copy_source from = table_source(&w);

    return event_rows_read(&from, q, events, progress);
}

/* Reads once, and advances `q`. Returns each event as "kind key:size ", with ?
 * as the kind of a PUT without its value; or the name of an error. */
static inline const char *stream_next(const struct side *g,
                                      struct event_query *q)
{
    static char text[512];
    struct buf events = {0}, progress = {0};
    const enum status st = stream_read(g, q, &events, &progress);
    struct watch_part part = {.rows = reader_of(buf_slice(&events))};
    struct event_progress p;
    struct watch_event e;
    size_t at = 0;

    text[0] = 0;
    while (at < sizeof text && watch_part_event(&part, &e))
        at += (size_t)snprintf(
            text + at, sizeof text - at, "%c%.*s:%zu ",
            e.type == LAYOUT_TYPE_PAGED ? '?' : ".+-x><."[e.kind],
            (int)e.key.size, (const char *)e.key.data, e.value.size);
    if (st == STATUS_OK) {
        memcpy(&p, progress.data, sizeof p);
        q->after = p.through;
        q->at = p.next;
    }
    buf_release(&events);
    buf_release(&progress);
    return st == STATUS_OK ? text : status_name(st);
}

static inline const char *stream_since(const struct side *g, uint32_t keyspace,
                                       uint64_t after)
{
    struct event_query q = {.keyspace = keyspace, .after = after,
                            .until = stream_head(g), .bytes_max = SIZE_MAX};

    return stream_next(g, &q);
}

#endif
