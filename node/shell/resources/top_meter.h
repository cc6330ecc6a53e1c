/* top_meter.h - estimates a loop's busiest keys, users, keyspaces and groups
 * over the last 5 to 10 seconds (docs/decisions/0139).
 *
 * Each request and each reply is sampled with a probability that grows with its
 * size, and is weighted by the inverse of that probability. The probabilities
 * follow the load: a quiet loop counts everything, and a busy one takes a
 * bounded number of samples per second. A frontend does this:
 *
 *   if (top_meter_draw(m, TOP_REQUEST, bytes)) {
 *       top_meter_key(m, key, 1);      for each key, if any
 *       top_meter_record(m, map, user, keyspace);
 *   }
 *
 * Pure. A zeroed meter samples nothing. */
#ifndef NODE_SHELL_RESOURCES_TOP_METER_H
#define NODE_SHELL_RESOURCES_TOP_METER_H

#include "proto/base/time.h"
#include "proto/map/map.h"

enum top_message { TOP_REQUEST, TOP_REPLY };

struct top_meter {
    uint32_t random;
    uint64_t per_request, per_byte; /* probabilities, in units of 2^-32 */
    enum top_message message;       /* of the sample that was just drawn */
    size_t bytes;                   /* likewise */
    struct top_tables *tables;
};

void top_meter_init(struct top_meter *m, uint32_t seed, instant now);
void top_meter_release(struct top_meter *m);
/* Call every 100 ms. */
void top_meter_tick(struct top_meter *m, instant now);

/* Returns true if this message is to be recorded. `bytes` is below 2^31. */
static inline bool top_meter_draw(struct top_meter *m, enum top_message message,
                                  size_t bytes)
{
    uint64_t base = message == TOP_REQUEST ? m->per_request : 0;

    m->random = m->random * 747796405u + 1;
    if (__builtin_expect(m->random >= base + bytes * m->per_byte, 1))
        return false;
    m->message = message;
    m->bytes = bytes;
    return true;
}

/* Adds a key to the sample, and borrows it until top_meter_record(). The keys
 * share the message's bytes in proportion to their weights. */
void top_meter_key(struct top_meter *m, struct slice key, size_t weight);
/* The same as an operation_key callback, with equal weights. */
bool top_meter_visit(void *meter, struct slice key);
/* Counts the sample. It counts only for the user if `map` or `keyspace` is
 * NULL, or if the keyspace does not exist. */
void top_meter_record(struct top_meter *m, const struct cluster_map *map,
                      struct slice user, const struct slice *keyspace);
/* Counts a request that has waited for its user's limits. Not sampled. */
void top_meter_delay(struct top_meter *m, struct slice user, uint64_t us);

/* Appends an encoded TopReport (proto/codec/top.h). */
void top_meter_report(struct top_meter *m, const struct cluster_map *map,
                      instant now, struct buf *out);

#endif
