/* invalidate.c - when an invalidation is sent, and to which connection; see
 * tracking_private.h. */
#include "node/front/redis/tracking/tracking_private.h"

#include <stdlib.h>

#include "node/front/redis/admin/clients.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/pipeline/batch.h"
#include "node/shell/post.h"

enum { MESSAGE_BYTES = 64 << 10 };

static struct tracking *tracking_of(const struct tracker *t)
{
    return t->client->door->tracking;
}

/* ---- messages ---- */

/* Sends an invalidation for the `n` bulk strings in `keys`, or for all keys if
 * `n` is 0. */
static void push(struct redis_client *c, struct slice keys, uint32_t n,
                 bool redirected)
{
    struct buf out = {0};

    if (c->protocol > 2) {
        redis_push_begin(&out, c->protocol, 2);
        resp_bulk_text(&out, "invalidate");
    } else if (redirected && c->subscriber.all) {
        resp_array(&out, 3);
        resp_bulk_text(&out, "message");
        resp_bulk_text(&out, "__redis__:invalidate");
    } else {
        return;
    }
    if (n)
        resp_array(&out, n);
    else
        resp_null(&out, c->protocol);
    buf_append(&out, keys.data, keys.size);
    redis_push_note_event(c, out.size);
    redis_push_bytes(c, buf_slice(&out));
    buf_release(&out);
}

/* ---- REDIRECT ---- */

/* An invalidation for a REDIRECT target, or a search for that target. Unless
 * delivered, it returns to the sender's loop. */
struct redirection {
    struct post post;
    struct client_address from, to;
    /* The sender's user name. */
    char user[sizeof((struct login_context *)0)->user];
    uint32_t n;
    uint8_t keys[]; /* `post.bytes` long */
};

static struct client_address address_of(const struct redis_client *c)
{
    return (struct client_address){redis_client_id(c), c->door->l, c->place};
}

/* Returns NULL if the client has disconnected. Call on `at.loop`. */
static struct redis_client *client_at(struct client_address at)
{
    struct redis_client *c = redis_of(at.loop)->clients[at.place];

    return c->conn && !conn_closing(c->conn) && redis_client_id(c) == at.id
               ? c
               : NULL;
}

static void run_undelivered(struct loop *l UNUSED, struct post *p)
{
    struct redirection *x = CONTAINER_OF(p, struct redirection, post);
    struct redis_client *c = client_at(x->from);
    struct buf out = {0};

    if (c && c->tracker && c->tracker->target.id == x->to.id) {
        c->tracker->broken = true;
        redis_push_begin(&out, c->protocol, 2);
        resp_bulk_text(&out, "tracking-redir-broken");
        resp_integer(&out, (int64_t)x->to.id);
        if (c->protocol > 2)
            redis_push_bytes(c, buf_slice(&out));
    }
    buf_release(&out);
    free(x);
}

/* Returns true if the REDIRECT target `c` may see the invalidated keys' names.
 * They were checked against the sender's rights only, so `c` must be the same
 * user or be allowed to read all keys. */
static bool may_see_keys(const struct redis_client *c,
                         const struct redirection *x)
{
    return c->pass.who &&
           (c->pass.who->rights & RIGHT_READ || !strcmp(c->pass.user, x->user));
}

static void run_redirected(struct loop *l, struct post *p)
{
    struct redirection *x = CONTAINER_OF(p, struct redirection, post);
    struct redis_client *c = client_at(x->to);

    if (!c) {
        p->run = run_undelivered;
        post_to(l, x->from.loop, p);
        return;
    }
    if (may_see_keys(c, x))
        push(c, slice_of(x->keys, p->bytes), x->n, true);
    else
        push(c, slice_str(""), 0, true);
    redis_hurry(c->door);
    free(x);
}

static void send_keys(struct tracker *t, struct slice keys, uint32_t n)
{
    struct redirection *x;

    if (!t->target.id) {
        push(t->client, keys, n, false);
        return;
    }
    x = xmalloc(sizeof *x + keys.size);
    *x = (struct redirection){
        .post = {.run = run_redirected, .bytes = keys.size},
        .from = address_of(t->client), .to = t->target, .n = n};
    memcpy(x->user, t->client->pass.user, sizeof x->user);
    if (keys.size)
        memcpy(x->keys, keys.data, keys.size);
    redis_hurry(t->client->door);
    post_to(x->from.loop, x->to.loop, &x->post);
}

static void run_found(struct loop *l UNUSED, struct post *p)
{
    struct redirection *x = CONTAINER_OF(p, struct redirection, post);
    struct redis_client *c = client_at(x->from);

    if (c && c->tracker) {
        c->tracker->found = x->to;
        c->tracker->searching = false;
        if (c->tracker->paused)
            conn_resume(c->conn);
    }
    free(x);
}

static void run_search(struct loop *l, struct post *p)
{
    struct redirection *x = CONTAINER_OF(p, struct redirection, post);

    x->to.loop = l;
    for (x->to.place = 0; x->to.place < redis_of(l)->n_clients; x->to.place++)
        if (client_at(x->to) && client_at(x->to)->port != REDIS_PORT_SENTINEL)
            break;
    if (x->to.place == redis_of(l)->n_clients) {
        x->to.loop = NULL;
        if (l->index + 1 < l->node->n_loops) {
            post_to(l, &l->node->loops[l->index + 1], p);
            return;
        }
    }
    p->run = run_found;
    post_to(l, x->from.loop, p);
}

void tracker_search(struct tracker *t, uint64_t id)
{
    struct redirection *x = xmalloc(sizeof *x);
    struct redis *d = t->client->door;

    *x = (struct redirection){.post.run = run_search,
                              .from = address_of(t->client), .to.id = id};
    t->searching = true;
    redis_hurry(d);
    post_to(d->l, &d->l->node->loops[0], &x->post);
}

/* ---- the client's own changes ---- */

static uint64_t change_hash(const struct tracker *t,
                            const struct invalidation *x)
{
    return key_table_hash(&tracking_of(t)->table, x->database, x->key) +
           x->version * UINT64_C(0x9e3779b97f4a7c15);
}

/* Returns the bucket for `hash` in the table of the client's own writes, newest
 * first. A write evicted from it causes an ordinary invalidation. */
static uint64_t *own_row(const struct tracker *t, uint64_t hash)
{
    return t->own[hash >> (64 - TRACKER_OWN_BITS)];
}

void tracker_note_own(struct tracker *t, const struct invalidation *x)
{
    uint64_t hash = change_hash(t, x), *row;

    if (!t->own)
        t->own = xcalloc(1 << TRACKER_OWN_BITS, sizeof *t->own);
    row = own_row(t, hash);
    memmove(row + 1, row, sizeof *t->own - sizeof *row);
    row[0] = hash;
}

static bool is_own(const struct tracker *t, const struct invalidation *x)
{
    uint64_t hash = x->version && t->own ? change_hash(t, x) : 0;

    for (unsigned i = 0; hash && i < TRACKER_OWN_ROW; i++)
        if (own_row(t, hash)[i] == hash)
            return true;
    return false;
}

/* ---- sending ---- */

static void set_pending(struct tracker *t, bool pending)
{
    if (pending && !t->pending)
        LIST_INSERT_HEAD(&tracking_of(t)->pending, t, in_pending);
    else if (!pending && t->pending)
        LIST_REMOVE(t, in_pending);
    t->pending = pending;
}

static void send_batch(struct tracker *t)
{
    if (t->batched)
        send_keys(t, buf_slice(&t->batch), t->batched);
    buf_release(&t->batch);
    t->batched = 0;
}

/* Adds a key to the pending invalidation message. As in Redis, a message has
 * one key, or in BCAST mode keys of one prefix. */
static void add_to_batch(struct tracker *t, struct slice key)
{
    int prefix = prefixes_match(&t->prefixes, key);

    if (prefix != t->batch_prefix)
        send_batch(t);
    resp_bulk(&t->batch, key);
    t->batched++;
    t->batch_prefix = prefix;
    if (prefix < 0 || t->batch.size >= MESSAGE_BYTES)
        send_batch(t);
    else
        set_pending(t, true);
}

/* Returns true if an invalidation sent now could arrive before the value that
 * it concerns. A blocked client gets messages ahead of its reply (push.c). */
static bool may_overtake(const struct tracker *t, const struct invalidation *x)
{
    const struct redis_client *c = t->client;
    const struct redis_cmd *first = TAILQ_FIRST(&c->cmds);

    if (!c->block)
        return t->target.id && (first || redis_multi_is_replying(c));
    return first->is_read && (x->cause == INVALIDATE_ALL ||
                              first->buckets & redis_bucket(x->key));
}

static void deliver(struct tracker *t, const struct invalidation *x)
{
    struct key_table *table = &tracking_of(t)->table;
    struct key_interest *interest = NULL;

    if (x->cause == INVALIDATE_ALL) {
        t->flushed = ++tracking_of(t)->changes;
        send_batch(t);
        send_keys(t, slice_of("", 0), 0);
        if (!may_overtake(t, x))
            key_table_remove_all(table, &t->reader);
        return;
    }
    if (x->cause != INVALIDATE_UNTRACKED && !(t->options & TRACKER_BCAST)) {
        interest = key_table_interest(table, &t->reader, x->database, x->key);
        if (!interest)
            return;
    }
    if (is_own(t, x))
        return;
    add_to_batch(t, x->key);
    if (interest && !may_overtake(t, x))
        key_table_remove(table, interest);
}

/* ---- deferring ---- */

/* A record in the tracker's `deferred` buffer, followed by the key. */
struct deferral {
    struct invalidation what;
    /* The command whose reply must be sent first. Commands are pooled, so the
     * pointer stays valid, and `generation` detects its reuse. */
    const struct redis_cmd *after;
    uint32_t generation;
    uint64_t taken;                /* identifies an EXEC that is replying */
    /* Identifies the pipeline batch to wait for, or 0. */
    uint64_t batch;
};

/* Returns the input offset at which the client's batch of pipelined commands
 * ends, if `x` must wait for it; else 0. A batch reads its values before its
 * replies are queued, so an invalidation could overtake them. Tracked keys are
 * checked again with each reply (access.c), but BCAST mode tracks none and must
 * wait. */
static uint64_t unreplayed_batch(const struct tracker *t,
                                 const struct invalidation *x)
{
    const struct redis_batch *b = t->client->pipeline.batch;

    return b && t->options & TRACKER_BCAST && x->cause != INVALIDATE_WRITTEN
               ? b->ends
               : 0;
}

static void defer(struct tracker *t, const struct invalidation *x)
{
    const struct redis_cmd *last = TAILQ_LAST(&t->client->cmds, redis_cmds);
    const struct deferral row = {*x, last, last ? last->generation : 0,
                                 t->client->taken, unreplayed_batch(t, x)};

    buf_append(&t->deferred, &row, sizeof row);
    buf_append(&t->deferred, x->key.data, x->key.size);
    set_pending(t, true);
}

static bool is_due(const struct redis_client *c, const struct deferral *row)
{
    if (c->pipeline.batch && c->pipeline.batch->ends == row->batch)
        return false;
    return (!row->after || row->after->generation != row->generation) &&
           !(redis_multi_is_replying(c) && c->taken == row->taken);
}

void redis_tracking_batch_replayed(struct redis_client *c)
{
    struct tracker *t = c->tracker;
    const struct redis_cmd *last = TAILQ_LAST(&c->cmds, redis_cmds);
    struct deferral row;

    for (size_t at = 0; last && at < t->deferred.size;
         at += sizeof row + row.what.key.size) {
        memcpy(&row, t->deferred.data + at, sizeof row);
        if (row.batch != c->pipeline.batch->ends)
            continue;
        row.after = last;
        row.generation = last->generation;
        memcpy(t->deferred.data + at, &row, sizeof row);
    }
}

void tracker_send(struct tracker *t)
{
    struct deferral row;
    size_t at = 0;

    for (; at < t->deferred.size; at += sizeof row + row.what.key.size) {
        memcpy(&row, t->deferred.data + at, sizeof row);
        if (!is_due(t->client, &row))
            break;
        row.what.key.data = t->deferred.data + at + sizeof row;
        deliver(t, &row.what);
    }
    if (at == t->deferred.size) {
        buf_release(&t->deferred);
        tracking_of(t)->lent -= t->borrowed;
        t->borrowed = 0;
    } else if (at) {
        buf_consume(&t->deferred, at);
    }
    send_batch(t);
    set_pending(t, t->deferred.size);
}

/* Returns true if the change may come from one of the client's writes in
 * flight. Only the reply to that write will show whether it does. */
static bool may_be_own(const struct tracker *t, const struct invalidation *x)
{
    const struct redis_client *c = t->client;

    return x->version && t->options & (TRACKER_NOLOOP | TRACKER_BCAST) &&
           c->count > c->reads && !c->block &&
           t->deferred.size < TRACKER_DEFERRED_MAX;
}

static bool matches(const struct tracker *t, const struct invalidation *x)
{
    const struct holder *who = t->client->pass.who;

    return prefixes_match(&t->prefixes, x->key) >= 0 && who &&
           (who->rights & RIGHT_READ ||
            rights_cover_key(who, RIGHT_READ,
                             tracking_keyspace(t->client->door, x->database),
                             x->key));
}

/* Returns true if the client has room for another deferred invalidation. In
 * BCAST mode, all invalidations wait for a batch of pipelined commands, so the
 * limit may then be raised from an allowance that the loop's clients share. */
static bool reserve_deferral(struct tracker *t, const struct invalidation *x)
{
    if (t->deferred.size < TRACKER_DEFERRED_MAX + t->borrowed)
        return true;
    if (!unreplayed_batch(t, x) || tracking_of(t)->lent >= TRACKING_LENT_MAX)
        return false;
    t->borrowed += TRACKER_DEFERRED_MAX;
    tracking_of(t)->lent += TRACKER_DEFERRED_MAX;
    return true;
}

void tracker_invalidate(struct tracker *t, const struct invalidation *x)
{
    static const struct invalidation all = {.cause = INVALIDATE_ALL};
    bool blocked = t->client->block;
    bool after_block = blocked && x->cause == INVALIDATE_WRITTEN;

    if (x->cause != INVALIDATE_ALL && t->options & TRACKER_BCAST &&
        !matches(t, x))
        return;
    if (!after_block && !may_overtake(t, x) && !may_be_own(t, x) &&
        !unreplayed_batch(t, x)) {
        deliver(t, x);
        return;
    }
    if (!reserve_deferral(t, x)) {
        buf_clear(&t->deferred);
        x = &all;
    }
    /* Send the invalidation now as well as later if the client is blocked, or
     * the deferred ones have overflowed. Otherwise it could keep a stale value
     * for as long as it waits. */
    if (x == &all || (blocked && !after_block))
        deliver(t, x);
    defer(t, x);
}

void tracker_flush_soon(struct tracker *t)
{
    buf_clear(&t->deferred);
    defer(t, &(struct invalidation){.cause = INVALIDATE_ALL});
    redis_hurry(t->client->door);
}

/* Flushes a BCAST client's cache, because changes to keys that it may no longer
 * read are not reported. */
void redis_tracking_rights_changed(struct redis_client *c)
{
    if (!(c->tracker->options & TRACKER_BCAST))
        return;
    tracker_invalidate(c->tracker,
                       &(struct invalidation){.cause = INVALIDATE_ALL});
    redis_hurry(c->door);
}
