/* plaintext_check.c - see plaintext_check.h. */
#include "node/shell/security/plaintext_check.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/shell/node.h"
#include "proto/base/log.h"
#include "rpc/net/lookup.h"

struct port {
    const char *setting;
    const struct address *address; /* the host is empty if the port is off */
};

static bool is_loopback(const union lookup_address *at)
{
    const struct sockaddr_in *v4 = &at->v4;
    const struct sockaddr_in6 *v6 = &at->v6;

    if (at->any.sa_family == AF_INET)
        return ntohl(v4->sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr) ||
           (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr) &&
            v6->sin6_addr.s6_addr[12] == IN_LOOPBACKNET);
}

/* Returns true if `host` resolves to a non-loopback address. A nonexistent name
 * is left for the listener to report. Other lookup errors count as public,
 * because the name may resolve a moment later. */
static bool is_public(const char *host)
{
    struct lookup_found found;
    bool public = false;

    lookup_wait(host, &found);
    if (found.error)
        return found.error != EAI_NONAME;
    for (unsigned i = 0; i < found.n; i++)
        public = public || !is_loopback(&found.at[i]);
    return public;
}

static bool requires_tls(const struct certificates_options *s)
{
    return s->cert[0] && !s->plain_too;
}

/* Returns the listener `i`. After the last one, its `setting` is NULL. */
static struct port port_at(const struct node_options *o, unsigned i)
{
    const struct port ports[] = {
        {"listen", &o->client_listen},
        {"peer-listen", &o->peer_listen},
        {"redis-listen", &o->redis_listen},
        {"redis-cluster-listen", &o->redis_cluster_listen},
        {"redis-sentinel-listen", &o->redis_sentinel_listen},
        {"http-listen", &o->http_listen},
    };

    return i < ARRAY_LEN(ports) ? ports[i] : (struct port){0};
}

/* Returns the first port that accepts plaintext on a non-loopback address. Its
 * `setting` is NULL if there is none. */
static struct port exposed_port(const struct node_options *o)
{
    struct port p;

    for (unsigned i = 0; (p = port_at(o, i)).setting; i++)
        if (!requires_tls(&o->security) && p.address->host[0] &&
            is_public(p.address->host))
            break;
    return p;
}

/* Returns true for an IP address, `localhost`, and the names below it. */
static bool is_self_evident(const char *host)
{
    const char *dot = strrchr(host, '.');
    struct in_addr unused;

    return strchr(host, ':') || inet_aton(host, &unused) ||
           !strcasecmp(dot ? dot + 1 : host, "localhost");
}

/* Debian's installer maps a machine's own name to 127.0.1.1. */
static void warn_of_loopback_names(const struct node_options *o)
{
    const char *warned = "";
    struct port p;

    for (unsigned i = 0; (p = port_at(o, i)).setting; i++) {
        const char *host = p.address->host;
        struct lookup_found found;

        if (!host[0] || !strcmp(host, warned) || is_self_evident(host))
            continue;
        lookup_wait(host, &found);
        if (found.why || is_public(host))
            continue;
        log_warn("loopback_only",
                 "setting=%s host=%s why=\"the name resolves only to loopback, "
                 "so other machines cannot connect\" help=\"correct "
                 "/etc/hosts, or listen on 0.0.0.0 and set advertise-host\"",
                 p.setting, host);
        warned = host;
    }
}

bool plaintext_check(const struct node_options *o, char *error)
{
    struct port p;

    if (o->security.insecure)
        return true;
    p = exposed_port(o);
    if (!p.setting)
        return true;
    snprintf(error, CERTIFICATES_ERROR_SIZE,
             "%s: %s can be reached from other machines: %s, or set insecure "
             "(docs/how-to/tls.md)", p.setting, p.address->host,
             o->security.plain_too
                 ? "tls-mode allow accepts them without TLS: use require"
                 : "set tls-cert, tls-key and tls-ca");
    return false;
}

bool plaintext_check_start(const struct node_options *o)
{
    struct port p = exposed_port(o);

    warn_of_loopback_names(o);
    if (p.setting)
        log_warn("insecure", "setting=%s host=%s why=\"anyone who can reach it "
                 "can read and change all data, without TLS\"", p.setting,
                 p.address->host);
    return p.setting;
}
