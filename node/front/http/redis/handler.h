/* handler.h - serves /redis and all paths below it. */
#ifndef NODE_FRONT_HTTP_REDIS_HANDLER_H
#define NODE_FRONT_HTTP_REDIS_HANDLER_H

#include "node/front/http/exchange.h"

exchange_handler upstash_handle;

#endif
