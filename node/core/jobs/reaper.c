/* reaper.c - what a shard does about keys by itself: those that are due, and
 * those of dropped keyspaces.
 *
 * The leader of a group proposes SWEEPs of what is due: once a second, every
 * 50 ms if a delay would be noticed, and as fast as they are applied while it
 * is behind; never more than SWEEPS_IN_FLIGHT_MAX, so that others get their
 * turn. All replicas look into their index of deadlines to know when something
 * will be due (expiry.h), and which keys (due_filter.h).
 *
 * A keyspace that the map says is being dropped: each data group's leader
 * proposes its PURGE, and tells the meta group when that is applied. Every step
 * may be repeated. */
#include "node/core/jobs/jobs.h"

#include <assert.h>
#include <stdio.h>

#include "node/core/request/propose.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"
#include "proto/call/answer.h"
#include "proto/call/calls.h"
#include "proto/op/keyspace.h"

enum {
    GRID_MS = 50,
    LAZY_MS = 1000,       /* between sweeps that no client waits for */
    HALVED_MAX = 4,       /* LAZY_MS is then about GRID_MS */
    READER_MS = 10000,    /* prompt sweeps after a read has waited for one */
    FILL_AHEAD_MS = 6000, /* how far the filter reaches */
    FILL_LINES_MAX = 2048,
    FILL_LATE_MS = 3000,  /* a longer backlog would crowd the filter */
    FILL_READS = 8,       /* a look costs as much as so many reads, */
    LINES_PER_READ = 16,  /* ... and one more for so many lines */
    RAISE_EVERY_MS = 200, /* the bound of who does not lead */
    LOOK_AHEAD_MS = 5000, /* clocks may change their mind meanwhile */
    PURGE_EVERY_MS = 500,
    STALLED_MS = 200,     /* after a look that the store could not serve */
    DAMAGED_MS = 10000,   /* after one that reached a damaged block */
    CLEANUP_MS = 10,      /* between the looks of a walk after a flush */
    SWEEP_FIELDS = 2048,  /* of hashes, shared among the lines of one sweep */
};

static void look_by(struct shard *s, instant t)
{
    shard_wake_by(&s->jobs->reaper.next_look, t);
}

static uint64_t round_up(uint64_t ms, uint64_t step)
{
    return (ms + step - 1) / step * step;
}

/* Returns when the group clock next reaches a multiple of GRID_MS that is at
 * least `at_ms`. Groups have nearly the same clock, also on different nodes, so
 * their sweeps share syncs. */
static instant grid(const struct shard *s, uint64_t clock_ms, uint64_t at_ms)
{
    at_ms = MIN_OF(MAX_OF(at_ms, clock_ms + 1), clock_ms + LOOK_AHEAD_MS);
    return instant_add(s->now, MS(round_up(at_ms, GRID_MS) - clock_ms));
}

/* Returns the lowest deadline that is written and may not be in the store. */
static uint64_t pending_due(struct replica *r)
{
    return r->apply.state == APPLY_IDLE ? UINT64_MAX
                                        : applying_step(&r->apply)->due_min;
}

static void look(struct replica *r, bool sweeping, uint64_t until,
                 struct effects *fx)
{
    struct expiry *x = &r->machine.expiry;
    struct effect *e = effects_add(fx, EFFECT_DUE, r->group);

    e->due.from = expiry_from(x, sweeping);
    e->due.until = until;
    e->due.max = sweeping ? SWEEP_LINES_MAX : 0;
    e->due.bytes_max = SWEEP_BYTES_MAX;
    e->due.keep = r->machine.keyspaces.n ||
                  r->machine.remember_until > r->applied_clock_ms;
    r->jobs->reaper.sweeping = sweeping;
    r->jobs->reaper.until_ms = until;
    expiry_look(x, sweeping, pending_due(r), r->applied);
}

/* Extends the filter if it is time to. Returns true if a look has begun. */
static bool fill(struct shard *s, struct replica *r, uint64_t clock_ms,
                 struct effects *fx)
{
    struct expiry *x = &r->machine.expiry;
    struct group_reaper *g = &r->jobs->reaper;
    uint64_t from = MAX_OF(x->soon.covered, MIN_OF(x->next_due, clock_ms));
    uint64_t horizon = clock_ms + FILL_AHEAD_MS;
    struct effect *e;

    if (!instant_reached(s->now, g->fill_at) || !from || from >= horizon ||
        x->next_due > clock_ms + LAZY_MS ||
        x->next_due + FILL_LATE_MS < clock_ms || pending_due(r) < horizon)
        return false;
    g->filling = true;
    g->fill_at = instant_add(s->now, MS(LAZY_MS)); /* if it gains nothing */
    expiry_look_ahead(x, from, horizon, s->o.seed);
    e = effects_add(fx, EFFECT_DUE, r->group);
    e->due.from = buf_slice(&x->ahead);
    e->due.until = horizon - 1;
    e->due.max = FILL_LINES_MAX;
    e->due.bytes_max = SWEEP_BYTES_MAX;
    e->due.lines_only = true;
    return true;
}

/* Returns true if a flush or a purge may have left lines, and a walk could
 * sweep them. It would pass over those of moving slots. */
static bool needs_cleanup(const struct replica *r)
{
    const struct expiry *x = &r->machine.expiry;

    return x->removed && x->next_due != UINT64_MAX &&
           r->machine.move.phase == MOVE_NONE;
}

/* Returns true if the walk that follows a flush or a purge is to go on now.
 * Ends the cleanup once that walk is complete. */
static bool cleanup_is_due(struct shard *s, struct replica *r,
                           struct effects *fx)
{
    struct expiry *x = &r->machine.expiry;
    struct group_reaper *g = &r->jobs->reaper;
    const struct operation o = {.op = OP_SWEEP, .argument = x->began,
                                .value = SWEEP_CLEANED};

    if (x->removed && expiry_is_cleaned(x)) {
        if (propose_own(s, r, &o, RECEIVER_KEY_SWEEP, fx))
            x->in_flight++;
        return false;
    }
    if (!needs_cleanup(r))
        return false;
    if (instant_reached(s->now, g->walk_at))
        return true;
    look_by(s, g->walk_at);
    return false;
}

/* No sweep is due: stale lines may go, one sweep at a time. */
static void walk(struct shard *s, struct replica *r, struct effects *fx)
{
    struct expiry *x = &r->machine.expiry;
    struct effect *e;

    if (x->in_flight || !(expiry_wants_walk(x) || cleanup_is_due(s, r, fx)))
        return;
    expiry_walk(x, r->applied);
    r->jobs->reaper.walking = true;
    e = effects_add(fx, EFFECT_DUE, r->group);
    e->due.from = buf_slice(&x->walk);
    e->due.until = UINT64_MAX;
    e->due.max = SWEEP_LINES_MAX;
    e->due.bytes_max = SWEEP_BYTES_MAX;
}

/* Returns true, and the time, if `r` leads a writable group. The leader of a
 * read-only one only keeps its bound, like a follower. */
static bool may_sweep(struct shard *s, const struct replica *r,
                      uint64_t *clock_ms)
{
    return timekeeper_stamp(s, r, clock_ms) &&
           (gate_is_open(&r->machine.gate, *clock_ms) ||
            PLANTED(STANDBY_SWEEPS));
}

/* The same for stale lines, which a standby drops too. */
static bool may_walk(struct shard *s, const struct replica *r,
                     uint64_t *clock_ms)
{
    return r->machine.gate.mode == GATE_STANDBY
               ? timekeeper_stamp(s, r, clock_ms)
               : may_sweep(s, r, clock_ms);
}

/* Returns true if clients see when keys are removed, or limits count them. */
static bool is_observed(const struct shard *s, const struct replica *r)
{
    const struct keyspaces *k = &r->machine.keyspaces;

    for (unsigned i = 0; i < k->n; i++)
        if (!(k->v[i].flags & KEYSPACE_UNCOUNTED))
            return true;
    return r->jobs->reaper.watched || r->machine.events.n ||
           !instant_reached(s->now, r->jobs->reaper.listened_until);
}

/* Returns the time until which the next sweep can be put off, or 0. Hash fields
 * never wait: EXEC sees only their removal, and no leader knows of a WATCH. */
static uint64_t lazy_until(const struct shard *s, const struct replica *r)
{
    const struct expiry *x = &r->machine.expiry;
    const struct group_reaper *g = &r->jobs->reaper;
    uint64_t at;

    if (x->next_due >= x->soon.covered || g->backlog || g->halved == HALVED_MAX)
        return 0;
    at = round_up(x->next_due, (unsigned)LAZY_MS >> g->halved);
    if (due_filter_has_fields(&x->soon, x->next_due, at) || is_observed(s, r))
        return 0;
    return at;
}

static void lead(struct shard *s, struct replica *r, uint64_t clock_ms,
                 struct effects *fx)
{
    struct expiry *x = &r->machine.expiry;
    const struct group_reaper *g = &r->jobs->reaper;
    uint64_t at;
    bool proposed;

    x->sweep_at = lazy_until(s, r);
    at = MAX_OF(x->next_due, x->sweep_at);
    if (at > clock_ms || !instant_reached(s->now, g->look_at)) {
        look_by(s, at > clock_ms ? grid(s, clock_ms, at) : g->look_at);
        if (!fill(s, r, clock_ms, fx))
            walk(s, r, fx);
        return;
    }
    proposed = x->sweep_at && x->sweep_at <= g->until_ms && x->in_flight;
    if (!proposed && x->in_flight < SWEEPS_IN_FLIGHT_MAX)
        look(r, true, clock_ms, fx); /* or when a sweep is applied */
}

static void reap(struct shard *s, struct replica *r, struct effects *fx)
{
    struct expiry *x = &r->machine.expiry;
    struct group_reaper *g = &r->jobs->reaper;
    uint64_t clock_ms;

    if (!r->raft || r->mode != REPLICA_SERVING || r->group == 0 ||
        x->looking || !r->applied)
        return; /* EVENT_DUE comes back here, or a first snapshot */
    /* Many restored deadlines have passed, but a sweep can remove nothing until
     * the group takes its slots. */
    if (s->map->restoring && r->machine.move.phase == MOVE_IN)
        return;
    if (may_sweep(s, r, &clock_ms)) {
        lead(s, r, clock_ms, fx);
        return;
    }
    if (may_walk(s, r, &clock_ms))
        walk(s, r, fx);
    if (x->looking || !r->raft)
        return;
    if (x->sets >= FILL_READS + g->filled / LINES_PER_READ &&
        fill(s, r, r->applied_clock_ms, fx))
        return;
    if (x->next_due > r->applied_clock_ms ||
        (x->next_due && x->looked_at == r->applied))
        return;
    if (x->next_due && !instant_reached(s->now, g->look_at)) {
        look_by(s, g->look_at);
        return;
    }
    g->look_at = instant_add(s->now, MS(RAISE_EVERY_MS));
    look(r, false, 0, fx);
}

void reaper_applied(struct shard *s, struct replica *r)
{
    const struct expiry *x = &r->machine.expiry;
    uint64_t clock_ms;

    if (x->next_due == UINT64_MAX || x->looking)
        return;
    if (!may_sweep(s, r, &clock_ms))
        clock_ms = r->applied_clock_ms;
    else if (x->in_flight >= SWEEPS_IN_FLIGHT_MAX)
        return;
    look_by(s, grid(s, clock_ms,
                    r->role == GROUP_LEADER && needs_cleanup(r) ? 0
                                                                : x->next_due));
}

static void listen_until(struct replica *r, instant until)
{
    struct group_reaper *g = &r->jobs->reaper;

    g->listened_until.ms = MAX_OF(g->listened_until.ms, until.ms);
}

void reaper_listen(struct shard *s, struct replica *r, instant until)
{
    listen_until(r, until);
    if (r->machine.expiry.sweep_at)
        look_by(s, s->now);
}

void reaper_watched(struct shard *s, struct replica *r, bool watched)
{
    if (watched && !r->jobs->reaper.watched)
        look_by(s, s->now);
    r->jobs->reaper.watched = watched;
}

/* ---- sweeps ---- */

/* If it comes to nothing the line stays, and is found again. */
static void propose_fields(struct shard *s, struct replica *r,
                           const struct layout_deadline *line, unsigned most,
                           struct effects *fx)
{
    char text[12];
    const struct slice words[] = {
        slice_str(""), line->user_key,
        slice_of(text, (size_t)snprintf(text, sizeof text, "%u", most))};
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind(CALL_HSWEEP), words, 3}, 0,
                &value, &o);
    (void)propose_own_key(s, r, line->keyspace, &o, RECEIVER_FIELD_SWEEP, fx);
    buf_release(&value);
}

/* Fields that are left do not wait for the grid. */
void reaper_fields_swept(struct shard *s, uint32_t group, struct slice answer)
{
    struct replica *r = shard_find(s, group);
    struct reader in = reader_of(answer);
    struct answer_item left;

    if (r && answer_read(&in, &left) == STATUS_OK &&
        left.kind == ANSWER_INTEGER && left.integer)
        r->jobs->reaper.look_at = s->now;
}

/* Propose a sweep of the lines that were found: of all, or of those that are
 * stale; *alive is how many of the others there were. False: it came to
 * nothing. */
static bool propose_sweep(struct shard *s, struct replica *r,
                          const struct event *e, bool stale, unsigned *alive,
                          struct effects *fx)
{
    bool ok;
    struct operation o = {.op = OP_SWEEP,
                          .argument = r->machine.expiry.looked_at};
    struct reader in = reader_of(e->due.keys);
    struct sweep_line line;
    struct slice last = {0};
    struct buf value = {0};
    bool is_true;

    *alive = 0;
    sweep_begin(&value);
    for (unsigned i = 0; i < e->due.n; i++) {
        last = reader_bytes(&in, reader_u32(&in));
        if (layout_deadline_key_parse(last, &line.of) != STATUS_OK) {
            buf_release(&value);
            return false; /* the shell has looked at it */
        }
        line.held = e->due.held[i];
        is_true = line.held == SWEEP_UNKNOWN
                      ? !keyspaces_is_purged(&r->machine.keyspaces,
                                             line.of.keyspace)
                      : line.held == line.of.deadline;
        if (!stale && is_true && line.of.kind == LAYOUT_FIELDS)
            propose_fields(s, r, &line.of, SWEEP_FIELDS / e->due.n, fx);
        if (stale && is_true)
            ++*alive;
        else
            sweep_add(&value, &line);
    }
    o.value = buf_slice(&value);
    ok = *alive == e->due.n || propose_own(s, r, &o, RECEIVER_KEY_SWEEP, fx);
    if (ok && !stale)
        expiry_proposed(&r->machine.expiry, last);
    else if (ok && *alive < e->due.n)
        r->machine.expiry.in_flight++;
    buf_release(&value);
    return ok;
}

void reaper_advance_clock(struct shard *s, struct replica *r,
                          struct effects *fx)
{
    struct operation o = {.op = OP_SWEEP, .argument = r->applied};
    struct buf value = {0};

    sweep_begin(&value);
    o.value = buf_slice(&value);
    if (propose_own(s, r, &o, RECEIVER_KEY_SWEEP, fx)) {
        r->machine.expiry.in_flight++;
        r->jobs->reaper.look_at = s->now;
        look_by(s, s->now);
    }
    buf_release(&value);
}

bool reaper_sweep_key(struct shard *s, struct replica *r,
                      const struct layout_deadline *line, struct effects *fx)
{
    struct operation o = {.op = OP_SWEEP, .argument = r->applied};
    struct buf value = {0};
    uint64_t unused;
    bool ok;

    if (!r->raft || !may_sweep(s, r, &unused))
        return false;
    /* Without a wake-up: a second sweep of the key could abort an EXEC. */
    listen_until(r, instant_add(s->now, MS(READER_MS)));
    sweep_begin(&value);
    sweep_add(&value, &(struct sweep_line){*line, SWEEP_UNKNOWN});
    o.value = buf_slice(&value);
    ok = propose_own(s, r, &o, RECEIVER_NONE, fx);
    buf_release(&value);
    return ok;
}

/* Stale lines go; then on to the next ones, when that is applied. */
static void on_walked(struct shard *s, struct replica *r,
                      const struct event *e, struct effects *fx)
{
    struct expiry *x = &r->machine.expiry;
    unsigned alive;
    uint64_t clock_ms = s->now.ms;
    bool ok = r->raft && may_walk(s, r, &clock_ms) &&
              propose_sweep(s, r, e, true, &alive, fx);

    expiry_walked(x, ok ? alive : 0, ok ? &e->due.next : NULL);
    r->jobs->reaper.walk_at = instant_add(s->now, MS(CLEANUP_MS));
    if (!x->in_flight)
        look_by(s, grid(s, clock_ms, 0));
}

/* The next such look begins when half of the covered time has passed. */
static void on_filled(struct shard *s, struct replica *r, const struct event *e)
{
    struct expiry *x = &r->machine.expiry;
    struct group_reaper *g = &r->jobs->reaper;
    uint64_t before = x->soon.covered, clock_ms = r->applied_clock_ms;

    (void)timekeeper_stamp(s, r, &clock_ms);
    expiry_looked_ahead(x, e->due.keys, e->due.next);
    g->filled = e->due.n;
    if (x->soon.covered > before) {
        uint64_t left = MAX_OF(x->soon.covered, clock_ms) - clock_ms;
        g->fill_at = instant_add(s->now, MS(MIN_OF(left, FILL_AHEAD_MS) / 2));
    }
    look_by(s, s->now);
}

/* Adapts the interval so that its lines fit into one sweep, because clients'
 * writes would wait behind several. */
static void caught_up(struct group_reaper *g, unsigned lines)
{
    if (g->backlog)
        g->halved += g->halved < HALVED_MAX;
    else if (g->halved && lines < SWEEP_LINES_MAX / 3)
        g->halved--;
    g->backlog = false;
}

static void on_looked(struct shard *s, struct replica *r, const struct event *e,
                      struct effects *fx)
{
    struct expiry *x = &r->machine.expiry;
    struct group_reaper *g = &r->jobs->reaper;
    uint64_t clock_ms;
    unsigned unused;
    bool proposed;

    expiry_looked(x, e->due.n, e->due.next);
    proposed = e->due.n && r->raft && may_sweep(s, r, &clock_ms) &&
               propose_sweep(s, r, e, false, &unused, fx);
    /* More of it at once; on the grid what is not due yet, or for what there
     * was no room. */
    if (g->sweeping)
        g->look_at = s->now;
    if (proposed && (e->due.n == SWEEP_LINES_MAX ||
                     e->due.keys.size >= SWEEP_BYTES_MAX)) {
        g->backlog = true;
        look_by(s, s->now);
        return;
    }
    if (proposed) {
        expiry_proposed_all(x, g->until_ms);
        g->look_at = grid(s, clock_ms, 0);
    }
    caught_up(g, e->due.n);
    reaper_applied(s, r);
}

void reaper_on_due(struct shard *s, const struct event *e, struct effects *fx)
{
    struct replica *r = shard_find(s, e->due.group);
    struct expiry *x = r ? &r->machine.expiry : NULL;
    struct group_reaper *g = r ? &r->jobs->reaper : NULL;
    bool walking = r && g->walking, filling = r && g->filling;

    if (!r || !x->looking)
        return;
    g->walking = g->filling = false;
    if (e->due.status != STATUS_OK) {
        expiry_looked(x, 1, slice_of("", 0)); /* as if nothing was learned */
        if (e->due.status == STATUS_STALLED) {
            g->look_at = instant_add(s->now, MS(STALLED_MS));
            look_by(s, g->look_at);
        } else if (replica_tolerates(s, r, e->due.status)) {
            g->look_at = instant_add(s->now, MS(DAMAGED_MS));
            look_by(s, g->look_at);
        } else if (r->raft) {
            replica_unreadable(s, r, e->due.status, "the store cannot be read",
                               fx);
        }
        g->walk_at = g->look_at;
        return;
    }
    if (walking)
        on_walked(s, r, e, fx);
    else if (filling)
        on_filled(s, r, e);
    else
        on_looked(s, r, e, fx);
}

void reaper_swept(struct shard *s, uint32_t group, bool ok)
{
    struct replica *r = shard_find(s, group);

    if (!r)
        return;
    expiry_swept(&r->machine.expiry, ok);
    look_by(s, ok ? s->now : instant_add(s->now, MS(GRID_MS)));
}

void reaper_role(struct shard *s, struct replica *r)
{
    expiry_deposed(&r->machine.expiry);
    r->jobs->reaper.look_at = s->now;
    look_by(s, s->now);
    reaper_map(s);
}

/* ---- dropped keyspaces ---- */

static bool told_purged(const struct cluster_map *map, uint32_t keyspace,
                        uint32_t group)
{
    for (unsigned i = 0; i < map->n_purged; i++)
        if (map->purged[i].keyspace == keyspace &&
            map->purged[i].group == group)
            return true;
    return false;
}

static void purge(struct shard *s, struct replica *r, uint32_t keyspace,
                  struct effects *fx)
{
    struct buf value = {0};

    if (keyspaces_is_purged(&r->machine.keyspaces, keyspace)) {
        struct keyspace_change c = {.action = KEYSPACE_PURGED,
                                    .keyspace = keyspace, .group = r->group};
        struct operation o = {.op = OP_KEYSPACE, .key = slice_str("-")};
        keyspace_change_encode(&c, &value);
        o.value = buf_slice(&value);
        requests_meta(s, &o, RECEIVER_SPREAD, fx);
    } else {
        struct operation o = {.op = OP_PURGE};
        keyspace_purge_encode(keyspace, &value);
        o.value = buf_slice(&value);
        if (propose_own(s, r, &o, RECEIVER_PURGE, fx))
            log_info("keyspace_purge", "group=%u keyspace=%u", r->group,
                     keyspace);
    }
    buf_release(&value);
}

static void purge_all(struct shard *s, struct effects *fx)
{
    uint64_t unused;

    for (unsigned k = 0; k < s->map->n_keyspaces; k++) {
        uint32_t id = s->map->keyspaces[k].id;
        if (s->map->keyspaces[k].state != KEYSPACE_DROPPING)
            continue;
        for (unsigned i = 0; i < s->n_replicas; i++) {
            struct replica *r = s->replicas[i];
            if (r->raft && r->group && timekeeper_stamp(s, r, &unused) &&
                !told_purged(s->map, id, r->group))
                purge(s, r, id, fx);
        }
        s->jobs->reaper.next_purge = instant_add(s->now, MS(PURGE_EVERY_MS));
    }
}

void reaper_map(struct shard *s)
{
    s->jobs->reaper.next_purge = s->now;
}

void reaper_turn(struct shard *s, struct effects *fx)
{
    struct reaper *x = &s->jobs->reaper;

    if (instant_reached(s->now, x->next_purge)) {
        x->next_purge = INSTANT_NEVER;
        if (!s->stopping)
            purge_all(s, fx);
    }
    if (!instant_reached(s->now, x->next_look))
        return;
    x->next_look = INSTANT_NEVER;
    for (unsigned i = 0; i < s->n_replicas && !s->stopping; i++)
        reap(s, s->replicas[i], fx);
}
