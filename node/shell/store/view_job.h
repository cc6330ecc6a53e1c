/* view_job.h - work on a view of a store, done by a worker thread.
 *
 * The view is taken on the loop when an effect is carried out, so it shows
 * exactly what was applied up to then. */
#ifndef NODE_SHELL_STORE_VIEW_JOB_H
#define NODE_SHELL_STORE_VIEW_JOB_H

#include <stdbool.h>
#include <uv.h>

#include "node/shell/cold/read_pool.h"
#include "node/shell/post.h"
#include "proto/base/status.h"

struct loop;
struct store_view;

/* The first member of the caller's job, which comes from malloc(). */
struct view_job {
    struct loop *l;
    struct store_view *view; /* a reference that the job owns, or NULL */
    enum read_lane lane;     /* NONE: libuv's pool */
    bool background;         /* the loops get the processor first: patient.h */
    /* On a worker. Its result becomes `status`. */
    enum status (*work)(void *job);
    /* On the loop: post the event, and release what the job holds. */
    void (*done)(void *job);
    enum status status;
    /* Private. */
    uv_work_t request;
    struct read_task task;
    struct post post;
};

/* A view of the group's store as of now. NULL: it has no open store. */
struct store_view *view_job_view(struct loop *l, uint32_t group);

/* Run `work` and `done`, then release the view and free the job. Without a view
 * only `done` runs, at once, with the `status` that the caller has preset. */
void view_job_start(struct view_job *job);

#endif
