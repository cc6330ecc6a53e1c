/* keyed_write.h - a write to one key that has an Idempotency-Key. */
#ifndef NODE_FRONT_HTTP_KV_KEYED_WRITE_H
#define NODE_FRONT_HTTP_KV_KEYED_WRITE_H

#include "node/front/http/exchange.h"
#include "node/front/http/kv/query.h"
#include "proto/op/operation.h"

/* Executes `o` at most once, in the keyspace and within the timeout of `q`, and
 * responds. Copies its arguments. */
void kv_keyed_write(struct exchange *x, struct slice idempotency_key,
                    const struct kv_query *q, const struct operation *o,
                    bool removes_key);

#endif
