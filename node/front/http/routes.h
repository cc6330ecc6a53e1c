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
    PAGE_METRICS,
    PAGE_GROUPS, /* the metrics, and those of each group */
    PAGE_ROUTE,  /* the route's handler */
};

/* Determines the setting, the login and the format of errors. The server checks
 * the login; the handler checks the rights. */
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
    BODY_JSON = 32 << 20, /* the largest value in base64 or with escapes */
};

struct route {
    const char *path; /* a final '*' matches any rest */
    unsigned methods; /* a bit for each enum http_method */
    enum route_kind kind;
    size_t body_max;
    exchange_handler *handler; /* NULL: 404 in the format of `kind` */
};

static inline bool route_needs_login(const struct route *route)
{
    return route && route->kind != ROUTE_CONSOLE_SESSION &&
           route->kind != ROUTE_CONSOLE_FILE;
}

/* The route of the API or the console with this path, or NULL. */
const struct route *routes_match(const struct http_request *r);

/* For PAGE_NONE, `refusal` has a code, fields and a terminated body, valid
 * until the thread's next call. `peer`: as conn_peer() returns it; NULL: the
 * caller requires a login for metrics. `route` is from routes_match(). */
enum page routes_find(const struct node_options *o, const char *peer,
                      const struct http_request *r, const struct route *route,
                      struct http_response *refusal);

#endif
