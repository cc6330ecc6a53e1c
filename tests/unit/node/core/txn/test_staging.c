/* test_staging.c - a large RENAME in a simulated cluster. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/txn/coordinator_private.h"
#include "node/machine/txn/transfer.h"
#include "proto/given_up.h"

enum { ELEMENTS = 60, ELEMENT_BYTES = 5000 }; /* several batches */

static struct txn_round *current_round(void)
{
    const struct coordinator *c =
        leader_of(X)->loops[0].shard->coordinators->first;

    while (c && !c->round)
        c = c->next;
    return c ? c->round : NULL;
}

static bool has_staged_some(struct trial *t UNUSED, void *arg UNUSED)
{
    const struct txn_round *round = current_round();

    return round && round->state == TXN_STAGING && round->run.transfers &&
           round->run.transfers->done && !round->run.transfers->batch.size;
}

/* Starts renaming a list from Y to Z, and waits until a batch has arrived. */
static struct told *begin_rename(void)
{
    struct told *x;

    for (unsigned i = 0; i < ELEMENTS; i++)
        done(X, multi("rpush %s %0*u", Y, ELEMENT_BYTES, i));
    x = ask(leader_of(X), 1, multi("rename %s %s", Y, Z), 1);
    trial_wait(&sim, 3000, has_staged_some, NULL, "a batch");
    return x;
}

static bool has_no_pages(struct trial *t UNUSED, void *key)
{
    return !asking_rows(leader_of(key), group_of(key), LAYOUT_PAGE) &&
           !asking_rows(leader_of(key), group_of(key), LAYOUT_OWNER);
}

/* Checks that the whole list is at `key`, and nothing of it at `other`. */
static void assert_is_at(const char *key, char *other)
{
    trial_wait(&sim, 10000, has_no_pages, other, "the reclaiming");
    assert_string_equal(
        done(X, multi("llen %s; lpos %s none; llen %s", key, key, other))->text,
        "[60 null 0]");
}

CROSSING_TEST(a_transfer_survives_new_leaders)
{
    struct told *x = begin_rename();

    assert_true(leader_of(Y) != leader_of(X) && leader_of(Z) != leader_of(X));
    for (unsigned i = 0; i < 2; i++) {
        struct sim_node *n = leader_of(i ? Y : Z);
        if (n == leader_of(X) || x->answered)
            continue;
        start_crash(&sim.c, n);
        trial_run(&sim, 300);
        start_node(&sim.c, n);
        trial_run(&sim, 1000);
    }
    assert_string_equal(text_of(x), "[+OK]");
    assert_is_at(Z, Y);
}

CROSSING_TEST(the_pages_of_a_failed_coordinator_are_reclaimed)
{
    struct sim_node *n = leader_of(X);

    begin_rename();
    assert_false(has_no_pages(NULL, Z));
    start_crash(&sim.c, n);
    trial_run(&sim, 1000);
    start_node(&sim.c, n);
    assert_is_at(Y, Z);
}

/* Delays the rest of the transfer, as a much larger one would take long. */
static void delay(uint64_t ms)
{
    current_round()->pages.again =
        instant_add(leader_of(X)->loops[0].shard->now, MS(ms));
}

CROSSING_TEST(a_disk_that_fills_up_ends_the_transfer)
{
    struct told *x = begin_rename();

    delay(1500);
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        sim.c.nodes[i].nearly_full = true;
    assert_string_equal(text_of(x), "!DISK_FULL");
    assert_is_at(Y, Z);
}

enum { BEYOND_SESSION_MS = 62000 };

CROSSING_TEST(a_transfer_may_outlast_its_session)
{
    struct told *x = begin_rename();

    delay(BEYOND_SESSION_MS);
    trial_run(&sim, BEYOND_SESSION_MS);
    assert_string_equal(text_of(x), "[+OK]");
    assert_is_at(Z, Y);
}

/* Would break: the cancellation is forgotten when the session ends, and the
 * write that it has refused runs after all. */
CROSSING_TEST(a_cancelled_transfer_does_not)
{
    struct told *x = begin_rename();
    struct operation cancel = given_up_void(slice_str(Y));

    delay(BEYOND_SESSION_MS);
    cancel.flags |= OPERATION_ANY_GROUP;
    assert_string_equal(text_of(ask(leader_of(X), 2, cancel, 1)), "!NOT_MET");
    trial_run(&sim, BEYOND_SESSION_MS);
    assert_string_equal(text_of(x), "!EXPIRED");
    assert_is_at(Y, Z);
}

/* Would break: a cancelled pop, whose session lasts minutes, keeps all other
 * transfers from outlasting theirs. */
CROSSING_TEST(cancelling_another_write_does_not_shorten_a_transfer)
{
    struct told *x = begin_rename();
    struct operation cancel = given_up_void(slice_str(Y));

    delay(BEYOND_SESSION_MS);
    cancel.flags |= OPERATION_ANY_GROUP;
    assert_string_equal(text_of(ask(leader_of(X), 2, cancel, 2)), "!NOT_MET");
    trial_run(&sim, BEYOND_SESSION_MS);
    assert_string_equal(text_of(x), "[+OK]");
}

/* A bitmap of zeroes that grew beyond 16 MiB has page numbers, but no page.
 *
 * Breaks if its target takes that for lost pages, and drops the key. */
CROSSING_TEST(a_bitmap_without_pages_arrives)
{
    done(X, multi("setbit %s 100000000 0; setbit %s 200000000 0", Y, Y));
    assert_string_equal(done(X, multi("rename %s %s", Y, Z))->text, "[+OK]");
    assert_string_equal(done(X, multi("strlen %s; exists %s", Z, Y))->text,
                        "[25000001 0]");
    done(X, multi("del %s", Z));
    trial_wait(&sim, 10000, has_no_pages, Z, "the reclaiming");
}
