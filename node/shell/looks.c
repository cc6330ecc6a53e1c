/* looks.c - see looks.h. */
#include "node/shell/looks.h"

#include <stdlib.h>

#include "node/core/shard.h"
#include "node/shell/doors.h"
#include "node/shell/loop.h"
#include "node/store/store_view.h"

struct store_reader store_reader_of(const struct store_view *view)
{
    return (struct store_reader){.store = store_view_store(view), .view = view};
}

void store_reader_release(struct store_reader *r)
{
    store_value_release(&r->value);
}

enum status store_reader_read(void *arg, struct slice key, uint32_t want,
                              struct slice *record, size_t *size)
{
    struct store_reader *r = arg;
    enum status st;

    store_value_release(&r->value);
    st = r->view ? store_get_some(r->store, r->view, key, want, STORE_ANY,
                                  &r->value)
                 : near_get(r->near, r->store, key, want, &r->value);
    *record = r->value.bytes;
    *size = r->value.size;
    r->failed |= st != STATUS_OK && st != STATUS_NOT_FOUND &&
                 st != STATUS_INCOMPLETE;
    return st;
}

static struct event answer_of(uint64_t token, enum status st,
                              const struct looker *k)
{
    struct event e = {.type = EVENT_READ}; /* the time is as it was */

    e.read.token = token;
    e.read.status = st;
    e.read.record = st == STATUS_OK ? buf_slice(&k->answer) : slice_str("");
    return e;
}

struct look_job {
    uv_work_t work;
    struct loop *l;
    struct store_view *view;
    uint64_t token;
    struct origin from;
    struct look look; /* the shard keeps its operation until EVENT_READ */
    uint8_t slots[SLOT_COUNT / 8], frozen[SLOT_COUNT / 8];
    struct looker looker;
    enum status status;
};

static void look_work(uv_work_t *w)
{
    struct look_job *j = w->data;
    struct store_reader r = store_reader_of(j->view);

    j->status =
        look_run(&j->looker, &j->look, LOOK_ON_WORKER, store_reader_read, &r);
    if (r.failed)
        j->status = STATUS_IO_ERROR;
    store_reader_release(&r);
    draft_free(j->looker.draft); /* here: it may be large */
    j->looker.draft = NULL;
}

static void look_done(uv_work_t *w, int canceled)
{
    struct look_job *j = w->data;
    struct event e = answer_of(j->token, j->status, &j->looker);

    (void)canceled;
    e.now = node_now();
    doors_reading(j->l, j->from, false);
    loop_step(j->l, &e);
    looker_release(&j->looker);
    store_view_unref(j->view);
    free(j);
}

static void look_on_worker(struct loop *l, uint64_t seed, struct store *store,
                           const struct look *look, const struct effect *e)
{
    struct look_job *j = xcalloc(1, sizeof *j);

    j->work.data = j;
    j->l = l;
    j->view = store_view_take(store);
    j->token = e->read.token;
    j->from = e->read.from;
    j->looker.seed = seed;
    j->look = *look;
    j->look.slots = memcpy(j->slots, look->slots, sizeof j->slots);
    if (look->frozen)
        j->look.frozen = memcpy(j->frozen, look->frozen, sizeof j->frozen);
    doors_reading(l, j->from, true);
    if (uv_queue_work(l->uv, &j->work, look_work, look_done))
        node_die("worker", "cannot queue");
}

void looks_run(struct loop *l, struct looker *k, struct near *near,
               struct store *store, const struct effect *e)
{
    struct store_reader r = {.store = store, .near = near};
    struct event done;
    struct look look;
    enum status st = store ? shard_look(l->shard, e->read.token, &look)
                           : STATUS_UNAVAILABLE;

    if (st == STATUS_OK)
        st = look_run(k, &look, LOOK_ON_LOOP, store_reader_read, &r);
    store_reader_release(&r);
    if (st == STATUS_INCOMPLETE && !r.failed) {
        look_on_worker(l, k->seed, store, &look, e);
    } else {
        done = answer_of(e->read.token, r.failed ? STATUS_IO_ERROR : st, k);
        loop_step_replies(l, &done);
    }
    looker_rest(k);
}
