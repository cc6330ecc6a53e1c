/* leader_ids.h - tells histories of a group apart that use the same versions.
 *
 * A group that is rolled back reuses log indexes, terms and versions. So each
 * leader puts a random id into its first command entries (command.h), and the
 * state divides the versions into SPANS with one id each. If two histories have
 * the same id at a version, they have the same changes up to it.
 *
 * Barriers and member changes have no room for an id. A run of them is a span
 * whose id is computed from the previous id and the run's first version.
 * Otherwise they could take the place of a leader's undone entries.
 *
 *   row   "~Kl" | u64 first version, big-endian  ->  u8 computed | u32 id
 *
 * A NULL list is empty. Pure. */
#ifndef NODE_MACHINE_HISTORY_LEADER_IDS_H
#define NODE_MACHINE_HISTORY_LEADER_IDS_H

#include "node/store/write_set.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"

enum { LEADER_SPANS_MAX = 4096 }; /* the newest; two per leader */

struct leader_ids;

void leader_ids_free(struct leader_ids *ids);

/* Loads one row; call it in key order. Returns CORRUPT if it is malformed. */
enum status leader_ids_load(struct leader_ids **ids, struct slice key,
                            struct slice value);

/* Call once before each log entry is applied. `first` is its lowest version,
 * and `commands` its payload, or empty if it executes nothing. Writes nothing
 * until an entry has had an id. */
void leader_ids_apply(struct leader_ids **ids, uint64_t first,
                      struct slice commands, struct write_set *set);

/* Returns the last id that a leader logged, or 0. */
uint32_t leader_ids_latest(const struct leader_ids *ids);

/* Returns the id at an applied version: `initial` before the first span, or 0
 * if its span may have been dropped. */
uint32_t leader_ids_at(const struct leader_ids *ids, uint64_t version,
                       uint32_t initial);

/* Mixes two numbers into an id, which is never 0. */
uint32_t leader_ids_mix(uint64_t a, uint64_t b);

#endif
