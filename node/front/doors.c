/* doors.c - see doors.h. */
#include "node/front/doors.h"

#include "node/front/authorize.h"
#include "rpc/net/memory.h"

#include "node/shell/scripts/libraries.h"

_Static_assert((int)FRONTENDS <= (int)LIBRARIES_CONN, "that number is taken");

const struct frontend *const doors_all[FRONTENDS] = {
    [FRONTEND_NATIVE] = &native_frontend,
    [FRONTEND_REDIS] = &redis_frontend,
    [FRONTEND_HTTP] = &http_frontend,
};

struct stream *doors_connect(struct loop *l, enum frontend_number door,
                             const struct login_context *login)
{
    struct stream *ends[2];

    memory_pair(l->in_process, login->from, ends);
    login_context_inherit(doors_all[door]->accept(l, ends[0]), login);
    return ends[1];
}
