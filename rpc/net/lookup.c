/* lookup.c - see lookup.h.
 *
 * A JOB is a name being looked up by its thread; the look-ups that wait for it
 * hang on it. One lock guards all jobs and is held only for moments. Under it a
 * job's thread wakes the loops that wait, and a look-up leaves its job before
 * its handle is closed: so no handle is woken that is closed already. */
#include "rpc/net/lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "proto/base/bytes.h"

struct lookup {
    uv_async_t async;
    LIST_ENTRY(lookup) next; /* while `job` is not NULL */
    struct job *job;
    struct lookup_found found;
    lookup_on_found *on_found;
    void *user;
};

struct job {
    LIST_ENTRY(job) next;
    LIST_HEAD(, lookup) waiting;
    char host[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t once = PTHREAD_ONCE_INIT;
static LIST_HEAD(, job) jobs = LIST_HEAD_INITIALIZER(jobs);
static unsigned n_jobs;

/* ---- fork: the child has none of the threads ---- */

static void before_fork(void)
{
    pthread_mutex_lock(&lock);
}

static void in_parent(void)
{
    pthread_mutex_unlock(&lock);
}

static void in_child(void)
{
    LIST_INIT(&jobs);
    n_jobs = 0;
    pthread_mutex_unlock(&lock);
}

static void watch_forks(void)
{
    pthread_atfork(before_fork, in_parent, in_child);
}

/* ---- the thread ---- */

static const char *reason(int error)
{
    switch (error) {
    case EAI_NONAME:
    case EAI_NODATA:
        return "no such host";
    case EAI_AGAIN:
        return "the name servers do not answer";
    default:
        return gai_strerror(error);
    }
}

static void read_list(const struct addrinfo *a, struct lookup_found *out)
{
    for (; a && out->n < LOOKUP_FOUND_MAX; a = a->ai_next)
        if ((a->ai_family == AF_INET || a->ai_family == AF_INET6) &&
            a->ai_addrlen <= sizeof out->at[0])
            memcpy(&out->at[out->n++], a->ai_addr, a->ai_addrlen);
    if (!out->n)
        out->why = "the name has no address";
}

static void *run(void *arg)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct job *job = arg;
    struct lookup_found found = {0};
    struct addrinfo *list = NULL;
    int rv = getaddrinfo(job->host, NULL, &hints, &list);

    if (rv) {
        found.why = reason(rv);
    } else {
        read_list(list, &found);
        freeaddrinfo(list);
    }
    pthread_mutex_lock(&lock);
    while (!LIST_EMPTY(&job->waiting)) {
        struct lookup *l = LIST_FIRST(&job->waiting);
        LIST_REMOVE(l, next);
        l->job = NULL;
        l->found = found;
        uv_async_send(&l->async);
    }
    LIST_REMOVE(job, next);
    n_jobs--;
    pthread_mutex_unlock(&lock);
    free(job);
    return NULL;
}

/* Signals are for the program's own threads. */
static bool start(struct job *job)
{
    pthread_attr_t attr;
    pthread_t thread;
    sigset_t all, before;
    int rv;

    if (pthread_attr_init(&attr))
        return false;
    pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    rv = pthread_create(&thread, &attr, run, job);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attr);
    return !rv;
}

/* With the lock held. NULL: `*why` says why not. */
static struct job *job_for(const char *host, const char **why)
{
    size_t size = strlen(host) + 1;
    struct job *job;

    LIST_FOREACH(job, &jobs, next)
        if (!strcmp(job->host, host))
            return job;
    if (n_jobs >= LOOKUP_NAMES_MAX) {
        *why = "too many other names are being looked up";
        return NULL;
    }
    job = xmalloc(sizeof *job + size);
    LIST_INIT(&job->waiting);
    memcpy(job->host, host, size);
    if (!start(job)) {
        *why = "cannot start a thread to look up the name";
        free(job);
        return NULL;
    }
    LIST_INSERT_HEAD(&jobs, job, next);
    n_jobs++;
    return job;
}

/* ---- the loop's side ---- */

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_async(uv_async_t *async)
{
    struct lookup *l = async->data;

    /* Its thread has written all under the lock: see it, and let it finish. */
    pthread_mutex_lock(&lock);
    pthread_mutex_unlock(&lock);
    uv_close((uv_handle_t *)async, on_closed);
    l->on_found(&l->found, l->user);
}

struct lookup *lookup_new(uv_loop_t *loop, const char *host,
                          lookup_on_found *on_found, void *user,
                          const char **why)
{
    struct lookup *l = xcalloc(1, sizeof *l);
    struct job *job;
    int rv = uv_async_init(loop, &l->async, on_async);

    if (rv) {
        *why = uv_strerror(rv);
        free(l);
        return NULL;
    }
    l->async.data = l;
    l->on_found = on_found;
    l->user = user;
    pthread_once(&once, watch_forks);
    pthread_mutex_lock(&lock);
    job = job_for(host, why);
    l->job = job;
    if (job)
        LIST_INSERT_HEAD(&job->waiting, l, next);
    pthread_mutex_unlock(&lock);
    if (job) /* which may be done by now */
        return l;
    uv_close((uv_handle_t *)&l->async, on_closed);
    return NULL;
}

void lookup_free(struct lookup *l)
{
    if (!l)
        return;
    pthread_mutex_lock(&lock);
    if (l->job)
        LIST_REMOVE(l, next);
    l->job = NULL;
    pthread_mutex_unlock(&lock);
    uv_close((uv_handle_t *)&l->async, on_closed);
}
