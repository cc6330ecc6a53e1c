/* row_consumer.c - consumers of the change stream of "default". See rows.h.
 *
 * A consumer follows all keys through all groups by the library's rules
 * (watch_moves.h). It is often away for seconds, and some consumers miss whole
 * storms. It must get every change of the truth (truth.h), in order per key.
 * COMPACTED is allowed only where the group has trimmed the consumer's next
 * changes, or was removed after the retention. It is required for an anchor
 * from another history. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/stream/watch_moves.h"
#include "node/core/watch/move_marks.h"
#include "proto/op/keyspace.h"
#include "tests/sim/checks/truth.h"

enum {
    GROUPS = CLUSTER_GROUPS_MAX,
    TICK_MS = 60,
    SILENCE_MS = 3000,
    AWAY_MS = 8000,
};

/* A consumer's position in one group. Its `place.group` is 0 if it has none. */
struct feed {
    struct place place;
    struct watch_anchor anchor;
    struct sim_node *node; /* serves its request; NULL if there is none */
    uint64_t request, heard_at;
    bool forged; /* the request has an anchor of another history */
    size_t next; /* in the group's truth */
};

struct consumer {
    struct rows *rows;
    struct consumers_row *row;
    unsigned number;
    struct rng rng;
    uint64_t away_until;
    struct feed feeds[GROUPS];
    struct place *places[GROUPS];
    unsigned n_places; /* 0 until it starts */
    struct buf seen;   /* u64 per key of the truth: its last version */
};

/* A group after the newest entry that any replica has applied. */
struct head {
    uint64_t version;
    uint64_t begin, trimmed; /* of its stream; `begin` if that has advanced */
    uint64_t owned_at; /* the meta group's clock when it last had slots */
    bool streams, empty;
    bool lingers; /* false if the operator wants it removed at once */
};

struct consumers_row {
    struct truth_keys keys;
    struct truth truth[GROUPS];
    struct head heads[GROUPS];
    struct consumer v[ASKERS_OF_ROW_MAX];
    unsigned n;
    uint64_t requests, meta_clock;
};

[[noreturn]] static void fail(const struct consumer *x, const struct feed *f,
                              const char *what)
{
    cluster_fail(x->rows->c, "consumer %u, group %u, after %" PRIu64 ": %s",
                 x->number, f->place.group, f->place.version, what);
}

static uint8_t *seen_of(struct consumer *x, unsigned key)
{
    while (x->seen.size <= key * sizeof(uint64_t))
        buf_u64(&x->seen, 0);
    return x->seen.data + key * sizeof(uint64_t);
}

static bool exists(const struct rows *r, uint32_t group)
{
    const struct group_ids groups = homes_groups(r->homes);

    for (unsigned i = 0; i < groups.n; i++)
        if (groups.v[i] == group)
            return true;
    return false;
}

/* ---- requests ---- */

static struct origin origin_of(const struct consumer *x, const struct feed *f)
{
    return (struct origin){
        .conn = f->request << 32 | (CONSUMER_PLACE + x->number),
        .id = f->place.group};
}

static void ask(struct consumer *x, struct feed *f, struct sim_node *n)
{
    struct cluster *c = x->rows->c;
    struct watch_request m = {
        .group = f->place.group, .kind = WATCH_PREFIX, .slot = WATCH_ANY_SLOT,
        .flags = WATCH_FOLLOWS | WATCH_ANCHORED | WATCH_MAY_OMIT,
        .after = f->place.version, .anchor = f->anchor, .progress_ms = 300};
    struct request q = {.operation = {.op = OP_WATCH}};
    struct buf body = {0};

    f->forged = m.anchor.id > 1 && !rng_below(&x->rng, 10);
    m.anchor.id -= f->forged;
    f->node = n;
    f->request = ++x->row->requests;
    f->heard_at = c->now;
    f->next = truth_find(&x->row->truth[m.group], m.after + 1);
    watch_encode(&m, &body);
    q.from = origin_of(x, f);
    q.operation.value = buf_slice(&body);
    q.deadline = instant_add(cluster_clock(c, n), MS(1000));
    loop_request(c, loop_of(n, m.group), &q);
    buf_release(&body);
}

static void cancel(struct consumer *x, struct feed *f)
{
    struct event e = {.type = EVENT_WATCH_CANCEL};
    struct sim_node *n = f->node;

    f->node = NULL;
    f->place.anew = false;
    e.watch_cancel.from = origin_of(x, f);
    e.watch_cancel.whole = true;
    if (n && n->up && n->paused_until <= x->rows->c->now)
        loop_step(x->rows->c, loop_of(n, f->place.group), &e);
}

static void add_place(struct consumer *x, struct place place)
{
    x->feeds[place.group] = (struct feed){.place = place};
    x->places[x->n_places++] = &x->feeds[place.group].place;
}

/* A removed group stays until its stream has expired, so that must be soon. */
static uint64_t retention_ms(const struct cluster *c)
{
    return c->o.regroups || c->o.seed % 3 == 0 ? 20000 : 3600000;
}

static void enable_stream(struct consumer *x)
{
    struct cluster *c = x->rows->c;
    struct sim_node *n = &c->nodes[rng_below(&x->rng, c->o.nodes)];
    const struct keyspace_change change = {
        .action = KEYSPACE_ALTER, .set = KEYSPACE_SET_STREAM,
        .stream_ms = retention_ms(c)};
    struct request q = {.operation = {.op = OP_KEYSPACE}};
    struct buf value = {0};

    if (!n->up || !n->map || n->paused_until > c->now ||
        n->map->keyspaces[0].stream_ms)
        return;
    keyspace_change_encode(&change, &value);
    q.from.conn = ++x->row->requests << 32 | CONSUMER_PLACE;
    q.operation.key = slice_str("default");
    q.operation.value = buf_slice(&value);
    q.deadline = instant_add(cluster_clock(c, n), MS(1000));
    loop_request(c, loop_of(n, 0), &q);
    buf_release(&value);
}

/* Starts at the present, once all groups record their changes. */
static void begin(struct consumer *x)
{
    const struct head *heads = x->row->heads;

    for (uint32_t g = 1; g < GROUPS; g++) {
        cancel(x, &x->feeds[g]);
        x->feeds[g] = (struct feed){0};
    }
    enable_stream(x);
    for (uint32_t g = 1; g < GROUPS; g++)
        if (exists(x->rows, g) && !heads[g].streams)
            return;
    for (uint32_t g = 1; g < GROUPS; g++) {
        if (!exists(x->rows, g))
            continue;
        add_place(x, place_at(g, heads[g].version));
        x->feeds[g].place.empty = heads[g].empty;
    }
    for (unsigned k = 0; k < x->row->keys.n; k++)
        put_u64(seen_of(x, k), x->row->keys.v[k].last.version);
}

/* The consumer has lost its place, and starts again at its next tick. */
static void lose(struct consumer *x, uint32_t group, const char *how)
{
    const struct feed *f = &x->feeds[group];
    const struct head *h = &x->row->heads[group];
    const bool expired = !h->lingers || x->row->meta_clock - h->owned_at >=
                                            retention_ms(x->rows->c);

    if (h->trimmed <= f->place.version && (exists(x->rows, group) || !expired))
        fail(x, f, how);
    x->n_places = 0;
}

static void tick_feed(struct consumer *x, struct feed *f, bool away)
{
    struct cluster *c = x->rows->c;
    struct sim_node *n = cluster_node(c, x->rows->heard[f->place.group].leader);

    if (away || f->place.anew || c->now > f->heard_at + SILENCE_MS)
        cancel(x, f);
    if (away || f->node ||
        !watch_moves_may_continue(x->places, x->n_places, &f->place))
        return;
    if (!n || !rng_below(&x->rng, 4))
        n = &c->nodes[rng_below(&x->rng, c->o.nodes)];
    if (exists(x->rows, f->place.group)) {
        if (n->up && n->map && n->paused_until <= c->now)
            ask(x, f, n);
    } else if (f->place.empty) {
        f->place.over = true;
    } else {
        lose(x, f->place.group, "the group was removed too early");
    }
}

static void tick(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                 bool dropped)
{
    struct consumer *x = arg;
    bool away;

    if (dropped)
        return;
    if (!x->n_places)
        begin(x);
    if (c->now > x->away_until && !rng_below(&x->rng, 40))
        x->away_until = c->now + rng_below(&x->rng, AWAY_MS);
    away = x->rows->running && (x->number == 2 || c->now < x->away_until);
    for (unsigned i = 0; i < x->n_places; i++)
        tick_feed(x, &x->feeds[x->places[i]->group], away);
    cluster_later(c, NULL, TICK_MS, tick, x);
}

/* ---- replies ---- */

static void check_change(struct consumer *x, struct feed *f,
                         const struct watch_event *e)
{
    const struct truth *t = &x->row->truth[f->place.group];
    const struct truth_event *want = f->next < t->n ? &t->v[f->next] : NULL;
    uint8_t *seen;

    if (!want || e->version != want->version || e->kind != want->kind ||
        !slice_equal(e->key, truth_key(t, f->next)))
        fail(x, f, "an event is not the next change");
    if (e->kind == CHANGE_PUT && e->type != LAYOUT_TYPE_PAGED &&
        truth_digest(e->value) != want->value)
        fail(x, f, "an event has a wrong value");
    seen = seen_of(x, want->key);
    if (get_u64(seen) < want->before.version)
        fail(x, f, "an event precedes an earlier change of its key");
    put_u64(seen, MAX_OF(get_u64(seen), e->version));
    f->place.last = e->version;
    f->next++;
    x->rows->count.row[ROW_consumers]++;
}

static void check_complete(const struct consumer *x, const struct feed *f)
{
    if (f->next <
        truth_find(&x->row->truth[f->place.group], f->place.version + 1))
        fail(x, f, "a change was skipped");
}

static void follow_mark(struct consumer *x, struct feed *f,
                        const struct watch_event *e)
{
    struct place opened;
    struct watch_mark m;

    if (watch_mark_decode(e, &m) != STATUS_OK)
        fail(x, f, "a mark is malformed");
    if (!x->feeds[m.other].place.group && exists(x->rows, m.other))
        add_place(x, place_at(m.other, 0));
    if (watch_moves_mark(x->places, x->n_places, false, &f->place, &m, &opened))
        lose(x, m.other, "it cannot follow a move");
    else if (opened.group)
        add_place(x, opened);
}

/* Returns NULL if the request is no longer a consumer's current one. */
static struct feed *feed_of(struct consumer *x, struct origin to)
{
    struct feed *f = &x->feeds[to.id];

    return x->n_places && f->node && !f->place.anew &&
                   f->request == to.conn >> 32
               ? f
               : NULL;
}

static uint64_t on_part(struct rows *r, void *row, struct sim_node *n UNUSED,
                        const struct effect *e)
{
    struct consumers_row *s = row;
    const uint32_t at = (uint32_t)e->watch.to.conn - CONSUMER_PLACE;
    struct consumer *x = at < s->n ? &s->v[at] : NULL;
    struct feed *f = x ? feed_of(x, e->watch.to) : NULL;
    struct watch_event event;
    struct watch_part part;

    if (!f)
        return 0;
    if (f->forged)
        fail(x, f, "an anchor of another history was accepted");
    if (watch_part_decode(e->watch.part, &part) != STATUS_OK ||
        !part.anchor.id || part.anchor.version < part.through)
        fail(x, f, "a part is malformed");
    f->anchor = part.anchor;
    f->heard_at = r->c->now;
    while (feed_of(x, e->watch.to) && watch_part_event(&part, &event))
        (watch_is_mark(event.kind) ? follow_mark : check_change)(x, f, &event);
    if (feed_of(x, e->watch.to))
        f->place.version = MAX_OF(f->place.version, part.through);
    check_complete(x, f);
    return r->running && x->number ? rng_below(&x->rng, 1500) : 0;
}

static bool on_replied(struct rows *r, void *row, struct sim_node *n UNUSED,
                       const struct effect *e)
{
    struct consumers_row *s = row;
    const uint32_t at = (uint32_t)e->reply.to.conn - CONSUMER_PLACE;
    struct feed *f = at < s->n ? feed_of(&s->v[at], e->reply.to) : NULL;
    const struct reply *m = &e->reply.reply;

    if (!f)
        return at < s->n;
    f->node = NULL;
    if (m->hint_node && m->hint_group < GROUPS)
        r->heard[m->hint_group].leader = m->hint_node;
    if (m->status == STATUS_COMPACTED && !f->forged)
        lose(&s->v[at], f->place.group, "COMPACTED without a trim");
    return true;
}

/* ---- the truth ---- */

static void note_map(struct consumers_row *s, const struct replica *meta)
{
    const struct cluster_map *map = meta->machine.map;

    if (meta->apply.last <= s->heads[0].version)
        return;
    s->heads[0].version = meta->apply.last;
    s->meta_clock = meta->apply.clock_ms;
    for (unsigned i = 0; i < map->n_groups; i++)
        s->heads[map->groups[i].id].lingers = map->groups[i].linger_ms != 0;
}

static void on_applying(struct rows *r, void *row, struct sim_node *n,
                        struct sim_replica *x)
{
    struct consumers_row *s = row;
    struct replica *replica = shard_find(loop_of(n, x->group)->shard, x->group);
    struct head *head = &s->heads[x->group];
    const struct change *changes;
    const struct machine *m;
    unsigned count;

    if (!replica || !replica->raft || replica->apply.cancelled ||
        replica->apply.state != APPLY_WRITING)
        return;
    if (!x->group) {
        note_map(s, replica);
        return;
    }
    changes = machine_changes(applying_step(&replica->apply), &count);
    truth_note(&s->truth[x->group], r->c, x->group, changes, count);
    m = &replica->machine;
    if (machine_version(m, replica->apply.last) <= head->version)
        return;
    head->version = machine_version(m, replica->apply.last);
    if (!head->empty)
        head->owned_at = s->meta_clock;
    head->empty = !move_marks_slots_owned(m->slots);
    if (!m->events.n)
        return;
    if (head->streams && m->events.v[0].begin != head->begin)
        head->trimmed = m->events.v[0].begin;
    head->begin = m->events.v[0].begin;
    head->streams = true;
}

/* ---- life ---- */

static void init(struct rows *r UNUSED, void *row)
{
    struct consumers_row *s = row;

    for (unsigned g = 0; g < GROUPS; g++)
        s->truth[g].keys = &s->keys;
}

static void start(struct rows *r, void *row, unsigned n)
{
    struct consumers_row *s = row;

    s->n = n;
    for (unsigned i = 0; i < n; i++) {
        s->v[i] = (struct consumer){.rows = r, .row = s, .number = i};
        rng_init(&s->v[i].rng, r->c->o.seed * 128 + i);
        cluster_later(r->c, NULL, 1 + i, tick, &s->v[i]);
    }
}

static const char *waits(struct rows *r UNUSED, void *row)
{
    struct consumers_row *s = row;

    for (unsigned i = 0; i < s->n; i++)
        for (unsigned k = 0; k < s->keys.n; k++)
            if (get_u64(seen_of(&s->v[i], k)) != s->keys.v[k].last.version)
                return "consumers that have caught up";
    return NULL;
}

static void quiet(struct rows *r, void *row)
{
    truth_equals(&((struct consumers_row *)row)->keys, r->homes);
}

static void release(void *row)
{
    struct consumers_row *s = row;

    for (unsigned i = 0; i < s->n; i++)
        buf_release(&s->v[i].seen);
    for (unsigned g = 0; g < GROUPS; g++)
        truth_release(&s->truth[g]);
    truth_keys_release(&s->keys);
}

const struct row_kind row_consumers = {
    .bytes = sizeof(struct consumers_row), .init = init, .start = start,
    .quiet = quiet, .release = release, .replied = on_replied,
    .applying = on_applying, .part = on_part, .waits = waits,
};
