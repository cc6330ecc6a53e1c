/* reopen.c - see reopen.h. */
#include "node/shell/store/reopen.h"

#include <stdlib.h>

#include "node/shell/node.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"
#include "node/store/store_files.h"
#include "node/store/store_view.h"
#include "proto/base/log.h"

struct reopening {
    uv_work_t work;
    struct loop *l;
    uint32_t group;
    reopen_done *done;
    struct store *old, *opened;
    bool closed;  /* `old` is closed, but may still have readers */
    bool damaged; /* a compaction would only fail again */
    bool working; /* while set, a worker owns the other fields */
    enum status status;
};

static void open_store(struct reopening *r)
{
    uint8_t install_id[WAL_INSTALL_ID_BYTES];
    char error[DATADIR_ERROR_SIZE] = "";

    r->status = stores_open_apart(r->l->node, r->group, r->damaged, install_id,
                                  &r->opened, error);
    if (r->status != STATUS_OK)
        log_error("store_refused", "group=%u error=\"%s\"", r->group, error);
}

static void work(uv_work_t *w)
{
    struct reopening *r = w->data;

    if (r->old && !r->closed && store_flush_wait(r->old) != STATUS_OK)
        log_warn("store_not_flushed",
                 "group=%u why=\"the remaining data is in the log\"", r->group);
    if (r->old && !r->closed && store_cannot_compact(r->old)) {
        log_error("compactions_disabled", "group=%u", r->group);
        r->damaged = true;
    }
    if (store_close_last(&r->old, &r->closed))
        open_store(r);
}

static void work_done(uv_work_t *w, int canceled UNUSED)
{
    struct reopening *r = w->data;

    r->working = false;
    if (r->old)
        return;
    r->done(r->l, r->group, r->status, r->opened);
    free(r);
}

void reopen_tick(struct reopening *r)
{
    if (r->working)
        return;
    r->working = true;
    if (uv_queue_work(r->l->uv, &r->work, work, work_done))
        node_die("worker", "cannot queue");
}

struct reopening *reopen_begin(struct loop *l, uint32_t group,
                               struct store *store, reopen_done *done)
{
    struct reopening *r = xcalloc(1, sizeof *r);

    r->work.data = r;
    r->l = l;
    r->group = group;
    r->done = done;
    r->old = store;
    reopen_tick(r);
    return r;
}

void reopen_cancel(struct reopening *r)
{
    if (r)
        store_unref(r->old);
    free(r);
}
