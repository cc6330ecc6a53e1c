/* doors.c - see doors.h. */
#include "node/front/doors.h"

#include "node/shell/scripts/libraries.h"

_Static_assert((int)FRONTENDS <= (int)LIBRARIES_CONN, "that number is taken");

const struct frontend *const doors_all[FRONTENDS] = {
    [FRONTEND_NATIVE] = &native_frontend,
    [FRONTEND_REDIS] = &redis_frontend,
    [FRONTEND_HTTP] = &http_frontend,
};
