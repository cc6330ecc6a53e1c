/* probe.c - see probe.h. */
#include "client/engine/primary/probe.h"

#include "client/engine/engine.h"
#include "proto/codec/codec.h"
#include "rpc/types.h"

enum {
    TIMEOUT_MS = 3000,
    WRONG_PASSWORD_MS = 30000, /* nodes slow down clients that guess */
    LEADERS_BYTES_MAX = 64 * 1024,
};

static void finish(struct endpoint_probe *p, enum status status)
{
    dialer_free(p->dialer);
    p->dialer = NULL;
    p->status = status;
    engine_wake(p->client);
}

static void request_map(struct endpoint_probe *p)
{
    const struct frame_header header = {
        .id = 1, .type = MESSAGE_MAP, .kind = FRAME_REQUEST};
    struct conn *conn = dialer_conn(p->dialer);

    if (!conn || conn_send(conn, &header, NULL, 0, CONN_CONTROL))
        finish(p, STATUS_CONNECTION);
}

static enum status read_map(struct endpoint_probe *p, struct slice payload)
{
    struct map_reply m;
    struct arena arena;
    enum status st;

    arena_init(&arena, NULL, 0, LEADERS_BYTES_MAX);
    st = map_reply_decode(payload, &arena, &m);
    if (!st && m.raises)
        st = STATUS_UNAVAILABLE;
    if (!st)
        st = m.status ? m.status : map_decode(m.map, &p->map);
    if (!st)
        memcpy(p->cluster, p->map->cluster, ID_BYTES);
    arena_release(&arena);
    return st && st != STATUS_NOT_INITIALISED ? STATUS_CONNECTION : st;
}

static void on_up(struct dialer *d, struct conn *conn)
{
    struct endpoint_probe *p = dialer_user(d);

    if (p->client->login.user[0])
        login_send(&p->client->login, conn);
    else
        request_map(p);
}

static void on_frame(struct dialer *d, const struct frame_header *header,
                     struct slice payload)
{
    struct endpoint_probe *p = dialer_user(d);
    enum status login = STATUS_CONNECTION;
    struct slice detail;

    if (header->id == LOGIN_ID)
        login = login_answer(header, payload, &detail);
    if (header->type == MESSAGE_MAP_REPLY)
        finish(p, read_map(p, payload));
    else if (login == STATUS_OK)
        request_map(p);
    else if (login == STATUS_UNAUTHENTICATED &&
             !login_met_no_users(header, payload))
        finish(p, login);
    else
        finish(p, STATUS_CONNECTION);
}

static void on_down(struct dialer *d, enum status why UNUSED,
                    const char *detail UNUSED)
{
    finish(dialer_user(d), STATUS_CONNECTION);
}

void endpoint_probe_run(struct endpoint_probe *p, duration interval)
{
    static const struct dialer_events events = {
        .on_up = on_up, .on_frame = on_frame, .on_down = on_down,
        .on_failed = on_down};
    struct coat_client *c = p->client;
    struct dialer_options o;

    if (p->dialer)
        interval = MS(TIMEOUT_MS);
    else if (p->status == STATUS_UNAUTHENTICATED)
        interval = MS(WRONG_PASSWORD_MS);
    if (p->started.ms &&
        instant_since(engine_now(c), p->started).ms < interval.ms)
        return;
    endpoint_probe_stop(p);
    o = dialer_options_default(p->address, rng_next(&c->rng));
    o.connect_timeout = c->settings.connect_timeout;
    o.tls.hub = c->tls;
    p->started = engine_now(c);
    p->dialer = dialer_new(c->set, &o, &events, p);
    dialer_start(p->dialer);
}

void endpoint_probe_stop(struct endpoint_probe *p)
{
    dialer_free(p->dialer);
    map_free(p->map);
    p->dialer = NULL;
    p->map = NULL;
}
