/* calling.h - runs Redis commands, given as text, on a test state machine. */
#ifndef TESTS_UNIT_NODE_MACHINE_CALLING_H
#define TESTS_UNIT_NODE_MACHINE_CALLING_H

#include <stdio.h>

#include "proto/call/exec.h"
#include "tests/unit/node/core/machine_rig.h"
#include "tests/unit/node/machine/calls/caller.h"
#include "tests/unit/proto/typed_call.h"

/* Simulates a store whose records are all cached. */
static inline void peek_all(void *arg, uint32_t group UNUSED, struct slice key,
                            uint32_t want, peek_found *found, void *with)
{
    const struct mem_row *row = mem_table_get(&((struct rig *)arg)->store, key);
    struct fetched f = {0};

    if (row) {
        f = (struct fetched){true, mem_row_value(row).size, mem_row_value(row)};
        f.record.size = fetch_given(f.size, want);
    }
    found(with, &f, NULL);
}

static inline int rig_setup(void **state)
{
    *state = xmalloc(sizeof(struct rig));
    rig_init(*state, 1);
    return 0;
}

static inline int rig_teardown(void **state)
{
    rig_release(*state);
    free(*state);
    return 0;
}

#define RIG_TEST(f) TEST_WITH(f, rig_setup, rig_teardown)

static inline void rig_call(struct rig *r, const char *line)
{
    struct buf room = {0};
    struct operation o = typed_call(line, &room);

    o.op = OP_CALL;
    rig_add(r, &o);
    buf_release(&room);
}

/* Adds an EXEC of the ';'-separated commands in `lines` to the open entry. */
static inline void rig_exec(struct rig *r, struct exec e, const char *lines)
{
    struct buf room = {0};
    struct operation o = typed_exec(e, lines, &room);

    rig_add(r, &o);
    buf_release(&room);
}

/* Returns result `at` of the last entry, in caller.h's notation. */
static inline const char *rig_said(const struct rig *r, unsigned at)
{
    static char text[512];
    struct buf b = {0};

    if (r->results[at].status != STATUS_OK) {
        snprintf(text, sizeof text, "!%s", status_name(r->results[at].status));
        return text;
    }
    caller_text(rig_value(r, at), &b);
    snprintf(text, sizeof text, "%.*s", (int)b.size, (const char *)b.data);
    buf_release(&b);
    return text;
}

/* Applies the open entry and returns its first result. */
static inline const char *rig_ends(struct rig *r)
{
    rig_close(r, MAX_OF(r->clock, (uint64_t)1000));
    rig_apply(r);
    return rig_said(r, 0);
}

static inline const char *rig_says(struct rig *r, const char *line)
{
    rig_call(r, line);
    return rig_ends(r);
}

/* Runs the command `begin` with the arguments 0 to n - 1, each zero-padded to
 * `width` bytes. */
static inline const char *rig_many(struct rig *r, const char *begin, unsigned n,
                                   int width)
{
    struct buf line = {0};

    buf_append(&line, begin, strlen(begin));
    for (unsigned i = 0; i < n; i++)
        line.size += (size_t)snprintf((char *)buf_reserve(&line, width + 12u),
                                      width + 12u, " %0*u", width, i);
    rig_call(r, (const char *)line.data);
    buf_release(&line);
    return rig_ends(r);
}

static inline unsigned rig_rows(const struct rig *r, enum layout_kind kind)
{
    unsigned n = 0;

    for (unsigned i = 0; i < r->store.n; i++)
        n += mem_row_key(&r->store.v[i]).data[0] == (uint8_t)kind;
    return n;
}

/* The earliest deadline of a key. */
static inline uint64_t rig_next_due(const struct rig *r)
{
    unsigned at = mem_table_lower(&r->store, slice_str("x"));
    struct layout_deadline line;

    return at < r->store.n && layout_deadline_key_parse(
                                  mem_row_key(&r->store.v[at]), &line) == 0
               ? line.deadline
               : UINT64_MAX;
}

/* Returns the key changes of the entries applied last, each as
 * "kind:key:event+second event:type ". */
static inline const char *rig_key_events(struct rig *r)
{
    static const char *const names[KEY_EVENT_NEXT] = {
        "",
#define X(name, number, text, family) [number] = (text),
        KEY_EVENT_TABLE(X)
#undef X
    };
    static char text[512];
    unsigned n;
    const struct change *c = machine_changes(&r->step, &n);
    size_t at = 0;

    text[0] = 0;
    for (; n-- && at < sizeof text; c++) {
        if (c->kind > CHANGE_DEED)
            continue;
        at += (size_t)snprintf(text + at, sizeof text - at,
                               "%c:%.*s:%s%s%s:%u ",
                               ".PDX..-"[c->kind], (int)c->key.size,
                               (const char *)c->key.data, names[c->key_event],
                               c->then ? "+" : "", names[c->then], c->type);
    }
    return text;
}

#endif
