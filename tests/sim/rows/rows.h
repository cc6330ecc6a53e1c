/* rows.h - the data API's part of the workload: one row per rule.
 *
 *   counters    each addition counts once, the sum is exact     row_count.c
 *   conditions  of those who compared equal, one succeeds       row_condition.c
 *   bank        transfers: every view of all accounts adds up   row_bank.c
 *   expiry      there until its deadline on the group's clock   row_expiry.c
 *   locks       tokens only grow, one holder, fences hold       row_lock.c
 *   scans       in order, complete, each page of one moment     row_scan.c
 *   watches     each change once, in order                      row_watch.c
 *   tenants     keyspaces: counted, limited, dropped whole      row_tenant.c
 *   caches      only what may be is evicted; the index is true  row_cache.c
 *   moments     counters, by clients of a moment's life         row_count.c
 *   together    the bank, in a keyspace that is all in one group row_bank.c
 *   large       values of which an entry can look at few        row_large.c
 *   evaluations a counter that scripts read and write          row_evaluation.c
 *   backups     of one moment, and whole in another cluster     row_backup.c
 *   collections each type answers as its model does            row_collection.c
 *   queue       each element is popped once, in order           row_queue.c
 *   blocking    ... by those who wait until they are woken      row_queue.c
 *   leftovers   no page stays without a key that names it       row_leftover.c
 *   pairs       counters of several groups have one history     row_pair.c
 *   token       a key that is renamed is always found once      row_token.c
 *   renames     ... and a list of many pages is found whole     row_rename.c
 *   jobs        scripts move each element to a key that it names row_queue.c
 *   stream      a consumer group loses and doubles no entry     row_stream.c
 *   consumers   a change stream resumes without a gap           row_consumer.c
 *   archive     every cut is a state that the cluster had       row_archive.c
 *   flushes     a flush removes all earlier keys at one moment  row_flush.c
 *   filters     a Bloom filter forgets no item                  row_filter.c
 *   ids         a write under an ID counts once, in any session row_id.c
 *
 * A row says what its askers (asker.h) ask, judges every answer at once, and
 * whenever the cluster is quiet compares what it knows with what the stores
 * hold. A new rule is a file row_*.c and a line in ROW_LIST. */
#ifndef TESTS_SIM_ROWS_ROWS_H
#define TESTS_SIM_ROWS_ROWS_H

#include "tests/sim/checks/homes.h"
#include "tests/sim/clients/asker.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/waits.h"

#define ROW_LIST(X)                                                            \
    X(counters)                                                                \
    X(conditions)                                                              \
    X(bank)                                                                    \
    X(expiry)                                                                  \
    X(locks)                                                                   \
    X(scans)                                                                   \
    X(watches)                                                                 \
    X(tenants)                                                                 \
    X(moments)                                                                 \
    X(large)                                                                   \
    X(together)                                                                \
    X(backups)                                                                 \
    X(collections)                                                             \
    X(queue)                                                                   \
    X(leftovers)                                                               \
    X(evaluations)                                                             \
    X(blocking)                                                                \
    X(pairs)                                                                   \
    X(token)                                                                   \
    X(jobs)                                                                    \
    X(caches)                                                                  \
    X(stream)                                                                  \
    X(consumers)                                                               \
    X(archive)                                                                 \
    X(renames)                                                                 \
    X(flushes)                                                                 \
    X(filters)                                                                 \
    X(ids)

enum row_number {
#define X(name) ROW_##name,
    ROW_LIST(X)
#undef X
    ROW_KINDS,
};
extern const char *const row_names[ROW_KINDS];

enum {
    ASKERS_OF_ROW_MAX = 3,
    ASKERS_MAX = ROW_KINDS * ASKERS_OF_ROW_MAX,
    ASKER_PLACE = 200, /* the first one's connections */
    WATCHER_PLACE = 300,
    CONSUMER_PLACE = 310,
    SLEEPER_PLACE = 320,
    FLUSH_PLACE = 339,
    AGENT_PLACE = 340,
    BANK_ACCOUNTS = 4,
};

/* What a row is to the others. */
struct row_kind {
    struct asker_kind asker;
    size_t bytes;                    /* of the row itself, zeroed */
    void (*init)(struct rows *r, void *row); /* may be NULL */
    /* All is answered, all replicas are equal. May be NULL. */
    void (*quiet)(struct rows *r, void *row);
    void (*release)(void *row);      /* may be NULL */
    /* Of a row that has no askers: all may be NULL else. */
    void (*start)(struct rows *r, void *row, unsigned n);
    bool (*replied)(struct rows *r, void *row, struct sim_node *n,
                    const struct effect *e);
    void (*died)(struct rows *r, void *row, struct sim_node *n);
    void (*applying)(struct rows *r, void *row, struct sim_node *n,
                     struct sim_replica *x);
    void (*applied)(struct rows *r, void *row, struct sim_replica *x);
    uint64_t (*part)(struct rows *r, void *row, struct sim_node *n,
                     const struct effect *e);
    /* What has still to happen by itself before it is quiet; NULL: nothing. */
    const char *(*waits)(struct rows *r, void *row);
};
#define X(name) extern const struct row_kind row_##name;
ROW_LIST(X)
#undef X

/* What was heard of a group, by whomever; or, where slots move, of keys with
 * one tag, wherever they are: their clock and versions do not go back either.
 * Then pages of scans are of a group, and what lives together is by itself. So
 * are the coordinators: that of "default", and those of two other keyspaces. */
enum {
    HEARD_IN_PAGES = CLUSTER_GROUPS_MAX,
    HEARD_TOGETHER = 2 * CLUSTER_GROUPS_MAX,
    HEARD_COORDINATOR,
    HEARD_OTHER_COORDINATOR,
    HEARD_FLUSH_COORDINATOR,
    HEARD_COUNT,
};
struct heard {
    uint64_t clock, at; /* its clock; when, world time */
    uint64_t index;     /* of the log: that is what was answered */
    uint32_t leader;
};

struct rows {
    struct cluster *c;
    struct clients *clients;
    struct homes *homes;
    unsigned groups; /* of the initial map by which keys were chosen */
    bool slots_move; /* between groups or clusters */
    bool read_only;  /* the cluster may refuse writes: rows_redirect() */
    bool running;
    unsigned pause_max;
    unsigned deadline_ms; /* of each attempt; 0: a short one, at random */
    struct waits waits;
    struct heard heard[HEARD_COUNT];
    uint64_t clock[CLUSTER_GROUPS_MAX]; /* the latest that was applied */
    void *row[ROW_KINDS];
    struct asker asker[ASKERS_MAX];
    unsigned n;
    struct buf large; /* scratch */
    struct {
        uint64_t row[ROW_KINDS]; /* outcomes */
        uint64_t retries, lost, repeated, restamped, expired;
    } count;
    bool had_few_nodes; /* fewer than three were staying at some time */
};

/* `askers`: of each row. */
void rows_init(struct rows *r, struct cluster *c, struct clients *clients,
               struct homes *homes, const unsigned *askers,
               unsigned pause_max);
void rows_release(struct rows *r);
void rows_run(struct rows *r);
/* Nothing new; what is under way goes on until it is answered. */
void rows_stop(struct rows *r);
/* Sends all requests to the cluster of `homes` from now on. If `read_only`, its
 * replies may be stale or uncached, so they count as lost. So do the replies to
 * all earlier attempts. */
void rows_redirect(struct rows *r, struct homes *homes, bool read_only);
/* Stops, and gives up the pending requests. */
void rows_abandon(struct rows *r);
unsigned rows_waiting(const struct rows *r);
/* It was too long: fail with what the first of them waits for. */
[[noreturn]] void rows_waited(const struct rows *r);
/* Fail if a request was asked more than `ms` ago, and is not answered. */
void rows_none_waits(const struct rows *r, uint64_t ms);
/* Replicas are equal: what has still to happen by itself? NULL: nothing. */
const char *rows_unsettled(struct rows *r);
/* Nobody waits, replicas are equal: what do the stores hold? */
void rows_quiet(struct rows *r);

/* For the judge's hooks. */
bool rows_replied(struct rows *r, struct sim_node *n, const struct effect *e);
void rows_stepped(struct rows *r, const struct sim_loop *l);
void rows_died(struct rows *r, struct sim_node *n);
void rows_applying(struct rows *r, struct sim_node *n, struct sim_replica *x);
void rows_applied(struct rows *r, struct sim_node *n, struct sim_replica *x);
uint64_t rows_part(struct rows *r, struct sim_node *n, const struct effect *e);

/* ---- for rows and askers ---- */

const char *rows_name(const struct asker *x);
void rows_count(struct asker *x, enum status st);
void rows_heard(struct asker *x, const struct reply *m);
/* A client has learned of `version` of a key in "default", so later cuts must
 * include it (row_archive.c). `how` is a static text for messages. */
void rows_saw(struct rows *r, struct slice key, uint64_t version,
              const char *how);
struct replayed;
/* Adds a cut to the history of the row `pairs`, which must be running, as a
 * read of a past moment. */
void rows_saw_cut(struct rows *r, const struct replayed *cut);
/* The latest clock by which keys of what was the group's at first may be
 * looked at. */
uint64_t rows_latest(const struct rows *r, uint32_t group);
/* A key of the group, at first: its tag, then the name; in a buffer that is
 * used again after several calls. */
struct slice rows_key(const struct rows *r, uint32_t group, const char *fmt,
                      ...) PRINTF(3, 4);
/* The group `n` places after this one, among those that there were at first. */
uint32_t rows_group_after(const struct rows *r, uint32_t group, unsigned n);
/* An account of the group's bank in "default"; as rows_key(). */
struct slice rows_account(const struct rows *r, uint32_t group, unsigned i);
uint32_t rows_group(struct asker *x); /* any that there was at first */
uint32_t rows_group_now(const struct rows *r, struct rng *rng); /* that is */
/* The group that has this key; 0: nobody, its slot is on its way. */
uint32_t rows_owner(const struct rows *r, uint32_t keyspace, struct slice key);
/* What its store holds under this key; false: nothing that is there by the
 * group's clock. */
bool rows_stored(struct rows *r, struct slice key, struct layout_value *out);
bool rows_stored_in(struct rows *r, uint32_t keyspace, struct slice key,
                    struct layout_value *out);
/* A decimal number, empty is 0; fails on anything else. */
int64_t rows_number(const struct rows *r, struct slice text);
[[noreturn]] void rows_fail(const struct asker *x, const char *fmt, ...)
    PRINTF(2, 3);

/* ---- numbers that are given out one by one ----
 *
 * Who adds one is told the number that came out: no two are told the same, and
 * nobody one that is not beyond what was heard before he asked. */
struct tally {
    uint64_t begun, heard; /* additions; the highest number told */
    uint64_t done, maybe;  /* outcomes: added; nobody knows */
    uint8_t *told;         /* by number */
    uint64_t cap;
};
void tally_release(struct tally *t);
/* An addition came out as `n`; `floor`: t->heard when it was asked for. */
void tally_added(struct tally *t, const struct asker *x, uint64_t floor,
                 uint64_t n);
/* It was read. */
void tally_read(struct tally *t, const struct asker *x, uint64_t floor,
                uint64_t n);
/* In the end it is `n`. */
void tally_is(const struct tally *t, const struct rows *r, uint32_t group,
              const char *what, uint64_t n);

#endif
