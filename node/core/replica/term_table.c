/* term_table.c - see term_table.h. All accesses are sequentially consistent:
 * a lookup must see every write that was complete when it began. */
#include "node/core/replica/term_table.h"

static struct term_row *row_of(struct term_table *t, unsigned shards,
                               uint32_t group)
{
    return &t->rows[group % (TERM_TABLE_ROWS - TERM_TABLE_ROWS % shards)];
}

void term_table_put(struct term_table *t, unsigned shards,
                    struct replica_term value)
{
    struct term_row *row = row_of(t, shards, value.group);

    if (atomic_load(&row->group) == value.group &&
        atomic_load(&row->replica) == value.replica &&
        atomic_load(&row->term) == value.term)
        return;
    atomic_fetch_add(&row->sequence, 1);
    atomic_store(&row->group, value.group);
    atomic_store(&row->replica, value.replica);
    atomic_store(&row->term, value.term);
    atomic_fetch_add(&row->sequence, 1);
}

struct replica_term term_table_get(struct term_table *t, unsigned shards,
                                   uint32_t group)
{
    struct term_row *row = row_of(t, shards, group);
    uint64_t sequence = atomic_load(&row->sequence);
    struct replica_term value = {group, atomic_load(&row->replica),
                                 atomic_load(&row->term)};

    if (sequence % 2 || atomic_load(&row->group) != group ||
        atomic_load(&row->sequence) != sequence)
        return (struct replica_term){.group = group};
    return value;
}
