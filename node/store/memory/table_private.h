/* table_private.h - the structs of a table, for table*.c only. */
#ifndef NODE_STORE_MEMORY_TABLE_PRIVATE_H
#define NODE_STORE_MEMORY_TABLE_PRIVATE_H

#include <stdatomic.h>

#include "node/store/memory/table.h"
#include "node/store/memory/table_memory.h"
#include "node/store/memory/table_node.h"
#include "node/store/memory/table_ranges.h"

/* A node that views may still see. */
struct retired {
    struct table_node *node;
    uint32_t generation; /* in which it was replaced */
};

struct table {
    atomic_uint refs; /* the maker's, and one for each view that lives */
    uint32_t generation;
    struct table_node *root; /* NULL: no entries */
    struct table_ranges *ranges;
    uint64_t count;
    struct table_memory memory;
    struct table_memory nodes; /* apart: a search touches fewer pages */

    struct table_node *free[2]; /* leaves, inner nodes; by records[0] */
    struct retired *retired;    /* oldest first, from retired_first */
    size_t retired_first, retired_count, retired_cap;

    struct table_view *oldest, *youngest;
    unsigned views, sweep_at;

    _Atomic uint64_t *charged_to; /* table_charge() */
    uint64_t charge;
};

struct table_view {
    atomic_uint refs; /* 0: the table's owner may free it */
    uint32_t generation;
    struct table *table;
    const struct table_node *root; /* NULL: no entries */
    const struct table_ranges *ranges;
    struct table_view *next; /* younger; the owner's */
};

#endif
