/* planner.h - answers a client's request for the plan of a Redis command
 * (proto/call/call_plan.h). Pure. */
#ifndef NODE_FRONT_NATIVE_PLANNER_H
#define NODE_FRONT_NATIVE_PLANNER_H

#include "proto/call/call_plan.h"

/* Appends the encoded plan to `out`. Fails with INVALID or BAD_MESSAGE, and
 * sets `*why` to a static text. */
enum status planner_answer(const struct operation *request, struct buf *out,
                           const char **why);

#endif
