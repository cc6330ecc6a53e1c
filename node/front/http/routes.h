/* routes.h - which page a request asks for, or why it gets none. Pure. */
#ifndef NODE_FRONT_HTTP_ROUTES_H
#define NODE_FRONT_HTTP_ROUTES_H

#include "rpc/text/http.h"

struct node_options;

enum page {
    PAGE_NONE,
    PAGE_LIVE,
    PAGE_READY,
    PAGE_METRICS,
    PAGE_GROUPS, /* the metrics, and those of each group */
};

/* Of PAGE_NONE `refusal` has code, fields and body, which are static. `peer`:
 * as conn_peer() gives it; NULL: the caller has him log in for metrics. */
enum page routes_find(const struct node_options *o, const char *peer,
                     const struct http_request *r,
                     struct http_response *refusal);

#endif
