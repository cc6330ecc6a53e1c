/* listen.c - see listen.h. */
#include "node/front/redis/listen.h"

#include "node/front/redis/sentinel/sentinel.h"
#include "node/shell/resources/threads.h"
#include "rpc/listener.h"

struct address redis_listen_address(const struct loop *l, unsigned listener)
{
    const struct node_options *o = &l->node->o;
    const enum redis_port port = listener % REDIS_PORTS;
    struct address a = port == REDIS_PORT_SENTINEL  ? o->redis_sentinel_listen
                       : port == REDIS_PORT_CLUSTER ? o->redis_cluster_listen
                                                    : o->redis_listen;

    if (listener < REDIS_PORTS)
        return a;
    a.port = (uint16_t)(o->redis_replica_port + port);
    return o->redis_replica_port ? a : (struct address){};
}

static void on_accept(struct listener *l, struct stream *stream, void *user)
{
    struct redis *d = user;

    for (unsigned port = 0; port < REDIS_LISTENERS; port++) {
        struct redis_client *c;
        if (l != d->listeners[port])
            continue;
        c = redis_accept(d, stream, port % REDIS_PORTS);
        c->replica = port >= REDIS_PORTS;
        /* Send no error, because some clients would try no other sentinel. */
        if (redis_is_sentinel(c) && redis_sentinel_turns_away(d->sentinel))
            redis_farewell(c, NULL);
    }
}

static bool listen_at(struct loop *l, unsigned port, char *error)
{
    struct redis *d = redis_of(l);
    const struct listener_options o = {
        .address = redis_listen_address(l, port),
        .share = threads_listener_share(l->node->n_loops, l->index),
        .tls = certificates_accepting(l, TLS_PORT_REDIS),
        .refusal = slice_str("-ERR max number of clients reached\r\n"),
    };

    if (!o.address.host[0] ||
        !threads_accepts_clients(l->node->n_loops, l->index))
        return true;
    d->listeners[port] = listener_new(l->uv, &o, on_accept, d, error);
    return d->listeners[port] != NULL;
}

bool redis_listen(struct loop *l, char *error)
{
    struct redis *d = redis_of(l);

    d->boot = l->node->dir.lineage.starts;
    for (unsigned port = 0; port < REDIS_LISTENERS; port++) {
        if (!listen_at(l, port, error))
            return false;
        if (port != REDIS_PORT_ORDINARY && d->listeners[port])
            listener_share_limit(d->listeners[REDIS_PORT_ORDINARY],
                                 d->listeners[port]);
    }
    redis_listen_limit(l);
    return true;
}

void redis_listen_limit(struct loop *l)
{
    const struct node *n = l->node;
    struct redis *d = redis_of(l);
    unsigned loops = threads_for_clients(n->n_loops);

    d->clients_max = n->files.redis;
    for (unsigned port = 0; port < REDIS_LISTENERS; port++)
        if (d->listeners[port])
            listener_limit(d->listeners[port],
                           (d->clients_max + loops - 1) / loops);
}

void redis_listen_usage(const struct loop *l, struct frontend_usage *sum)
{
    const struct redis *d = redis_of(l);

    for (unsigned port = 0; port < REDIS_LISTENERS; port++) {
        if (!d->listeners[port])
            continue;
        sum->full |=
            d->open * threads_for_clients(l->node->n_loops) >= d->clients_max;
        sum->turned_away += listener_refused(d->listeners[port]);
    }
}

void redis_listen_stop(struct redis *d)
{
    for (unsigned port = 0; port < REDIS_LISTENERS; port++) {
        listener_free(d->listeners[port]);
        d->listeners[port] = NULL;
    }
}
