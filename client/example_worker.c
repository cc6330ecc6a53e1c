/* example_worker.c - a worker that waits for jobs in a list.
 *
 *     cc example_worker.c -o worker $(pkg-config --cflags --libs coatcheck)
 *     ./worker 127.0.0.1:7410 jobs taken:ann
 *     coatcheck run RPUSH jobs "brush coat 7"
 *
 * A job stays in the worker's own list until it is done, so a worker that
 * crashes finds it again. Give each worker another list. */
#include <signal.h>
#include <stdio.h>
#include <time.h>

#include <coatcheck.h>

static struct coat_session *session;

static void on_signal(int number)
{
    (void)number;
    /* NOLINTNEXTLINE(bugprone-signal-handler): it is async-signal-safe */
    coat_session_cancel(session); /* ends the wait */
}

/* Does the unfinished job, or else waits for a new one. */
static enum coat_status work(const char *queue, const char *taken)
{
    const struct coat_bytes unfinished[] = {COAT_STR("LINDEX"), COAT_STR(taken),
                                            COAT_STR("0")};
    const struct coat_bytes take[] = {COAT_STR("BLMOVE"), COAT_STR(queue),
                                      COAT_STR(taken),    COAT_STR("LEFT"),
                                      COAT_STR("RIGHT"),  COAT_STR("0")};
    struct coat_answer *job;
    enum coat_status rv = coat_run_wait(session, unfinished, 3, NULL, &job);

    if (!rv && job->kind == COAT_ANSWER_NULL) {
        coat_answer_free(job);
        rv = coat_run_wait(session, take, 6, NULL, &job);
    }
    if (!rv && job->kind == COAT_ANSWER_BYTES) {
        /* Not LPOP: a BLMOVE that ended COAT_UNKNOWN may have added a job. */
        const struct coat_bytes done[] = {COAT_STR("LREM"), COAT_STR(taken),
                                          COAT_STR("1"), job->bytes};
        printf("%s\n", (const char *)job->bytes.data); /* the work */
        fflush(stdout);
        rv = coat_run_wait(session, done, 4, NULL, NULL);
    } else if (!rv) {
        fprintf(stderr, "%s\n", (const char *)job->bytes.data);
        rv = COAT_WRONG_TYPE;
    }
    coat_answer_free(job);
    return rv;
}

int main(int argc, char **argv)
{
    struct coat_options options = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];
    enum coat_status rv;

    if (argc != 4) {
        fprintf(stderr, "usage: %s ENDPOINTS QUEUE OWN-LIST\n", argv[0]);
        return 2;
    }
    options.endpoints = argv[1];
    options.timeout = 30000;
    if (!coat_options_from_env(&options, error, sizeof error))
        session = coat_connect(&options, error, sizeof error);
    if (!session) {
        fprintf(stderr, "cannot connect: %s\n", error);
        return 1;
    }
    signal(SIGTERM, on_signal);
    while ((rv = work(argv[2], argv[3])) != COAT_CANCELLED) {
        if (!rv)
            continue;
        fprintf(stderr, "%s: %s\n", coat_status_text(rv),
                coat_session_detail(session));
        if (coat_status_retry(rv) == COAT_RETRY_NO)
            break;
        nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
    }
    signal(SIGTERM, SIG_DFL);
    coat_disconnect(session);
    return rv != COAT_CANCELLED;
}
