/* readers.c - reads from a standby; see world.h.
 *
 * Each read covers a whole collection, several strings, or a scan's page. Its
 * reply must be that of one cut, without the keys that may have expired. Unless
 * the read is stale, that cut is not older than the standby's position, or than
 * any cut that had been shown before the read began. Only a run whose hold was
 * eased may show in one slot before it does in others. */
#include <inttypes.h>

#include "node/machine/calls/scratch_host.h"
#include "proto/levels.h"
#include "proto/op/scan.h"
#include "proto/slot.h"
#include "tests/sim/standby/world.h"

/* The first reader is stale, since the others spend most of a run waiting. */
enum { READERS = 4, WORDS_MAX = 12, PAUSE_MS = 150 };

enum reach { ONE_SLOT, ONE_GROUP, ALL_GROUPS, ONE_PAGE, REACHES };

struct standby_read {
    enum reach reach;
    struct exchange x;
    struct slice words[WORDS_MAX]; /* keys are borrowed from a cut */
    struct call_words call;
    uint32_t flags;
    uint64_t epoch; /* of the role */
    unsigned floor; /* the depth of the oldest cut that it may show */
};

struct readers {
    struct standby_read v[READERS];
    /* Depths of cuts. */
    unsigned shown[SLOT_COUNT], shown_in_all;
    unsigned eased; /* the end of the latest such run */
};

static const struct sim_cut *newest_cut(const struct region *g)
{
    return cuts_find(g, g->state.file.cut.id ? g->state.file.cut.id
                                             : g->state.position.cut.id);
}

/* ---- requests ---- */

static struct slice any_key(struct world *w, const struct mem_table *t)
{
    uint8_t key[LAYOUT_DATA_PREFIX_BYTES];
    unsigned bounds[2];
    struct slice found;

    for (unsigned i = 0; i < 2; i++)
        bounds[i] = mem_table_lower(
            t, slice_of(key, layout_data_key(key, i, slice_str(""))));
    if (bounds[0] == bounds[1])
        return slice_str("absent");
    found =
        mem_row_key(&t->v[bounds[0] + world_below(w, bounds[1] - bounds[0])]);
    return slice_of(found.data + sizeof key, found.size - sizeof key);
}

static bool reaches(const struct region *g, const struct standby_read *r,
                    struct slice key)
{
    const uint16_t first = slot_of(r->words[1]), slot = slot_of(key);

    return r->reach == ONE_SLOT    ? slot == first
           : r->reach == ONE_GROUP ? g->map->owner[slot] == g->map->owner[first]
                                   : true;
}

static void choose_call(struct region *g, struct standby_read *r)
{
    static const char *const calls[][5] = {
        [LAYOUT_TYPE_BYTES] = {"mget"},
        [LAYOUT_TYPE_HASH] = {"hgetall"},
        [LAYOUT_TYPE_SET] = {"smembers"},
        [LAYOUT_TYPE_ZSET] = {"zrange", "0", "-1", "withscores"},
        [LAYOUT_TYPE_LIST] = {"lrange", "0", "-1"},
        [LAYOUT_TYPE_STREAM] = {"xrange", "-", "+"},
        [LAYOUT_TYPE_BLOOM] = {"bf.scandump", "1"}};
    const struct replayed *x = &newest_cut(g)->state;
    struct slice key = any_key(g->w, &x->records);
    uint8_t type =
        r->reach ? 0 : layout_public_type(replayed_value(x, key).type);
    uint32_t n = 2;

    r->words[0] = slice_str(calls[type][0]);
    r->words[1] = key;
    for (; calls[type][n - 1]; n++)
        r->words[n] = slice_str(calls[type][n - 1]);
    for (unsigned i = 0; !type && i < 2 * WORDS_MAX && n < WORDS_MAX; i++) {
        r->words[n] = any_key(g->w, &x->records);
        n += reaches(g, r, r->words[n]) && !replayed_value(x, r->words[n]).type;
    }
    r->call = (struct call_words){call_kind_named(r->words[0]), r->words, n};
}

static void send_read(struct region *g, struct standby_read *r)
{
    struct sim_node *n = &g->c->nodes[world_below(g->w, g->c->o.nodes)];
    const bool stale = r == g->readers->v;
    const struct replica *local;
    struct buf value = {0};
    struct operation o;
    uint16_t slot;

    r->reach = !stale && g->map->level >= LEVEL_OF_STANDBY_CUTS &&
                       world_below(g->w, 2)
                   ? 1 + world_below(g->w, REACHES - 1)
                   : ONE_SLOT;
    choose_call(g, r);
    slot = slot_of(r->words[1]);
    r->epoch = g->map->role.epoch;
    r->flags = r->reach != ALL_GROUPS && world_below(g->w, 8)
                   ? 0
                   : OPERATION_ANY_GROUP;
    r->floor = MAX_OF(g->readers->shown[slot],
                      cuts_find(g, g->state.position.cut.id)->depth);
    r->floor = MAX_OF(r->floor, g->readers->shown_in_all);
    /* A lagging replica may still show a primary's state, which is no cut. */
    local = n->map ? trial_replica(n, g->map->owner[slot]) : NULL;
    if (stale) {
        if (!local || local->machine.gate.epoch != r->epoch ||
            local->apply.state != APPLY_IDLE || n->map->role.epoch != r->epoch)
            return;
        r->flags = OPERATION_STALE;
        r->floor = 0;
    }
    if (r->reach == ONE_PAGE) {
        scan_encode(&(struct scan){g->map->owner[slot], SCAN_KEYS_ONLY},
                    &value);
        o = (struct operation){.op = OP_SCAN, .value = buf_slice(&value)};
    } else {
        call_encode(&r->call, 0, &value, &o);
        o.flags |= r->flags;
    }
    exchange_send_to(&r->x, g, n, &o);
    buf_release(&value);
}

/* ---- replies ---- */

static enum status read_record(void *table, struct slice key,
                               uint32_t want UNUSED, struct slice *record,
                               size_t *size)
{
    return mem_table_value(table, key, record, size) ? STATUS_OK
                                                     : STATUS_NOT_FOUND;
}

static bool matches_at(const struct standby_read *r, const struct replayed *x,
                       uint64_t clock_ms)
{
    struct mem_table records = x->records;
    const struct scratch_host_setup setup = {
        .read = read_record, .arg = &records, .bytes_max = 64 << 20,
        .pages_max = 1 << 20};
    struct scratch_host *host = scratch_host_new(&setup);
    struct buf answer = {0};
    enum status st = scratch_host_run(host, &r->call, 0, clock_ms, &answer);
    bool equal = (st == STATUS_OK || st == STATUS_NOT_MET) &&
                 slice_equal(buf_slice(&answer), r->x.value);

    scratch_host_free(host);
    buf_release(&answer);
    return equal;
}

static uint64_t latest_clock(const struct world *w)
{
    uint64_t latest = 0;

    for (const struct region *g = w->regions; g < w->regions + w->n; g++)
        for (unsigned i = 0; i < g->c->o.nodes; i++)
            latest = MAX_OF(latest, cluster_wall_max(g->c, &g->c->nodes[i]));
    return latest;
}

static bool page_matches(const struct region *g, const struct standby_read *r,
                         const struct replayed *x)
{
    struct scan_record record;
    struct scan_page page;

    region_must(g, scan_page_decode(r->x.value, &page));
    while (scan_page_record(&page, &record))
        if (replayed_value(x, record.key).version != record.version)
            return false;
    return true;
}

static bool matches(const struct region *g, const struct standby_read *r,
                    const struct replayed *x)
{
    uint64_t earliest = r->flags ? 0 : r->x.clock;

    if (r->reach == ONE_PAGE)
        return page_matches(g, r, x);
    for (unsigned i = 1; i < r->call.n; i++) {
        uint64_t deadline = replayed_value(x, r->words[i]).expire_at_ms;
        if (deadline > earliest && deadline <= latest_clock(g->w) &&
            matches_at(r, x, deadline))
            return true;
    }
    return matches_at(r, x, earliest);
}

static void count_read(struct world *w, const struct standby_read *r)
{
    const struct cluster_map *map = w->promoted->map;
    bool adds = false, merges = false;

    for (auto g = map->groups; g < map->groups + map->n_groups; g++)
        if (g->state == GROUP_LEAVING)
            merges = true;
        else if (g->id >= w->promoted->c->initial->next_group)
            adds |= g->state == GROUP_BORN || g->placing;
    w->counts[COUNT_READS]++;
    w->counts[COUNT_READS_ADDING] += adds && r->reach != ONE_SLOT;
    w->counts[COUNT_READS_MERGING] += merges && r->reach != ONE_SLOT;
}

static void check_read(struct region *g, const struct standby_read *r)
{
    unsigned *shown = &g->readers->shown[slot_of(r->words[1])];
    const struct sim_cut *oldest = NULL;

    count_read(g->w, r);
    for (const struct sim_cut *cut = newest_cut(g);
         cut && cut->depth >= r->floor; cut = cut->parent) {
        if (!matches(g, r, &cut->state))
            continue;
        if (r->flags == OPERATION_STALE)
            return;
        oldest = cut;
    }
    if (!oldest)
        cluster_fail(g->c, "%s of %.*s with flags %x and reach %d matches none "
                     "of the last %d cuts", r->call.kind->name,
                     (int)r->words[1].size, (const char *)r->words[1].data,
                     r->flags, r->reach,
                     (int)(newest_cut(g)->depth + 1 - r->floor));
    *shown = MAX_OF(*shown, oldest->depth);
    if (g->map->level >= LEVEL_OF_STANDBY_CUTS &&
        oldest->depth > g->readers->eased)
        g->readers->shown_in_all =
            MAX_OF(g->readers->shown_in_all, oldest->depth);
}

static void on_reply(struct region *g, const struct standby_read *r)
{
    enum status st = r->x.status;

    if (st == STATUS_OK && r->epoch == g->map->role.epoch)
        check_read(g, r);
    else if (st == STATUS_READONLY || st == STATUS_CORRUPT)
        cluster_fail(g->c, "%s fails with %s", r->call.kind->name,
                     status_name(st));
}

void readers_applied(struct region *g, const struct mem_table *t)
{
    if (g->readers && g->state.file.cut.id &&
        open_slot_stored(mem_table_single(t, LAYOUT_SLOTS)).now & OPEN_EASED)
        g->readers->eased = newest_cut(g)->depth;
}

void readers_tick(struct region *g)
{
    unsigned ticks = g->state.file.cut.id ? 4 : PAUSE_MS / WORLD_TICK_MS;

    if (!g->readers)
        g->readers = xcalloc(1, sizeof *g->readers);
    for (unsigned i = 0; i < READERS; i++) {
        struct standby_read *r = &g->readers->v[i];
        if (exchange_done(&r->x, g))
            on_reply(g, r);
        if (!r->x.id && g->w->rows->running && region_is_readable_standby(g) &&
            !world_below(g->w, ticks))
            send_read(g, r);
    }
}

void readers_free(struct region *g)
{
    for (unsigned i = 0; g->readers && i < READERS; i++)
        exchange_cancel(&g->readers->v[i].x);
    free(g->readers);
}
