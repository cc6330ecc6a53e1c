/* routes.h - operations that are not routed or served in the usual way.
 *
 * By default a request goes to the group that owns its key. There a write is
 * proposed and a read takes the read path. An operation that differs has a row
 * in the table of routes.c. */
#ifndef NODE_CORE_REQUEST_ROUTES_H
#define NODE_CORE_REQUEST_ROUTES_H

#include "node/core/request/requests.h"

struct route_target {
    bool names_group; /* else it goes by `key` */
    uint32_t group;
    struct slice key; /* preset to the operation's */
};

/* Not OK: the operation is malformed. */
typedef enum status route_locate(const struct operation *o,
                                 struct route_target *to);
/* Called at the leader `r`. False: serve it in the usual way. */
typedef bool route_serve(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx);

struct route {
    route_locate *locate; /* either may be NULL */
    route_serve *serve;
};

const struct route *route_of(enum op op);

#endif
