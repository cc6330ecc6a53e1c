/* test_atomic_batch.c - writes of several keys. The simulator's `batches`
 * checks what other clients see of them, and reads. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "tests/unit/client/fixture.h"

static const struct coat_call per_key = {.consistency = COAT_PER_KEY};

struct seen {
    bool done;
    unsigned n;
    enum coat_status status[3];
    char value[3][16];
};

static void on_each(size_t place, const struct coat_reply *r, void *user)
{
    struct seen *s = user;

    assert_false(s->done);
    s->n++;
    s->status[place] = r->status;
    snprintf(s->value[place], sizeof s->value[place], "%.*s",
             (int)r->value.size,
             r->value.size ? (const char *)r->value.data : "");
}

static void on_done(void *user)
{
    ((struct seen *)user)->done = true;
}

static struct fixture *begin_at_level(unsigned level, unsigned nodes)
{
    struct fixture *t = begin_once(nodes);

    t->f.map->level = level;
    return t;
}

/* Sets the keys that are the letters of `names`; "aba" has one key twice. */
static enum coat_status mset(struct fixture *t, const char *names,
                             const char *value, unsigned flags,
                             const struct coat_call *how, struct seen *s)
{
    const struct coat_write with = {.flags = flags, .fence = 1};
    struct coat_bytes keys[8], values[8];

    *s = (struct seen){0};
    for (size_t i = 0; names[i]; i++) {
        keys[i] = COAT_BYTES(names + i, 1);
        values[i] = COAT_STR(value);
    }
    return coat_mset(t->c, keys, values, strlen(names), &with, how, on_each,
                     on_done, s, NULL);
}

static uint64_t requests(const struct fixture *t)
{
    return t->c->counters.requests;
}

/* Breaks if a small write has a request for each key without saying so. */
TEST(a_write_is_one_transaction_or_says_why_not)
{
    static const struct {
        unsigned level, flags;
        const struct coat_call *how;
        const char *why;
    } ways[] = {{FEATURE_LEVEL, 0, NULL, NULL},
                {FEATURE_LEVEL, 0, &per_key, "COAT_PER_KEY"},
                {FEATURE_LEVEL, COAT_IF_FENCE, NULL, "fencing"},
                {10, 0, NULL, "upgrade"}};
    static struct seen s;

    for (size_t i = 0; i < ARRAY_LEN(ways); i++) {
        struct fixture *t = begin_at_level(ways[i].level, 1);

        assert_false(mset(t, "abc", "1", ways[i].flags, ways[i].how, &s));
        run_until(&t->loop, &s.done);
        assert_int_equal(s.n, 3);
        assert_int_equal(requests(t), ways[i].why ? 3 : 1);
        if (ways[i].why)
            assert_non_null(strstr(coat_split_reason(t->c), ways[i].why));
        else
            assert_null(coat_split_reason(t->c));
        assert_int_equal(coat_outstanding(t->c), 0);
        stop(t);
    }
}

/* Breaks if a transaction is ordered only by its first key. */
TEST(writes_keep_their_order_on_every_key)
{
    static struct seen s[2];
    struct fixture *t = begin_at_level(FEATURE_LEVEL, 3);
    struct answer first, last;

    assert_false(set(t, "z", "0").status);
    for (unsigned i = 0; i < 3; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = STATUS_BUSY;
        t->f.nodes[i].refusals = 1;
    }
    set_start(t, "b", "1", &first);
    assert_false(mset(t, "ab", "2", 0, NULL, &s[0]));
    assert_false(mset(t, "cbc", "3", 0, NULL, &s[1]));
    set_start(t, "a", "4", &last);
    assert_string_equal(get(t, "b").value, "3");
    assert_true(first.done && s[0].done && s[1].done);
    assert_string_equal(get(t, "a").value, "4");
    assert_false(first.status || last.status);
    stop(t);
}

/* Breaks if one key's condition keeps the others from being written. */
TEST(a_key_whose_condition_fails_is_left_out)
{
    static struct seen s;
    struct fixture *t = begin_at_level(FEATURE_LEVEL, 1);

    assert_false(set(t, "a", "old").status);
    assert_false(mset(t, "abc", "new", COAT_IF_ABSENT | COAT_PREVIOUS, NULL,
                      &s));
    run_until(&t->loop, &s.done);
    assert_null(coat_split_reason(t->c));
    assert_int_equal(s.status[0], COAT_NOT_MET);
    assert_string_equal(s.value[0], "old");
    assert_false(s.status[1] || s.status[2]);
    assert_string_equal(get(t, "a").value, "old");
    assert_string_equal(get(t, "c").value, "new");
    stop(t);
}

/* Breaks if waiting writes are not bounded, or outlive their client. */
TEST(a_waiting_write_counts_and_ends_with_its_client)
{
    static struct seen s[2];
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t;

    o.requests_max = 4;
    t = begin_with(1, o);
    assert_false(mset(t, "abc", "1", 0, NULL, &s[0]));
    assert_int_equal(mset(t, "de", "1", 0, NULL, &s[1]), COAT_BUSY);
    stop(t);
    assert_true(s[0].done && s[1].done);
    assert_int_equal(s[0].n + s[1].n, 3);
    assert_int_equal(s[0].status[2], COAT_CANCELLED);
}
