/* asker.c - see asker.h. */
#include "tests/sim/clients/asker.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/call/eval.h"
#include "proto/op/round.h"
#include "tests/sim/rows/rows.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

enum {
    SILENCE_MS = 1000,   /* after the deadline: the answer was lost */
    LONG_MS = 30000,     /* until not_after, at least */
    CALL_TEXT_MAX = 4096,
    CALL_WORDS = 16,
};

/* In the id of a read that is sent right behind a script. */
#define FOLLOWER (UINT64_C(1) << 62)

void asker_init(struct asker *x, struct rows *of, unsigned place,
                const struct asker_kind *kind, void *row, unsigned number,
                struct asker *process)
{
    *x = (struct asker){.of = of, .kind = kind, .row = row,
                        .number = number, .place = place,
                        .process = process ? process : x};
    rng_init(&x->rng, of->clients->c->o.seed * 4096 + place);
    if (process) {
        memcpy(x->session.client, process->session.client,
               sizeof x->session.client);
        return;
    }
    put_u64(x->session.client, rng_next(&x->rng));
    put_u64(x->session.client + 8, place);
}

void asker_release(struct asker *x)
{
    buf_release(&x->bytes);
}

/* ---- time ---- */

static void go(struct cluster *c, struct asker *x);
static void next(struct cluster *c, struct asker *x);

static void wake(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                 bool dropped)
{
    struct asker *x = arg;

    if (dropped || x->out || c->now < x->wake_at)
        return;
    if (x->busy)
        go(x->of->c, x);
    else
        next(c, x);
}

static void again(struct asker *x, uint64_t ms)
{
    x->wake_at = x->of->c->now + ms;
    cluster_later(x->of->c, NULL, ms, wake, x);
}

static void silence(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                    bool dropped)
{
    struct asker *x = arg;

    if (dropped || !x->out || c->now < x->patience)
        return;
    x->out = false; /* its answer may come yet: to nobody */
    x->open = true;
    x->of->count.lost++;
    again(x, 1 + asker_below(x, 50));
}

void asker_run(struct asker *x)
{
    uint64_t ms = x->rest ? x->rest : 1 + asker_below(x, x->of->pause_max);

    x->rest = 0;
    if (!x->busy && x->of->running)
        again(x, ms);
}

static void next(struct cluster *c UNUSED, struct asker *x)
{
    if (!x->of->running)
        return;
    x->kind->next(x);
    asker_run(x);
}

/* ---- asking ---- */

static struct slice keep(struct asker *x, size_t at, struct slice s)
{
    return slice_of(x->bytes.data + at, s.size);
}

static void new_client(struct asker *x)
{
    put_u64(x->session.client, rng_next(&x->rng));
    x->session.sequence = 1;
    x->stamped = false;
}

/* All below what its process waits for; it may say so a little late. */
static void new_sequence(struct asker *x)
{
    uint64_t behind, oldest;
    struct rows *r = x->of;

    if (x->kind->momentary) {
        new_client(x);
        return;
    }
    behind = asker_below(x, 4);
    x->session.sequence = oldest = ++x->process->given;
    for (unsigned i = 0; i < r->n; i++)
        if (r->asker[i].process == x->process && r->asker[i].busy)
            oldest = MIN_OF(oldest, r->asker[i].session.sequence);
    x->session.acknowledged = oldest > behind ? oldest - behind : 0;
    x->stamped = false;
}

/* It names a group, not a key; what comes back has no clock or version. */
static bool is_of_group(enum op op)
{
    return op == OP_SCAN || op == OP_BACKUP || op == OP_ARCHIVE;
}

static bool crosses(const struct asker *x)
{
    return x->of->c->o.across && x->kind->crosses && round_supports(&x->o);
}

static unsigned heard_of(const struct asker *x, uint32_t group, enum op op)
{
    if (x->o.flags & OPERATION_ANY_GROUP && x->kind == &row_flushes.asker)
        return HEARD_FLUSH_COORDINATOR;
    if (x->o.flags & OPERATION_ANY_GROUP)
        return x->keyspace.size ? HEARD_OTHER_COORDINATOR : HEARD_COORDINATOR;
    if (!x->of->slots_move || !group)
        return group;
    if (is_of_group(op))
        return HEARD_IN_PAGES + group;
    return x->kind->together ? HEARD_TOGETHER : group;
}

/* A request of its own: answers to earlier ones do not count. */
static void begin(struct asker *x)
{
    x->id++;
    x->open = x->twice = false;
    x->first.known = false;
    x->heard = heard_of(x, x->group, x->o.op);
    x->floor_clock = x->of->heard[x->heard].clock;
    x->floor_index = x->of->heard[x->heard].index;
    /* Not while waits are judged: a write that expires has to queue twice. */
    x->fleeting = !asker_below(x, 12) && !x->of->deadline_ms;
    new_sequence(x);
    again(x, 1);
}

/* By any node's map, which may be an old one. No keyspace of such a row has
 * keys that live together, so all have the slots of "default". */
static void choose_route(struct asker *x)
{
    const struct cluster *c = x->of->c;
    const struct cluster_map *map = c->nodes[asker_below(x, c->o.nodes)].map;
    uint64_t chance = asker_below(x, 8);

    if (x->o.op == OP_EVAL)
        x->o.argument |= EVAL_MAY_CROSS;
    if (!chance || (chance > 1 && map && round_is_needed(map->owner, 0, &x->o)))
        x->o.flags |= OPERATION_ANY_GROUP;
}

void asker_ask(struct asker *x, uint32_t group, const struct operation *o)
{
    asker_ask_in(x, slice_of(NULL, 0), true, group, o);
}

void asker_ask_in(struct asker *x, struct slice keyspace, bool exists,
                  uint32_t group, const struct operation *o)
{
    size_t key = o->key.size, value = o->value.size;

    buf_clear(&x->bytes);
    buf_append(&x->bytes, o->key.data, key);
    buf_append(&x->bytes, o->value.data, value);
    buf_append(&x->bytes, o->if_value.data, o->if_value.size);
    x->o = *o;
    x->o.key = keep(x, 0, o->key);
    x->o.value = keep(x, key, o->value);
    x->o.if_value = keep(x, key + value, o->if_value);
    x->keyspace = keyspace;
    x->exists = exists;
    x->group = group;
    x->busy = true;
    x->began = x->of->c->now;
    x->attempts = 0;
    x->last = STATUS_OK;
    if (crosses(x))
        choose_route(x);
    begin(x);
}

static void add_call(struct buf *calls, const char *format, va_list args)
{
    struct slice words[CALL_WORDS] = {{0}};
    char text[CALL_TEXT_MAX], *rest;
    struct buf value = {0};
    struct operation o;
    uint32_t n = 0;

    vsnprintf(text, sizeof text, format, args);
    for (char *word = strtok_r(text, " ", &rest); word && n < CALL_WORDS;
         word = strtok_r(NULL, " ", &rest))
        words[n++] = slice_str(word);
    call_encode(&(struct call_words){call_kind_named(words[0]), words, n}, 0,
                &value, &o);
    operation_encode(&o, calls);
    buf_release(&value);
}

void asker_add_call(struct buf *calls, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add_call(calls, format, args);
    va_end(args);
}

void asker_call(struct asker *x, uint32_t group, uint32_t flags,
                const char *format, ...)
{
    struct buf call = {0};
    struct operation o;
    struct reader in;
    va_list args;

    va_start(args, format);
    add_call(&call, format, args);
    va_end(args);
    in = reader_of(buf_slice(&call));
    if (operation_decode(&in, &o) != STATUS_OK)
        rows_fail(x, "a call that cannot be read");
    o.flags |= flags;
    asker_ask(x, group, &o);
    buf_release(&call);
}

/* Mostly who leads, as far as was heard. */
static struct sim_node *choose(struct asker *x)
{
    struct cluster *c = x->of->c;
    struct sim_node *n = NULL;

    if (waits_are_bounded(&x->of->waits))
        return waits_node(&x->of->waits, x->place);
    if (x->attempts < 3 && asker_below(x, 4))
        n = cluster_node(c, x->of->heard[x->heard].leader);
    if (!n)
        n = &c->nodes[asker_below(x, c->o.nodes)];
    return n->up && n->map && n->paused_until <= c->now ? n : NULL;
}

static void stamp(struct asker *x, const struct sim_node *n)
{
    struct heard *h = &x->of->heard[x->heard];
    uint64_t now = h->clock ? h->clock + (x->of->c->now - h->at)
                            : shard_clock(n->loops[0].shard);

    x->session.not_after = now + (x->fleeting
                                      ? 100 + asker_below(x, 900)
                                      : LONG_MS + asker_below(x, 200000));
    x->stamped = true;
}

/* Who leads the key's group, and what an entry would be stamped with there
 * now. */
static struct sim_node *leading(const struct asker *x, uint64_t *stamp)
{
    struct cluster *c = x->of->c;
    uint32_t group = rows_owner(x->of, 0, x->o.key);

    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[i];
        const struct replica *r;
        int64_t offset;
        if (!n->up || !n->map || n->paused_until > c->now)
            continue;
        r = shard_find(loop_of(n, group)->shard, group);
        if (!group || !r || !r->raft || r->role != GROUP_LEADER ||
            !timekeeper_offset(loop_of(n, group)->shard, r, &offset))
            continue;
        *stamp = clock_peek(&r->clock, cluster_clock(c, n), offset);
        return n;
    }
    return NULL;
}

/* Asked for at the last moment. */
struct moment {
    struct asker *of;
    uint32_t generation;
    instant deadline;
};

static void send(struct asker *x, struct sim_loop *l, instant deadline)
{
    struct request q = {.keyspace = x->keyspace, .operation = x->o,
                        .deadline = deadline};

    if (operation_is_write(x->o.op))
        q.session = x->session;
    if (q.session.sequence && x->attempts == 1 && !x->open && x->id % 4) {
        q.session.chained = q.session.only_attempt = true;
        x->only_attempt = x->generation;
    }
    q.from = (struct origin){
        .conn = (uint64_t)x->generation << 32 | x->place, .id = x->id};
    loop_request(x->of->c, l, &q);
    if (x->o.op != OP_EVAL || !(x->o.argument & EVAL_MAY_CROSS) || x->o.flags ||
        !x->out /* the node has crashed */ || asker_below(x, 4))
        return;
    /* The script may yet write this key, so the read has to wait for it. */
    q.operation = (struct operation){
        .op = OP_GET, .key = rows_key(x->of, rows_group(x), "follower")};
    q.session = (struct session){0};
    q.from.id |= FOLLOWER;
    loop_request(x->of->c, l, &q);
}

/* The first has had its turn: this one is in another entry. */
static void send_again(struct cluster *c UNUSED, struct sim_loop *l, void *arg,
                       bool dropped)
{
    struct moment *m = arg;
    struct asker *x = m->of;

    if (!dropped && x->out && x->generation == m->generation) {
        x->twice = true;
        send(x, l, m->deadline);
    }
    free(m);
}

static void send_twice(struct asker *x, struct sim_loop *l, instant deadline)
{
    struct moment *m = xmalloc(sizeof *m);

    *m = (struct moment){x, x->generation, deadline};
    send(x, l, deadline);
    cluster_later(x->of->c, l, 0, send_again, m);
}

/* Gives whom to ask, or NULL. */
static struct sim_node *at_the_last_moment(struct asker *x)
{
    uint64_t stamp;
    struct sim_node *n = leading(x, &stamp);

    if (n && !x->stamped) {
        x->session.not_after = stamp;
        x->stamped = x->open = true;
    }
    return n;
}

static void go(struct cluster *c, struct asker *x)
{
    bool write = operation_is_write(x->o.op);
    bool momentary = write && x->kind->momentary;
    struct sim_node *n = momentary ? at_the_last_moment(x) : choose(x);
    uint64_t ms = x->of->deadline_ms ? x->of->deadline_ms
                                     : 300 + asker_below(x, 1500);
    struct sim_loop *l;
    instant deadline;

    x->attempts++;
    if (!n) {
        again(x, 20);
        return;
    }
    x->of->count.retries += x->attempts > 1;
    /* If these only read, a standby caches their reply with its own clock. */
    if (x->of->read_only &&
        (x->o.op == OP_TRANSACT || x->o.op == OP_EXEC || x->o.op == OP_EVAL))
        x->floor_clock = 0;
    x->generation++;
    x->out = true;
    x->twice = false;
    x->at = n->place;
    x->patience = c->now + ms + SILENCE_MS;
    if (write && !x->stamped)
        stamp(x, n);
    deadline = instant_add(cluster_clock(c, n), MS(ms));
    cluster_later(c, NULL, ms + SILENCE_MS, silence, x);
    l = momentary ? loop_of(n, rows_owner(x->of, 0, x->o.key))
                  : &n->loops[x->place % n->n_loops];
    if (momentary)
        send_twice(x, l, deadline);
    else
        send(x, l, deadline);
}

/* ---- being answered ---- */

[[noreturn]] static void bad(const struct asker *x, const struct reply *r,
                             const char *what)
{
    cluster_fail(x->of->c,
                 "%s: asker %u (op %d, sequence %" PRIu64 ", group %u, key "
                 "%.*s) was told %s, version %" PRIu64 ", clock %" PRIu64
                 ": %s",
                 rows_name(x), x->place, (int)x->o.op, x->session.sequence,
                 x->group, (int)MIN_OF(x->o.key.size, (size_t)40),
                 (const char *)x->o.key.data, status_name(r->status),
                 r->version, r->clock, what);
}

/* Returns true if the reply may come from no entry. It is then not cached, and
 * its clock is the leader's own. */
static bool may_be_unlogged(const struct asker *x, const struct reply *r)
{
    if (x->o.op == OP_LOOK)
        return x->o.flags & OPERATION_ANY_GROUP;
    return x->only_attempt == x->generation &&
           (r->status != STATUS_OK || !r->version);
}

/* Every answer to a write is that of its first execution. */
static void same_as_first(struct asker *x, const struct reply *r)
{
    struct first_answer *f = &x->first;
    uint64_t value =
        r->has_value ? 1 + XXH3_64bits(r->value.data, r->value.size) : 0;

    if (r->status == STATUS_WRONG_VERSION && !r->clock)
        return; /* of no execution: a door has not heard of the level */
    if (may_be_unlogged(x, r))
        return;
    if (!f->known) {
        *f = (struct first_answer){true,        r->status, r->version,
                                   r->argument, r->clock,  value};
        return;
    }
    x->of->count.repeated++;
    if (f->status != r->status || f->version != r->version ||
        f->argument != r->argument || f->clock != r->clock ||
        f->value != value)
        bad(x, r, "another answer than the first one");
}

/* Nothing that was heard before it was asked lies behind it. */
static void not_before_it_was_asked(struct asker *x, const struct reply *r)
{
    bool write = operation_is_write(x->o.op);

    if (is_of_group(x->o.op) || x->o.flags & OPERATION_STALE)
        return;
    if (r->clock < x->floor_clock &&
        !(x->o.flags & OPERATION_ANY_GROUP && may_be_unlogged(x, r)))
        bad(x, r, "the group clock went back");
    /* A coordinator may extend the session of a long round (staging.h). */
    if (write && r->clock > x->session.not_after &&
        !(x->kind == &row_renames.asker && x->of->c->now - x->began > 15000))
        bad(x, r, "executed after its not_after");
    if (write && x->o.op != OP_EXPIRE && x->o.op != OP_KEYSPACE &&
        r->status == STATUS_OK && !r->repeated &&
        r->version && r->version >> 10 <= x->floor_index)
        bad(x, r, "ordered before what was heard when it was asked");
}

static void finish(struct asker *x, const struct reply *r)
{
    struct heard *h = &x->of->heard[x->heard];

    if (r->status != STATUS_EXPIRED && r->status != STATUS_NO_KEYSPACE &&
        r->status != STATUS_WRONG_VERSION &&
        r->status != STATUS_TOO_LARGE) { /* a door or a leader said so */
        not_before_it_was_asked(x, r);
        rows_heard(x, may_be_unlogged(x, r)
                          ? &(struct reply){.version = r->version}
                          : r);
        if (!is_of_group(x->o.op))
            h->leader = x->of->c->nodes[x->at].id;
    }
    cluster_say(x->of->c,
                "%s: asker %u, sequence %" PRIu64 ", op %d%s of %.*s since "
                "%" PRIu64 ": %s, version %" PRIu64 ", clock %" PRIu64,
                rows_name(x), x->place, x->session.sequence, (int)x->o.op,
                x->o.flags & OPERATION_ANY_GROUP ? " across" : "",
                (int)MIN_OF(x->o.key.size, (size_t)40),
                (const char *)x->o.key.data, x->began, status_name(r->status),
                r->version, r->clock);
    waits_note(&x->of->waits, x->of->c,
               x->o.flags & OPERATION_ANY_GROUP ? WAIT_TRANSACTION
               : operation_is_write(x->o.op)    ? WAIT_WRITE
                                                : WAIT_READ,
               x->place, x->began);
    x->busy = x->out = false;
    rows_count(x, r->status);
    x->kind->told(x, r);
    asker_run(x);
}

/* It was certainly not executed, and never will be: the next sequence. */
static void too_late(struct asker *x, const struct reply *r)
{
    if (x->open) {
        x->of->count.expired++;
        finish(x, &(struct reply){.status = STATUS_EXPIRED});
        return;
    }
    rows_heard(x, &(struct reply){.clock = r->clock});
    x->fleeting = false;
    x->of->count.restamped++;
    new_sequence(x);
    again(x, 1);
}

static void refused(struct asker *x, const struct reply *r)
{
    x->last = r->status;
    switch (r->status) {
    case STATUS_UNKNOWN:
        x->open = true;
        break;
    case STATUS_NOT_LEADER:
    case STATUS_UNAVAILABLE:
    case STATUS_BUSY:
    case STATUS_TIMEOUT:
    case STATUS_DISK_FULL:
    case STATUS_MOVED: /* a door had a wrong map */
    case STATUS_WRONG_VERSION: /* see outcome() */
        break;
    case STATUS_READONLY:
        if (x->of->c->peer == x->of->c)
            bad(x, r, "the cluster has always been the primary");
        break;
    default:
        bad(x, r, "that is no answer to this");
    }
    if (r->hint_node && r->hint_group < CLUSTER_GROUPS_MAX)
        x->of->heard[r->hint_group].leader = r->hint_node;
    cluster_say(x->of->c, "asker %u is refused: %s", x->place,
                status_name(r->status));
    if (waits_are_bounded(&x->of->waits))
        again(x, WAITS_RETRY_MS);
    else
        again(x, 5 + asker_below(x, MIN_OF(x->attempts, 8u) * 40ul));
}

static bool outcome(const struct asker *x, enum status st)
{
    if (st == STATUS_NO_KEYSPACE && x->keyspace.size)
        return false; /* any node may say so, of a request that is executed */
    if (st == STATUS_WRONG_VERSION && x->of->c->o.across)
        return false; /* a node that joins has not heard of the level yet */
    if (st == STATUS_INVALID) /* the group is not in that node's map */
        return is_of_group(x->o.op) && x->of->c->o.regroups;
    return status_retry(st) == RETRY_NO;
}

/* Handles a reply from a cluster that may not have been the primary. */
static void discard(struct asker *x, const struct reply *r, bool current)
{
    if ((x->o.op == OP_INCR || x->o.op == OP_SET) && outcome(x, r->status))
        same_as_first(x, r);
    x->open |= status_retry(r->status) != RETRY_SAFE;
    x->last = r->status;
    if (!current)
        return;
    x->out = false;
    again(x, 20 + asker_below(x, 300));
}

void asker_replied(struct asker *x, struct sim_node *n, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    bool write = operation_is_write(x->o.op);
    bool current = e->reply.to.conn >> 32 == x->generation && x->out;

    if (e->reply.to.id & FOLLOWER && current && r->status == STATUS_NOT_FOUND)
        bad(x, r, "a read has overtaken its script");
    if (e->reply.to.id != x->id || !x->busy)
        return; /* to one that has been answered */
    if (e->reply.op != x->o.op &&
        (!is_of_group(x->o.op) || e->reply.op != OP_SCAN)) /* it is read so */
        bad(x, r, "an answer to something else");
    if (!current && e->reply.to.conn >> 32 == x->only_attempt)
        return;
    if (x->of->read_only || e->reply.to.conn >> 32 <= x->lost_generation) {
        discard(x, r, current);
        return;
    }
    if (!current && (!write || !outcome(x, r->status)))
        return;
    x->out = false;
    if (r->status == STATUS_STALE_REQUEST)
        bad(x, r, "it never said that it had the answer");
    if (write && outcome(x, r->status)) {
        same_as_first(x, r);
        if (x->twice && current) { /* the other one is the same */
            x->twice = false;
            x->out = true;
            return;
        }
        if (!waits_are_bounded(&x->of->waits) &&
            !asker_below(x, 25)) { /* the answer gets lost */
            x->open = true;
            x->of->count.lost++;
            again(x, 1 + asker_below(x, 200));
            return;
        }
    }
    if (current)
        x->at = n->place;
    if (r->status == STATUS_CROSS_GROUP && crosses(x) && !x->o.flags) {
        x->o.flags = OPERATION_ANY_GROUP;
        begin(x);
    } else if (outcome(x, r->status) ||
               (r->status == STATUS_NO_KEYSPACE && !x->exists)) {
        finish(x, r);
    } else if (round_is_refusal(&r->operation)) { /* until the clocks agree */
        refused(x, &(struct reply){.status = STATUS_UNAVAILABLE});
    } else if (write && (r->status == STATUS_EXPIRED ||
                         r->status == STATUS_INVALID)) {
        too_late(x, r);
    } else {
        refused(x, r);
    }
}

void asker_died(struct asker *x, const struct sim_node *n)
{
    if (!x->out || x->at != n->place)
        return;
    x->out = false;
    x->open = true;
    again(x, 1 + asker_below(x, 100));
}
