/* view_job.c - see view_job.h. */
#include "node/shell/store/view_job.h"

#include <stdlib.h>

#include "node/shell/loop.h"
#include "node/shell/node.h"
#include "node/shell/store/stores.h"
#include "node/store/rocks/patient.h"
#include "node/store/store_view.h"

struct store_view *view_job_view(struct loop *l, uint32_t group)
{
    struct store *store = stores_find(l, group);

    return store ? store_view_take(store) : NULL;
}

static void on_work(uv_work_t *request)
{
    struct view_job *job = request->data;
    bool patient = job->background && patient_begin();

    job->status = job->work(job);
    if (patient)
        patient_end();
}

static void on_done(uv_work_t *request, int canceled UNUSED)
{
    struct view_job *job = request->data;

    job->done(job);
    if (job->view)
        store_view_unref(job->view);
    free(job);
}

static void run_task(struct read_task *t, unsigned item UNUSED)
{
    on_work(&CONTAINER_OF(t, struct view_job, task)->request);
}

static void on_post(struct loop *l UNUSED, struct post *p)
{
    on_done(&CONTAINER_OF(p, struct view_job, post)->request, 0);
}

static void task_done(struct read_task *t)
{
    struct view_job *job = CONTAINER_OF(t, struct view_job, task);

    job->post = (struct post){.run = on_post};
    post_from_afar(job->l, &job->post);
}

void view_job_start(struct view_job *job)
{
    job->request.data = job;
    job->task = (struct read_task){1, run_task, task_done};
    if (!job->view && !job->view_is_optional)
        on_done(&job->request, 0);
    else if (job->lane)
        read_pool_submit(job->lane, &job->task);
    else if (uv_queue_work(job->l->uv, &job->request, on_work, on_done))
        node_die("worker", "cannot queue");
}
