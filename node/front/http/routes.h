/* routes.h - maps an HTTP request to its endpoint, or to an error. Pure. */
#ifndef NODE_FRONT_HTTP_ROUTES_H
#define NODE_FRONT_HTTP_ROUTES_H

#include "node/front/http/exchange.h"

struct node_options;

enum page {
    PAGE_NONE,
    PAGE_LIVE,
    PAGE_READY,
    PAGE_SERVING,
    PAGE_PRIMARY,
    PAGE_METRICS,
    PAGE_GROUPS, /* /metrics, including per-group metrics */
    PAGE_ROUTE,  /* served by the route's handler */
};

/* Determines which setting enables a route, whether it needs a login, and the
 * format of its errors. The server checks the login; the handler checks the
 * rights. */
enum route_kind {
    ROUTE_API,
    ROUTE_REDIS,
    ROUTE_CONSOLE_API,
    ROUTE_CONSOLE_SESSION, /* needs no login */
    ROUTE_CONSOLE_FILE,    /* needs no login */
};

enum {
    BODY_SMALL = 16 << 10,
    BODY_VALUE = 16 << 20,
    BODY_JSON = 32 << 20, /* fits the largest value in base64 */
};

struct route {
    const char *path; /* a final '*' matches any suffix */
    unsigned methods; /* a bit for each enum http_method */
    enum route_kind kind;
    size_t body_max;
    exchange_handler *handler; /* NULL: 404 in the format of `kind` */
    bool takes; /* a POST is cancelled when its client stops sending */
};

static inline bool route_needs_login(const struct route *route)
{
    return route && route->kind != ROUTE_CONSOLE_SESSION &&
           route->kind != ROUTE_CONSOLE_FILE;
}

/* The route of the API or the console with this path, or NULL. */
const struct route *routes_match(const struct http_request *r);

/* Checks the request and returns its page. `route` is from routes_match().
 * `peer` is from conn_peer(), or NULL if the caller requires a login for
 * metrics. For PAGE_NONE, `refusal` holds the error response, whose body is
 * NUL-terminated. It is valid until the thread's next call. */
enum page routes_find(const struct node_options *o, const char *peer,
                      const struct http_request *r, const struct route *route,
                      struct http_response *refusal);

#endif
