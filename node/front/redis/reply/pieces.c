/* pieces.c - see pieces.h. */
#include "node/front/redis/reply/pieces.h"

#include <stdlib.h>

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/reply/answer.h"
#include "node/front/redis/reread.h"
#include "node/front/redis/retry_private.h"
#include "node/front/redis/stats/traffic.h"
#include "proto/base/log.h"
#include "proto/call/eval.h"
#include "proto/call/pieces.h"
#include "proto/op/download_id.h"

/* The next piece is requested when unsent output falls below this. */
enum { AHEAD_BYTES = 2 * PIECE_BYTES };
enum { AGAIN_MS = 50 };

struct redis_pieces {
    TAILQ_ENTRY(redis_pieces) in_queue; /* linked while CMD_STREAMING */
    struct redis_cmd *cmd;
    struct redis_writing writing;
    uint64_t download; /* ID of a script's reply; 0 for a read */
    uint32_t offset;   /* offset of the next piece to download */
    instant again;     /* earliest retry after a refusal */
    struct buf error;  /* the answer if the first piece is unavailable */
};

static void send_own(const struct redis_cmd *cmd, struct operation o,
                     uint64_t id, uint32_t tag)
{
    const struct redis_client *c = cmd->client;
    char keyspace[REDIS_KEYSPACE_SIZE];
    instant now = node_now();
    const struct request q = {
        .from = {origin_conn(c->generation, c->place, FRONTEND_REDIS), id, tag},
        .keyspace =
            redis_keyspace_in(cmd->client->door->l, cmd->database, keyspace),
        .operation = o,
        .stationary = !redis_is_clustered(c),
        .deadline = instant_add(now, MS(REDIS_GIVE_UP_MS))};

    redis_hurry(c->door);
    authorize_internal(c->door->l, &q, now);
}

static struct operation download_of(uint64_t id, struct slice offset)
{
    return (struct operation){.op = OP_DOWNLOAD, .argument = id,
                              .key = slice_str(""), .value = offset};
}

/* Asks the leader to release the snapshot from which it serves the pieces of
 * this read. The reply is ignored, because the snapshot also expires. */
static void release_view(const struct redis_cmd *cmd)
{
    struct operation o = cmd->op;

    pieces_set_cursor(&o, 0);
    send_own(cmd, o, UINT64_MAX, REDIS_TAG_NOBODY);
}

void redis_pieces_dropped(struct redis_cmd *cmd, size_t size)
{
    if (!(cmd->op.flags & OPERATION_PIECES) ||
        pieces_is_continuation(&cmd->op) || size < PIECE_BYTES)
        return;
    release_view(cmd);
    pieces_restart(&cmd->op, (uint32_t)rng_next(&cmd->client->door->rng));
}

static void release(struct redis_cmd *cmd)
{
    struct redis_pieces *p = cmd->data;

    if (cmd->state == CMD_STREAMING)
        TAILQ_REMOVE(&cmd->client->door->pieces, p, in_queue);
    buf_release(&p->error);
    if (p->download)
        send_own(cmd, download_of(p->download, slice_str("")), UINT64_MAX,
                 REDIS_TAG_NOBODY);
    else if (pieces_is_continuation(&cmd->op))
        release_view(cmd);
}

static struct redis_pieces *state_of(struct redis_cmd *cmd)
{
    if (!cmd->data) {
        struct redis_pieces *p = xcalloc(1, sizeof *p);
        p->cmd = cmd;
        cmd->data = p;
        cmd->release = release;
    }
    return cmd->data;
}

static void enqueue(struct redis_cmd *cmd)
{
    struct redis_pieces *p = state_of(cmd);

    redis_cmd_move(cmd, CMD_STREAMING);
    TAILQ_INSERT_TAIL(&cmd->client->door->pieces, p, in_queue);
}

static void end(struct redis_cmd *cmd)
{
    (void)redis_begin(cmd);
    redis_end(cmd);
}

static void abort_reply(struct redis_cmd *cmd, enum status why)
{
    struct conn *conn = cmd->client->conn;
    char peer[ADDRESS_MAX + 1];

    if (!conn_closing(conn)) {
        conn_peer(conn, peer);
        log_warn("redis_reply_broken_off", "client=%s command=%s status=%s",
                 peer, cmd->what->name, status_name(why));
        conn_close(conn, why, "the rest of a long reply is unavailable");
    }
    end(cmd);
}

/* Writes a piece to the client. Returns OK, or the reason for the failure. */
static enum status write_piece(struct redis_cmd *cmd,
                               const struct operation_reply *r)
{
    struct buf *out;
    size_t at;
    bool fits;

    if (r->status != STATUS_OK)
        return r->status;
    /* A reply that does not echo our cursor means that the database was
     * dropped. */
    if (r->argument != cmd->op.if_version)
        return STATUS_NOT_FOUND;
    out = conn_begin_bytes(cmd->client->conn);
    if (!out)
        return STATUS_CLOSED;
    at = out->size;
    fits = redis_write_piece(out, cmd->protocol, &state_of(cmd)->writing,
                             r->value, !r->version);
    redis_traffic_reply(cmd, redis_written_since(out, at));
    conn_end_bytes(cmd->client->conn);
    return fits ? STATUS_OK : STATUS_BAD_MESSAGE;
}

bool redis_pieces_take(struct redis_cmd *cmd, const struct operation_reply *r)
{
    struct redis_client *c = cmd->client;
    enum status st;

    if (!pieces_is_continuation(&cmd->op) &&
        (r->status != STATUS_OK || !r->version))
        return false;
    if (cmd->muted) {
        release_view(cmd);
        end(cmd);
        return true;
    }
    if (TAILQ_FIRST(&c->cmds) != cmd || cmd->read.outdated) {
        release_view(cmd);
        pieces_restart(&cmd->op, (uint32_t)rng_next(&c->door->rng));
        enqueue(cmd);
        return true;
    }
    st = write_piece(cmd, r);
    pieces_set_cursor(&cmd->op, r->version);
    if (st != STATUS_OK)
        abort_reply(cmd, st);
    else if (r->version)
        enqueue(cmd);
    else
        end(cmd);
    return true;
}

bool redis_pieces_download(struct redis_cmd *cmd,
                           const struct operation_reply *r)
{
    if (!(cmd->op.argument & EVAL_LONG_REPLY) || r->status != STATUS_OK ||
        !download_is_id(r->version))
        return false;
    state_of(cmd)->download = r->version;
    if (cmd->muted)
        return false;
    buf_append(&state_of(cmd)->error, r->value.data, r->value.size);
    enqueue(cmd);
    return true;
}

void redis_pieces_unclaimed(struct redis *d, const struct effect *e)
{
    const struct operation_reply *r = &e->reply.reply.operation;
    instant now = node_now();
    const struct request q = {
        .from = {e->reply.to.conn, UINT64_MAX, REDIS_TAG_NOBODY},
        .operation = download_of(r->version, slice_str("")),
        .deadline = instant_add(now, MS(REDIS_GIVE_UP_MS))};

    if (e->reply.op != OP_EVAL || r->status != STATUS_OK ||
        !download_is_id(r->version))
        return;
    redis_hurry(d);
    authorize_internal(d->l, &q, now);
}

/* Requests the next piece of a script's reply. May free `p`. */
static void ask_download(struct redis_pieces *p)
{
    uint8_t offset[sizeof(uint32_t)];

    if (!p->again.ms)
        p->cmd->retry.begun = node_now();
    put_u32(offset, p->offset);
    send_own(p->cmd, download_of(p->download, slice_of(offset, sizeof offset)),
             redis_cmd_id(p->cmd), REDIS_TAG_DOWNLOAD);
}

void redis_pieces_downloaded(struct redis *d, uint64_t id,
                             const struct operation_reply *r)
{
    struct redis_cmd *cmd = redis_cmd_of(d, id);
    struct redis_pieces *p;
    enum status st;

    if (!cmd)
        return;
    p = cmd->data;
    st = write_piece(cmd, r);
    if (st == STATUS_OK && !r->version) {
        end(cmd);
    } else if (st == STATUS_OK) {
        p->offset = (uint32_t)r->version;
        p->again = (instant){0};
        enqueue(cmd);
    } else if (redis_was_not_executed(st) &&
               instant_since(node_now(), cmd->retry.begun).ms <
                   REDIS_GIVE_UP_MS) {
        p->again = instant_add(node_now(), MS(AGAIN_MS));
        enqueue(cmd);
    } else if (p->offset) {
        abort_reply(cmd, st);
    } else {
        redis_write_answer(redis_begin(cmd), cmd->protocol,
                           buf_slice(&p->error));
        redis_end(cmd);
    }
}

static bool has_room(const struct redis_pieces *p)
{
    const struct redis_client *c = p->cmd->client;
    size_t pending = conn_pending(c->conn);

    return TAILQ_FIRST(&c->cmds) == p->cmd && !conn_closing(c->conn) &&
           pending < AHEAD_BYTES &&
           !room_is_short(conn_set_pending(c->door->l->conns), pending);
}

static struct redis_pieces *ready(const struct redis *d)
{
    struct redis_pieces *p;

    TAILQ_FOREACH(p, &d->pieces, in_queue)
        if (has_room(p) && instant_reached(node_now(), p->again))
            return p;
    return NULL;
}

bool redis_pieces_want_turn(const struct redis *d)
{
    return ready(d);
}

void redis_pieces_turn(struct redis *d)
{
    struct redis_pieces *p;

    while ((p = ready(d))) {
        struct redis_cmd *cmd = p->cmd;
        TAILQ_REMOVE(&d->pieces, p, in_queue);
        redis_cmd_move(cmd, CMD_RUNNING);
        if (p->download) {
            ask_download(p);
            continue;
        }
        cmd->retry.begun = node_now(); /* each piece gets a full timeout */
        cmd->retry.lost = cmd->retry.hurried = false;
        if (!pieces_is_continuation(&cmd->op))
            redis_outdate_later(cmd);
        redis_hurry(d);
        redis_submit(cmd, 0, &cmd->op);
    }
}
