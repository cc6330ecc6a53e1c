/* test_patient.c - patient threads: what they ask the kernel for, and that they
 * become as they were. */
#include "tests/unit/test.h"

#include <pthread.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "node/store/rocks/patient.h"

/* Would break: workers that stay patient once they were answer late for
 * ever. */
TEST(a_patient_thread_becomes_as_it_was)
{
    assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
    assert_true(patient_begin());
    assert_int_equal(sched_getscheduler(0), SCHED_BATCH);
    patient_end();
    assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
}

/* Would break: what somebody has decided about the whole daemon. */
TEST(a_policy_that_somebody_chose_is_left)
{
    struct sched_param p = {0};

    assert_int_equal(sched_setscheduler(0, SCHED_BATCH, &p), 0);
    assert_false(patient_begin());
    assert_int_equal(sched_getscheduler(0), SCHED_BATCH);
    assert_int_equal(sched_setscheduler(0, SCHED_OTHER, &p), 0);
}

static void *tell_policy(void *arg)
{
    int *policy = arg;

    *policy = sched_getscheduler(0);
    return NULL;
}

/* RocksDB makes its threads by itself: this is how they become patient. */
TEST(what_a_patient_thread_starts_is_patient)
{
    int policy = -1;
    pthread_t t;

    assert_true(patient_begin());
    assert_int_equal(pthread_create(&t, NULL, tell_policy, &policy), 0);
    assert_int_equal(pthread_join(t, NULL), 0);
    patient_end();
    assert_int_equal(policy, SCHED_BATCH);
}

/* Would break: a daemon that was started with a lower priority could not go
 * back, as only some may raise it, or its workers would have another one. */
TEST(the_priority_stays)
{
    int nice;

    nice = getpriority(PRIO_PROCESS, 0);
    assert_int_equal(setpriority(PRIO_PROCESS, 0, nice + 1), 0);
    assert_true(patient_begin());
    assert_int_equal(getpriority(PRIO_PROCESS, 0), nice + 1);
    patient_end();
    assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
    assert_int_equal(getpriority(PRIO_PROCESS, 0), nice + 1);
}

static void *tell_slack(void *arg)
{
    int *slack = arg;

    *slack = prctl(PR_GET_TIMERSLACK);
    return NULL;
}

/* Would break: a loop that has opened a store sleeps a second too long. */
TEST(slack_is_inherited_and_given_back)
{
    int usual = prctl(PR_GET_TIMERSLACK), inherited = 0;
    unsigned long before = patient_slack(1000000);
    pthread_t t;

    assert_int_equal(before, usual);
    assert_int_equal(pthread_create(&t, NULL, tell_slack, &inherited), 0);
    assert_int_equal(pthread_join(t, NULL), 0);
    assert_int_equal(inherited, 1000000);
    assert_int_equal(patient_slack(before), 1000000);
    assert_int_equal(prctl(PR_GET_TIMERSLACK), usual);
}
