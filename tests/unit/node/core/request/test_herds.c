/* test_herds.c - herds of scripts and of transactions across groups, through
 * the real Redis frontend, in a simulated cluster where work takes time.
 *
 * The frontend has static state, so the tests share one cluster. The
 * applications fail the trial on any error reply. */
#include "tests/unit/test.h"

#include "proto/slot.h"
#include "tests/sim/redis/app.h"
#include "tests/sim/redis/scenario.h"

enum { HERD = 100, MEMBERS = 160, STEP_NS = 3000 };

static struct trial sim;
static const struct app_workload workload;
static struct app *herd[HERD], *bystander;
static unsigned n_made;
static char here[2] = "A", there[2] = "A"; /* hash tags of two groups */

static uint32_t group_of(const char *tag)
{
    return sim.c.initial->owner[slot_of(slice_str(tag))];
}

static void keep_app(struct app *a)
{
    *(n_made < HERD ? &herd[n_made] : &bystander) = a;
    n_made++;
    a->workload = &workload;
}

static void connect_to(struct app *a, unsigned node)
{
    while (!app_connect(a, &sim.c.nodes[node % 3], PORT_ORDINARY))
        trial_run(&sim, 1);
    a->fragments = false;
}

static int begin(void **state UNUSED)
{
    struct course x = {.o = trial_three()};

    x.o.front = &nodes_front;
    x.o.level = FEATURE_LEVEL;
    x.o.wall_offset_ms = INT64_C(1800000000000);
    x.o.across = x.o.contiguous = true;
    x.o.groups = 3;
    x.o.segment_bytes = 512 << 10;
    x.o.flush_bytes = 1 << 18;
    x.o.step_ns = STEP_NS;
    x.o.pause_interval = 400;
    apps = (struct apps){.trial = &sim, .nodes = {.on_died = apps_on_died}};
    front_trial_start(&sim, &x);
    while (group_of(there) == group_of(here))
        there[0]++;
    while (n_made <= HERD)
        apps_call(keep_app);
    connect_to(bystander, 0);
    for (unsigned i = 0; i < MEMBERS; i++) {
        app_send(bystander, NULL, 0, "ZADD {%s}all %u m%u", here, i, i);
        app_send(bystander, NULL, 0, "ZADD {%s}all %u m%u", there, i, i);
    }
    app_wait(bystander);
    return 0;
}

TEST_GROUP(begin, NULL)

static int connect_all(void **state UNUSED)
{
    sim.c.o.step_ns = STEP_NS;
    trial_run(&sim, 3000);
    for (unsigned i = 0; i < HERD; i++)
        connect_to(herd[i], i);
    return 0;
}

#define HERD_TEST(f) TEST_WITH(f, connect_all, NULL)

static bool herd_waits(void)
{
    for (unsigned i = 0; i < HERD; i++)
        if (herd[i]->answered < herd[i]->sent)
            return true;
    return false;
}

static uint64_t time_of(void (*send)(void))
{
    const uint64_t began = sim.c.now;

    send();
    while (bystander->answered < bystander->sent)
        trial_run(&sim, 1);
    return sim.c.now - began;
}

/* Repeats `send` beside a herd that takes at least `herd_ms`. Returns its
 * longest time without two commits: its own batch's, and the previous one's. */
static uint64_t stand_by(void (*send)(void), uint64_t herd_ms)
{
    const uint64_t began = sim.c.now;
    uint64_t longest = 0, alone = 0;

    for (trial_run(&sim, 100); herd_waits(); trial_run(&sim, 200)) {
        const uint64_t ms = time_of(send);
        longest = MAX_OF(longest, ms);
        assert_true(sim.c.now - began < 500000);
    }
    assert_true(sim.c.now - began >= herd_ms);
    trial_run(&sim, 3000);
    for (unsigned i = 0; i < 10; i++) {
        const uint64_t ms = time_of(send);
        alone = MAX_OF(alone, ms);
    }
    return longest - MIN_OF(2 * alone, longest);
}

static void send_limiter(void)
{
    app_send(bystander, NULL, 0,
             "EVAL return(redis.call('INCR',KEYS[1])) 1 {%s}hits", here);
}

static void send_scripts(unsigned depth)
{
    for (unsigned i = 0; i < HERD * depth; i++)
        app_send(herd[i % HERD], NULL, 0,
                 "EVAL_RO return(#redis.call('ZRANGE',KEYS[1],0,-1)) 1 {%s}all",
                 here);
}

HERD_TEST(a_rate_limiter_passes_a_herd_of_quick_scripts)
{
    send_scripts(4);
    assert_in_range(stand_by(send_limiter, 1000), 0, 50);
}

static void send_mset(void)
{
    app_send(bystander, NULL, 0, "MSET {%s}a 1 {%s}b 1", here, there);
}

HERD_TEST(an_mset_passes_a_herd_of_reads_across_groups)
{
    sim.c.o.step_ns = STEP_NS / 4;
    for (unsigned i = 0; i < 4 * HERD; i++)
        app_send(herd[i % HERD], NULL, 0, "ZINTERCARD 2 {%s}all {%s}all", here,
                 there);
    assert_in_range(stand_by(send_mset, 1000), 0, 50);
}

/* Each of these needs the slow lane, and locks the slots of the MSET. */
static void send_long(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        app_send(herd[i], NULL, 0, "MULTI");
        app_send(herd[i], NULL, 0, "ZUNIONSTORE {%s}top 2 {%s}all {%s}all",
                 here, here, here);
        app_send(herd[i], NULL, 0, "INCR {%s}runs", there);
        app_send(herd[i], NULL, 0, "EXEC");
    }
}

HERD_TEST(an_mset_passes_a_herd_of_long_transactions)
{
    sim.c.o.step_ns = 5 * STEP_NS;
    send_long(HERD / 2);
    assert_in_range(stand_by(send_mset, 5000), 0, 2000);
}

/* Breaks if many have their quick run, only to time out before the slow one. */
HERD_TEST(a_herd_of_long_transactions_wastes_little_work)
{
    sim.c.o.step_ns = 20 * STEP_NS;
    send_long(HERD);
    assert_in_range(stand_by(send_mset, 100000), 0, 8000);
}

/* Breaks if they get an error although the group is serving them. */
HERD_TEST(quick_scripts_wait_longer_than_their_timeout)
{
    const uint64_t began = sim.c.now;

    sim.c.o.step_ns = 10 * STEP_NS;
    send_scripts(10);
    while (herd_waits() && sim.c.now - began < 200000)
        trial_run(&sim, 100);
    assert_in_range(sim.c.now - began, 25000, 100000);
}
