/* routes.h - maps an HTTP request to its endpoint, or to an error. Pure. */
#ifndef NODE_FRONT_HTTP_ROUTES_H
#define NODE_FRONT_HTTP_ROUTES_H

#include "rpc/text/http.h"

struct node_options;

enum page {
    PAGE_NONE,
    PAGE_LIVE,
    PAGE_READY,
    PAGE_SERVING,
    PAGE_METRICS,
    PAGE_GROUPS, /* the metrics, and those of each group */
};

/* For PAGE_NONE, `refusal` has a static code, fields and body. `peer`: as
 * conn_peer() returns it; NULL: the caller requires a login for metrics. */
enum page routes_find(const struct node_options *o, const char *peer,
                      const struct http_request *r,
                      struct http_response *refusal);

#endif
