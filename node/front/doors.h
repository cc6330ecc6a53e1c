/* doors.h - the doors that there are, in the order of their numbers. */
#ifndef NODE_FRONT_DOORS_H
#define NODE_FRONT_DOORS_H

#include "node/shell/door.h"

enum door_number { DOOR_NATIVE, DOOR_REDIS, DOOR_HTTP, DOORS };

extern const struct door native_door, redis_door, http_door;

/* For node_options.doors. */
extern const struct door *const doors_all[DOORS];

/* Opens an in-process connection on `l` to a frontend that has `accept`, and
 * returns the client's end. It has the login and the peer address of `login`,
 * of which a plain copy will do. It ends like any connection when its user or
 * token is gone. The caller limits the number of such connections. */
struct stream *doors_connect(struct loop *l, enum door_number door,
                             const struct pass *login);

#endif
