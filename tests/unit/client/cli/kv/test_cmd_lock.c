/* test_cmd_lock.c - lock and unlock, alone and around a command. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <jansson.h>

#include "tests/unit/client/cli/run_cli.h"

enum { TTL_MAX = 8000 };

static const char *e; /* the endpoints */

static void a_lock_is_taken_once(void **state)
{
    struct nodes *t = nodes_start(3);
    struct run *r;
    char token[32];

    (void)state;
    e = t->f.endpoints;
    r = RUN("-e", e, "lock", "l", "--ttl", "600s", "--owner", "me");
    assert_int_equal(r->code, 0);
    snprintf(token, sizeof token, "%.*s", (int)strcspn(r->out, "\n"), r->out);
    free(r);
    EXPECT(0, "me", "get", "l");
    EXPECT(1, "", "lock", "l", "--wait", "30");
    EXPECT(1, "", "unlock", "l", "99");
    EXPECT(0, "ok\n", "unlock", "l", token);
    EXPECT(2, "", "unlock", "l");
    EXPECT(2, "", "lock");
    EXPECT(2, "", "lock", "l", "--ttl", "1");
    nodes_stop(t);
}

/* Broken: the lock would be free while the command runs, or not afterwards;
 * or the command's failure would get lost. */
static void a_command_runs_under_the_lock(void **state)
{
    struct nodes *t = nodes_start(1);
    char script[512];
    struct run *r;

    (void)state;
    e = t->f.endpoints;
    snprintf(script, sizeof script,
             "%s -e %s lock l >/dev/null 2>&1; echo $? $COATCHECK_TOKEN; "
             "exit 7",
             COATCHECK, e);
    r = RUN("-e", e, "lock", "l", "sh", "-c", script);
    assert_int_equal(r->code, 7);
    assert_has(r->out, "1 1\n");
    free(r);
    EXPECT(1, "", "get", "l");
    EXPECT(127, "", "lock", "l", "/no/such/program");
    /* What ends a pipeline ends it here, too. */
    EXPECT(141, "", "lock", "l", "sh", "-c", "kill -PIPE $$; echo ignored");
    nodes_stop(t);
}

static void the_end_is_noticed_if_sigchld_was_disabled(void **state)
{
    struct nodes *t = nodes_start(1);

    (void)state;
    e = t->f.endpoints;
    EXPECT_SCRIPT(0, "7\n7\n",
                  "for how in block ignore; do timeout -s KILL 30 "
                  "env --$how-signal=CHLD \"$0\" -e $1 lock l --ttl 600s "
                  "sh -c 'sleep 0.1; exit 7'; echo $?; done");
    nodes_stop(t);
}

/* Broken: whoever ends `lock` would leave its command running without one. */
static void who_ends_it_ends_the_command(void **state)
{
    struct nodes *t = nodes_start(1);

    (void)state;
    e = t->f.endpoints;
    EXPECT(9, "told\n", "lock", "l", "sh", "-c",
           "trap 'echo told; exit 9' TERM; kill -TERM $PPID; "
           "while :; do sleep 0.02; done");
    EXPECT(1, "", "get", "l");
    nodes_stop(t);
}

/* What `run` gives with a node that gives the lock, keeps it once, and is then
 * silent. On a machine that is too slow for `ttl` the command does not even
 * begin: that shows nothing, and is done again with more. */
static struct run *run_until_lost(struct run *(*run)(unsigned ttl),
                                  unsigned *ttl)
{
    for (;; *ttl *= 2) {
        struct nodes *t = nodes_prepare(1);
        struct run *r;
        e = t->f.endpoints;
        t->f.nodes[0].answers = 2;
        fake_thread_start(&t->f);
        r = run(*ttl);
        nodes_stop(t);
        if (strstr(r->err, "terminating the command") || *ttl >= TTL_MAX)
            return r;
        free(r);
    }
}

/* A command that tells for how many tenths of a second it has run. */
static struct run *run_counter(unsigned ttl)
{
    static const char script[] = "i=0; trap 'echo $i; exit' TERM; "
                                 "while :; do sleep 0.1; i=$((i + 1)); done";
    char time[16], timeout[16];

    snprintf(time, sizeof time, "%ums", ttl);
    snprintf(timeout, sizeof timeout, "%u", 4 * ttl);
    return RUN("-e", e, "--timeout", timeout, "lock", "l", "--ttl", time, "sh",
               "-c", script);
}

/* Broken: while the cluster does not answer the command would run on for as
 * long as a request may take, and somebody else have the lock meanwhile. */
static void a_command_ends_with_the_lock(void **state)
{
    unsigned ttl = 500;
    struct run *r = run_until_lost(run_counter, &ttl);

    (void)state;
    assert_int_equal(r->code, 1);
    assert_has(r->err, "terminating the command");
    assert_true(strtol(r->out, NULL, 10) * 100 < 3L * ttl);
    free(r);
}

/* Runs `lock` around a script of sh, to which JOB is a command that does `then`
 * and works on for a minute; $LOCK is the process of `lock`. Every job has
 * a pipe open: `cat` ends when none is left. */
static struct run *run_job(const char *ttl, const char *script,
                           const char *then)
{
    char all[1024];

    snprintf(all, sizeof all,
             "export JOB='%s; exec sleep 60'; "
             "sh -c 'export LOCK=$$; exec \"$@\"' - env --default-signal "
             "\"$0\" -e $1 --timeout 2000 lock l --ttl %s sh -c '%s' | "
             "timeout 20 cat",
             then, ttl, script);
    return run_script(e, all);
}

static void assert_job_ends(const char *ttl, const char *script,
                            const char *then)
{
    struct run *r = run_job(ttl, script, then);

    if (r->code)
        fail_msg("it runs on after '%s'", then);
    assert_string_equal(r->out, "begun\n");
    free(r);
}

/* Broken: only the shell would end, and its job run on beside the next
 * holder. */
static void all_that_a_command_has_started_ends_with_it(void **state)
{
    static const char waits[] = "sh -c \"$JOB\"; echo done";
    struct nodes *t = nodes_start(1);

    (void)state;
    e = t->f.endpoints;
    assert_job_ends("600s", waits, "echo begun; kill -TERM $LOCK");
    assert_job_ends("600s", waits, "echo begun; kill -HUP $LOCK");
    assert_job_ends("600s", waits, "echo begun; kill -KILL $PPID");
    assert_job_ends("600s", "trap \"exit 0\" TERM; setsid sh -c \"$JOB\" & "
                            "wait", "echo begun; kill -TERM $LOCK");
    EXPECT(1, "", "get", "l");
    assert_job_ends("600s", waits, "echo begun; kill -KILL $LOCK");
    nodes_stop(t);
}

static struct run *run_silent_job(unsigned ttl)
{
    char time[16];

    snprintf(time, sizeof time, "%ums", ttl);
    return run_job(time, "sh -c \"$JOB\"; echo done", ":");
}

/* Broken: the same when the cluster is gone. */
static void all_of_it_ends_when_the_lock_is_lost(void **state)
{
    unsigned ttl = 1000;
    struct run *r = run_until_lost(run_silent_job, &ttl);

    (void)state;
    assert_int_equal(r->code, 0);
    assert_string_equal(r->out, "");
    assert_has(r->err, "terminating the command");
    free(r);
}

/* Broken: the next holder would begin while a job still tidies up, or one that
 * does not listen would never end. */
static void the_lock_is_held_until_the_last_one_has_ended(void **state)
{
    struct nodes *t = nodes_start(1);

    (void)state;
    e = t->f.endpoints;
    EXPECT_SCRIPT(0, "me",
                  "export C=\"$0\" E=$1 JOB='"
                  "trap \"\\\"$C\\\" -e $E get l; exec sleep 60\" TERM; "
                  "kill -KILL $PPID; for i in $(seq 600); do sleep 0.1; done'; "
                  "\"$0\" -e $1 lock l --owner me sh -c 'sh -c \"$JOB\"; :' | "
                  "timeout 30 cat");
    EXPECT(1, "", "get", "l");
    nodes_stop(t);
}

/* Broken: no server could be started under a lock; or what reads the output of
 * `lock`, and is its child by exec, would be ended with the command. */
static void others_are_left_alone(void **state)
{
    struct nodes *t = nodes_start(1);

    (void)state;
    e = t->f.endpoints;
    EXPECT_SCRIPT(0, "alive\n",
                  "export AFTER='while kill -0 $LOCK; do sleep 0.02; done; "
                  "echo alive'; "
                  "sh -c 'export LOCK=$$; exec \"$@\"' - \"$0\" -e $1 lock l "
                  "sh -c 'sh -c \"$AFTER\" &' | cat");
    EXPECT_SCRIPT(0, "alive\n",
                  "export AFTER='while kill -0 $LOCK; do sleep 0.02; done; "
                  "echo alive'; "
                  "sh -c 'export LOCK=$$; sh -c \"$AFTER\" & exec \"$@\"' - "
                  "\"$0\" -e $1 lock l sh -c 'kill -TERM $$' | cat");
    nodes_stop(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lock_is_taken_once),
        cmocka_unit_test(a_command_runs_under_the_lock),
        cmocka_unit_test(the_end_is_noticed_if_sigchld_was_disabled),
        cmocka_unit_test(who_ends_it_ends_the_command),
        cmocka_unit_test(a_command_ends_with_the_lock),
        cmocka_unit_test(all_that_a_command_has_started_ends_with_it),
        cmocka_unit_test(all_of_it_ends_when_the_lock_is_lost),
        cmocka_unit_test(the_lock_is_held_until_the_last_one_has_ended),
        cmocka_unit_test(others_are_left_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
