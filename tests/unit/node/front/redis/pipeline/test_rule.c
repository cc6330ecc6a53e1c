/* test_rule.c - which pipelines are sent as one batch. */
#include "tests/unit/test.h"

#include "node/front/redis/pipeline/rule.h"

/* Returns true if the pipeline `steps`, repeated `times` times, is sent as one
 * batch. A step is two letters: its kind (read, write, script or message) and
 * its key. Lowercase keys are in group 1 and uppercase keys in group 2, all in
 * one hash bucket. '*' means keys in both groups. */
static bool batches(bool ordered, const char *steps, unsigned times)
{
    static const char kinds[] = "rwsm";
    struct rule r = {.ordered = ordered};
    bool wanted;

    while (times--)
        for (size_t i = 0; i < strlen(steps); i += 3) {
            struct rule_step s = {.kind = strchr(kinds, steps[i]) - kinds,
                                  .several = steps[i + 1] == '*', .buckets = 1};
            s.crosses = s.several && s.kind != RULE_READ;
            s.key = s.several ? 0 : (uint8_t)steps[i + 1];
            if (s.kind != RULE_MESSAGE)
                s.group = s.key >= 'a' ? 1 : 2;
            rule_add(&r, &s);
        }
    wanted = rule_wants_batch(&r);
    rule_release(&r);
    return wanted;
}

/* Breaks if pipelines of independent commands are batched, which would send
 * them all through one transaction coordinator. */
TEST(commands_that_never_wait_go_by_themselves)
{
    static const char *const mixes[] = {"wa wB", "ra rB r*", "wa rb wC rD",
                                        "sa sb", "w* s*", "m-"};

    for (size_t i = 0; i < ARRAY_LEN(mixes); i++)
        assert_false(batches(false, mixes[i], 50));
}

/* Breaks if a pipeline of dependent commands costs one commit per command. */
TEST(each_kind_of_wait_leads_to_a_batch)
{
    static const char *const mixes[] = {"sa sB", "sa rb", "sa wb", "wa m-",
                                        "ra wa", "ra w*", "r* wa", "wa w*"};

    for (size_t i = 0; i < ARRAY_LEN(mixes); i++) {
        assert_true(batches(false, mixes[i], 50));
        assert_false(batches(false, mixes[i], 1));
    }
}

TEST(a_transaction_of_reads_waits_only_for_plain_reads)
{
    struct rule r = {0};

    for (unsigned i = 0; i < 4; i++) {
        rule_add(&r, &(struct rule_step){.multi = i != 2, .buckets = 1});
        assert_int_equal(r.waits, i == 3);
    }
    rule_release(&r);
}

TEST(a_round_needs_more_waits_than_a_group)
{
    assert_true(batches(false, "ra wa rb wb", 1));
    assert_false(batches(false, "ra wa rB wB", 1));
    assert_true(batches(false, "ra wa rB wB", 2));
}

TEST(on_an_ordered_connection_all_commands_wait)
{
    assert_true(batches(true, "wa wB wc", 1));
    assert_true(batches(true, "ra rB rc", 1));
    assert_false(batches(true, "wa", 1));
    assert_false(batches(true, "m- wa m-", 1));
}

static bool batches_writes(size_t bytes, unsigned groups)
{
    struct rule r = {.ordered = true};
    bool wanted;

    for (unsigned i = 0; i < 8; i++)
        rule_add(&r, &(struct rule_step){.kind = RULE_WRITE, .bytes = bytes,
                                         .group = 1 + i % groups});
    wanted = rule_wants_batch(&r);
    rule_release(&r);
    return wanted;
}

TEST(large_writes_avoid_the_coordinator)
{
    assert_true(batches_writes(20 << 10, 2));
    assert_false(batches_writes(100 << 10, 2));
    assert_true(batches_writes(100 << 10, 1));
}
