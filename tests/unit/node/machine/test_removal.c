/* test_removal.c - large ranges are removed in steps, and atomically. */
#include "tests/unit/node/machine/calling.h"

#define says(line, text) assert_string_equal(rig_says(r, line), text)

enum { ELEMENTS = 16000, BATCH = 500 };

/* Run `begin` N `middle` N for each N from 1 to ELEMENTS. */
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

static void a_list_loses_both_ends_in_one_change(void **state)
{
    struct rig *r = *state;

    fill(r, "RPUSH k a", " b");
    says("LTRIM k 6500 -7502", "+OK");
    assert_int_equal(r->step.n_made, 1);
    says("LLEN k", "17999");
    says("LPOS k a3251", "0");
    says("LPOS k a12250", "17998");
}

/* One replica has every page in memory, the other none. */
static void replicas_store_the_same(void **state)
{
    struct rig *both[2] = {*state};
    void *warm;

    rig_setup(&warm);
    both[1] = warm;
    both[1]->step.peek = (struct peek){peek_all, warm, 1};
    for (unsigned i = 0; i < 2; i++) {
        struct rig *r = both[i];
        fill(r, "ZADD k ", " a");
        fill(r, "ZADD k ", " b");
        rig_exec(r, (struct exec){0},
                 "ZADD k 200 c;ZREMRANGEBYSCORE k 101 6100;ZCARD k");
        assert_string_equal(rig_ends(r), "[1 12001 20000]");
        assert_true(r->pauses > 0);
        says("ZRANK k a6101", "200");
        says("ZREM k a101 c b6100", "0");
    }
    assert_int_equal(both[0]->store.digest, both[1]->store.digest);
    rig_teardown(&warm);
}

static void a_stream_keeps_its_other_groups(void **state)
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

/* The pages that it has freed are needed again within the same entry. */
static void a_failed_transaction_removes_nothing(void **state)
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(a_list_loses_both_ends_in_one_change),
        RIG_TEST(replicas_store_the_same),
        RIG_TEST(a_stream_keeps_its_other_groups),
        RIG_TEST(a_failed_transaction_removes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
