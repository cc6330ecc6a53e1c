/* cluster_stream.h - whole values from a simulated store. */
#ifndef TESTS_SIM_CLUSTER_CLUSTER_STREAM_H
#define TESTS_SIM_CLUSTER_CLUSTER_STREAM_H

#include "proto/base/status.h"
#include "tests/sim/cluster/mem_store.h"

struct effect;
struct sim_loop;
struct sim_replica;

/* Copies the data record `row` of `t` to `out`, which the caller then owns.
 * With `whole`, a large string that is stored in pages is assembled into one
 * record. */
enum status stream_record(const struct mem_table *t, const struct mem_row *row,
                          bool whole, struct blob **out);
/* Returns the state that an EFFECT_READ reads, or NULL if its view is gone. */
struct mem_table *stream_table(struct sim_loop *l, struct sim_replica *r,
                               const struct effect *read);

#endif
