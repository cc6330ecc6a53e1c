/* view_job.h - work on a view of a store, done by a worker thread.
 *
 * The view is taken on the loop when an effect is carried out, so it shows
 * exactly what was applied up to then. */
#ifndef NODE_SHELL_STORE_VIEW_JOB_H
#define NODE_SHELL_STORE_VIEW_JOB_H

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
    enum read_lane lane;     /* read pool queue; NONE selects libuv's pool */
    bool background;         /* run at low CPU priority; see patient.h */
    bool view_is_optional;   /* `work` also runs without one */
    /* Runs on a worker. Its result is stored in `status`. */
    enum status (*work)(void *job);
    /* Runs on the loop, to post the event and release the job's resources. */
    void (*done)(void *job);
    enum status status;
    /* Private. */
    uv_work_t request;
    struct read_task task;
    struct post post;
};

/* Returns a new view of the group's store, or NULL if no store is open. */
struct store_view *view_job_view(struct loop *l, uint32_t group);

/* Runs `work` and `done`, then releases the view and frees the job. Without a
 * view, only `done` runs, immediately, with the `status` that the caller has
 * set. */
void view_job_start(struct view_job *job);

#endif
