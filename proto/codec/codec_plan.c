/* codec_plan.c - see plan_reply.h. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/client.pb-c.h"
#include "proto/codec/codec_arena.h"
#include "proto/codec/plan_reply.h"

enum { ARENA_PLAN_MAX = 4 << 20 };

void plan_reply_release(struct plan_reply *m)
{
    free(m->lines);
    *m = (struct plan_reply){0};
}

void plan_reply_add(struct plan_reply *m, const struct plan_line *about,
                    const char *fmt, ...)
{
    struct plan_line *line;
    va_list ap;

    if (m->n == PLAN_LINES_MAX) {
        m->cut = true;
        return;
    }
    /* Double the array when it is full, which is at each power of two. */
    if (!(m->n & (m->n - 1)))
        m->lines = xrealloc(m->lines,
                            (m->n ? 2 * m->n : 1) * sizeof *m->lines);
    line = &m->lines[m->n++];
    *line = *about;
    va_start(ap, fmt);
    vsnprintf(line->text, sizeof line->text, fmt, ap);
    va_end(ap);
}

void plan_reply_encode(const struct plan_reply *m, struct buf *out)
{
    Coat__Wire__PlanReply reply = COAT__WIRE__PLAN_REPLY__INIT;
    Coat__Wire__PlanLine *rows = xcalloc(m->n + 1, sizeof *rows);
    Coat__Wire__PlanLine **list = xcalloc(m->n + 1, sizeof(void *));

    reply.has_epoch = 1;
    reply.epoch = m->epoch;
    reply.has_paused = reply.paused = m->paused;
    reply.has_cut = reply.cut = m->cut;
    reply.advice = m->advice[0] ? (char *)(uintptr_t)m->advice : NULL;
    reply.leaders = m->leaders[0] ? (char *)(uintptr_t)m->leaders : NULL;
    reply.n_lines = m->n;
    reply.lines = list;
    for (unsigned i = 0; i < m->n; i++) {
        const struct plan_line *from = &m->lines[i];
        coat__wire__plan_line__init(&rows[i]);
        rows[i].kind = from->kind;
        rows[i].text = (char *)(uintptr_t)from->text;
        rows[i].has_node = (rows[i].node = from->node) != 0;
        rows[i].has_group = from->group || from->replica;
        rows[i].group = from->group;
        rows[i].has_replica = (rows[i].replica = from->replica) != 0;
        rows[i].has_in_ms = (rows[i].in_ms = from->in_ms) != 0;
        rows[i].has_bytes = (rows[i].bytes = from->bytes) != 0;
        rows[i].has_move = (rows[i].move = from->move) != 0;
        rows[i].has_pass = (rows[i].pass = from->pass) != 0;
        rows[i].has_copied = (rows[i].copied = from->copied) != 0;
        list[i] = &rows[i];
    }
    coat__wire__plan_reply__pack(
        &reply,
        buf_grow(out, coat__wire__plan_reply__get_packed_size(&reply)));
    free(rows);
    free(list);
}

enum status plan_reply_decode(struct slice bytes, struct plan_reply *out)
{
    struct arena arena;
    ProtobufCAllocator allocator = codec_allocator(&arena);
    Coat__Wire__PlanReply *m;

    *out = (struct plan_reply){0};
    arena_init(&arena, NULL, 0, ARENA_PLAN_MAX);
    m = coat__wire__plan_reply__unpack(&allocator, bytes.size, bytes.data);
    for (size_t i = 0; m && i < m->n_lines; i++) {
        const Coat__Wire__PlanLine *from = m->lines[i];
        const struct plan_line about = {
            .kind = (enum plan_line_kind)from->kind,
            .node = from->node,
            .group = from->group,
            .replica = from->replica,
            .in_ms = from->in_ms,
            .bytes = from->bytes,
            .move = from->move,
            .pass = from->pass,
            .copied = from->copied,
        };
        plan_reply_add(out, &about, "%s", from->text);
    }
    if (m) {
        out->epoch = m->epoch;
        out->paused = m->paused;
        out->cut |= m->cut;
        snprintf(out->advice, sizeof out->advice, "%s", m->advice ?: "");
        snprintf(out->leaders, sizeof out->leaders, "%s", m->leaders ?: "");
    }
    arena_release(&arena);
    return m ? STATUS_OK : STATUS_BAD_MESSAGE;
}
