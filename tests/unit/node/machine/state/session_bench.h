/* session_bench.h - a session table with a store and a clock, for tests. */
#ifndef TESTS_UNIT_NODE_MACHINE_STATE_SESSION_BENCH_H
#define TESTS_UNIT_NODE_MACHINE_STATE_SESSION_BENCH_H

#include "tests/unit/node/core/core_test.h"

#include "node/machine/state/sessions.h"
#include "tests/sim/cluster/mem_store.h"

enum { MINUTE = 60000 };

/* A session table and the store that holds its records. */
struct bench {
    struct sessions s;
    struct mem_table store;
    struct write_set set;
    uint64_t index, clock;
    unsigned level; /* the mark of the entries */
};

static inline void bench_init(struct bench *b)
{
    *b = (struct bench){.clock = 1000000, .index = 1};
    sessions_init(&b->s, 7);
}

static inline void bench_release(struct bench *b)
{
    sessions_release(&b->s);
    mem_table_release(&b->store);
    write_set_release(&b->set);
}

static inline struct session by(unsigned client, uint64_t sequence)
{
    struct session q = {.sequence = sequence};

    memset(q.client, 'a', sizeof q.client);
    put_u32(q.client, client);
    return q;
}

static inline enum status look(struct bench *b, const struct session *q,
                               struct slice *reply)
{
    return sessions_look(&b->s, q, b->clock, b->level, reply);
}

static inline void remember_as(struct bench *b, const struct session *q,
                               enum status status, struct slice value)
{
    const struct operation_reply m = {.status = status, .has_value = true,
                                      .value = value};

    operation_reply_encode(&m, sessions_remember(&b->s, q));
    sessions_remembered(&b->s, q);
}

static inline void remember(struct bench *b, const struct session *q,
                            struct slice value)
{
    remember_as(b, q, STATUS_OK, value);
}

/* Returns the value in a cached reply. */
static inline struct slice value_in(struct slice reply)
{
    struct operation_reply m;

    assert_int_equal(operation_reply_decode(reply, &m), STATUS_OK);
    return m.value;
}

static inline void entry_end(struct bench *b)
{
    write_set_clear(&b->set);
    sessions_entry_end(&b->s, b->index++, b->clock, &b->set);
    mem_table_apply(&b->store, &b->set);
}

/* Forget the table and load it from the store. */
static inline void restart(struct bench *b)
{
    sessions_clear(&b->s);
    for (unsigned i = 0; i < b->store.n; i++)
        assert_int_equal(sessions_load(&b->s, mem_row_key(&b->store.v[i]),
                                       mem_row_value(&b->store.v[i])),
                         STATUS_OK);
}

/* Applies an entry with one command. Returns the status from
 * sessions_look(). */
static inline enum status run(struct bench *b, struct session q,
                              const char *reply)
{
    struct slice first;
    enum status st;

    if (!q.not_after)
        q.not_after = b->clock + MINUTE;
    st = look(b, &q, &first);
    if (st == STATUS_OK)
        remember(b, &q, slice_str(reply));
    else if (st == STATUS_EXISTS)
        assert_slice(value_in(first), reply);
    entry_end(b);
    return st;
}

#endif
