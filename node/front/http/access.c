/* access.c - see access.h. */
#include "node/front/http/access.h"

#include <arpa/inet.h>
#include <resolv.h>
#include <strings.h>

#include "node/shell/node.h"

static bool is_address(struct slice host)
{
    char text[INET6_ADDRSTRLEN];
    struct in6_addr unused;

    if (host.size >= sizeof text)
        return false;
    memcpy(text, host.data, host.size);
    text[host.size] = 0;
    return inet_pton(AF_INET, text, &unused) == 1 ||
           inet_pton(AF_INET6, text, &unused) == 1;
}

static bool is_same(struct slice a, struct slice b)
{
    return a.size == b.size &&
           !strncasecmp((const char *)a.data, (const char *)b.data, a.size);
}

/* Is it one of the texts between commas, with or without ":port"? */
static bool is_listed(struct slice host, const char *list)
{
    while (*list) {
        if (is_same(host, slice_of(list, strcspn(list, ":,"))))
            return true;
        list += strcspn(list, ",");
        list += *list == ',';
    }
    return false;
}

bool access_host_is_ours(const struct node_options *o,
                         const struct http_request *r)
{
    /* No browser leaves it out; load balancers that probe do. */
    return !r->host.size || is_address(r->host) ||
           is_listed(r->host, "localhost") ||
           is_listed(r->host, o->http_listen.host) ||
           is_listed(r->host, o->security.name) ||
           is_listed(r->host, o->client_advertise) ||
           is_listed(r->host, o->peer_advertise) ||
           is_listed(r->host, o->http_names);
}

bool access_origin_is_ours(const struct http_request *r)
{
    struct slice origin;
    const uint8_t *at;

    if (!http_field(r, "origin", &origin))
        return true;
    at = memmem(origin.data, origin.size, "://", 3);
    if (!at || !r->authority.size)
        return false;
    at += 3;
    return is_same(slice_of(at, (size_t)(origin.data + origin.size - at)),
                   r->authority);
}

const char *access_denies_metrics(const struct node_options *o,
                                  const char *peer)
{
    return o->metrics_open || address_is_loopback(peer)
               ? NULL
               : "metrics are served to loopback only, unless the node is "
                 "started with metrics-open";
}

bool access_login(const struct http_request *r, struct basic_login *out)
{
    static const char scheme[] = "basic ";
    const size_t skip = sizeof scheme - 1;
    char text[2 * sizeof out->bytes];
    const uint8_t *colon;
    struct slice value;
    int n;

    if (!http_field(r, "authorization", &value) || value.size <= skip ||
        value.size - skip >= sizeof text ||
        !http_is(slice_of(value.data, skip), scheme))
        return false;
    memcpy(text, value.data + skip, value.size - skip);
    text[value.size - skip] = 0;
    n = b64_pton(text, out->bytes, sizeof out->bytes);
    explicit_bzero(text, sizeof text);
    colon = n > 0 ? memchr(out->bytes, ':', (size_t)n) : NULL;
    if (!colon)
        return false;
    out->user = slice_of(out->bytes, (size_t)(colon - out->bytes));
    out->secret = slice_of(colon + 1, (size_t)n - out->user.size - 1);
    return true;
}
