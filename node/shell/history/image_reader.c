/* image_reader.c - see image_reader.h. */
#include "node/shell/history/image_reader.h"

#include "node/machine/history/image_read.h"
#include "node/machine/history/image_row.h"
#include "node/shell/loop.h"
#include "node/shell/store/move_reader.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/view_job.h"
#include "node/store/store_view.h"
#include "proto/archive/archive.h"

struct image_job {
    struct view_job job;
    uint64_t token;
    struct slice request; /* the shard owns it until the reply */
    struct buf reply;
};

static enum status work(void *job)
{
    struct image_job *j = job;
    struct copy_walk walk = {.view = j->job.view};
    uint8_t upper[IMAGE_CUT_KEY_BYTES];
    struct archive_request request;
    struct copy_source view;
    enum status st = archive_request_decode(j->request, &request);

    if (st != STATUS_OK)
        return st;
    walk.upper = image_cut_key(upper, HISTORY_IMAGE, request.to);
    view = copy_walk_begin(&walk);
    return copy_walk_end(&walk, image_read(&view, &request, &j->reply));
}

static void done(void *job)
{
    struct image_job *j = job;
    struct event e = {.type = EVENT_SCANNED, .now = node_now()};

    e.scanned.token = j->token;
    e.scanned.status = j->job.status;
    if (j->job.status == STATUS_OK)
        e.scanned.page = buf_slice(&j->reply);
    loop_step(j->job.l, &e);
    buf_release(&j->reply);
}

void image_reader_begin(struct loop *l, const struct effect *e)
{
    struct image_job *j = xcalloc(1, sizeof *j);
    struct store *store = stores_find(l, e->group);

    /* Not a background job: the archive must keep up with a busy node. */
    j->job = (struct view_job){.l = l, .work = work, .done = done,
                               .status = STATUS_UNAVAILABLE};
    if (store) /* it reads no pages of trees, so these may stay dirty */
        j->job.view = store_view_take_for(store, NULL, 0);
    j->token = e->scan.token;
    j->request = e->scan.request;
    view_job_start(&j->job);
}
