/* doors.c - see doors.h. */
#include "node/front/doors.h"

#include "node/shell/libraries.h"

_Static_assert((int)DOORS <= (int)LIBRARIES_CONN, "that number is taken");

const struct door *const doors_all[DOORS] = {
    [DOOR_NATIVE] = &native_door,
    [DOOR_REDIS] = &redis_door,
    [DOOR_HTTP] = &http_door,
};
