/* detail.h - the detail of a failure about which nothing more is known. */
#ifndef CLIENT_ENGINE_DETAIL_H
#define CLIENT_ENGINE_DETAIL_H

#include "proto/base/status.h"

/* `detail`, unless that is NULL or empty and `status` is a failure: then a
 * static text that says what the status means for the caller. */
const char *detail_or_usual(enum status status, const char *detail);

#endif
