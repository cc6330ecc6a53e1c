/* handshake.c - identifies the node behind a new connection, and logs in.
 *
 * An advertised address may lead anywhere from the client's machine. So once
 * the client has a map, it sends neither its password nor a request before the
 * node has named its cluster. Until then it only talks to the caller's own
 * endpoints, and does not wait for that reply. */
#include <stdio.h>

#include "client/engine/engine.h"
#include "proto/auth/password_mark.h"
#include "proto/codec/relay.h"

static void mark_ready(struct link *l)
{
    l->up = true;
    l->peer->unreachable = false;
    /* If this address is from the cluster map, connections to the caller's
     * endpoints may no longer be needed. Schedule a check for them
     * (fallback_keeps()). */
    l->client->peers_leaving |= l->peer->in_map;
    map_fetch_up(l->client, l);
    link_flush(l);
    engine_run(l->client);
}

/* Handles a rejected login. A retry would count as another wrong password, so
 * only a new request triggers one. */
static void shut_out(struct link *l, const struct outcome *o)
{
    struct coat_client *c = l->client;

    l->shut_out = true;
    l->peer->shut_out = ++c->failures;
    dialer_stop(l->dialer);
    c->map_fetch.wanted = false;
    for (unsigned n = l->queue.count; n > 0 && l->queue.first; n--)
        engine_finish(c, l->queue.first, o);
    map_fetch_denied(c, o);
    engine_run(c);
}

/* Handles a login refused by a node that has no user list yet. It has not
 * checked the password, so the requests are retried on another node. */
static void skip_node(struct link *l, const struct outcome *o)
{
    struct coat_client *c = l->client;

    l->shut_out = true;
    l->peer->shut_out = ++c->failures;
    dialer_stop(l->dialer);
    peer_suspect(c, l->peer, SUSPECT_FAILED);
    map_fetch_turned_away(c, l->peer, o);
    for (unsigned n = l->queue.count; n > 0 && l->queue.first; n--)
        engine_put_off(c, l->queue.first, o);
    engine_run(c);
}

/* A password file may change before the cluster knows the new password. */
static bool try_previous(struct link *l)
{
    struct conn *conn = dialer_conn(l->dialer);

    if (!conn || l->sent_previous || !l->client->login.previous[0])
        return false;
    l->sent_previous = true;
    login_send_previous(&l->client->login, conn);
    return true;
}

static void on_login(struct link *l, const struct frame_header *header,
                     struct slice payload)
{
    struct login *login = &l->client->login;
    struct outcome o = {0};
    char why[120];

    o.status = login_answer(header, payload, &o.detail);
    if (o.status == STATUS_OK) {
        if (!l->sent_previous)
            explicit_bzero(login->previous, sizeof login->previous);
        mark_ready(l);
    } else if (o.status == STATUS_UNAUTHENTICATED) {
        if (password_has_mark(login->secret) &&
            !login_met_no_users(header, payload))
            o.detail = slice_str("the login was refused; the password begins "
                                 "with a byte-order mark");
        if (login_met_no_users(header, payload))
            skip_node(l, &o);
        else if (!try_previous(l))
            shut_out(l, &o);
    } else if (dialer_conn(l->dialer)) {
        snprintf(why, sizeof why, "%.*s",
                 (int)MIN_OF(o.detail.size, sizeof why),
                 o.detail.size ? (const char *)o.detail.data : "");
        conn_close(dialer_conn(l->dialer), STATUS_BUSY, why);
    }
}

static void log_in(struct link *l, struct conn *conn)
{
    l->identifying = l->sent_previous = false;
    if (l->client->login.user[0])
        login_send(&l->client->login, conn);
    else
        mark_ready(l);
}

bool link_is_foreign(const struct link *l)
{
    const struct cluster_map *map = l->client->routes.map;

    return map && l->node && memcmp(l->cluster, map->cluster, ID_BYTES) != 0;
}

/* Rejects a node of another cluster, except at an endpoint or at an address
 * where our cluster has replied before. There it may have replaced our cluster,
 * so its map is fetched (map_fetch.c). */
static void on_identity(struct link *l, struct conn *conn)
{
    struct peer *p = l->peer;
    bool foreign = link_is_foreign(l);

    p->node = foreign ? 0 : l->node;
    if (!l->identifying)
        return;
    if (!p->endpoint && !p->ours && (foreign || !l->node)) {
        dialer_refused(l->dialer);
        conn_close(conn, STATUS_WRONG_CLUSTER,
                   "the node there is not a member of this cluster");
        return;
    }
    if (l->node) {
        p->foreign = foreign;
        p->ours |= !foreign;
    }
    log_in(l, conn);
}

void handshake_begin(struct link *l, struct conn *conn)
{
    memset(l->cluster, 0, sizeof l->cluster);
    l->node = 0;
    l->identifying = true;
    login_identify(conn);
    nearest_probe_sent(l);
    if (!l->client->routes.map)
        log_in(l, conn);
}

bool handshake_take(struct link *l, const struct frame_header *header,
                    struct slice payload)
{
    if (header->id == IDENTIFY_ID) {
        nearest_probe_answered(l);
        l->node = login_identity(header, payload, l->cluster);
        if (dialer_conn(l->dialer))
            on_identity(l, dialer_conn(l->dialer));
        return true;
    }
    if (l->up || l->identifying || header->id != LOGIN_ID)
        return false;
    on_login(l, header, payload);
    return true;
}
