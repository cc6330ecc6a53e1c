/* once_id.h - turns a caller's ID for a write into a guard. */
#ifndef NODE_FRONT_ONCE_ID_H
#define NODE_FRONT_ONCE_ID_H

#include "node/front/authorize.h"
#include "proto/op/guard.h"

/* Returns the guard for this user's `id`, with an empty fingerprint. Its record
 * is in the slot that `id` would have as a key, so a hash tag can put it beside
 * the write's keys. A recreated user does not inherit the former one's IDs. */
struct once once_of_id(const struct login_context *login, struct slice id);

#endif
