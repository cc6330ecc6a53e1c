/* doors.c - see doors.h. */
#include "node/front/doors.h"

const struct door *const doors_all[DOORS] = {
    [DOOR_NATIVE] = &native_door,
    [DOOR_REDIS] = &redis_door,
    [DOOR_HTTP] = &http_door,
};
