/* cluster.h - a whole cluster of shards in one process, without any I/O.
 *
 * Every node is a real shard with a real journal and a real log; what the
 * daemon's shell does with sockets, files and threads is done here with
 * queues, bytes in memory and one virtual clock, all from one seed:
 *
 *   cluster.c           time, tasks, streams of chance
 *   cluster_loop.c      a shard's turns; letters between a node's shards
 *   cluster_effects.c   a shard's effects carried out
 *   cluster_start.c     from the disk to a running shard; crash; creation
 *   cluster_replicas.c  replicas come and go as the map says
 *   cluster_nodes.c     machines become nodes, and are removed
 *   cluster_snapshot.c  checkpoints made, served, installed
 *   cluster_stream.c    pages of scans, parts of watches
 *   cluster_copy.c      what a move of slots, or a backup, copies
 *   cluster_due.c       looks into the index of deadlines
 *   backup.c            older copies of data directories
 *   network.c           connections: order kept, broken when anything is lost
 *   addresses.c         where nodes listen, and how they find each other
 *   disk.c              segment files and what a crash leaves of them
 *   disk_damage.c       ... what damages them
 *   mem_store.c         a store and what a crash leaves of it
 *   faults.c            everything that goes wrong, as a schedule
 *   clients.c           requests; what was asked and answered
 *   history.c           is that history linearizable?
 *   durable.c           what each log has durable at any moment
 *   promises.c          what leaves a node is durable, and survives its crash
 *   invariants.c        what must hold inside at any time, and in the end
 *
 * The world does not judge: it calls the hooks in `judge`, and fails only when
 * the shard breaks the contract of event.h. */
#ifndef TESTS_SIM_CLUSTER_CLUSTER_H
#define TESTS_SIM_CLUSTER_CLUSTER_H

#include "node/core/peer/hello.h"
#include "node/core/pinned_views.h"
#include "node/core/placement.h"
#include "node/core/replica/journal.h"
#include "node/core/shard_state.h"
#include "proto/base/rng.h"
#include "raft/wal/recovery.h"
#include "raft/wal/salvage.h"
#include "tests/sim/cluster/disk.h"
#include "tests/sim/cluster/mem_store.h"

enum {
    CLUSTER_NODES_MAX = 32, /* machines, also those that are no nodes yet */
    CLUSTER_FIRST_GROUPS_MAX = 8, /* data groups that a cluster begins with */
    CLUSTER_GROUPS_MAX = 128, /* ids: the meta group's, and those that come */
    CLUSTER_LOOPS_MAX = 3,  /* shards of a node */
    CLUSTER_NOBODY = CLUSTER_NODES_MAX,
    SEGMENT_BYTES = WAL_SEGMENT_MIN,
};

/* Each subsystem draws from a stream of its own, so that leaving out one thing
 * (a fault, a client) changes as little else as possible. */
enum cluster_stream {
    STREAM_WORLD, /* tests, and all that is not below */
    STREAM_NET,
    STREAM_DISK,
    STREAM_STORE,
    STREAM_MAIL,
    STREAM_CLIENTS,
    STREAM_START,
    STREAMS,
};

struct cluster;
struct sim_loop;
struct sim_node;

/* Something that happens later, on a loop. `dropped`: its node has died; only
 * free `arg`. */
typedef void task_fn(struct cluster *c, struct sim_loop *l, void *arg,
                     bool dropped);
struct task {
    uint64_t due, seq;
    unsigned node, loop; /* CLUSTER_NOBODY: the world's own, `l` is NULL */
    unsigned boot;
    task_fn *run;
    void *arg;
};

/* A checkpoint that a replica serves. */
enum { CHECKPOINT_FILES = 4 };
struct checkpoint {
    struct checkpoint *next;
    uint64_t token;
    struct snapshot_file files[CHECKPOINT_FILES];
    struct buf bytes[CHECKPOINT_FILES];
};

/* A store that is being received. Files that are whole outlive the process. */
struct install {
    uint64_t token;
    struct snapshot_file announced[CHECKPOINT_FILES];
    struct buf files[CHECKPOINT_FILES];   /* of the announced size, ... */
    struct buf written[CHECKPOINT_FILES]; /* ... and how often each byte was */
    bool committing;         /* INSTALL_COMMIT asked for and not answered */
    struct mem_store *store; /* switched to, the log's RESET not durable yet */
    uint8_t id[WAL_INSTALL_ID_BYTES];
    uint64_t ticket; /* of the RESET; 0: not there yet */
};

enum replica_step {
    STEP_NONE,
    STEP_COMING,     /* its log's beginning is not durable yet */
    STEP_GOING,      /* the shard lets go of it */
    STEP_FORGETTING, /* so does the log */
    STEP_REMOVING,
};

struct sim_replica {
    uint32_t group;
    /* disk: whose data it is, and the map's epoch when it was made */
    uint64_t id, epoch;
    bool aside;        /* ... and that its data differs from its group's */
    unsigned damage;   /* ... or has a bad block: enum damage_found */
    /* ... what CURRENT names; of one that joins its record is at 0 */
    struct mem_store *current;
    uint8_t install_id[WAL_INSTALL_ID_BYTES];
    struct install *left; /* of an install that was cut short */
    struct wal_salvage *salvage; /* disk: as in salvage_files.h, or NULL */
    /* process */
    enum replica_step step;
    uint64_t ticket;   /* of COMING, FORGETTING, or of restoring `salvage` */
    bool born;         /* of COMING: it begins a new group */
    bool lost;         /* it was added, but must not start empty */
    bool rests;        /* no shard has it: it is an earlier one's */
    struct mem_store *open; /* `current`, unless an install is under way */
    struct install *install;
    struct checkpoint *checkpoints;
    bool flushing, restart_wanted, reopen_wanted;
    bool store_hangs;  /* every write is STALLED */
    bool unwritable;   /* until its store is opened anew, */
    unsigned failures; /* ... for this time in this process */
    bool applying, fetching; /* asked for and not answered */
    bool unreadable;   /* its store's files are damaged: reads may fail */
    bool bad_sector;   /* reads fail with a disk error */
    bool disk_fails;   /* ... and so does opening its store */
    bool short_of_files; /* no read of its store works just now */
    bool pages_damaged; /* a block that only moves come by is damaged */
    enum status undigested; /* of a block that only comparing comes by */
    bool rotten;       /* a block that only checkpoints come by is damaged */
    bool accused;      /* was shown a second leader of its term (L7) */
    uint64_t seen_applied; /* at the last crash: must be in the log again */
};

/* A loop thread with its shard; loop 0 has the log and the connections. */
struct sim_loop {
    struct cluster *cluster;
    struct sim_node *node;
    unsigned index;
    struct shard *shard;
    struct effects fx;
    unsigned carried;        /* of them, carried out */
    bool draining, turn_pending;
    uint64_t wake_at;        /* of the earliest wake task */
    struct blob **pins;      /* rows that replies borrow from */
    unsigned n_pins, cap_pins;
    struct pinned_views views;  /* of EFFECT_VIEW_PIN */
    uint64_t letter_due[CLUSTER_LOOPS_MAX]; /* of the last one to each */
};

struct sim_node {
    uint32_t id;
    unsigned place;
    bool up;
    unsigned boot;            /* of all its processes */
    uint64_t paused_until;
    uint64_t work_ns;        /* below 1 ms, and not yet paid: cluster_work() */
    unsigned tick_cpu_ms;     /* its main loop's CPU time per tick */
    unsigned apply_ms;        /* added for each entry of a data group */
    uint16_t pressure;        /* on its stores */
    uint64_t slow_disk_until; /* writes end only then */
    uint64_t lost_until;      /* its doors have a wrong map until then */
    uint64_t stale_until;     /* it takes no newer map until then */
    bool nearly_full;
    uint64_t capacity;        /* of its disk for records; 0: no limit */
    uint64_t history_bytes;   /* `history-mib`; 0: no limit */
    unsigned level;           /* that its program knows; 0: FEATURE_LEVEL */
    bool deaf;               /* what comes to it comes ever later */
    int64_t wall_skew_ms, wall_skew_max;
    bool has_drifted;
    int64_t drift_ppm;        /* of its clocks; of the wall clock 2% at most */
    uint64_t clock_world_ms, clock_own_ms; /* since when; what it was then */
    unsigned crash_after;     /* dies in front of this effect; 0: does not */

    bool victim;              /* its disk may be damaged (a minority) */
    bool damaged;             /* ... and was: replicas may be quarantined */
    bool stranger;            /* ... its directory is gone, or an older copy:
                                 nobody may talk to it any more */
    bool outside;             /* it is no node of the cluster: it has not
                                 joined yet, or was removed */
    unsigned copied_to;       /* others, a bit each, that have let in a copy
                                 which runs beside it (beside.c) */

    /* disk */
    uint8_t directory[ID_BYTES];
    struct lineage lineage;
    struct boots boots;
    struct disk disk;
    struct wal_options wal_options;
    struct cluster_map *map;
    struct buf access;       /* its users */
    struct sim_replica replicas[CLUSTER_GROUPS_MAX];
    unsigned n_replicas;

    /* process */
    struct sim_loop loops[CLUSTER_LOOPS_MAX];
    unsigned n_loops;        /* another number at each start */
    struct term_table *terms; /* NULL with one loop */
    struct journal journal;
    bool stopping;
};

/* Connects the nodes to real frontends (redis/nodes.h). */
struct cluster_front {
    void (*advertise)(struct map_node *m); /* sets its client addresses */
    void (*configure)(struct sim_loop *l, struct shard_options *o);
    void (*started)(struct sim_node *n);
    /* Its shards have stopped. The frontend calls start_leave() later. */
    void (*stopped)(struct sim_node *n);
    void (*died)(struct sim_node *n);
    void (*before_turn)(struct sim_loop *l);
    void (*after_turn)(struct sim_loop *l);
    instant (*wake_at)(struct sim_loop *l);
    void (*before_step)(struct sim_loop *l, const struct event *e);
    /* Returns false if the effect is left to effects_carry_out(). */
    bool (*carry_out)(struct sim_loop *l, const struct effect *e);
    void (*message)(struct sim_node *n, uint32_t from, struct slice bytes);
};

struct cluster_options {
    const struct cluster_front *front; /* NULL: the nodes have none */
    unsigned nodes, groups, replicas; /* data groups; replicas of each */
    unsigned outside;        /* of `nodes`: machines that are none at first */
    unsigned loops;          /* at most, per node */
    uint64_t seed;
    bool verbose;
    unsigned step_ns;        /* the time of a step of work; 0: work is free */
    unsigned get_steps, look_steps; /* the work of a GET; of other reads */
    uint64_t flush_bytes;    /* a group is flushed at this much log */
    unsigned trailing;       /* entries kept behind a flush */
    struct group_retention retention; /* zero: only those */
    unsigned retained_entries;        /* of a shard; 0: no limit */
    unsigned padding_bytes;  /* of an extra file in each checkpoint */
    uint64_t clocks;         /* monotonic clocks begin within this, in ms */
    bool contiguous;         /* a group owns one range of slots: small maps */
    unsigned victims;        /* nodes whose disk may be damaged */
    size_t recent_bytes;     /* of changes kept for watches; 0: as usual */
    unsigned pause_interval; /* shard_options.pause_interval */
    size_t view_bytes;       /* shard_options.view_bytes_max */
    struct skipped_entry skipped; /* given up; index 0: that comes later */
    uint32_t segment_bytes;  /* of a file of the log; 0: SEGMENT_BYTES */
    size_t part_bytes;       /* shard_options.part_bytes; 0: the default */
    bool moves;              /* nodes and replicas come and go (steward.h) */
    bool slots;              /* ... and so do slots, between the groups */
    bool regroups;           /* ... which come and go themselves */
    bool grows;              /* ... but only automatically (growth.h) */
    unsigned zones;          /* machines take them in turn; 0: none */
    size_t copy_bytes;       /* of a page of what moves with them, at most;
                                0: as many as are asked for */
    bool addresses;          /* nodes change their addresses (addresses.h) */
    bool leases;             /* leases.h; clock rates differ widely */
    bool clocks_stop;        /* during some pauses */
    unsigned election_ms;    /* 0: the default */
    bool uneven;             /* each start has caches of another size */
    unsigned level;          /* of the cluster's features; 0: all we know */
    bool no_controller;      /* so that a test can edit member lists */
    bool restoring;          /* it waits for a backup */
    uint64_t verify_ms;      /* replicas compare all they have so often;
                                0: never */
    uint64_t users_ms;       /* users change about so often; 0: never */
    bool reads_stall;        /* while writes of stores stall, so do reads */
    bool writes_fail;        /* ... some fail, until a store is opened anew */
    bool lists;              /* scripts count by KEYS (row_evaluation.c);
                                `level` has to be 0 */
    bool across;             /* rows ask for transactions across groups;
                                `level` has to be the newest */
    size_t entry_bytes;      /* shard_options.entry_bytes_max; 0: half of
                                SEGMENT_BYTES */
    /* For trials with several clusters (standby/world.h). */
    unsigned region;         /* 0: the first primary; others are standbys */
    struct cluster *peer;    /* the new cluster shares its time */
    int64_t wall_offset_ms;  /* of all its wall clocks */
};

/* Called by the world; any may be NULL. */
struct cluster_judge {
    void *arg;
    /* A shard was stepped. */
    void (*stepped)(void *arg, struct sim_loop *l);
    /* A replica gives its store a step to execute, ... */
    void (*applying)(void *arg, struct sim_node *n, struct sim_replica *r);
    /* ... and that has been executed. */
    void (*applied)(void *arg, struct sim_node *n, struct sim_replica *r);
    void (*replied)(void *arg, struct sim_node *n, const struct effect *e);
    /* The connections of clients to this node are gone. */
    void (*died)(void *arg, struct sim_node *n);
    /* Entries are given to the log. */
    void (*logged)(void *arg, struct sim_node *n, const struct effect *e,
                   const struct group_entry *entries, unsigned count);
    /* ... and it has; `ticket` says when they are durable (wal.h). */
    void (*asked)(void *arg, struct sim_node *n, const struct effect *e,
                  const struct group_entry *entries, unsigned count,
                  uint64_t ticket);
    /* The same for the RESET behind an installed snapshot, or, at 0, of a
     * replica that joins. */
    void (*reset)(void *arg, struct sim_node *n, uint32_t group,
                  uint64_t index, uint64_t term, uint64_t ticket);
    /* The log is to forget a replica that has left the shard. */
    void (*dropped)(void *arg, struct sim_node *n, uint32_t group,
                    uint64_t ticket);
    /* Items leave for another node; items have come to it. */
    void (*sent)(void *arg, struct sim_node *n, struct slice items);
    void (*received)(void *arg, struct sim_loop *l, const struct event *frame);
    /* The disk was read; NULL: the replica cannot be started. */
    void (*recovered)(void *arg, struct sim_node *n, struct sim_replica *r,
                      const struct wal_recovered_group *log);
    /* A replica begins with this log. */
    void (*started)(void *arg, struct sim_node *n,
                    const struct replica_restore *from);
    /* Would nothing be lost if this node forgot what it last told others? */
    bool (*spare)(void *arg, struct sim_node *n);
    /* Its directory is an earlier one again. */
    void (*forgot)(void *arg, struct sim_node *n);
    /* A part of a watch came out; gives when it is taken, in ms. */
    uint64_t (*part)(void *arg, struct sim_node *n, const struct effect *e);
};

struct network;
struct sim_addresses;
struct sim_users;
struct steward;

struct cluster {
    struct cluster_options o;
    struct cluster_judge judge;
    struct rng rng[STREAMS];
    uint64_t now;            /* ms */
    uint64_t hash;           /* of everything that happened */
    struct cluster *peer;    /* in a ring of clusters; itself if it is alone */
    struct task *heap;
    unsigned n_tasks, cap_tasks;
    uint64_t next_seq, next_ahead;

    struct cluster_map *initial;
    struct sim_node nodes[CLUSTER_NODES_MAX];
    struct network *network;
    struct sim_addresses *addresses; /* NULL: they play no part */
    struct steward *steward; /* NULL: nobody asks for changes of the map */
    struct sim_users *users; /* ... of the users */
    unsigned directories;    /* that were made since the beginning */

    /* weather: chances in 1000, delays in ms. `loss` breaks a connection,
     * `resend` only delays what is lost and everything behind it, `again`
     * repeats Raft's messages later. */
    unsigned loss, resend, again, delay_max, disk_max, store_max, mail_max,
        stall;
    bool log_reads_fail;
    bool views_busy;         /* groups have all the views that they may */
    unsigned heals;          /* how often all was well again */

    struct {
        unsigned crashes, stops, snapshots, installs, log_reads, broken;
        unsigned kept_files; /* of snapshots, not sent again */
        unsigned flushes, rewrites, restarts, transfers, replies, published;
        unsigned quarantines, refused_hellos, changes;
        unsigned made, dropped; /* replicas that joined a node, left it */
        uint64_t steps;
        uint64_t reads; /* of stores, for GETs, calls and pages */
    } count;
};

/* ---- cluster.c ---- */

void cluster_init(struct cluster *c, const struct cluster_options *o,
                  const struct cluster_judge *judge);
void cluster_release(struct cluster *c);
/* Let everything due up to `until` happen, also in its peers. */
void cluster_run(struct cluster *c, uint64_t until);
/* Print seed, time and what is wrong, and fail the test. */
[[noreturn]] void cluster_fail(struct cluster *c, const char *fmt, ...)
    PRINTF(2, 3);
/* A line when verbose. */
void cluster_say(struct cluster *c, const char *fmt, ...) PRINTF(2, 3);

/* `l` NULL: the world's own. */
void cluster_later(struct cluster *c, struct sim_loop *l, uint64_t delay,
                   task_fn *run, void *arg);
/* At once, or at the end of a pause; then before all else: nobody knows whose
 * socket is read first. */
void cluster_ahead(struct cluster *c, struct sim_loop *l, task_fn *run,
                   void *arg);
bool cluster_chance(struct cluster *c, unsigned in_1000);
/* 0 .. max */
uint64_t cluster_random(struct cluster *c, uint64_t max);
/* The same from a subsystem's own stream. */
uint64_t cluster_draw(struct cluster *c, enum cluster_stream stream,
                      uint64_t max);
bool cluster_odds(struct cluster *c, enum cluster_stream stream,
                  unsigned in_1000);
/* The node's own monotonic clock, and how long until it shows `at`. */
instant cluster_clock(const struct cluster *c, const struct sim_node *n);
uint64_t cluster_until(const struct cluster *c, const struct sim_node *n,
                       instant at);
/* Its wall clock; what that has shown at most, if it was as far ahead as ever,
 * and had run as fast as any. */
uint64_t cluster_wall(const struct cluster *c, const struct sim_node *n);
uint64_t cluster_wall_max(const struct cluster *c, const struct sim_node *n);
/* Set it ahead, or back. */
void cluster_skew(struct sim_node *n, int64_t ms);
void cluster_drift(struct cluster *c, struct sim_node *n, int64_t ppm);
/* Keeps the node busy for `steps` (node/machine/pause.h) of `step_ns` each. */
void cluster_work(struct cluster *c, struct sim_node *n, uint64_t steps);
/* Pause the node, and hide that from its monotonic clock. */
void cluster_stop_clock(struct cluster *c, struct sim_node *n, uint64_t ms);
struct sim_node *cluster_node(struct cluster *c, uint32_t id);
/* Is it no member, or none that others may talk to? */
static inline bool cluster_is_out(const struct sim_node *n)
{
    return n->stranger || n->outside;
}
struct sim_replica *cluster_replica(struct sim_node *n, uint32_t group);

/* One random fault, now (faults.c). */
void cluster_misfortune(struct cluster *c);
/* All nodes up that can be, all links free, gentle weather. */
void cluster_heal(struct cluster *c);
/* Weather in which nothing goes wrong. */
void cluster_calm(struct cluster *c);

/* ---- cluster_loop.c ---- */

/* Step the shard, carry everything out; the turn follows. `e->now` is set.
 * The symbol differs because frontends call the loop_step() of the shell. */
void loop_step(struct cluster *c, struct sim_loop *l,
               struct event *e) __asm__("sim_loop_step");
/* Schedule a turn now. */
void loop_wake(struct cluster *c, struct sim_loop *l);
/* Schedule a turn for when the shard, or the log, next needs one. */
void loop_arm(struct cluster *c, struct sim_loop *l);
/* A group was stepped from outside (raft/group.h): carry on from there. */
void cluster_carry(struct cluster *c, struct sim_node *n, struct replica *r);
/* Run `run` on loop `to` of the same node: at once if that is this one, else
 * after a while, in the order of asking. */
void loop_letter(struct cluster *c, struct sim_loop *from,
                 struct sim_loop *to, task_fn *run, void *arg);
/* The same for an event without bytes of its own. */
void loop_post_event(struct cluster *c, struct sim_loop *from,
                     struct sim_loop *to,
                     const struct event *e) __asm__("sim_loop_post_event");
/* Requests come in on any loop. */
void loop_request(struct cluster *c, struct sim_loop *l,
                  const struct request *q);
static inline struct sim_loop *loop_of(struct sim_node *n, uint32_t group)
{
    return &n->loops[group % n->n_loops];
}

/* ---- cluster_effects.c ---- */

void effects_carry_out(struct cluster *c, struct sim_loop *l,
                       const struct effect *e);
/* The node has a newer map, from wherever. */
void effects_map(struct cluster *c, struct sim_node *n,
                 const struct cluster_map *map);
/* Start what the log wants written now. */
void effects_pump(struct cluster *c, struct sim_node *n);
/* More of the log is durable: tell. */
void effects_persisted(struct cluster *c, struct sim_node *n);
/* Keep the log short, as log_trim.c does. */
void effects_relief(struct cluster *c, struct sim_node *n);
/* Read a span's ranges into `bytes`; false when a segment has gone. */
bool effects_read_span(struct sim_node *n, const struct wal_span *span,
                       struct buf *bytes);

/* ---- cluster_start.c ---- */

void start_create(struct cluster *c, struct sim_node *n);
/* It stays down if its log cannot even be listed. */
void start_node(struct cluster *c, struct sim_node *n);
/* Power failure: unsynced bytes of the log and unflushed writes are lost. */
void start_crash(struct cluster *c, struct sim_node *n);
/* The data directory is emptied. If `again` somebody makes its replicas anew
 * under the old ids. The node is down. */
void start_wipe(struct cluster *c, struct sim_node *n, bool again);
/* The process is asked to end. */
void start_stop(struct cluster *c, struct sim_node *n);
/* Everything is durable; the process ends. */
void start_leave(struct cluster *c, struct sim_node *n);
/* Answer EFFECT_RESTART if the log is all on disk. On loop 0. */
/* A new group begins with this replica: its log is durable. On its loop. */
void start_born(struct cluster *c, struct sim_loop *l, struct sim_replica *r);
void start_again(struct cluster *c, struct sim_node *n,
                 struct sim_replica *r);

/* ---- cluster_replicas.c ---- */

/* What the disk has of a replica. */
struct placed replicas_placed(const struct sim_replica *r,
                              const struct wal_recovered *log);
/* The node has another map, or one of its replicas has gone; on loop 0. */
void replicas_follow(struct cluster *c, struct sim_node *n);
/* EFFECT_DROPPED */
void replicas_dropped(struct cluster *c, struct sim_loop *l, uint32_t group);
/* More of the log is durable. */
void replicas_durable(struct cluster *c, struct sim_node *n);

/* ---- cluster_nodes.c ---- */

/* All that is on its disk goes. */
void node_wipe(struct sim_node *n);
/* A machine that is down gets an empty data directory, and is no node. */
void node_empty(struct cluster *c, struct sim_node *n);
/* The cluster whose map this is has let it in: it starts, without replicas. */
void node_join(struct cluster *c, struct sim_node *n,
               const struct cluster_map *map);
/* Is there no such node any more? */
bool node_is_removed(const struct sim_node *n, const struct cluster_map *map);
/* It was told so: its process ends, and is not started again. */
void node_removed(struct cluster *c, struct sim_node *n);

/* ---- cluster_snapshot.c ---- */

void snapshot_carry_out(struct cluster *c, struct sim_loop *l,
                        const struct effect *e);
/* More of the log is durable. */
void snapshot_durable(struct cluster *c, struct sim_node *n);
/* The process is gone. */
void snapshot_forget(struct sim_replica *r);
/* What an install has left on the disk is gone. */
void snapshot_wipe(struct sim_replica *r);

/* ---- cluster_stream.c ---- */

void scripts_carry_out(struct cluster *c, struct sim_loop *l,
                       const struct effect *e);
void stream_scan(struct cluster *c, struct sim_loop *l,
                 const struct effect *e);
/* Performs an EFFECT_VIEW_PIN or EFFECT_VIEW_UNPIN. */
void stream_pin(struct cluster *c, struct sim_loop *l, const struct effect *e);
void stream_unpin_all(struct sim_loop *l);
void stream_part(struct cluster *c, struct sim_loop *l,
                 const struct effect *e);

/* ---- cluster_look.c ---- */

/* Does this read end with STALLED? */
bool read_stalls(struct cluster *c, const struct sim_replica *r);
/* What its store says to a write: OK, STALLED or IO_ERROR. */
enum status write_status(struct cluster *c, struct sim_replica *r);

/* A peek_ask and a peek_expect, whose `arg` is the loop. */
void look_peek(void *arg, uint32_t group, struct slice key, uint32_t want,
               peek_found *found, void *with);
void look_expect(void *arg, uint32_t group, const struct slice *keys,
                 unsigned n, struct slice *seen);
enum status look_walk(void *table, struct slice lower, struct slice upper,
                      bool (*visit)(void *, struct slice, struct slice),
                      void *visit_arg);
void look_begin(struct cluster *c, struct sim_loop *l, struct sim_replica *r,
                const struct effect *e);

/* ---- cluster_copy.c ---- */

void copy_look(struct cluster *c, struct sim_loop *l, const struct effect *e);
/* Answers the footprint queries of a loop (footprint.h). */
void copy_measure(struct sim_loop *l);
/* Performs EFFECT_SCAN. No views are kept, so a backup's PIN and HOLD return
 * the view (BACKUP_VIEW_BYTES), followed by the items of all its pages. */
void copy_scan(struct cluster *c, struct sim_loop *l, const struct effect *e);

/* ---- cluster_due.c ---- */

void due_look(struct cluster *c, struct sim_loop *l, const struct effect *e);

/* ---- cluster_digest.c ---- */

void digest_look(struct cluster *c, struct sim_loop *l,
                 const struct effect *e);
void digest_set_aside(struct cluster *c, struct sim_loop *l,
                      const struct effect *e);
/* A byte of some record of a user becomes another one, in silence: no judge is
 * told. False: there is none. */
bool digest_alter(struct cluster *c, struct sim_replica *r);

/* ---- network.c ---- */

void network_init(struct cluster *c);
void network_release(struct cluster *c);
/* From shard to shard; on `from`'s loop 0. By the connection of this number, or
 * not at all; 0: by any. */
void network_send(struct cluster *c, struct sim_node *from,
                  unsigned from_shard, uint32_t to, unsigned to_shard,
                  enum channel channel, uint64_t number,
                  struct slice items);
/* Does `from` believe that it has this connection? */
bool network_is_up(struct cluster *c, const struct sim_node *from, uint32_t to,
                   enum channel channel);
/* From frontend to frontend: cluster_front.message. */
void network_send_message(struct cluster *c, struct sim_node *from, uint32_t to,
                          enum channel channel, struct slice bytes);
/* A node's process is gone: its connections break. */
void network_node_down(struct cluster *c, struct sim_node *n);
/* Nothing gets from `from` to `to`; connections break now or later. */
void network_block(struct cluster *c, unsigned from, unsigned to, bool block,
                   bool break_now);
/* `from` ends those of its connections with `to` that have these numbers. */
void network_cut(struct cluster *c, struct sim_node *from, uint32_t to,
                 const uint64_t *number);
/* One connection breaks, losing what is on its way. */
void network_break(struct cluster *c, unsigned a, unsigned b,
                   enum channel channel);
/* A line per connection, when verbose. */
/* `from` says HELLO to `to`; false: it is refused. What `to` learns of it, also
 * of itself, takes effect at once. */
bool network_greet(struct cluster *c, const struct sim_node *from,
                   struct sim_node *to, enum channel channel);
/* Are the nodes at these places connected? */
bool network_connected(const struct cluster *c, unsigned a, unsigned b);
/* Is neither direction between them blocked? */
bool network_free(const struct cluster *c, unsigned a, unsigned b);
void network_say(struct cluster *c);
/* The weather is good again: what is late arrives now. */
void network_hurry(struct cluster *c);
/* What goes from `from` to `to` takes up to this much longer. */
void network_slow(struct cluster *c, unsigned from, unsigned to, unsigned ms);
/* ... this much. */
void network_lag(struct cluster *c, unsigned from, unsigned to, unsigned ms);
/* The node fails to reach those of its map that no machine is any more. */
void network_try_gone(struct cluster *c, struct sim_node *n);
/* Attempts to connect these two take so much longer. */
void network_dial_lag(struct cluster *c, unsigned a, unsigned b, unsigned ms);

/* The clock that a node's log is given. */
static inline wal_instant cluster_us(const struct cluster *c,
                                     const struct sim_node *n)
{
    return (wal_instant){cluster_clock(c, n).ms * 1000};
}

#endif
