/* pieces.c - see pieces.h. */
#include "node/front/redis/pieces.h"

#include <stdlib.h>

#include "node/front/redis/answer.h"
#include "node/front/redis/reread.h"
#include "proto/base/log.h"
#include "proto/call/pieces.h"

enum { AHEAD_BYTES = 2 * PIECE_BYTES }; /* wait for a client, and more is got */

struct redis_pieces {
    TAILQ_ENTRY(redis_pieces) in_line; /* while cmd->waits */
    struct redis_cmd *cmd;
    struct redis_writing writing;
};

/* Nobody waits for the answer to this; if it gets lost the view goes later. */
static void let_go(const struct redis_cmd *cmd)
{
    const struct redis_client *c = cmd->client;
    char keyspace[REDIS_KEYSPACE_SIZE];
    instant now = node_now();
    struct request q = {
        .from = {origin_conn(c->generation, c->place, DOOR_REDIS), UINT64_MAX,
                 REDIS_TAG_NOBODY},
        .keyspace =
            redis_keyspace_in(cmd->client->door->l, cmd->database, keyspace),
        .operation = cmd->op,
        .deadline = instant_add(now, MS(REDIS_GIVE_UP_MS))};

    pieces_ask(&q.operation, 0);
    redis_hurry(c->door);
    authorize_own(c->door->l, &q, now);
}

void redis_pieces_dropped(struct redis_cmd *cmd, size_t size)
{
    if (!(cmd->op.flags & OPERATION_PIECES) || pieces_goes_on(&cmd->op) ||
        size < PIECE_BYTES)
        return;
    let_go(cmd);
    pieces_ask_anew(&cmd->op, (uint32_t)rng_next(&cmd->client->door->rng));
}

static void release(struct redis_cmd *cmd)
{
    struct redis_pieces *p = cmd->state;

    if (cmd->waits)
        TAILQ_REMOVE(&cmd->client->door->pieces, p, in_line);
    if (pieces_goes_on(&cmd->op))
        let_go(cmd);
}

static struct redis_pieces *state_of(struct redis_cmd *cmd)
{
    if (!cmd->state) {
        struct redis_pieces *p = xcalloc(1, sizeof *p);
        p->cmd = cmd;
        cmd->state = p;
        cmd->release = release;
    }
    return cmd->state;
}

static void wait_in_line(struct redis_cmd *cmd)
{
    struct redis_pieces *p = state_of(cmd);

    cmd->waits = true;
    TAILQ_INSERT_TAIL(&cmd->client->door->pieces, p, in_line);
}

static void end(struct redis_cmd *cmd)
{
    (void)redis_begin(cmd);
    redis_end(cmd);
}

static void break_off(struct redis_cmd *cmd, enum status why)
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

/* OK, or why the client does not get it. */
static enum status write_piece(struct redis_cmd *cmd,
                               const struct operation_reply *r)
{
    struct buf *out;
    bool fits;

    if (r->status != STATUS_OK)
        return r->status;
    if (r->argument != cmd->op.if_version) /* its database has gone */
        return STATUS_NOT_FOUND;
    out = conn_begin_bytes(cmd->client->conn);
    if (!out)
        return STATUS_CLOSED;
    fits = redis_write_piece(out, cmd->protocol, &state_of(cmd)->writing,
                             r->value, !r->version);
    conn_end_bytes(cmd->client->conn);
    return fits ? STATUS_OK : STATUS_BAD_MESSAGE;
}

bool redis_pieces_take(struct redis_cmd *cmd, const struct operation_reply *r)
{
    struct redis_client *c = cmd->client;
    enum status st;

    if (!pieces_goes_on(&cmd->op) && (r->status != STATUS_OK || !r->version))
        return false;
    if (cmd->muted) {
        let_go(cmd);
        end(cmd);
        return true;
    }
    if (TAILQ_FIRST(&c->cmds) != cmd || cmd->outdated) {
        let_go(cmd);
        pieces_ask_anew(&cmd->op, (uint32_t)rng_next(&c->door->rng));
        wait_in_line(cmd);
        return true;
    }
    st = write_piece(cmd, r);
    pieces_ask(&cmd->op, r->version);
    if (st != STATUS_OK)
        break_off(cmd, st);
    else if (r->version)
        wait_in_line(cmd);
    else
        end(cmd);
    return true;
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

    TAILQ_FOREACH(p, &d->pieces, in_line)
        if (has_room(p))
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
        TAILQ_REMOVE(&d->pieces, p, in_line);
        cmd->waits = false;
        cmd->begun = node_now(); /* each piece has the time of a command */
        cmd->lost = cmd->hurried = false;
        if (!pieces_goes_on(&cmd->op))
            redis_outdate_behind(cmd);
        redis_hurry(d);
        redis_submit(cmd, 0, &cmd->op);
    }
}
