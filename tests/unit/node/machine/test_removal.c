/* test_removal.c - a large range of a collection is removed in bounded steps,
 * yet atomically. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/host/apply_host.h"

#define says(line, text) assert_string_equal(rig_says(r, line), text)

enum { ELEMENTS = 16000, BATCH = 500 };

/* Runs the command "<begin>N<middle>N" for each N from 1 to ELEMENTS. */
static void fill(struct rig *r, const char *begin, const char *middle)
{
    char line[64];

    r->level = 7;
    for (unsigned i = 1; i <= ELEMENTS; i++) {
        snprintf(line, sizeof line, "%s%u%s%u", begin, i, middle, i);
        rig_call(r, line);
        if (i % BATCH == 0)
            rig_ends(r);
    }
}

RIG_TEST(a_list_loses_both_ends_in_one_change)
{
    struct rig *r = *state;

    fill(r, "RPUSH k a", " b");
    says("LTRIM k 6500 -7502", "+OK");
    assert_int_equal(r->step.n_made, 1);
    says("LLEN k", "17999");
    says("LPOS k a3251", "0");
    says("LPOS k a12250", "17998");
}

/* Returns the last command's resource counts, if it succeeded. The cast is
 * valid because the host is the first member of `calling`. */
static struct apply_host_sum counted(const struct rig *r)
{
    return ((const struct apply_host *)r->step.calling)->sum;
}

static void peek_some(void *arg, uint32_t group, struct slice key,
                      uint32_t want, peek_found *found, void *with)
{
    if (key.data[key.size - 1] % 3)
        peek_all(arg, group, key, want, found, with);
}

/* Removes large ranges whose pages earlier commands have read, edited and
 * rolled back. The entry's first command (INCR) waits for a fetch, so the
 * removals first run speculatively. LTRIM frees pages that already count toward
 * LREM's resource use, and only then has to fetch the page that holds the free
 * list. */
static void remove_in_used_pages(struct rig *r, bool one_step)
{
    static const char *const entries[] = {
        "ZADD k 200 c;ZADD k 300 d;ZRANGE k 0 3000",
        "ZREMRANGEBYRANK k 9 11000;SETRANGE s 9000000 x;GET s;GET s"};

    fill(r, "ZADD k ", " a");
    fill(r, "ZADD k ", " b");
    fill(r, "ZADD k ", " c");
    rig_many(r, "RPUSH l", 30000, 50);
    says("LTRIM l 2000 -1", "+OK");
    for (unsigned i = 0; i < ARRAY_LEN(entries); i++) {
        rig_exec(r, (struct exec){0}, entries[i]);
        rig_close(r, r->clock);
        if (!one_step)
            rig_apply(r);
    }
    rig_call(r, "INCR n");
    rig_exec(r, (struct exec){0},
             "ZADD k 250 e;ZREMRANGEBYRANK k 5 10504;ZADD k 250 e;"
             "ZREMRANGEBYRANK k 5 10504;ZCARD k;LREM l 0 x;LTRIM l 12000 -1");
    rig_ends(r);
    assert_string_equal(rig_said(r, 1), "[1 10500 1 10500 27004 0 +OK]");
}

/* Replicas must charge a removal the same bytes and work, whatever they have
 * cached. These sums decide whether it gets TOO_LARGE, and later commands of
 * the entry BUSY. */
RIG_TEST(replicas_count_the_same)
{
    struct rig *cold = *state;

    remove_in_used_pages(cold, false);
    assert_true(counted(cold).freed > 0 && cold->pauses > 0);
    for (unsigned i = 1; i < 6; i++) {
        struct rig *r;
        void *other;
        rig_setup(&other);
        r = other;
        if (i >= 2)
            r->step.peek = (struct peek){i < 4 ? peek_some : peek_all, r, 1};
        remove_in_used_pages(r, i % 2);
        assert_int_equal(counted(r).bytes, counted(cold).bytes);
        assert_int_equal(counted(r).freed, counted(cold).freed);
        assert_int_equal(counted(r).work, counted(cold).work);
        assert_int_equal(counted(r).lookups, counted(cold).lookups);
        assert_int_equal(r->store.digest, cold->store.digest);
        rig_teardown(&other);
    }
    assert_string_equal(rig_says(cold, "ZRANK k a7100"), "301");
    assert_string_equal(rig_says(cold, "ZREM k a101 c b6100"), "0");
}

static void set_flat(struct rig *r, const char *key, size_t size)
{
    struct operation o = rig_op(OP_SET, key, "", 0);
    void *zeroes = xcalloc(1, size);

    o.value = slice_of(zeroes, size);
    assert_int_equal(rig_do(r, r->clock, o)->status, STATUS_OK);
    free(zeroes);
}

/* Runs a transaction that uses about 124 MiB + `more` bytes of memory, and then
 * removes a range from a copy of k. Another command follows in its entry.
 * Returns the transaction's status. */
static enum status remove_after(struct rig *r, uint64_t more)
{
    static const char rewrite[] = "COPY s d REPLACE;";
    static const char last[] = "BITOP NOT t t;ZREMRANGEBYRANK c 0 11999";
    struct buf calls = {0};

    says("COPY k c REPLACE", "1");
    set_flat(r, "s", 4 << 20);
    set_flat(r, "t", more / 2 + 1);
    for (unsigned i = 0; i < 29; i++)
        buf_append(&calls, rewrite, strlen(rewrite));
    buf_append(&calls, last, strlen(last) + 1);
    rig_exec(r, (struct exec){0}, (const char *)calls.data);
    buf_release(&calls);
    rig_call(r, "INCR n");
    rig_ends(r);
    assert_string_equal(rig_said(r, 1), "!BUSY");
    return r->results[0].status;
}

RIG_TEST(steps_share_the_bytes_of_their_command)
{
    struct rig *r = *state;
    uint64_t room;

    fill(r, "ZADD k ", " a");
    fill(r, "ZADD k ", " b");
    r->level = 0;
    assert_int_equal(remove_after(r, 0), STATUS_OK);
    room = APPLY_HOST_BYTES_MAX - counted(r).bytes;
    r->level = 7; /* removes in steps, but must fit the same room */
    assert_int_equal(remove_after(r, room), STATUS_OK);
    room += APPLY_HOST_BYTES_MAX - counted(r).bytes;
    assert_int_equal(remove_after(r, room + 4), STATUS_TOO_LARGE);
    says("ZCARD c", "32000");
}

/* A large range is still removed in steps if the few members that stay are too
 * long to copy to a new tree, although the average member size suggests
 * otherwise. */
RIG_TEST(long_members_that_stay_do_not_prevent_steps)
{
    struct rig *r = *state;

    fill(r, "ZADD k ", " a");
    assert_string_equal(rig_many(r, "ZADD k 50", 1, 5000), "1");
    assert_string_equal(rig_many(r, "ZADD k inf", 1, 9 << 20), "1");
    says("ZREMRANGEBYSCORE k 0 15000", "15001");
    assert_true(counted(r).freed > 0);
    says("ZCARD k", "1001");
}

RIG_TEST(a_stream_keeps_its_other_groups)
{
    struct rig *r = *state;

    fill(r, "XADD k ", " f ");
    rig_exec(r, (struct exec){0},
             "XGROUP CREATE k a 0;XGROUP CREATE k b 0;XGROUP CREATE k c 0;"
             "XREADGROUP GROUP a x COUNT 3 STREAMS k >;"
             "XREADGROUP GROUP b x COUNT 6000 STREAMS k >;"
             "XREADGROUP GROUP c x COUNT 4 STREAMS k >");
    rig_ends(r);
    says("XGROUP DESTROY k b", "1");
    says("XLEN k", "16000");
    rig_says(r, "XADD k MAXLEN 5000 16001 f v");
    says("XLEN k", "5000");
    says("XDEL k 11001", "0");
    says("XDEL k 11002 16001", "2");
    says("XGROUP DELCONSUMER k a x", "3");
    says("XGROUP DELCONSUMER k c x", "4");
}

RIG_TEST(a_keyspace_counts_what_stays)
{
    const struct keyspace_limits limits = {.changed = 1, .bytes_max = 400000};
    struct rig *r = *state;
    struct buf value = {0};

    r->level = 7;
    keyspace_limits_encode(&limits, &value);
    rig_do(r, 1000, (struct operation){.op = OP_KEYSPACE,
                                       .value = buf_slice(&value)});
    buf_release(&value);
    assert_string_equal(rig_many(r, "RPUSH k", 30000, 8), "30000");
    rig_exec(r, (struct exec){0}, "LTRIM k 12000 -1;SETRANGE s 300000 x");
    assert_string_equal(rig_ends(r), "!QUOTA");
    says("LTRIM k 12000 -1", "+OK");
    assert_int_equal(keyspaces_counted(&r->m.keyspaces, 0)->bytes,
                     1 + 18000 * (8 + 4));
}

/* A failed transaction restores the pages that its LTRIM freed, so that later
 * commands of the same entry can read them. */
RIG_TEST(a_failed_transaction_removes_nothing)
{
    struct rig *r = *state;

    fill(r, "RPUSH k a", " b");
    says("SETRANGE s 9000000 x", "9000001");
    rig_call(r, "LSET k 0 first");
    rig_exec(r, (struct exec){0}, "LTRIM k 20000 -1;GET s;GET s");
    rig_exec(r, (struct exec){0}, "LPOS k first;LPOS k b16000");
    rig_ends(r);
    assert_string_equal(rig_said(r, 1), "!TOO_LARGE");
    assert_string_equal(rig_said(r, 2), "[0 31999]");
}
