/* read_pool.c - see read_pool.h.
 *
 * Only one thread of a lane is waking up at a time, and it wakes the next if
 * work is left. Reads that do not block therefore occupy few threads. */
#include "node/shell/cold/read_pool.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <time.h>

#include "node/shell/resources/memory/memory_limit.h"
#include "proto/base/log.h"

enum { IDLE_SECONDS = 10, STACK_BYTES = 2 << 20 };
/* Reads count as cold after COLD_SAMPLES consecutive samples, of SAMPLE_ITEMS
 * reads each, have all caused disk I/O. */
enum { SAMPLE_ITEMS = 8, COLD_SAMPLES = 8 };

struct idler {
    LIST_ENTRY(idler) next;
    pthread_cond_t wake;
    bool woken;
};

struct lane {
    pthread_mutex_t lock;
    STAILQ_HEAD(, read_task) queue;
    LIST_HEAD(, idler) idle; /* LIFO, so that surplus threads time out */
    unsigned threads, cold_samples;
    bool waking;
};

#define LANE(i)                                                                \
    [i] = {PTHREAD_MUTEX_INITIALIZER, STAILQ_HEAD_INITIALIZER(lanes[i].queue)}
static struct lane lanes[READ_LANES] = {
    LANE(READ_LANE_KEYS), LANE(READ_LANE_PAGES), LANE(READ_LANE_CALLS),
    LANE(READ_LANE_BULK), LANE(READ_LANE_APPLY), LANE(READ_LANE_LOW)};

static unsigned workers = READ_POOL_WORKERS;
static atomic_uint pending;
static _Atomic uint64_t device_reads;

static struct {
    pthread_mutex_t lock;
    pthread_cond_t left;
    unsigned inside;
} gate = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER};

void read_pool_configure(unsigned loops)
{
    workers = READ_POOL_WORKERS * loops;
}

static unsigned threads_max(const struct lane *l)
{
    if (l > &lanes[READ_LANE_CALLS] || workers > READ_POOL_DEPTH)
        return workers;
    return READ_POOL_DEPTH;
}

static void *serve(void *lane);

static bool start_thread(struct lane *l)
{
    pthread_attr_t options;
    pthread_t thread;
    int error;

    pthread_attr_init(&options);
    pthread_attr_setdetachstate(&options, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&options, STACK_BYTES);
    error = pthread_create(&thread, &options, serve, l);
    pthread_attr_destroy(&options);
    if (error)
        log_warn("read_thread_refused", "errno=%d", error);
    return !error;
}

/* Wakes or starts a thread if work is queued and none is waking already. The
 * caller of this and the next two functions holds the lane's lock. */
static void wake_one(struct lane *l)
{
    struct idler *idler = LIST_FIRST(&l->idle);

    if (l->waking || STAILQ_EMPTY(&l->queue))
        return;
    if (idler) {
        LIST_REMOVE(idler, next);
        l->waking = idler->woken = true;
        pthread_cond_signal(&idler->wake);
    } else if (l->threads < threads_max(l) && start_thread(l)) {
        l->threads++;
        l->waking = true;
    }
}

static void run_item(struct lane *l)
{
    struct read_task *t = STAILQ_FIRST(&l->queue);
    unsigned item = t->started++;

    STAILQ_REMOVE_HEAD(&l->queue, next);
    if (t->started < t->items)
        STAILQ_INSERT_TAIL(&l->queue, t, next);
    wake_one(l);
    pthread_mutex_unlock(&l->lock);
    t->run(t, item);
    pthread_mutex_lock(&l->lock);
    if (++t->finished < t->items)
        return;
    pthread_mutex_unlock(&l->lock);
    t->done(t);
    pending--;
    pthread_mutex_lock(&l->lock);
}

/* Returns false if no work arrived within IDLE_SECONDS. */
static bool await_work(struct lane *l)
{
    struct idler self = {.wake = PTHREAD_COND_INITIALIZER};
    struct timespec end;

    clock_gettime(CLOCK_REALTIME, &end);
    end.tv_sec += IDLE_SECONDS;
    LIST_INSERT_HEAD(&l->idle, &self, next);
    while (!self.woken && !pthread_cond_timedwait(&self.wake, &l->lock, &end))
        continue;
    if (!self.woken)
        LIST_REMOVE(&self, next);
    pthread_cond_destroy(&self.wake);
    return self.woken;
}

/* Samples whether this thread has read from the disk since the last call.
 * `*blocks` is its count of disk blocks read, as of that call. */
static void count_device_reads(struct lane *l, long *blocks)
{
    struct rusage usage = {0};

    getrusage(RUSAGE_THREAD, &usage);
    l->cold_samples = usage.ru_inblock != *blocks ? l->cold_samples + 1 : 0;
    device_reads += l->cold_samples >= COLD_SAMPLES;
    *blocks = usage.ru_inblock;
}

static void *serve(void *lane)
{
    struct lane *l = lane;
    unsigned items = 0;
    long blocks = 0;

    pthread_setname_np(pthread_self(), "coat-read");
    memory_limit_small_thread();
    pthread_mutex_lock(&l->lock);
    do {
        l->waking = false;
        while (!STAILQ_EMPTY(&l->queue)) {
            run_item(l);
            if (l <= &lanes[READ_LANE_KEYS] && !(++items % SAMPLE_ITEMS))
                count_device_reads(l, &blocks);
        }
    } while (await_work(l));
    l->threads--;
    pthread_mutex_unlock(&l->lock);
    return NULL;
}

void read_pool_submit(enum read_lane lane, struct read_task *t)
{
    struct lane *l = &lanes[lane];

    assert(lane != READ_LANE_NONE);
    assert(t->items > 0);
    t->started = t->finished = 0;
    pending++;
    pthread_mutex_lock(&l->lock);
    STAILQ_INSERT_TAIL(&l->queue, t, next);
    wake_one(l);
    while (!l->threads && !STAILQ_EMPTY(&l->queue))
        run_item(l);
    pthread_mutex_unlock(&l->lock);
}

void read_pool_enter(void)
{
    pthread_mutex_lock(&gate.lock);
    while (gate.inside == workers)
        pthread_cond_wait(&gate.left, &gate.lock);
    gate.inside++;
    pthread_mutex_unlock(&gate.lock);
}

void read_pool_leave(void)
{
    pthread_mutex_lock(&gate.lock);
    gate.inside--;
    pthread_mutex_unlock(&gate.lock);
    pthread_cond_signal(&gate.left);
}

uint64_t read_pool_device_reads(void)
{
    return device_reads;
}

unsigned read_pool_pending(void)
{
    return pending;
}
