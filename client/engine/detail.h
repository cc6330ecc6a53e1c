/* detail.h - default detail texts for failures. */
#ifndef CLIENT_ENGINE_DETAIL_H
#define CLIENT_ENGINE_DETAIL_H

#include "proto/base/status.h"

#define DETAIL_REPLY_DROPPED "no memory is left for the reply"

/* Returns `detail` if it is not NULL or empty. Otherwise returns a static
 * explanation of `status`, or "" if that is not a failure. */
const char *detail_or_usual(enum status status, const char *detail);

#endif
