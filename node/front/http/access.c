/* access.c - see access.h. */
#include "node/front/http/access.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

#include "node/shell/node.h"
#include "proto/text/base64.h"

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

/* Returns true if `host` is in the comma-separated list, ignoring ports. */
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

static bool is_our_name(const struct node_options *o, struct slice host)
{
    return is_address(host) || is_listed(host, "localhost") ||
           is_listed(host, o->http_listen.host) ||
           is_listed(host, o->security.name) ||
           is_listed(host, o->client_advertise) ||
           is_listed(host, o->peer_advertise) || is_listed(host, o->http_names);
}

bool access_host_is_ours(const struct node_options *o,
                         const struct http_request *r)
{
    /* Accept a request without Host: it may be a load balancer's health check,
     * and cannot come from a browser. */
    return !r->host.size || is_our_name(o, r->host);
}

static struct slice host_of(struct slice authority)
{
    if (!authority.size || authority.data[0] != '[')
        return http_cut(&authority, ':');
    (void)http_cut(&authority, '[');
    return http_cut(&authority, ']');
}

bool access_origin_is_ours(const struct node_options *o,
                           const struct http_request *r)
{
    struct slice origin, site;
    const uint8_t *at;

    if (!http_field(r, "origin", &origin))
        return true;
    at = memmem(origin.data, origin.size, "://", 3);
    if (!at || !r->authority.size)
        return false;
    at += 3;
    origin = slice_of(at, (size_t)(origin.data + origin.size - at));
    return is_same(origin, r->authority) ||
           (http_field(r, "sec-fetch-site", &site) &&
            http_is(site, "same-origin") && is_our_name(o, host_of(origin)));
}

bool access_path_prefix(const struct http_request *r, struct slice *out)
{
    struct slice path;

    *out = slice_str("");
    if (!http_field(r, "x-forwarded-prefix", &path) || !path.size)
        return true;
    /* A browser would read "//name" as another host. */
    if (path.size > PATH_PREFIX_MAX || path.data[0] != '/' ||
        memmem(path.data, path.size, "//", 2))
        return false;
    for (size_t i = 0; i < path.size; i++)
        if (path.data[i] <= ' ' || path.data[i] > '~' ||
            strchr("\\;,?#", path.data[i]))
            return false;
    *out = slice_of(path.data, path.size - (path.data[path.size - 1] == '/'));
    return true;
}

bool access_is_cross_site(const struct http_request *r)
{
    struct slice site;

    return http_field(r, "sec-fetch-site", &site) &&
           !http_is(site, "same-origin") && !http_is(site, "none");
}

/* Returns true if the header `name` starts with `prefix`, and stores the
 * remainder in `*rest`. */
static bool field_after(const struct http_request *r, const char *name,
                        const char *prefix, struct slice *rest)
{
    size_t n = strlen(prefix);

    if (!http_field(r, name, rest) || rest->size <= n ||
        !http_is(slice_of(rest->data, n), prefix))
        return false;
    *rest = slice_of(rest->data + n, rest->size - n);
    return true;
}

bool access_is_browser(const struct http_request *r)
{
    struct slice rest;

    return field_after(r, "user-agent", "mozilla/", &rest);
}

bool access_claims_https(const struct http_request *r)
{
    struct slice value;

    if (http_field(r, "origin", &value))
        return field_after(r, "origin", "https://", &value);
    return http_field(r, "x-forwarded-proto", &value) &&
           http_is(http_cut(&value, ','), "https");
}

/* A proxy on this machine connects from loopback, but its clients do not. */
static bool is_proxied(const struct http_request *r)
{
    static const char prefix[] = "x-forwarded-";

    for (unsigned i = 0; i < r->n_fields; i++) {
        const struct slice name = r->fields[i].name;
        if (http_is(slice_of(name.data, MIN_OF(name.size, strlen(prefix))),
                    prefix) || http_is(name, "forwarded") ||
            http_is(name, "x-real-ip") || http_is(name, "via"))
            return true;
    }
    return false;
}

const char *access_denies_anonymous(const struct arrival *a,
                                    const struct http_request *r)
{
    return (a->loopback && !is_proxied(r)) || a->insecure
               ? NULL
               : "a cluster without users serves the HTTP API to loopback "
                 "only, and not through a proxy: add a user, or set insecure";
}

void access_cookie_name(const struct http_request *r, bool encrypted,
                        char *name, size_t size)
{
    struct slice a = r->authority, path;
    const uint8_t *colon = a.size && a.data[a.size - 1] != ']'
                               ? memrchr(a.data, ':', a.size)
                               : NULL;

    /* Browsers accept a __Host- cookie only for the path "/". */
    (void)access_path_prefix(r, &path);
    snprintf(name, size, "%scoatcheck%s%.*s",
             !encrypted ? "" : path.size ? "__Secure-" : "__Host-",
             colon ? "-" : "", colon ? (int)(a.data + a.size - colon - 1) : 0,
             colon ? (const char *)colon + 1 : "");
}

const char *access_denies_metrics(const struct node_options *o,
                                  const char *peer,
                                  const struct http_request *r)
{
    return o->metrics_open || (address_is_loopback(peer) && !is_proxied(r))
               ? NULL
               : "metrics are served to loopback only, and not through a "
                 "proxy, unless the node is started with metrics-open";
}

/* Splits "USER:SECRET". Without a colon, returns false and treats the whole
 * text as the secret. */
static bool split_login(struct slice text, struct basic_login *out)
{
    const uint8_t *colon = memchr(text.data, ':', text.size);
    size_t skip = colon ? (size_t)(colon - text.data) + 1 : 0;

    out->user = slice_of(text.data, colon ? skip - 1 : 0);
    out->secret = slice_of(text.data + skip, text.size - skip);
    return colon;
}

bool access_login(const struct http_request *r, struct basic_login *out)
{
    struct buf decoded = {0};
    struct slice value;
    size_t n = 0;

    if (field_after(r, "authorization", "bearer ", &value) ||
        (!http_field(r, "authorization", &value) &&
         field_after(r, "x-api-key", "", &value))) {
        split_login(value, out);
        return value.size <= sizeof out->bytes;
    }
    if (!field_after(r, "authorization", "basic ", &value) ||
        value.size >= 2 * sizeof out->bytes)
        return false;
    if (base64_decode(value, BASE64_SKIP_SPACE, &decoded) &&
        decoded.size <= sizeof out->bytes) {
        n = decoded.size;
        memcpy(out->bytes, decoded.data, n);
    }
    explicit_bzero(decoded.data, decoded.cap);
    buf_release(&decoded);
    return n > 0 && split_login(slice_of(out->bytes, n), out);
}
