/* auth.c - handles AUTH, and changes to a connection's rights.
 *
 * Reading pauses during a login, so pipelined requests run as the new user. A
 * connection is dismissed if its login ends, or if it has watches and loses
 * any right. It then starts no new request, receives its pending replies but
 * no watch events, and is closed. The client library reconnects with the rights
 * that remain. Its waits for keys and locks are woken when their polls expire,
 * so that the library repeats the command itself, which is checked. */
#include "node/front/logins.h"
#include "node/front/native/native.h"
#include "proto/op/await.h"
#include "rpc/types.h"

static struct client *client_of(struct login_context *p)
{
    return CONTAINER_OF(p, struct client, pass);
}

static void limit(struct client *c)
{
    conn_limit(c->conn,
               c->pass.stranger ? STRANGER_BYTES_MAX : FRAME_PAYLOAD_MAX);
}

void auth_send(struct loop *l, uint64_t conn, uint64_t id, struct auth_reply m)
{
    struct buf out = {0};

    m.epoch = rights_access(l->rights)->epoch;
    if (l->shard) {
        m.cluster = slice_of(shard_map(l->shard)->cluster, ID_BYTES);
        m.node = l->node->id;
    }
    auth_reply_encode(&m, &out);
    native_send(l, conn, id, MESSAGE_AUTH_REPLY, buf_slice(&out));
    buf_release(&out);
}

static void answer(struct client *c, uint64_t id, enum status st,
                   const char *why)
{
    struct auth_reply m = {.status = st};

    if (st == STATUS_OK)
        m.user = login_context_name(&c->pass);
    else
        m.detail = slice_str(why);
    limit(c);
    auth_send(c->native->l, native_number(c), id, m);
}

static void on_decided(struct login_context *p, enum status st, const char *why)
{
    struct client *c = client_of(p);

    answer(c, c->login_id, st, why);
    if (!c->paused)
        conn_resume(c->conn);
}

static void on_news(struct login_context *p, enum login_change news)
{
    struct client *c = client_of(p);

    if (news == LOGIN_NARROWED)
        c->wakes_until =
            instant_add(node_now(), MS(UINT64_C(3) * AWAIT_CLIENT_MS));
    if (news == LOGIN_CROWDED)
        conn_close(c->conn, STATUS_BUSY,
                   "too many connections have not logged in");
    else if (news == LOGIN_ENDED || news == LOGIN_OVER_LIMIT ||
             (news == LOGIN_NARROWED && c->watches))
        native_dismiss(c);
    else
        limit(c);
}

static const struct login_context_events events = {.news = on_news,
                                                   .decided = on_decided};

void auth_begin(struct client *c, enum login_transport way)
{
    login_context_begin(&c->pass, c->native->l, c->conn, way, &events);
    limit(c);
}

void auth_on_request(struct client *c, uint64_t id, struct slice payload)
{
    const char *why = "not a login";
    struct auth_request m;
    enum status st = auth_request_decode(payload, &m);

    if (st == STATUS_OK && !m.user.size && !m.secret.size) {
        why = "this connection has not logged in";
        st = c->pass.who ? STATUS_OK : STATUS_UNAUTHENTICATED;
    } else if (st == STATUS_OK && c->watches) {
        why = "a connection with watches cannot change its user";
        st = STATUS_INVALID;
    } else if (st == STATUS_OK) {
        st = logins_try(&c->pass, m.user, m.secret, &why);
    }
    if (st != STATUS_INCOMPLETE) {
        answer(c, id, st, why);
        return;
    }
    c->login_id = id;
    conn_pause(c->conn);
}
