/* kv.h - the handlers of the REST API for keys. */
#ifndef NODE_FRONT_HTTP_KV_KV_H
#define NODE_FRONT_HTTP_KV_KV_H

#include "node/front/http/exchange.h"

exchange_handler kv_key;     /* /v1/kv/KEY and /v1/json/KEY */
exchange_handler kv_range;   /* /v1/kv */
exchange_handler kv_scan;    /* its GET, and /v1/cursor */
exchange_handler kv_watch;   /* /v1/watch */
exchange_handler kv_lock;    /* /v1/locks/NAME */
exchange_handler kv_txn;     /* /v1/txn */
exchange_handler kv_openapi; /* /v1/openapi.yaml */

#endif
