/* waits.c - asks leaders to report when the keys of a blocked command have
 * data: one OP_AWAIT for each batch. See state.h. */
#include "node/front/redis/blocking/state.h"

#include <stdlib.h>
#include <xxhash.h>

#include "proto/call/call_names.h"

enum {
    AGAIN_MS = 50,      /* initial retry delay after a refusal */
    AGAIN_MAX_MS = 500, /* maximum delay, and the polling interval */
    /* Keys per batch; bounds what a pop locks in each group. */
    BATCH_KEYS = 64,
    /* How often a command with an ID looks for the result of another copy,
     * which may have been woken in its place. */
    RECHECK_MS = 3000,
    TURN_KEYS = 512,    /* keys sent per command and loop iteration */
};

/* Returns true if the local map has no keyspace for the command's database. */
static bool lacks_database(const struct redis_block *b)
{
    struct loop *l = block_frontend(b)->l;
    char room[REDIS_KEYSPACE_SIZE];
    struct slice name = redis_keyspace_in(l, b->cmd->database, room);

    return authorize_keyspace(l, name) == RIGHTS_NO_KEYSPACE;
}

uint32_t block_group_of(const struct redis_block *b, uint32_t key)
{
    const struct loop *l = block_frontend(b)->l;
    unsigned database = b->cmd->database;

    if (database && lacks_database(b))
        return 0;
    return shard_map(l->shard)
        ->owner[redis_slot(l, database, block_key(b, key))];
}

void block_waits_init(struct redis_block *b, uint64_t since)
{
    struct redis *d = block_frontend(b);
    const struct cluster_map *map = shard_map(d->l->shard);
    uint32_t *groups = NULL, keys_max = 1;

    if (block_is_wide(b)) {
        keys_max = b->plan.group ? AWAIT_KEYS_MAX : BATCH_KEYS;
        groups = xcalloc(b->plan.n, sizeof *groups);
        for (uint32_t i = 0; i < b->plan.n; i++)
            groups[i] = block_group_of(b, i);
    }
    key_batches_init(&b->batches, b->words + b->plan.first, groups, b->plan.n,
                     keys_max);
    free(groups);
    b->epoch = map->epoch;
    b->moved = false;
    b->waits = xcalloc(b->batches.n, sizeof *b->waits);
    for (uint32_t i = 0; i < b->batches.n; i++) {
        b->waits[i].id = rng_next(&d->rng);
        b->waits[i].since = since;
    }
}

/* Lists the batch's valid keys, and returns their number. Invalid names can
 * never have data. */
static uint32_t awaited_keys(const struct redis_block *b, uint32_t batch,
                             uint32_t keys[AWAIT_KEYS_MAX])
{
    uint32_t all = key_batches_keys(&b->batches, batch, keys), n = 0;

    for (uint32_t i = 0; i < all; i++)
        if (name_is_key(block_key(b, keys[i])))
            keys[n++] = keys[i];
    return n;
}

static bool rechecks(const struct redis_block *b, uint32_t batch)
{
    return b->guard.has_id && !batch;
}

static void send_await(struct redis_block *b, uint32_t batch,
                       enum await_kind kind, uint32_t tag)
{
    const struct redis_client *c = b->cmd->client;
    const struct block_wait *w = &b->waits[batch];
    const struct slice group = b->words[b->plan.group];
    uint32_t keys[AWAIT_KEYS_MAX];
    uint32_t n = awaited_keys(b, batch, keys);
    const struct await a = {
        .kind = kind, .id = w->id, .key = block_key(b, keys[0]),
        .type = b->plan.type, .takes = b->plan.takes, .since = w->since,
        .consumer_group = XXH3_64bits(group.data, group.size),
        .after = w->after};
    char keyspace[REDIS_KEYSPACE_SIZE];
    uint8_t room[AWAIT_BYTES];
    struct buf value = {0};
    instant now = node_now();
    struct request q = {
        .from = {origin_conn(c->generation, c->place, FRONTEND_REDIS),
                 redis_cmd_id(b->cmd), tag},
        .keyspace = redis_keyspace_in(c->door->l, b->cmd->database, keyspace),
        .operation = await_encode(&a, room),
        .deadline =
            instant_add(now, MS(rechecks(b, batch) ? RECHECK_MS : AWAIT_MS))};

    if (!n)
        return;
    if (n > 1 && kind != AWAIT_OVER) {
        buf_append(&value, room, sizeof room);
        for (uint32_t i = 1; i < n; i++)
            await_append_key(&value, block_key(b, keys[i]));
        q.operation.value = buf_slice(&value);
    }
    redis_hurry(c->door);
    /* Skip the rights check: the blocking command has already passed it. */
    authorize_internal(c->door->l, &q, now);
    buf_release(&value);
}

void block_waits_release(struct redis_block *b)
{
    b->first_tag += b->batches.n;
    for (uint32_t i = 0; i < b->batches.n; i++)
        if (b->waits[i].known && !lacks_database(b))
            send_await(b, i, AWAIT_OVER, REDIS_TAG_NOBODY);
    free(b->waits);
    key_batches_release(&b->batches);
}

static void ask(struct redis_block *b, uint32_t batch, instant now)
{
    struct block_wait *w = &b->waits[batch];

    if (lacks_database(b)) {
        w->again = instant_add(now, MS(AGAIN_MS));
        if (b->plan.group) /* XREADGROUP: its database must have been dropped */
            b->ending = ENDING_DROPPED;
        return;
    }
    w->state = WAIT_ASKED;
    w->known = true;
    send_await(b, batch,
               b->plan.takes   ? AWAIT_ELEMENTS
               : b->plan.group ? AWAIT_GROUP
                               : AWAIT_CHANGE,
               b->first_tag + batch);
}

instant block_waits_send(struct redis_block *b, instant now)
{
    instant next = INSTANT_NEVER;
    uint32_t sent = 0;

    if (b->moved && b->epoch != shard_map(block_frontend(b)->l->shard)->epoch) {
        uint64_t since = b->waits[0].since;
        block_waits_release(b);
        block_waits_init(b, since);
    }
    for (uint32_t i = 0; i < b->batches.n; i++) {
        const struct block_wait *w = &b->waits[i];
        if (w->state == WAIT_UNASKED && instant_reached(now, w->again)) {
            if (sent >= TURN_KEYS)
                return now;
            sent += b->batches.v[i].n;
            ask(b, i, now);
        }
        if (w->state == WAIT_UNASKED || w->state == WAIT_POLLED)
            next = instant_min(next, w->again);
    }
    return next;
}

/* Schedules the retry of a refused wait. The delay grows, because all waiters
 * retry while a group has no leader. */
static void refused(struct block_wait *w, enum status why, instant now)
{
    uint64_t ms;

    if (instant_since(now, w->again).ms > AGAIN_MAX_MS || !w->refused_since.ms)
        w->refused_since = now;
    ms = MIN_OF(AGAIN_MS + instant_since(now, w->refused_since).ms / 8,
                (uint64_t)AGAIN_MAX_MS);
    w->again = instant_add(now, MS(why == STATUS_BUSY      ? AGAIN_MAX_MS
                                   : why == STATUS_TIMEOUT ? 0
                                                           : ms));
    w->state = why == STATUS_BUSY ? WAIT_POLLED : WAIT_UNASKED;
    w->known &= why != STATUS_BUSY;
    w->version = 0;
    if (why != STATUS_TIMEOUT)
        /* Forget the version after which to wait. The database may be recreated
         * in another group, whose versions are unrelated. */
        w->after = 0;
}

void redis_block_answered(struct redis *d, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    struct redis_cmd *cmd = redis_cmd_of(d, e->reply.to.id);
    struct redis_block *b = cmd ? cmd->client->block : NULL;
    struct block_wait *w;
    uint32_t batch;

    if (!b || b->cmd != cmd || e->reply.to.tag < b->first_tag)
        return;
    batch = e->reply.to.tag - b->first_tag;
    w = &b->waits[batch];
    w->state = WAIT_WOKEN;
    w->woken = ++b->wakings;
    w->version = r->version;
    if (r->status == STATUS_TIMEOUT && rechecks(b, batch))
        w->version = w->after;
    else if (r->status != STATUS_OK)
        refused(w, r->status, node_now());
    b->moved |= r->status == STATUS_MOVED && b->batches.v[batch].n > 1;
    block_schedule(b);
}

int block_waits_ready(const struct redis_block *b, instant now)
{
    int first = BLOCK_NO_BATCH;

    for (uint32_t i = 0; i < b->batches.n; i++) {
        const struct block_wait *w = &b->waits[i];
        if (w->state == WAIT_POLLED && instant_reached(now, w->again))
            return (int)i;
        if (w->state == WAIT_WOKEN &&
            (first == BLOCK_NO_BATCH || w->woken < b->waits[first].woken))
            first = (int)i;
    }
    return first;
}

void block_waits_tried(struct redis_block *b, bool empty)
{
    instant again = instant_add(node_now(), MS(b->status ? AGAIN_MS : 0));

    for (struct block_wait *w = b->waits; w < b->waits + b->batches.n; w++) {
        if (w->state != WAIT_TRIED)
            continue;
        w->state = WAIT_UNASKED;
        w->again = again;
        if (empty)
            w->after = w->version;
    }
}

void redis_block_retry(struct redis *d)
{
    instant now = node_now();

    for (uint32_t i = 0; d->blocked && i < d->n_clients; i++) {
        struct redis_block *b = d->clients[i]->block;
        if (!b || b->phase != PHASE_WAITING)
            continue;
        for (uint32_t j = 0; j < b->batches.n; j++)
            if (b->waits[j].state == WAIT_UNASKED) {
                b->waits[j].again = now;
                block_schedule(b);
            }
    }
}
