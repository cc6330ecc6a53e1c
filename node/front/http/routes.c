/* routes.c - see routes.h. */
#include "node/front/http/routes.h"

#include <stdio.h>

#include "node/front/http/access.h"
#include "node/front/http/authenticate.h"
#include "node/front/http/console/console.h"
#include "node/front/http/console/files.h"
#include "node/front/http/kv/kv.h"
#include "node/front/http/redis/handler.h"
#include "node/front/http/redis/request.h"

enum {
    GET = 1 << HTTP_GET,
    HEAD = 1 << HTTP_HEAD,
    POST = 1 << HTTP_POST,
    PUT = 1 << HTTP_PUT,
    DELETE = 1 << HTTP_DELETE,
    PATCH = 1 << HTTP_PATCH,
};

/* The first row that matches the path is used. */
static const struct route routes[] = {
    {"/v1/status", GET | HEAD, ROUTE_API, BODY_SMALL, console_status},
    {"/v1/kv/*", GET | HEAD | PUT | POST | DELETE, ROUTE_API, BODY_VALUE,
     kv_key},
    {"/v1/json/*", GET | HEAD | PUT | PATCH | DELETE, ROUTE_API, BODY_VALUE,
     kv_key},
    {"/v1/kv", GET | DELETE, ROUTE_API, BODY_SMALL, kv_range},
    {"/v1/cursor", DELETE, ROUTE_API, BODY_SMALL, kv_scan},
    {"/v1/watch", GET, ROUTE_API, BODY_SMALL, kv_watch},
    {"/v1/locks/*", POST | PUT | DELETE, ROUTE_API, BODY_SMALL, kv_lock,
     .takes = true},
    {"/v1/txn", POST, ROUTE_API, BODY_VALUE, kv_txn},
    {"/v1/openapi.yaml", GET, ROUTE_API, BODY_SMALL, kv_openapi},
    {"/v1/*", 0, ROUTE_API, BODY_SMALL, NULL},

    {"/redis", POST | PUT, ROUTE_REDIS, BODY_JSON, upstash_handle},
    {"/redis/", POST | PUT, ROUTE_REDIS, BODY_JSON, upstash_handle},
    {"/redis/pipeline", POST | PUT, ROUTE_REDIS, BODY_JSON, upstash_handle},
    {"/redis/multi-exec", POST | PUT, ROUTE_REDIS, BODY_JSON, upstash_handle},
    {"/redis/*", GET | HEAD | POST | PUT, ROUTE_REDIS, BODY_VALUE,
     upstash_handle},

    {"/console/api/session", GET | HEAD | POST | DELETE, ROUTE_CONSOLE_SESSION,
     BODY_SMALL, authenticate_session},
    {"/console/api/cluster", GET | HEAD, ROUTE_CONSOLE_API, BODY_SMALL,
     console_cluster},
    {"/console/api/doctor", GET | HEAD, ROUTE_CONSOLE_API, BODY_SMALL,
     console_doctor},
    {"/console/api/keyspaces", GET | HEAD, ROUTE_CONSOLE_API, BODY_SMALL,
     console_keyspaces},
    {"/console/api/series", GET | HEAD, ROUTE_CONSOLE_API, BODY_SMALL,
     console_series},
    {"/console/api/slots", GET | HEAD, ROUTE_CONSOLE_API, BODY_SMALL,
     console_slots},
    {"/console/api/slow", GET | HEAD, ROUTE_CONSOLE_API, BODY_SMALL,
     console_slow},
    {"/console/api/top", GET | HEAD, ROUTE_CONSOLE_API, BODY_SMALL,
     console_top},
    {"/console/api/users", GET | HEAD, ROUTE_CONSOLE_API, BODY_SMALL,
     console_users},
    {"/console/api/*", 0, ROUTE_CONSOLE_API, BODY_SMALL, NULL},
    {"/console/*", GET | HEAD, ROUTE_CONSOLE_FILE, BODY_SMALL,
     console_serve_file},
};

static const struct {
    const char *path;
    enum page page;
} pages[] = {
    {"/livez", PAGE_LIVE},
    {"/readyz", PAGE_READY},
    {"/servingz", PAGE_SERVING},
    {"/primaryz", PAGE_PRIMARY},
    {"/metrics", PAGE_METRICS},
};

static enum page refuse(struct http_response *out, unsigned code,
                        const char *why)
{
    *out = (struct http_response){.code = code, .body = slice_str(why)};
    return PAGE_NONE;
}

/* Redirects to the console. Without X-Forwarded-Prefix the location is
 * relative, which keeps a proxy's prefix if the URL has a slash after it. */
static enum page redirect(struct http_response *out,
                          const struct http_request *r)
{
    static _Thread_local char location[PATH_PREFIX_MAX + 32];
    struct slice prefix;

    (void)access_path_prefix(r, &prefix);
    snprintf(location, sizeof location, "Location: %.*s%sconsole/\r\n",
             (int)prefix.size, (const char *)prefix.data,
             prefix.size ? "/" : "");
    refuse(out, 302, "the console is at /console/");
    out->fields = location;
    return PAGE_NONE;
}

static enum page refuse_method(struct http_response *out, unsigned methods)
{
    static _Thread_local char allow[64];
    const char *before = "Allow: ";
    char *at = allow;

    for (enum http_method m = HTTP_GET; m < HTTP_OTHER; m++)
        if (methods & 1u << m) {
            at = stpcpy(stpcpy(at, before), http_method_name(m));
            before = ", ";
        }
    memcpy(at, "\r\n", sizeof "\r\n");
    refuse(out, 405, methods == (GET | HEAD)
                         ? "this page supports only GET and HEAD"
                         : "this path does not support the method: see the "
                           "Allow header");
    out->fields = allow;
    return PAGE_NONE;
}

static bool matches(const char *pattern, struct slice path)
{
    size_t n = strlen(pattern);
    bool prefix = n && pattern[n - 1] == '*';

    n -= prefix;
    return (prefix ? path.size >= n : path.size == n) &&
           !memcmp(path.data, pattern, n);
}

const struct route *routes_match(const struct http_request *r)
{
    /* The routes of /redis also exist below the URL of each keyspace. */
    struct upstash_selector s;
    bool selects = upstash_selector_parse(r->raw_path, &s);

    for (const struct route *t = routes; t < routes + ARRAY_LEN(routes); t++)
        if (selects && t->kind == ROUTE_REDIS
                ? matches(t->path + strlen("/redis"), s.rest)
                : matches(t->path, r->raw_path))
            return t;
    return NULL;
}

static enum page check_route(const struct node_options *o,
                             const struct http_request *r,
                             const struct route *route,
                             struct http_response *refusal)
{
    bool api = route->kind == ROUTE_API || route->kind == ROUTE_REDIS;
    struct slice mode, coding;
    /* Exempt navigation from the cross-site check, so that other sites may link
     * to the console. */
    bool link = route->kind == ROUTE_CONSOLE_FILE &&
                http_field(r, "sec-fetch-mode", &mode) &&
                http_is(mode, "navigate");

    if (api && !o->http_api)
        return refuse(refusal, 404, "the HTTP API is off: set http-api");
    if (!api && !o->http_console)
        return refuse(refusal, 404, "the console is off: set http-console");
    if (!link && access_is_cross_site(r))
        return refuse(refusal, 403,
                      "requests from another origin are not served");
    if (!api && r->path_why)
        return refuse(refusal, r->path_code, r->path_why);
    if (!route->handler)
        return refuse(refusal, 404, "no such path");
    if (http_field(r, "content-encoding", &coding) &&
        !http_is(coding, "identity"))
        return refuse(refusal, 415, "Content-Encoding is not supported: send "
                                    "the body without it");
    return route->methods & 1u << r->method
               ? PAGE_ROUTE
               : refuse_method(refusal, route->methods);
}

static enum page find_metrics(const struct node_options *o, const char *peer,
                              const struct http_request *r,
                              struct http_response *refusal)
{
    const char *why = peer ? access_denies_metrics(o, peer, r) : NULL;
    struct slice groups;

    if (why)
        return refuse(refusal, 403, why);
    if (!http_parameter(r, "groups", &groups) || http_is(groups, "0"))
        return PAGE_METRICS;
    return http_is(groups, "1") ? PAGE_GROUPS
                                : refuse(refusal, 400, "groups must be 0 or 1");
}

enum page routes_find(const struct node_options *o, const char *peer,
                      const struct http_request *r, const struct route *route,
                      struct http_response *refusal)
{
    enum page page = PAGE_NONE;

    if (!access_host_is_ours(o, r))
        return refuse(refusal, 421, "this node is not known by that host name: "
                                    "use its address, or add it to http-names");
    if (!access_origin_is_ours(o, r))
        return refuse(refusal, 403,
                      "requests from another origin are not served; a proxy "
                      "must pass the Host header on unchanged");
    if (route)
        return check_route(o, r, route, refusal);
    if (r->path_why)
        return refuse(refusal, r->path_code, r->path_why);
    if (!strcmp(r->path, "/console") ||
        (o->http_console && !strcmp(r->path, "/")))
        return redirect(refusal, r);
    for (unsigned i = 0; i < ARRAY_LEN(pages); i++)
        if (!strcmp(r->path, pages[i].path))
            page = pages[i].page;
    if (page == PAGE_NONE)
        return refuse(refusal, 404, "no such page: use /livez, /readyz, "
                                    "/servingz, /primaryz or /metrics");
    if (r->method != HTTP_GET && r->method != HTTP_HEAD)
        return refuse_method(refusal, GET | HEAD);
    return page == PAGE_METRICS ? find_metrics(o, peer, r, refusal) : page;
}
