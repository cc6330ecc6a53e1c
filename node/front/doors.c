/* doors.c - see doors.h. */
#include "node/front/doors.h"

#include "node/front/authorize.h"
#include "rpc/net/memory.h"

#include "node/shell/libraries.h"

_Static_assert((int)DOORS <= (int)LIBRARIES_CONN, "that number is taken");

const struct door *const doors_all[DOORS] = {
    [DOOR_NATIVE] = &native_door,
    [DOOR_REDIS] = &redis_door,
    [DOOR_HTTP] = &http_door,
};

struct stream *doors_connect(struct loop *l, enum door_number door,
                             const struct pass *login)
{
    struct stream *ends[2];

    memory_pair(l->in_process, login->from, ends);
    pass_inherit(doors_all[door]->accept(l, ends[0]), login);
    return ends[1];
}
