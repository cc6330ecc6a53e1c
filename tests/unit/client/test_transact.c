/* test_transact.c - building a transaction and reading what it gave. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/test.h"

#include "tests/unit/client/fixture.h"

struct outcome_of {
    bool done;
    enum coat_status status;
    int first, n;
    int64_t number;
    char values[4][16];
    int64_t numbers[4];
};

static void take(const struct coat_reply *r, void *user)
{
    struct outcome_of *o = user;
    struct coat_reply results[4];

    o->done = true;
    o->status = r->status;
    o->number = r->number;
    o->n = r->status ? -1
                     : coat_transaction_results(r->value, &o->first, results,
                                                4);
    for (int i = 0; i < o->n && i < 4; i++)
        snprintf(o->values[i], sizeof o->values[i], "%.*s",
                 (int)results[i].value.size,
                 results[i].value.size ? (const char *)results[i].value.data
                                       : "");
}

static struct outcome_of transact(struct fixture *t,
                                  struct coat_transaction *x)
{
    struct outcome_of o = {0};

    assert_int_equal(coat_transact(t->c, x, NULL, take, &o), COAT_OK);
    run_until(&t->loop, &o.done);
    coat_transaction_free(x);
    return o;
}

/* Broken: the wrong list would run, or results would be another's. */
TEST(the_first_list_runs_if_all_holds_else_the_second)
{
    struct fixture *t = begin_once(3);

    for (int round = 0; round < 2; round++) {
        struct coat_transaction *x = coat_transaction_new();
        struct outcome_of o;
        coat_transaction_if_version(x, COAT_STR("{a}x"), COAT_EQUAL, 0);
        coat_transaction_if_value(x, COAT_STR("{a}y"), COAT_NOT_EQUAL,
                                  COAT_STR("no"));
        coat_transaction_set(x, COAT_STR("{a}x"), COAT_STR("5"), NULL);
        coat_transaction_incr(x, COAT_STR("{a}x"), 2, NULL);
        coat_transaction_else(x);
        coat_transaction_get(x, COAT_STR("{a}x"));
        coat_transaction_append(x, COAT_STR("{a}x"), COAT_STR("0"), NULL);
        coat_transaction_get(x, COAT_STR("{a}x"));
        o = transact(t, x);
        assert_int_equal(o.status, COAT_OK);
        assert_int_equal(o.first, round == 0);
        assert_int_equal(o.n, round ? 3 : 2);
        assert_string_equal(o.values[0], round ? "7" : "");
        assert_string_equal(o.values[round ? 2 : 1], round ? "70" : "7");
    }
    stop(t);
}

/* Broken: 10 is less than 9, as texts are. */
TEST(numbers_are_compared_as_numbers)
{
    static const struct {
        enum coat_relation relation;
        const char *decimal; /* NULL: the whole number 9 */
        int first;
    } ways[] = {{COAT_GREATER, NULL, 1},   {COAT_LESS, NULL, 0},
                {COAT_AT_LEAST, "10.", 1}, {COAT_AT_MOST, "9.99", 0},
                {COAT_EQUAL, "1e1", 1}};
    struct fixture *t = begin_once(3);
    struct coat_transaction *x = coat_transaction_new();
    struct outcome_of o;

    coat_transaction_set(x, COAT_STR("{a}n"), COAT_STR("10"), NULL);
    coat_transaction_set(x, COAT_STR("{a}t"), COAT_STR("ten"), NULL);
    assert_int_equal(transact(t, x).status, COAT_OK);
    for (unsigned i = 0; i < sizeof ways / sizeof *ways; i++) {
        x = coat_transaction_new();
        if (ways[i].decimal)
            coat_transaction_if_decimal(x, COAT_STR("{a}n"), ways[i].relation,
                                        COAT_STR(ways[i].decimal));
        else
            coat_transaction_if_number(x, COAT_STR("{a}n"), ways[i].relation,
                                       9);
        o = transact(t, x);
        assert_int_equal(o.status, COAT_OK);
        assert_int_equal(o.first, ways[i].first);
    }
    x = coat_transaction_new();
    coat_transaction_if_number(x, COAT_STR("{a}n"), COAT_GREATER, 9);
    coat_transaction_if_number(x, COAT_STR("{a}t"), COAT_GREATER, 9);
    o = transact(t, x);
    assert_int_equal(o.status, COAT_NOT_A_NUMBER);
    assert_int_equal(o.number, -2);
    x = coat_transaction_new();
    coat_transaction_if_decimal(x, COAT_STR("k"), COAT_LESS, COAT_STR("x"));
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL), COAT_INVALID);
    coat_transaction_free(x);
    stop(t);
}

/* Broken: what can never work would be sent. */
TEST(what_is_wrong_is_told_when_it_is_submitted)
{
    struct fixture *t = begin_once(1);
    struct coat_transaction *x = coat_transaction_new();
    struct coat_write fence = {.flags = COAT_IF_FENCE, .fence = 1};
    struct coat_write persist = {.flags = COAT_PERSIST};

    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL), COAT_INVALID);
    coat_transaction_set(x, COAT_STR(""), COAT_STR("v"), NULL);
    coat_transaction_set(x, COAT_STR("k"), COAT_STR("v"), NULL);
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL),
                     COAT_KEY_EMPTY);
    coat_transaction_free(x);
    x = coat_transaction_new();
    for (unsigned i = 0; i < 129; i++)
        coat_transaction_incr(x, COAT_STR("k"), 1, NULL);
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL),
                     COAT_TOO_LARGE);
    coat_transaction_free(x);
    x = coat_transaction_new();
    coat_transaction_set(x, COAT_STR("k"), COAT_STR("v"), &fence);
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL), COAT_INVALID);
    coat_transaction_free(x);
    x = coat_transaction_new();
    coat_transaction_set(x, COAT_STR("k"), COAT_STR("v"), &persist);
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL), COAT_INVALID);
    assert_non_null(strstr(coat_client_refusal(t->c), "a flag"));
    coat_transaction_free(x);
    x = coat_transaction_new();
    coat_transaction_if_version(x, COAT_STR("k"), (enum coat_relation)9, 1);
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL), COAT_INVALID);
    coat_transaction_free(x);
    coat_transaction_free(NULL);
    stop(t);
}

/* Broken: a holder that slept would write behind its successor, in one piece.
 */
TEST(a_fence_goes_with_the_whole)
{
    static const uint64_t tokens[] = {7, 9, 8, 9};
    struct fixture *t = begin_once(3);

    for (unsigned i = 0; i < 4; i++) {
        struct coat_transaction *x = coat_transaction_new();
        struct outcome_of o;
        coat_transaction_if_version(x, COAT_STR("{a}y"), COAT_EQUAL, 0);
        coat_transaction_if_fence(x, COAT_STR("{a}lock"), tokens[i]);
        coat_transaction_incr(x, COAT_STR("{a}x"), 1, NULL);
        o = transact(t, x);
        assert_int_equal(o.status, i == 2 ? COAT_FENCED : COAT_OK);
        if (i == 3) /* the one that was refused did not count */
            assert_string_equal(o.values[0], "3");
    }
    stop(t);
}

static void check_fences(struct fixture *t, uint64_t first, uint64_t second,
                         const char *why)
{
    struct coat_transaction *x = coat_transaction_new();

    coat_transaction_get(x, COAT_STR("k"));
    coat_transaction_if_fence(x, COAT_STR("k"), first);
    coat_transaction_if_fence(x, COAT_STR("k"), second);
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL), COAT_INVALID);
    assert_non_null(strstr(coat_client_refusal(t->c), why));
    coat_transaction_free(x);
}

/* Broken: one of two tokens would be forgotten without a word. */
TEST(a_transaction_has_one_fence)
{
    struct fixture *t = begin_once(1);
    struct coat_transaction *x = coat_transaction_new();

    check_fences(t, 1, 2, "one fencing token");
    check_fences(t, 0, 2, "must not be 0");
    coat_transaction_if_fence(x, COAT_STR("k"), 1);
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL), COAT_INVALID);
    coat_transaction_if_fence(x, COAT_STR(""), 1);
    assert_int_equal(coat_transact(t->c, x, NULL, take, NULL),
                     COAT_KEY_EMPTY);
    coat_transaction_free(x);
    stop(t);
}

/* Broken: bytes of something else would be read as results. */
TEST(results_of_nothing_are_refused)
{
    static const uint8_t cut[] = {1, 0, 2, 0, 9, 0, 0, 0, 1};

    assert_true(coat_transaction_results(COAT_BYTES("", 0), NULL, NULL, 0) <
                0);
    for (size_t n = 1; n <= sizeof cut; n++)
        assert_true(
            coat_transaction_results(COAT_BYTES(cut, n), NULL, NULL, 0) < 0);
}
