/* test_sessions.c - first results come back; nothing runs twice. */
#include "tests/unit/node/core/core_test.h"

#include <stdio.h>

#include "node/machine/state/sessions_impl.h"
#include "node/store/layout.h"
#include "proto/base/rng.h"
#include "proto/old_levels.h"
#include "tests/sim/cluster/mem_store.h"
#include "tests/unit/node/machine/state/session_bench.h"

static void a_retry_returns_the_first_reply(void **state)
{
    struct bench b;

    (void)state;
    bench_init(&b);
    assert_int_equal(run(&b, by(1, 1), "one"), STATUS_OK);
    assert_int_equal(run(&b, by(1, 2), "two"), STATUS_OK);
    assert_int_equal(run(&b, by(2, 1), "other"), STATUS_OK);
    assert_int_equal(run(&b, by(1, 1), "one"), STATUS_EXISTS);
    restart(&b); /* a restart, or a snapshot */
    assert_int_equal(run(&b, by(1, 1), "one"), STATUS_EXISTS);
    assert_int_equal(run(&b, by(1, 2), "two"), STATUS_EXISTS);
    assert_int_equal(run(&b, by(2, 1), "other"), STATUS_EXISTS);
    bench_release(&b);
}

/* Sent again while the first is in flight: both may be in one entry. */
static void a_retry_in_the_same_entry_returns_the_first_reply(void **state)
{
    struct bench b;
    struct session q = by(1, 5);
    struct slice reply;

    (void)state;
    bench_init(&b);
    q.not_after = b.clock + 10;
    assert_int_equal(look(&b, &q, &reply), STATUS_OK);
    remember(&b, &q, slice_str(""));
    assert_int_equal(look(&b, &q, &reply), STATUS_EXISTS);
    assert_int_equal(value_in(reply).size, 0);
    entry_end(&b);
    assert_int_equal(b.set.count, 1);
    bench_release(&b);
}

static void a_late_request_is_expired_and_a_far_one_invalid(void **state)
{
    struct bench b;
    struct session q = by(1, 1);

    (void)state;
    bench_init(&b);
    q.not_after = b.clock - 1;
    assert_int_equal(run(&b, q, ""), STATUS_EXPIRED);
    q.not_after = b.clock + SESSION_AHEAD_MAX_MS + 1;
    assert_int_equal(run(&b, q, ""), STATUS_INVALID);
    q.not_after = b.clock + SESSION_AHEAD_MAX_MS;
    assert_int_equal(run(&b, q, ""), STATUS_OK);
    q.not_after = b.clock;
    q.sequence = 2;
    assert_int_equal(run(&b, q, ""), STATUS_OK);
    bench_release(&b);
}

/* What was acknowledged may have been forgotten: it must not run again. */
static void what_was_acknowledged_is_stale(void **state)
{
    struct bench b;
    struct session q;

    (void)state;
    bench_init(&b);
    for (uint64_t i = 1; i <= 4; i++)
        assert_int_equal(run(&b, by(1, i), "x"), STATUS_OK);
    q = by(1, 5);
    q.acknowledged = 4;
    assert_int_equal(run(&b, q, "five"), STATUS_OK);
    assert_int_equal(b.set.count, 3); /* its record, two old ones go */
    restart(&b);
    assert_int_equal(run(&b, by(1, 2), ""), STATUS_STALE_REQUEST);
    assert_int_equal(run(&b, by(1, 4), "x"), STATUS_EXISTS);
    assert_int_equal(run(&b, q, "five"), STATUS_EXISTS);
    bench_release(&b);
}

/* The store must not keep more than what is in use. */
static void a_client_that_acknowledges_keeps_few_records(void **state)
{
    struct bench b;
    size_t bytes;

    (void)state;
    bench_init(&b);
    for (uint64_t i = 1; i <= 1000; i++) {
        struct session q = by(1, i);
        q.acknowledged = i > 10 ? i - 10 : 0;
        assert_int_equal(run(&b, q, "reply"), STATUS_OK);
        assert_in_range(b.set.count, 1, 3);
        if (i == 100)
            bytes = b.s.bytes;
    }
    assert_int_equal(b.s.bytes, bytes);
    assert_in_range(b.store.n, 10, 12);
    bench_release(&b);
}

/* The newest record stays, so that old requests stay refused, until none can
 * come any more. */
static void a_silent_client_is_forgotten_when_its_time_is_over(void **state)
{
    struct bench b;
    struct session q = by(1, 9), early = by(1, 3);

    (void)state;
    bench_init(&b);
    early.not_after = b.clock + 4 * MINUTE;
    assert_int_equal(run(&b, early, "early"), STATUS_OK);
    q.acknowledged = 9;
    assert_int_equal(run(&b, q, "last"), STATUS_OK);
    b.clock += 2 * MINUTE; /* the last one's time is over */
    assert_int_equal(run(&b, by(2, 1), "2"), STATUS_OK);
    restart(&b);
    assert_int_equal(run(&b, early, ""), STATUS_STALE_REQUEST);
    b.clock = early.not_after + 1;
    assert_int_equal(run(&b, by(3, 1), "3"), STATUS_OK);
    assert_int_equal(run(&b, early, ""), STATUS_EXPIRED);
    assert_int_equal(b.s.n_clients, 1);
    assert_int_equal(b.store.n, 1);
    bench_release(&b);
}

/* Broken: sent again in the last millisecond in which it may be executed, a
 * write would run twice. */
static void a_first_result_stays_to_the_last_moment(void **state)
{
    struct bench b;
    struct session q = by(1, 1), short_lived = by(2, 1);

    (void)state;
    bench_init(&b);
    q.not_after = b.clock + MINUTE;
    short_lived.not_after = b.clock + 2;
    assert_int_equal(run(&b, q, "first"), STATUS_OK);
    assert_int_equal(run(&b, short_lived, "short"), STATUS_OK);
    b.clock = short_lived.not_after; /* neither by its client's next entry */
    assert_int_equal(run(&b, by(2, 2), "next"), STATUS_OK);
    assert_int_equal(run(&b, short_lived, "short"), STATUS_EXISTS);
    b.clock = q.not_after; /* ... nor as the client was silent for so long */
    assert_int_equal(run(&b, by(3, 1), "another client's"), STATUS_OK);
    assert_int_equal(run(&b, q, "first"), STATUS_EXISTS);
    bench_release(&b);
}

static void a_full_table_refuses_and_forgets_nothing(void **state)
{
    struct bench b;

    (void)state;
    bench_init(&b);
    b.s.clients_max = 10;
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(run(&b, by(i, 1), "x"), STATUS_OK);
    assert_int_equal(run(&b, by(10, 1), ""), STATUS_BUSY);
    assert_int_equal(run(&b, by(3, 2), "y"), STATUS_OK);
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(run(&b, by(i, 1), "x"), STATUS_EXISTS);
    b.clock += MINUTE + 1;
    assert_int_equal(run(&b, by(10, 1), ""), STATUS_BUSY);
    assert_int_equal(run(&b, by(10, 1), "z"), STATUS_OK);
    bench_release(&b);
}

/* A client that fills its share can go on as soon as it acknowledges: also the
 * request that is refused says what has arrived. */
static void a_client_over_its_share_recovers_by_acknowledging(void **state)
{
    struct bench b;
    static char big[1000];
    struct session q;
    uint64_t i = 0;
    enum status st;

    (void)state;
    bench_init(&b);
    memset(big, 'v', sizeof big - 1);
    b.s.client_bytes_max = 20000;
    while ((st = run(&b, by(1, ++i), big)) == STATUS_OK)
        ;
    assert_int_equal(st, STATUS_BUSY);
    assert_in_range(i, 16, 20);
    assert_int_equal(run(&b, by(2, 1), big), STATUS_OK);
    q = by(1, i);
    q.acknowledged = i;
    assert_int_equal(run(&b, q, "in"), STATUS_BUSY);
    restart(&b);
    assert_int_equal(run(&b, q, "in"), STATUS_OK);
    assert_int_equal(run(&b, by(1, 1), ""), STATUS_STALE_REQUEST);
    bench_release(&b);
}

/* Records stay below what a store takes. */
static void many_large_replies_of_one_entry_are_split(void **state)
{
    struct bench b;
    struct buf big = {0};
    struct slice reply;

    (void)state;
    bench_init(&b);
    memset(buf_grow(&big, 300000), 'x', 300000);
    for (uint64_t i = 1; i <= 12; i++) {
        struct session q = by(1, i);
        q.not_after = b.clock + MINUTE;
        assert_int_equal(look(&b, &q, &reply), STATUS_OK);
        remember(&b, &q, buf_slice(&big));
    }
    entry_end(&b);
    assert_int_equal(b.set.count, 3);
    restart(&b);
    for (uint64_t i = 1; i <= 12; i++) {
        struct session q = by(1, i);
        q.not_after = b.clock + MINUTE;
        assert_int_equal(look(&b, &q, &reply), STATUS_EXISTS);
        assert_int_equal(value_in(reply).size, 300000);
    }
    buf_release(&big);
    bench_release(&b);
}

static void damaged_records_are_refused(void **state)
{
    struct bench b;
    struct sessions s;
    size_t at = 0;
    struct write_record r;

    (void)state;
    bench_init(&b);
    assert_int_equal(run(&b, by(1, 1), "reply"), STATUS_OK);
    assert_true(write_set_next(&b.set, &at, &r));
    for (size_t n = 0; n < r.value.size; n++) {
        struct slice cut = exact_copy(r.value, n);
        sessions_init(&s, 1);
        assert_int_equal(sessions_load(&s, r.key, cut), STATUS_CORRUPT);
        sessions_release(&s);
        exact_free(cut);
    }
    for (size_t n = 0; n < r.key.size; n++) {
        struct slice cut = exact_copy(r.key, n);
        sessions_init(&s, 1);
        assert_int_equal(sessions_load(&s, cut, r.value), STATUS_CORRUPT);
        sessions_release(&s);
        exact_free(cut);
    }
    sessions_init(&s, 1);
    assert_int_equal(sessions_load(&s, r.key, r.value), STATUS_OK);
    assert_int_equal(sessions_load(&s, r.key, r.value), STATUS_CORRUPT);
    sessions_release(&s);
    ((uint8_t *)(uintptr_t)r.value.data)[0] = 9;
    sessions_init(&s, 1);
    assert_int_equal(sessions_load(&s, r.key, r.value),
                     STATUS_WRONG_VERSION);
    sessions_release(&s);
    bench_release(&b);
}

/* Load a copy of `good` with one byte changed (at the end: `at` < 0). */
static enum status load_with(const struct write_record *good, long at,
                             uint8_t byte)
{
    struct slice copy = exact_copy(good->value, good->value.size);
    size_t place = at < 0 ? copy.size - (size_t)-at : (size_t)at;
    struct sessions s;
    enum status st;

    sessions_init(&s, 1);
    ((uint8_t *)(uintptr_t)copy.data)[place] = byte;
    st = sessions_load(&s, good->key, copy);
    sessions_release(&s);
    exact_free(copy);
    return st;
}

/* Would break: a damaged row would be taken in, and the replica would end (or
 * answer otherwise than the others) when its client sends again. */
static void what_cannot_have_been_remembered_is_refused(void **state)
{
    enum { HEADER = 24, RESULT = 20, REPLY = HEADER + RESULT };
    struct bench b;
    size_t at = 0;
    struct write_record r;

    (void)state;
    bench_init(&b);
    assert_int_equal(run(&b, by(1, 1), "12"), STATUS_OK);
    assert_true(write_set_next(&b.set, &at, &r));
    assert_int_equal(load_with(&r, -1, '3'), STATUS_OK);
    /* Reserved bytes; a sequence of 0; later than the record's latest. */
    assert_int_equal(load_with(&r, 1, 2), STATUS_CORRUPT);
    assert_int_equal(load_with(&r, 5, 1), STATUS_CORRUPT);
    assert_int_equal(load_with(&r, HEADER, 0), STATUS_CORRUPT);
    assert_int_equal(load_with(&r, HEADER + 15, 1), STATUS_CORRUPT);
    /* A status that nobody knows, one that is tried again instead. */
    assert_int_equal(load_with(&r, REPLY + 1, 0x77), STATUS_CORRUPT);
    assert_int_equal(load_with(&r, REPLY, STATUS_NOT_LEADER), STATUS_CORRUPT);
    assert_int_equal(load_with(&r, REPLY, STATUS_NOT_MET), STATUS_OK);
    /* Flags; a size that is not its value's. */
    assert_int_equal(load_with(&r, REPLY + 2, 0x80), STATUS_CORRUPT);
    assert_int_equal(load_with(&r, REPLY + 4, 1), STATUS_CORRUPT);
    bench_release(&b);
}

/* ---- two replicas, one of which is restored now and again ---- */

struct sent {
    struct session q;
    bool executed;
};
enum { SENT_MAX = 4000, CLIENTS = 12 };

struct storm {
    struct bench a, b; /* b starts again from its store at random */
    struct sent sent[SENT_MAX];
    unsigned n;
    struct rng rng;
    uint64_t sequence[CLIENTS], acknowledged[CLIENTS];
};

static unsigned dice(struct storm *t, unsigned n)
{
    return (unsigned)(rng_next(&t->rng) % n);
}

static void storm_command(struct storm *t)
{
    struct sent *x;
    struct slice first[2] = {{0}};
    enum status st[2];
    char text[64];

    if (t->n && (t->n == SENT_MAX || dice(t, 3) == 0)) {
        x = &t->sent[dice(t, t->n)];
        if (dice(t, 2)) /* mostly something young */
            x = &t->sent[t->n - 1 - dice(t, MIN_OF(t->n, 30u))];
    } else {
        unsigned c = dice(t, CLIENTS);
        x = &t->sent[t->n++];
        *x = (struct sent){by(c, ++t->sequence[c]), false};
        if (dice(t, 4) == 0)
            t->acknowledged[c] +=
                dice(t, (unsigned)(t->sequence[c] - t->acknowledged[c]));
        x->q.acknowledged = t->acknowledged[c];
        x->q.not_after = t->a.clock + dice(t, 3000);
    }
    snprintf(text, sizeof text, "reply to %u:%lu", get_u32(x->q.client),
             (unsigned long)x->q.sequence);
    st[0] = look(&t->a, &x->q, &first[0]);
    st[1] = look(&t->b, &x->q, &first[1]);
    assert_int_equal(st[0], st[1]);
    if (st[0] == STATUS_OK) {
        assert_false(x->executed); /* at most once */
        x->executed = true;
        remember(&t->a, &x->q, slice_str(text));
        remember(&t->b, &x->q, slice_str(text));
    } else if (st[0] == STATUS_EXISTS) {
        assert_true(x->executed);
        assert_slice(value_in(first[0]), text);
        assert_slice(value_in(first[1]), text);
    }
}

static void replicas_agree_and_nothing_runs_twice(void **state)
{
    static struct storm t;

    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        t = (struct storm){0};
        rng_init(&t.rng, seed);
        bench_init(&t.a);
        bench_init(&t.b);
        t.a.s.clients_max = t.b.s.clients_max = 9;
        t.a.s.bytes_max = t.b.s.bytes_max = 20000;
        t.a.s.client_bytes_max = t.b.s.client_bytes_max = 6000;
        t.b.s.seed = seed * 77;
        for (unsigned entry = 0; entry < 1500; entry++) {
            unsigned n = dice(&t, 8);
            t.a.clock = t.b.clock += dice(&t, 30);
            for (unsigned i = 0; i < n; i++)
                storm_command(&t);
            entry_end(&t.a);
            entry_end(&t.b);
            assert_int_equal(t.a.set.records.size, t.b.set.records.size);
            if (t.a.set.records.size)
                assert_memory_equal(t.a.set.records.data,
                                    t.b.set.records.data,
                                    t.a.set.records.size);
            assert_int_equal(t.a.s.bytes, t.b.s.bytes);
            assert_int_equal(t.a.s.n_clients, t.b.s.n_clients);
            if (dice(&t, 40) == 0)
                restart(&t.b);
        }
        bench_release(&t.a);
        bench_release(&t.b);
    }
}

/* Broken: programs that write once and end would fill the table; or a copy of a
 * write would be let in again that is in the same entry. */
static void a_client_that_leaves_makes_room(void **state)
{
    struct bench b;
    struct session q = by(3, 1);
    struct slice reply;

    (void)state;
    bench_init(&b);
    b.s.clients_max = 3;
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(run(&b, by(i, 1), "done"), STATUS_OK);
    assert_int_equal(run(&b, by(3, 1), ""), STATUS_BUSY);
    write_set_clear(&b.set);
    sessions_leave(&b.s, by(1, 1).client, &b.set);
    sessions_leave(&b.s, by(9, 1).client, &b.set); /* nobody knows it */
    mem_table_apply(&b.store, &b.set);
    assert_int_equal(b.s.n_clients, 2);
    assert_int_equal(b.store.n, 2);
    q.not_after = b.clock + MINUTE;
    assert_int_equal(look(&b, &q, &reply), STATUS_OK);
    remember(&b, &q, slice_str("new"));
    sessions_leave(&b.s, q.client, &b.set); /* not while it is written */
    entry_end(&b);
    restart(&b);
    assert_int_equal(run(&b, by(3, 1), "new"), STATUS_EXISTS);
    assert_int_equal(run(&b, by(0, 1), "done"), STATUS_EXISTS);
    bench_release(&b);
}

/* Broken: replicas would differ in whom they let in, after one has started
 * again; or an old log would be applied by another rule than it was. */
static void a_wide_table_counts_bytes_alone(void **state)
{
    struct bench b;

    (void)state;
    bench_init(&b);
    b.s.clients_max = 4;
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(sessions_are_many(&b.s), i == 3);
        assert_int_equal(run(&b, by(i, 1), ""), STATUS_OK);
    }
    assert_int_equal(run(&b, by(4, 1), ""), STATUS_BUSY);
    write_set_clear(&b.set);
    sessions_widen(&b.s, &b.set);
    sessions_widen(&b.s, &b.set); /* once is enough */
    assert_int_equal(b.set.count, 1);
    mem_table_apply(&b.store, &b.set);
    assert_int_equal(run(&b, by(4, 1), ""), STATUS_OK);
    restart(&b);
    assert_false(sessions_are_many(&b.s));
    assert_int_equal(run(&b, by(5, 1), ""), STATUS_OK);
    b.s.bytes_max = b.s.bytes;
    assert_int_equal(run(&b, by(6, 1), ""), STATUS_BUSY);
    bench_release(&b);
}

/* Rows cost a miss of the cache each, and hardly any is ever asked for. */
static void results_get_rows_when_an_old_number_is_asked_for(void **state)
{
    struct bench b;
    uint32_t client;

    (void)state;
    bench_init(&b);
    for (uint64_t n = 2; n <= 20; n += 2)
        assert_int_equal(run(&b, by(1, n), n == 6 ? "six" : "r"), STATUS_OK);
    assert_int_equal(run(&b, by(2, 1), "other"), STATUS_OK);
    client = session_find(&b.s, by(1, 1).client);
    assert_null(session_result(&b.s, client, 21));
    assert_int_equal(b.s.n_rows, 0);
    assert_null(session_result(&b.s, client, 7));
    assert_int_equal(b.s.n_rows, 10);
    assert_int_equal(run(&b, by(1, 6), "six"), STATUS_EXISTS);
    assert_int_equal(run(&b, by(1, 7), "late"), STATUS_OK);
    assert_int_equal(run(&b, by(1, 7), "late"), STATUS_EXISTS);
    restart(&b);
    assert_int_equal(run(&b, by(1, 20), "r"), STATUS_EXISTS);
    assert_int_equal(run(&b, by(1, 21), "new"), STATUS_OK);
    assert_int_equal(run(&b, by(1, 21), "new"), STATUS_EXISTS);
    assert_int_equal(b.s.n_rows, 13);
    bench_release(&b);
}

/* A row that stays would lead into a record that is freed. */
static void a_record_with_some_rows_goes_with_just_those(void **state)
{
    static const char *const replies[] = {"", "a", "bb", "ccc", "dddd"};
    struct bench b;
    struct slice first;
    struct session q;

    (void)state;
    bench_init(&b);
    for (uint64_t n = 1; n <= 4; n++) {
        q = by(1, n);
        q.not_after = b.clock + MINUTE;
        assert_int_equal(look(&b, &q, &first), STATUS_OK);
        remember(&b, &q, slice_str(replies[n]));
        if (n % 2 == 0)
            continue;
        assert_int_equal(look(&b, &q, &first), STATUS_EXISTS);
        assert_slice(value_in(first), replies[n]);
    }
    entry_end(&b);
    assert_int_equal(b.s.n_rows, 3);
    q = by(1, 5);
    q.acknowledged = 5;
    assert_int_equal(run(&b, q, "five"), STATUS_OK);
    assert_int_equal(b.s.n_rows, 0);
    assert_int_equal(run(&b, by(1, 4), "dddd"), STATUS_STALE_REQUEST);
    assert_int_equal(run(&b, q, "five"), STATUS_EXISTS);
    bench_release(&b);
}

static struct session keyed(uint8_t user, unsigned name)
{
    struct session q = {.client = KEYED_PREFIX, .sequence = 1};

    q.client[KEYED_USER_AT] = user;
    put_u32(q.client + KEYED_NAME_AT, name);
    return q;
}

/* Returns how many keys the user got. */
static unsigned fill_share(struct bench *b, uint8_t user)
{
    unsigned n = 0;

    while (run(b, keyed(user, n), "r") == STATUS_OK)
        n++;
    return n;
}

static unsigned fill_table(struct bench *b)
{
    unsigned n = 0;

    while (run(b, by(n, 1), "r") == STATUS_OK)
        n++;
    return n;
}

/* Broken: HTTP users would take room from other clients, under either limit. */
static void keyed_sessions_take_no_room_from_others(void **state)
{
    (void)state;
    for (unsigned clients_max = 5; clients_max <= 500; clients_max *= 100) {
        unsigned room[2];
        for (unsigned with_keys = 0; with_keys < 2; with_keys++) {
            struct bench b;
            bench_init(&b);
            b.s.bytes_max = 20000;
            b.s.clients_max = clients_max;
            if (with_keys)
                assert_true(fill_share(&b, 1) > 5);
            restart(&b);
            room[with_keys] = fill_table(&b);
            bench_release(&b);
        }
        assert_int_equal(room[0], room[1]);
    }
}

/* Broken: keys would grow without bound, one user would take all room, or a key
 * would be forgotten before its time. */
static void a_full_share_refuses_new_keys_until_they_expire(void **state)
{
    const struct session first = keyed(1, 0);
    struct bench b;
    unsigned n;

    (void)state;
    bench_init(&b);
    b.s.bytes_max = 20000;
    n = fill_share(&b, 1);
    assert_in_range(b.s.bytes, 5000, 5500);
    assert_true(fill_share(&b, 2) > 0);
    restart(&b);
    assert_int_equal(fill_share(&b, 3), 0);
    assert_in_range(b.s.bytes, 10000, 10500);
    sessions_leave(&b.s, first.client, &b.set);
    b.clock += MINUTE;
    for (unsigned i = 0; i < n; i++)
        assert_int_equal(run(&b, keyed(1, i), "r"), STATUS_EXISTS);
    b.clock++;
    entry_end(&b);
    assert_int_equal(b.s.keyed_bytes + b.s.keyed_clients, 0);
    assert_int_equal(fill_share(&b, 1), n);
    bench_release(&b);
}

/* Broken: busy users would leave no keys for another, or a lone user would get
 * less than before. */
static void marked_entries_leave_room_for_every_user(void **state UNUSED)
{
    struct bench b;

    bench_init(&b);
    b.s.bytes_max = 256000;
    b.level = LEVEL_OF_KEYED_SHARES;
    fill_share(&b, 0);
    assert_in_range(b.s.user_bytes[0], 64000, 64500);
    fill_share(&b, 1);
    assert_in_range(b.s.user_bytes[1], 31500, 32500);
    restart(&b);
    for (unsigned user = 2; user < SESSION_USER_BUCKETS - 1; user++)
        assert_true(fill_share(&b, (uint8_t)user) >= 2);
    assert_true(b.s.bytes < b.s.bytes_max);
    b.level--; /* an earlier entry must replay as it first ran */
    assert_int_equal(fill_share(&b, SESSION_USER_BUCKETS - 1), 0);
    b.level++;
    assert_true(fill_share(&b, SESSION_USER_BUCKETS - 1) >= 2);
    bench_release(&b);
}

/* Broken: each user's reserve would admit a reply of any size. */
static void reserves_have_a_common_limit(void **state UNUSED)
{
    struct bench b;

    bench_init(&b);
    b.s.bytes_max = 5000;
    b.level = LEVEL_OF_KEYED_SHARES;
    for (unsigned user = 0; user < SESSION_USER_BUCKETS; user++)
        fill_share(&b, (uint8_t)user);
    assert_in_range(b.s.bytes, 5000, 5500);
    bench_release(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_retry_returns_the_first_reply),
        cmocka_unit_test(a_retry_in_the_same_entry_returns_the_first_reply),
        cmocka_unit_test(a_late_request_is_expired_and_a_far_one_invalid),
        cmocka_unit_test(what_was_acknowledged_is_stale),
        cmocka_unit_test(a_client_that_acknowledges_keeps_few_records),
        cmocka_unit_test(a_silent_client_is_forgotten_when_its_time_is_over),
        cmocka_unit_test(a_first_result_stays_to_the_last_moment),
        cmocka_unit_test(a_full_table_refuses_and_forgets_nothing),
        cmocka_unit_test(a_client_over_its_share_recovers_by_acknowledging),
        cmocka_unit_test(many_large_replies_of_one_entry_are_split),
        cmocka_unit_test(damaged_records_are_refused),
        cmocka_unit_test(what_cannot_have_been_remembered_is_refused),
        cmocka_unit_test(a_client_that_leaves_makes_room),
        cmocka_unit_test(a_wide_table_counts_bytes_alone),
        cmocka_unit_test(marked_entries_leave_room_for_every_user),
        cmocka_unit_test(reserves_have_a_common_limit),
        cmocka_unit_test(replicas_agree_and_nothing_runs_twice),
        cmocka_unit_test(results_get_rows_when_an_old_number_is_asked_for),
        cmocka_unit_test(a_record_with_some_rows_goes_with_just_those),
        cmocka_unit_test(keyed_sessions_take_no_room_from_others),
        cmocka_unit_test(a_full_share_refuses_new_keys_until_they_expire),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
