/* test_long_member.c - members of sorted sets above 4 KiB. */
#include "tests/unit/node/machine/txn/rounds.h"

#include "node/machine/collection/collection.h"
#include "proto/call/call_level.h"
#include "proto/old_levels.h"
#include "proto/rdb/rdb_io.h"
#include "tests/unit/node/machine/calls/mock_host.h"

/* ---- against an array ---- */

enum { NAMES = 400, NAME_BYTES = 4300 };

static struct model {
    char names[NAMES][NAME_BYTES]; /* in order */
    unsigned n;
    unsigned scores[NAMES]; /* 0: absent */
    unsigned order[NAMES], count;
} model;

static int by_text(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Generates member names that end or differ near 256 bytes (the prefix that the
 * tree stores of a long member) and 4096 bytes (above which a member is
 * long). */
static void make_names(struct rng *rng)
{
    static const unsigned sizes[] = {3,    255,  256,  257, 4096,
                                     4097, 4098, 4200, 4299};

    memset(&model, 0, sizeof model);
    for (unsigned i = 0; i < NAMES; i++) {
        unsigned last = (unsigned)rng_below(rng, ARRAY_LEN(sizes));
        memset(model.names[i], 'm', sizes[last]);
        for (uint64_t n = rng_below(rng, 3); n--;) {
            unsigned at = sizes[rng_below(rng, last + 1)] - 1;
            model.names[i][at] = (char)('a' + rng_below(rng, 26));
        }
    }
    qsort(model.names, NAMES, NAME_BYTES, by_text);
    for (unsigned i = 0; i < NAMES; i++)
        if (!i || by_text(model.names[i], model.names[model.n - 1]))
            memmove(model.names[model.n++], model.names[i], NAME_BYTES);
}

static unsigned rank_of(unsigned score, unsigned name)
{
    unsigned rank = 0;

    for (unsigned i = 0; i < model.n; i++)
        rank += model.scores[i] && (model.scores[i] < score ||
                                    (model.scores[i] == score && i < name));
    return rank;
}

static void sort_model(unsigned scores)
{
    model.count = 0;
    for (unsigned score = 1; score <= scores; score++)
        for (unsigned i = 0; i < model.n; i++)
            if (model.scores[i] == score)
                model.order[model.count++] = i;
}

static void assert_number(const char *reply, unsigned n)
{
    char text[16];

    snprintf(text, sizeof text, "%u", n);
    assert_string_equal(reply, text);
}

static void change(struct mock_host *s, struct rng *rng, unsigned scores,
                   bool grows)
{
    unsigned i = (unsigned)rng_below(rng, model.n);
    unsigned score = 1 + (unsigned)rng_below(rng, scores);

    if (rng_below(rng, 10) < (grows ? 9 : 2)) {
        assert_number(mock_reply(s, "ZADD z %u %s", score, model.names[i]),
                      !model.scores[i]);
        model.scores[i] = score;
    } else if (rng_below(rng, 8) || model.count < 6) {
        assert_number(mock_reply(s, "ZREM z %s", model.names[i]),
                      model.scores[i] != 0);
        model.scores[i] = 0;
    } else {
        i %= model.count - 5;
        assert_number(mock_reply(s, "ZREMRANGEBYRANK z %u %u", i, i + 4), 5);
        for (unsigned j = 0; j < 5; j++)
            model.scores[model.order[i + j]] = 0;
    }
    sort_model(scores);
}

static void query(struct mock_host *s, unsigned i, unsigned scores)
{
    unsigned rank = rank_of(model.scores[i], i);
    const char *name = model.names[i], *reply;

    if (scores == 1) {
        assert_number(mock_reply(s, "ZLEXCOUNT z - (%s", name), rank_of(1, i));
        assert_number(mock_reply(s, "ZLEXCOUNT z - [%s", name),
                      rank_of(1, i + 1));
    }
    if (!model.scores[i])
        return;
    assert_number(mock_reply(s, "ZRANK z %s", name), rank);
    reply = mock_reply(s, "ZRANGE z %u %u", rank, rank);
    assert_int_equal(strlen(reply), strlen(name) + 4);
    assert_memory_equal(reply + 2, name, strlen(name));
}

/* Would break: members with equal prefixes are misordered, or a page leaks. */
MOCK_TEST(random_members_keep_the_order_of_redis)
{
    struct mock_host *s = *state;
    struct rng rng;

    for (unsigned seed = 0; seed < 4; seed++) {
        unsigned scores = seed % 2 ? 3 : 1;
        rng_init(&rng, seed);
        make_names(&rng);
        s->uncached = seed / 2 % 2 * 30;
        for (unsigned step = 0; step < 2000; step++) {
            change(s, &rng, scores, step / 500 % 2 == 0);
            query(s, (unsigned)rng_below(&rng, model.n), scores);
            if (step % 50 == 0)
                mock_check(s);
            if (step % 500 == 400 && model.count) {
                assert_number(mock_reply(s, "COPY z copy"), 1);
                mock_reply(s, "RENAME copy z");
            }
        }
        mock_reply(s, "DEL z");
        assert_int_equal(s->pages, 0);
    }
}

/* ---- cost ---- */

enum { JOB = 20000 };

/* Adds `n` long members that differ only in their last bytes. */
static void add_jobs(struct mock_host *s, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        assert_number(mock_reply(s, "ZADD z 1 %0*u", JOB, i * 7 % n), 1);
}

/* Returns how many long members the last call fetched. Requires `uncached` =
 * 100. */
static unsigned jobs_read(const struct mock_host *s)
{
    unsigned n = 0;

    for (size_t i = 0; i < s->n; i++)
        n += s->all[i]->named >= s->first_round && s->all[i]->now.size == JOB;
    return n;
}

/* Would break: a command on one long member reads ever more of the others as
 * the sorted set grows. */
MOCK_TEST(a_call_reads_few_members)
{
    struct mock_host *s = *state;

    add_jobs(s, 500);
    s->uncached = 100;
    s->rolls_back = true;
    assert_number(mock_reply(s, "ZADD z 2 %0*u", JOB, 500), 1);
    assert_int_equal(jobs_read(s), 0);
    assert_number(mock_reply(s, "ZCOUNT z 1 1"), 500);
    assert_int_equal(jobs_read(s), 0);
    assert_number(mock_reply(s, "ZREMRANGEBYRANK z 0 400"), 401);
    assert_int_equal(jobs_read(s), 0);
    assert_number(mock_reply(s, "ZREM z %0*u", JOB, 3), 1);
    assert_int_equal(jobs_read(s), 1);
    mock_reply(s, "ZPOPMIN z 100");
    assert_int_equal(jobs_read(s), 100);
    assert_in_range(s->rounds, 1, 12);
    assert_number(mock_reply(s, "ZADD z 1 %0*u", JOB, 500), 1);
    assert_in_range(jobs_read(s), 1, 14);
    assert_number(mock_reply(s, "ZRANK z %0*u", JOB, 321), 321);
    assert_in_range(jobs_read(s), 1, 14);
}

/* Would break: removing many short members copies the long ones that stay. */
MOCK_TEST(a_cut_moves_only_a_few_megabytes)
{
    struct mock_host *s = *state;

    add_jobs(s, 500);
    mock_fill(s, "ZADD z", "0 #", 0, 2000);
    s->uncached = 100;
    s->rolls_back = true;
    assert_number(mock_reply(s, "ZREMRANGEBYSCORE z 0 0"), 2000);
    assert_int_equal(jobs_read(s), 0);
    s->rolls_back = false;
    assert_number(mock_reply(s, "ZREMRANGEBYRANK z 0 -11"), 2490);
    assert_in_range(s->touched, 20, 50);
    mock_check(s);
}

/* Would break: a scan fails because COUNT members exceed one reply. */
MOCK_TEST(a_scan_returns_fewer_long_members)
{
    struct mock_host *s = *state;
    unsigned long long cursor = 0;
    size_t members = 0;

    add_jobs(s, 900);
    do {
        const char *reply = mock_reply(s, "ZSCAN z %llu COUNT 1000", cursor);
        cursor = strtoull(reply + 2, NULL, 10);
        members += strlen(reply) / JOB;
    } while (cursor);
    assert_int_equal(members, 900);
}

/* ---- feature levels ---- */

static const char *with_job(const char *command)
{
    static char line[JOB + 64];

    snprintf(line, sizeof line, "%s %0*u", command, JOB, 1);
    return line;
}

static void add_restore(struct rig *r)
{
    struct slice words[] = {slice_str("restore"), slice_str("restored"),
                            slice_str("0"), {0}};
    struct buf payload = {0}, value = {0};
    struct operation o;

    buf_append(&payload, "\5\1\x50\1", 4); /* one member of 4,097 bytes */
    memset(buf_grow(&payload, 4097 + 8), 0, 4097 + 8);
    rdb_payload_finish(&payload, 0, RDB_VERSION_REDIS_7_4);
    words[3] = buf_slice(&payload);
    call_encode(&(struct call_words){call_kind(CALL_RESTORE), words, 4}, 0,
                &value, &o);
    rig_add(r, &o);
    buf_release(&payload);
    buf_release(&value);
}

static void apply_each_source(struct rig *r, unsigned level)
{
    rig_call(r, with_job("ZADD z 1 short 1"));
    rig_call(r, with_job("GEOADD places 1 1"));
    rig_call(r, "ZUNIONSTORE union 1 set");
    add_restore(r);
    rig_exec(r, (struct exec){0}, with_job("ZINCRBY raised 1"));
    r->level = level;
    rig_close(r, NOW);
    rig_apply(r);
}

/* HSCAN returns fewer large fields only in log entries of feature level 7.
 * Would break: its reply exceeds 16 MiB and fails, or replicas of different
 * releases cache different replies. */
RIG_TEST(only_a_marked_entry_shortens_a_scan)
{
    struct rig *r = *state;
    char line[64];

    for (unsigned i = 0; i < 3; i++) {
        snprintf(line, sizeof line, "HSET h f%u", i);
        assert_number(rig_many(r, line, 1, 6 << 20), 1);
    }
    r->level = SINCE_6;
    rig_exec(r, (struct exec){0}, "HSCAN h 0 NOVALUES");
    assert_non_null(strstr(rig_ends(r), "['0' "));
    r->level = SINCE_7;
    rig_exec(r, (struct exec){0}, "HSCAN h 0");
    assert_null(strstr(rig_ends(r), "['0' "));
    assert_int_equal(rig_value(r, 0).size >> 20, 12);
}

/* A long member is stored only if its log entry carries the required feature
 * level. Would break: a replay executes a command that an earlier release
 * refused, or caches a different reply. */
RIG_TEST(only_a_marked_entry_stores_a_long_member)
{
    const char *const exists = "EXISTS z places union restored raised";
    struct rig *r = *state;

    assert_number(rig_says(r, with_job("SADD set")), 1);
    apply_each_source(r, 6);
    assert_int_equal(r->entries[0].data[0], 1);
    for (unsigned i = 0; i < 4; i++)
        assert_string_equal(
            rig_said(r, i),
            "-ERR a member of a sorted set has at most 4096 bytes");
    assert_number(rig_says(r, exists), 0);
    apply_each_source(r, LEVEL_OF_LONG_MEMBERS);
    assert_number(rig_says(r, exists), 5);
}

/* The commit of a cross-group transaction stores long members even if its entry
 * carries no feature level. Would break: a group that has not yet seen the
 * upgrade drops its share of the writes. */
ROUNDS_TEST(a_commit_needs_no_mark)
{
    assert_number(across(with_job("SADD a")), 1);
    assert_number(across("ZUNIONSTORE b 1 a"), 1);
    assert_number(rig_says(rig_of("b"), with_job("ZRANK b")), 0);
}

/* Would break: a cross-group transaction fetches all long members of a sorted
 * set because the set has few pages. */
ROUNDS_TEST(a_transaction_fetches_no_other_members)
{
    static char line[4 * JOB + 64];

    for (unsigned i = 0; i < 10; i++) {
        snprintf(line, sizeof line, "ZADD a %u %0*u", i, 4 * JOB, i);
        assert_number(across(line), 1);
    }
    assert_string_equal(across("ZCOUNT a 0 4;INCR b"), "[5 1]");
    assert_in_range(remote_counts(w.run.remote)->wanted, 3, 6);
}

/* Would break: a cross-group transaction takes a search among long members of
 * equal score for a scan, and fetches pages that it does not need. */
ROUNDS_TEST(a_transaction_searches_a_tie_page_by_page)
{
    char line[NAME_BYTES + 64];

    for (unsigned i = 0; i < 200; i++) {
        snprintf(line, sizeof line, "ZADD a 1 %0*u", NAME_BYTES, i * 7 % 200);
        assert_number(across(line), 1);
    }
    assert_in_range(remote_counts(w.run.remote)->wanted, 5, 30);
}
