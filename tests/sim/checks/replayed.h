/* replayed.h - a reference model of an archive's replay, and its comparison
 * with a cluster's stores. It shares no code with the product's import. */
#ifndef TESTS_SIM_CHECKS_REPLAYED_H
#define TESTS_SIM_CHECKS_REPLAYED_H

#include "node/machine/history/image_row.h"
#include "proto/archive/archive_file.h"
#include "tests/sim/cluster/cluster.h"

/* A base and some log files. */
struct replayed {
    struct cluster *c;
    struct mem_table records;
    struct backup_manifest catalog;
    struct archive_log log; /* the last file's header */
};

void replayed_init(struct replayed *x, struct cluster *c, struct slice items,
                   struct slice catalog);
void replayed_release(struct replayed *x);
void replayed_apply(struct replayed *x, struct slice file);
/* Returns the record of a key in "default", zeroed if there is none. */
struct layout_value replayed_value(const struct replayed *x, struct slice name);

/* Read a group's store. */
struct images stored_images(const struct mem_table *t);
bool stored_seal(const struct mem_table *t, uint64_t number,
                 struct archive_seal *seal);

/* One store of each group. */
struct group_stores {
    const char *name;                                   /* for messages */
    const struct mem_table *tables[CLUSTER_GROUPS_MAX]; /* some are NULL */
    struct locks locks[CLUSTER_GROUPS_MAX];
    uint8_t owner[SLOT_COUNT];
};
/* Adds a group's store at the CUT entry of `seal`. Release its locks later. */
void group_stores_add(struct group_stores *stores, uint8_t group,
                      const struct mem_table *t,
                      const struct archive_seal *seal);

/* Fails the trial unless both sides have the same keys, fencing tokens and
 * pages of live trees in the catalog's keyspaces. Skips locked slots, whose
 * transaction may commit on either side of the cut. */
void replayed_compare(const struct replayed *x, const struct group_stores *s);

#endif
