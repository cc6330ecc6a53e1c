/* trim.h - OP_TRIM, with which a leader deletes a group's history.
 *
 * It always deletes the events that have outlived their retention at the
 * entry's time. Limits that depend on a node's disk are in the command, so all
 * replicas delete the same rows. Pure.
 *
 *   value  u64 event_bytes_max | u64 images_below | u8 stop */
#ifndef NODE_MACHINE_HISTORY_TRIM_H
#define NODE_MACHINE_HISTORY_TRIM_H

#include "proto/op/operation.h"

enum { TRIM_BYTES = 17 };

struct trim {
    uint64_t event_bytes_max; /* UINT64_MAX: no limit */
    uint64_t images_below;    /* a cut number; 0 keeps all images */
    bool stop; /* also stop recording, unless a later cut has been applied */
};

struct doing;
struct machine;
struct result;

/* The result borrows `value`. */
struct operation trim_operation(uint8_t value[TRIM_BYTES], struct trim t);

/* See operations.h. */
enum status trim_known(const struct machine *m, const struct operation *o);
void trim_apply(struct doing *d, const struct operation *o, struct result *r);

#endif
