/* readahead.c - see readahead.h. */
#include "node/shell/store/readahead.h"

#include <stdlib.h>

#include "node/machine/machine.h"
#include "node/shell/loop.h"
#include "node/store/rocks/patient.h"

struct ahead_job {
    uv_work_t work;
    struct readahead *ahead;
    struct store *store;
    struct buf keys;
    size_t ends[READAHEAD_JOB_KEYS];
    unsigned n;
};

/* What a command is handed, and what its keys go into. */
struct naming {
    struct readahead *ahead;
    uv_loop_t *uv;
    struct store *store;
    struct ahead_job *job;
};

static void work(uv_work_t *w)
{
    struct ahead_job *j = w->data;
    size_t at = 0;

    for (unsigned i = 0; i < j->n; at = j->ends[i++])
        store_warm(j->store, slice_of(j->keys.data + at, j->ends[i] - at));
    store_unref(j->store); /* here: the last one waits for the disk */
}

static void done(uv_work_t *w, int canceled)
{
    struct ahead_job *j = w->data;

    (void)canceled;
    j->ahead->jobs--;
    buf_release(&j->keys);
    free(j);
}

/* Takes the job, and its reference to the store. */
static void queue(uv_loop_t *uv, struct ahead_job *j)
{
    j->ahead->jobs++;
    if (uv_queue_work(uv, &j->work, work, done))
        node_die("worker", "cannot queue");
}

static void start(struct naming *x)
{
    struct ahead_job *j = x->job;

    x->job = NULL;
    if (!j)
        return;
    j->work.data = j;
    j->ahead = x->ahead;
    j->store = store_ref(x->store);
    queue(x->uv, j);
}

static void on_key(void *arg, struct slice key)
{
    struct naming *x = arg;
    struct store_value v;

    if (x->ahead->jobs >= READAHEAD_JOBS_MAX)
        return;
    if (store_get_some(x->store, NULL, key, 1, STORE_CACHE_ONLY, &v) !=
        STATUS_INCOMPLETE) {
        store_value_release(&v);
        return;
    }
    if (!x->job)
        x->job = xcalloc(1, sizeof *x->job);
    buf_append(&x->job->keys, key.data, key.size);
    x->job->ends[x->job->n++] = x->job->keys.size;
    if (x->job->n == READAHEAD_JOB_KEYS)
        start(x);
}

void readahead_read(struct readahead *a, uv_loop_t *uv, struct store *store,
                    struct slice entry)
{
    struct naming x = {a, uv, store, NULL};

    machine_foresee(entry, on_key, &x);
    start(&x);
}

static void preload_work(uv_work_t *w)
{
    struct ahead_job *j = w->data;
    bool patient = patient_begin();

    store_preload_read(j->store);
    if (patient)
        patient_end();
}

static void preload_done(uv_work_t *w, int canceled)
{
    struct ahead_job *j = w->data;

    (void)canceled;
    store_preload_end(j->store);
    j->ahead->preloads = false;
    j->ahead->loaded = true;
    queue(w->loop, j); /* with no keys: the reference may be the last one */
}

void readahead_preload(struct readahead *a, uv_loop_t *uv, struct store *store)
{
    struct ahead_job *j;

    a->loaded = false;
    if (a->preloads || !store_preload_begin(store))
        return;
    j = xcalloc(1, sizeof *j);
    *j = (struct ahead_job){.work.data = j, .ahead = a,
                            .store = store_ref(store)};
    a->preloads = true;
    if (uv_queue_work(uv, &j->work, preload_work, preload_done))
        node_die("worker", "cannot queue");
}
