/* redis.c - the Redis door: its clients, and which command runs when. */
#include "node/front/redis/redis.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "node/front/redis/cursor.h"
#include "proto/base/log.h"
#include "proto/glob.h"
#include "proto/slot.h"
#include "rpc/listener.h"

enum {
    WORDS_SHOWN = 128,
    WORDS_MAX = 4096, /* of a command without keys: each may cost much more than
                         it is to send, in time (CLIENT LIST ID ...) or in bytes
                         (COMMAND INFO ...) */
};

/* ---- texts ---- */

bool redis_is(struct slice text, const char *word)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        if (c >= 'a' && c <= 'z')
            c -= 'a' - 'A';
        if (!word[i] || c != (uint8_t)word[i])
            return false;
    }
    return !word[text.size];
}

bool redis_glob(struct slice pattern, const char *name)
{
    uint8_t small[64];

    if (pattern.size > sizeof small)
        return false;
    for (size_t i = 0; i < pattern.size; i++) {
        uint8_t c = pattern.data[i];
        small[i] = c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
    }
    return glob_match(slice_of(small, pattern.size), slice_str(name));
}

struct slice redis_keyspace(unsigned database, char *text)
{
    int n = database ? snprintf(text, REDIS_KEYSPACE_SIZE, "db%u", database)
                     : 0;

    return slice_of(text, (size_t)n);
}

void redis_error(struct buf *out, const char *text)
{
    resp_error(out, slice_str(text));
}

void redis_arity_error(struct buf *out, const char *name)
{
    char text[100];

    snprintf(text, sizeof text,
             "ERR wrong number of arguments for '%s' command", name);
    redis_error(out, text);
}

void redis_status_error(struct buf *out, enum status why)
{
    char text[200];

    switch (why) {
    case STATUS_WRONG_TYPE:
        redis_error(out, "WRONGTYPE Operation against a key holding the wrong "
                         "kind of value");
        return;
    case STATUS_NOT_A_NUMBER:
        redis_error(out, "ERR value is not an integer or out of range");
        return;
    case STATUS_OVERFLOW:
        redis_error(out, "ERR increment or decrement would overflow");
        return;
    case STATUS_VALUE_TOO_LARGE:
        redis_error(out, "ERR string exceeds maximum allowed size "
                         "(proto-max-bulk-len)");
        return;
    case STATUS_NO_KEYSPACE:
        redis_error(out, "ERR DB index is out of range");
        return;
    case STATUS_WRONG_VERSION:
        redis_error(out,
        "ERR not executed: this command or database can be used when all nodes "
        "of the cluster have been upgraded");
        return;
    case STATUS_CROSS_GROUP:
        redis_error(out,
                    "CROSSSLOT Keys in request don't hash to the same slot");
        return;
    case STATUS_NOT_INITIALISED:
    case STATUS_NOT_LEADER:
    case STATUS_MOVED:
    case STATUS_UNAVAILABLE:
    case STATUS_QUARANTINED:
        snprintf(text, sizeof text, "CLUSTERDOWN Hash slot not served: %s",
                 status_text(why));
        break;
    case STATUS_BUSY:
    case STATUS_STALLED:
    case STATUS_TIMEOUT:
    case STATUS_CLOSED:
        snprintf(text, sizeof text, "TRYAGAIN %s", status_text(why));
        break;
    case STATUS_CANCELLED: /* redis_refuses(): clients ask another node */
        redis_error(out, "CLUSTERDOWN this node is stopping: not executed");
        return;
    case STATUS_DISK_FULL:
    case STATUS_QUOTA:
        snprintf(text, sizeof text,
                 "OOM command not allowed: %s; deletes and reads go on",
                 status_text(why));
        break;
    default:
        snprintf(text, sizeof text,
                 status_retry(why) == RETRY_UNSAFE
                     ? "UNKNOWN %s: it may or may not have been executed"
                     : "ERR %s",
                 status_text(why));
    }
    redis_error(out, text);
}

/* What Redis shows of an argument: not beyond a NUL, nor more than `max`. */
static void show(struct buf *text, struct slice s, size_t max)
{
    buf_append(text, s.data, strnlen((const char *)s.data,
                                     MIN_OF(s.size, max)));
}

static void unknown_command(struct buf *out, const struct redis_args *a)
{
    struct buf text = {0};
    struct slice name = redis_arg(a, 0);
    size_t shown = 0;

    buf_append(&text, "ERR unknown command '", 21);
    show(&text, name, WORDS_SHOWN);
    buf_append(&text, "', with args beginning with: ", 29);
    for (uint32_t i = 1; i < a->n && shown < WORDS_SHOWN; i++) {
        size_t before = text.size;
        buf_u8(&text, '\'');
        show(&text, redis_arg(a, i), WORDS_SHOWN - shown);
        buf_append(&text, "' ", 2);
        shown += text.size - before;
    }
    resp_error(out, buf_slice(&text));
    buf_release(&text);
}

/* ---- which command runs when ---- */

static void stall(struct redis_client *c, enum redis_stall why)
{
    c->stalled = (uint8_t)why;
    conn_pause(c->conn);
}

/* Keys by their bucket; slots are hashes already, and keys that share a tag
 * are used together. */
static uint64_t buckets_of(const struct redis_command *what,
                           const struct redis_args *a)
{
    int last = what->last < 0 ? (int)a->n + what->last : what->last;
    uint64_t sum = 0;

    if (what->flags & REDIS_ALONE)
        return UINT64_MAX;
    last = MIN_OF(last, (int)a->n - 1); /* OBJECT HELP has no key */
    for (int i = what->first; i && i <= last; i += what->step)
        sum |= UINT64_C(1) << (slot_of(redis_arg(a, (uint32_t)i)) & 63);
    return sum;
}

/* May a command that asks the shard begin? */
static bool may_start(struct redis_client *c, const struct redis_command *what,
                      uint64_t buckets, bool alone)
{
    if (c->alone || c->retrying || c->count >= REDIS_CMDS_MAX ||
        c->kept >= REDIS_KEEP_BYTES) {
        stall(c, REDIS_STALL_ROOM);
        return false;
    }
    if (c->count && redis_is_full(c)) {
        stall(c, REDIS_STALL_ROOM);
        return false;
    }
    if (alone && c->count) {
        stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    if (!(what->flags & REDIS_WRITE) || !c->reads)
        return true;
    for (uint64_t left = buckets; left; left &= left - 1)
        if (c->reading[__builtin_ctzll(left)]) {
            c->stalled_for = buckets;
            stall(c, REDIS_STALL_BUCKETS);
            return false;
        }
    return true;
}

/* There are too many commands on this loop. One of this client's own that ends
 * lets it go on; if there is none nobody would. */
static bool refuse_busy(struct redis_client *c)
{
    struct buf *out;

    if (c->count) {
        stall(c, REDIS_STALL_ROOM);
        return false;
    }
    out = conn_begin_bytes(c->conn);
    if (out) {
        redis_status_error(out, STATUS_BUSY);
        conn_end_bytes(c->conn);
    }
    return true;
}

static bool start(struct redis_client *c, const struct redis_command *what,
                  const struct redis_args *a)
{
    uint64_t buckets = buckets_of(what, a);
    bool alone = what->flags & REDIS_ALONE ||
                 (what->step && a->n / (uint32_t)what->step > REDIS_WINDOW);
    struct redis_cmd *cmd;

    if (!may_start(c, what, buckets, alone))
        return false;
    cmd = redis_cmd_new(c, what);
    if (!cmd)
        return refuse_busy(c);
    if (c->door->kept > REDIS_KEEP_ALL) {
        redis_status_error(redis_begin(cmd), STATUS_BUSY);
        redis_end(cmd);
        return true;
    }
    cmd->buckets = buckets;
    c->alone = alone;
    if (!(what->flags & REDIS_WRITE) && what->start != redis_get)
        redis_count_read(cmd); /* redis_go() looks whether a GET has to read */
    what->start(cmd, a);
    return true;
}

/* What is answered at once keeps its place in the queue. `what` NULL: there is
 * no such command, or `text` is to be said. */
static bool answer(struct redis_client *c, const struct redis_command *what,
                   const struct redis_args *a, const char *text)
{
    static const struct redis_command none = {.name = ""};
    struct redis_cmd *cmd = NULL;
    struct buf *out;

    if (c->count >= REDIS_CMDS_MAX) {
        stall(c, REDIS_STALL_ROOM);
        return false;
    }
    if (c->count) {
        cmd = redis_cmd_new(c, &none);
        if (!cmd) {
            stall(c, REDIS_STALL_ROOM);
            return false;
        }
        out = redis_begin(cmd);
    } else {
        out = conn_begin_bytes(c->conn);
        if (!out) {
            redis_cut_off(c);
            return true;
        }
    }
    if (text)
        redis_error(out, text);
    else if (!what)
        unknown_command(out, a);
    else if (!redis_arity_fits(what, a->n))
        redis_arity_error(out, what->name);
    else
        what->now(c, a, out);
    if (cmd)
        redis_end(cmd);
    else
        conn_end_bytes(c->conn);
    redis_part(c);
    return true;
}

static bool run(struct redis_client *c, const struct redis_args *a)
{
    const struct redis_command *what = redis_command_of(a);

    c->heard = c->door->l->ticks;
    c->last = what;
    if (what && what->flags & REDIS_ATTACK) {
        log_warn("redis_attack", "why=\"%s\"", what->summary);
        conn_close(c->conn, STATUS_BAD_FRAME, what->summary);
        return true;
    }
    if (c->refusing && !(what && what->flags & REDIS_ALWAYS))
        return answer(c, NULL, a, "ERR not executed: it stands in a "
                                  "transaction that was refused");
    if (what && !what->first && a->n > WORDS_MAX)
        return answer(c, NULL, a, "ERR too many arguments: a command that "
                                  "names no keys takes at most 4095");
    if (!what || what->now || !redis_arity_fits(what, a->n))
        return answer(c, what, a, NULL);
    if (redis_refuses(c->door))
        return answer(c, NULL, a, "CLUSTERDOWN this node is stopping: not "
                                  "executed");
    return start(c, what, a);
}

static size_t take(struct redis_client *c, struct slice bytes, size_t *wanted)
{
    struct redis_args a = {.parser = &c->parser};
    char text[sizeof c->parser.error + 32];
    size_t size = 0;

    if (c->ending)
        return bytes.size;
    switch (resp_parse(&c->parser, bytes, &size)) {
    case RESP_INCOMPLETE:
        *wanted = size;
        return 0;
    case RESP_ERROR:
        snprintf(text, sizeof text, "ERR %s", c->parser.error);
        redis_farewell(c, text);
        return bytes.size;
    case RESP_SKIPPED:
        return size;
    case RESP_REFUSED:
        snprintf(text, sizeof text, "ERR not executed: %s", c->parser.error);
        if (!answer(c, NULL, &a, text))
            return 0;
        resp_refused_told(&c->parser);
        return size;
    case RESP_COMMAND:
        break;
    }
    a.n = c->parser.n_args;
    c->ends = c->taken + size;
    if (a.n && !run(c, &a))
        return 0;
    c->door->commands++;
    return size;
}

static size_t on_bytes(struct conn *conn, struct slice bytes, size_t *wanted)
{
    struct redis_client *c = conn_user(conn);
    size_t size;

    c->seen = c->taken + bytes.size;
    size = take(c, bytes, wanted);
    c->taken += size;
    return size;
}

/* ---- clients ---- */

static struct redis_client *client_add(struct redis *d)
{
    struct redis_client *c;

    d->open++;
    if (d->free_client) {
        c = d->clients[d->free_client - 1];
        d->free_client = c->next_free;
        return c;
    }
    if (d->n_clients == d->cap_clients) {
        d->cap_clients = d->cap_clients ? d->cap_clients * 2 : 64;
        d->clients = xrealloc(d->clients, d->cap_clients *
                                              sizeof(struct redis_client *));
    }
    c = xcalloc(1, sizeof *c);
    c->door = d;
    c->place = d->n_clients;
    TAILQ_INIT(&c->cmds);
    d->clients[d->n_clients++] = c;
    return c;
}

/* It has shut down its writing side, or is gone: writing will tell. */
static void on_end(struct conn *conn)
{
    redis_farewell(conn_user(conn), NULL);
}

static void on_overfull(struct conn *conn, bool one)
{
    char text[160];

    if (one)
        snprintf(text, sizeof text, "ERR not executed: more than %u MiB were "
                 "sent while no reply was read", REDIS_AHEAD_MAX >> 20);
    else
        snprintf(text, sizeof text, "TRYAGAIN not executed: all clients have "
                 "sent more that has to wait than the node keeps");
    redis_farewell(conn_user(conn), text);
}

static void on_close(struct conn *conn, enum status why, const char *detail)
{
    struct redis_client *c = conn_user(conn);
    struct redis *d = c->door;

    if (why == STATUS_BAD_FRAME)
        log_info("redis_client_refused", "detail=\"%s\"", detail);
    redis_forget_held(c);
    redis_cmds_drop(c);
    assert(!c->count && !c->reads && !c->kept && !c->retrying);
    resp_parser_release(&c->parser);
    free(c->name);
    free(c->lib_name);
    free(c->lib_version);
    c->name = c->lib_name = c->lib_version = NULL;
    c->conn = NULL;
    c->generation++;
    c->alone = c->ending = c->refusing = c->clustered = false;
    c->stalled = REDIS_STALL_NONE;
    c->in_vain = (instant){0};
    c->farewell[0] = 0;
    c->next_free = d->free_client;
    d->free_client = c->place + 1;
    d->open--;
    if (d->listener)
        listener_left(d->listener);
}

static const struct conn_events callbacks = {
    .on_bytes = on_bytes,
    .on_close = on_close,
    .on_end = on_end,
    .ahead_max = REDIS_AHEAD_MAX,
    .on_overfull = on_overfull,
};

static void on_accept(struct listener *l, struct stream *stream, void *user)
{
    struct redis *d = user;
    struct redis_client *c = client_add(d);

    (void)l;
    /* Unique on this node: each loop has its own residue. */
    c->id = ++d->accepted * d->l->node->n_loops + d->l->index;
    c->protocol = 2;
    c->database = 0;
    c->since_ms = node_now().ms;
    c->heard = d->l->ticks;
    c->last = NULL;
    redis_room_init(c);
    c->conn = conn_new(d->l->conns, stream, &callbacks, c);
}

static void *make(struct loop *l)
{
    struct redis *d = xcalloc(1, sizeof *d);
    uint64_t seed;

    redis_table_init(); /* the main loop's is made first, before any thread */
    d->l = l;
    if (getrandom(&seed, sizeof seed, 0) != sizeof seed)
        seed = node_now_us().us;
    rng_init(&d->rng, seed);
    d->seed = rng_next(&d->rng);
    if (!l->index)
        l->node->redis_cursors = redis_cursors_new();
    TAILQ_INIT(&d->free_cmds);
    TAILQ_INIT(&d->retrying);
    TAILQ_INIT(&d->holding);
    uv_timer_init(l->uv, &d->retry);
    d->retry.data = d;
    return d;
}

static unsigned clients_max(struct loop *l)
{
    const struct node *n = l->node;

    redis_of(l)->clients_max = n->files.redis;
    return (n->files.redis + n->n_loops - 1) / n->n_loops;
}

static void files_changed(struct loop *l)
{
    if (redis_of(l)->listener)
        listener_limit(redis_of(l)->listener, clients_max(l));
}

static bool start_listening(struct loop *l, char *error)
{
    const struct node *n = l->node;
    struct listener_options o = {
        .address = n->o.redis_listen,
        .conns_max = clients_max(l),
        .share = n->n_loops == 1 ? LISTENER_ALONE
                 : l->index      ? LISTENER_NEXT
                                 : LISTENER_FIRST,
        .refusal = slice_str("-ERR max number of clients reached\r\n"),
    };

    if (!n->o.redis_listen.host[0])
        return true; /* no Redis door is wanted */
    redis_of(l)->listener =
        listener_new(l->uv, &o, on_accept, redis_of(l), error);
    return redis_of(l)->listener != NULL;
}

static void turn(struct loop *l)
{
    redis_turn(l);
    redis_take_leave(redis_of(l));
}

static void stop(struct loop *l)
{
    redis_stops(redis_of(l));
    listener_free(redis_of(l)->listener);
    redis_of(l)->listener = NULL;
}

static bool owes(const struct loop *l)
{
    const struct redis *d = redis_of(l);

    for (uint32_t i = 0; i < d->n_clients; i++)
        if (d->clients[i]->conn && d->clients[i]->count &&
            !conn_closing(d->clients[i]->conn))
            return true;
    return false;
}

static void release(struct loop *l)
{
    for (unsigned i = 0; i < REDIS_DATABASES; i++)
        given_ups_release(&redis_of(l)->given_ups[i]);
    redis_senders_release(&redis_of(l)->senders);
}

const struct door redis_door = {
    .make = make,
    .listen = start_listening,
    .files_changed = files_changed,
    .reply = redis_reply,
    .hold_read = redis_hold_read,
    .reading = redis_reading,
    .turn = turn,
    .wants_turn = redis_wants_turn,
    .tick = redis_tick,
    .stop = stop,
    .owes = owes,
    .release = release,
};
