/* paths.h - the alternative ways in which a request can run.
 *
 * A passing seed says nothing about a path that it has not taken. Each path is
 * marked in the product with COUNT_PATH (proto/base/path_count.h). sim_run has
 * its own objects of those files, which are compiled with this header. */
#ifndef TESTS_SIM_PATHS_H
#define TESTS_SIM_PATHS_H

/* The kinds of trial that must take a path under faults, and check results. */
enum path_trials {
    IN_ACROSS = 1, /* --across and --coverage */
    IN_REDIS = 2,
    IN_BOTH = IN_ACROSS | IN_REDIS,
};

#define PATH_LIST(X)                                                           \
    /* FLUSHDB */                                                              \
    X(flush_by_range, IN_BOTH)                                                 \
    X(flush_by_pages, IN_BOTH)                                                 \
    X(flush_with_view, IN_ACROSS) /* by range, and listed for a watch */       \
    /* RENAME */                                                               \
    X(rename_in_place, IN_BOTH)      /* a tree changes its owner */            \
    X(rename_across_slots, IN_BOTH)  /* the coordinator assigns the value */   \
    /* how a collection reaches its group */                                   \
    X(assign_pages, IN_BOTH)                                                   \
    X(assign_staged, IN_ACROSS)   /* the pages go ahead of the decision */     \
    X(assign_elements, IN_BOTH)   /* after a flush */                          \
    X(assign_deferred, IN_ACROSS) /* a STORE's result waits for the end */     \
    /* keys of which only the head was read */                                 \
    X(value_after_head, IN_BOTH)  /* read after its deadline has changed */    \
    X(deadline_patched, IN_REDIS) /* a small record is not written again */    \
    /* writes */                                                               \
    X(write_logged, IN_BOTH)                                                   \
    X(write_unlogged, IN_BOTH)                                                 \
    X(write_logged_later, IN_REDIS) /* unlogged, until another follows it */   \
    X(write_optimistic, IN_BOTH)                                               \
    X(write_in_parts, IN_BOTH)                                                 \
    /* reads */                                                                \
    X(read_by_round, IN_BOTH)                                                  \
    X(read_by_lease, IN_BOTH)                                                  \
    X(read_by_forward, IN_BOTH)                                                \
    X(read_passes_lock, IN_BOTH) /* of a slow round with other keys */         \
    X(read_optimistic, IN_BOTH)                                                \
    X(mget_in_group, IN_REDIS)                                                 \
    X(mget_by_versions, IN_REDIS)                                              \
    X(mget_at_coordinator, IN_REDIS)                                           \
    X(listing_checked, IN_REDIS)                                               \
    X(listing_of_views, IN_REDIS)                                              \
    /* scripts at a leader, and transactions at the coordinator */             \
    X(script_logged, IN_BOTH)                                                  \
    X(script_unlogged, IN_REDIS)                                               \
    X(transaction_in_parts, IN_ACROSS)                                         \
    X(commit_at_once, IN_BOTH)                                                 \
    X(commit_in_chunks, IN_BOTH)                                               \
    /* entries that are not applied in one go */                               \
    X(entry_paused, IN_BOTH)                                                   \
    X(entry_fetches, IN_BOTH)                                                  \
    /* pipelines and blocking pops */                                          \
    X(batch_as_transaction, IN_REDIS)                                          \
    X(batch_by_versions, IN_REDIS)                                             \
    X(pop_at_once, IN_REDIS)                                                   \
    X(pop_after_wait, IN_REDIS)

enum path {
#define X(name, taken_in) PATH_##name,
    PATH_LIST(X)
#undef X
    PATH_KINDS
};

#ifndef COUNTS_PATHS
#define COUNTS_PATHS 0
#endif

/* Adds to the result of the running trial (attempt.c). */
void path_count(enum path path);
#define COUNT_PATH(name, taken) ((taken) ? path_count(PATH_##name) : (void)0)

#endif
