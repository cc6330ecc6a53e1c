/* loading.c - restores a base into a new standby, and opens it; see world.h.
 *
 * Requests are retried, delayed and duplicated. Resuming an interrupted restore
 * is left to checks/restored.c. */
#include "proto/backup/restore_split.h"
#include "tests/sim/standby/world.h"

struct load_step {
    uint32_t group;
    struct buf value;
};

struct loading {
    const struct sim_cut *exact;
    struct restore_split split;
    struct load_step *steps;
    unsigned n_steps, done;
    struct exchange x;
};

static void add_step(struct loading *l, struct restore_request request)
{
    l->steps = xrealloc(l->steps, (l->n_steps + 1) * sizeof *l->steps);
    l->steps[l->n_steps] = (struct load_step){.group = request.group};
    restore_request_encode(&request, &l->steps[l->n_steps++].value);
}

static void add_for_all(struct loading *l, enum restore_what what)
{
    for (unsigned i = 0; i < l->split.n_targets; i++)
        add_step(l, (struct restore_request){
                        .what = what, .group = l->split.targets[i].group});
}

static void on_page(void *user, unsigned target, struct restore_page page)
{
    struct loading *l = user;
    const struct restore_request request = {
        .what = RESTORE_PAGE, .group = l->split.targets[target].group,
        .version = l->exact->state.log.version,
        .clock = l->exact->state.log.clock, .flags = page.flags,
        .at = buf_slice(&page.before), .items = buf_slice(&page.items)};

    add_step(l, request);
    restore_page_release(&page);
}

static void plan(struct region *g, const struct standby_base *b,
                 const struct sim_cut *exact)
{
    struct loading *l = g->loading = xcalloc(1, sizeof *l);
    struct reader in = reader_of(buf_slice(&b->items));
    struct restore_position position = {0};
    struct slice file = {0};
    struct buf items = {0};
    struct archive_log log;
    struct copy_item item;

    l->exact = exact;
    l->split = (struct restore_split){.catalog = &exact->state.catalog,
                                      .replays = true, .page_bytes = 16 << 10,
                                      .on_page = on_page, .user = l};
    restore_split_init(&l->split, g->map);
    add_for_all(l, RESTORE_BEGIN);
    for (unsigned i = 0; i < l->split.n_targets; i++)
        if (!restore_split_resume(&l->split, i, slice_str("")))
            cluster_fail(g->c, "a restore cannot start");
    for (; reader_left(&in); position.item++) {
        region_must(g, copy_item_read(&in, &item));
        restore_split_backup(&l->split, &item, position);
    }
    for (uint64_t n = b->plan.first; n <= b->plan.exact; n++) {
        bucket_get(&g->w->bucket, archive_log_name(b->timeline.text, n).text,
                   &file);
        region_must(g, archive_log_decode(file, &log, NULL, &items));
        region_must(g, restore_split_log(&l->split, n, 0, buf_slice(&items)));
    }
    restore_split_end(&l->split);
    add_for_all(l, RESTORE_TAKE);
    add_for_all(l, RESTORE_TAKE); /* the second one ends the move */
    restore_split_release(&l->split);
    buf_release(&items);
}

/* Sometimes skips a base, so that the standby has timelines to catch up on. */
static void choose_base(struct region *g)
{
    for (const struct standby_base *b = g->w->bases; b; b = b->older) {
        const struct sim_cut *cut =
            cuts_last(g->w, b->timeline.text, b->plan.exact);
        if (cut->state.log.sequence == b->plan.exact &&
            cuts_descends(cuts_head(g->w), cut) && !world_below(g->w, 3)) {
            plan(g, b, cut);
            return;
        }
    }
}

static void send_open(struct region *g, uint64_t agent)
{
    const struct sim_cut *cut = g->loading->exact;
    const struct archive_log *log = &cut->state.log;
    struct standby_request q = {
        .kind = STANDBY_OPEN, .epoch = g->map->role.epoch, .agent = agent,
        .position = {.cut = {log->sequence, log->id, log->time_ms},
                     .version = log->version, .clock = log->clock},
        .catalog = buf_slice(&cut->catalog), .behind = true};

    memcpy(q.position.timeline, cut->timeline.text, STANDBY_TIMELINE_BYTES);
    memcpy(q.cluster, g->w->regions[0].map->cluster, ID_BYTES);
    exchange_standby(&g->loading->x, g, &q);
}

void loading_tick(struct region *g, uint64_t agent)
{
    struct loading *l = g->loading;

    if (!l)
        choose_base(g);
    else if (exchange_done(&l->x, g)) /* NOT_MET: an earlier copy was applied */
        l->done += l->x.status == STATUS_OK || l->x.status == STATUS_NOT_MET;
    else if (!l->x.id && l->done < l->n_steps)
        exchange_send(&l->x, g, l->steps[l->done].group, OP_RESTORE,
                      buf_slice(&l->steps[l->done].value));
    else if (!l->x.id)
        send_open(g, agent);
}

void loading_free(struct region *g)
{
    if (!g->loading)
        return;
    for (unsigned i = 0; i < g->loading->n_steps; i++)
        buf_release(&g->loading->steps[i].value);
    exchange_cancel(&g->loading->x);
    free(g->loading->steps);
    free(g->loading);
}
