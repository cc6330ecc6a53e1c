/* changes.c - COAT.CHANGES, on a watch of the library.
 *
 * A connection's FOLLOWER keeps its watch, paused, for a call that passes the
 * last cursor. The watch is only a cache: whenever it is closed, what it has
 * gathered is dropped, and another starts from the cursor before that.
 *
 * A call without BLOCK answers when it is full, or has reached the heads that
 * the groups had after it began. A call with BLOCK needs those heads only for a
 * new watch. The library's callbacks gather, and step() decides. */
#include "node/front/redis/coat/changes.h"

#include <stdlib.h>

#include "proto/op/value_type.h"

enum {
    /* A watch is kept this long after it last had nothing queued. Groups record
     * previous values and documents for longer, even if it reads no more. */
    KEPT_MS = 60000,
    HEAD_POLL_MS = 20, /* no event tells of every step toward the heads */
    POLL_MS = 100,
    TRANSACTION_BYTES = 64 << 20,
};

struct follower {
    struct redis_waiter waiter;
    struct followers *all;
    uint32_t generation;        /* of its connection */
    struct changes_query query; /* its cursor is that before `list` */
    struct buf subject;         /* the rest of what must be equal for a reuse */

    struct kv_client *client;
    struct coat_watch *watch;
    instant drained, open_at;
    bool reused;           /* the watch is from an earlier call */
    bool ready, seeking;   /* it has all groups; it has asked for their heads */
    bool blocked;
    instant asked;         /* the start of the timeout */
    enum coat_status status; /* with which the watch has ended */
    char *detail;

    struct changes_list list;
    size_t whole_count, whole_bytes; /* up to the last end of a transaction */
    char *whole_cursor;              /* after that part; NULL if it is empty */
};

struct followers {
    struct follower **v; /* by the place of the connection; may be NULL */
    uint32_t n;
    size_t gathered; /* bytes of all lists */
};

static bool is_at(const struct follower *f, const char *cursor)
{
    return !strcmp(f->query.cursor, cursor);
}

static void replace(char **text, char *with)
{
    free(*text);
    *text = with;
}

/* ---- the watch ---- */

static void close_watch(struct follower *f)
{
    if (f->watch)
        coat_watch_stop(f->watch);
    if (f->client)
        pool_release(f->client);
    f->watch = NULL;
    f->client = NULL;
    f->ready = f->seeking = f->reused = false;
    f->all->gathered -= f->list.bytes.size;
    buf_release(&f->list.bytes);
    f->list.count = f->whole_count = f->whole_bytes = 0;
    replace(&f->whole_cursor, NULL);
}

static bool is_full(const struct follower *f)
{
    return f->whole_count >= (uint64_t)f->query.count ||
           f->whole_bytes >= CHANGES_REPLY_BYTES;
}

static void on_end(enum coat_status st, const char *detail, void *user)
{
    struct follower *f = user;

    f->watch = NULL;
    f->status = f->reused ? COAT_OK : st; /* that reason may be outdated */
    replace(&f->detail, xstrdup(detail));
    close_watch(f);
    if (f->waiter.cmd)
        redis_waiter_wake(&f->waiter, MS(0));
}

static void gather(struct follower *f, const struct coat_event *e)
{
    const unsigned flags = coat_watch_change_flags(f->watch);
    const bool put = e->kind == COAT_EVENT_PUT;
    const size_t before = f->list.bytes.size;

    changes_add(
        &f->list, f->waiter.cmd->protocol, e,
        put ? value_type_name(e->type == COAT_PUT_OMITTED ? 0 : e->type) : NULL,
        e->value.size ||
            (put && !e->type && !(f->query.flags & COAT_WATCH_KEYS_ONLY)),
        flags, coat_watch_index(f->watch));
    f->all->gathered += f->list.bytes.size - before;
    if (f->query.flags & COAT_WATCH_TRANSACTIONS && !(flags & COAT_CHANGE_LAST))
        return;
    f->whole_count = f->list.count;
    f->whole_bytes = f->list.bytes.size;
    replace(&f->whole_cursor, embedded_watch_cursor(f->watch));
    if (is_full(f))
        coat_watch_pause(f->watch);
}

static void on_event(const struct coat_event *e, void *user)
{
    struct follower *f = user;
    const size_t size = f->list.bytes.size;

    f->ready |= e->kind == COAT_EVENT_READY;
    if (e->kind >= COAT_EVENT_PROGRESS || is_at(f, "$")) {
        if (f->ready && !size) /* an old cursor would leave the history */
            replace(&f->query.cursor, embedded_watch_cursor(f->watch));
        if (f->blocked)
            return;
    } else if (size - f->whole_bytes > TRANSACTION_BYTES) {
        coat_watch_stop(f->watch);
        on_end(COAT_COMPACTED, "a transaction's changes exceed 64 MiB", f);
    } else if (changes_fit(f->waiter.cmd->client->door, f->all->gathered - size,
                           size + e->value.size + e->previous.size)) {
        gather(f, e);
    } else {
        close_watch(f);
        f->open_at = instant_add(node_now(), MS(POLL_MS));
    }
    redis_waiter_wake(&f->waiter, MS(0));
}

static void open_watch(struct follower *f)
{
    struct redis_cmd *cmd = f->waiter.cmd;
    const struct slice prefix = redis_kept_arg(cmd, 1);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    char name[REDIS_KEYSPACE_SIZE];

    o.keyspace = changes_keyspace(cmd, name);
    o.prefix = COAT_BYTES(prefix.data, prefix.size);
    o.flags = f->query.flags | COAT_WATCH_MAY_OMIT;
    if (is_at(f, "0"))
        o.flags |= COAT_WATCH_OLDEST;
    else if (!is_at(f, "$"))
        o.cursor = f->query.cursor;
    f->client = redis_library(cmd, true);
    f->asked = f->drained = node_now();
    f->status = coat_watch_start(f->client->library, &o, on_event, on_end, f,
                                 &f->watch);
    if (f->status)
        on_end(f->status, coat_client_refusal(f->client->library), f);
    else
        coat_watch_pause(f->watch); /* resuming it skips the library's tick */
}

/* ---- a call ---- */

/* Writes the whole transactions, and keeps the rest for the next call. */
static void write_reply(struct redis_waiter *w, struct buf *out)
{
    struct follower *f = CONTAINER_OF(w, struct follower, waiter);

    if (f->watch && f->ready && f->list.count == f->whole_count)
        replace(&f->whole_cursor, embedded_watch_cursor(f->watch));
    if (f->whole_cursor)
        replace(&f->query.cursor, f->whole_cursor);
    resp_array(out, 2);
    resp_bulk_text(out, f->query.cursor);
    resp_array(out, f->whole_count);
    buf_append(out, f->list.bytes.data, f->whole_bytes);
    buf_consume(&f->list.bytes, f->whole_bytes);
    if (!f->list.bytes.size)
        buf_release(&f->list.bytes);
    f->all->gathered -= f->whole_bytes;
    f->list.count -= f->whole_count;
    f->whole_count = f->whole_bytes = 0;
    f->whole_cursor = NULL;
}

static void reply(struct follower *f)
{
    write_reply(&f->waiter, redis_begin(f->waiter.cmd));
    redis_end(f->waiter.cmd);
}

static void reply_or_block(struct follower *f)
{
    f->blocked = f->query.block_ms >= 0;
    if (f->blocked)
        redis_waiter_block(&f->waiter, MS((uint64_t)f->query.block_ms));
    else
        reply(f);
}

static bool has_database(const struct follower *f)
{
    return redis_keyspace_id(f->waiter.cmd->client) != RIGHTS_NO_KEYSPACE;
}

static void await_database(struct follower *f)
{
    if (has_database(f)) {
        changes_fail(f->waiter.cmd, COAT_COMPACTED, "the database is new");
        return;
    }
    reply_or_block(f);
    if (f->waiter.cmd)
        redis_waiter_wake(&f->waiter, MS(POLL_MS));
}

static void await_heads(struct follower *f)
{
    /* A watch from the oldest change must first know where it begins. */
    if (!f->seeking && (f->ready || !is_at(f, "0"))) {
        f->seeking = true;
        embedded_watch_seek_heads(f->watch);
    }
    if (instant_since(node_now(), f->asked).ms >= POOL_TIMEOUT_MS &&
        embedded_watch_is_in_doubt(f->watch) &&
        !pool_time_left(f->client, f->watch).ms) {
        close_watch(f);
        changes_fail(f->waiter.cmd, COAT_UNAVAILABLE, "");
    } else {
        redis_waiter_wake(&f->waiter, MS(HEAD_POLL_MS));
    }
}

static void step(struct redis_waiter *w)
{
    struct follower *f = CONTAINER_OF(w, struct follower, waiter);
    const bool blocks = f->query.block_ms >= 0;

    if (f->status == COAT_NO_KEYSPACE && has_database(f) &&
        instant_since(node_now(), w->cmd->retry.begun).ms < POOL_TIMEOUT_MS) {
        f->status = COAT_OK; /* a leader has yet to hear of it */
        f->open_at = instant_add(node_now(), MS(POLL_MS));
    }
    if (f->status == COAT_NO_KEYSPACE && (is_at(f, "$") || is_at(f, "0")))
        replace(&f->query.cursor, xstrdup(CHANGES_NO_DATABASE));
    if (is_at(f, CHANGES_NO_DATABASE)) {
        await_database(f);
    } else if (f->status) {
        changes_fail(w->cmd, f->status, f->detail);
    } else if (!f->watch) {
        if (!instant_reached(node_now(), f->open_at)) {
            redis_waiter_wake(w, MS(POLL_MS));
        } else if (changes_may_start(w)) {
            open_watch(f);
            redis_waiter_wake(w, MS(0));
        }
    } else {
        if (!is_full(f))
            embedded_watch_resume(f->watch);
        if (!f->watch)
            return; /* another step follows */
        if (is_full(f) || (blocks && f->whole_count))
            reply(f);
        else if (f->blocked || (blocks && f->reused && f->ready) ||
                 (f->seeking && embedded_watch_is_at_heads(f->watch) &&
                  f->list.count == f->whole_count))
            reply_or_block(f);
        else
            await_heads(f);
    }
}

static void ended(struct redis_waiter *w)
{
    struct follower *f = CONTAINER_OF(w, struct follower, waiter);

    if (f->whole_count || is_at(f, "$"))
        close_watch(f);
    if (!f->watch)
        return;
    coat_watch_pause(f->watch);
    if (!embedded_watch_bytes(f->watch))
        f->drained = node_now();
}

/* ---- followers ---- */

static struct follower *follower_of(struct redis_client *c)
{
    struct redis *d = c->door;
    struct followers *all = d->followers;

    if (!all)
        all = d->followers = xcalloc(1, sizeof *all);
    if (all->n < d->cap_clients)
        all->v = xrealloc(all->v, d->cap_clients * sizeof(struct follower *));
    while (all->n < d->cap_clients)
        all->v[all->n++] = NULL;
    if (!all->v[c->place])
        all->v[c->place] = xcalloc(1, sizeof(struct follower));
    return all->v[c->place];
}

void redis_changes(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis_client *c = cmd->client;
    const struct slice prefix = redis_arg(a, 1);
    struct buf subject = {0};
    struct changes_query q;
    struct follower *f;

    if (!changes_parse(cmd, a, &q))
        return;
    f = follower_of(c);
    f->all = c->door->followers;
    buf_u32(&subject, cmd->database);
    buf_u32(&subject, q.flags << 2 | cmd->protocol);
    buf_append(&subject, prefix.data, prefix.size);
    f->reused = f->watch && f->client->login.who == c->pass.who &&
                is_at(f, q.cursor) &&
                slice_equal(buf_slice(&subject), buf_slice(&f->subject));
    if (!f->reused)
        close_watch(f);
    free(f->query.cursor);
    buf_release(&f->subject);
    f->query = q;
    f->subject = subject;
    f->generation = c->generation;
    f->status = COAT_OK;
    f->seeking = f->blocked = false;
    f->asked = node_now();
    f->waiter = (struct redis_waiter){.step = step, .time_out = write_reply,
                                      .ended = ended};
    redis_waiter_start(&f->waiter, cmd, a);
}

void redis_changes_tick(struct redis *d)
{
    const instant now = node_now();
    size_t kept = 0;

    for (uint32_t i = 0; d->followers && i < d->followers->n; i++) {
        struct follower *f = d->followers->v[i];

        if (!f || f->waiter.cmd)
            continue;
        if (f->watch && f->generation == d->clients[i]->generation &&
            instant_since(now, f->drained).ms < KEPT_MS && kept <= ROOM_MANY) {
            kept += embedded_watch_bytes(f->watch) + f->list.bytes.size;
            continue;
        }
        close_watch(f);
        free(f->query.cursor);
        free(f->detail);
        buf_release(&f->subject);
        free(f);
        d->followers->v[i] = NULL;
    }
}
