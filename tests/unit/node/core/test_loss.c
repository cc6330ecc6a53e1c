/* test_loss.c - a replica whose disk has lost something, in a whole cluster. */
#include "tests/unit/node/core/core_test.h"

#include "tests/sim/faults/backup.h"
#include "tests/sim/trial.h"

static struct trial t;

/* Node 1 may lose what it has; the other nodes lead some of the groups. */
static struct sim_node *begin(void)
{
    struct cluster_options o = trial_three();

    o.groups = 3;
    o.victims = 1;
    trial_start(&t, &o);
    trial_run(&t, 5000); /* leadership is where the map wants it */
    return &t.c.nodes[0];
}

/* So many sets to every group that are acknowledged; a group may have to elect
 * a leader first. */
static void write_some(unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        for (unsigned g = 0; g < t.c.o.groups; g++) {
            uint64_t end = t.c.now + 10000;
            while (trial_answer(&t, &t.c.nodes[1], OP_SET,
                                g * KEYS_PER_GROUP)->status != STATUS_OK) {
                assert_true(t.c.now < end);
                trial_run(&t, 20);
            }
        }
}

static struct sim_node *follows(const struct sim_node *not)
{
    for (uint32_t g = 1; g <= t.c.o.groups; g++)
        if (trial_leader(&t, g) != not)
            return trial_leader(&t, g);
    return NULL;
}

/* Leaders remember what a replica had: one that has less is not brought up by
 * the usual way, and nobody elects another leader for it. */
TEST(who_has_forgotten_is_brought_up_by_its_leader)
{
    struct sim_node *n = begin();
    struct backup *copy;

    write_some(3);
    copy = backup_take(n);
    write_some(5);
    trial_run(&t, 500);
    assert_non_null(follows(n));
    assert_true(promises_spare(&t.promises, n));
    start_crash(&t.c, n);
    backup_restore(&t.c, n, copy);
    start_node(&t.c, n);
    write_some(2);
    trial_judge(&t); /* equal replicas */
    trial_release(&t);
}

/* Others have met a later boot than the copy's: it is never talked to again,
 * however often it is started (network.c fails if it is). */
TEST(an_older_copy_is_never_talked_to)
{
    struct sim_node *n = begin();
    struct backup *copy = backup_take(n);

    assert_false(backup_outlived(&t.c, n, copy));
    start_crash(&t.c, n);
    start_node(&t.c, n);
    trial_run(&t, 1000);
    assert_true(backup_outlived(&t.c, n, copy));
    write_some(2);
    start_crash(&t.c, n);
    backup_restore(&t.c, n, copy);
    n->damaged = n->stranger = true;
    for (unsigned i = 0; i < 4; i++) {
        start_node(&t.c, n);
        trial_run(&t, 1000);
        start_crash(&t.c, n);
    }
    write_some(2);
    assert_true(t.c.count.refused_hellos > 0);
    trial_release(&t);
}

/* A newest file without its end, or that cannot be read, is no short log: the
 * replicas stay out, and whoever has the entries elects a leader. */
TEST(a_log_without_its_end_takes_no_part)
{
    for (unsigned i = 0; i < 8; i++) {
        struct sim_node *n = begin();
        struct rng rng;

        rng_init(&rng, i);
        write_some(3);
        start_crash(&t.c, n);
        assert_true(i % 2 ? disk_shorten(&n->disk, &rng)
                          : disk_wear(&n->disk, &rng));
        n->damaged = true;
        start_node(&t.c, n); /* promises.c fails if it has less than it told */
        write_some(2);
        trial_release(&t);
    }
}
