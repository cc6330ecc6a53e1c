/* cuts.c - a model of each archived cut, and its comparisons; see world.h.
 *
 * Archiving starts before the first write, so the model needs no base. Each cut
 * must have balanced accounts, fit into the serial order of the row `pairs`,
 * and equal its primary's stores at their CUT entries. The first cut after a
 * promotion must equal the parent cut. A standby must equal its position
 * whenever no file is in progress. */
#include <inttypes.h>

#include "proto/auth/access.h"
#include "tests/sim/standby/world.h"

enum { GROUPS = CLUSTER_GROUPS_MAX };

/* A primary's stores at a cut that is not archived yet, and may be void. */
struct cut_stores {
    struct cut_stores *older;
    uint64_t id, number;
    struct mem_table tables[GROUPS];
};

/* ---- lookups ---- */

bool cuts_has(const struct world *w, uint64_t id)
{
    const struct sim_cut *cut = w->cuts;

    while (cut && cut->state.log.id != id)
        cut = cut->older;
    return cut;
}

const struct sim_cut *cuts_find(const struct region *g, uint64_t id)
{
    for (const struct sim_cut *cut = g->w->cuts; cut; cut = cut->older)
        if (cut->state.log.id == id)
            return cut;
    cluster_fail(g->c, "cut %" PRIx64 " is not in the archive", id);
}

const struct sim_cut *cuts_last(const struct world *w, const char *timeline,
                                uint64_t sequence)
{
    for (const struct sim_cut *cut = w->cuts; cut; cut = cut->older)
        if (cut->state.log.sequence <= sequence &&
            !strcmp(cut->timeline.text, timeline))
            return cut;
    cluster_fail(w->regions[0].c, "%s starts after cut %" PRIu64, timeline,
                 sequence);
}

const struct sim_cut *cuts_head(const struct world *w)
{
    const struct lineage_timeline *t = lineage_newest(&w->lineage);

    return t ? cuts_last(w, t->name.text, UINT64_MAX) : NULL;
}

bool cuts_descends(const struct sim_cut *cut, const struct sim_cut *ancestor)
{
    while (cut->depth > ancestor->depth)
        cut = cut->parent;
    return cut == ancestor;
}

/* ---- the primary ---- */

static struct cut_stores **stores_of(struct world *w, uint64_t id)
{
    struct cut_stores **at = &w->stores;

    while (*at && (*at)->id != id)
        at = &(*at)->older;
    if (!*at) {
        *at = xcalloc(1, sizeof **at);
        (*at)->id = id;
    }
    return at;
}

static void drop_stores(struct cut_stores **at)
{
    struct cut_stores *s = *at;

    *at = s->older;
    for (unsigned i = 0; i < GROUPS; i++)
        mem_table_release(&s->tables[i]);
    free(s);
}

/* A CUT ends its step, so the first store with its seal is at that entry. */
void cuts_applied(struct region *g, uint32_t group, const struct mem_table *t)
{
    uint64_t number = stored_images(t).cut;
    struct archive_seal seal;
    struct cut_stores *s;

    g->compared = false;
    if (number == g->groups[group].cut || !stored_seal(t, number, &seal))
        return;
    g->groups[group].cut = number;
    s = *stores_of(g->w, seal.id);
    s->number = number;
    mem_table_copy(&s->tables[group], t);
}

static void check_bank(const struct rows *r, const struct replayed *x)
{
    for (uint32_t group = 1; group <= r->groups; group++) {
        int64_t sum = 0;
        for (unsigned i = 0; i < BANK_ACCOUNTS; i++)
            sum += rows_number(
                r, replayed_value(x, rows_account(r, group, i)).bytes);
        if (sum)
            cluster_fail(x->c, "cut %" PRIu64 ": the accounts add up to %"
                         PRId64, x->log.sequence, sum);
    }
}

static void check_primary(struct region *g, const struct replayed *x,
                          const char *name)
{
    struct cut_stores **at = stores_of(g->w, x->log.id);
    struct group_stores stores = {.name = name};
    struct archive_seal seal;

    for (unsigned i = 1; i < GROUPS; i++)
        if (stored_seal(&(*at)->tables[i], (*at)->number, &seal))
            group_stores_add(&stores, (uint8_t)i, &(*at)->tables[i], &seal);
    if (memchr(stores.owner, 0, sizeof stores.owner))
        cluster_fail(g->c, "cut %" PRIu64 " is incomplete", x->log.sequence);
    replayed_compare(x, &stores);
    for (unsigned i = 1; i < GROUPS; i++)
        locks_release(&stores.locks[i]);
    drop_stores(at);
    for (unsigned i = 0; i < g->w->n_workloads; i++)
        check_bank(&g->w->workloads[i], x);
    rows_saw_cut(g->w->rows, x);
    g->w->counts[COUNT_CUTS]++;
}

/* Adds a cut with the records of `parent`, which may be NULL. */
static struct sim_cut *add_cut(struct region *g, const struct sim_cut *parent,
                               struct archive_name timeline,
                               struct slice catalog)
{
    struct sim_cut *cut = xmalloc(sizeof *cut);

    *cut = (struct sim_cut){.older = g->w->cuts, .parent = parent,
                            .timeline = timeline};
    buf_append(&cut->catalog, catalog.data, catalog.size);
    replayed_init(&cut->state, g->c, slice_str(""), catalog);
    if (parent) {
        cut->depth = parent->depth + 1;
        mem_table_copy(&cut->state.records, &parent->state.records);
    }
    return g->w->cuts = cut;
}

void cuts_add_timeline(struct region *g, const struct lineage_timeline *t,
                       struct slice catalog)
{
    const struct sim_cut *parent =
        t->file.parent[0] ? cuts_find(g, t->file.parent_cut.id) : NULL;
    struct sim_cut *cut = add_cut(
        g, parent, t->name, parent ? buf_slice(&parent->catalog) : catalog);

    cut->state.log = (struct archive_log){.sequence = t->file.start.sequence,
                                          .id = t->file.start.id,
                                          .time_ms = t->file.start.time_ms};
    cluster_say(g->c, "timeline %s starts at cut %" PRIu64, t->name.text,
                t->file.start.sequence);
    check_primary(g, &cut->state, "the promoted cluster");
}

void cuts_extend(struct region *g, const char *timeline)
{
    const struct sim_cut *last = cuts_last(g->w, timeline, UINT64_MAX);
    uint64_t sequence = last->state.log.sequence;
    struct buf catalog = {0}, items = {0};
    struct archive_log log;
    struct slice file;

    while (bucket_get(&g->w->bucket,
                      archive_log_name(timeline, ++sequence).text, &file)) {
        struct sim_cut *cut;
        region_must(g, archive_log_decode(file, &log, &catalog, &items));
        if (log.previous_id != last->state.log.id)
            cluster_fail(g->c, "file %" PRIu64 " breaks the chain", sequence);
        cut = add_cut(g, last, last->timeline,
                      buf_slice(catalog.size ? &catalog : &last->catalog));
        replayed_apply(&cut->state, file);
        cluster_say(g->c, "cut %" PRIu64 " is archived", sequence);
        check_primary(g, &cut->state, "the primary");
        last = cut;
    }
    buf_release(&catalog);
    buf_release(&items);
}

/* ---- a standby ---- */

/* Returns NULL if no running replica has the group's furthest state. */
static const struct mem_table *furthest(struct region *g, uint32_t group)
{
    for (unsigned i = 0; i < g->c->o.nodes; i++) {
        const struct sim_replica *r = cluster_replica(&g->c->nodes[i], group);
        if (g->c->nodes[i].up && r && r->open &&
            mem_table_record(&r->open->live).applied_index ==
                g->groups[group].index)
            return &r->open->live;
    }
    return NULL;
}

static void check_keyspaces(struct region *g, const struct backup_manifest *m)
{
    unsigned active = 0;

    for (unsigned i = 0; i < g->map->n_keyspaces; i++) {
        const struct map_keyspace *k = &g->map->keyspaces[i];
        const struct map_keyspace *listed =
            SORTED_FIND(m->keyspaces, m->n_keyspaces, id, k->id);
        if (k->state != KEYSPACE_ACTIVE)
            continue;
        active++;
        if (!listed || strcmp(listed->name, k->name) ||
            listed->keys_max != k->keys_max || listed->evict != k->evict ||
            listed->bytes_max != k->bytes_max)
            cluster_fail(g->c, "keyspace %s is not as archived", k->name);
    }
    if (active != m->n_keyspaces)
        cluster_fail(g->c, "the standby lacks a keyspace");
}

/* Compares all but the epoch, which is the standby's own. */
static void check_users(struct region *g, struct slice archived)
{
    const struct mem_table *meta = furthest(g, 0);
    struct buf own = {0};
    struct access users;

    if (!meta || !archived.size)
        return;
    region_must(g, access_decode(mem_table_single(meta, LAYOUT_ACCESS), &users,
                                 NULL));
    users.epoch = access_epoch(archived);
    access_encode(&users, &own);
    if (!slice_equal(buf_slice(&own), archived))
        cluster_fail(g->c, "the users are not as archived");
    access_release(&users);
    buf_release(&own);
}

static void check_standby(struct region *g)
{
    struct replayed x = cuts_find(g, g->state.position.cut.id)->state;
    struct group_stores stores = {.name = "the standby"};

    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint32_t group = g->map->owner[slot];
        stores.owner[slot] = (uint8_t)group;
        if (!stores.tables[group])
            stores.tables[group] = furthest(g, group);
        if (!stores.tables[group])
            return;
    }
    x.c = g->c;
    replayed_compare(&x, &stores);
    check_keyspaces(g, &x.catalog);
    check_users(g, buf_slice(&x.catalog.access));
    g->w->counts[COUNT_COMPARED]++;
}

void cuts_compare(struct region *g)
{
    if (g->compared || !region_is_readable_standby(g) || g->state.file.cut.id)
        return;
    g->compared = true;
    check_standby(g);
}

void cuts_free(struct world *w)
{
    while (w->stores)
        drop_stores(&w->stores);
    for (struct sim_cut *cut; (cut = w->cuts); free(cut)) {
        w->cuts = cut->older;
        replayed_release(&cut->state);
        buf_release(&cut->catalog);
    }
}
