/* doors.h - the doors that there are, in the order of their numbers. */
#ifndef NODE_FRONT_DOORS_H
#define NODE_FRONT_DOORS_H

#include "node/shell/door.h"

enum door_number { DOOR_NATIVE, DOOR_REDIS, DOOR_HTTP, DOORS };

extern const struct door native_door, redis_door, http_door;

/* For node_options.doors. */
extern const struct door *const doors_all[DOORS];

#endif
