/* test_lineage.c - whose directory is the one that was there last? */
#include "tests/unit/node/core/core_test.h"

#include "node/core/peer/lineage.h"
#include "proto/base/crc.h"

enum { NODE = 2 };

static uint64_t last_number;

/* The next start of a directory. */
static void boot(struct lineage *l)
{
    lineage_boot(l, l->count + 1, ++last_number);
}

static struct lineage started(unsigned boots)
{
    struct lineage l = {0};

    while (boots--)
        boot(&l);
    return l;
}

static bool meet(struct boots *b, const struct lineage *l)
{
    const char *why = NULL;
    bool in = boots_meet(b, NODE, l, &why);

    assert_true(in == !why);
    return in;
}

/* The node's own look, when the other answers. */
static bool told(struct lineage *l, const struct boots *b)
{
    struct boot known = boots_last(b, NODE);

    if (!lineage_lacks(l, &known))
        return false;
    lineage_refuse(l, &known);
    return true;
}

/* Would break: a node that restarts would be locked out. */
TEST(each_next_boot_is_let_in)
{
    struct lineage l = started(1);
    struct boots b = {0};

    for (unsigned i = 0; i < 2 * LINEAGE_BOOTS_MAX; i++) {
        assert_true(meet(&b, &l));
        assert_false(told(&l, &b));
        for (unsigned k = 0; k <= i % 5; k++)
            boot(&l); /* some of which were not met */
    }
    boots_release(&b);
}

/* Would break: a node would be asked whether it lives by its own call, or a
 * copy would be let in without that question. */
TEST(a_process_is_known_through_its_boots)
{
    struct lineage l = started(3), older = l, other;
    struct boots b = {0};

    boot(&l);
    assert_false(boots_same_process(&b, NODE, &l));
    assert_true(meet(&b, &l));
    assert_true(boots_same_process(&b, NODE, &l));
    assert_false(boots_same_process(&b, NODE, &older));
    other = l;
    other.starts++;
    boot(&other);
    assert_false(boots_same_process(&b, NODE, &other));
    boot(&l);
    assert_true(boots_same_process(&b, NODE, &l));
    for (unsigned i = 0; i < 2 * LINEAGE_BOOTS_MAX; i++) {
        boot(&older); /* as often started, but on a way of its own */
        assert_false(boots_same_process(&b, NODE, &older));
    }
    boots_release(&b);
}

/* Would break: a hello that was slow would be called an older copy's; or what a
 * copy, or one who has refused itself, says would be passed over. */
TEST(only_earlier_words_of_that_process_are_overtaken)
{
    struct lineage l = started(3), earlier = l, other = started(3);
    struct boots b = {0};

    boot(&l);
    assert_false(boots_overtaken(&b, NODE, &earlier));
    assert_true(meet(&b, &l));
    assert_true(boots_overtaken(&b, NODE, &earlier));
    assert_false(boots_overtaken(&b, NODE, &l));
    assert_false(boots_overtaken(&b, NODE, &other));
    other = earlier;
    other.starts++;
    assert_false(boots_overtaken(&b, NODE, &other));
    earlier.refused = true;
    assert_false(boots_overtaken(&b, NODE, &earlier));
    boots_release(&b);
}

TEST(a_removed_node_is_forgotten)
{
    struct lineage l = started(4);
    struct boots b = {0};

    assert_true(meet(&b, &l));
    boots_forget(&b, NODE + 1);
    assert_int_equal(boots_last(&b, NODE).count, 4);
    b.changed = false;
    boots_forget(&b, NODE);
    assert_int_equal(boots_last(&b, NODE).count, 0);
    assert_true(b.changed);
    boots_release(&b);
}

/* Would break: a backup that was put back would vote for a log that lacks what
 * it had acknowledged, at once or after some restarts. */
TEST(an_older_copy_is_refused_however_often_it_starts)
{
    struct lineage l = started(3), copy = l;
    struct boots b = {0};

    boot(&l);
    assert_true(meet(&b, &l));
    for (unsigned i = 0; i < 20; i++) {
        boot(&copy);
        assert_false(meet(&b, &copy));
        assert_true(told(&copy, &b));
        copy.refused = false; /* as if it could not write that down */
    }
    assert_true(meet(&b, &l));
    boots_release(&b);
}

/* Would break: refused by one, it would go on with those that have not met the
 * newer boot. */
TEST(who_is_refused_stays_refused)
{
    struct lineage l = started(2), copy = l;
    struct boots b = {0}, others = {0};

    boot(&l);
    assert_true(meet(&b, &l));
    boot(&copy);
    assert_true(told(&copy, &b));
    boot(&copy);
    assert_true(copy.refused);
    assert_false(meet(&others, &copy));
    boots_release(&b);
    boots_release(&others);
}

/* Would break: two of a stopped directory's copies would both vote. */
TEST(of_two_copies_the_second_is_refused)
{
    struct lineage one = started(4), two = one;
    struct boots a = {0}, b = {0};

    boot(&one);
    boot(&two);
    assert_true(meet(&a, &one));
    assert_false(meet(&a, &two));
    assert_true(told(&two, &a));
    /* Another had met the second one first: then the first is out, too. */
    boots_release(&a);
    two.refused = false;
    assert_true(meet(&a, &one));
    assert_true(meet(&b, &two));
    assert_true(told(&one, &b));
    assert_true(told(&two, &a));
    boots_release(&a);
    boots_release(&b);
}

/* Would break: a copy of a running directory would take its place, with a log
 * that was read while it was written. */
TEST(a_copy_of_a_running_directory_is_refused_with_it)
{
    struct lineage original = started(5), copy = original;
    struct boots b = {0};

    assert_true(meet(&b, &original));
    boot(&copy);
    assert_true(meet(&b, &copy)); /* nobody can know: it may have restarted */
    assert_false(meet(&b, &original));
    assert_true(meet(&b, &copy)); /* nor now: that was said before it ended? */
    assert_true(told(&original, &b));
    assert_false(meet(&b, &original)); /* it lives, and says so */
    assert_false(meet(&b, &copy));
    assert_true(told(&copy, &b));
    boots_release(&b);
}

/* Would break: starting an older copy by mistake would take the node out that
 * it is a copy of. */
TEST(an_older_copy_does_no_harm_to_its_original)
{
    struct lineage l = started(5), copy = l;
    struct boots b = {0};

    boot(&l);
    boot(&copy);
    assert_true(meet(&b, &l));
    assert_true(told(&copy, &b));
    assert_false(meet(&b, &copy));
    assert_true(meet(&b, &l));
    boot(&l);
    assert_true(meet(&b, &l));
    boots_release(&b);
}

/* Would break: the operator could not end it; or an older copy would come in
 * once more by an older decision. */
TEST(a_decision_counts_against_all_others)
{
    struct lineage l = started(5), copy = l, decided;
    struct boots b = {0}, others = {0};
    uint64_t above;

    for (unsigned i = 0; i < 9; i++)
        boot(&l);
    assert_true(meet(&b, &l));
    boot(&copy);
    assert_true(told(&copy, &b));
    above = lineage_decide(&copy);
    assert_int_equal(above, 14); /* earlier releases look at the count */
    lineage_boot(&copy, above + 1, ++last_number);
    decided = copy;
    assert_true(meet(&b, &copy));
    assert_false(told(&copy, &b));
    assert_true(meet(&others, &copy));
    assert_false(meet(&b, &l)); /* the other one is out now */
    assert_true(told(&l, &b));
    boot(&copy);
    assert_true(meet(&b, &copy));
    boot(&decided); /* a copy made since */
    assert_false(meet(&b, &decided));
    boots_release(&b);
    boots_release(&others);
}

/* Would break: the first start of this release, or going back to the one
 * before for a while, would lock a node out. */
TEST(boots_without_numbers_are_known_by_their_count)
{
    struct lineage old = {.count = 7}, l = old, back;
    struct boots b = {0};

    assert_true(meet(&b, &old));
    assert_false(told(&old, &b));
    boot(&l);
    assert_true(meet(&b, &l));
    assert_int_equal(l.n, 1);
    back = (struct lineage){.count = 9}; /* the earlier program again */
    assert_true(meet(&b, &back));
    lineage_boot(&l, 10, ++last_number);
    assert_int_equal(l.n, 3);
    assert_int_equal(l.numbers[1], 0);
    assert_true(meet(&b, &l));
    back.count = 10; /* that was not its boot */
    assert_false(meet(&b, &back));
    back.count = 6;
    assert_false(meet(&b, &back));
    boots_release(&b);
}

/* Would break: who was off for long would be taken for an older copy. */
TEST(what_is_older_than_the_numbers_is_known_by_its_count)
{
    struct lineage l = started(1);
    struct boots b = {0};

    assert_true(meet(&b, &l));
    for (unsigned i = 0; i < LINEAGE_BOOTS_MAX; i++)
        boot(&l);
    assert_int_equal(l.n, LINEAGE_BOOTS_MAX);
    assert_true(meet(&b, &l));
    lineage_boot(&l, l.count + LINEAGE_BOOTS_MAX, ++last_number);
    assert_int_equal(l.n, 1);
    assert_true(meet(&b, &l));
    boots_release(&b);
}

/* Would break: after a restart of the node that remembers, an older copy would
 * be let in. */
TEST(what_was_met_outlives_a_restart)
{
    struct lineage l = started(4), copy = started(3), got;
    struct boots b = {0}, again = {0};
    struct buf bytes = {0}, back = {0};
    struct reader r;

    assert_true(meet(&b, &l));
    assert_true(b.changed);
    boots_encode(&b, &bytes);
    for (size_t at = 0; at < bytes.size; at++) {
        bytes.data[at] ^= 4;
        assert_false(boots_decode(&again, buf_slice(&bytes)));
        assert_false(boots_decode(&again, slice_of(bytes.data, at)));
        bytes.data[at] ^= 4;
    }
    assert_true(boots_decode(&again, buf_slice(&bytes)));
    assert_false(again.changed);
    assert_false(meet(&again, &copy));
    assert_true(meet(&again, &l));
    buf_clear(&bytes);
    l.refused = true;
    l.starts = 2;
    l.met = (struct boot){.count = 9, .number = 3, .decisions = 2};
    lineage_encode(&l, &bytes);
    r = reader_of(buf_slice(&bytes));
    assert_true(lineage_decode(&r, &got));
    lineage_encode(&got, &back);
    assert_true(slice_equal(buf_slice(&back), buf_slice(&bytes)));
    assert_int_equal(got.met.decisions, 2);
    assert_int_equal(got.starts, 2);
    buf_release(&back);
    buf_release(&bytes);
    boots_release(&b);
    boots_release(&again);
}

/* Would break: the first start of this release would forget what the one before
 * has met. */
TEST(the_earlier_file_of_boots_is_read)
{
    struct buf bytes = {0};
    struct boots b = {0};

    buf_u32(&bytes, 2);
    buf_u32(&bytes, 1);
    buf_u64(&bytes, 11);
    buf_u32(&bytes, NODE);
    buf_u64(&bytes, 12);
    buf_u32(&bytes, crc32c(0, bytes.data, bytes.size));
    assert_true(boots_decode(&b, buf_slice(&bytes)));
    assert_int_equal(boots_last(&b, NODE).count, 12);
    assert_int_equal(boots_last(&b, 1).count, 11);
    assert_int_equal(boots_last(&b, 3).count, 0);
    buf_release(&bytes);
    boots_release(&b);
}
