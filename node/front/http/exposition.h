/* exposition.h - Prometheus' text format, version 0.0.4. Pure.
 *
 * Numbers are written from integers: exactly, and without printf, which would
 * cost more than all else of a scrape. */
#ifndef NODE_FRONT_HTTP_EXPOSITION_H
#define NODE_FRONT_HTTP_EXPOSITION_H

#include "proto/base/bytes.h"
#include "proto/base/latency_buckets.h"

#define EXPOSITION_TYPE "text/plain; version=0.0.4; charset=utf-8"

/* Names and values in turn; NULL in place of it: no labels. */
#define LABELS(...) ((const char *const[]){__VA_ARGS__, NULL})

struct exposition {
    struct buf *out;
    const char *name; /* of the metric that is being written */
};

/* Begin a metric. `name` is borrowed until the next one; `help` is one line
 * without a backslash. */
void expose_begin(struct exposition *x, const char *name, const char *type,
                  const char *help);

/* One of its series. */
void expose(struct exposition *x, const char *const *labels, uint64_t value);
/* ... of a time, which is written in seconds. */
void expose_us(struct exposition *x, const char *const *labels, uint64_t us);
/* Those of a histogram. */
void expose_durations(struct exposition *x, const char *const *labels,
                      const struct latency_buckets *d);

#endif
