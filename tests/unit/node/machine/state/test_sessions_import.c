/* test_sessions_import.c - cached replies move with slots, so the target never
 * repeats a write that the source executed or saw acknowledged. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/state/sessions.h"
#include "tests/sim/cluster/mem_store.h"

struct bench {
    struct sessions s;
    struct mem_table store;
    uint64_t index;
};

static const uint64_t clock_ms = 1000000;

static struct session by(uint8_t client, uint64_t sequence)
{
    struct session q = {.sequence = sequence, .not_after = clock_ms + 1000};

    memset(q.client, client, sizeof q.client);
    return q;
}

static enum status look(struct bench *b, const struct session *q)
{
    struct slice reply;

    return sessions_look(&b->s, q, clock_ms, FEATURE_LEVEL, &reply);
}

static void import_result(struct bench *b, const struct session *q)
{
    const struct operation_reply m = {.status = STATUS_OK, .version = 5};
    struct buf bytes = {0};

    buf_u64(&bytes, q->sequence);
    buf_u64(&bytes, q->not_after);
    operation_reply_encode(&m, &bytes);
    assert_true(sessions_result_check(buf_slice(&bytes)));
    sessions_import_result(&b->s, q->client, buf_slice(&bytes), clock_ms);
    buf_release(&bytes);
}

/* Ends the entry, then checks that a restart loads the same state from the
 * store. */
static void end_and_restart(struct bench *b)
{
    struct write_set set = {0};
    size_t bytes;

    sessions_entry_end(&b->s, ++b->index, clock_ms, &set);
    mem_table_apply(&b->store, &set);
    write_set_release(&set);
    bytes = b->s.bytes;
    sessions_clear(&b->s);
    for (unsigned i = 0; i < b->store.n; i++)
        assert_int_equal(sessions_load(&b->s, mem_row_key(&b->store.v[i]),
                                       mem_row_value(&b->store.v[i])),
                         STATUS_OK);
    assert_int_equal(b->s.bytes, bytes);
}

static void release(struct bench *b)
{
    sessions_release(&b->s);
    mem_table_release(&b->store);
}

TEST(sessions_import_keeps_what_may_come_again)
{
    struct bench b = {0};
    struct session q = by(1, 7), late = by(1, 8);

    sessions_init(&b.s, 1);
    import_result(&b, &q);
    import_result(&b, &q); /* copied twice */
    late.not_after = clock_ms - 1;
    import_result(&b, &late);
    end_and_restart(&b);
    assert_int_equal(look(&b, &q), STATUS_EXISTS);
    assert_int_equal(b.s.n_rows, 1);
    end_and_restart(&b);
    import_result(&b, &q); /* a duplicate in a later entry is ignored too */
    end_and_restart(&b);
    assert_int_equal(b.s.n_rows, 1);
    release(&b);
}

TEST(sessions_import_knows_what_was_acknowledged)
{
    struct bench b = {0};
    struct session known = by(1, 7), unknown = by(2, 7), over = by(3, 7);

    sessions_init(&b.s, 1);
    import_result(&b, &known);
    end_and_restart(&b);
    sessions_import_client(&b.s, known.client, 8, clock_ms + 9000, clock_ms);
    sessions_import_client(&b.s, unknown.client, 8, clock_ms + 9000,
                           clock_ms);
    /* A client is skipped if its requests have all expired, or if it has
     * acknowledged none. */
    sessions_import_client(&b.s, over.client, 8, clock_ms - 1, clock_ms);
    sessions_import_client(&b.s, over.client, 0, clock_ms + 9000, clock_ms);
    end_and_restart(&b);
    assert_int_equal(b.s.n_clients, 2);
    assert_int_equal(look(&b, &unknown), STATUS_STALE_REQUEST);
    known.sequence = 6;
    assert_int_equal(look(&b, &known), STATUS_STALE_REQUEST);
    end_and_restart(&b);
    /* An acknowledged reply is not imported again. */
    import_result(&b, &unknown);
    end_and_restart(&b);
    assert_int_equal(look(&b, &unknown), STATUS_STALE_REQUEST);
    release(&b);
}

/* An import that extends sessions keeps them sorted by expiry time, so exactly
 * the due ones expire. */
TEST(sessions_import_keeps_clients_in_their_order)
{
    struct bench b = {0};
    struct write_set set = {0};

    sessions_init(&b.s, 1);
    for (unsigned i = 1; i < 100; i++)
        import_result(&b, &(struct session){.client = {(uint8_t)i},
                                            .sequence = 1,
                                            .not_after = clock_ms + 500 + i});
    end_and_restart(&b);
    for (unsigned i = 1; i < 100; i++)
        sessions_import_client(&b.s, (uint8_t[16]){(uint8_t)i}, 1,
                               clock_ms + 1000 + i * 37 % 100, clock_ms);
    end_and_restart(&b);
    assert_int_equal(b.s.n_clients, 99);
    for (unsigned i = 0; i < 50; i++) /* each entry expires only a few */
        sessions_entry_end(&b.s, ++b.index, clock_ms + 1050, &set);
    assert_int_equal(b.s.n_clients, 50); /* those expiring at 1050 to 1099 */
    write_set_release(&set);
    release(&b);
}
