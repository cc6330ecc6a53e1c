/* block.c - see block.h.
 *
 * Answers to waits and timers only note what has happened, and put the block in
 * line; the turn does what follows. */
#include "node/front/redis/commands/block.h"

#include <stdlib.h>
#include <xxhash.h>

#include "node/front/redis/across.h"
#include "node/front/redis/answer.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/block_args.h"
#include "proto/op/await.h"

enum {
    AGAIN_MS = 50,      /* after a refusal; longer after many, ... */
    AGAIN_MAX_MS = 500, /* ... and if there are too many waits */
    ID_SIZE = 42,       /* of a stream's entry: two numbers and a dash */
    NO_KEY = -1,
};

enum phase { PHASE_ENDS, PHASE_TRYING, PHASE_WAITING, PHASE_TAKING };
enum wait_state { WAIT_UNASKED, WAIT_ASKED, WAIT_WOKEN };
enum ending { ENDING_NONE, ENDING_TIMEOUT, ENDING_ERROR, ENDING_DROPPED };

struct block_key {
    struct await await;
    enum wait_state state;
    instant again;    /* of UNASKED: not before */
    instant stood;    /* when a wait last ended that was not refused at once */
    uint64_t woken;   /* its number among those that were */
    uint64_t version; /* of the key then */
    bool known;       /* a leader may have it: it has to be told of the end */
    char id[ID_SIZE];
};

struct redis_block {
    struct redis_cmd *cmd;
    TAILQ_ENTRY(redis_block) in_line;
    bool is_in_line;
    uv_timer_t *timer;         /* NULL: it has not waited yet */
    instant ends;
    enum phase phase;
    enum ending ending;
    bool apart;                /* TRYING: key by key */
    bool takes_whole;          /* TAKING: from any key, as groups wake it in
                                  no order */
    uint32_t at;               /* the key that the call is for */
    uint64_t wakings;

    struct slice *words;       /* in the command's `keep`, and ids of keys */
    struct call_words call;
    struct block_args plan;
    struct operation op;       /* that is asked for; its value is ... */
    struct buf value;
    struct redis_spread spread; /* ... of its keys */
    enum status status;        /* of the last one, and ... */
    struct buf answer;
    struct block_key keys[];
};

static struct redis *door_of(const struct redis_block *b)
{
    return b->cmd->client->door;
}

static struct slice *id_of(struct redis_block *b, uint32_t i)
{
    return &b->words[b->plan.first + b->plan.n + i];
}

/* ---- waits ---- */

static void put_in_line(struct redis_block *b)
{
    if (!b->is_in_line)
        TAILQ_INSERT_TAIL(&door_of(b)->blocks, b, in_line);
    b->is_in_line = true;
    redis_hurry(door_of(b));
}

static void send_await(struct redis_block *b, const struct await *a,
                       uint32_t tag)
{
    const struct redis_client *c = b->cmd->client;
    char keyspace[REDIS_KEYSPACE_SIZE];
    uint8_t room[AWAIT_BYTES];
    instant now = node_now();
    const struct request q = {
        .from = {origin_conn(c->generation, c->place, DOOR_REDIS),
                 redis_cmd_id(b->cmd), tag},
        .keyspace =
            redis_keyspace_in(door_of(b)->l, b->cmd->database, keyspace),
        .operation = await_encode(a, room),
        .deadline = instant_add(now, MS(AWAIT_MS))};

    redis_hurry(c->door);
    authorize_own(c->door->l, &q, now); /* it was allowed the call */
}

/* Nothing was ever written there: that shows in the map, and costs nothing. */
static bool lacks_database(const struct redis_block *b)
{
    char name[REDIS_KEYSPACE_SIZE];

    return authorize_keyspace(door_of(b)->l,
                              redis_keyspace_in(door_of(b)->l, b->cmd->database,
                                                name)) ==
           RIGHTS_NO_KEYSPACE;
}

static void ask(struct redis_block *b, uint32_t i, instant now)
{
    struct block_key *k = &b->keys[i];

    if (lacks_database(b)) {
        k->again = instant_add(now, MS(AGAIN_MS));
        if (b->plan.group) /* it existed for the first attempt */
            b->ending = ENDING_DROPPED;
        return;
    }
    k->state = WAIT_ASKED;
    k->known = true;
    send_await(b, &k->await, REDIS_TAG_AWAIT + i);
}

/* All who wait ask again while a group has no leader: the longer that lasts,
 * the less often. */
static void refused(struct block_key *k, enum status why, instant now)
{
    uint64_t ms;

    if (instant_since(now, k->again).ms > AGAIN_MAX_MS || !k->stood.ms)
        k->stood = now;
    ms = MIN_OF(AGAIN_MS + instant_since(now, k->stood).ms / 8,
                (uint64_t)AGAIN_MAX_MS);
    k->again = instant_add(now, MS(why == STATUS_BUSY      ? AGAIN_MAX_MS
                                   : why == STATUS_TIMEOUT ? 0
                                                           : ms));
    k->state = WAIT_UNASKED;
    if (why != STATUS_TIMEOUT)
        k->await.after = 0; /* its database may be made anew, elsewhere */
}

void redis_block_answered(struct redis *d, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    struct redis_cmd *cmd = redis_cmd_of(d, e->reply.to.id);
    struct redis_block *b = cmd ? cmd->client->block : NULL;
    struct block_key *k;

    if (!b || b->cmd != cmd)
        return;
    k = &b->keys[e->reply.to.tag - REDIS_TAG_AWAIT];
    k->state = WAIT_WOKEN;
    k->woken = ++b->wakings;
    k->version = r->version;
    if (r->status != STATUS_OK)
        refused(k, r->status, node_now());
    put_in_line(b);
}

/* ---- the end ---- */

static void on_timer_closed(uv_handle_t *h)
{
    free(h);
}

static void release(struct redis_cmd *cmd)
{
    struct redis_block *b = cmd->state;
    struct redis *d = door_of(b);

    cmd->client->block = NULL;
    if (b->is_in_line)
        TAILQ_REMOVE(&d->blocks, b, in_line);
    if (b->timer) {
        uv_close((uv_handle_t *)b->timer, on_timer_closed);
        d->blocked--;
        atomic_fetch_sub(&d->l->node->redis_blocked, 1);
    }
    for (uint32_t i = 0; i < b->plan.n; i++) {
        struct await over = b->keys[i].await;
        over.kind = AWAIT_OVER;
        if (b->keys[i].known && !lacks_database(b))
            send_await(b, &over, REDIS_TAG_NOBODY);
    }
    free(b->words);
    buf_release(&b->value);
    buf_release(&b->answer);
}

/* It has found nothing. One that has gone is told nothing, as by Redis. */
static void end_empty(struct redis_block *b)
{
    struct redis_cmd *cmd = b->cmd;
    struct buf *out;

    cmd->muted |= cmd->client->ending && !b->ending;
    out = redis_begin(cmd);
    if (b->ending == ENDING_ERROR)
        redis_error(out, "UNBLOCKED client unblocked via CLIENT UNBLOCK");
    else if (b->ending == ENDING_DROPPED)
        redis_error(out, "NOGROUP the stream's keyspace was dropped");
    else
        redis_no_array(out, cmd->protocol);
    redis_end(cmd);
}

bool redis_is_blocked(const struct redis_client *c)
{
    return c->block && c->block->timer;
}

static bool has_gone(const struct redis_client *c)
{
    return conn_peer_has_ended(c->conn) ||
           (c->over_http && !conn_closing(c->conn) &&
            (conn_closing(c->gateway.client) ||
             conn_peer_has_ended(c->gateway.client)));
}

bool redis_block_is_forsaken(struct redis_client *c)
{
    if (!c->block)
        return false;
    if (!c->ending && has_gone(c))
        redis_farewell(c, NULL);
    return c->ending || conn_closing(c->conn);
}

void redis_block_leave(struct redis_client *c)
{
    if (redis_is_blocked(c))
        put_in_line(c->block);
}

bool redis_block_end(struct redis_client *c, bool error)
{
    if (!redis_is_blocked(c) || c->block->ending)
        return false;
    c->block->ending = error ? ENDING_ERROR : ENDING_TIMEOUT;
    put_in_line(c->block);
    return true;
}

/* ---- calls ---- */

static bool add_key(void *arg, struct slice key)
{
    struct redis_block *b = arg;

    redis_spread_add(b->cmd->client, &b->spread, key);
    return !b->spread.several;
}

static void prepare(struct redis_block *b, const struct call_words *w)
{
    buf_clear(&b->value);
    call_encode(w, (uint32_t)rng_next(&door_of(b)->rng), &b->value, &b->op);
    b->spread = (struct redis_spread){0};
    operation_keys(&b->op, add_key, b);
    b->cmd->crosses = b->spread.several;
}

static void prepare_one(struct redis_block *b, uint32_t i)
{
    struct slice room[BLOCK_ONE_WORDS_MAX];
    const struct call_words w = block_args_one(&b->call, &b->plan, i, room);

    b->at = i;
    prepare(b, &w);
}

static bool may_go_apart(const struct redis_block *b)
{
    return b->plan.takes && b->plan.n > 1 && !b->apart;
}

/* Are its keys of several groups, as far as the map tells? */
static bool is_spread(const struct redis_block *b)
{
    const struct loop *l = door_of(b)->l;
    const uint32_t *owner = shard_map(l->shard)->owner;
    unsigned database = b->cmd->database;

    if (lacks_database(b))
        return false;
    for (uint32_t i = 1; i < b->plan.n; i++)
        if (owner[redis_slot(l, database, b->keys[i].await.key)] !=
            owner[redis_slot(l, database, b->keys[0].await.key)])
            return true;
    return false;
}

/* The last entry of the next stream, from `i` on, whose id is "$"; behind the
 * last one the call itself. */
static void prepare_first(struct redis_block *b, uint32_t i)
{
    for (; !b->plan.takes && !b->plan.group && i < b->plan.n; i++) {
        const struct slice words[] = {
            slice_str("xrevrange"), b->keys[i].await.key, slice_str("+"),
            slice_str("-"),         slice_str("COUNT"),   slice_str("1")};
        if (!slice_equal(*id_of(b, i), slice_str("$")))
            continue;
        b->at = i;
        prepare(b, &(struct call_words){call_kind(CALL_XREVRANGE), words,
                                        ARRAY_LEN(words)});
        return;
    }
    b->phase = PHASE_TRYING;
    b->apart = may_go_apart(b) && is_spread(b);
    b->takes_whole =
        b->apart && redis_is_atomic(door_of(b)->l, b->cmd->database);
    b->apart &= !b->takes_whole;
    if (b->apart)
        prepare_one(b, 0);
    else
        prepare(b, &b->call);
}

static void part_of(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    const struct redis_block *b = cmd->state;

    (void)i;
    *o = b->op;
}

/* Does the command go on, though its call was not executed? */
static bool bears(const struct redis_block *b, enum status why)
{
    if (b->phase == PHASE_TRYING)
        return why == STATUS_CROSS_GROUP && may_go_apart(b);
    return b->phase == PHASE_TAKING &&
           (redis_was_not_executed(why) || why == STATUS_CANCELLED);
}

static bool gather(struct redis_cmd *cmd, uint32_t part,
                   const struct operation_reply *r)
{
    struct redis_block *b = cmd->state;

    (void)part;
    b->status = r->status;
    buf_clear(&b->answer);
    if (b->phase == PHASE_TAKING)
        cmd->client->in_vain = (instant){0}; /* it has not waited */
    if (r->status == STATUS_TOO_LARGE) /* fails like the nonblocking form */
        return redis_answer_call(cmd, r, &cmd->gathered);
    if (r->status != STATUS_OK)
        return bears(b, r->status);
    buf_append(&b->answer, r->value.data, r->value.size);
    /* By the order of the log, which is the same for all doors. */
    for (uint32_t i = b->apart ? b->at : 0;
         b->phase == PHASE_TRYING && i < b->plan.n; i++)
        b->keys[i].await.since = r->clock;
    /* XREADGROUP writes even if it finds nothing; that must not wake it. */
    if (b->plan.group && b->phase == PHASE_TAKING)
        b->keys[b->at].version = MAX_OF(b->keys[b->at].version, r->version);
    else if (b->plan.group && !cmd->crosses)
        for (uint32_t i = 0; i < b->plan.n; i++)
            b->keys[i].await.after = r->version;
    return true;
}

/* The id in an answer of XREVRANGE; false: it is an error. */
static bool take_id(struct redis_block *b)
{
    struct reader r = reader_of(buf_slice(&b->answer));
    char *id = b->keys[b->at].id;
    struct answer_item x;

    if (answer_read(&r, &x) != STATUS_OK || x.kind != ANSWER_ARRAY)
        return false;
    *id_of(b, b->at) = slice_str("0-0");
    if (x.n && answer_read(&r, &x) == STATUS_OK &&
        answer_read(&r, &x) == STATUS_OK && x.kind == ANSWER_BYTES &&
        x.bytes.size <= ID_SIZE) {
        memcpy(id, x.bytes.data, x.bytes.size);
        *id_of(b, b->at) = slice_of(id, x.bytes.size);
    }
    return true;
}

/* Only XREADGROUP and moves report that a key has changed its type. */
static bool has_found(const struct redis_block *b)
{
    static const char wrong[] = "WRONGTYPE";
    struct reader r = reader_of(buf_slice(&b->answer));
    struct answer_item x;

    if (b->status != STATUS_OK)
        return false;
    if (answer_read(&r, &x) != STATUS_OK)
        return true;
    if (x.kind == ANSWER_ERROR && b->phase == PHASE_TAKING &&
        !b->plan.moves && !b->plan.group)
        return x.bytes.size < sizeof wrong ||
               memcmp(x.bytes.data, wrong, sizeof wrong - 1) != 0;
    return x.kind != ANSWER_NULL && x.kind != ANSWER_NO_ARRAY;
}

static void on_timer(uv_timer_t *t)
{
    put_in_line(t->data);
}

static void begin_waiting(struct redis_block *b)
{
    struct redis *d = door_of(b);

    b->timer = xmalloc(sizeof *b->timer);
    uv_timer_init(d->l->uv, b->timer);
    b->timer->data = b;
    d->blocked++;
    atomic_fetch_add(&d->l->node->redis_blocked, 1);
}

/* Is there another call to try at once? Then it is prepared. */
static bool tries_on(struct redis_block *b)
{
    bool anew = b->status == STATUS_CROSS_GROUP;

    if (b->phase != PHASE_TRYING)
        return false;
    if (!anew && (!b->apart || b->at + 1 == b->plan.n))
        return false;
    if (redis_block_is_forsaken(b->cmd->client))
        return false;
    b->apart = true;
    prepare_one(b, anew ? 0 : b->at + 1);
    return true;
}

static void whole(struct redis_cmd *cmd, enum redis_more *more)
{
    struct redis_block *b = cmd->state;
    struct block_key *k = &b->keys[b->at];

    if (b->phase == PHASE_ENDS ? !take_id(b) : has_found(b))
        return;
    cmd->changed = false;
    redis_hurry(door_of(b));
    *more = REDIS_MORE;
    if (b->phase == PHASE_ENDS) {
        prepare_first(b, b->at + 1);
        return;
    }
    if (tries_on(b))
        return;
    if (b->phase == PHASE_TRYING) {
        begin_waiting(b);
    } else {
        k->state = WAIT_UNASKED;
        k->again = instant_add(node_now(), MS(b->status ? AGAIN_MS : 0));
        if (b->takes_whole && b->answer.size &&
            b->answer.data[0] == ANSWER_ERROR)
            b->takes_whole = false; /* another key has got another type */
        else if (b->status == STATUS_OK)
            k->await.after = k->version;
    }
    b->phase = PHASE_WAITING;
    *more = REDIS_HELD;
    redis_stats_pause(cmd);
    put_in_line(b);
}

static void joined(struct redis_cmd *cmd, struct buf *out)
{
    const struct redis_block *b = cmd->state;

    redis_write_answer(out, cmd->protocol, buf_slice(&b->answer));
}

/* What is refused comes back at once, and waits anew: meanwhile its time may be
 * over, or its client gone. `b` may be gone on return. */
static void take(struct redis_block *b, uint32_t i)
{
    b->phase = PHASE_TAKING;
    b->at = i;
    if (b->takes_whole)
        prepare(b, &b->call);
    else
        prepare_one(b, i);
    b->cmd->begun = node_now();
    b->cmd->hurried = true;
    redis_stats_resume(b->cmd);
    redis_hurry(door_of(b));
    redis_issue(b->cmd);
}

/* ---- the turn ---- */

/* The key that was woken first, or NO_KEY. */
static int first_woken(const struct redis_block *b)
{
    int first = NO_KEY;

    for (uint32_t i = 0; i < b->plan.n; i++)
        if (b->keys[i].state == WAIT_WOKEN &&
            (first == NO_KEY || b->keys[i].woken < b->keys[first].woken))
            first = (int)i;
    return first;
}

static void wait_on(struct redis_block *b, instant now)
{
    instant next = b->ends;

    for (uint32_t i = 0; i < b->plan.n; i++) {
        const struct block_key *k = &b->keys[i];
        if (k->state == WAIT_UNASKED && instant_reached(now, k->again))
            ask(b, i, now);
        if (k->state == WAIT_UNASKED)
            next = instant_min(next, k->again);
    }
    if (next.ms == INSTANT_NEVER.ms)
        uv_timer_stop(b->timer);
    else
        uv_timer_start(b->timer, on_timer,
                       MAX_OF(instant_since(next, now).ms, 1u), 0);
}

static void go_on(struct redis_block *b)
{
    struct redis_client *c = b->cmd->client;
    int woken = first_woken(b);
    instant now = node_now();

    if (woken != NO_KEY && has_gone(c))
        redis_farewell(c, NULL);
    if (!b->ending && instant_reached(now, b->ends))
        b->ending = ENDING_TIMEOUT;
    if (b->ending || c->ending || conn_closing(c->conn))
        end_empty(b);
    else if (woken != NO_KEY)
        take(b, (uint32_t)woken);
    else
        wait_on(b, now);
}

void redis_block_turn(struct redis *d)
{
    struct redis_block *b;
    unsigned left = 0;

    /* Who is refused at once is in line again: that is for the next turn. */
    TAILQ_FOREACH(b, &d->blocks, in_line)
        left++;
    while (left-- && (b = TAILQ_FIRST(&d->blocks))) {
        TAILQ_REMOVE(&d->blocks, b, in_line);
        b->is_in_line = false;
        if (b->phase == PHASE_WAITING)
            go_on(b);
    }
}

void redis_block_retry(struct redis *d)
{
    instant now = node_now();

    for (uint32_t i = 0; d->blocked && i < d->n_clients; i++) {
        struct redis_block *b = d->clients[i]->block;
        if (!b || b->phase != PHASE_WAITING)
            continue;
        for (struct block_key *k = b->keys; k < b->keys + b->plan.n; k++)
            if (k->state == WAIT_UNASKED) {
                k->again = now;
                put_in_line(b);
            }
    }
}

/* Nothing is read of a client whose next command waits, not its end either. */
void redis_block_tick(struct redis *d)
{
    if (!d->blocked || d->l->ticks % REDIS_TICKS)
        return;
    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (c->stalled && redis_is_blocked(c) && has_gone(c))
            redis_farewell(c, NULL);
    }
}

/* ---- the beginning ---- */

static bool plan_of(struct redis *d, const struct redis_command *what,
                    const struct redis_args *a, struct block_args *plan)
{
    const struct call_words w = redis_call_words(what->call, a, &d->words);

    return redis_has_calls(d->l) && block_args_parse(&w, plan);
}

bool redis_would_block(struct redis *d, const struct redis_command *what,
                       const struct redis_args *a)
{
    struct block_args plan;

    return plan_of(d, what, a, &plan);
}

static struct redis_block *block_new(struct redis_cmd *cmd,
                                     const struct block_args *plan)
{
    struct redis_block *b = xcalloc(1, sizeof *b + plan->n * sizeof *b->keys);
    struct slice group = redis_kept_arg(cmd, plan->group);

    b->cmd = cmd;
    b->plan = *plan;
    b->ends = plan->timeout_ms ? instant_add(cmd->begun, MS(plan->timeout_ms))
                               : INSTANT_NEVER;
    if (cmd->client->over_http)
        b->ends = instant_min(b->ends, (instant){cmd->client->since_ms +
                                                 REDIS_GATEWAY_BLOCK_MS});
    b->words = xcalloc(cmd->n_args, sizeof *b->words);
    for (uint32_t i = 0; i < cmd->n_args; i++)
        b->words[i] = redis_kept_arg(cmd, i);
    b->call = (struct call_words){cmd->what->call, b->words, cmd->n_args};
    for (uint32_t i = 0; i < plan->n; i++)
        b->keys[i].await = (struct await){
            .kind = plan->takes   ? AWAIT_ELEMENTS
                    : plan->group ? AWAIT_GROUP
                                  : AWAIT_CHANGE,
            .consumer_group = XXH3_64bits(group.data, group.size),
            .id = rng_next(&door_of(b)->rng),
            .key = b->words[plan->first + i],
            .type = plan->type,
            .takes = plan->takes};
    return b;
}

/* Of the whole call, before any key of it is tried alone. */
static enum status check(struct redis_block *b)
{
    prepare(b, &b->call);
    return operation_check(&b->op, NULL);
}

void redis_block(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct block_args plan;
    struct redis_block *b;
    enum status st;

    if (!plan_of(cmd->client->door, cmd->what, a, &plan)) {
        redis_call(cmd, a);
        return;
    }
    if (plan.n > REDIS_BLOCK_KEYS_MAX) {
        redis_fail(cmd,
                   "ERR not executed: a command can wait for at most 256 keys");
        return;
    }
    if (!atomic_load(&cmd->client->door->l->node->redis_has_workers))
        atomic_store(&cmd->client->door->l->node->redis_has_workers, true);
    redis_keep(cmd, a);
    cmd->state = cmd->client->block = b = block_new(cmd, &plan);
    cmd->release = release;
    cmd->whole = whole;
    st = check(b);
    if (st != STATUS_OK) {
        redis_status_error(redis_begin(cmd), st);
        redis_end(cmd);
        return;
    }
    prepare_first(b, 0);
    redis_go_parts(cmd, 1, part_of, gather, joined);
}
