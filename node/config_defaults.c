/* config_defaults.c - see config_defaults.h. */
#include "node/config_defaults.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "rpc/net/address.h"

/* In the order of their ports, which follow that of `listen`. */
enum { PEER, REDIS, HTTP, CLUSTER, SENTINEL, REPLICA };

struct port {
    const char *name;
    const char **value;
};

static bool bad(const char *name, const char *why)
{
    settings_report(name, why);
    return false;
}

static bool is(const char *text, const char *word)
{
    return text && !strcmp(text, word);
}

/* An invalid address is reported later, when it is converted. */
static bool parse(const char *text, struct address *out)
{
    char error[ADDRESS_ERROR_SIZE];

    return text && address_parse(slice_str(text), 0, out, error) == STATUS_OK;
}

static bool is_loopback(const char *host)
{
    uint8_t v4[4];

    return !strcasecmp(host, "localhost") || is(host, "::1") ||
           (inet_pton(AF_INET, host, v4) == 1 && v4[0] == IN_LOOPBACKNET);
}

/* Gives ports[i] its default address, unless it is set. */
static bool derive(const struct port *ports, unsigned i,
                   const struct address *listen, struct default_addresses *out)
{
    const unsigned port = listen->port + 1u + i;
    struct address other;
    char why[120];

    if (*ports[i].value)
        return true;
    if (port > UINT16_MAX)
        return bad(ports[i].name, "its default port would exceed 65535: set "
                                  "it, or use a lower port for listen");
    for (unsigned k = 0; k < DEFAULT_PORTS; k++)
        if (parse(*ports[k].value, &other) && other.port == port) {
            snprintf(why, sizeof why, "%s has its default port, %u: set "
                     "another address", ports[k].name, port);
            return bad(ports[i].name, why);
        }
    snprintf(out->text[i], sizeof out->text[i],
             strchr(listen->host, ':') ? "[%s]:%u" : "%s:%u", listen->host,
             port);
    *ports[i].value = out->text[i];
    return true;
}

/* Leaves the replica ports off where they would collide, or where forwarded
 * ports suggest that clients cannot reach them. */
static void derive_replica_port(struct settings *s, const struct port *ports,
                                unsigned port, struct default_addresses *out)
{
    struct address other;

    if (s->redis_replica_port || s->advertise_redis ||
        s->advertise_redis_cluster || port >= UINT16_MAX)
        return;
    for (unsigned k = 0; k < DEFAULT_PORTS; k++)
        if (parse(*ports[k].value, &other) &&
            (other.port == port || other.port == port + 1))
            return;
    snprintf(out->replica_port, sizeof out->replica_port, "%u", port);
    s->redis_replica_port = out->replica_port;
}

static bool open_ports(struct settings *s, const struct port *ports,
                       struct default_addresses *out)
{
    struct address listen, redis;

    if (!parse(s->listen ? s->listen : LISTEN_DEFAULT, &listen) || !listen.port)
        return true;
    const bool plain = !s->tls_cert || is(s->tls_mode, "allow");
    const bool exposed = plain && !is_loopback(listen.host);
    /* Unlike the other ports, this one has no login. */
    if (!s->peer_listen && exposed)
        return bad("peer-listen", "has no default without TLS, because anyone "
                   "who reaches it can act as a node: require TLS, or set it");
    if (!derive(ports, PEER, &listen, out) ||
        !derive(ports, REDIS, &listen, out) ||
        !derive(ports, HTTP, &listen, out))
        return false;
    /* Do not serve Redis clients on a host that redis-listen excludes. */
    if (!parse(s->redis_listen, &redis) ||
        strcasecmp(redis.host, listen.host) != 0)
        return true;
    /* A firewall of an existing node may guard only the ports that it knows. */
    if (!exposed && (!plain || !parse(s->redis_cluster_listen, &redis) ||
                     is_loopback(redis.host)))
        derive_replica_port(s, ports, listen.port + 1u + REPLICA, out);
    return derive(ports, CLUSTER, &listen, out) &&
           derive(ports, SENTINEL, &listen, out);
}

static void fill(const char **value, const char *recommended)
{
    if (!*value)
        *value = recommended;
}

bool config_defaults_apply(struct settings *s,
                           struct default_addresses *storage)
{
    const struct port ports[DEFAULT_PORTS] = {
        [PEER] = {"peer-listen", &s->peer_listen},
        [REDIS] = {"redis-listen", &s->redis_listen},
        [HTTP] = {"http-listen", &s->http_listen},
        [CLUSTER] = {"redis-cluster-listen", &s->redis_cluster_listen},
        [SENTINEL] = {"redis-sentinel-listen", &s->redis_sentinel_listen},
    };
    const bool recommended = is(s->defaults, "0.4");

    if (s->defaults && !recommended && !is(s->defaults, "0.3"))
        return bad("defaults", "unknown version: use 0.3 or 0.4");
    if (recommended && !open_ports(s, ports, storage))
        return false;
    for (unsigned i = REDIS; i < DEFAULT_PORTS; i++)
        if (is(*ports[i].value, "off"))
            *ports[i].value = NULL;
    if (is(s->redis_replica_port, "off"))
        s->redis_replica_port = NULL;
    /* No single default would do: cluster clients that start at the ordinary
     * port need one mode, and libraries that detect clusters the other. */
    if (recommended)
        fill(&s->redis_mode, "standalone");
    if (s->redis_cluster_listen)
        fill(&s->redis_cluster_redirect, "true");
    if (s->redis_sentinel_listen)
        fill(&s->redis_sentinel_spread, "true");
    return true;
}
