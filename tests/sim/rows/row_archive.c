/* row_archive.c - archives the whole workload, and checks each cut. See rows.h.
 *
 * A cut's moment is when the meta leader releases the groups. A base plus the
 * log files up to a cut must:
 *
 *   - equal the groups' stores at their CUT entries (replayed.h);
 *   - have balanced bank accounts, and both keys of each MSET;
 *   - include whatever a reply, watch or wake-up showed before the moment;
 *   - include no step of a relay that began after the moment.
 *
 * The last two rule out an effect without its cause, however clients pass it
 * on. Two cuts of each trial are also restored into a second cluster.
 *
 * A quarter of the trials stop and restart archiving. Another quarter limit its
 * space, and have no agent in their second storm. Only these may fork. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>

#include "node/core/jobs/jobs.h"
#include "node/machine/history/image_row.h"
#include "proto/slot.h"
#include "tests/sim/clients/archiver.h"

enum {
    GROUPS = CLUSTER_GROUPS_MAX,
    RELAYS = ASKERS_OF_ROW_MAX - 1,
    HISTORY_BYTES = 100 << 10,
    POLL_MS = 500,
    LAG_MS = 80,
    NAMES = 3, /* of the third client's keys, each in another slot */
};

/* The highest version of a slot that any client has seen. */
struct slot_seen {
    uint16_t slot;
    uint64_t version;
    const char *how;
};

/* A relay writes growing numbers to one key per group. */
struct relays {
    uint64_t begun[RELAYS][GROUPS], acknowledged[RELAYS][GROUPS];
};

/* What is known of a cut, which may be void. */
struct true_cut {
    struct true_cut *older;
    uint64_t id;
    struct mem_table stores[GROUPS];
    uint64_t moment; /* 0: not reached. The following are as of then. */
    struct buf sightings;
    struct relays relays;
};

struct archive_row {
    struct archiver archiver;
    struct true_cut *cuts;
    uint64_t numbers[GROUPS]; /* each group's latest cut */
    struct buf sightings;
    struct relays relays;
    bool limited;
    unsigned driver;           /* the place of the meta leader */
    unsigned lag_from, lag_to; /* the places of a slow link */
    unsigned storms;
    uint64_t healed_number; /* the latest cut after a storm; 0 during one */
};

static void must(const struct rows *r, enum status st)
{
    if (st != STATUS_OK)
        cluster_fail(r->c, "archive: cannot decode: %s", status_name(st));
}

/* ---- clients ---- */

/* Replies leave before rows_stepped() is called for their step. */
static void note_moments(struct rows *r)
{
    for (unsigned i = 0; i < r->c->o.nodes; i++)
        if (r->c->nodes[i].up && r->c->nodes[i].loops[0].shard)
            rows_stepped(r, &r->c->nodes[i].loops[0]);
}

static struct slice relay_key(const struct rows *r, uint32_t group,
                              unsigned relay)
{
    return rows_key(r, group, "step%u", relay);
}

/* Written together with the second relay's key, but in another group. */
static struct slice twin_key(const struct rows *r, uint32_t group)
{
    return rows_key(r, rows_group_after(r, group, 1), "twin");
}

static void next_step(struct asker *x, struct relays *relays)
{
    uint32_t group = rows_group(x);
    const uint8_t *key = relay_key(x->of, group, x->number).data;
    uint64_t *step = &relays->begun[x->number][group];

    if (x->number && x->of->c->o.across) {
        ++*step;
        asker_call(x, group, OPERATION_ANY_GROUP,
                   "mset %s %" PRIu64 " %s %" PRIu64, key, *step,
                   twin_key(x->of, group).data, *step);
    } else if (!x->number) {
        asker_call(x, group, 0, "set %s %" PRIu64, key, ++*step);
    } else {
        asker_ask(x, group,
                  &(struct operation){
                      .op = OP_GET, .key = relay_key(x->of, group, 0)});
    }
}

/* Makes the changes that have special images: deadlines of large records, and
 * trees that change their slot. */
static void next_special(struct asker *x)
{
    static const uint8_t large[9000];
    const char *tag = x->of->clients->keys[0];
    const char *other = x->of->clients->keys[asker_below(x, NAMES)];
    struct operation o = {.op = OP_SET, .key = rows_key(x->of, 1, "bulky"),
                          .value = slice_of(large, sizeof large)};
    unsigned n = (unsigned)asker_below(x, 20);

    if (n == 0)
        asker_ask(x, 1, &o);
    else if (n < 6)
        asker_call(x, 1, 0, "pexpire %s %u", o.key.data, 2000 * n);
    else if (n < 8)
        asker_call(x, 1, 0, "rename {%s}tree {%s}renamed", tag, other);
    else
        asker_call(x, 1, 0, "hset {%s}tree %u %0400u", tag, n, n);
}

static void next(struct asker *x)
{
    struct archive_row *s = x->row;

    if (x->number < RELAYS)
        next_step(x, &s->relays);
    else
        next_special(x);
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct relays *relays = &((struct archive_row *)x->row)->relays;

    note_moments(x->of);
    if (x->number < RELAYS)
        x->rest = 1 + asker_below(x, 10);
    if (x->number < RELAYS && x->o.op != OP_GET && r->status == STATUS_OK)
        relays->acknowledged[x->number][x->group] =
            relays->begun[x->number][x->group];
}

/* ---- the truth ---- */

static struct true_cut *cut_of(struct archive_row *s, uint64_t id)
{
    struct true_cut *cut = s->cuts;

    while (cut && cut->id != id)
        cut = cut->older;
    if (cut)
        return cut;
    cut = xmalloc(sizeof *cut);
    *cut = (struct true_cut){.older = s->cuts, .id = id};
    return s->cuts = cut;
}

void rows_saw(struct rows *r, struct slice key, uint64_t version,
              const char *how)
{
    struct archive_row *s = r->row[ROW_archive];
    struct slot_seen seen, *known;

    if (!s)
        return;
    note_moments(r);
    seen = (struct slot_seen){slot_of(key), version, how};
    known = (void *)s->sightings.data;
    for (size_t i = 0; i < s->sightings.size / sizeof seen; i++) {
        if (known[i].slot != seen.slot)
            continue;
        if (known[i].version < version)
            known[i] = seen;
        return;
    }
    buf_append(&s->sightings, &seen, sizeof seen);
}

static uint64_t on_part(struct rows *r, void *row UNUSED,
                        struct sim_node *n UNUSED, const struct effect *e)
{
    struct watch_event event;
    struct watch_part part;

    must(r, watch_part_decode(e->watch.part, &part));
    while (watch_part_event(&part, &event))
        if (!watch_is_mark(event.kind))
            rows_saw(r, event.key, event.version, "a watch");
    return 0;
}

void rows_stepped(struct rows *r, const struct sim_loop *l)
{
    struct archive_row *s = r->row[ROW_archive];
    struct true_cut *cut;

    if (!s || l->shard->jobs->cuts.phase < CUT_CONFIRMING)
        return;
    cut = cut_of(s, l->shard->jobs->cuts.id);
    if (cut->moment)
        return;
    s->driver = l->node->place;
    cut->moment = r->c->now;
    cut->relays = s->relays;
    buf_append(&cut->sightings, s->sightings.data, s->sightings.size);
}

/* Checks that a step changes no image of a cut that its store had sealed. */
static void on_applying(struct rows *r, void *row UNUSED, struct sim_node *n,
                        struct sim_replica *x)
{
    struct replica *replica = shard_find(loop_of(n, x->group)->shard, x->group);
    uint64_t sealed = stored_images(&x->open->live).sealed;
    struct write_record w;
    struct image_key image;
    size_t at = 0;

    if (!replica || !replica->raft || replica->apply.cancelled ||
        replica->apply.state != APPLY_WRITING)
        return;
    while (write_set_next(&applying_step(&replica->apply)->set, &at, &w))
        if (w.op != WRITE_DELETE_RANGE &&
            image_key_parse(w.key, &image) == STATUS_OK && image.cut < sealed)
            cluster_fail(r->c, "group %u changes a sealed cut", x->group);
}

/* A CUT ends its step, so the first store with its seal is at that entry. */
static void on_applied(struct rows *r UNUSED, void *row, struct sim_replica *x)
{
    struct archive_row *s = row;
    const struct mem_table *t = &x->open->live;
    uint64_t number = stored_images(t).cut;
    struct archive_seal seal;

    if (number <= s->numbers[x->group] || !stored_seal(t, number, &seal))
        return;
    s->numbers[x->group] = number;
    mem_table_copy(&cut_of(s, seal.id)->stores[x->group], t);
}

/* ---- checking a cut ---- */

static void check_stores(const struct rows *r, const struct true_cut *cut,
                         const struct replayed *x)
{
    const struct slot_seen *seen = (const void *)cut->sightings.data;
    struct group_stores stores = {.name = "the primary"};
    uint64_t versions[GROUPS] = {0};
    struct archive_seal seal;

    for (unsigned g = 1; g < GROUPS; g++) {
        if (!stored_seal(&cut->stores[g], x->log.number, &seal))
            continue;
        group_stores_add(&stores, (uint8_t)g, &cut->stores[g], &seal);
        versions[g] = seal.version;
    }
    if (!cut->moment || memchr(stores.owner, 0, sizeof stores.owner))
        cluster_fail(r->c, "cut %" PRIu64 " is incomplete", x->log.sequence);
    for (size_t i = 0; i < cut->sightings.size / sizeof *seen; i++)
        if (seen[i].version > versions[stores.owner[seen[i].slot]])
            cluster_fail(r->c, "cut %" PRIu64 " lacks version %" PRIu64
                         ", which %s showed by %" PRIu64, x->log.sequence,
                         seen[i].version, seen[i].how, cut->moment);
    replayed_compare(x, &stores);
    for (unsigned g = 1; g < GROUPS; g++)
        locks_release(&stores.locks[g]);
}

static int64_t number_in(const struct rows *r, const struct replayed *x,
                         struct slice name)
{
    return rows_number(r, replayed_value(x, name).bytes);
}

static void check_numbers(const struct rows *r, const struct true_cut *cut,
                          const struct replayed *x, uint32_t group)
{
    int64_t sum = 0;

    for (unsigned i = 0; i < BANK_ACCOUNTS; i++)
        sum += number_in(r, x, rows_account(r, group, i));
    if (sum)
        cluster_fail(r->c, "cut %" PRIu64 ": the accounts add up to %" PRId64,
                     x->log.sequence, sum);
    if (number_in(r, x, relay_key(r, group, 1)) !=
        number_in(r, x, twin_key(r, group)))
        cluster_fail(r->c, "cut %" PRIu64 " has half an MSET", x->log.sequence);
    for (unsigned i = 0; i < RELAYS; i++) {
        uint64_t step = (uint64_t)number_in(r, x, relay_key(r, group, i));
        uint64_t least = cut->relays.acknowledged[i][group];
        if (step < least || step > cut->relays.begun[i][group])
            cluster_fail(r->c, "cut %" PRIu64 " has step %" PRIu64 " of relay "
                         "%u in group %u, which was at %" PRIu64 " at %" PRIu64,
                         x->log.sequence, step, i, group, least, cut->moment);
    }
}

/* Checks the base's new cuts up to `last`, and perhaps restores that one. */
static void check_base(struct rows *r, struct archive_row *s,
                       struct sim_base *b, uint64_t last, bool restore)
{
    const struct sim_timeline *t = b->timeline;
    struct replayed x;

    replayed_init(&x, r->c, buf_slice(&b->backup.items),
                  buf_slice(&b->catalog));
    for (uint64_t n = b->plan.first; n <= last; n++) {
        const struct true_cut *cut;
        replayed_apply(&x, archiver_file(t, n));
        if (n < b->plan.exact || n <= b->checked)
            continue;
        cut = cut_of(s, x.log.id);
        check_stores(r, cut, &x);
        for (uint32_t g = 1; g <= r->groups; g++)
            check_numbers(r, cut, &x, g);
        b->checked = n;
    }
    cluster_say(r->c, "archive: checked cuts %" PRIu64 " to %" PRIu64,
                b->plan.exact, last);
    if (restore)
        restored_check_archive(&x, buf_slice(&b->backup.items),
                               &t->files[b->plan.first - t->start.sequence - 1],
                               last - b->plan.first + 1);
    replayed_release(&x);
}

/* Each base serves until the next one is exact. */
static void check_archive(struct rows *r, struct archive_row *s)
{
    struct sim_base *newer = NULL, *chosen = NULL;
    uint64_t cuts = 0;

    for (struct sim_base *b = s->archiver.base; b; newer = b, b = b->older) {
        uint64_t last = b->timeline->complete.sequence;
        if (newer && newer->timeline == b->timeline)
            last = MIN_OF(last, newer->plan.exact);
        if (last < b->plan.exact || last <= b->checked)
            continue;
        check_base(r, s, b, last, false);
        chosen = b; /* the oldest, whose log spans the storm */
        cuts = b->timeline->complete.sequence - b->plan.exact;
    }
    if (chosen && s->storms < 2)
        check_base(r, s, chosen,
                   chosen->plan.exact + cluster_random(r->c, cuts), true);
}

/* ---- after a storm ---- */

/* Returns the size of the images or seals of the cuts below `number`. */
static uint64_t bytes_below(const struct mem_table *t, enum layout_history kind,
                            uint64_t number)
{
    uint8_t key[IMAGE_CUT_KEY_BYTES];
    unsigned at = mem_table_lower(t, image_cut_key(key, kind, 0));
    unsigned end = mem_table_lower(t, image_cut_key(key, kind, number));
    uint64_t bytes = 0;

    for (; at < end; at++)
        bytes += t->v[at].bytes->size;
    return bytes;
}

/* The agents return after the storm, once no node exceeds its limit. */
static void end_absence(struct cluster *c, struct sim_loop *none UNUSED,
                        void *arg, bool dropped)
{
    struct archiver *x = arg;

    if (dropped)
        return;
    x->absent = x->rows->running;
    for (struct sim_node *n = c->nodes; n < c->nodes + c->o.nodes; n++) {
        uint64_t bytes = 0;
        for (unsigned i = 0; n->up && i < n->n_replicas; i++)
            if (n->replicas[i].open)
                bytes += bytes_below(&n->replicas[i].open->live, HISTORY_IMAGE,
                                     UINT64_MAX);
        x->absent |= bytes > HISTORY_BYTES;
    }
    if (x->absent)
        cluster_later(c, NULL, POLL_MS, end_absence, x);
}

static const char *waits(struct rows *r, void *row)
{
    const struct group_ids groups = homes_groups(r->homes);
    struct archive_row *s = row;
    const struct sim_timeline *t = s->archiver.timeline;

    if (!s->healed_number)
        for (unsigned g = 1; g < GROUPS; g++)
            s->healed_number = MAX_OF(s->healed_number, s->numbers[g]);
    if (s->archiver.absent)
        return "unarchived images within their limit";
    for (unsigned i = 0; i < groups.n; i++) {
        const struct mem_table *store = homes_table(r->c, groups.v[i]);
        if (bytes_below(store, HISTORY_IMAGE, s->healed_number) ||
            bytes_below(store, HISTORY_SEAL, s->healed_number))
            return "stores without the storm's images";
    }
    for (const struct sim_base *b = s->archiver.base; b; b = b->older)
        if (b->timeline == t && b->plan.exact <= t->complete.sequence)
            return NULL;
    return "a restorable archive";
}

static void quiet(struct rows *r, void *row)
{
    struct archive_row *s = row;

    check_archive(r, s);
    s->healed_number = 0;
    if (++s->storms == 1 && s->limited)
        cluster_later(r->c, NULL, POLL_MS, end_absence, &s->archiver);
}

/* ---- life ---- */

/* Delays one of the meta leader's links, so that groups cut far apart. */
static void vary_lag(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                     bool dropped)
{
    struct archive_row *s = arg;

    if (dropped)
        return;
    network_lag(c, s->lag_from, s->lag_to, 0);
    s->lag_from = s->driver;
    s->lag_to = (unsigned)cluster_random(c, c->o.nodes - 1);
    if (s->archiver.rows->running && !s->archiver.rows->deadline_ms)
        network_lag(c, s->lag_from, s->lag_to,
                    (unsigned)cluster_random(c, LAG_MS));
    cluster_later(c, NULL, POLL_MS, vary_lag, s);
}

static void init(struct rows *r, void *row)
{
    struct archive_row *s = row;
    uint64_t kind = cluster_random(r->c, 3);

    s->limited = kind == 0;
    s->archiver.restarts = kind == 1;
    s->archiver.may_fork = s->limited || s->archiver.restarts;
    s->archiver.interval_ms = cluster_random(r->c, 3) ? 50 : 1500;
    for (unsigned i = 0; s->limited && i < r->c->o.nodes; i++)
        r->c->nodes[i].history_bytes = HISTORY_BYTES;
    archiver_start(&s->archiver, r);
    if (cluster_random(r->c, 2))
        cluster_later(r->c, NULL, POLL_MS, vary_lag, s);
}

static bool on_replied(struct rows *r, void *row, struct sim_node *n UNUSED,
                       const struct effect *e)
{
    const struct history *h = &r->clients->h;
    const struct origin to = e->reply.to;

    if (to.id < h->n && h->v[to.id].conn == to.conn &&
        h->v[to.id].mode != READ_STALE && e->reply.reply.status == STATUS_OK)
        rows_saw(r, slice_str(r->clients->keys[h->v[to.id].key]),
                 e->reply.reply.version, "a plain client's reply");
    return archiver_replied(&((struct archive_row *)row)->archiver, e);
}

static void release(void *row)
{
    struct archive_row *s = row;

    for (struct true_cut *cut; (cut = s->cuts); free(cut)) {
        s->cuts = cut->older;
        for (unsigned g = 0; g < GROUPS; g++)
            mem_table_release(&cut->stores[g]);
        buf_release(&cut->sightings);
    }
    buf_release(&s->sightings);
    archiver_release(&s->archiver);
}

const struct row_kind row_archive = {
    .asker = {next, on_reply}, .bytes = sizeof(struct archive_row),
    .init = init, .quiet = quiet, .release = release, .replied = on_replied,
    .applying = on_applying, .applied = on_applied, .part = on_part,
    .waits = waits,
};
